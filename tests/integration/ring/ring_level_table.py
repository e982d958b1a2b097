#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""For each level: where a command runs, whom it waits for, and what it does without a majority."""

import contextlib
import time
import unittest

import local_ring
from held_link import HeldLink
from local_ring import Ring

QUORUM_LEVELS = ["dc_quorum", "dc_safe_quorum", "dc_each_safe_quorum"]
NO_SAFE_QUORUM = b"ERR Dynomite: Failed to achieve Quorum"
DELAY_SECONDS = 0.1


class HeldRing(Ring):
    """Nothing is set. `holds` says between which two nodes the test may slow or cut the link."""

    def __init__(self, holds=lambda *_: True, **shape):
        def route(dialer, node):
            return HeldLink(node.peer) if holds(dialer, node) else None

        super().__init__(base=(), options=["--server-threads=1"], route=route, **shape)

    def at(self, node, level, *words):
        """Without a level, at the ring's."""
        with self.client(node) as client:
            if level:
                client.must("DYNO_CONFIG:CONN_CONSISTENCY", level)
            return client.call(*words)

    def await_reply(self, reply, node, level, *words):
        what = [reply, node.rack, level, words]
        self.await_true(what, lambda: self.at(node, level, *words) == reply)

    def links_of(self, nodes):
        return [link for (a, b), link in self.links.items() if (a in nodes) != (b in nodes)]

    @contextlib.contextmanager
    def cut_off(self, *nodes):
        for link in self.links_of(nodes):
            link.hold()
        for node in self.nodes:
            self.await_nodes_up(node, len(nodes) if node in nodes else len(self.nodes) - len(nodes))
        yield
        for link in self.links_of(nodes):
            link.release()
        self.await_normal(self.nodes)

    @contextlib.contextmanager
    def far_away(self, *nodes):
        for link in self.links_of(nodes):
            link.delay_seconds = DELAY_SECONDS
        yield
        for link in self.links_of(nodes):
            link.delay_seconds = 0

    def runners(self, node, level, *words):
        """The nodes at which the command has found its key."""
        for each in self.nodes:
            self.call(each, "CONFIG", "RESETSTAT")
        self.at(node, level, *words)
        return [each for each in self.nodes if self.figure(each, "keyspace_hits") > 0]

    def require_wait(self, waits_for_far, node, level):
        """Of five writes."""
        with self.client(node) as client:
            if level:
                client.must("CLIENT", "CONSISTENCY", "WRITE", level)
            began, waits = time.monotonic(), self.waits()
            with waits.measure():
                for value in range(5):
                    client.must("SET", "k", value)
            if waits_for_far:
                assert time.monotonic() - began >= 5 * 2 * DELAY_SECONDS, level
            else:
                waits.require_under(5 * DELAY_SECONDS, "five writes at %s" % level)


class ThreeRacksTest(unittest.TestCase):
    def setUp(self):
        self.ring = self.enterContext(HeldRing())
        self.leader, *self.followers = self.ring.nodes
        self.ring.await_leader(self.leader, "k")

    def test_all_but_dc_one_run_at_the_leader(self):
        ring, follower = self.ring, self.followers[0]
        ring.call(follower, "SET", "k", "v")
        ring.assert_equal(["k"])
        for level in [None, "dc_one", "dc_primary", *QUORUM_LEVELS]:
            for words in ("GET", "k"), ("GETSET", "k", "v"):
                expected = follower if level == "dc_one" else self.leader
                allowed = [[expected]]
                if words[0] == "GET" and level in (None, *QUORUM_LEVELS):
                    allowed.append([follower])  # Once it has a read lease.
                self.assertIn(ring.runners(follower, level, *words), allowed, (level, words))

    def test_quorum_levels_wait_for_one_follower_and_the_others_for_none(self):
        with self.ring.far_away(self.followers[0]):
            for level in [None, *QUORUM_LEVELS]:
                self.ring.require_wait(False, self.leader, level)
        with self.ring.far_away(self.leader):
            for level in "dc_one", "dc_primary":
                self.ring.require_wait(False, self.leader, level)
            for level in [None, *QUORUM_LEVELS]:
                self.ring.require_wait(True, self.leader, level)

    def test_without_a_majority_quorum_levels_refuse_and_the_others_merge_later(self):
        ring = self.ring
        for alone, other in (self.leader, self.followers[0]), (self.followers[1], self.leader):
            with ring.cut_off(alone):
                ring.await_true("it is not ready", lambda node=alone: not ring.is_ready(node))
                for level in [None, *QUORUM_LEVELS]:
                    self.assertRegex(ring.at(alone, level, "INCRBY", "n", 1000), b"^NOREPLICAS ")
                    refusal = NO_SAFE_QUORUM if "safe" in str(level) else b"^CLUSTERDOWN quorum"
                    self.assertRegex(ring.at(alone, level, "GET", "n"), refusal)
                for level in "dc_one", "dc_primary":
                    self.assertIsInstance(ring.at(alone, level, "INCR", "n"), int)
                self.assertIsInstance(ring.call(other, "INCRBY", "n", 10), int)
            ring.await_true("it is ready", lambda node=alone: ring.is_ready(node))
        for node in ring.nodes:
            for level in None, "dc_one":
                ring.await_reply(b"24", node, level, "GET", "n")


