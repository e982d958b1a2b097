#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Time series in real processes: client libraries, rules and queries across owners, and disks."""

import subprocess
import tempfile
import unittest

import durable_node
import local_ring
import programs
from durable_node import Node
from followed_data import await_backup, must_restore
from held_link import HeldLink
from local_ring import DiskRing, Ring
from moved_data import Dyno, await_true, download, import_file
from resp_client import Error, info
from tally import PATIENCE, Skip, heavy

KEYS = ["s%02d" % number for number in range(12)]  # They have several owners.


def pairs(rows):
    return [(time, float(value)) for time, value in rows]


def samples(client, key, *options):
    return pairs(client.must("TS.RANGE", key, "-", "+", *options))


def fill(client):
    """Leaves the bucket at 20 open."""
    for key in KEYS:
        client.must("TS.CREATE", key, "LABELS", "kind", "filled")
    for key in KEYS[1:]:
        client.must("TS.CREATERULE", KEYS[0], key, "AGGREGATION", "sum", 10)
    for time in 1, 2, 11, 21:
        client.must("TS.ADD", KEYS[0], time, time)


def await_type(ring):
    """A node creates the first key of a type only once it has met all others."""
    for node in ring.nodes:
        words = "TS.ADD", ring.keys_of(node, 1)[0], 1, 1, "ON_DUPLICATE", "last"
        ring.await_true(words, lambda node=node, words=words: ring.call(node, *words) == 1)


class SeriesTest(unittest.TestCase):
    def check_filled(self, client):
        self.assertEqual(client.must("TS.QUERYINDEX", "kind=filled"), [k.encode() for k in KEYS])
        client.must("TS.ADD", KEYS[0], 31, 0)
        for key in KEYS[1:]:
            self.assertEqual(samples(client, key), [(0, 3), (10, 11), (20, 21)])


