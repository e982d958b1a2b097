#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Arrays and sparse bitmaps in real processes: client libraries, rings, disks, files, followers.

The cases with Redis need 8.8, which DYNO_TEST_REDIS may name.
"""

import unittest

import durable_node
import local_ring
import programs
from durable_node import Node
from followers import RawFollower, await_writes
from local_ring import DiskRing
from moved_data import Dyno, Redis, await_link, await_offset, await_true, download, import_file
from resp_client import info
from tally import Skip, heavy

SPARSE = "--bitmap-default-roaring=yes"
ARRAY_WRITES = [
    ("ARINSERT", "array", *range(300)),
    ("ARMSET", "array", 2**64 - 2, "far", 1, "1.5", 2, "x" * 2000, 3, "", 4, -(2**63)),
    ("ARDELRANGE", "array", 100, 199),
    ("ARRING", "ring", 3, "a", "b", "c", "d"),
    ("ARRING", "ring", 2, "e"),
]
BIT_WRITES = [
    ("SET", "bits", "U" * 9000),
    ("BITCONVERT", "bits"),
    ("SETBIT", "bits", 4 * 10**9, 1),
    ("BITFIELD", "bits", "SET", "i64", 100_000, -1),
    ("BITCONVERT", "empty"),
]


def write(server, commands):
    for words in commands:
        server.must(*words)


class TypesTest(unittest.TestCase):
    def check_arrays(self, server):
        self.assertEqual(server.must("ARMGET", "array", 0, 1, 2, 3, 4, 150, 299, 2**64 - 2),
                         [b"0", b"1.5", b"x" * 2000, b"", b"%d" % -(2**63), None, b"299", b"far"])
        self.assertEqual([server.must(name, "array") for name in ("ARCOUNT", "ARNEXT")], [201, 300])
        self.assertEqual(server.must("ARLASTITEMS", "ring", 9), [b"d", b"e"])

    def check_both(self, server):
        self.check_arrays(server)
        self.assertEqual([server.must("TYPE", key) for key in ("bits", "empty")], [b"bitmap"] * 2)
        self.assertEqual(server.must("BITCOUNT", "bits"), 4 * 9000 + 64 + 1)
        self.assertEqual(server.must("BITRANGEINTARRAY", "bits", 100_063, -1, "BIT"),
                         [100_063, 4 * 10**9])

    def check_libraries(self, port):
        for name, run in (
            ("redis-py", lambda: programs.python("redis_py_arrays.py", "redis", [port])),
            ("node-redis", lambda: programs.node("node_redis_arrays.mjs", [port])),
        ):
            with self.subTest(name):
                try:
                    self.assertEqual([text for how, text in run() if how != "ok"], [])
                except Skip as skip:
                    self.skipTest(str(skip))


class OneNode(TypesTest):
    def test_libraries(self):
        with Dyno(SPARSE) as node:
            self.check_libraries(node.port)

    def test_they_are_exported_and_imported(self):
        with Dyno() as source, Dyno() as target:
            write(source, ARRAY_WRITES + BIT_WRITES)
            path = source.path("export.rdb")
            self.assertEqual(download(source, path).returncode, 0)
            with open(path, "rb") as file:
                self.assertEqual(file.read(9), b"REDIS0017")
            self.assertEqual(import_file(target, path).returncode, 0)
            self.check_both(target)
            source.must("CONFIG", "SET", "rdb.format", "valkey9")
            self.assertNotEqual(download(source, path).returncode, 0)
            self.assertIn("needs rdb.format = auto", source.log())

    def test_a_follower_gets_commands_and_not_whole_values(self):
        with Dyno(SPARSE, "--followers-modules=send_all") as node:
            node.must("SETBIT", "bits", 1, 1)
            follower = RawFollower(node)
            self.addCleanup(follower.close)
            lines = ["ARSET a 1 x y", "ARRING a 2 z", "ARDELRANGE a 0 9", "SETBIT bits 70000 1"]
            write(node, map(str.split, lines))
            self.assertEqual([follower.command() for _ in range(5)], ["SELECT 0", *lines])

    def test_a_follower_does_not_go_on_without_a_sparse_bitmap(self):
        with Dyno(SPARSE, "--followers-modules=send") as node, Redis() as redis:
            node.must("SET", "kept", 1)
            redis.must("REPLICAOF", "127.0.0.1", node.port)
            await_link(redis)
            node.must("SETBIT", "bits", 1, 1)
            await_true(redis.log, lambda: "followers.modules to send_all" in redis.log())
            self.assertEqual(redis.info()["master_link_status"], "down")
            self.assertEqual(redis.must("KEYS", "*"), [b"kept"])

    def test_arrays_move_from_redis_and_back(self):
        with Redis() as source, Dyno("--followers-modules=send") as node, Redis() as target:
            if not source.knows("ARSET"):
                self.skipTest("this Redis has no arrays")
            write(source, ARRAY_WRITES[:-2])
            node.must("REPLICAOF", "127.0.0.1", source.port)
            await_link(node)
            write(source, ARRAY_WRITES[-2:])
            await_offset(node, source)
            self.check_arrays(node)
            node.must("REPLICAOF", "NO", "ONE")
            target.must("REPLICAOF", "127.0.0.1", node.port)
            await_link(target)
            self.check_arrays(target)
            write(node, [("DEL", "array", "ring"), *ARRAY_WRITES, ("COPY", "array", "copy")])
            await_writes(target, node)
            self.check_arrays(target)
            self.assertEqual(target.must("DUMP", "copy"), source.must("DUMP", "array"))

    @heavy
    def test_they_come_back_from_the_disk(self):
        options = ["--memory-maxmemory", str(24 << 20)]
        with Node("everysec", options, mode="spill") as node, node.client() as client:
            write(client, ARRAY_WRITES + BIT_WRITES)
            for number in range(2000):
                write(client, [("ARSET", number, 9, "x" * 20000), ("SET", -1 - number, "U" * 20000),
                               ("BITCONVERT", -1 - number)])
            self.assertLess(int(info(client, "memory")["used_memory"]), 60 << 20)
            for number in range(2000):
                self.assertEqual(client.must("ARSET", number, 8, "a", "b"), 1)
                self.assertEqual(client.must("BITCOUNT", -1 - number), 80000)
            self.check_both(client)


class ThreeRacksOfTwo(TypesTest):
    def test_libraries_transactions_repair_and_restarts(self):
        options = ["--storage-mode=durable", "--storage-fsync=always"]
        with DiskRing(nodes=2, base=[], options=options) as ring:
            for node in ring.nodes:
                # A node creates the first key of a type only once it has met all others.
                words = "BITCONVERT", ring.keys_of(node, 1)[0]
                ring.await_true(words, lambda n=node, w=words: ring.call(n, *w) == b"OK")
            with ring.client(ring.nodes[0]) as client:
                client.pipeline([("MULTI",), *ARRAY_WRITES, *BIT_WRITES, ("EXEC",)])
                self.check_both(client)
            for node in ring.nodes:
                ring.call(node, "CONFIG", "SET", "bitmap-default-roaring", "yes")
            self.check_libraries(ring.nodes[3].port)
            self.check_results_of_other_owners(ring)
            keys = ["array", "ring", "bits", "empty"]
            ring.assert_equal(keys)
            for step in ring.kill, ring.start:
                for node in ring.nodes:
                    step(node)
            ring.await_normal(ring.nodes)
            for node in ring.nodes[-2:]:
                ring.kill(node)
                ring.empty(node)
                ring.start(node)
            ring.await_normal(ring.nodes)
            ring.assert_equal(keys)
            with ring.client(ring.nodes[-1]) as client:
                self.check_both(client)

    def check_results_of_other_owners(self, ring):
        source, result = (ring.keys_of(node, 2)[1] for node in ring.nodes[:2])
        with ring.client(ring.nodes[0]) as client:
            write(client, [("SET", source, "a"), ("BITOP", "NOT", result, source)])
            self.assertEqual(client.must("TYPE", result), b"bitmap")
            self.assertEqual(client.must("BITCOUNT", result), 5)


if __name__ == "__main__":
    durable_node.SERVER = local_ring.SERVER
    local_ring.main()
