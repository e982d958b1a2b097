#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A durable node runs apart from its ring, by a mistake in ring.seeds or in the order of starts.
When that is corrected, neither side loses what the other has never had."""

import shutil
import unittest

import local_ring
from local_ring import DiskRing
from tally import PATIENCE, heavy, until

COUNT = 200


class ListedRing(DiskRing):
    """`lists` has the seeds of the nodes that do not list all."""

    def __init__(self, racks=2):
        super().__init__(racks, options=["--storage-mode=durable", "--storage-fsync=no"])
        self.lists = {}

    def seeds(self, dialer):
        return [node.seed(node.peer) for node in self.lists.get(dialer, self.nodes)]

    def restart(self, node, listed):
        self.kill(node)
        self.lists[node] = listed
        self.start(node)

    def write(self, node):
        pairs = [word for key in range(COUNT) for word in (key, "v")]
        self.await_true("it writes", lambda: self.call(node, "MSET", *pairs) == b"OK")

    def await_horizon(self, node):
        """Until it has passed the present."""
        self.await_true("it writes", lambda: self.call(node, "SET", "gone", 1) == b"OK")
        self.call(node, "DEL", "gone")
        until(lambda: self.figure(node, "ring_tombstones") == 0, "it is forgotten")

    def await_all_keys(self):
        for node in self.nodes:
            self.await_true("it has all", lambda: self.call(node, "DBSIZE") == COUNT)


class WrongListTest(unittest.TestCase):
    def test_a_flush_without_the_ring_does_not_reach_it(self, is_new=False):
        with ListedRing() as ring:
            other, apart = ring.nodes
            ring.write(other)
            if is_new:
                ring.await_horizon(other)
                ring.empty(apart)
            if not is_new:
                ring.restart(apart, [])
                ring.await_true("it reads", lambda: ring.call(apart, "PING") == b"PONG")
                self.assertRegex(ring.call(apart, "SET", 0, 0), b"^READONLY .*ring.seeds")
            ring.options.append("--storage-salvage=yes")
            ring.restart(apart, [])
            ring.options.pop()
            ring.await_true("it flushes", lambda: ring.call(apart, "FLUSHALL") == b"OK")
            ring.restart(apart, ring.nodes)
            self.assertEqual(apart.process.wait(PATIENCE), 1)
            self.assertIn("flushed while it had no replicas", ring.log(apart))
            ring.empty(apart)
            ring.start(apart)
            ring.await_all_keys()

    @heavy
    def test_nor_does_one_on_a_new_server(self):
        self.test_a_flush_without_the_ring_does_not_reach_it(is_new=True)

    @heavy
    def test_a_flush_in_a_ring_that_has_yet_to_be_whole_is_no_reason_to_refuse(self):
        with ListedRing(racks=3) as ring:
            first, second, _ = ring.nodes
            for node in ring.nodes:
                ring.empty(node)
            ring.restart(first, [])
            ring.write(first)
            for node in first, second, first:
                ring.restart(node, ring.nodes)
                ring.await_true("it serves", lambda: ring.ring_info(node)["ring_state"] == "NORMAL")
                self.assertEqual(ring.call(first, "FLUSHALL"), b"OK")

    @heavy
    def test_a_node_that_listed_only_itself_does_not_replace_what_it_has_missed(self):
        with ListedRing() as ring:
            other, apart = ring.nodes
            ring.await_horizon(other)
            ring.restart(apart, [apart])
            ring.write(other)
            for _ in range(2):  # The second write stores the horizon.
                ring.await_horizon(apart)
            ring.kill(other)
            ring.restart(apart, ring.nodes)
            ring.start(other)
            ring.await_all_keys()

    @heavy
    def test_a_single_node_keeps_its_data_in_a_ring_that_was_tried_out_before(self, on_copy=False):
        with ListedRing() as ring, ListedRing() as elsewhere:
            single = elsewhere.nodes[1]
            elsewhere.empty(single)
            elsewhere.restart(single, [])
            joining = ring.nodes[1]
            if on_copy:
                elsewhere.await_true(
                    "it writes", lambda: elsewhere.call(single, "FLUSHALL") == b"OK"
                )
                self.assertEqual(elsewhere.call(single, "SET", 0, "v"), b"OK")
                self.assertEqual(elsewhere.call(single, "SAVE"), b"OK")
                for node in ring.nodes:
                    ring.empty(node)
                shutil.copytree(elsewhere.path(single) + "/snapshots/saved", ring.path(joining))
                for node in ring.nodes:
                    ring.start(node)
                ring.await_normal(ring.nodes)
            ring.await_horizon(ring.nodes[0])
            elsewhere.write(single)
            elsewhere.kill(single)
            ring.await_horizon(ring.nodes[0])
            ring.empty(joining)
            shutil.move(elsewhere.path(single), ring.path(joining))
            ring.start(joining)
            ring.await_all_keys()

    @heavy
    def test_even_if_that_was_done_on_its_snapshot(self):
        self.test_a_single_node_keeps_its_data_in_a_ring_that_was_tried_out_before(on_copy=True)


if __name__ == "__main__":
    local_ring.main(at_once=3)
