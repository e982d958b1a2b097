#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Nodes, racks and data centers join and leave a running ring, while clients use it."""

import contextlib
import re
import sys
import unittest

import local_ring
import steady_clients as steady
from changing_ring import ChangingRing, address
from cross_owner import SCANNED_SUM, Bank, transaction
from redis_cluster import owners
from resp_client import blocked_clients
from ring_verify import ERRORS, await_commands, end_load, start_load, take_bench
from tally import ALLOWANCE, heavy, until

RACKS = ["rack0", "rack1", "rack2"]
DURABLE = ["--storage-mode=durable"]
KEYS = ["key:%d" % i for i in range(2000)]
SPIN = "redis.call('MSET', KEYS[1], 1, KEYS[2], 1) for i = 1, 300000 do end return 1"
SLOW_SCRIPT = ("EVAL", SPIN, 50, *KEYS[:50])


def ring_at(level, *own_options, options=(), **shape):
    levels = ["--ring-%s-consistency=%s" % (side, level) for side in ("read", "write")]
    own_options = ["--ring-timeout=%ds" % (10 * ALLOWANCE), *own_options]
    return ChangingRing(own_options, [*levels, *options], **shape)


def fill(ring, size=500):
    with ring.client(ring.nodes[0]) as client:
        client.pipeline([("SET", key, key.ljust(size)) for key in KEYS])
    ring.await_settled()


@contextlib.contextmanager
def verified_load(ring, allows_errors=False):
    """Through the nodes that the ring has at first."""
    load = start_load(ring, ["--rate", "300"])
    try:
        await_commands(ring, ring.nodes[0], 100)
        yield
        await_commands(ring, ring.nodes[0], 100)
        run = end_load(load)
    finally:
        load.kill()
    for error in run["errors"]:
        assert allows_errors and error["first"].lstrip("-").startswith(ERRORS), error


class MoveTest(unittest.TestCase):
    def assert_even(self, ring, nodes):
        """These are the members, and each has just its share of the keys."""
        shares = ring.shares(nodes[0])
        self.assertCountEqual(shares, map(address, nodes))
        for node in nodes:
            rack = [other for other in nodes if (other.dc, other.rack) == (node.dc, node.rack)]
            self.assertAlmostEqual(shares[address(node)], 100 / len(rack), delta=0.2)

    def assert_filled(self, ring, nodes):
        for node in nodes:
            with ring.client(node) as client:
                client.must("CLIENT", "CONSISTENCY", "READ", "dc_one")
                values = client.must("MGET", *KEYS)
            self.assertEqual([value and value.decode().rstrip() for value in values], KEYS)


