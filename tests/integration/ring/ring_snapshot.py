#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Snapshots of a ring under transactions, taken and restored by the commands in the manual."""

import concurrent.futures
import contextlib
import os
import pathlib
import re
import resource
import shutil
import subprocess
import textwrap
import threading
import unittest

import local_ring
from changing_ring import ChangingRing, address
from durable_snapshot import limit_files
from resp_client import Error
from slow_disk import slow_syncs
from tally import until

MANUAL = pathlib.Path(__file__).parents[3] / "docs/operating/backup.md"
DURABLE = ["--storage-mode=durable"]
FIELDS = 5000
EACH = 100
TRANSFER = """redis.call('HINCRBY', KEYS[1], ARGV[1], -1) redis.call('HINCRBY', KEYS[2], ARGV[1], 1)
return 1"""
# It comes to its second key only after it has written, so it meets deadlocks and is undone.
UNDECLARED_TRANSFER = """redis.call('HINCRBY', KEYS[1], ARGV[1], ARGV[3])
redis.call('HINCRBY', ARGV[2], ARGV[1], -ARGV[3]) return 1"""


def commands_under(heading):
    section = MANUAL.read_text().split(heading + "\n")[1].split("\n#")[0]
    return [textwrap.dedent(each) for each in re.findall(r"```sh\n(.*?) *```", section, re.S)]


class SavedRing(ChangingRing):
    """Nothing is set, and an operator follows the manual."""

    def __init__(self, nodes=2, **shape):
        super().__init__(own_options=DURABLE, nodes=nodes, base=(), **shape)

    def rack(self, number):
        return [node for node in self.nodes if (node.dc, node.rack) == ("dc0", "rack%d" % number)]

    def shell(self, node, commands, name, check=True):
        for example, own in (
            ("/var/lib/dyno", self.path(node)),
            ("/backup", self.directory + "/backup"),
            ("$(hostname)", str(node.port)),
            ("-h node1", "-p %d" % node.port),
            ("monday", name),
        ):
            commands = commands.replace(example, own)
        done = subprocess.run(["sh", "-ec", commands], capture_output=True, text=True, check=False)
        assert not check or done.returncode == 0, done
        return done

    def take(self, node, name):
        """Returns the nodes that have a part."""
        lines = self.shell(node, commands_under("### Of a ring")[0], name).stdout.split()
        parts = [each for each in self.nodes if address(each) in lines[::2]]
        assert lines[1::2] == ["%s/snapshots/%s" % (self.path(each), name) for each in parts], lines
        return parts

    def copy(self, parts, name):
        for node in parts:
            self.shell(node, commands_under("### Of a ring")[1], name)

    def restore(self, parts, name):
        move_aside, put_back, is_normal, make_empty = commands_under("## Restoring a ring")
        for node in self.nodes:
            self.kill(node)
        for node in self.nodes:
            self.shell(node, move_aside, name)
        for node in parts:
            self.shell(node, put_back, name)
            self.start(node)
        for node in parts:
            self.await_true(
                "it is NORMAL",
                lambda at=node: self.shell(at, is_normal, name, check=False).returncode == 0,
            )
        for node in self.nodes:
            if node not in parts:
                self.shell(node, make_empty, name)
                self.start(node)
        self.await_normal(self.nodes)
        self.await_ready()
        for node in self.nodes:
            shutil.rmtree(self.path(node) + ".before-restore")

    def await_ready(self):
        self.await_true("all are ready", lambda: all(map(self.is_ready, self.nodes)))

    def snapshots(self):
        """Hidden ones too."""
        found = pathlib.Path(self.directory).glob("data*/snapshots/*")
        return sorted(str(path.relative_to(self.directory)) for path in found)


