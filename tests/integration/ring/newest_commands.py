#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""What Redis 8.6 to 8.12 and Valkey 9 have added: on a ring, after a crash, and in files. The
replies on one node are in tests/golden."""

import random
import unittest

import durable_node
import local_ring
from durable_node import Node
from local_ring import Ring
from moved_data import Dyno, await_true, download, import_file
from resp_client import Error, info

LATER = 4102444800000
TAGS = ["{%d}" % number for number in range(6)]  # They have several owners.
SETS = [tag + "s" for tag in TAGS]
MEMBERS = ["m%d" % number for number in range(5)]


def random_writes(seed, count):
    draw = random.Random(seed)
    for _ in range(count):
        key, other = draw.sample(SETS, 2)
        member = draw.choice(MEMBERS)
        at_ms = draw.choice([1, LATER, LATER + 1, LATER + 2])
        condition = draw.choice([[], [], ["NX"], ["XX"], ["GT"], ["LT"]])
        yield draw.choice(
            [
                ["SADD", key, member, draw.choice(MEMBERS)],
                ["SADDEX", key, "PXAT", at_ms, "MEMBERS", 1, member],
                ["SADDEX", key, *draw.choice([[], ["KEEPTTL"], ["MNX"]]), "MEMBERS", 1, member],
                ["SPEXPIREAT", key, at_ms, *condition, "MEMBERS", 2, member, "m0"],
                ["SPERSIST", key, "MEMBERS", 1, member],
                ["SMOVE", key, other, member],
                ["BLESS", draw.choice(["SET", "SET", "CLEAR"]), key, "NO-EVICT"],
                draw.choice(
                    [
                        ["SREM", key, member],
                        ["RENAME", key, other],
                        ["COPY", key, other, "REPLACE"],
                        ["SUNIONSTORE", key, key, other],
                        ["PEXPIREAT", key, LATER],
                        ["DEL", key],
                    ]
                ),
            ]
        )


def shown(client):
    asked = [["SPEXPIRETIME", key, "MEMBERS", len(MEMBERS), *MEMBERS] for key in SETS]
    asked += [[*words, key] for words in (["BLESS", "GET"], ["PEXPIRETIME"]) for key in SETS]
    return client.pipeline(asked)


def fill(client):
    client.pipeline(list(random_writes(1, 200)))
    client.must("SADDEX", SETS[0], "PXAT", LATER, "MEMBERS", 1, "m1")
    client.must("BLESS", "SET", SETS[0], "NO-EVICT")
    return shown(client)


def scanned(client, before, after=()):
    cursor, names = client.must(*before, 0, *after)
    while cursor != b"0":
        cursor, some = client.must(*before, cursor, *after)
        names += some
    return sorted(name.decode() for name in names)


def pairs(flat):
    return dict(zip(flat[::2], flat[1::2]))


class OneNode(unittest.TestCase):
    def test_deadlines_and_blessings_survive_a_crash(self):
        with Node() as node:
            with node.client() as client:
                before = fill(client)
            node.crash()
            with node.client() as client:
                self.assertEqual(shown(client), before)

    def test_they_are_exported_and_imported(self):
        with Dyno() as source, Dyno() as target:
            with source.client() as client:
                before = fill(client)
            path = source.path("export.rdb")
            self.assertEqual(download(source, path).returncode, 0)
            self.assertEqual(import_file(target, path).returncode, 0)
            with target.client() as client:
                self.assertEqual(shown(client), before)

    def test_members_expire_unasked(self):
        with Dyno() as node:
            node.must("SADDEX", "s", "PX", 20, "MEMBERS", 3000, *range(3000))
            await_true(node.info, lambda: node.must("DBSIZE") == 0)

    def test_blessed_keys_are_not_evicted(self):
        options = "--maxmemory", "24mb", "--maxmemory-policy", "allkeys-random"
        kept = ["kept%d" % number for number in range(50)]
        with Dyno(*options) as node, node.client() as client:
            for key in kept:
                client.pipeline([["SET", key, 1], ["BLESS", "SET", key, "NO-EVICT"]])
            client.pipeline([["SET", n, "x" * 20000] for n in range(4000)], chunk=20)
            self.assertGreater(int(info(client, "stats")["evicted_keys"]), 2000)
            self.assertEqual(client.must("EXISTS", *kept), len(kept))


class Sharded(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.ring = ring = cls.enterClassContext(Ring(nodes=2, base=[]))
        for node in ring.nodes:  # A node stores new kinds of data once it has met all others.
            words = "SEXPIRE", ring.keys_of(node, 1)[0], 1, "MEMBERS", 1, "m"
            ring.await_true(words, lambda node=node, words=words: ring.call(node, *words) == [-2])
        cls.near, cls.far = (ring.keys_of(node, 1)[0] for node in ring.nodes[:2])

    def setUp(self):
        self.client = self.enterContext(self.ring.client(self.ring.nodes[0]))
        self.client.must("FLUSHALL")

    def test_it_answers_as_one_node(self):
        with Dyno() as single, single.client() as model:
            for words in random_writes(2, 200):
                self.assertEqual(self.client.call(*words), model.call(*words), words)
                self.assertEqual(shown(self.client), shown(model), words)
            blessed = [scanned(c, ["BLESS", "SCAN"], ["NO-EVICT"]) for c in (self.client, model)]
            self.assertEqual(*blessed)
        self.ring.assert_equal(SETS)

    def test_members_expire(self):
        for key in self.near, self.far:
            self.client.must("SADD", key, "stays")
            self.client.must("SADDEX", key, "PX", 50, "MEMBERS", 1, "ends")
            self.ring.await_true(key, lambda key=key: self.client.must("SCARD", key) == 1)
            self.assertEqual(self.client.must("SADD", key, "ends"), 1)
        self.ring.assert_equal([self.near, self.far])

    def test_hashes_are_imported(self):
        client = self.client
        client.must("HIMPORT", "PREPARE", "f", "name", "age")
        for key in SETS:
            client.must("HIMPORT", "SET", key, "f", key, 7)
            self.assertEqual(client.must("HMGET", key, "age", "name"), [b"7", key.encode()])
            self.assertIn(b"no such fieldset", client.call("HIMPORT", "SET", key, "g", 1, 2))
        for number, keys in enumerate(([self.near], [self.far], [self.near, self.far])):
            queue = [["HIMPORT", "PREPARE", number, "x"]]
            queue += [["HIMPORT", "SET", key, number, number] for key in keys]
            replies = client.pipeline([["MULTI"], *queue, ["EXEC"]])
            self.assertEqual(replies[-1], [b"OK"] * len(queue))
            self.assertEqual(client.must("HGETALL", keys[-1]), [b"x", b"%d" % number])
        self.assertEqual(client.must("HIMPORT", "DISCARDALL"), 4)

    def test_conditions_of_exec(self):
        for asked in self.near, self.far:
            for written in self.near, self.far:
                self.client.must("SET", asked, "v")
                for condition, holds in (
                    (["IFEQ", asked, "w"], False),
                    (["NX", asked], False),
                    (["XX", asked, "IFNE", asked, "v"], False),
                    (["IFEQ", asked, "v", "NX", "none"], True),
                ):
                    queue = [["MULTI"], ["SET", written, "new"], ["EXEC", *condition]]
                    self.assertEqual(self.client.pipeline(queue)[-1] == [b"OK"], holds, queue)
                    self.assertEqual(self.client.must("GET", written) == b"new", holds, queue)
                self.client.must("DEL", written)
        queue = [["MULTI"], ["MSET", self.near, 1, self.far, 1], ["EXEC", "IFEQ", self.far]]
        self.assertIsInstance(self.client.pipeline(queue)[-1], Error)
        self.assertEqual(self.client.must("EXISTS", self.far), 0)

    def test_hot_keys_of_all_nodes(self):
        self.client.must("HOTKEYS", "START", "METRICS", 2, "CPU", "NET", "COUNT", 2)
        for key, size in (self.near, 5000), (self.far, 50000), ("small", 1):
            self.client.must("SET", key, "x" * size)
        self.client.must("HOTKEYS", "STOP")
        report = pairs(self.client.must("HOTKEYS", "GET")[0])
        self.assertEqual(report[b"by-net-bytes"][::2], [self.far.encode(), self.near.encode()])
        self.client.must("HOTKEYS", "RESET")

    def test_large_commands_are_logged(self):
        for key in self.near, self.far:
            self.client.must("SET", key, "x" * (2 << 20))
            self.client.must("GET", key)
            for log, name in ("large-request", b"SET"), ("large-reply", b"GET"):
                entry = self.client.must("COMMANDLOG", "GET", 1, log)[0]
                self.assertEqual(entry[3][:2], [name, key.encode()])

    def test_key_sizes_add_up(self):
        self.client.must("MSET", self.near, "abcd", self.far, "abcde", "one", "a")
        self.ring.await_true(
            "sizes",
            lambda: info(self.client, "keysizes").get("db0_distrib_strings_sizes") == "1=1,4=2",
        )


class AsRedisCluster(unittest.TestCase):
    def test_a_scan_of_the_cluster_finds_every_key(self):
        names = sorted("k%d" % number for number in range(300))
        options = ["--ring-redis-cluster=yes", "--ring-redirect=no"]
        with Ring(racks=1, nodes=3, options=options) as ring, ring.client(ring.nodes[1]) as client:
            client.pipeline([["SET", name, 1] for name in names])
            self.assertEqual(scanned(client, ["CLUSTERSCAN"], ["COUNT", 50]), names)
            slot = client.must("CLUSTER", "KEYSLOT", "k7")
            self.assertEqual(scanned(client, ["CLUSTERSCAN"], ["SLOT", slot]), ["k7"])
            self.assertEqual(scanned(client, ["CLUSTERSCAN"], ["MATCH", "k29?"]), names[213:223])


if __name__ == "__main__":
    durable_node.SERVER = local_ring.SERVER
    local_ring.main()
