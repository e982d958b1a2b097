#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Locks taken with SET NX have one winner, also while the nodes of a ring are restarted one by one.

Clients at all nodes want the same locks at the same time, a new one every few milliseconds.  A
client that gets an error has not won: its write may have been applied, but nobody told it so.
"""

import concurrent.futures
import threading
import time
import unittest

import local_ring
import resp_client
from held_link import HeldLink
from local_ring import Ring

OPTIONS = [
    "--ring-write-consistency=dc_quorum",
    "--client-timeout=0",
]
LOCKS_PER_SECOND = 200


class Contender(threading.Thread):
    """Wants each lock once, at one node."""

    def __init__(self, ring, node, name):
        super().__init__(daemon=True)
        self.ring, self.node, self.name_ = ring, node, name
        self.is_over = False
        self.won, self.tried, self.errors = [], 0, set()

    def run(self):
        last = 0
        while not self.is_over:
            try:
                with self.ring.client(self.node) as client:
                    while not self.is_over:
                        lock = int(time.monotonic() * LOCKS_PER_SECOND)
                        if lock == last:
                            time.sleep(0.0005)
                            continue
                        last = lock
                        self.take(client, lock)
            except (OSError, resp_client.Closed):
                time.sleep(0.02)

    def take(self, client, lock):
        self.tried += 1
        reply = client.call("SET", "lock:%d" % lock, self.name_, "NX", "PX", 60000)
        if reply == b"OK":
            self.won.append(lock)
        elif isinstance(reply, resp_client.Error):
            self.errors.add(reply.split(b" ")[0].decode())


def distant_ring(racks):
    """Questions of two nodes cross on their way."""
    ring = Ring(racks=racks, options=OPTIONS, route=lambda _, node: HeldLink(node.peer))
    for link in ring.links.values():
        link.delay_seconds = 0.002
    return ring


class LocksTest(unittest.TestCase):
    def test_restarts(self):
        with Ring(options=OPTIONS) as ring:
            contenders = [
                Contender(ring, node, "%d.%d" % (node.port, i))
                for node in ring.nodes
                for i in (1, 2)
            ]
            for contender in contenders:
                contender.start()
            for node in ring.nodes:
                ring.await_normal(ring.nodes)
                time.sleep(1)
                node.process.terminate()
                node.process.wait(60)
                ring.start(node)
            for node in ring.nodes:
                ring.await_normal(ring.nodes)
                time.sleep(1)
                ring.kill(node)
                time.sleep(0.3)
                ring.start(node)
            ring.await_normal(ring.nodes)
            time.sleep(2)
            for contender in contenders:
                contender.is_over = True
            for contender in contenders:
                contender.join(60)
            won = [lock for contender in contenders for lock in contender.won]
            errors = set().union(*(contender.errors for contender in contenders))
            print("%d locks, %d tries, errors: %s" % (len(won), sum(c.tried for c in contenders),
                                                      ", ".join(sorted(errors)) or "none"))
            self.assertEqual(len(won) - len(set(won)), 0, "locks that two clients have")
            self.assertGreater(len(won), 500)
            known = {"LOADING", "NOREPLICAS", "UNKNOWN", "TRYAGAIN", "CLUSTERDOWN"}
            self.assertLessEqual(errors, known)

    def test_moves_in_both_directions(self):
        """Each of two nodes reserves both queues for itself, and needs the other for a quorum."""
        with distant_ring(racks=2) as ring:
            with ring.client(ring.nodes[0]) as one, ring.client(ring.nodes[1]) as other:
                # About half of the pairs have different origins.
                for pair in range(20):
                    a, b = "%d:a" % pair, "%d:b" % pair
                    one.pipeline([("RPUSH", a, "job"), ("RPUSH", b, "job")])
                    one.send("RPOPLPUSH", a, b)
                    other.send("RPOPLPUSH", b, a)
                    self.assertEqual([one.read(), other.read()], [b"job", b"job"])

    def test_a_busy_key_does_not_keep_out_scripts_of_other_origins(self):
        script = "return redis.call('INCR', KEYS[2])"
        is_over = threading.Event()

        def count(node):
            replies = []
            with ring.client(node) as client:
                while not is_over.is_set():
                    replies.append(client.must("INCR", "busy"))
            return replies

        with distant_ring(racks=3) as ring, concurrent.futures.ThreadPoolExecutor(6) as pool:
            counters = [pool.submit(count, node) for node in ring.nodes * 2]
            try:
                with ring.client(ring.nodes[0]) as client:
                    counts = [client.must("EVAL", script, 2, first, "busy") for first in range(12)]
            finally:
                is_over.set()
            counts += [number for counter in counters for number in counter.result()]
            self.assertEqual(sorted(counts), list(range(1, len(counts) + 1)))


if __name__ == "__main__":
    local_ring.main()
