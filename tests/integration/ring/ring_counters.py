#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Counters over the lives of many processes: they stay exact, and do not grow."""

# Known limits:
# - Increments that a partitioned process never replicated are lost if its successor has incremented
#   the same counter. That needs a process that returns after all nodes have forgotten its
#   successor, or a copied directory that ran in its place.
# - A counter gains a subtotal for each process that increments it before reaching all replicas, and
#   when it is reset and incremented without pause. Deleting it for a minute clears them.
# - Counters can survive a quorum flush through a rack that has just returned, if the others
#   restarted during its partition. Those that a partly replicated deletion leaves can lose their
#   TTL.
# - Deleting a key records the subtotals of all its counters, and tombstone GC visits them all. With
#   over 250,000 counters and tombstones, a demanded repair copies the key even if it is equal.

import shutil
import unittest

import local_ring
from local_ring import DiskRing, Ring
from tally import heavy

COUNT = 10000  # Of each kind of counter.
INCREMENTS = [
    command
    for i in range(COUNT)
    for command in (("INCR", "c%d" % i), ("HINCRBY", "h", i, 1), ("ZINCRBY", "z", 1, i))
]


def await_lease(ring, node, wanted=1):
    ring.await_true("the lease", lambda: ring.figure(node, "ring_counts_as_rack") == wanted)


def increment_all(ring, node):
    await_lease(ring, node)
    with ring.client(node) as client:
        replies = client.pipeline(INCREMENTS)
    ring.await_settled()
    return {int(reply) for reply in replies}


def copied_bytes(ring, node, donor):
    """What it takes to fill the node anew. That depends on the data alone if no other donor is up:
    two would both send some of it."""
    ring.kill(node)
    if isinstance(ring, DiskRing):
        shutil.rmtree(ring.path(node))
    ring.start(node)
    ring.await_normal([node, donor])
    return ring.figure(node, "ring_repair_bytes")


class CountersTest(unittest.TestCase):
    def assert_no_growth(self, ring):
        restarted, donor, filled = ring.nodes
        # Fields that HINCRBY has made are copied twice for some seconds.
        with ring.client(restarted) as client:
            client.must("HSET", "h", *[word for i in range(COUNT) for word in (i, 0)])
        copied = []
        for life in range(1, 5):
            self.assertEqual(increment_all(ring, restarted), {life})
            ring.kill(restarted)
            copied.append(copied_bytes(ring, filled, donor))
            ring.start(restarted)
            ring.await_normal(ring.nodes)
        # Each further total would take some 50 bytes.
        self.assertLess((copied[-1] - copied[1]) / len(INCREMENTS), 15, copied)

    def test_restarts_without_memory(self):
        with Ring() as ring:
            self.assert_no_growth(ring)

    @heavy
    def test_restarts_with_a_disk(self):
        with DiskRing(options=["--storage-mode=durable"]) as ring:
            self.assert_no_growth(ring)

    def test_a_node_that_was_cut_off_needs_all_replicas_again(self):
        with Ring() as ring:
            node, second, third = ring.nodes
            increment_all(ring, node)
            ring.pause(second, third)
            await_lease(ring, node, 0)
            with ring.client(node) as client:
                self.assertEqual(client.must("INCR", "c0"), 2)
                ring.resume(second)
                ring.await_nodes_up(node, 2)
                self.assertEqual(ring.figure(node, "ring_counts_as_rack"), 0)
                ring.resume(third)
                await_lease(ring, node)
                self.assertEqual(client.must("INCR", "c0"), 3)
            ring.assert_equal(["c0"])


if __name__ == "__main__":
    local_ring.main()