class Anywhere:
    """What holds on one node as on a ring."""

    def test_libraries(self):
        for name, run in (
            ("redis-py", lambda: programs.python("redis_py_series.py", "redis", [self.port])),
            ("node-redis", lambda: programs.node("node_redis_series.mjs", [self.port])),
        ):
            with self.subTest(name):
                try:
                    self.assertEqual([text for how, text in run() if how != "ok"], [])
                except Skip as skip:
                    self.skipTest(str(skip))

    def test_rules_follow_every_kind_of_write(self):
        client = self.connect()
        fill(client)
        source = KEYS[0]
        added = client.must("TS.MADD", source, 31, 4, "none", 1, 1, source, 3, 3)
        self.assertEqual(added[::2], [31, 3])
        client.pipeline([["MULTI"], ["TS.INCRBY", source, 1, "TIMESTAMP", 41], ["EXEC"]])
        client.must("EVAL", "return redis.call('TS.ADD', KEYS[1], 51, 6)", 1, source)
        client.must("TS.DEL", source, 10, 19)
        closed = [(0, 6), (20, 21), (30, 4), (40, 5)]
        for key in KEYS[1:]:
            self.assertEqual(samples(client, key), closed)
            self.assertEqual(samples(client, key, "LATEST"), [*closed, (50, 6)])
        latest = client.must("TS.MGET", "LATEST", "FILTER", "kind=filled")
        self.assertEqual(pairs(row[2] for row in latest), [(51, 6)] + [(50, 6)] * 11)
        client.must("DEL", *KEYS[2:7])
        client.must("TS.DELETERULE", source, KEYS[1])
        client.must("TS.ADD", source, 61, 0)
        self.assertEqual(client.must("EXISTS", *KEYS[2:7]), 0)
        self.assertEqual(samples(client, KEYS[1]), closed)
        rules = client.must("TS.INFO", source)[23]
        self.assertEqual([rule[0].decode() for rule in rules], KEYS[7:])

    def test_a_transaction_is_answered_after_its_buckets_are_written(self):
        client = self.connect()
        fill(client)
        script = "return redis.call('TS.ADD', ARGV[1], ARGV[2], 1)"
        reads = [["TS.GET", key] for key in KEYS]
        for time in range(30, 130, 20):
            client.must("EVAL", script, 0, KEYS[0], time)
            self.assertEqual(client.must("TS.GET", KEYS[-1])[0], time - 10)
            client.pipeline([["MULTI"], ["TS.ADD", KEYS[0], time + 10, 1], *reads, ["EXEC"]])
            self.assertEqual(client.must("TS.GET", KEYS[-1])[0], time)

    def test_a_script_gets_the_error_of_a_rule(self):
        client = self.connect()
        script = "return redis.pcall('TS.CREATERULE', ARGV[1], ARGV[1], 'AGGREGATION', 'sum', 1)"
        for key in KEYS:
            self.assertIn(b"should be different", client.call("EVAL", script, 0, key))

    def test_clients_cannot_send_the_steps_of_nodes(self):
        client = self.connect()
        fill(client)
        for key in KEYS:
            for words in ("TS._ASK", key, "LINKS"), ("TS._TELL", key, "LINK", "", "event"):
                self.assertIn(b"only for the nodes", client.call(*words))
        self.check_filled(client)

    def test_queries_find_the_series_that_the_user_may_read(self):
        client = self.connect()
        for number, key in enumerate(KEYS):
            client.must("TS.ADD", key, 5, number, "LABELS", "kind", "q", "odd", number % 2)
        words = "TS.MRANGE", "-", "+", "FILTER", "kind=q", "GROUPBY", "odd", "REDUCE", "sum"
        groups = [(row[0], pairs(row[2])) for row in client.must(*words)]
        self.assertEqual(groups, [(b"odd=0", [(5, 30)]), (b"odd=1", [(5, 36)])])
        client.must("TS.ALTER", KEYS[0], "LABELS", "kind", "other")
        client.must("RENAME", KEYS[2], "moved")
        client.must("DEL", KEYS[4])
        even = "TS.QUERYINDEX", "kind=q", "odd!=1"
        self.assertEqual(client.must(*even), [b"moved", b"s06", b"s08", b"s10"])
        self.assertEqual(len(client.pipeline([["MULTI"], even, ["EXEC"]])[-1][0]), 4)
        client.must("ACL", "SETUSER", "some", "on", "nopass", "+@all", "~s0*")
        client.must("AUTH", "some", "any")
        self.assertEqual(client.must(*even), [b"s06", b"s08"])
        self.assertIsInstance(client.call(*words), Error)
        self.assertIsInstance(client.call("TS.MGET", "FILTER", "kind=q"), Error)
        self.assertEqual(len(client.must("TS.MGET", "FILTER", "kind=other")), 1)

    def test_a_reader_waits_for_samples(self):
        reader, writer = self.connect(), self.connect()
        for key in KEYS[:3]:
            writer.must("TS.ADD", key, 1, 1)
            self.assertEqual(reader.must("TS.READ", key, "$", "BLOCK", 10, 1), [])
            reader.send("TS.READ", key, 2, "BLOCK", 0, 2)
            writer.must("TS.MADD", key, 2, 2)
            writer.must("TS.ADD", key, 3, 3)
            self.assertEqual(pairs(reader.read()), [(2, 2), (3, 3)])


class OneNode(Anywhere, SeriesTest):
    def setUp(self):
        self.node = self.enterContext(Dyno())
        self.port = self.node.port

    def connect(self):
        return self.enterContext(self.node.client())

    def test_they_are_exported_and_imported(self):
        fill(self.connect())
        path = self.node.path("export.rdb")
        self.assertEqual(download(self.node, path).returncode, 0)
        with Dyno() as target:
            self.assertEqual(import_file(target, path).returncode, 0)
            with target.client() as client:
                self.check_filled(client)


class Sharded(Anywhere, SeriesTest):
    @classmethod
    def setUpClass(cls):
        cls.ring = cls.enterClassContext(Ring(nodes=2, base=[]))
        cls.port = cls.ring.nodes[3].port
        await_type(cls.ring)

    def setUp(self):
        self.connect().must("FLUSHALL")

    def tearDown(self):
        self.ring.assert_equal(KEYS)

    def connect(self):
        return self.enterContext(self.ring.client(self.ring.nodes[3]))


