#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Rings on machines whose clocks are wrong from the start, or are set while the nodes run."""

import os
import struct
import tempfile
import time
import unittest

import local_ring
from local_ring import DiskRing, Ring
from slow_disk import preloaded
from tally import ALLOWANCE

HOUR = 3600
INCARNATIONS_WRAP = 1704067200 + (1 << 32) // 10 + 1  # Tenths of a second since 2024, in 32 bits.
# The file that CLOCK_FILE names has the seconds to add to the machine's clock, and the nanoseconds
# at which that stands still, or 0.
CLOCK = """
#include <fcntl.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>
static volatile struct { long step_s, frozen_ns; }* fault;
__attribute__((constructor)) static void begin(void) {
  const char* path = getenv("CLOCK_FILE");
  if (path) fault = mmap(0, sizeof *fault, PROT_READ, MAP_SHARED, open(path, O_RDONLY), 0);
}
int clock_gettime(clockid_t id, struct timespec* now) {
  int result = syscall(SYS_clock_gettime, id, now);
  if (id != CLOCK_REALTIME || !fault) return result;
  long frozen_ns = fault->frozen_ns;
  if (frozen_ns) *now = (struct timespec){frozen_ns / 1000000000, frozen_ns % 1000000000};
  now->tv_sec += fault->step_s;
  return result;
}
"""


