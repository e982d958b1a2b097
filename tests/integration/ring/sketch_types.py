#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Cuckoo filters and sketches in real processes: client libraries, rings, disks and files."""

import tempfile
import unittest

import durable_node
import local_ring
import programs
from durable_node import Node
from followed_data import await_backup, must_restore
from held_link import HeldLink
from local_ring import Ring
from moved_data import Dyno, download, import_file
from resp_client import Error, info
from tally import Skip, heavy

CREATIONS = [
    ("CF.RESERVE", "cf", 64),
    ("CMS.INITBYDIM", "cms", 100, 3),
    ("TOPK.RESERVE", "top", 3, 50, 3, 0.9),
    ("TDIGEST.CREATE", "td", "COMPRESSION", 10),
]
ADDITIONS = [
    ("CF.INSERT", "cf", "ITEMS", *range(300)),
    ("CMS.INCRBY", "cms", "a", 5, "b", 7),
    ("TOPK.INCRBY", "top", "a", 5, "b", 7),
    ("TDIGEST.ADD", "td", *range(100)),
]
KEYS = [words[1] for words in CREATIONS]


def run_all(client, commands):
    for words in commands:
        client.must(*words)


def await_types(ring):
    """A node creates the first key of a type only once it has met all others."""
    for node in ring.nodes:
        for key in ring.keys_of(node, 1):
            words = "CF.ADD", key, "item"
            ring.await_true(words, lambda node=node, words=words: ring.call(node, *words) == 1)


class SketchTest(unittest.TestCase):
    def check_filled(self, client, times=1):
        self.assertEqual(client.must("CF.MEXISTS", "cf", *range(300)), [1] * 300)
        self.assertEqual(client.must("CMS.QUERY", "cms", "a", "b"), [5 * times, 7 * times])
        self.assertEqual(client.must("TOPK.COUNT", "top", "a", "b"), [5 * times, 7 * times])
        self.assertEqual(client.must("TOPK.LIST", "top"), [b"b", b"a"])
        self.assertEqual(client.must("TDIGEST.RANK", "td", 100), [100 * times])

    def check_libraries(self, port):
        for name, run in (
            ("redis-py", lambda: programs.python("redis_py_sketches.py", "redis", [port])),
            ("node-redis", lambda: programs.node("node_redis_sketches.mjs", [port])),
        ):
            with self.subTest(name):
                try:
                    self.assertEqual([text for how, text in run() if how != "ok"], [])
                except Skip as skip:
                    self.skipTest(str(skip))


