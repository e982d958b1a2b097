#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""JSON documents and Bloom filters in real processes: client libraries, rings, disks and files."""

import json
import socket
import subprocess
import unittest

import durable_node
import local_ring
import programs
from changing_ring import ChangingRing
from durable_node import Node
from held_link import HeldLink
from local_ring import DiskRing, Ring
from moved_data import Dyno, await_true, download, import_file
from resp_client import Error, encode, info
from tally import PATIENCE, Skip, heavy

KEYS = ["doc%d" % number for number in range(12)]  # They have several owners.
EDITS = [
    ("JSON.SET", "doc", "$", json.dumps({"n": 1, "list": [1, 2], "pad": "x" * 2000})),
    ("JSON.NUMINCRBY", "doc", "$.n", 2),
    ("JSON.ARRINSERT", "doc", "$.list", 1, '{"a":1.0}'),
    ("JSON.ARRPOP", "doc", "$.list", 0),
    ("JSON.SET", "doc", "$.list[0].b", "true"),
    ("BF.MADD", "filter", *range(300)),
]


def fill(client):
    for words in EDITS:
        client.must(*words)


def await_types(ring):
    """A node creates the first key of a type only once it has met all others."""
    for number, node in enumerate(ring.nodes):
        for key in ring.keys_of(node, 1):
            words = "JSON.SET", key, "$", number
            ring.await_true(words, lambda node=node, words=words: ring.call(node, *words) == b"OK")


class ModuleTest(unittest.TestCase):
    def check_filled(self, client):
        shown = json.loads(client.must("JSON.GET", "doc", "n", "list"))
        self.assertEqual(shown, {"n": 3, "list": [{"a": 1.0, "b": True}, 2]})
        self.assertEqual(client.must("BF.MEXISTS", "filter", *range(300)), [1] * 300)

    def check_libraries(self, port):
        for name, run in (
            ("redis-py", lambda: programs.python("redis_py_modules.py", "redis", [port])),
            ("node-redis", lambda: programs.node("node_redis_modules.mjs", [port])),
        ):
            with self.subTest(name):
                try:
                    self.assertEqual([text for how, text in run() if how != "ok"], [])
                except Skip as skip:
                    self.skipTest(str(skip))


class OneNode(ModuleTest):
    def test_libraries(self):
        with Dyno() as node:
            self.check_libraries(node.port)

    def test_they_survive_a_crash(self):
        with Node() as node:
            with node.client() as client:
                fill(client)
            node.kill()
            node.start()
            with node.client() as client:
                self.check_filled(client)

    @heavy
    def test_they_come_back_from_the_disk(self):
        options = ["--memory-maxmemory", str(24 << 20)]
        with Node("everysec", options, mode="spill") as node, node.client() as client:
            fill(client)
            text = json.dumps({"n": 1, "pad": "x" * 20000})
            for number in range(4000):
                client.must("JSON.SET", number, "$", text)
                client.must("JSON.NUMINCRBY", number, "$.n", number)
            self.assertLess(int(info(client, "memory")["used_memory"]), 60 << 20)
            for number in range(4000):
                reply = client.must("JSON.NUMINCRBY", number, ".n", 1)
                self.assertEqual(int(reply), number + 2)
            self.check_filled(client)

    def test_they_are_exported_and_imported(self):
        with Dyno() as source, Dyno() as target:
            with source.client() as client:
                fill(client)
            path = source.path("export.rdb")
            self.assertEqual(download(source, path).returncode, 0)
            self.assertEqual(import_file(target, path).returncode, 0)
            with target.client() as client:
                self.check_filled(client)

    def test_a_live_import_repeats_their_commands(self):
        with socket.create_server(("127.0.0.1", 0)) as listener, Dyno() as node:
            listener.settimeout(PATIENCE)
            node.must("REPLICAOF", "127.0.0.1", listener.getsockname()[1])
            with listener.accept()[0] as link:
                while b"PSYNC" not in link.recv(4096):
                    link.sendall(b"+OK\r\n")
                # A document in the format of Redis 8.8: {"a":[1]} in CBOR.
                stored = b"\x07\x01d\x81\x45\xe2\x52\x38\xdf\x91\x2c\x04\x05\x05\xa1\x61a\x81\x01\0"
                file = b"REDIS0009" + stored + b"\xff" + bytes(8)
                link.sendall(b"+FULLRESYNC %s 0\r\n$%d\r\n%s" % (b"a" * 40, len(file), file))
                link.sendall(b"".join(encode(words) for words in [*EDITS, ("SET", "end", 1)]))
                await_true(node.info, lambda: node.call("GET", "end") == b"1")
                with node.client() as client:
                    self.check_filled(client)
                    self.assertEqual(client.must("JSON.GET", "d"), b'{"a":[1]}')

    def test_loadmodule_names_only_what_is_built_in(self):
        with Dyno("--loadmodule", "/opt/lib/rejson.so", "--loadmodule", "redisbloom.so") as node:
            self.assertEqual(node.must("JSON.SET", "k", "$", 1), b"OK")
        words = [*local_ring.SERVER, "--check-config", "--loadmodule", "redisgears.so"]
        done = subprocess.run(words, capture_output=True, text=True, timeout=PATIENCE, check=False)
        self.assertEqual(done.returncode, 2)
        self.assertIn("are built in", done.stdout + done.stderr)


