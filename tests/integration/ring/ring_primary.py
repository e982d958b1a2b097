#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The level dc_primary: clients of all nodes see one order for each key, also through a rolling
restart, and another rack serves when the primary dies or stands still."""

import concurrent.futures
import signal
import threading
import time
import unittest
import urllib.request

import local_ring
from local_ring import Ring
from resp_client import Closed, blocked_clients
from tally import ALLOWANCE, until

PRIMARY = ["--ring-read-consistency=dc_primary", "--ring-write-consistency=dc_primary"]
COUNTERS = ["counter%d" % i for i in range(4)]
QUEUES = ["jobs%d" % i for i in range(2)]


def await_primaries(ring, rack):
    def judge():
        return all(
            ring.ring_info(node)["ring_primary"] == ("all" if node.rack == rack else "none")
            for node in ring.nodes
            if node.process.poll() is None
        )

    ring.await_true(rack + " has the primaries", judge)


class Load:
    """At every node, one client counts, locks, pushes and reads, and others wait for jobs. Any
    error ends its client. A connection may only be lost at a node that is `away`."""

    def __init__(self, ring):
        self.ring = ring
        self.away = set()
        self.is_over = False
        self.lock = threading.Lock()
        self.highest = dict.fromkeys(COUNTERS, 0)
        self.rounds = dict.fromkeys(ring.nodes, 0)
        self.numbers, self.locks, self.pushed, self.popped = [], [], [], []
        self.longest_s = 0
        self.pool = concurrent.futures.ThreadPoolExecutor(len(ring.nodes) * (1 + len(QUEUES)))
        self.producers = [self.pool.submit(self.stay, node, self.produce) for node in ring.nodes]
        self.consumers = [
            self.pool.submit(self.stay, node, self.consume, queue)
            for node in ring.nodes
            for queue in QUEUES
        ]

    def stay(self, node, work, *args):
        while not self.is_over:
            if node in self.away:
                time.sleep(0.01)
                continue
            try:
                with self.ring.client(node) as client:
                    return work(node, client, *args)
            except (OSError, Closed):
                if node not in self.away:
                    raise
        return None

    def produce(self, node, client):
        while not self.is_over:
            began = time.monotonic()
            turn = self.rounds[node]
            counter = COUNTERS[turn % len(COUNTERS)]
            number = client.must("INCR", counter)
            self.numbers.append((counter, number))
            with self.lock:
                self.highest[counter] = least = max(self.highest[counter], number)
            seen = int(client.must("GET", counter))
            assert seen >= least, "read %d after %d was acknowledged" % (seen, least)
            lock = "lock%d" % (len(self.numbers) // 20)
            if client.must("SET", lock, node.port, "NX"):
                self.locks.append(lock)
            job = b"%s %d" % (counter.encode(), number)
            client.must("LPUSH", QUEUES[turn % len(QUEUES)], job)
            self.pushed.append(job)
            self.rounds[node] += 1
            self.longest_s = max(self.longest_s, time.monotonic() - began)
            time.sleep(0.002)

    def consume(self, _, client, queue):
        while (job := client.must("BRPOP", queue, 0)[1]) != b"end":
            self.popped.append(job)

    def go_on(self):
        """Until the clients of all nodes that are there have made some more rounds."""
        goals = {node: count + 10 for node, count in self.rounds.items() if node not in self.away}

        def judge():
            for client in self.producers + self.consumers:
                assert not client.done(), client.exception()
            return all(self.rounds[node] >= goal for node, goal in goals.items())

        until(judge, "more rounds")

    def end(self):
        self.is_over = True
        for producer in self.producers:
            producer.result()
        for queue in QUEUES:
            self.ring.call(self.ring.nodes[0], "LPUSH", queue, *["end"] * len(self.ring.nodes))
        for consumer in self.consumers:
            consumer.result()


class RestartTest(unittest.TestCase):
    def restart_all(self, nodes):
        with Ring(nodes=nodes, options=PRIMARY) as ring:
            load = Load(ring)
            self.addCleanup(setattr, load, "is_over", True)
            load.go_on()
            for node in ring.nodes:
                load.away.add(node)
                node.process.send_signal(signal.SIGTERM)
                self.assertEqual(local_ring.ended(node.process), 0)
                load.go_on()
                ring.start(node)
                ring.await_normal(ring.nodes)
                load.away.remove(node)
                await_primaries(ring, "rack0")
                load.go_on()
            load.end()
            print("longest round: %.0f ms of %d" % (1000 * load.longest_s, len(load.numbers)))
            for given in (load.numbers, load.locks, load.popped):
                self.assertEqual(len(given), len(set(given)))
            self.assertEqual(set(load.pushed) - set(load.popped), set())
            ring.assert_equal(COUNTERS + QUEUES)

    def test_racks_of_one_node(self):
        self.restart_all(1)

    def test_racks_of_two_nodes(self):
        self.restart_all(2)


class FailureTest(unittest.TestCase):
    def setUp(self):
        self.ring = self.enterContext(Ring(options=PRIMARY))
        await_primaries(self.ring, "rack0")
        self.first, self.second, self.third = self.ring.nodes
        self.client = self.enterContext(self.ring.client(self.third))
        self.assertEqual(self.client.must("INCR", "n"), 1)
        self.assertEqual(self.client.must("WAIT", 2, 0), 2)

    def assert_served_soon(self, began):
        # A read that was sent to the lost primary is repeated at the next one.
        self.assertEqual(self.client.must("GET", "n"), b"1")
        self.assertEqual(self.client.must("INCR", "n"), 2)
        took_s = time.monotonic() - began
        print("served again after %.0f ms" % (1000 * took_s))
        self.assertLess(took_s, 1.5 * ALLOWANCE)
        self.assertEqual(self.ring.ring_info(self.second)["ring_primary"], "all")

    def assert_first_is_back(self):
        self.ring.await_normal(self.ring.nodes)
        await_primaries(self.ring, "rack0")
        self.assertEqual(self.client.must("INCR", "n"), 3)
        self.ring.assert_equal(["n"])

    def test_killed_primary(self):
        began = time.monotonic()
        self.ring.kill(self.first)
        self.assert_served_soon(began)
        self.ring.start(self.first)
        self.assert_first_is_back()

    def test_paused_primary(self):
        began = time.monotonic()
        self.ring.pause(self.first)
        self.assert_served_soon(began)
        self.ring.resume(self.first)
        self.assert_first_is_back()

    def test_the_last_rack_serves_alone(self):
        self.ring.kill(self.first)
        self.ring.kill(self.second)
        self.assertEqual(self.client.must("GET", "n"), b"1")
        self.assertEqual(self.client.must("INCR", "n"), 2)
        self.assertEqual(self.client.must("DBSIZE"), 1)
        self.assertEqual(self.client.must("FLUSHALL"), b"OK")


class CommandTest(unittest.TestCase):
    """The last rack is preferred, and the client is at the first."""

    @classmethod
    def setUpClass(cls):
        cls.ring = cls.enterClassContext(Ring(options=PRIMARY + ["--ring-primary-rack=rack2"]))
        cls.primary = cls.ring.nodes[2]

    def setUp(self):
        await_primaries(self.ring, "rack2")
        self.client = self.enterContext(self.ring.client(self.ring.nodes[0], resp=3))
        self.other = self.enterContext(self.ring.client(self.primary))
        self.client.must("FLUSHALL")

    def test_scripts_use_undeclared_keys(self):
        script = "return redis.call('INCR', 'undeclared')"
        self.assertEqual(self.other.must("EVAL", script, 0), 1)
        self.assertEqual(self.client.must("EVAL", script, 0), 2)
        self.assertEqual(self.client.must("EVAL", script, 1, "declared"), 3)

    def test_commands_over_all_keys_see_every_write(self):
        for count in range(1, 30):
            self.other.must("SET", "k%d" % count, "v")
            self.assertEqual(self.client.must("DBSIZE"), count)
        self.other.must("SET", "last", "v")
        self.assertEqual(self.client.must("KEYS", "l*"), [b"last"])
        self.other.must("DEL", "last")
        self.assertEqual(self.client.pipeline([["MULTI"], ["DBSIZE"], ["EXEC"]])[2], [29])
        self.assertEqual(len(self.client.must("SCAN", 0, "COUNT", 100000)[1]), 29)

    def test_watch_sees_a_write_at_another_node(self):
        self.client.must("WATCH", "k")
        self.other.must("SET", "k", "theirs")
        self.assertIsNone(self.client.pipeline([["MULTI"], ["SET", "k", "own"], ["EXEC"]])[2])

    def test_a_tracked_key_is_invalidated_only_when_it_changes(self):
        self.other.must("SET", "k", "old")
        self.assertEqual(self.other.must("WAIT", 2, 0), 2)
        self.client.must("CLIENT", "TRACKING", "ON")
        self.assertEqual(self.client.must("GET", "k"), b"old")
        for _ in range(2):
            self.client.send("PING")
            self.assertEqual(self.client.read(), b"PONG")
        self.other.must("SET", "k", "new")
        self.assertEqual(list(self.client.read()), [b"invalidate", [b"k"]])

    def test_blocked_clients_move_with_the_primary(self):
        for waiting in (self.client, self.other):
            waiting.send("BRPOP", "q", 0)
        with self.ring.client(self.primary) as observer:
            until(lambda: blocked_clients(observer) >= 1, "a client waits")
        self.ring.set_state(self.primary, "standby")
        self.addCleanup(self.ring.set_state, self.primary, "normal")
        self.assertEqual(self.ring.call(self.ring.nodes[1], "LPUSH", "q", "a", "b", "c"), 3)
        self.assertEqual({self.client.read()[1], self.other.read()[1]}, {b"a", b"b"})
        self.assertEqual(self.other.must("LRANGE", "q", 0, -1), [b"c"])

    def test_only_requests_at_this_level_are_forwarded(self):
        def forwarded():
            url = "http://127.0.0.1:%d/metrics" % self.ring.nodes[0].admin
            with urllib.request.urlopen(url) as page:
                head = b'dyno_ring_request_seconds_count{op="read",level="dc_primary"} '
                return next(int(line.split()[1]) for line in page if line.startswith(head))

        self.client.must("CLIENT", "CONSISTENCY", "READ", "dc_one")
        self.ring.pause(self.primary)
        try:
            self.assertIsNone(self.client.must("GET", "k"))
        finally:
            self.ring.resume(self.primary)
        before = forwarded()
        self.client.must("CLIENT", "CONSISTENCY", "READ", "dc_primary")
        self.assertIsNone(self.client.must("GET", "k"))
        until(lambda: forwarded() > before, "the read is counted")


class SettingTest(unittest.TestCase):
    def test_cluster_slots_follow_the_level(self):
        with Ring(nodes=2, options=["--ring-redis-cluster=yes", "--ring-redirect=no"]) as ring:
            last = ring.nodes[-1]

            def shown():
                return {entry[2][1] for entry in ring.call(last, "CLUSTER", "SLOTS")}

            self.assertEqual(ring.log(last).count("at dc_one each rack decides for itself"), 1)
            self.assertEqual(len(shown()), 6)
            self.assertEqual(ring.call(last, "RING", "CONSISTENCY", "WRITE", "dc_primary"), b"OK")
            first_rack = {node.port for node in ring.nodes[:2]}
            ring.await_true("the first rack has all slots", lambda: shown() == first_rack)
            keys = ring.keys_of(ring.nodes[0], 1) + ring.keys_of(ring.nodes[1], 1)
            self.assertEqual(ring.call(last, "MSET", keys[0], 1, keys[1], 2), b"OK")
            self.assertEqual(ring.call(ring.nodes[0], "MGET", *keys), [b"1", b"2"])

    def test_an_unknown_rack_is_refused(self):
        ring = Ring(options=["--ring-primary-rack=rack9"])
        self.addCleanup(ring.__exit__, None)
        node = ring.nodes[0]
        ring.start(node)
        self.assertNotEqual(local_ring.ended(node.process), 0)
        node.process = None
        self.assertIn("ring.primary_rack: expected a rack", ring.log(node))


if __name__ == "__main__":
    local_ring.main()
