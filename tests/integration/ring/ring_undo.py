#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""With default settings, taking back a write never costs one that was acknowledged: not when
leaders are deposed in turn, and not when a transaction is aborted."""

import contextlib
import re
import unittest

import local_ring
from judged_ring import JudgedRing
from resp_client import Error
from ring_atomic import SPIN
from ring_leaders import LedRing
from tally import until

ITEMS = [b"%d" % i for i in range(100)]
WRITE = """redis.call('HSET', KEYS[2], ARGV[1], 1) redis.call('RPUSH', KEYS[3], ARGV[1])
    return redis.call('INCR', KEYS[1])"""


def own_version(ring, node, key):
    """That of the node's own copy; None while it does not listen."""
    with contextlib.suppress(OSError), ring.client(node) as client:
        client.must("CLIENT", "CONSISTENCY", "READ", "DC_ONE")
        return client.call("RING", "VERSION", key)


class DurableLedRing(local_ring.DiskRing, LedRing):
    pass


class DeposedLeaders(unittest.TestCase):
    def begin(self, kind):
        ring = self.ring = self.enterContext(kind())
        ring.await_leader(ring.nodes[0], "k")
        ring.await_true("all are ready", lambda: all(map(ring.is_ready, ring.nodes)))
        self.clients = []
        with ring.client(ring.nodes[0]) as client:
            client.must("SET", "k", 0)
            for item in ITEMS:
                client.must("EVAL", WRITE, 3, "k", "hash", "list", item)
        for node in ring.nodes:
            self.await_member(node, r"to (\d+), committed \1, applied \1")
        return ring

    def await_member(self, node, pattern):
        def judge():
            return re.search(pattern.encode(), self.ring.call(node, "RING", "TASKS", "DEBUG"))

        self.ring.await_true("%s: %s" % (node.rack, pattern), judge)

    def cut_off_in_a_write(self, node):
        self.ring.hold([node], [each for each in self.ring.nodes if each is not node])
        client = self.enterContext(self.ring.client(node))
        client.send("EVAL", WRITE, 3, "k", "hash", "list", node.rack)
        self.clients.append(client)

    def depose_first(self):
        """Returns the second leader and the third node."""
        first, *others = self.ring.nodes
        self.cut_off_in_a_write(first)
        self.ring.await_leader_among(others)
        return sorted(others, key=lambda node: -self.ring.figure(node, "ring_groups_led"))

    def check_keys(self):
        replies = [client.read_reply() for client in self.clients]
        done = sum(not isinstance(reply, Error) for reply in replies)
        unknown = sum(isinstance(each, Error) and each.startswith(b"UNKNOWN") for each in replies)
        for node in self.ring.nodes:
            until(lambda at=node: not isinstance(self.ring.call(at, "GET", "k"), Error), "a read")
            items = self.ring.call(node, "LRANGE", "list", 0, -1)
            self.assertEqual(items[:100], ITEMS)
            self.assertIn(len(items) - 100, range(done, done + unknown + 1), replies)
            self.assertCountEqual(self.ring.call(node, "HKEYS", "hash"), items)
            self.assertEqual(self.ring.call(node, "GET", "k"), b"%d" % len(items))
        self.await_equal()

    def await_equal(self):
        def are_equal(key):
            versions = {own_version(self.ring, node, key) for node in self.ring.nodes}
            return len(versions) == 1 and not isinstance(versions.pop(), Error)

        self.ring.await_true("equal replicas", lambda: all(map(are_equal, ["k", "hash", "list"])))

    def depose_all(self, kind):
        ring = self.begin(kind)
        first = ring.nodes[0]
        second, third = self.depose_first()
        self.cut_off_in_a_write(second)
        # The first hears of its successor, but cannot ask it for anything.
        ring.links[third, first].release()
        self.await_member(first, "has (lost|dirty) keys")
        self.await_member(third, r"leads .* to (\d+), committed \1")
        self.cut_off_in_a_write(third)
        ring.links[first, second].release()
        ring.links[second, first].release()
        self.await_member(second, "has (lost|dirty) keys")
        ring.release()
        self.check_keys()

    def test_three_in_turn_in_memory(self):
        self.depose_all(LedRing)

    def test_three_in_turn_with_disks(self):
        self.depose_all(DurableLedRing)

    def test_two_are_dirty_when_the_third_loses_its_data(self):
        """The writes of both have the reply 101, so only the later one may take effect."""
        ring = self.begin(LedRing)
        first = ring.nodes[0]
        second, third = self.depose_first()
        self.cut_off_in_a_write(second)
        for node in first, second:
            ring.links[third, node].release()
            self.await_member(node, "has dirty keys")
            self.await_member(third, r"leads .* to (\d+), committed \1")
        ring.kill(third)
        ring.release()
        ring.start(third)
        self.check_keys()
        self.assertEqual(ring.call(third, "LRANGE", "list", 100, -1), [second.rack.encode()])

    def test_one_keeps_the_last_copies_when_the_others_lose_their_data(self):
        ring = self.begin(LedRing)
        first = ring.nodes[0]
        others = self.depose_first()
        ring.links[others[0], first].release()
        self.await_member(first, "has (lost|dirty) keys")
        for node in others:
            ring.kill(node)
        ring.release()
        # It may have been told that its write is void, which then takes effect after all.
        self.clients.pop().close()
        for node in others:
            ring.start(node)
        until(lambda: not isinstance(ring.call(first, "LRANGE", "list", 0, 99), Error), "a read")
        self.assertEqual(ring.call(first, "LRANGE", "list", 0, 99), ITEMS)
        self.assertEqual(ring.call(first, "GET", "k"), b"%d" % ring.call(first, "LLEN", "list"))
        self.await_equal()