class Bank:
    """Each teller moves units of its own field from one large hash to another, which has another
    owner. One more client counts up in two keys of these owners, one after the other."""

    def __init__(self, ring, tellers):
        self.ring, self.tellers = ring, tellers
        first, second = (ring.keys_of(node, 2) for node in ring.rack(0)[:2])
        self.hashes, self.counters = zip(first, second)
        self.acknowledged = [0] * (len(tellers) + 1)
        self.is_over = threading.Event()
        ring.await_ready()
        with ring.client(tellers[0]) as client:
            for key in self.hashes:
                client.must("HSET", key, *(word for i in range(FIELDS) for word in (i, EACH)))

    def transfer(self, client, number):
        source, target = self.hashes
        if number == 0:
            return client.call("EVAL", TRANSFER, 2, source, target, number)
        if number > 1:
            self.is_over.wait(0.02)  # After a deadlock, such scripts go before all others.
            first, second, amount = (source, target, -1) if number == 2 else (target, source, 1)
            return client.call("EVAL", UNDECLARED_TRANSFER, 1, first, number, second, amount)
        moves = ("HINCRBY", source, number, -1), ("HINCRBY", target, number, 1)
        return client.pipeline([("MULTI",), *moves, ("EXEC",)])[-1]

    def work(self, number):
        with self.ring.client(self.tellers[number % len(self.tellers)]) as client:
            while not self.is_over.is_set():
                if number < len(self.tellers):
                    reply = self.transfer(client, number)
                    self.acknowledged[number] += not isinstance(reply, Error)
                    continue
                for key in self.counters:
                    value = self.acknowledged[number] + 1
                    until(lambda: client.call("SET", key, value) == b"OK", "it is set")
                self.acknowledged[number] += 1

    def await_progress(self):
        before = list(self.acknowledged)
        until(lambda: all(now > then + 3 for now, then in zip(self.acknowledged, before)), "work")

    @contextlib.contextmanager
    def working(self):
        with concurrent.futures.ThreadPoolExecutor(len(self.acknowledged)) as pool:
            workers = [pool.submit(self.work, number) for number in range(len(self.acknowledged))]
            try:
                self.await_progress()
                yield self
                self.await_progress()
            finally:
                self.is_over.set()
            for worker in workers:
                worker.result()

    def read(self, node):
        with self.ring.client(node) as client:
            flat = [client.must("HGETALL", key) for key in self.hashes]
            counts = [int(client.must("GET", key) or 0) for key in self.counters]
        return [dict(zip(map(int, each[::2]), map(int, each[1::2]))) for each in flat], counts


class Instants(unittest.TestCase):
    def check(self, ring, tellers, racks):
        """Takes a snapshot in each of the racks, and restores each."""
        bank, taken = Bank(ring, tellers), []
        with bank.working():
            for number in racks:
                bank.await_progress()
                name, before = "of-rack%d" % number, list(bank.acknowledged)
                parts = ring.take(ring.rack(number)[-1], name)
                self.assertEqual(parts, ring.rack(number))
                taken.append((name, parts, before, list(bank.acknowledged)))
                ring.copy(parts, name)
        self.assertEqual(ring.snapshots(), [])
        for name, parts, before, after in taken:
            ring.restore(parts, name)
            for node in ring.nodes[0], ring.nodes[-1]:
                (source, target), (first, second) = bank.read(node)
                self.assertEqual((len(source), len(target)), (FIELDS, FIELDS))
                self.assertEqual({source[i] + target[i] for i in source}, {2 * EACH})
                self.assertIn(first - second, (0, 1))
                for number in range(len(tellers)):
                    self.assertGreaterEqual(target[number] - EACH, before[number])
                self.assertTrue(before[-1] <= second <= after[-1] + 1, (before, second, after))
            self.assertEqual(ring.call(ring.nodes[0], "EVAL", TRANSFER, 2, *bank.hashes, 0), 1)

    def test_at_the_leaders_and_at_followers(self):
        with SavedRing() as ring:
            self.check(ring, ring.nodes[:4], racks=(0, 2))

    def test_of_two_racks(self):
        with SavedRing(racks=2) as ring:
            self.check(ring, ring.nodes, racks=(1,))

    def test_with_writers_in_another_data_center(self):
        with SavedRing(racks=1, dcs=2) as ring:
            self.check(ring, ring.nodes[2:], racks=(0,))

    def test_of_a_ring_that_has_grown(self):
        """Its racks have different tokens, and a node that has joined starts empty."""
        with SavedRing(nodes=1) as ring:
            for node in ring.join("rack0", "rack1"):
                ring.await_true("it owns keys", lambda at=node: ring.shares(at)[address(at)] > 0)
            ring.await_changed()
            self.check(ring, ring.nodes[:3], racks=(0,))

    def test_snapshots_that_were_taken_one_by_one_lose_no_key(self):
        """The undecided transaction in a leader's snapshot was undone by deleting its keys."""
        with SavedRing() as ring:
            bank, parts = Bank(ring, ring.nodes[:1] * 4), ring.rack(0)
            names = "first", "second"
            with bank.working():
                before = list(bank.acknowledged)
                for name in names:
                    for node in parts:
                        bank.await_progress()
                        self.assertEqual(ring.call(node, "RING", "SNAPSHOT", name), b"OK")
                    ring.copy(parts, name)
            for name in names:
                ring.restore(parts, name)
                for node in ring.nodes[0], ring.nodes[-1]:
                    (source, target), _ = bank.read(node)
                    self.assertEqual((len(source), len(target)), (FIELDS, FIELDS))
                    for number, least in enumerate(before[:-1]):
                        self.assertGreaterEqual(EACH - source[number], least)
                        self.assertGreaterEqual(target[number] - EACH, least)


