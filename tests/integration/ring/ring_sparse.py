#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A small ring with the sparse links of a large one: nodes that share no keys keep one connection
each way, and open others for as long as requests use them."""

import contextlib
import os
import unittest

import local_ring
from local_ring import Ring

THREADS = 3
OPTIONS = [
    "--ring-full-mesh-max=0",
    "--ring-link-idle-timeout=2000",
    "--server-threads=%d" % THREADS,
]
# Of each node in two racks of two: it dials its replica from each thread, and two others from one.
IDLE = THREADS + 2


def dialed_by(ring, node):
    """How many connections the process has to the peer ports of other nodes."""
    files = set()
    for name in os.listdir("/proc/%d/fd" % node.process.pid):
        with contextlib.suppress(FileNotFoundError):
            files.add(os.readlink("/proc/%d/fd/%s" % (node.process.pid, name)))
    ports = {other.peer for other in ring.nodes}
    with open("/proc/%d/net/tcp" % node.process.pid, encoding="ascii") as table:
        rows = [line.split() for line in table][1:]
    return sum(
        int(row[2].split(":")[1], 16) in ports and "socket:[%s]" % row[9] in files for row in rows
    )


def await_idle(ring):
    ring.await_true(
        "only the lasting connections are open",
        lambda: all(dialed_by(ring, node) == IDLE for node in ring.nodes),
    )


class SparseLinks(unittest.TestCase):
    def clients_of(self, ring, node):
        """Enough to have one on each thread."""
        clients = [ring.client(node) for _ in range(2 * THREADS)]
        for client in clients:
            self.addCleanup(client.close)
        return clients

    def test_forwards_open_connections_that_close_again(self):
        with Ring(racks=2, nodes=2, options=OPTIONS) as ring:
            first = ring.nodes[0]
            await_idle(ring)
            self.assertEqual(ring.ring_info(first)["ring_links_missing"], "0")
            clients = self.clients_of(ring, first)
            for turn in range(2):
                for number, client in enumerate(clients):
                    replies = client.pipeline([("INCR", "k%d" % key) for key in range(20)])
                    self.assertEqual(replies, [turn * len(clients) + number + 1] * 20)
                self.assertGreater(dialed_by(ring, first), IDLE)
                await_idle(ring)
                # Both need a node to which the thread has no connection any more.
                self.assertEqual(clients[1].must("WAIT", 1, 0), 1)
                self.assertEqual(clients[2].must("DBSIZE"), 20)
            self.assertEqual(ring.ring_info(first)["ring_requests_failed_over"], "0")

    def test_publications_reach_every_node_in_order(self):
        with Ring(racks=2, nodes=2, options=OPTIONS) as ring, contextlib.ExitStack() as stack:
            await_idle(ring)
            subscribers = [stack.enter_context(ring.client(node)) for node in ring.nodes]
            for subscriber in subscribers:
                subscriber.must("SUBSCRIBE", "news")
            messages = [b"%d" % number for number in range(200)]
            for publisher in self.clients_of(ring, ring.nodes[0]):
                publisher.pipeline([("PUBLISH", "news", message) for message in messages])
                for subscriber in subscribers:
                    self.assertEqual([subscriber.read()[2] for _ in messages], messages)
            self.assertEqual(dialed_by(ring, ring.nodes[0]), IDLE)

    def test_writes_go_to_another_rack_when_the_owner_has_died(self):
        with Ring(racks=2, nodes=2, options=OPTIONS) as ring:
            await_idle(ring)
            clients = self.clients_of(ring, ring.nodes[0])
            ring.kill(ring.nodes[1])
            for number, client in enumerate(clients):
                replies = client.pipeline([("INCR", "k%d" % key) for key in range(20)])
                self.assertEqual(replies, [number + 1] * 20)


if __name__ == "__main__":
    local_ring.main()
