#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""With default settings, a follower answers reads itself, and none of them is stale."""

import time
import unittest

import local_ring
from local_ring import Ring
from resp_client import Error, encode
from tally import until


def lookups_of(ring, node):
    """How many keys it has read, for other nodes and for its own clients."""
    lines = ring.call(node, "INFO", "stats").decode().split()
    fields = dict(line.split(":", 1) for line in lines if ":" in line)
    return int(fields["keyspace_hits"]) + int(fields["keyspace_misses"])


class ReadLeaseTest(unittest.TestCase):
    def setUp(self):
        self.ring = self.enterContext(Ring(base=[]))
        self.leader, self.near, self.far = self.ring.nodes
        self.ring.await_leader(self.leader, "key")
        self.writer = self.enterContext(self.ring.client(self.leader))
        self.reader = self.enterContext(self.ring.client(self.near))

    def is_read_here(self, *words):
        before = lookups_of(self.ring, self.leader)
        self.reader.must(*words)
        return lookups_of(self.ring, self.leader) == before

    def await_lease(self):
        until(lambda: self.is_read_here("GET", "any"), "the follower answers itself")

    def test_a_follower_has_a_lease_while_it_has_readers(self):
        self.assertEqual(self.ring.figure(self.near, "ring_read_leases"), 0)
        self.await_lease()
        self.assertEqual(self.ring.figure(self.far, "ring_read_leases"), 0)
        until(lambda: self.ring.figure(self.near, "ring_read_leases") == 0, "the lease ends")

    def test_it_shows_each_acknowledged_write(self):
        self.await_lease()
        for number in range(2000):
            self.writer.must("MSET", "a", number, "b", number)
            self.assertEqual(self.reader.must("MGET", "a", "b"), [b"%d" % number] * 2)
        until(lambda: self.is_read_here("MGET", "a", "b"), "it has merged the last")
        self.writer.must("FLUSHALL")
        self.assertIsNone(self.reader.must("GET", "a"))

    def test_a_pipeline_stays_in_order(self):
        self.await_lease()
        for number in range(200):
            self.reader.send_raw(encode(["SET", "a", number]) + encode(["GET", "a"]))
            self.assertEqual(self.reader.read_all(2), [b"OK", b"%d" % number])

    def test_one_that_has_stood_still_shows_nothing_old(self):
        for number in range(3):
            self.await_lease()
            self.ring.pause(self.near)
            self.assertEqual(self.writer.call("SET", "any", number), b"OK")
            self.reader.send("GET", "any")
            self.ring.resume(self.near)
            self.assertEqual(self.reader.read_reply(), b"%d" % number)

    def test_nor_does_one_that_is_left_alone(self):
        self.await_lease()
        self.ring.pause(self.leader, self.far)
        time.sleep(0.3)
        self.assertIsInstance(self.reader.call("GET", "any"), Error)
        self.ring.resume(self.leader, self.far)

    def test_the_leader_decides_what_is_about_to_expire(self):
        self.writer.must("SET", "lasting", "v", "EX", 1000)
        self.writer.must("HSET", "hash", "field", "v", "other", "v")
        until(lambda: self.is_read_here("GET", "lasting"), "it has the key")
        until(lambda: self.is_read_here("HGET", "hash", "field"), "it has the hash")
        self.writer.must("PEXPIRE", "lasting", 900)
        self.writer.must("HPEXPIRE", "hash", 900, "FIELDS", 1, "field")
        began = time.monotonic()
        while time.monotonic() - began < 0.3:
            for words in ("GET", "lasting"), ("HGET", "hash", "field"):
                self.assertTrue(not self.is_read_here(*words) or time.monotonic() - began > 0.8)

    def test_a_broadcast_comes_again_when_the_follower_shows_the_write(self):
        with self.ring.client(self.leader) as listener:
            listener.must("HELLO", 3)
            listener.must("CLIENT", "TRACKING", "ON", "BCAST")
            self.await_lease()
            self.writer.must("SET", "any", "new")
            for _ in range(2):
                self.assertEqual(list(listener.read()), [b"invalidate", [b"any"]])

    def test_clients_with_weaker_writes_read_at_the_leader(self):
        self.await_lease()
        self.reader.must("CLIENT", "CONSISTENCY", "WRITE", "dc_primary")
        self.assertFalse(self.is_read_here("GET", "any"))


class DividedRackTest(unittest.TestCase):
    KEYS = ["key:%d" % n for n in range(24)]

    def setUp(self):
        self.ring = self.enterContext(Ring(nodes=2, base=[]))
        self.near, self.mate = self.ring.nodes[2:4]
        self.writer = self.enterContext(self.ring.client(self.ring.nodes[0]))
        self.reader = self.enterContext(self.ring.client(self.near))
        until(self.stays_in_rack, "the rack answers all reads")

    def stays_in_rack(self):
        before = [lookups_of(self.ring, node) for node in self.ring.nodes]
        for key in self.KEYS:
            self.reader.must("GET", key)
        asked = [node for node, count in zip(self.ring.nodes, before)
                 if lookups_of(self.ring, node) != count]
        return asked == [self.near, self.mate]

    def test_it_shows_each_acknowledged_write(self):
        for number in range(2000):
            key = self.KEYS[number % len(self.KEYS)]
            self.writer.must("SET", key, number)
            self.assertEqual(self.reader.must("GET", key), b"%d" % number)
        until(self.stays_in_rack, "it has merged the last")

    def test_the_leader_answers_what_is_about_to_expire(self):
        for key in self.KEYS:
            self.writer.must("SET", key, "v", "PX", 900)
            began, before = time.monotonic(), lookups_of(self.ring, self.mate)
            value = self.reader.must("GET", key)
            is_in_rack = lookups_of(self.ring, self.mate) != before
            self.assertTrue((value == b"v" and not is_in_rack) or time.monotonic() - began > 0.8)

    def test_the_leader_answers_for_a_node_that_fails(self):
        for fail in self.ring.pause, self.ring.kill:
            fail(self.mate)
            for key in self.KEYS:
                self.writer.must("SET", key, fail.__name__)
                self.assertEqual(self.reader.must("GET", key), fail.__name__.encode())


if __name__ == "__main__":
    local_ring.main()