class OneNode(SketchTest):
    def test_libraries(self):
        with Dyno() as node:
            self.check_libraries(node.port)

    def test_they_survive_a_crash_and_go_on(self):
        with Node() as node:
            with node.client() as client:
                run_all(client, CREATIONS + ADDITIONS)
                before = [client.must("DUMP", key) for key in KEYS]
            node.kill()
            node.start()
            with node.client() as client:
                self.assertEqual([client.must("DUMP", key) for key in KEYS], before)
                run_all(client, ADDITIONS)
                self.check_filled(client, times=2)

    @heavy
    def test_they_come_back_from_the_disk(self):
        options = ["--memory-maxmemory", str(24 << 20)]
        with Node("everysec", options, mode="spill") as node, node.client() as client:
            run_all(client, CREATIONS + ADDITIONS)
            client.must("TDIGEST.CREATE", "model", "COMPRESSION", 1000)
            client.must("TDIGEST.ADD", "model", *range(1000))
            for number in range(4000):
                client.must("COPY", "model", number)
            self.assertLess(int(info(client, "memory")["used_memory"]), 60 << 20)
            for number in range(4000):
                client.must("TDIGEST.ADD", number, 7)
                self.assertEqual(client.must("TDIGEST.RANK", number, 1000), [1001])
            self.check_filled(client)

    def test_they_are_exported_and_imported(self):
        with Dyno() as source, Dyno() as target:
            with source.client() as client:
                run_all(client, CREATIONS + ADDITIONS)
            path = source.path("export.rdb")
            self.assertEqual(download(source, path).returncode, 0)
            self.assertEqual(import_file(target, path).returncode, 0)
            with target.client() as client:
                self.check_filled(client)

    def test_a_backup_has_them_with_any_number_of_layers(self):
        with tempfile.TemporaryDirectory(prefix="dyno-test-") as folder, Dyno() as target:
            with Dyno("--backup-path=" + folder, "--cf-max-expansions", "200") as source:
                with source.client() as client:
                    run_all(client, CREATIONS + [("CF.RESERVE", "deep", 4)])
                    await_backup(source)
                    run_all(client, ADDITIONS + [("CF.ADD", "deep", n) for n in range(300)])
                must_restore(folder, await_backup(source), target)
                self.assertEqual(target.must("DUMP", "deep"), source.must("DUMP", "deep"))
            with target.client() as client:
                self.check_filled(client)

    def test_the_settings_of_redis_take_effect(self):
        settings = "--cf-initial-size 64 --cf-bucket-size 4 --cf-max-iterations 7"
        settings += " --cf-expansion-factor 2 --cf-max-expansions 2"
        with Dyno(*settings.split()) as node:
            node.must("CF.INSERT", "cf", "ITEMS", *range(80))
            self.assertEqual(
                node.must("CF.DEBUG", "cf"),
                b"bktsize:4 buckets:16 items:80 deletes:0 filters:2 max_iterations:7 expansion:2",
            )
            self.assertIn("Maximum expansions reached", str(node.call("CF.ADD", "cf", "a")))
            refusal = node.call("CONFIG", "SET", "cf-max-expansions", 2000)
            self.assertIn("cf-max-expansions", str(refusal))
            node.must("CONFIG", "SET", "cf-max-expansions", 3)
            self.assertEqual(node.must("CF.ADD", "cf", "a"), 1)


class Sharded(SketchTest):
    def test_libraries_merges_between_owners_and_a_failover(self):
        with Ring(nodes=2, base=[]) as ring, ring.client(ring.nodes[3]) as client:
            await_types(ring)
            self.check_libraries(ring.nodes[3].port)
            near, far = (ring.keys_of(node, 2)[1] for node in ring.nodes[:2])
            for family, creation in ("CMS", ("INITBYDIM", 9, 2)), ("TDIGEST", ("CREATE",)):
                client.must("DEL", near, far)
                for key in near, far:
                    client.must(family + "." + creation[0], key, *creation[1:])
                client.must("EXPIRE", near, 1000)
                self.assertIsInstance(client.call(family + ".MERGE", near, 2, far, "none"), Error)
                client.must(family + ".MERGE", near, 1, far)
                self.assertEqual(client.must("TTL", near) > 0, family == "CMS")
            run_all(client, CREATIONS + ADDITIONS)
            ring.assert_equal(KEYS)
            for node in ring.nodes[:2]:
                ring.kill(node)
            for key in KEYS:
                ring.await_true(key, lambda key=key: client.call("EXPIRE", key, 1000) == 1)
            run_all(client, ADDITIONS)
            self.check_filled(client, times=2)


class Faults(SketchTest):
    def test_counts_on_both_sides_of_a_partition_add_up(self):
        with Ring(racks=1, dcs=2, route=lambda _, node: HeldLink(node.peer)) as ring:
            await_types(ring)
            clients = [self.enterContext(ring.client(node)) for node in ring.nodes]
            run_all(clients[0], CREATIONS)
            ring.await_settled()
            for link in ring.links.values():
                link.hold()
            for client in clients:
                run_all(client, ADDITIONS)
            for link in ring.links.values():
                link.release()
            ring.assert_equal(KEYS)
            self.check_filled(clients[1], times=2)


if __name__ == "__main__":
    durable_node.SERVER = local_ring.SERVER
    local_ring.main()
