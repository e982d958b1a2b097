#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Large values on their way to the disk: the memory that they take, and what a crash leaves."""

import os
import unittest
from unittest import mock

import local_ring
from local_ring import DiskRing, Node
from server_process import status_kb
from tally import ALLOWANCE

MB = 1 << 20
OPTIONS = ["--storage-mode=durable", "--storage-fsync=always", "--ring-timeout=60s"]


def value_of(number: int, size: int) -> bytes:
    return (b"%07d," % number + bytes(range(248))) * (size // 256)


def peak_bytes(node: Node) -> int:
    return status_kb(node.process, "VmHWM:") * 1024


class LargeValuesTest(unittest.TestCase):
    def write(self, racks: int, count: int, size: int) -> int:
        """Returns by how much the memory of a node has peaked. All nodes then crash."""
        with DiskRing(racks=racks, options=OPTIONS, base=[]) as ring:
            before = [peak_bytes(node) for node in ring.nodes]
            with ring.client(ring.nodes[-1]) as client:
                for number in range(count):
                    client.must("SET", "large", value_of(number, size))
                client.must("SET", "small", "later")
            ring.await_settled()
            for node in ring.nodes:
                ring.call(node, "WAITAOF", 1, 0, 0)
            grown = max(peak_bytes(node) - peak for node, peak in zip(ring.nodes, before))
            for node in ring.nodes:
                ring.kill(node)
            for node in ring.nodes:
                ring.start(node)
            ring.await_normal(ring.nodes)
            with ring.client(ring.nodes[0]) as client:
                self.assertTrue(client.must("GET", "large") == value_of(count - 1, size))
                self.assertEqual(client.must("GET", "small"), b"later")
        return grown

    def copies_of_huge_value(self, racks: int) -> float:
        """Without the freed pages that a node keeps for a second, whose peak depends on timing."""
        with mock.patch.dict(os.environ, MALLOC_CONF=f"oversize_threshold:{16 * MB}"):
            return self.write(racks, 1, 50 * MB) / (50 * MB)

    def test_a_huge_value_on_one_node(self) -> None:
        self.assertLess(self.copies_of_huge_value(1), 6 * ALLOWANCE)

    def test_a_huge_value_on_a_ring(self) -> None:
        self.assertLess(self.copies_of_huge_value(3), 6.75 * ALLOWANCE)

    def test_large_values_in_quick_succession(self) -> None:
        self.assertLess(self.write(3, 40, 10 * MB), 300 * MB * ALLOWANCE)


if __name__ == "__main__":
    local_ring.main()
