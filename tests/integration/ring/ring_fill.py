#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Nodes that are filled and repaired over a slow line, or from a slow disk."""

import contextlib
import http.client
import os
import random
import time
import unittest

import local_ring
from held_link import HeldLink, Line
from local_ring import Ring
from ring_spill import ColdRing
from slow_disk import slow_reads
from tally import ALLOWANCE

COUNT = 30_000


class SlowDonor(Ring):
    """The first rack answers the others over one line."""

    def __init__(self):
        self.line = Line()
        super().__init__(route=self._route)

    def _route(self, _, node):
        return HeldLink(node.peer, lines=(Line(), self.line)) if node.rack == "rack0" else None

    def begin_fill(self, nodes):
        with self.client(nodes[0]) as client:
            client.pipeline([("SET", i, random.randbytes(100)) for i in range(COUNT)])
        self.await_settled()
        self.line.bytes_per_second = 300_000
        for node in nodes:
            self.kill(node)
        for node in nodes:
            self.start(node)
        for node in nodes:
            self.await_true("a pull", lambda n=node: self.ring_info(n)["ring_repair_bytes"] != "0")


class FillTest(unittest.TestCase):
    def test_empty_nodes_do_not_count_as_filled_by_each_other(self):
        with SlowDonor() as ring:
            donor, *empty = ring.nodes
            ring.begin_fill(empty)
            time.sleep(4)  # They pull from each other, for the frontier.
            ring.pause(donor)
            time.sleep(6.5)  # A node that another donor has filled does not wait that long.
            for node in empty:
                self.assertEqual(ring.ring_info(node)["ring_state"], "LOADING")
            ring.line.bytes_per_second = float("inf")
            ring.resume(donor)
            ring.await_normal(ring.nodes)
            for node in empty:
                with ring.client(node) as client:
                    self.assertEqual(client.must("DBSIZE"), COUNT)

    def test_a_donor_reads_the_values_of_many_slots_together(self):
        count, read_ms, more = 500, 60, ["--storage-readers=32"]
        with slow_reads(read_ms) as switch, ColdRing("spill", more, racks=2) as ring:
            donor, node = ring.nodes
            ring.write_cold(donor, [random.randbytes(30_000) for _ in range(count)])
            ring.kill(node)
            with open(switch, "w", encoding="utf-8"):
                ring.start(node)
                began = time.monotonic()
                ring.await_normal(ring.nodes)
            # One after the other they take twice as long.
            self.assertLess(time.monotonic() - began, count * read_ms / 2000 * ALLOWANCE)
            self.assertAlmostEqual(ring.figure(donor, "storage_values_read"), count, delta=50)

    def test_a_node_that_reads_its_disk_is_alive_and_can_be_ended(self):
        def status(path):
            with contextlib.closing(http.client.HTTPConnection("127.0.0.1", node.admin)) as admin:
                admin.request("GET", path)
                return admin.getresponse().status

        with slow_reads(20) as switch, ColdRing("durable", racks=2) as ring:
            node = ring.nodes[0]
            with ring.client(node) as client:
                client.pipeline([("SET", i, random.randbytes(20_000)) for i in range(1000)])
            ring.await_settled()
            ring.kill(node)
            with open(switch, "w", encoding="utf-8"):
                ring.start(node)
                ring.await_true("it is alive", lambda: status("/healthz") == 200)
                self.assertEqual([status("/readyz"), status("/info")], [503, 503])
                node.process.terminate()
                self.assertEqual(node.process.wait(5 * ALLOWANCE), 0)
            os.remove(switch)
            ring.start(node)
            ring.await_normal(ring.nodes)
            ring.assert_equal([str(i) for i in range(0, 1000, 50)])


if __name__ == "__main__":
    local_ring.main()
