#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""With default settings, clients that wait or watch, and those that listen to events, see what they
would in Redis: also across owners, and when a leader fails."""

import contextlib
import time
import unittest

import local_ring
from judged_ring import JudgedRing
from ring_atomic import total, transaction
from ring_leaders import led_ring
from tally import until


class OneRing(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.ring = cls.enterClassContext(JudgedRing(nodes=2))
        cls.ring.await_ready()
        (cls.a, cls.near), (cls.b,) = (cls.ring.keys_of(cls.ring.nodes[i], 2 - i) for i in (0, 1))

    def setUp(self):
        self.clients = [self.enterContext(self.ring.client(node)) for node in self.ring.nodes]
        self.client = self.enterContext(self.ring.client(self.ring.nodes[2]))
        self.client.must("DEL", self.a, self.near, self.b)

    def await_waits(self, count):
        until(lambda: total(self.ring, "ring_blocked_here_for_others") == count, "%d waits" % count)

    def check_order(self, owners, *keys):
        self.await_waits(0)
        for number, client in enumerate(self.clients, 1):
            client.send("BLPOP", *keys, 0)
            self.await_waits(number * owners)
            time.sleep(0.1)
        # Some have begun their second slice, and the others have not.
        time.sleep(0.4)
        for number, client in enumerate(self.clients):
            self.client.must("RPUSH", keys[-1], number)
            self.assertEqual(client.read_reply(), [keys[-1].encode(), b"%d" % number])

    def test_waiters_are_served_in_the_order_of_their_arrival(self):
        self.check_order(1, self.a)

    def test_so_are_those_that_wait_at_several_owners(self):
        self.check_order(2, self.a, self.b)

    def test_a_reader_gets_all_streams_of_a_transaction(self):
        for other, owners in (self.near, 1), (self.b, 2):
            for command, start in (["XREAD"], "$"), (["XREADGROUP", "GROUP", "g", "c"], ">"):
                with self.subTest(other=other, command=command[0]):
                    self.client.must("DEL", self.a, other)
                    for key in self.a, other:
                        self.client.must("XGROUP", "CREATE", key, "g", "$", "MKSTREAM")
                    streams = "STREAMS", self.a, other, start, start
                    self.await_waits(0)
                    self.clients[3].send(*command, "BLOCK", 0, *streams)
                    self.await_waits(owners)
                    adds = [("XADD", key, "1-1", "f", "v") for key in (self.a, other)]
                    transaction(self.client, *adds)
                    names = [name.decode() for name, _ in self.clients[3].read_reply()]
                    self.assertEqual(names, [self.a, other])

    def test_a_watch_sees_a_change_whose_tombstone_is_purged(self):
        changed, unchanged = self.clients[3:5]
        changed.must("WATCH", self.a)
        unchanged.must("WATCH", self.b)
        self.client.pipeline([("SET", self.a, 1), ("DEL", self.a), ("DEL", self.b)])
        until(lambda: total(self.ring, "ring_tombstones") == 0, "it is purged")
        self.assertIsNone(transaction(changed, ("SET", self.near, 1)))
        self.assertEqual(transaction(unchanged, ("SET", self.near, 1)), [b"OK"])

    def test_commands_across_owners_publish_their_own_events(self):
        a, b, listener = self.a, self.b, self.clients[5]
        self.client.must("SADD", a, "m")
        self.client.must("CONFIG", "SET", "notify-keyspace-events", "KA")
        self.addCleanup(self.client.must, "CONFIG", "SET", "notify-keyspace-events", "")
        for client in self.clients:
            setting = "CONFIG", "GET", "notify-keyspace-events"
            until(lambda c=client, s=setting: c.must(*s)[1] != b"", "all nodes have the setting")
        listener.must("PSUBSCRIBE", "__keyspace@0__:*")
        for words, expected in [
            (("COPY", a, b), {b: "copy_to"}),
            (("SUNIONSTORE", b, a), {b: "sunionstore"}),
            (("ZUNIONSTORE", b, 1, a), {b: "zunionstore"}),
            (("SORT", a, "ALPHA", "STORE", b), {b: "sortstore"}),
            (("RENAME", a, b), {a: "rename_from", b: "rename_to"}),
            (("SUNIONSTORE", b, a), {b: "del"}),
        ]:
            self.client.must(*words)
            messages = [listener.read() for _ in expected]
            found = {each[2].decode().split(":", 1)[1]: each[3].decode() for each in messages}
            self.assertEqual(found, expected, words)


class Latecomers(unittest.TestCase):
    def test_they_leave_the_element_to_a_waiter_that_is_on_its_way(self):
        with led_ring(nodes=2) as (ring, leader, other, pusher, late, _, entry):
            a, b = (ring.keys_of(node, 1)[0] for node in (leader, other))
            move = "BLMOVE", a, b, "LEFT", "LEFT"
            alone = [("RPUSH", a, "v")]
            across = [("MULTI",), *alone, ("DEL", b), ("EXEC",)]

            def await_waits(count):
                until(lambda: total(ring, "ring_blocked_here_for_others") == count, "the waits")

            for waits, push, later in [
                (("BLPOP", a, b), alone, ("BLPOP", a)),
                (("BLPOP", a, b), alone, ("BRPOP", b, a)),
                (("BLPOP", a, b), alone, move),
                (move, alone, ("BLPOP", a)),
                (("BLPOP", a), across, ("BLPOP", a)),
            ]:
                with contextlib.ExitStack() as stack, self.subTest(waits=waits, later=later):
                    first, second, third = (
                        stack.enter_context(ring.client(node)) for node in (entry, late, pusher)
                    )
                    await_waits(0)
                    third.must("DEL", a, b)
                    first.send(*waits, 0)
                    await_waits(2 if waits == ("BLPOP", a, b) else 1)
                    ring.links[entry, leader].hold(back=False)
                    third.pipeline(push)
                    taken = second.call(*later, 0.001)
                    ring.release()
                    self.assertIsNone(taken)
                    self.assertIn(first.read_reply(), [[a.encode(), b"v"], b"v"])


class Failover(unittest.TestCase):
    def test_an_element_that_was_popped_comes_from_the_next_leader(self):
        with led_ring() as (ring, leader, second, third), ring.client(third) as client:
            client.send("BLPOP", "k", 0)
            until(lambda: ring.figure(leader, "ring_blocked_here_for_others") == 1, "it waits")
            ring.links[third, leader].hold(forth=False)
            ring.call(second, "RPUSH", "k", "first", "second")
            ring.kill(leader)
            self.assertEqual(client.read_reply(), [b"k", b"first"])
            self.assertEqual(client.must("LRANGE", "k", 0, -1), [b"second"])

    def test_a_waiter_goes_on_at_the_next_leader(self):
        for fail in "kill", "pause":
            with led_ring() as (ring, leader, second, third), ring.client(third) as client:
                client.send("BLPOP", "k", 0)
                until(lambda: ring.figure(leader, "ring_blocked_here_for_others") == 1, "it waits")
                getattr(ring, fail)(leader)
                ring.await_leader_among([second, third])
                ring.call(second, "RPUSH", "k", "v")
                self.assertEqual(client.read_reply(), [b"k", b"v"])

    def test_a_watch_fails_if_its_leader_has_been_away(self):
        with led_ring() as (ring, leader, *followers), contextlib.ExitStack() as stack:
            clients = [stack.enter_context(ring.client(node)) for node in (leader, followers[0])]
            for client in clients:
                client.must("WATCH", "k")
            ring.pause(leader)
            ring.await_leader_among(followers)
            with ring.client(followers[1]) as writer:
                writer.pipeline([("SET", "k", 1), ("DEL", "k")])
            ring.resume(leader)
            until(lambda: ring.figure(leader, "ring_elections_won") >= 2, "it is elected again")
            ring.await_leader(leader, "k")
            for client in clients:
                self.assertIsNone(transaction(client, ("SET", "k", 2)))


if __name__ == "__main__":
    local_ring.main()
