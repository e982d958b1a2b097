#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A node whose directory has gone back in time helps to elect no leader that lacks its writes."""

import contextlib
import os
import shutil
import subprocess
import time
import unittest

import local_ring

WARNING = "has gone back in time"
# Each puts the directory $1 back at $2, over what is there.
RESTORES = {
    "rsync": 'rsync -a "$1/" "$2"',
    "rsync --delete": 'rsync -a --delete "$1/" "$2"',
    "rsync --inplace": 'rsync -a --inplace --delete "$1/" "$2"',
    "cp": 'cp -a "$1/." "$2"',
    "tar": 'tar -C "$1" -c . | tar -C "$2" -x',
}
CHOWN = 'chown -R "$(id -u):$(id -g)" "$1" && chmod -R g+rw "$1"'


def shell(script, *words):
    subprocess.run(["sh", "-ec", script, "sh", *words], check=True)


class RestoredRing(local_ring.DiskRing):
    """The first node leads, the second is restored, and the third misses a write."""

    def __init__(self, fsync):
        super().__init__(base=(), options=["--storage-mode=durable", "--storage-fsync=" + fsync])
        self.leader, self.restored, self.behind = self.nodes
        self.copy = self.directory + "/copy"
        self.locks = 0

    def stop(self, node):
        node.process.terminate()
        node.process.wait()

    def await_sound(self):
        self.await_true("all are ready", lambda: all(map(self.is_ready, self.nodes)))
        self.await_true("all remember", lambda: not any(map(self.has_forgotten, self.nodes)))
        self.await_leader(self.leader, "k")

    def has_forgotten(self, node):
        return b"has forgotten" in self.call(node, "RING", "TASKS", "DEBUG")

    def warnings(self, node):
        return [line for line in self.log(node).splitlines() if WARNING in line]

    def take_copy(self, is_running):
        shutil.rmtree(self.copy, ignore_errors=True)
        self.pause(self.restored) if is_running else self.stop(self.restored)
        shell('cp -a "$1" "$2"', self.path(self.restored), self.copy)
        self.resume(self.restored)
        time.sleep(1.05 - time.time() % 1)  # rsync passes over files of equal size and second.
        if not is_running:
            self.start(self.restored)

    def take_lock(self):
        """Returns its name, once a majority has stored it."""
        self.locks += 1
        lock = "lock%d" % self.locks
        self.await_true("it is set", lambda: self.call(self.leader, "SET", lock, "held") == b"OK")
        return lock

    def lose_both(self):
        self.kill(self.leader)
        self.kill(self.restored)

    def swap_volumes(self):
        """Unlike a copy, a directory that is moved keeps all that its files could tell."""
        path = self.path(self.restored)
        os.rename(path, path + ".moved")
        os.rename(self.copy, path)
        os.rename(path + ".moved", self.copy)


@contextlib.contextmanager
def restored_ring(fsync="everysec"):
    with RestoredRing(fsync) as ring:
        ring.await_sound()
        yield ring


class RollbackCase(unittest.TestCase):
    def assert_noticed(self, ring, lock, evidence):
        """Starts the two nodes that lack the lock, and then the one that has it."""
        pair = ring.restored, ring.behind
        warned = len(ring.warnings(ring.restored))
        for node in pair:
            ring.start(node)

        def has_decided():
            leads = any(ring.figure(node, "ring_groups_led") for node in pair)
            return leads or ring.has_forgotten(ring.restored)

        ring.await_true("they elect, or know better", has_decided)
        ring.await_nodes_up(ring.behind, 2)
        self.assertNotEqual(ring.call(ring.behind, "SET", lock, "again", "NX"), b"OK")
        self.assertTrue(ring.has_forgotten(ring.restored))
        ring.start(ring.leader)
        ring.await_sound()
        self.assertEqual([ring.call(node, "GET", lock) for node in ring.nodes], [b"held"] * 3)
        (warning,) = ring.warnings(ring.restored)[warned:]
        self.assertIn(evidence, warning)
        self.assertEqual(ring.warnings(ring.leader) + ring.warnings(ring.behind), [])

    def assert_trusted(self, ring, lock):
        """Starts two nodes, of which one has the lock, and then the third."""
        warned = len(ring.warnings(ring.restored))
        ring.start(ring.restored)
        ring.start(ring.behind)
        ring.await_true("two elect", lambda: ring.call(ring.behind, "GET", lock) == b"held")
        ring.start(ring.leader)
        ring.await_sound()
        self.assertEqual(ring.warnings(ring.restored)[warned:], [])
        self.assertEqual(ring.warnings(ring.leader) + ring.warnings(ring.behind), [])