class UnderLoad(MoveTest):
    def grow_and_shrink(self, *options):
        with ring_at("dc_quorum", *options) as ring:
            fill(ring)
            with verified_load(ring):
                added = ring.join(*RACKS, *RACKS)
                ring.await_changed()
                self.assert_even(ring, ring.nodes)
                self.assert_filled(ring, ring.nodes)
                ring.leave(*added)
                self.assertEqual([ring.stored_keys(node) for node in added], [0] * len(added))
                self.assert_even(ring, ring.founders)
                ring.stop(*added)
            self.assert_filled(ring, ring.nodes)

    def gain_rack_and_dc(self, *options):
        with ring_at("dc_quorum", *options) as ring:
            fill(ring)
            with verified_load(ring):
                rack = ring.join("rack3", "rack3")
                far = ring.join("rack0", dc="far")
                ring.await_task("RING PLAN ADD RACK dc0:rack3")
                self.assert_filled(ring, rack + far)
                plan = ring.commit("ADD", "RACK", "rack3", "DC", "far")
                self.assertIn("data center dc0: copies 3 -> 4, quorum 2 -> 3", plan)
                ring.await_changed()
                self.assert_even(ring, ring.nodes)
                self.assert_filled(ring, rack + far)
                self.assertGreaterEqual(ring.stored_keys(far[0]), len(KEYS))
                plan = ring.commit("LEAVE", "RACK", "dc0:rack3", "DC", "far")
                self.assertIn("warning: far will have no data", plan)
                ring.await_left(rack + far)
                self.assert_filled(ring, rack + far)
                ring.stop(*rack, *far)
            self.assert_even(ring, ring.founders)

    def kill_in_move(self, ring):
        """Returns a node that has died while it copied."""
        ring.own_options.append("--ring-move-rate=50kb")
        [node] = ring.join("rack1")
        ring.own_options.pop()
        ring.await_true(
            "it copies",
            lambda: re.search(r"copying keys, [1-9]\d?% done.* keys/s", ring.text(node, "TASKS")),
        )
        self.assertIn("joining, will own 50.0%", ring.own_line(node))
        ring.kill(node)
        for observer in ring.founders:
            ring.await_task("a node is down", observer)
            self.assertIn("waits for " + address(node), ring.text(observer, "TASKS"))
        return node

    def lose_nodes(self, *options):
        with ring_at("dc_quorum", *options) as ring:
            fill(ring)
            with verified_load(ring, allows_errors=True):
                aborted = self.kill_in_move(ring)
                ring.nodes.remove(aborted)
                ring.text(ring.nodes[2], "ABORT")
                ring.await_changed()
                self.assertEqual(ring.shares(ring.nodes[0])[address(aborted)], 0)
                ring.commit("REMOVE", address(aborted))
                removed = self.kill_in_move(ring)
                ring.nodes.remove(removed)
                ring.commit("REMOVE", address(removed))
                ring.await_changed()
                self.assert_even(ring, ring.founders)
                resumed = self.kill_in_move(ring)
                ring.start(resumed)
                ring.await_changed()
                self.assert_even(ring, ring.nodes)
                self.assert_filled(ring, ring.nodes)
                ring.kill(resumed)
                ring.nodes.remove(resumed)
                ring.await_allowed("REMOVE", address(resumed))
                self.assertIn("are lost", ring.commit("REMOVE", address(resumed)))
                ring.await_changed()
            self.assert_even(ring, ring.founders)
            self.assert_filled(ring, ring.nodes)

    @heavy
    def test_growing_and_shrinking(self):
        self.grow_and_shrink()

    @heavy
    def test_growing_and_shrinking_durably(self):
        self.grow_and_shrink(*DURABLE)

    @heavy
    def test_a_rack_and_a_dc(self):
        self.gain_rack_and_dc()

    @heavy
    def test_a_rack_and_a_dc_durably(self):
        self.gain_rack_and_dc(*DURABLE)

    @heavy
    def test_losing_nodes(self):
        self.lose_nodes()

    @heavy
    def test_losing_nodes_durably(self):
        self.lose_nodes(*DURABLE)

    @heavy
    def test_a_donor_dies_in_a_move(self):
        with ring_at("dc_quorum", *DURABLE, "--ring-move-rate=50kb") as ring:
            fill(ring)
            ring.join("rack1")
            ring.await_task("copying keys")
            ring.kill(ring.nodes[1])
            ring.await_task("stalled while a node is down")
            self.assert_filled(ring, [ring.nodes[0], ring.nodes[3]])
            ring.start(ring.nodes[1])
            ring.await_normal(ring.nodes)
            ring.set_everywhere("ring-move-rate", 0)
            ring.await_changed()
            self.assert_even(ring, ring.nodes)
            self.assert_filled(ring, ring.nodes)