class Sharded(ModuleTest):
    @classmethod
    def setUpClass(cls):
        cls.ring = cls.enterClassContext(Ring(nodes=2, base=[]))
        await_types(cls.ring)

    def test_libraries(self):
        self.check_libraries(self.ring.nodes[3].port)

    def test_several_documents_are_set_together_or_not_at_all(self):
        def triples(path, value):
            return [word for key in KEYS for word in (key, path, value)]

        with self.ring.client(self.ring.nodes[2]) as client:
            client.must("SET", "text", 1)
            client.must("JSON.MSET", *triples("$", '{"n":1}'))
            for last in ("text", "$", 1), ("none", "$.n", 1), (KEYS[0], "$", "{"), ("short",):
                self.assertIsInstance(client.call("JSON.MSET", *triples("$.n", 2), *last), Error)
            self.assertEqual(client.must("JSON.MGET", *KEYS, ".n"), [b"1"] * len(KEYS))
            words = [["MULTI"], ["JSON.MSET", *triples("$.n", 3)], ["JSON.MGET", *KEYS, "n"]]
            self.assertEqual(client.pipeline([*words, ["EXEC"]])[-1], [b"OK", [b"3"] * len(KEYS)])
            for key in KEYS[1:]:
                client.must("RENAME", KEYS[0], key)
                client.must("COPY", key, KEYS[0])
            self.assertEqual(client.must("JSON.GET", KEYS[0]), b'{"n":3}')
        self.ring.assert_equal(KEYS)


