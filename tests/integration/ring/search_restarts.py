#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Indexes that are saved on disk, and what a restarted node does until it has them."""

import glob
import os
import random
import re
import shutil
import unittest

import durable_node
import local_ring
from durable_node import Node
from local_ring import DiskRing
from moved_data import await_true
from resp_client import info
from search import NUMBERS, described, models, total
from search_model import blob, pairs
from tally import heavy

GRAPH = "v", "VECTOR", "HNSW", 8, "TYPE", "FLOAT32", "DIM", 4, "DISTANCE_METRIC", "L2"
GRAPH += "EF_CONSTRUCTION", 40


def files(node, pattern="*"):
    return glob.glob(os.path.join(node.path, "indexes", pattern))


def restored(node, name="i"):
    """The documents and the linked vectors that the index has got from its files."""
    line = r"index is restored.*index=\W?%s\W.*saved_documents=\W?(\d+).*saved_vectors=\W?(\d+)"
    await_true("it is restored", lambda: re.search(line % name, node.log()))
    return tuple(map(int, re.search(line % name, node.log()).groups()))


def write_vectors(client, draw, numbers):
    def vector():
        return blob([draw.random() for _ in range(4)])

    client.pipeline([("HSET", "k%d" % i, "n", i, "v", vector()) for i in numbers])


def await_linked(client):
    await_true("linked", lambda: described(client)[b"vectors_awaiting_graph"] == 0)


def await_saved(node, client, text):
    """Until the file has all that was written before."""
    total(client)
    client.must("HSET", "k", "t", text)

    def has_it():
        paths = files(node, "*.documents")
        return paths and text.encode() in read(paths[0])

    await_true("it is saved", has_it)


def read(path):
    with open(path, "rb") as file:
        return file.read()


