#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""ring.seeds only founds a ring: a node with another list ends, and the ring keeps its data."""

import unittest

import local_ring
from local_ring import Node, Ring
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
    def assert_ends(self, ring, node):
        ring.start(node)
        self.assertEqual(node.process.wait(PATIENCE), 2)
        self.assertIn("restart no other node", ring.log(node))

    def test_a_node_that_lists_another_rack_ends(self):
        self.assert_ends_with(Node("dc0", "rack2", 0))

    def test_a_node_that_lists_another_data_center_ends(self):
        self.assert_ends_with(Node("dc9", "rack0", 0))

    def assert_ends_with(self, further):
        with GrowingRing(racks=2) as ring:
            other, node = ring.nodes
            with ring.client(other) as client:
                client.must("SET", "kept", 1)
            ring.kill(node)
            ring.listed.append(further)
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


if __name__ == "__main__":
    local_ring.main()