class Faults(ModuleTest):
    def test_writes_on_both_sides_of_a_partition_survive(self):
        with Ring(racks=1, dcs=2, route=lambda _, node: HeldLink(node.peer)) as ring:
            await_types(ring)
            clients = [self.enterContext(ring.client(node)) for node in ring.nodes]
            clients[0].must("JSON.SET", "doc", "$", '{"n":0,"list":[]}')
            ring.await_settled()
            for link in ring.links.values():
                link.hold()
            for side, client in enumerate(clients):
                client.must("JSON.NUMINCRBY", "doc", "$.n", 10 + side)
                client.must("JSON.ARRAPPEND", "doc", "$.list", 7)
                client.must("JSON.SET", "doc", "$.side%d" % side, "true")
                client.must("BF.ADD", "filter", side)
            for link in ring.links.values():
                link.release()
            ring.assert_equal(["doc", "filter"])
            expected = {"n": 21, "list": [7, 7], "side0": True, "side1": True}
            self.assertEqual(json.loads(clients[1].must("JSON.GET", "doc")), expected)
            self.assertEqual(clients[0].must("BF.MEXISTS", "filter", 0, 1), [1, 1])

    @heavy
    def test_they_move_with_their_ranges(self):
        with ChangingRing(base=[]) as ring, ring.client(ring.nodes[0]) as client:
            await_types(ring)
            keys = range(200)
            for key in keys:
                client.must("JSON.SET", "doc%d" % key, "$", '{"n":0}')
                client.must("BF.ADD", "filter%d" % key, "first")
            rounds = 0

            def write_and_check():
                nonlocal rounds
                rounds += 1
                for key in keys:
                    count = client.must("JSON.NUMINCRBY", "doc%d" % key, "n", 1)
                    self.assertEqual(int(count), rounds)
                    client.must("BF.ADD", "filter%d" % key, rounds)
                    found = client.must("BF.MEXISTS", "filter%d" % key, "first", *range(1, rounds))
                    self.assertEqual(found, [1] * rounds)

            added = ring.join("rack0", "rack1", "rack2")
            write_and_check()
            ring.await_changed()
            self.assertGreater(min(map(ring.stored_keys, added)), 100)
            write_and_check()
            ring.leave(*added)
            write_and_check()
            ring.assert_equal(["doc0", "doc1", "filter0", "filter1"])

    @heavy
    def test_the_later_types_move_too(self):
        # What creates a key, what adds item # to it, and what shows its content.
        kinds = [
            ("TS.CREATE @", "TS.ADD @ # #", "TS.RANGE @ - +"),
            ("CF.RESERVE @ 100", "CF.ADD @ #", "CF.MEXISTS @ 1 2 3"),
            ("CMS.INITBYDIM @ 50 3", "CMS.INCRBY @ # #", "CMS.QUERY @ 1 2 3"),
            ("TOPK.RESERVE @ 5 50 4 0.9", "TOPK.INCRBY @ # #", "TOPK.LIST @ WITHCOUNT"),
            ("TDIGEST.CREATE @", "TDIGEST.ADD @ #", "TDIGEST.BYRANK @ 0 1 2"),
            ("VADD @ VALUES 2 1 0 x", "VADD @ VALUES 2 1 # #", "VSIM @ ELE x"),
            ("ARSET @ 900 x", "ARSET @ # #", "ARSCAN @ 0 999"),
            ("BITCONVERT @", "SETBIT @ #000000 1", "BITRANGEINTARRAY @ 0 -1"),
            ("SADD @ x", "SADDEX @ PXAT 410244480000# MEMBERS 1 #", "SPEXPIRETIME @ MEMBERS 2 1 2"),
        ]

        def run(client, step, item=0):
            texts = [kind[step].replace("@", "%d:%d" % (at, key)).replace("#", str(item))
                     for at, kind in enumerate(kinds) for key in range(12)]
            return [client.must(*text.split()) for text in texts]

        with ChangingRing(base=[]) as ring, ring.client(ring.nodes[0]) as client, Dyno() as alone:
            def write_and_compare(item):
                run(client, 1, item)
                run(alone, 1, item)
                self.assertEqual(run(client, 2), run(alone, 2))

            await_types(ring)
            run(client, 0)
            run(alone, 0)
            write_and_compare(1)
            added = ring.join("rack0", "rack1", "rack2")
            ring.await_changed()
            self.assertGreater(min(map(ring.stored_keys, added)), 20)
            write_and_compare(2)
            ring.leave(*added)
            write_and_compare(3)

    def test_they_are_repaired_and_survive_restarts(self):
        with DiskRing(options=["--storage-mode=durable", "--storage-fsync=always"]) as ring:
            await_types(ring)
            with ring.client(ring.nodes[0]) as client:
                fill(client)
            ring.assert_equal(["doc", "filter"])
            ring.kill(ring.nodes[-1])
            ring.empty(ring.nodes[-1])
            ring.start(ring.nodes[-1])
            ring.await_normal(ring.nodes)
            ring.assert_equal(["doc", "filter"])
            for step in ring.kill, ring.start:
                for node in ring.nodes:
                    step(node)
            ring.await_normal(ring.nodes)
            for node in ring.nodes:
                with ring.client(node) as client:
                    self.check_filled(client)


if __name__ == "__main__":
    durable_node.SERVER = local_ring.SERVER
    local_ring.main()