class TwoRacksTest(unittest.TestCase):
    def setUp(self):
        self.ring = self.enterContext(HeldRing(racks=2))
        self.first, self.second = self.ring.nodes

    def test_by_default_one_rack_runs_all_and_a_write_waits_for_the_other(self):
        ring = self.ring
        for number in range(1, 21):
            self.assertEqual(ring.call(ring.nodes[number % 2], "INCR", "n"), number)
            for node in ring.nodes:
                self.assertEqual(ring.at(node, "dc_one", "GET", "n"), b"%d" % number)
        self.assertEqual(ring.runners(self.second, None, "GET", "n"), [self.first])
        with ring.far_away(self.second):
            ring.require_wait(True, self.first, None)

    def test_by_default_the_survivor_goes_on_alone_and_at_dc_quorum_it_refuses(self):
        ring, number = self.ring, 0
        for dead, survivor in (self.first, self.second), (self.second, self.first):
            self.assertEqual(ring.call(dead, "INCR", "n"), number := number + 1)
            ring.kill(dead)
            ring.await_nodes_up(survivor, 1)
            self.assertEqual(ring.call(survivor, "INCR", "n"), number := number + 1)
            self.assertTrue(ring.is_ready(survivor))
            self.assertRegex(ring.at(survivor, "dc_quorum", "INCR", "n"), b"^NOREPLICAS ")
            ring.start(dead)
            ring.await_normal(ring.nodes)
            self.assertEqual(ring.at(dead, "dc_quorum", "INCR", "n"), number := number + 1)
            ring.assert_equal(["n"])

    def test_by_default_a_partition_has_two_writers_that_merge(self):
        with self.ring.cut_off(self.first):
            for node in self.ring.nodes:
                self.assertEqual(self.ring.call(node, "INCR", "n"), 1)
        for node in self.ring.nodes:
            self.ring.await_reply(b"2", node, None, "GET", "n")


class TwoDataCentersTest(unittest.TestCase):
    def setUp(self):
        self.ring = self.enterContext(HeldRing(lambda a, b: a.dc != b.dc, dcs=2))
        self.near, self.far = self.ring.nodes[:3], self.ring.nodes[3:]
        for leader in self.near[0], self.far[0]:
            self.ring.await_leader(leader, "k")

    def test_only_dc_each_safe_quorum_waits_for_the_other_and_sees_its_writes(self):
        ring, each = self.ring, "dc_each_safe_quorum"
        with ring.far_away(*self.far):
            ring.require_wait(False, self.near[1], None)
            ring.require_wait(True, self.near[1], each)
            for number, (near, far) in enumerate(zip(self.near, self.far)):
                self.assertEqual(ring.at(near, each, "SET", "there", number), b"OK")
                self.assertEqual(ring.call(far, "GET", "there"), b"%d" % number)
                self.assertEqual(ring.call(far, "SET", "here", number), b"OK")
                self.assertEqual(ring.at(near, each, "GET", "here"), b"%d" % number)
        keys = ["{tag}%d" % i for i in range(65537)]
        self.assertIn(b"at most 65536 keys", ring.at(self.near[1], each, "EXISTS", *keys))

    def test_dc_each_safe_quorum_needs_a_majority_of_each(self):
        ring, near, each = self.ring, self.near[1], "dc_each_safe_quorum"
        ring.kill(self.far[0])
        ring.await_reply(b"OK", near, each, "SET", "k", "kept")
        self.assertEqual(ring.at(near, each, "GET", "k"), b"kept")
        for node in self.far[1:]:
            self.assertEqual(ring.at(node, "dc_one", "GET", "k"), b"kept")
        ring.kill(self.far[1])
        for node in self.near:
            ring.await_nodes_up(node, 4)
        self.assertRegex(ring.at(near, each, "SET", "k", "refused"), b"^NOREPLICAS ")
        self.assertEqual(ring.at(near, each, "GET", "k"), NO_SAFE_QUORUM)
        self.assertEqual(ring.call(near, "GETSET", "k", "later"), b"kept")

    def test_they_work_apart_and_converge(self):
        with self.ring.cut_off(*self.far):
            for side in self.near, self.far:
                self.assertEqual([self.ring.call(node, "INCR", "n") for node in side], [1, 2, 3])
                self.assertTrue(all(map(self.ring.is_ready, side)))
        for node in self.ring.nodes:
            self.ring.await_reply(b"6", node, None, "GET", "n")


if __name__ == "__main__":
    local_ring.main()