class Clients(MoveTest):
    def check_steady(self, level, racks=3):
        """Their nodes first share their racks, and then leave them."""
        with contextlib.ExitStack() as stack:
            ring = stack.enter_context(ring_at(level, options=["--ring-scope=ring"], racks=racks))
            first, last = ring.nodes[0], ring.nodes[-1]
            # At dc_one, each rack pops for itself.
            other = first if level == "dc_one" else last

            def at(node):
                return stack.enter_context(ring.client(node))

            steady.fill(at(first))
            ring.await_settled()
            clients = steady.SteadyClients(
                steady.pipelines(at(first), "near"),
                steady.pipelines(at(last), "far"),
                steady.scripts(at(last), "script"),
                steady.pops(at(first), at(other), "queue"),
                steady.streams(at(first), at(last), "stream"),
                steady.counts(at(first), with_info=True),
                steady.scans(at(last)),
                steady.flushes(at(first)),
            )
            with clients:
                clients.go_on()
                added = ring.join(*RACKS[:racks])
                ring.await_changed()
                clients.go_on()
                ring.leave(*ring.founders)
                clients.go_on()
            self.assert_even(ring, added)

    def test_at_dc_primary(self):
        self.check_steady("dc_primary", racks=2)

    @heavy
    def test_at_dc_one(self):
        self.check_steady("dc_one")

    @heavy
    def test_at_dc_quorum(self):
        self.check_steady("dc_quorum")

    @heavy
    def test_without_replicas(self):
        self.check_steady("dc_one", racks=1)

    def check_beside_locks(self, words, expected):
        """Two clients repeat the command, and one a slow script on keys of all owners."""

        def repeats(client, command, reply):
            while True:
                self.assertEqual([client.call(*command) for _ in range(10)], [reply] * 10)
                yield

        with contextlib.ExitStack() as stack:
            ring = stack.enter_context(ring_at("dc_primary", racks=1, nodes=2))
            locker, *others = (stack.enter_context(ring.client(ring.nodes[0])) for _ in range(3))
            locker.pipeline([("SET", "%d%s" % (i, "a" * 1000), "v") for i in range(500)])
            with steady.SteadyClients(
                *(repeats(other, words, expected) for other in others),
                repeats(locker, SLOW_SCRIPT, 1),
            ) as clients:
                added = ring.join("rack0")
                ring.await_changed()
                ring.leave(*added)
                clients.go_on(1)

    def test_a_command_on_all_keys_waits_for_locks_in_the_switch(self):
        # The pattern is slow, so that the layout switches while it is matched.
        self.check_beside_locks(("KEYS", "*" + "a" * 10 + "?b"), [])

    def test_a_transaction_waits_for_locks_in_the_switch(self):
        self.check_beside_locks(SLOW_SCRIPT, 1)

    def check_transfers(self, level):
        with ring_at(level) as ring:
            # On racks of one node, the first such script makes the nodes lock.
            for node in ring.nodes:
                ring.call(node, "EVAL_RO", SCANNED_SUM, 0)
            with Bank(ring, ring.founders) as bank:
                bank.go_on(5)
                added = ring.join(*RACKS)
                ring.await_changed()
                bank.go_on(5)
                ring.leave(*added)
                bank.go_on(5)

    @heavy
    def test_transfers_at_dc_primary(self):
        self.check_transfers("dc_primary")

    @heavy
    def test_transfers_at_dc_quorum(self):
        self.check_transfers("dc_quorum")

    def test_what_connections_wait_for(self):
        with contextlib.ExitStack() as stack:
            ring = stack.enter_context(ring_at("dc_one", racks=1, nodes=2))
            old = ring.nodes[0]
            keys = ring.keys_of(old, 3)
            watcher, waiter, cache, plain = (
                stack.enter_context(ring.client(old, resp=3)) for _ in range(4)
            )
            watcher.must("WATCH", keys[0])
            waiter.send("BLPOP", keys[1], 0)
            until(lambda: blocked_clients(plain) == 1, "it waits")
            cache.must("CLIENT", "TRACKING", "ON")
            cache.must("GET", keys[2])
            ring.leave(old)
            for words in ("SET", keys[0], "v"), ("RPUSH", keys[1], "v"), ("SET", keys[2], "v"):
                ring.call(ring.nodes[1], *words)
            self.assertIsNone(transaction(watcher, ("SET", keys[0], "mine")))
            watcher.must("WATCH", keys[0])
            self.assertEqual(transaction(watcher, ("GET", keys[0])), [b"v"])
            self.assertEqual(waiter.read(), [keys[1].encode(), b"v"])
            self.assertEqual(cache.read()[0], b"invalidate")
            self.assertEqual(transaction(plain, ("DBSIZE",), ("FLUSHALL",)), [2, b"OK"])
            self.assertEqual(ring.call(ring.nodes[1], "DBSIZE"), 0)

    @heavy
    def test_messages_reach_new_nodes_once(self):
        options = ["--ring-scope=ring", "--notify-keyspace-events=E$"]
        with ring_at("dc_quorum", options[1], options=options[:1]) as ring:
            with ring.client(ring.nodes[0], resp=3) as broadcast:
                broadcast.must("CLIENT", "TRACKING", "ON", "BCAST")
                added = ring.join("rack0", "spares")
                ring.await_changed()
                (moved,) = ring.keys_of(added[0], 1)

                def is_named():
                    ring.call(added[0], "SET", moved, "v")
                    broadcast.must("PING")
                    return [b"invalidate", [moved.encode()]] in broadcast.pushes

                until(is_named, "it hears of keys that have moved away")
            for node in added:
                with ring.client(node) as client:
                    client.must("PSUBSCRIBE", "*")
                    self.assertEqual(ring.call(ring.nodes[1], "PUBSUB", "CHANNELS"), [])
                    for key in KEYS[:10]:
                        ring.call(ring.nodes[1], "SET", key, "v")
                        self.assertEqual(client.read()[-1], key.encode())
                    ring.call(ring.nodes[2], "PUBLISH", "news", "end")
                    self.assertEqual(client.read()[-1], b"end")

    @heavy
    def test_cluster_clients(self):
        options = ["--ring-redis-cluster=yes"]
        with ring_at("dc_quorum", "--ring-redirect=yes", options=options) as ring:
            ids = [ring.call(node, "CLUSTER", "MYID") for node in ring.nodes]

            def call(*words):
                node = ring.nodes[0]
                for _ in range(5):
                    reply = ring.call(node, *words)
                    if not (isinstance(reply, bytes) and reply.startswith(b"MOVED")):
                        return reply
                    [node] = [each for each in ring.nodes if reply.endswith(b":%d" % each.port)]
                raise AssertionError("redirected for ever: %r" % reply)

            def increments():
                for turn in range(sys.maxsize):
                    self.assertEqual(call("INCR", KEYS[turn % 50]), turn // 50 + 1)
                    yield

            with steady.SteadyClients(increments()) as clients:
                added = ring.join(*RACKS, "spares")
                ring.await_changed()
                clients.go_on(50)
                leaders = {node.port for node in ring.nodes if node.rack == "rack0"}
                for node in ring.nodes:
                    with ring.client(node) as client:
                        until(lambda own=client: set(owners(own)) == leaders, "leaders are shown")
                masters = [node for node in ring.nodes if node.port in leaders]
                self.assertEqual(sum(ring.call(node, "DBSIZE") for node in masters), 50)
                self.assertEqual([ring.call(n, "CLUSTER", "MYID") for n in ring.founders], ids)
                ring.leave(*ring.founders)
                clients.go_on(50)
            lines = ring.call(added[0], "CLUSTER", "NODES").splitlines()
            self.assertEqual(len({line.split()[0] for line in lines}), len(added))


class Plans(MoveTest):
    def assert_refused(self, ring, reason, *words):
        self.assertRegex(ring.call(ring.nodes[0], "RING", *words).decode(), "^ERR .*" + reason)

    def test_plans(self):
        with ring_at("dc_one", racks=2) as ring:
            fill(ring, size=5000)
            first, second = ring.founders
            self.assert_refused(ring, "last node of rack rack0", "LEAVE")
            self.assert_refused(ring, "last copy", "PLAN", "LEAVE", "DC", "dc0")
            self.assert_refused(ring, "is up", "PLAN", "REMOVE", address(second))
            self.assert_refused(ring, "expected the address", "PLAN", "ADD", "nobody")
            self.assert_refused(ring, "expected ADD", "PLAN", "GROW", "RACK", "rack0")
            self.assert_refused(ring, "expected the id", "COMMIT", "1")
            self.assert_refused(ring, "no change", "ABORT")
            self.assertEqual(ring.text(first, "PLAN", "REBALANCE"), "nothing would change\n")
            outdated = ring.text(first, "PLAN", "LEAVE", "RACK", "rack1").split()[-1]

            ring.own_options += ["--maxmemory=8mb", "--ring-tokens=none"]
            [spare] = ring.join("rack2")
            self.assertIn("spare", ring.own_line(spare))
            self.assert_refused(ring, "would need about", "PLAN", "ADD", "RACK", "rack2")
            ring.call(spare, "CONFIG", "SET", "maxmemory", "1gb")
            ring.await_allowed("ADD", address(spare))
            plan = ring.commit("ADD", address(spare))
            self.assertRegex(plan, address(spare) + r" owns 0.0% -> 100.0%, joining, gets \d")
            ring.await_changed()
            self.assert_refused(ring, "layout has changed", "COMMIT", outdated)
            self.assert_even(ring, ring.nodes)
            self.assertEqual(ring.stored_keys(spare), len(KEYS))

    @heavy
    def test_rebalancing_a_split_slot(self):
        def place(node, number):
            node.token = number % 2 * 1_000_000_007

        with ring_at("dc_quorum", racks=2, nodes=2, place=place) as ring:
            with ring.client(ring.nodes[0]) as counter, ring.client(ring.nodes[3]) as scanner:
                steady.fill(counter)
                both = steady.counts(counter, with_info=False), steady.scans(scanner)
                with steady.SteadyClients(*both) as clients:
                    self.assertIn("4 nodes even out", ring.commit("REBALANCE"))
                    ring.await_changed()
                    clients.go_on(70)
            self.assert_even(ring, ring.nodes)
            stored = sum(ring.stored_keys(node) for node in ring.nodes)
            self.assertEqual(stored, 2 * (len(steady.STABLE_KEYS) + 1))


if __name__ == "__main__":
    take_bench(sys.argv)
    local_ring.main()
