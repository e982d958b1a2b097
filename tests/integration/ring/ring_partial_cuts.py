#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Some links of a ring with default settings stand still, while all its nodes run and reach a
majority. Clients move money between the keys of two groups, and go on for as long as that lasts."""

import contextlib
import unittest

import local_ring
from held_link import HeldLink, Line
from ring_atomic import ACCOUNTS, Bank, check_books, transaction
from tally import ALLOWANCE, until


@contextlib.contextmanager
def two_groups(place=lambda *_: None):
    """Yields the ring, and the members of each group, of which the first leads."""
    ring = local_ring.Ring(nodes=2, base=(), route=lambda _, node: HeldLink(node.peer), place=place)
    with ring:
        ring.await_true("all are ready", lambda: all(map(ring.is_ready, ring.nodes)))
        await_first_rack(ring)
        yield ring, ring.nodes[0::2], ring.nodes[1::2]


def await_first_rack(ring):
    for leader in ring.nodes[:2]:
        ring.await_leader(leader, ring.keys_of(leader, 1)[0])


def both_ways(a, b):
    return [(a, b), (b, a)]


def writes_all_accounts(ring, node):
    with ring.client(node) as client:
        return isinstance(transaction(client, *[("INCRBY", name, 0) for name in ACCOUNTS]), list)


@contextlib.contextmanager
def held(ring, ways):
    """The connections that the first of each pair opens to the second."""
    for way in ways:
        ring.links[way].hold()
    try:
        yield
    finally:
        for way in ways:
            ring.links[way].release()


class PartialCutTest(unittest.TestCase):
    def check_all_are_served(self, ways_of):
        with two_groups() as (ring, one, other):
            with contextlib.closing(Bank(ring)) as bank:
                bank.go_on(ring.nodes)
                waits = ring.waits()
                with held(ring, ways_of(one, other)):
                    for node in ring.nodes:
                        with waits.measure():
                            until(lambda node=node: writes_all_accounts(ring, node), "a write")
                    bank.go_on(ring.nodes)
                print("%s: longest wait %.2f s" % (self._testMethodName, waits.longest))
                waits.require_under(3 * ALLOWANCE, "a transaction")
                await_first_rack(ring)
                bank.go_on(ring.nodes)
            for client in bank.clients:
                client.result()
            check_books(self, ring, bank)

    def test_two_leaders(self):
        self.check_all_are_served(lambda one, other: both_ways(one[0], other[0]))

    def test_a_leader_and_its_follower(self):
        self.check_all_are_served(lambda one, _: both_ways(one[0], one[1]))

    def test_a_coordinator_cannot_dial_a_participant(self):
        self.check_all_are_served(lambda one, other: [(other[2], one[0])])

    def test_nobody_can_dial_a_leader(self):
        self.check_all_are_served(lambda one, other: [(node, one[0]) for node in one[1:] + other])

    def test_a_large_request_on_a_slow_link_is_no_cut(self):
        slow = Line()

        def route(dialer, node):
            is_slow = (dialer.rack, node.rack) == ("rack2", "rack0")
            return HeldLink(node.peer, (slow, Line())) if is_slow else None

        options = ["--server-threads=1", "--ring-timeout=60s"]
        with local_ring.Ring(base=(), options=options, route=route) as ring:
            leader, _, sender = ring.nodes
            ring.await_leader(leader, "large")
            slow.bytes_per_second = 2 << 20
            before = ring.log(sender)
            self.assertEqual(ring.call(sender, "SET", "large", "x" * (6 << 20)), b"OK")
            self.assertNotIn('to="DOWN"', ring.log(sender).removeprefix(before))

    def test_a_node_that_reaches_no_leader_of_some_keys_locks_no_others(self):
        """Some node is cut off from each member of the first group, so that its leader stays."""
        script = "redis.call('SET', KEYS[1], 'lost') return redis.call('GET', ARGV[1])"

        def place(node, number):
            # The locks of the stranded node would last for longer than the others wait.
            node.command = ["env", "DYNO_RING_TIMEOUT=600s"] if number == 3 else []

        with two_groups(place) as (ring, one, other):
            far, near = (ring.keys_of(group[0], 1)[0] for group in (one, other))
            stranded = ring.nodes[3]
            with contextlib.ExitStack() as stack:
                for dialer, member in (other[0], one[1]), (other[2], one[2]), (stranded, one[0]):
                    stack.enter_context(held(ring, [(dialer, member)]))
                    ring.await_nodes_up(dialer, 5)
                clients = [stack.enter_context(ring.client(stranded)) for _ in range(2)]
                before = ring.figure(stranded, "ring_cross_owner_round_trips")
                clients[0].send("MSET", near, "lost", far, "lost")
                clients[1].send("EVAL", script, 1, near, far)
                ring.await_true(
                    "both have asked for locks",
                    lambda: ring.figure(stranded, "ring_cross_owner_round_trips") >= before + 2,
                )
                with ring.client(one[0]) as client:
                    for number in range(20):
                        sets = ("SET", near, number), ("SET", far, number)
                        self.assertEqual(transaction(client, *sets), [b"OK", b"OK"])


if __name__ == "__main__":
    local_ring.main()
