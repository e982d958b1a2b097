#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A data center is added to a ring in use, and the old one is retired (docs/operating/topology.md).
Nodes restart one at a time, so that clients can always use the others.
"""

import time
import unittest

import local_ring
from local_ring import Node, Ring, TOKENS
from ring_writer import Writer, assert_nothing_lost
from tally import PATIENCE


class GrowingRing(Ring):
    """`listed` are the nodes that ring.seeds names from now on."""

    def __init__(self, **options):
        super().__init__(**options)
        self.listed = list(self.nodes)

    def seeds(self, dialer):
        return [node.seed(node.peer) for node in self.listed]

    def start_anew(self, node):
        node.process.terminate()
        node.process.wait(PATIENCE)
        self.start(node)
        self.await_normal(self.nodes)


class GrowTest(unittest.TestCase):
    def test_data_center_is_added_and_one_retired(self):
        with GrowingRing(racks=3) as ring:
            first = list(ring.nodes)
            with ring.client(first[0]) as client:
                client.must("SADD", "all", "before:0")
                for i in range(300):
                    client.must("SET", "key:%d" % i, i)
                client.must("INCRBY", "count", 7)
                cursor, scanned = client.must("SCAN", 0)
            # Larger, and its name comes first in the alphabet.
            ring.options += ["--ring-dcs=dc0,amsterdam"]
            added = [Node("amsterdam", "r1", 0), Node("amsterdam", "r1", TOKENS // 2)]
            added += [Node("amsterdam", "r2", 5), Node("amsterdam", "r2", TOKENS // 3)]
            ring.listed += added

            writers = []
            for node in first:
                beside = first[(first.index(node) + 1) % len(first)]
                writers.append(Writer(ring, beside, "DC_QUORUM", "beside-%d" % node.port))
                writers[-1].start()
                ring.start_anew(node)
                if node is first[0]:
                    self.assertIn(b"lacks a data center", ring.status_line(node, first[1]))
                writers[-1].end()
            writers.append(Writer(ring, first[0], "DC_QUORUM", "meanwhile"))
            writers[-1].start()
            for node in added:
                ring.start(node)
            ring.nodes += added
            ring.await_normal(ring.nodes)
            time.sleep(0.3)
            writers[-1].end()
            # "before:0" was no writer's.
            writers[0].surely.append("before:0")
            for writer in writers:
                self.assertEqual(writer.perhaps, [])
            assert_nothing_lost(ring, writers)
            ring.await_true("the new data center is filled", lambda: self.has_all(ring, added))

            # Clients have moved, and the first data center is no more.
            for node in first:
                node.process.terminate()
                node.process.wait(PATIENCE)
            ring.nodes = added
            ring.options.append("--ring-retired=dc0")
            for node in added:
                ring.start_anew(node)
            self.assertTrue(self.has_all(ring, added))
            writers.append(Writer(ring, added[0], "DC_EACH_SAFE_QUORUM", "after"))
            writers[-1].start()
            time.sleep(0.3)
            writers[-1].end()
            assert_nothing_lost(ring, writers)
            with ring.client(added[0]) as client:
                self.assertEqual(client.must("INCR", "count"), 8)
                self.assertNotIn(b"dc0", client.must("RING", "STATUS"))
                while cursor != b"0":
                    cursor, more = client.must("SCAN", cursor, "COUNT", 100)
                    scanned += more
                self.assertLessEqual({b"key:%d" % i for i in range(300)}, set(scanned))

    def test_new_nodes_that_are_started_first_wait_for_the_data(self):
        with GrowingRing(racks=2) as ring:
            first = list(ring.nodes)
            with ring.client(first[0]) as client:
                client.must("SET", "kept", 1)
            added = [Node("dc9", "r1", 0), Node("dc9", "r2", 0)]
            ring.listed += added
            ring.nodes += added
            for node in added:
                ring.start(node)
            time.sleep(4)  # They wait for less when nobody else is there.
            for node in added:
                with ring.client(node) as client:
                    self.assertTrue(bytes(client.call("GET", "kept")).startswith(b"LOADING"))
            for node in first:
                node.process.terminate()
                node.process.wait(PATIENCE)
                ring.start(node)
                ring.await_true(
                    "it serves",
                    lambda node=node: ring.ring_info(node)["ring_state"] == "NORMAL",
                )
            ring.await_normal(ring.nodes)
            for node in added:
                with ring.client(node) as client:
                    self.assertEqual(client.must("GET", "kept"), b"1")

    def assert_ends(self, ring, node):
        ring.start(node)
        self.assertEqual(node.process.wait(PATIENCE), 2)
        self.assertIn("restart no other node", ring.log(node))

    def test_a_node_that_lists_another_rack_ends(self):
        with GrowingRing(racks=2) as ring:
            other, node = ring.nodes
            with ring.client(other) as client:
                client.must("SET", "kept", 1)
            ring.kill(node)
            ring.listed.append(Node("dc0", "rack2", 0))
            self.assert_ends(ring, node)
            ring.listed.pop()
            ring.start_anew(node)
            with ring.client(node) as client:
                self.assertEqual(client.must("GET", "kept"), b"1")

    def test_a_node_of_the_only_rack_with_a_wrong_token_ends(self):
        with GrowingRing(racks=1, nodes=2) as ring:
            node = ring.listed.pop()
            ring.kill(node)
            node.token += 1
            self.assert_ends(ring, node)
            node.token -= 1
            ring.start_anew(node)

    def has_all(self, ring, nodes):
        for node in nodes:
            with ring.client(node) as client:
                values = client.must("MGET", *("key:%d" % i for i in range(300)))
            if values != [b"%d" % i for i in range(300)]:
                return False
        return True


if __name__ == "__main__":
    local_ring.main()