class ClockTest(unittest.TestCase):
    def setUp(self):
        self.folder = self.enterContext(tempfile.TemporaryDirectory(prefix="dyno-clock-"))
        self.enterContext(preloaded(CLOCK, self.folder))

    def set_clock(self, node, seconds, frozen_ns=0):
        path = os.path.join(self.folder, str(node.port))
        with open(os.open(path, os.O_RDWR | os.O_CREAT), "r+b") as file:
            file.write(struct.pack("qq", seconds, frozen_ns))
        node.command = ["env", "CLOCK_FILE=" + path]

    def ring(self, **shape):
        return Ring(**shape, place=lambda node, _: self.set_clock(node, 0))

    def test_wrong_times_do_no_harm(self):
        with self.ring() as ring:
            clients = [self.enterContext(ring.client(node)) for node in ring.nodes]
            clients[0].must("SET", "session", "text", "EX", 600)
            for wrong in (ring.nodes[1:2], ring.nodes):
                for node in wrong:
                    self.set_clock(node, HOUR)
                clients[1].must("SET", "key", "earlier")
                time.sleep(0.5)
                ahead = int(ring.ring_info(ring.nodes[1])["ring_machine_clock_ahead_ms"])
                self.assertAlmostEqual(ahead, HOUR * 1000, delta=10)
                for node in wrong:
                    self.set_clock(node, 0)
                clients[0].must("SET", "key", "later")
                self.assertEqual(clients[0].must("WAIT", 2, 5000), 2)
                for client in clients:
                    self.assertEqual(client.must("MGET", "key", "session"), [b"later", b"text"])

    def test_racks_agree_on_a_key_while_the_leaders_clock_is_set_beyond_its_deadline(self):
        with self.ring(base=[]) as ring:
            leader, follower, _ = ring.nodes
            ring.await_leader(leader, "key")
            clients = [self.enterContext(ring.client(node)) for node in (leader, follower)]
            clients[0].must("SET", "key", "v", "EX", 600)

            def read_until(what, is_done):
                def read():
                    self.assertEqual([each.must("GET", "key") for each in clients], [b"v", b"v"])
                    return is_done()

                ring.await_true(what, read)

            read_until("it has a lease", lambda: ring.figure(follower, "ring_read_leases"))
            self.set_clock(leader, HOUR)
            read_until("it has noticed", lambda: "clock was set" in ring.log(leader))

    def test_a_clock_that_stands_still_does_no_harm(self):
        with self.ring() as ring:
            frozen = ring.nodes[-1]  # Its client writes last.
            clients = [self.enterContext(ring.client(node)) for node in ring.nodes]
            keys = ["key%d" % i for i in range(12)]
            self.set_clock(frozen, 0, time.time_ns())
            # It follows the small steps, unless it is once too late to see one as small.
            ring.await_true(
                "it notices",
                lambda: ring.ring_info(frozen)["ring_state"] == "STANDBY"
                or "keeps the time of the ring" in ring.log(frozen),
            )
            for value, client in enumerate(clients):
                client.must("CLIENT", "CONSISTENCY", "WRITE", "DC_QUORUM")
                for key in keys:
                    client.must("SET", key, value)
            self.set_clock(frozen, 0)
            ring.await_normal(ring.nodes)
            ring.assert_equal(keys)
            self.assertEqual(clients[1].must("MGET", *keys), [b"2"] * len(keys))

    def test_a_node_does_not_start_at_a_time_that_no_stamp_can_hold(self):
        with self.ring() as ring:
            node = ring.nodes[0]
            for seconds in (-int(time.time()) + HOUR, 200 * 365 * 24 * HOUR):
                self.restart(ring, node, seconds)
                self.assertEqual(node.process.wait(10), 1)
                self.assertIn("cannot start: expected the machine's clock", ring.log(node))
            self.restart(ring, node, 0)
            ring.await_normal(ring.nodes)

    def test_a_single_node_needs_a_sound_clock_only_if_it_is_durable(self):
        place = lambda node, _: self.set_clock(node, 0)
        for mode in ("off", "durable"):
            with DiskRing(racks=1, place=place, options=["--storage-mode=" + mode]) as ring:
                (node,) = ring.nodes
                ring.seeds = lambda _: []
                self.restart(ring, node, -int(time.time()) + HOUR)
                if mode == "durable":
                    self.assertEqual(node.process.wait(10), 1)
                    self.assertIn("cannot start: expected the machine's clock", ring.log(node))
                    self.restart(ring, node, 0)
                ring.await_true("it serves", lambda: ring.log(node).count("ready to accept") == 2)

    def test_nodes_accept_each_other_after_august_2037(self):
        """Incarnations wrap then. A ring that was started before is restarted node by node."""
        ahead = INCARNATIONS_WRAP - int(time.time() + 5 * ALLOWANCE)
        with Ring(place=lambda node, _: self.set_clock(node, ahead)) as ring:
            self.assertGreater(ring.figure(ring.nodes[0], "ring_incarnation"), 1 << 31)
            time.sleep(max(INCARNATIONS_WRAP - ahead - time.time(), 0))
            for count, node in enumerate(ring.nodes, 1):
                self.restart(ring, node, ahead)
                ring.await_normal(ring.nodes)
                self.assertLess(ring.figure(node, "ring_incarnation"), 1 << 31)
                with ring.client(node) as client:
                    self.assertEqual(client.must("INCR", "restarts"), count)
                    self.assertEqual(client.must("WAIT", 2, 0), 2)
            ring.assert_equal(["restarts"])

    def test_a_correction_is_followed(self):
        with self.ring() as ring:
            node = ring.nodes[2]
            ring.kill(node)
            time.sleep(1.2)  # A process that seems older than its predecessor is refused.
            self.set_clock(node, -1)
            ring.start(node)
            time.sleep(0.5)
            self.set_clock(node, 0)
            ring.await_normal(ring.nodes)
            ring.await_true("it follows", lambda: "clock again" in ring.log(node))
            with ring.client(node) as client:
                seconds, micros = map(int, client.must("TIME"))
                self.assertAlmostEqual(seconds + micros / 1e6, time.time(), delta=0.5)

    def restart(self, ring, node, seconds):
        ring.kill(node)
        self.set_clock(node, seconds)
        ring.start(node)

    def await_states(self, ring, node, states):
        def shown():
            with ring.client(node) as client:
                return [line.split()[0] for line in client.must("RING", "STATUS").splitlines()]

        ring.await_true("the states are %r" % states, lambda: shown() == states)

    def test_nodes_that_start_ahead_do_not_keep_tombstones(self):
        with self.ring(racks=5) as ring:
            healthy = ring.nodes[0]
            for node in ring.nodes[3:]:
                self.restart(ring, node, HOUR)
            self.await_states(ring, healthy, [b"NORMAL"] * 3 + [b"STANDBY"] * 2)
            with ring.client(healthy) as client:
                client.pipeline([["SET", "key", 1], ["DEL", "key"]])
            self.assertEqual(ring.ring_info(healthy)["ring_tombstones"], "1")
            ring.await_true(
                "it is collected",
                lambda: all(ring.ring_info(node)["ring_tombstones"] == "0" for node in ring.nodes),
            )

    def test_a_node_that_is_far_ahead_answers_for_no_key(self):
        """It has dropped the lock, and would help to grant it again."""
        with self.ring() as ring:
            first, second, ahead = ring.nodes
            self.restart(ring, ahead, HOUR)
            for node in ring.nodes:
                self.await_states(ring, node, [b"NORMAL", b"NORMAL", b"STANDBY"])
            with ring.client(first) as client, ring.client(ahead) as its_client:
                client.must("CLIENT", "CONSISTENCY", "WRITE", "DC_SAFE_QUORUM")
                client.must("SET", "lock", "mine", "NX", "EX", 900)
                ring.await_true("it is read", lambda: its_client.must("GET", "lock") == b"mine")
                ring.kill(second)
                self.await_states(ring, first, [b"NORMAL", b"DOWN", b"STANDBY"])
                # It still stores the log, and so counts for a majority.
                client.must("SET", "other", "mine", "NX", "EX", 900)
                ring.start(second)
                self.await_states(ring, second, [b"NORMAL", b"NORMAL", b"STANDBY"])
                first.process.terminate()
                first.process.wait()
                ring.await_leader(second, "lock")
                its_client.must("CLIENT", "CONSISTENCY", "WRITE", "DC_QUORUM")
                for key in "lock", "other":
                    self.assertIsNone(its_client.must("SET", key, "yours", "NX"))
                its_client.must("CLIENT", "CONSISTENCY", "WRITE", "DC_ONE")
                ring.kill(second)
                self.await_states(ring, ahead, [b"DOWN", b"DOWN", b"STANDBY"])
                self.assertTrue(its_client.call("GET", "lock").startswith(b"CLUSTERDOWN"))
                ring.set_state(ahead, "normal")
                its_client.must("SET", "key", 1)

    def test_a_node_stays_on_standby_after_its_clock_is_corrected(self):
        """Its own time does not go back. It can start anew once no node remembers it."""
        with self.ring() as ring:
            *others, ahead = ring.nodes
            self.restart(ring, ahead, HOUR)
            self.await_states(ring, ahead, [b"NORMAL", b"NORMAL", b"STANDBY"])
            self.set_clock(ahead, 0)
            ring.await_true("it follows", lambda: "clock again" in ring.log(ahead))
            ring.pause(*others)
            self.await_states(ring, ahead, [b"DOWN", b"DOWN", b"STANDBY"])
            time.sleep(0.2)
            self.assertEqual(ring.ring_info(ahead)["ring_state"], "STANDBY")
            ring.resume(*others)
            ring.kill(ahead)
            for node in others:
                self.restart(ring, node, 0)
                for each in others:
                    self.await_states(ring, each, [b"NORMAL", b"NORMAL", b"DOWN"])
            ring.start(ahead)
            ring.await_normal(ring.nodes)

    def test_a_node_says_that_its_disk_has_a_later_time(self):
        warning = "the clock was ahead when this directory was last used"
        options = ["--storage-mode=durable", "--storage-fsync=always"]
        with DiskRing(options=options, place=lambda node, _: self.set_clock(node, HOUR)) as ring:
            node = ring.nodes[0]
            with ring.client(node) as client:
                client.must("SET", "key", 1)
            self.assertNotIn(warning, ring.log(node))
            self.restart(ring, node, 0)
            ring.await_true("it warns", lambda: warning in ring.log(node))
            ring.kill(node)

    def test_an_operator_ends_the_standby_of_a_node_whose_replicas_are_away(self):
        with self.ring(racks=2, nodes=2) as ring:
            ahead = ring.nodes[0]
            self.restart(ring, ahead, HOUR)
            self.await_states(ring, ahead, [b"STANDBY"] + [b"NORMAL"] * 3)
            self.set_clock(ahead, 0)
            ring.await_true("it follows", lambda: "clock again" in ring.log(ahead))
            for node in ring.nodes[2:]:
                ring.kill(node)
            self.await_states(ring, ahead, [b"STANDBY", b"NORMAL", b"DOWN", b"DOWN"])
            ring.set_state(ahead, "normal")
            time.sleep(0.3)
            self.assertEqual(ring.ring_info(ahead)["ring_state"], "NORMAL")

    def test_a_node_without_replicas_serves_reads_however_far_ahead(self):
        with self.ring(racks=1, nodes=3) as ring:
            self.restart(ring, ring.nodes[2], HOUR)
            self.await_states(ring, ring.nodes[0], [b"NORMAL", b"NORMAL", b"FENCED"])

    def test_a_new_node_that_is_behind_does_not_stop_the_other(self):
        with self.ring(racks=2) as ring:
            healthy, behind = ring.nodes
            with ring.client(healthy) as client:
                ring.kill(behind)
                time.sleep(2.2)  # A process that seems older than its predecessor is refused.
                self.set_clock(behind, -2)
                ring.start(behind)
                self.await_states(ring, healthy, [b"NORMAL", b"STANDBY"])
                time.sleep(0.5)
                self.await_states(ring, behind, [b"NORMAL", b"STANDBY"])
                client.must("SET", "key", 1)
            # It refuses that write, and must not answer without it.
            with ring.client(behind) as its_client:
                self.assertEqual(its_client.must("GET", "key"), b"1")

    def test_a_process_that_is_refused_for_good_holds_up_nobody(self):
        with self.ring(racks=2) as ring:
            healthy, refused = ring.nodes
            self.restart(ring, refused, -HOUR)
            ring.await_true(
                "it has given up", lambda: ring.ring_info(refused)["ring_state"] == "LEAVING"
            )
            self.restart(ring, healthy, 0)
            self.await_states(ring, healthy, [b"NORMAL", b"DOWN"])


if __name__ == "__main__":
    local_ring.main()