class OneNode(unittest.TestCase):
    def check_nearest(self, client, draw):
        found = 0
        for _ in range(30):
            vector = blob([draw.random() for _ in range(4)])
            options = "NOCONTENT", "PARAMS", 2, "v", vector, "DIALECT", 2
            walked, exact = (
                set(client.must("FT.SEARCH", "i", "*=>[KNN 10 @v $v %s]" % how, *options)[1:])
                for how in ("EF_RUNTIME 30", "HYBRID_POLICY ADHOC_BF")
            )
            found += len(walked & exact)
        self.assertGreaterEqual(found, 290)

    def test_documents_of_all_kinds_come_from_the_files(self):
        with Node("everysec") as node:
            with node.client() as client:
                # A key that changes ahead of the scan is saved twice, and counted twice.
                made = models(client, awaits_scan=True)
                for model in made:
                    model.check(client, 1)
            node.shut_down()
            node.start()
            with node.client() as client:
                for model in made:
                    # A search would restore some itself, perhaps after the count is logged.
                    self.assertEqual(restored(node, model.name), (len(model.docs), 0))
                    model.check(client, 40)
                client.must("FT.DROPINDEX", "h")
                await_true("one file is left", lambda: len(files(node)) == 1)
                client.must("FLUSHALL")
                await_true("no file is left", lambda: not files(node))

    def test_a_graph_outlives_a_crash_and_yields_to_later_changes(self):
        draw = random.Random(1)
        with Node("everysec") as node:
            with node.client() as client:
                client.must(*NUMBERS, *GRAPH)
                total(client)  # A key that is written ahead of the scan is saved twice.
                write_vectors(client, draw, range(3000))
                await_saved(node, client, "first")
                await_linked(client)
                await_true("the graph is saved", lambda: files(node, "*.graph"))
                client.must("WAITAOF", 1, 0, 0)
            node.kill()
            node.start()
            documents, vectors = restored(node)
            self.assertEqual((documents, vectors > 256), (3001, True))
            with node.client() as client:
                await_linked(client)
            node.shut_down()
            earlier = os.path.join(node.root, "earlier")
            shutil.copytree(os.path.join(node.path, "indexes"), earlier)
            node.start()
            self.assertEqual(restored(node), (3001, 3000))
            with node.client() as client:
                self.check_nearest(client, draw)
                client.must("DEL", *("k%d" % i for i in range(300)))
                write_vectors(client, draw, range(2700, 3100))
            node.shut_down()
            shutil.copytree(earlier, os.path.join(node.path, "indexes"), dirs_exist_ok=True)
            node.start()
            documents, vectors = restored(node)
            self.assertEqual((documents, 2350 < vectors <= 2400), (2401, True))
            with node.client() as client:
                await_linked(client)
                self.assertEqual(total(client), 2801)
                self.check_nearest(client, draw)

    def test_files_that_are_newer_than_the_data_give_no_wrong_answer(self):
        with Node("everysec") as node:
            with node.client() as client:
                client.must(*NUMBERS)
                client.pipeline([("HSET", "k%d" % i, "n", 1, "t", "old") for i in range(5)])
                total(client)
            node.shut_down()
            earlier = os.path.join(node.root, "earlier")
            shutil.copytree(node.path, earlier)
            node.start()
            with node.client() as client:
                for words in ("HINCRBY", "k0", "n", 1), ("HDEL", "k1", "t"), ("HSET", "k9", "n", 2):
                    client.must(*words)
                client.must("HPEXPIRE", "k2", 1, "FIELDS", 1, "t")
                await_true("expired", lambda: total(client, "@t:{old}") == 3)
            node.shut_down()
            folders = (os.path.join(each, "indexes") for each in (node.path, earlier))
            shutil.copytree(*folders, dirs_exist_ok=True)
            node.start(earlier)
            with node.client() as client:
                counts = [total(client, query) for query in ("*", "@t:{old}", "@n:[1 1]")]
                self.assertEqual(counts, [5, 5, 5])

    def test_damaged_and_unknown_files_are_dropped(self):
        with Node("everysec") as node:
            with node.client() as client:
                client.must(*NUMBERS, *GRAPH)
                total(client)  # A key that is written ahead of the scan is saved twice.
                write_vectors(client, random.Random(2), range(100))
                await_linked(client)
            node.shut_down()
            for path in files(node):
                with open(path, "r+b") as file:
                    file.seek(os.path.getsize(path) // 2)
                    file.write(b"damage")
            stray = os.path.join(node.path, "indexes", "7.documents")
            shutil.copy(files(node, "*.graph")[0], stray)
            node.start()
            documents, vectors = restored(node)
            self.assertEqual((0 < documents < 100, vectors), (True, 0))
            self.assertEqual(len(re.findall("are dropped.*damaged", node.log())), 2)
            await_true("it is deleted", lambda: "no index uses" in node.log())
            with node.client() as client:
                self.assertEqual(total(client), 100)
                await_linked(client)
            node.shut_down()
            node.start()
            self.assertEqual((restored(node), os.path.exists(stray)), ((100, 100), False))

    def test_outdated_documents_leave_the_file(self):
        with Node("everysec") as node:
            with node.client() as client:
                client.must(*NUMBERS)
                client.pipeline([("HSET", "k%d" % i, "t", "gone") for i in range(1500)])
                await_saved(node, client, "last")
                client.must("DEL", *("k%d" % i for i in range(1500)))
                path = files(node)[0]
                await_true("it is compacted", lambda: b"gone" not in read(path))
                client.must("HSET", "k1", "t", "later")
                total(client)
            node.shut_down()
            node.start()
            self.assertEqual(restored(node), (2, 0))

    @heavy
    def test_neither_a_restart_nor_an_aggregation_reads_cold_documents(self):
        with Node("everysec", ["--memory-maxmemory", str(48 << 20)]) as node:
            with node.client() as client:
                client.must(*NUMBERS[:-2], "SORTABLE", "t", "TAG", "SORTABLE")
                for first in range(0, 4000, 100):
                    keys = range(first, first + 100)
                    pad = "pad", "x" * 20000
                    client.pipeline([("HSET", "k%d" % i, "n", i, "t", "A", *pad) for i in keys])
                total(client)
            node.shut_down()
            node.start()
            self.assertEqual(restored(node), (4000, 0))
            with node.client() as client:
                steps = "GROUPBY", 1, "@t", "REDUCE", "SUM", 1, "@n", "AS", "sum"
                row = pairs(client.must("FT.AGGREGATE", "i", "*", *steps)[1])
                self.assertEqual(row, {b"t": b"a", b"sum": b"%d" % sum(range(4000))})
                figures = info(client, "all")
                self.assertGreater(int(figures["storage_cold_keys"]), 1000)
                reads = figures["storage_values_read"], figures["storage_values_read_under_lock"]
                self.assertEqual(list(map(int, reads)), [0, 0])


class Rings(unittest.TestCase):
    def check_return(self, racks):
        def has_role(node):
            if racks == 2:
                return b"ring_primary:all" in ring.call(node, "INFO", "ring")
            owners = ring.call(other, "RING", "OWNERS", "k1")
            return b":%d leader" % ring.peer_port(other, node) in owners

        def is_back():
            signs = ring.is_ready(first), has_role(first)
            if any(signs):
                self.assertIn("an index is restored", ring.log(first))
            return all(signs)

        with DiskRing(racks=racks, base=["--storage-mode=durable"]) as ring:
            first, other = ring.nodes[:2]
            ring.await_true("ready", lambda: all(map(ring.is_ready, ring.nodes)))
            ring.await_true("it has its keys", lambda: has_role(first))
            with ring.client(other) as client:
                client.must(*NUMBERS, "w", "TEXT")
                words = " ".join("w%d" % i for i in range(1000))
                client.pipeline([("HSET", "k%d" % i, "w", words) for i in range(500)])
                await_true("it is built", lambda: described(client)[b"indexing"] == 0)
                ring.kill(first)
                ring.await_true("another has its keys", lambda: has_role(other))
                ring.start(first)
                ring.await_true("it is back", is_back)
                self.assertEqual(total(client), 500)

    @heavy
    def test_a_node_leads_and_is_ready_only_with_its_indexes(self):
        self.check_return(3)

    @heavy
    def test_a_node_is_primary_only_with_its_indexes(self):
        self.check_return(2)


if __name__ == "__main__":
    durable_node.SERVER = local_ring.SERVER
    local_ring.main()
