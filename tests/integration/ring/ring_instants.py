#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""With default settings, commands on all keys are one instant, and the writes of a pipeline become
visible in their order. Redis is the control."""

import concurrent.futures
import contextlib
import functools
import itertools
import select
import threading
import time
import unittest

import local_ring
from changing_ring import ChangingRing
from held_link import HeldLink
from local_ring import Ring
from resp_client import Error, blocked_clients, encode
from ring_atomic import SPIN, transaction
from server_process import ServerProcess
from tally import until

ROUNDS = 150
NAMES = ["name%d" % i for i in range(8)]
PATIENT = "--ring-timeout=30s"
SLOW = "--ring-timeout=8s"


@contextlib.contextmanager
def meanwhile(connect, step):
    """Calls step(client, number) again and again, on a connection of its own."""
    is_over = threading.Event()

    def run():
        with connect() as client:
            for number in itertools.takewhile(lambda _: not is_over.is_set(), itertools.count()):
                step(client, number)

    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        running = pool.submit(run)
        try:
            yield
        finally:
            is_over.set()
        running.result()


class Instants:
    """`self.writer()` and `self.reader()` connect."""

    def setUp(self):
        self.client = self.enterContext(self.reader())
        self.client.must("FLUSHALL")

    def test_keys_and_dbsize_during_renames(self):
        def rename(client, _):
            client.pipeline([("RENAME", *pair) for pair in zip(NAMES, NAMES[1:] + NAMES[:1])] * 4)

        self.client.must("SET", NAMES[0], 1)
        with meanwhile(self.writer, rename):
            for _ in range(ROUNDS):
                self.assertEqual(len(self.client.must("KEYS", "*")), 1)
                self.assertEqual(self.client.must("DBSIZE"), 1)

    def test_a_flush_leaves_no_half_of_an_mset(self):
        pairs = [word for name in NAMES for word in (name, 1)]
        with self.writer() as writer:
            for _ in range(ROUNDS // 3):
                self.client.send("FLUSHALL")
                writer.pipeline([("MSET", *pairs)])
                self.assertEqual(self.client.read_reply(), b"OK")
                self.assertIn(self.client.must("EXISTS", *NAMES), (0, len(NAMES)))
        with meanwhile(self.writer, lambda client, _: client.must("MSET", *pairs)):
            for _ in range(ROUNDS // 3):
                self.client.must("FLUSHALL")
                self.assertIn(self.client.must("DBSIZE"), (0, len(NAMES)))

    def check_jobs(self, at_once, data):
        def produce(client, number):
            jobs = range(number * at_once, (number + 1) * at_once)
            sent = [each for i in jobs for each in (("SET", i, data), ("RPUSH", "queue", i))]
            self.assertFalse([it for it in client.pipeline(sent) if isinstance(it, Error)])
            client.must("BLPOP", "done", "0.05")

        with meanwhile(self.writer, produce):
            for _ in range(ROUNDS):
                jobs = self.client.must("BLMPOP", 0, 1, "queue", "LEFT", "COUNT", 100)[1]
                self.assertEqual(self.client.must("EXISTS", jobs[-1]), 1)
                self.client.must("DEL", *jobs)
                self.client.must("RPUSH", "done", 1)

    def test_a_job_is_not_seen_before_its_data(self):
        self.check_jobs(1, "data")

    def test_nor_are_many_jobs(self):
        self.check_jobs(8, "data")

    def test_nor_is_a_job_with_much_data(self):
        self.check_jobs(2, "x" * 100_000)

    def test_a_pipeline_takes_nothing_from_a_client_that_waits(self):
        with self.writer() as writer, self.reader() as observer:
            self.client.send("BLPOP", "queue", 0)
            until(lambda: blocked_clients(observer) == 1, "it waits")
            time.sleep(0.2)  # On a ring, the request may still be on its way to the leader.
            sent = [("SET", name, 1) for name in NAMES] + [("RPUSH", "queue", 1), ("LPOP", "queue")]
            self.assertEqual(writer.pipeline(sent)[-2:], [1, None])
        self.assertEqual(self.client.read_reply(), [b"queue", b"1"])

    def test_a_flush_of_a_client_that_has_gone(self):
        self.client.must("MSET", *[word for name in NAMES for word in (name, 1)])
        with self.writer() as writer:
            writer.send_raw(encode(["PING"]) + encode(["FLUSHALL"]))
            # It closes with a reply unread, which resets the connection.
            writer.sock.recv(1)
        until(lambda: self.client.must("DBSIZE") == 0, "it runs")

    def test_each_command_of_a_pipeline_gets_its_own_reply(self):
        sent = [each for name in NAMES * 3 for each in (("INCR", name), ("LPOP", name))]
        sent += [("MSET", *[word for name in NAMES for word in (name, "v")]), ("MGET", *NAMES)]
        with self.writer() as writer:
            replies = writer.pipeline(sent)
        self.assertEqual(replies[:-2:2], [count for count in (1, 2, 3) for _ in NAMES])
        self.assertEqual({reply[:9] for reply in replies[1:-2:2]}, {b"WRONGTYPE"})
        self.assertEqual(replies[-2:], [b"OK", [b"v"] * len(NAMES)])


class OneNodeTest(Instants, unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        server = cls.enterClassContext(ServerProcess(cls.program()))
        cls.writer = cls.reader = staticmethod(server.client)

    @staticmethod
    def program():
        return local_ring.SERVER[0]


class RedisTest(OneNodeTest):
    @staticmethod
    def program():
        return "redis-server"


class OneGroupTest(Instants, unittest.TestCase):
    NODES = 1

    @classmethod
    def setUpClass(cls):
        ring = cls.enterClassContext(Ring(nodes=cls.NODES, base=(), options=[PATIENT]))
        ring.await_true("all are ready", lambda: all(map(ring.is_ready, ring.nodes)))
        cls.ring = ring
        cls.writer = staticmethod(lambda: ring.client(ring.nodes[1]))
        cls.reader = staticmethod(lambda: ring.client(ring.nodes[-1]))


class TwoGroupsTest(OneGroupTest):
    NODES = 2


class SharedKeys:
    """The first node of `self.ring` and `self.other_leader` lead, and one holds keys of both."""

    def setUp(self):
        self.client = self.enterContext(self.ring.client(self.ring.nodes[0]))
        self.client.must("FLUSHDB")
        self.keys = [key for node in self.ring.nodes[:2] for key in self.ring.keys_of(node, 4)]
        self.client.pipeline([("INCR", key) for key in self.keys])

    def check_copies(self, value):
        for node in self.ring.nodes[2:]:
            with self.ring.client(node) as client:
                client.must("CLIENT", "CONSISTENCY", "READ", "dc_one")
                until(lambda c=client: c.call("MGET", *self.keys) == [value] * 8, "all agree")

    def test_a_flush_leaves_no_half_of_an_mset(self):
        pairs = [word for key in self.keys for word in (key, 1)]
        connect = functools.partial(self.ring.client, self.ring.nodes[-1])
        with meanwhile(connect, lambda client, _: client.must("MSET", *pairs)):
            for _ in range(ROUNDS // 3):
                self.client.must("FLUSHDB")
                self.assertIn(self.client.must("DBSIZE"), (0, 8))
        self.client.must("FLUSHDB")
        self.check_copies(None)
        self.assertEqual(self.client.pipeline([("INCR", key) for key in self.keys]), [1] * 8)
        self.check_copies(b"1")

    def test_a_flush_is_undone_with_its_script_and_keeps_the_indexes(self):
        ring, entry = self.ring, self.ring.nodes[-1]
        self.client.must("FT.CREATE", "index", "SCHEMA", "field", "TAG")
        leaders = ring.nodes[0], self.other_leader
        before = [ring.stored_keys(node) for node in leaders]
        with ring.client(entry) as client:
            client.send("EVAL", SPIN + "redis.call('FLUSHDB') spin(100)", 8, *self.keys)
            for node, count in zip(leaders, before):
                until(lambda n=node, c=count: ring.stored_keys(n) < c, "it has flushed")
            ring.kill(entry)
        until(lambda: self.client.call("MGET", *self.keys) == [b"1"] * 8, "it is undone")
        ring.start(entry)
        ring.await_true("it is ready", lambda: ring.is_ready(entry))
        self.assertEqual(self.client.pipeline([("INCR", key) for key in self.keys]), [2] * 8)
        self.check_copies(b"2")
        self.assertEqual(self.client.must("FT._LIST"), [b"index"])
        self.assertEqual(transaction(self.client, ("FLUSHDB",)), [b"OK"])
        until(lambda: ring.call(entry, "FT._LIST") == [], "a flush that commits drops it")


class UnevenRacksTest(SharedKeys, unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        ring = ChangingRing([SLOW], base=(), nodes=lambda _, rack: 1 if rack else 2)
        cls.ring = cls.enterClassContext(ring)
        ring.await_true("all are ready", lambda: all(map(ring.is_ready, ring.nodes)))
        ring.set_state(ring.nodes[1], "standby")
        cls.other_leader = ring.nodes[2]
        ring.await_leader(cls.other_leader, ring.keys_of(ring.nodes[1], 1)[0])


class MovingKeysTest(SharedKeys, unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        ring = ChangingRing([SLOW, "--ring-move-rate=1kb"], base=(), nodes=2)
        cls.ring = cls.enterClassContext(ring)
        ring.await_true("all are ready", lambda: all(map(ring.is_ready, ring.nodes)))
        cls.other_leader = ring.nodes[1]
        with ring.client(ring.nodes[0]) as client:
            client.must("SELECT", 1)
            client.must("MSET", *[word for i in range(1000) for word in (i, "x" * 1000)])
        ring.text(cls.other_leader, "LEAVE")
        ring.await_task("copying keys")

    def tearDown(self):
        self.assertIn("copying keys", self.ring.text(self.ring.nodes[0], "TASKS"))


class FaultsTest(unittest.TestCase):
    """The links of the client's node, which leads the first group, can be slowed."""

    def setUp(self):
        def route(dialer, node):
            return HeldLink(node.peer) if (dialer.rack, dialer.token) == ("rack0", 0) else None

        self.ring = ring = self.enterContext(Ring(nodes=2, base=(), route=route))
        self.near, self.far = (ring.keys_of(node, 4) for node in ring.nodes[:2])
        for leader, keys in zip(ring.nodes, (self.near, self.far)):
            ring.await_leader(leader, keys[0])
        self.client = self.enterContext(ring.client(ring.nodes[0]))
        self.keys = [key for pair in zip(self.far, self.near) for key in pair]

    def test_no_write_overtakes_one_that_is_held_up(self):
        ring = self.ring
        ring.call(ring.nodes[0], "CONFIG", "SET", "ring.timeout", "30s")
        link = ring.links[ring.nodes[0], ring.nodes[1]]
        for value, (mode, count) in enumerate(itertools.product(("ON", "OFF"), (2, 8))):
            keys = self.keys[:count]
            with ring.client(ring.nodes[0]) as client, ring.client(ring.nodes[2]) as other:
                link.delay_seconds = 0.1
                for words in [("CLIENT", "REPLY", mode)] + [("SET", key, value) for key in keys]:
                    client.send(*words)

                def are_all_seen(keys=keys, value=b"%d" % value, other=other):
                    # From the last to the first, so a later write is looked at earlier.
                    seen = [other.must("GET", key) == value for key in reversed(keys)]
                    self.assertEqual(seen, sorted(seen))
                    return all(seen)

                until(are_all_seen, "all writes", every=0)
                link.delay_seconds = 0

    def test_a_write_without_effect_hides_no_earlier_one(self):
        ring = self.ring
        ring.call(ring.nodes[0], "CONFIG", "SET", "ring.timeout", "30s")
        followers = [ring.links[ring.nodes[0], node] for node in ring.nodes[2::2]]
        other, reader = (self.enterContext(ring.client(node)) for node in ring.nodes[:2])
        for link in followers:
            link.delay_seconds = 0.25
        other.send("SET", self.near[1], 1)
        time.sleep(0.15)
        self.client.send("SET", self.near[0], 1)
        time.sleep(0.02)
        self.client.send_raw(encode(["SETNX", self.near[1], 2]))
        other.read_reply()
        self.client.send("SET", self.far[0], 1)
        until(lambda: reader.must("GET", self.far[0]), "the last write", every=0)
        self.assertTrue(select.select([self.client.sock], [], [], 0)[0], "the first is committed")

    def test_a_flush_with_a_paused_leader_is_whole(self):
        ring = self.ring
        self.client.must("MSET", *[word for key in self.keys for word in (key, 1)])
        ring.pause(ring.nodes[1])
        reply = self.client.call("FLUSHALL")
        ring.resume(ring.nodes[1])
        ring.await_true("it serves", lambda: self.client.call("EXISTS", *self.keys) in range(9))
        self.assertIn(self.client.must("EXISTS", *self.keys), (0,) if reply == b"OK" else (0, 8))

    def test_writes_to_a_group_with_a_majority_go_on(self):
        ring = self.ring
        for node in ring.nodes[3::2]:
            ring.kill(node)
        ring.await_true("it is refused", lambda: ring.call(ring.nodes[0], "GET", self.far[0]))
        replies = self.client.pipeline([("SET", key, 1) for key in reversed(self.keys)])
        self.assertEqual(replies[::2], [b"OK"] * 4)
        self.assertTrue(all(isinstance(reply, Error) for reply in replies[1::2]), replies)


if __name__ == "__main__":
    local_ring.main()