class Settings(SeriesTest):
    def test_the_settings_of_redis_apply_or_are_refused(self):
        module = "redistimeseries.so RETENTION_POLICY 500"
        ignored = "--ts-libmr-protocol", "INTERNAL", "--ts-topology-events", "yes"
        with Dyno("--loadmodule", module, "--ts-duplicate-policy", "LAST", *ignored) as node:
            node.must("CONFIG", "SET", "ts-ignore-max-time-diff", 9, "ts-ignore-max-val-diff", 1.5)
            self.assertIsInstance(node.call("CONFIG", "SET", "ts-ignore-max-val-diff", -1), Error)
            added = [node.must("TS.ADD", "k", time, time) for time in (1, 2, 3)]
            self.assertEqual(added, [1, 1, 3])
            self.assertEqual(node.must("TS.INFO", "k")[8:10], [b"retentionTime", 500])
        words = [*local_ring.SERVER, "--check-config", "--ts-compaction-policy", "max:1m:1h"]
        done = subprocess.run(words, capture_output=True, text=True, timeout=PATIENCE, check=False)
        self.assertEqual(done.returncode, 2)
        self.assertIn("TS.CREATERULE", done.stdout + done.stderr)


class Faults(SeriesTest):
    def test_they_survive_a_crash(self):
        with Node() as node:
            with node.client() as client:
                fill(client)
            node.kill()
            node.start()
            with node.client() as client:
                self.check_filled(client)

    def test_rules_survive_a_backup(self):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        with Dyno("--backup-path", folder) as node, Dyno() as target:
            await_backup(node)  # The samples are to be among the recorded writes.
            with node.client() as client:
                fill(client)
            must_restore(folder, await_backup(node), target)
            with target.client() as client:
                self.check_filled(client)

    @heavy
    def test_old_samples_leave_memory(self):
        count = 400_000
        with Node("everysec", ["--memory-maxmemory", str(24 << 20)]) as node:
            with node.client() as client:
                for first in range(0, count, 1000):
                    client.pipeline([["TS.ADD", "k", t, t / 7] for t in range(first, first + 1000)])
                for number in range(3000):
                    client.must("SET", number, "x" * 20000)
                    client.must("TS.ADD", "k", count + number, 0)
                await_true(  # Each of these samples takes about eight bytes.
                    lambda: info(client, "memory"),
                    lambda: client.must("MEMORY", "USAGE", "k") < 4 * count,
                )
                client.must("TS.ADD", "k", 7, 100, "ON_DUPLICATE", "sum")
                client.must("WAITAOF", 1, 0, 0)
            node.kill()
            node.start()
            with node.client() as client:
                self.assertEqual(pairs(client.must("TS.RANGE", "k", 7, 7)), [(7, 101)])
                counted = samples(client, "k", "AGGREGATION", "count", count)
                self.assertEqual(counted, [(0, count), (count, 3000)])

    def test_samples_of_both_sides_of_a_partition_survive(self):
        with Ring(racks=1, dcs=2, route=lambda _, node: HeldLink(node.peer)) as ring:
            await_type(ring)
            clients = [self.enterContext(ring.client(node)) for node in ring.nodes]
            for link in ring.links.values():
                link.hold()
            for side, client in enumerate(clients):
                client.must("TS.ADD", "both", side, side, "LABELS", "kind", "both")
            for link in ring.links.values():
                link.release()
            ring.assert_equal(["both"])
            for client in clients:
                rows = client.must("TS.MRANGE", "-", "+", "FILTER", "kind=both")[0][2]
                self.assertEqual(pairs(rows), [(0, 0), (1, 1)])

    def test_they_are_repaired_and_survive_restarts(self):
        options = ["--storage-mode=durable", "--storage-fsync=always"]
        with DiskRing(nodes=2, options=options) as ring:
            await_type(ring)
            with ring.client(ring.nodes[0]) as client:
                fill(client)
            ring.assert_equal(KEYS)
            ring.empty(ring.nodes[-1])
            ring.start(ring.nodes[-1])
            ring.await_normal(ring.nodes)
            ring.assert_equal(KEYS)
            for step in ring.kill, ring.start:
                for node in ring.nodes:
                    step(node)
            ring.await_normal(ring.nodes)
            with ring.client(ring.nodes[-1]) as client:
                self.check_filled(client)


if __name__ == "__main__":
    durable_node.SERVER = local_ring.SERVER
    local_ring.main()