class Failures(unittest.TestCase):
    def assert_refused(self, ring, node, pattern, name="s"):
        before = ring.snapshots()
        self.assertRegex(str(ring.call(node, "RING", "SNAPSHOT", name, "ALL")), pattern)
        until(lambda: ring.snapshots() == before, "nothing is left")

    def test_bad_and_existing_names(self):
        with SavedRing(racks=1) as ring:
            first, second = ring.nodes
            for name in "", "..", "a/b", ".x", "x" * 65:
                self.assert_refused(ring, first, "ERR a snapshot's name has", name)
            self.assert_refused(ring, first, "SAVE would replace it", "saved")
            for words in (
                ("SNAPSHOT", "s", "EACH"),
                ("SNAPSHOT", "s", "ALL", "ALL"),
                ("SNAPSHOT-PART", "BEGIN", "id"),
                ("SNAPSHOT-PART", "THAW", "id"),
            ):
                self.assertEqual(ring.call(first, "RING", *words), b"ERR syntax error")
            self.assertRegex(
                ring.call(first, "RING", "SNAPSHOT-PART", "BEGIN", "id", "../x", ""), b"name has"
            )
            self.assertEqual(ring.call(second, "RING", "SNAPSHOT", "s"), b"OK")
            self.assert_refused(ring, first, "ERR .* at %s: .* name exists" % address(second))
            self.assertEqual(ring.take(first, "t"), ring.nodes)
            marks = {
                pathlib.Path(ring.path(node), "snapshots/t/is-snapshot").read_text()
                for node in ring.nodes
            }
            self.assertEqual(len(marks), 1)
            self.assertEqual(re.findall("node (.*)", marks.pop()), list(map(address, ring.nodes)))

    def test_a_node_that_is_down_or_keeps_nothing(self):
        with SavedRing() as ring:
            asked, away = ring.rack(0)
            key = ring.keys_of(away, 1)[0]
            ring.await_ready()
            ring.kill(away)
            for node in asked, *ring.rack(1):
                ring.await_nodes_up(node, 5)
            ring.await_leader(ring.rack(1)[1], key)
            self.assert_refused(ring, asked, "CLUSTERDOWN .* %s is DOWN" % address(away))
            self.assertEqual(ring.take(ring.rack(1)[0], "other"), ring.rack(1))
            shutil.rmtree(ring.path(away))
            ring.options.append("--storage-mode=off")
            ring.start(away)
            ring.await_normal(ring.nodes)
            self.assert_refused(ring, asked, "at %s: .* not durable" % address(away))

    def test_a_full_disk(self):
        with SavedRing() as ring:
            asked, full = ring.rack(2)
            ring.await_ready()
            limit_files(full, 100)
            self.assert_refused(ring, asked, "failed at %s: " % address(full))
            limit_files(full, resource.RLIM_INFINITY)
            ring.await_normal(ring.nodes)
            self.assertEqual(ring.take(asked, "s"), [asked, full])

    def test_a_change_of_the_members(self):
        with SavedRing(racks=2, nodes=1) as ring:
            asked = ring.nodes[0]
            with ring.client(asked) as client:
                client.pipeline([("SET", i, os.urandom(10_000)) for i in range(300)])
            ring.own_options.append("--ring-move-rate=20kb")
            ring.join("rack1")
            ring.await_true("keys move", lambda: "in phase" in ring.text(asked, "STATUS"))
            self.assert_refused(ring, asked, "TRYAGAIN .* members of the ring are changing")

    @contextlib.contextmanager
    def stuck_copy(self):
        """Gives the ring, the future reply, and what lets the last node go on with its copy."""
        with SavedRing() as ring, concurrent.futures.ThreadPoolExecutor(1) as pool:
            asked, slow = ring.rack(2)
            ring.kill(slow)
            with slow_syncs(0) as switch:
                ring.options.append("--storage-fsync=no")
                ring.start(slow)
                ring.await_normal(ring.nodes)
                ring.await_ready()
                pathlib.Path(switch).touch()
                reply = pool.submit(ring.call, asked, "RING", "SNAPSHOT", "s", "ALL")
                mark = ring.path(asked) + "/snapshots/.s.new/is-snapshot"
                until(lambda: os.path.exists(mark) or reply.done(), "one part is complete")
                self.assertFalse(reply.done() and reply.result())
                yield ring, reply, lambda: os.remove(switch)

    def test_writers_do_not_wait_for_the_copies(self):
        with self.stuck_copy() as (ring, reply, go_on):
            keys = [ring.keys_of(node, 1)[0] for node in ring.rack(0)]
            self.assertEqual(ring.call(ring.nodes[0], "MSET", keys[0], 1, keys[1], 1), b"OK")
            self.assertFalse(reply.done())
            self.assertFalse([path for path in ring.snapshots() if path.endswith("/s")])
            go_on()
            self.assertEqual(len(reply.result()), 2, reply.result())
            ring.copy(ring.rack(2), "s")
            ring.options.pop()
            ring.restore(ring.rack(2), "s")
            self.assertEqual(ring.call(ring.nodes[0], "EXISTS", *keys), 0)

    def test_a_node_that_dies_during_its_copy(self):
        with self.stuck_copy() as (ring, reply, _):
            asked, slow = ring.rack(2)
            ring.kill(slow)
            self.assertRegex(str(reply.result()), "the snapshot failed")
            self.assertEqual(os.listdir(ring.path(asked) + "/snapshots"), [])
            self.assertEqual(os.listdir(ring.path(slow) + "/snapshots"), [".s.new"])

    def test_a_coordinator_that_dies(self):
        with self.stuck_copy() as (ring, _, go_on):
            asked, other = ring.rack(2)
            ring.kill(asked)
            go_on()
            until(lambda: not os.listdir(ring.path(other) + "/snapshots"), "its part is dropped")
            self.assertEqual(os.listdir(ring.path(asked) + "/snapshots"), [".s.new"])
            ring.options.pop()
            ring.start(asked)
            ring.await_normal(ring.nodes)
            self.assertEqual(ring.take(asked, "s"), [asked, other])
            self.assertEqual([os.path.basename(path) for path in ring.snapshots()], ["s", "s"])

    def test_a_flush_in_between(self):
        with SavedRing(racks=1) as ring, ring.client(ring.nodes[0]) as client:
            client.must("RING", "SNAPSHOT-PART", "BEGIN", "id", "s", "")
            client.must("FLUSHALL")
            words = "RING", "SNAPSHOT-PART", "KEEP", "id"
            until(lambda: client.call(*words) != 0, "the part has ended")
            self.assertEqual(client.call(*words), b"ERR a flush has run meanwhile")
            self.assertEqual(ring.snapshots(), [])

    def test_a_part_is_dropped_after_it_has_got_its_name(self):
        with SavedRing(racks=1) as ring, ring.client(ring.nodes[0]) as client:
            path = client.must("RING", "SNAPSHOT-PART", "BEGIN", "id", "s", "")
            until(lambda: client.must("RING", "SNAPSHOT-PART", "KEEP", "id"), "it has its name")
            self.assertTrue(os.path.isdir(path))
            self.assertEqual(client.must("RING", "SNAPSHOT-PART", "DROP", "id"), 1)
            self.assertEqual(ring.snapshots(), [])


if __name__ == "__main__":
    local_ring.main(at_once=2)