@unittest.skipUnless(shutil.which("rsync"), "apt-get install rsync")
class FilesTest(RollbackCase):
    def restore(self, ring, script, is_running):
        # First, so that it knows nothing that is later than the copy.
        ring.kill(ring.behind)
        ring.take_copy(is_running)
        lock = ring.take_lock()
        ring.lose_both()
        shell(script, ring.copy, ring.path(ring.restored))
        self.assert_noticed(ring, lock, "is a copy")

    def restore_in_all_ways(self, fsync, is_running):
        with restored_ring(fsync) as ring:
            for name, script in RESTORES.items():
                print(name, flush=True)
                self.restore(ring, script, is_running)

    def test_a_held_lock_is_not_granted_again(self):
        with restored_ring() as ring:
            ring.take_copy(is_running=True)
            ring.stop(ring.behind)
            lock = ring.take_lock()
            ring.lose_both()
            shell(RESTORES["rsync"], ring.copy, ring.path(ring.restored))
            self.assert_noticed(ring, lock, "is a copy")

    def test_a_copy_of_a_running_node(self):
        self.restore_in_all_ways("everysec", is_running=True)

    def test_a_copy_of_a_running_node_that_always_syncs(self):
        self.restore_in_all_ways("always", is_running=True)

    def test_a_copy_of_a_stopped_node(self):
        self.restore_in_all_ways("everysec", is_running=False)

    def test_a_copy_of_a_stopped_node_that_always_syncs(self):
        self.restore_in_all_ways("always", is_running=False)

    def test_a_chown_does_not_hide_a_restore(self):
        script = RESTORES["rsync --inplace"] + "; shift; " + CHOWN
        with restored_ring() as ring:
            ring.kill(ring.behind)
            ring.take_copy(is_running=True)
            lock = ring.take_lock()
            canary = ring.path(ring.restored) + "/db/canary"
            first = os.stat(canary).st_mtime_ns
            ring.await_true("it is renewed", lambda: os.stat(canary).st_mtime_ns != first)
            ring.lose_both()
            shell(script, ring.copy, ring.path(ring.restored))
            self.assert_noticed(ring, lock, "is a copy")


class VolumeTest(RollbackCase):
    def go_on_with_copy(self, ring):
        """The original directory stays behind, as the snapshot of a volume does."""
        ring.stop(ring.restored)
        shell('cp -a "$1" "$2"', ring.path(ring.restored), ring.copy)
        ring.swap_volumes()
        ring.start(ring.restored)
        ring.await_sound()

    def test_only_a_peer_can_tell(self):
        with restored_ring() as ring:
            self.go_on_with_copy(ring)
            time.sleep(1)  # Nothing shows when the peer has stored the new start.
            ring.stop(ring.behind)
            lock = ring.take_lock()
            ring.lose_both()
            ring.swap_volumes()
            self.assert_noticed(ring, lock, "remembers a later state")

    def test_only_the_operator_can_tell(self):
        with restored_ring() as ring:
            ring.kill(ring.behind)
            lock = ring.take_lock()
            ring.lose_both()
            shell('touch "$1/db/restored"', ring.path(ring.restored))
            self.assert_noticed(ring, lock, "db/restored")
            # The step holds for one start.
            ring.kill(ring.behind)
            lock = ring.take_lock()
            ring.lose_both()
            self.assert_trusted(ring, lock)


class IntactTest(RollbackCase):
    def restart_in_all_ways(self, fsync):
        with restored_ring(fsync) as ring:
            path = ring.path(ring.restored)
            for end in ring.kill, ring.stop:
                for meanwhile, afterwards in (":", ":"), (":", CHOWN), (CHOWN, ":"):
                    ring.kill(ring.behind)
                    ring.pause(ring.restored)
                    shell(meanwhile, path)
                    ring.resume(ring.restored)
                    lock = ring.take_lock()
                    ring.kill(ring.leader)
                    end(ring.restored)
                    shell(afterwards, path)
                    self.assert_trusted(ring, lock)

    def test_no_crash_restart_or_chown_is_taken_for_a_restore(self):
        self.restart_in_all_ways("everysec")

    def test_nor_at_a_node_that_always_syncs(self):
        self.restart_in_all_ways("always")

    def test_a_restart_with_another_fsync_forgets_nothing(self):
        with restored_ring("everysec") as ring:
            lock = ring.take_lock()
            ring.kill(ring.behind)
            ring.options.remove("--storage-fsync=everysec")
            ring.lose_both()
            self.assert_trusted(ring, lock)

    def test_a_log_that_has_moved_to_the_data_files_is_remembered(self):
        with restored_ring() as ring:
            lock = ring.take_lock()
            for node in ring.nodes:
                ring.call(node, "BGREWRITEAOF")
            for node in ring.nodes:
                ring.await_true(
                    "it is rewritten",
                    lambda at=node: b"aof_rewrite_in_progress:0" in ring.call(at, "INFO"),
                )
            ring.kill(ring.behind)
            ring.lose_both()
            self.assert_trusted(ring, lock)


if __name__ == "__main__":
    local_ring.main(at_once=3)