class AbortedTransactions(unittest.TestCase):
    def abort(self, mode, commands):
        """A script runs the commands on a large hash, and its client's node is killed."""
        script = SPIN + "redis.call('SET', KEYS[2], 'new') %s spin(100)" % commands
        with JudgedRing(nodes=2, mode=mode) as ring, contextlib.ExitStack() as stack:
            ring.await_ready()
            leader, entry = ring.nodes[0], ring.nodes[-1]
            large, other = (ring.keys_of(node, 1)[0] for node in ring.nodes[:2])
            client = stack.enter_context(ring.client(leader))
            for first in range(0, 20000, 1000):
                client.must("HSET", large, *[i // 2 for i in range(2 * first, 2 * first + 2000)])
            client.must("SET", other, "old")
            ring.assert_equal([large, other])
            version = client.must("RING", "VERSION", large)
            pulled = ring.figure(leader, "ring_repair_keys")
            stack.enter_context(ring.client(entry)).send("EVAL", script, 2, large, other)
            until(lambda: ring.figure(leader, "ring_open_transactions") != 0, "it has written")
            ring.kill(entry)
            until(lambda: client.call("HLEN", large) == 20000, "the lock has ended")
            self.assertEqual(client.must("HMGET", large, 1, 2, "new"), [b"1", b"2", None])
            until(lambda: client.call("GET", other) == b"old", "so has the other")
            self.assertEqual(client.must("RING", "VERSION", large), version)
            until(lambda: ring.figure(leader, "ring_open_transactions") == 0, "it has ended")
            self.assertEqual(ring.figure(leader, "ring_repair_keys"), pulled)
            if mode == "durable":
                # Its own disk has nothing of the transaction either.
                ring.kill_at_once(ring.others([entry]))
                ring.start(leader)
                until(lambda: own_version(ring, leader, large) == version, "it has loaded")

    def test_changes_of_fields_need_no_other_node(self):
        for mode in "off", "durable":
            with self.subTest(mode):
                self.abort(mode, "redis.call('HSET', KEYS[1], 1, 'x', 'new', 'x')")

    def test_nor_does_a_deletion(self):
        self.abort("durable", "redis.call('DEL', KEYS[1])")

    def test_nor_does_a_flush(self):
        for mode in "off", "durable":
            with self.subTest(mode):
                self.abort(mode, "redis.call('FLUSHALL')")


if __name__ == "__main__":
    local_ring.main()
