#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A subscriber gets every message, or else its connection is closed."""

import time
import unittest

import local_ring
from ring_atomic import transaction
from ring_leaders import led_ring
from tally import ALLOWANCE, heavy, until

KINDS = ("SUBSCRIBE", "news"), ("PSUBSCRIBE", "n*"), ("SSUBSCRIBE", "news")
EVENTS = "SUBSCRIBE", "__keyevent@0__:set"


class Subscribers(unittest.TestCase):
    def setUp(self):
        self.ring, self.leader, self.second, self.third = self.enterContext(led_ring())

    def listen(self, node, *command):
        listener = self.enterContext(self.ring.client(node))
        listener.must(*command)
        return listener

    def listen_to_all_kinds(self, node):
        return [self.listen(node, *kind) for kind in KINDS]

    def publish(self, node, *messages):
        words = [(verb, "news", each) for each in messages for verb in ("PUBLISH", "SPUBLISH")]
        with self.ring.client(node) as client:
            client.pipeline(words)

    def enable_events(self, letters):
        self.ring.call(self.leader, "CONFIG", "SET", "notify-keyspace-events", letters)
        for node in self.ring.nodes:
            words = node, "CONFIG", "GET", "notify-keyspace-events"
            until(lambda words=words: self.ring.call(*words)[1] != b"", "it has the setting")

    def check_hear(self, listeners, *messages):
        for listener in listeners:
            listener.sock.settimeout(10 * ALLOWANCE)
            self.assertEqual([each[-1] for each in listener.read_all(len(messages))], [*messages])

    def check_closed(self, listeners):
        for listener in listeners:
            self.assertEqual(listener.read_until_closed(timeout=10 * ALLOWANCE), (b"", True))

    def test_a_large_transaction_is_delivered(self):
        listener = self.listen(self.third, "SUBSCRIBE", "news")
        messages = [b"%01000d" % number for number in range(20_000)]
        with self.ring.client(self.leader) as client:
            transaction(client, *(("PUBLISH", "news", each) for each in messages))
        self.check_hear([listener], *messages)

    def test_what_a_broken_link_has_lost_is_sent_again(self):
        listeners = self.listen_to_all_kinds(self.third)
        witness = [self.listen(self.leader, "SUBSCRIBE", "news")]
        link = self.ring.links[self.second, self.third]
        self.publish(self.second, "before")
        self.check_hear(listeners, b"before")
        link.hold(back=False)
        self.publish(self.second, "lost")
        self.check_hear(witness, b"before", b"lost")
        link.sever()
        link.release()
        self.check_hear(listeners, b"lost")
        self.publish(self.second, "after")
        self.check_hear(listeners, b"after")

    def test_a_node_that_is_cut_off_closes_its_subscribers(self):
        listeners = self.listen_to_all_kinds(self.third)
        sentinel = self.listen(self.third, "SUBSCRIBE", "+switch-master", "+odown")
        sentinel.read()
        self.ring.hold([self.third], [self.leader, self.second])
        self.publish(self.leader, "lost")
        self.check_closed(listeners)
        self.check_closed([self.listen(self.third, "SUBSCRIBE", "news")])
        # It may have named another master, between missing the one peer and the other.
        sentinel.send("PING")
        until(lambda: sentinel.read() == [b"pong", b""], "it answers", every=0)
        self.ring.release()

    def test_a_leader_that_fails_with_unsent_events_closes_the_subscribers(self):
        self.enable_events("E$")
        listener = self.listen(self.third, *EVENTS)
        sentinel = self.listen(self.third, "SUBSCRIBE", "+switch-master")
        self.ring.links[self.leader, self.third].hold(back=False)
        self.assertEqual(self.ring.call(self.leader, "SET", "k", "v"), b"OK")
        self.ring.kill(self.leader)
        self.ring.links[self.leader, self.third].sever()
        self.check_closed([listener])
        self.assertEqual(sentinel.read()[1], b"+switch-master")
        listener = self.listen(self.third, *EVENTS)
        self.ring.call(self.second, "SET", "later", "v")
        self.check_hear([listener], b"later")
        self.assertEqual(self.ring.figure(self.third, "pubsub_clients_closed"), 1)

    def test_an_orderly_restart_closes_nobody(self):
        listeners = self.listen_to_all_kinds(self.third)
        self.publish(self.leader, "before")
        stuck = self.enterContext(self.ring.client(self.leader))
        stuck.send("ECHO", "x" * (16 << 20))
        stuck.fill()
        self.leader.process.terminate()
        self.leader.process.wait()
        self.ring.await_nodes_up(self.third, 2)
        time.sleep(1.3)  # A node that has failed is given a second.
        self.ring.start(self.leader)
        self.ring.await_normal(self.ring.nodes)
        self.publish(self.leader, "after")
        self.check_hear(listeners, b"before", b"after")

    @heavy
    def test_a_gap_closes_only_those_who_have_subscribed_before_it(self):
        self.ring.hold([self.second], [self.third])
        self.check_closed([self.listen(self.third, "SUBSCRIBE", "other")])
        early = self.listen_to_all_kinds(self.third)
        self.publish(self.second, "lost")
        time.sleep(3)  # Then it is kept no longer.
        late = self.listen_to_all_kinds(self.third)
        for pair in (self.second, self.third), (self.third, self.second):
            self.ring.links[pair].sever()
        self.ring.release()
        self.check_closed(early)
        self.publish(self.second, "after")
        self.check_hear(late, b"after")

    @heavy
    def test_a_node_that_ends_while_it_is_cut_off_closes_later_subscribers(self):
        self.ring.hold([self.second], [self.third])
        self.check_closed([self.listen(self.third, "SUBSCRIBE", "other")])
        listeners = self.listen_to_all_kinds(self.third)
        self.publish(self.second, "lost")
        self.ring.kill(self.second)
        for pair in (self.second, self.third), (self.third, self.second):
            self.ring.links[pair].sever()
        self.ring.release()
        self.ring.start(self.second)
        self.check_closed(listeners)

    @heavy
    def test_a_node_that_falls_far_behind_closes_its_subscribers(self):
        listener = self.listen(self.third, "SUBSCRIBE", "news")
        messages = [("PUBLISH", "other", b"x" * (1 << 20))] * 40
        with self.ring.client(self.second) as client:
            self.ring.links[self.second, self.third].hold(back=False)
            client.pipeline([*messages, ("PUBLISH", "news", "lost"), *messages, *messages])
        self.ring.release()
        self.check_closed([listener])

    @heavy
    def test_a_handover_amid_expiries_closes_only_the_subscribers_of_events(self):
        self.enable_events("Ex")
        events = self.listen(self.third, "PSUBSCRIBE", "__keyevent@*:expired")
        listeners = self.listen_to_all_kinds(self.third)
        with self.ring.client(self.leader) as client:
            client.pipeline([("SET", key, "v", "PX", 10 * key) for key in range(1, 500)])
        until(lambda: self.ring.figure(self.third, "expired_keys") > 0, "keys expire")
        self.ring.set_state(self.leader, "standby")
        self.assertTrue(events.read_until_closed(timeout=10 * ALLOWANCE)[1])
        self.publish(self.second, "after")
        self.check_hear(listeners, b"after")


if __name__ == "__main__":
    local_ring.main(at_once=2)
