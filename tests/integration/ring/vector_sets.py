#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Vector sets in real processes: client libraries, rings, disks, files, and beside Redis.

The comparisons need a Redis that has vector sets, which DYNO_TEST_REDIS may name.
"""

import json
import random
import struct
import tempfile
import unittest

import durable_node
import local_ring
import programs
from durable_node import Node
from followed_data import await_backup, must_restore
from held_link import HeldLink
from local_ring import Ring
from moved_data import Dyno, Redis, await_link, await_offset, await_true, download, import_file
from resp_client import Error, info
from tally import Skip, heavy

# The words before the vector, and after the element.
SHAPES = {
    "bytes": ([], []),
    "floats": ([], ["NOQUANT", "M", 8]),
    "bits": ([], ["BIN"]),
    "reduced": (["REDUCE", 6], []),
}
OPERANDS = [".n", ".n", ".tag", ".tags", ".on", ".none", "2", "-1.5", "'b'", '"3"', "[1, 'a']"]
OPERATORS = "+ - * / % ** < <= > >= == != in and && or ||".split()


def vector(draw, dimensions=12):
    return struct.pack("<%df" % dimensions, *(draw.gauss(0, 1) for _ in range(dimensions)))


def attributes(draw):
    tags = draw.sample(["a", "b", 1, 2, None], 2)
    members = {"n": draw.randrange(5), "tag": draw.choice(["", "ab", "3"]), "tags": tags}
    return json.dumps(members | {"on": draw.random() < 0.5})


def addition(draw, key, name):
    before, after = SHAPES[key]
    return ["VADD", key, *before, "FP32", vector(draw), name, *after, "SETATTR", attributes(draw)]


def expression(draw, depth=3):
    if depth == 0 or draw.random() < 0.2:
        return draw.choice(["", "", "!"]) + draw.choice(OPERANDS)
    text = " ".join([expression(draw, depth - 1), draw.choice(OPERATORS), expression(draw, 1)])
    return draw.choice(["%s", "%s", "( %s )", "not ( %s )"]) % text


def fill(server, count, seed=1):
    draw = random.Random(seed)
    with server.client() as client:
        for key in SHAPES:
            client.pipeline([addition(draw, key, number) for number in range(count)])
            client.must("VREM", key, seed)
            client.must("VSETATTR", key, seed + 1, "")


def content(server):
    found = {}
    with server.client() as client:
        for key in SHAPES:
            names = client.must("VRANGE", key, "-", "+")
            raw = client.pipeline([["VEMB", key, name, "RAW"] for name in names])
            # Of two shortest texts for a number, Redis may choose the other.
            vectors = [(each[1], *map(float, each[2:])) for each in raw]
            texts = client.pipeline([["VGETATTR", key, name] for name in names])
            found[key] = names, vectors, texts
    return found


def await_type(ring):
    """A node creates the first key of a type only once it has met all others."""
    for node in ring.nodes:
        words = "VADD", ring.keys_of(node, 1)[0], "VALUES", 1, 1, "a"
        ring.await_true(words, lambda node=node, words=words: ring.call(node, *words) in (0, 1))


class VectorTest(unittest.TestCase):
    def check_library(self, run):
        try:
            self.assertEqual([how if how == "ok" else text for how, text in run()], ["ok"] * 2)
        except Skip as skip:
            self.skipTest(str(skip))

    def check_node_redis(self, port):
        self.check_library(lambda: programs.node("node_redis_vector_sets.mjs", [port]))

    def check_redis_py(self, port):
        """That of Debian is too old."""
        program = "redis_py_vector_sets.py"
        self.check_library(lambda: programs.own_python(program, "redis-py", [port]))

    def check_recall(self, server):
        draw, hits = random.Random(2), 0
        with server.client() as client:
            for key in list(SHAPES) * 10:
                words = ["VSIM", key, "FP32", vector(draw), "WITHSCORES", "EF", 30]
                last = float(client.must(*words, "TRUTH")[-1])
                hits += sum(float(score) >= last for score in client.must(*words)[1::2])
        self.assertGreater(hits / (100 * len(SHAPES)), 0.9)


class OneNode(VectorTest):
    def test_node_redis(self):
        with Dyno() as node:
            self.check_node_redis(node.port)

    @heavy
    def test_redis_py(self):
        with Dyno() as node:
            self.check_redis_py(node.port)

    def test_they_survive_a_crash_and_get_their_graphs_again(self):
        with Node() as node:
            fill(node, 300)
            before = content(node)
            node.kill()
            node.start()
            self.assertTrue(content(node) == before)
            with node.client() as client:
                for key in SHAPES:
                    await_true(key, lambda key=key: client.must("VINFO", key)[11] > 0)

    def test_they_are_exported_and_imported(self):
        with Dyno() as source, Dyno() as target:
            fill(source, 600)
            path = source.path("export.rdb")
            self.assertEqual(download(source, path).returncode, 0)
            self.assertEqual(import_file(target, path).returncode, 0)
            self.assertTrue(content(target) == content(source))
            self.check_recall(target)

    def test_a_backup_has_them_and_their_later_writes(self):
        folder = self.enterContext(tempfile.TemporaryDirectory(prefix="dyno-test-"))
        with Dyno("--backup-path=" + folder) as source, Dyno() as target:
            fill(source, 200)
            await_backup(source)
            source.must("DEL", "bits")
            fill(source, 150, seed=5)
            must_restore(folder, await_backup(source), target)
            self.assertTrue(content(target) == content(source))

    def test_they_are_evicted_whole(self):
        with Dyno("--memory-maxmemory=%d" % (24 << 20)) as node, node.client() as client:
            client.must("CONFIG", "SET", "maxmemory-policy", "allkeys-lru")
            blob = vector(random.Random(1), 4000)
            for name in range(10):
                client.must("VADD", "model", "FP32", blob, name, "NOQUANT")
            payload = client.must("DUMP", "model")
            for number in range(250):
                client.must("RESTORE", number, 0, payload)
            sizes = client.pipeline([["VCARD", number] for number in range(250)])
            self.assertEqual(set(sizes), {0, 10})

    @heavy
    def test_they_come_back_from_the_disk(self):
        options = ["--memory-maxmemory", str(24 << 20)]
        with Node("everysec", options, mode="spill") as node, node.client() as client:
            fill(node, 300)
            before, blob = content(node), vector(random.Random(1), 5000)
            for number in range(4000):
                client.must("VADD", number, "FP32", blob, "a", "NOQUANT")
            self.assertLess(int(info(client, "memory")["used_memory"]), 60 << 20)
            for number in range(4000):
                self.assertEqual(client.must("VSETATTR", number, "a", "{}"), 1)
            self.assertTrue(content(node) == before)


class Rings(VectorTest):
    def test_three_racks_of_two(self):
        with Ring(nodes=2, base=[]) as ring:
            await_type(ring)
            with ring.client(ring.nodes[2]) as client:
                draw = random.Random(1)
                client.pipeline([addition(draw, "bytes", number) for number in range(200)])
                keys = ["set%d" % number for number in range(6)]  # They have several owners.
                for key in keys:
                    client.must("COPY", "bytes", key)
                    self.assertEqual(client.must("VSIM", key, "ELE", 7, "COUNT", 1), [b"7"])
            ring.assert_equal(["bytes", *keys])
            self.check_node_redis(ring.nodes[3].port)

    @heavy
    def test_redis_py(self):
        with Ring(nodes=2, base=[]) as ring:
            await_type(ring)
            self.check_redis_py(ring.nodes[3].port)

    @heavy
    def test_writes_on_both_sides_of_a_partition_survive(self):
        with Ring(racks=1, dcs=2, route=lambda _, node: HeldLink(node.peer)) as ring:
            await_type(ring)
            for link in ring.links.values():
                link.hold()
            for side, node in enumerate(ring.nodes):
                self.assertEqual(ring.call(node, "VADD", "k", "VALUES", 2, 1, side, side), 1)
            for link in ring.links.values():
                link.release()
            ring.assert_equal(["k"])
            self.assertEqual(ring.call(ring.nodes[1], "VSIM", "k", "ELE", 0), [b"0", b"1"])


class BesideRedis(VectorTest):
    def setUp(self):
        self.redis = self.enterContext(Redis())
        if not self.redis.knows("VRANGE"):
            self.skipTest("this Redis has no vector sets")
        self.node = self.enterContext(Dyno("--followers-modules=send"))

    def check_same(self, ours, theirs, words):
        """Sums of floats differ in their last bits, which may move a rounded byte by one."""
        if isinstance(theirs, Error):
            return self.assertEqual(str(ours), str(theirs), words)
        if words[0] == "VSIM":
            ours, theirs = (sorted(zip(r[::3], r[2::3], r[1::3])) for r in (ours, theirs))
            self.assertEqual([each[:2] for each in ours], [each[:2] for each in theirs], words)
            ours, theirs = ([each[2] for each in reply] for reply in (ours, theirs))
        elif words[0] != "VEMB" or theirs is None:
            return self.assertEqual(ours, theirs, words)
        delta = {"floats": 1e-6, "reduced": 0.05}.get(words[1], 0)
        for our, their in zip(ours, theirs, strict=True):
            self.assertAlmostEqual(float(our), float(their), delta=delta, msg=words)

    def test_the_replies_are_the_same(self):
        draw = random.Random(1)
        ours, theirs = (self.enterContext(each.client()) for each in (self.node, self.redis))
        for _ in range(6000):
            key, name = draw.choice(list(SHAPES)), draw.randrange(30)
            query = draw.choice([["ELE", name], ["FP32", vector(draw, draw.choice([12, 12, 6]))]])
            search = ["VSIM", key, *query, "TRUTH", "COUNT", 99, "WITHSCORES", "WITHATTRIBS"]
            start, end = (draw.choice("[(") + str(draw.randrange(30)) for _ in range(2))
            commands = [
                *[addition(draw, key, name)] * 3,
                *[[*search, "FILTER", expression(draw)]] * 3,
                search,
                ["VADD", key, *draw.choice([[], ["REDUCE", 3]]), "FP32", vector(draw, 6), name],
                ["VREM", key, name],
                ["VSETATTR", key, name, draw.choice(["", "text", attributes(draw)])],
                [draw.choice(["VGETATTR", "VISMEMBER", "VEMB"]), key, name],
                [draw.choice(["VCARD", "VDIM"]), key],
                ["VRANGE", key, start, end, draw.randrange(-1, 5)],
            ]
            words = draw.choice(commands) if theirs.must("EXISTS", key) else commands[0]
            self.check_same(ours.call(*words), theirs.call(*words), words)

    def test_each_restores_the_dumps_of_the_other(self):
        for source, target in (self.redis, self.node), (self.node, self.redis):
            for count in 20, 2000:
                source.must("FLUSHALL")
                fill(source, count)
                for key in SHAPES:
                    target.must("RESTORE", key, 0, source.must("DUMP", key), "REPLACE")
                self.assertTrue(content(target) == content(source))
                self.check_recall(target)

    def check_follows(self, follower, source, await_writes):
        fill(source, 300)
        follower.must("REPLICAOF", "127.0.0.1", source.port)
        await_link(follower)
        self.assertTrue(content(follower) == content(source))
        source.must("DEL", *SHAPES)
        fill(source, 200, seed=3)
        await_writes()
        followed, written = content(follower), content(source)
        # Each server projects for itself.
        self.assertEqual(followed.pop("reduced")[0], written.pop("reduced")[0])
        self.assertTrue(followed == written)

    def test_dyno_follows_redis(self):
        self.check_follows(self.node, self.redis, lambda: await_offset(self.node, self.redis))

    def test_redis_follows_dyno(self):
        def await_writes():
            self.node.must("SET", "end", 1)
            await_true(self.redis.log, lambda: self.redis.call("GET", "end") == b"1")

        self.check_follows(self.redis, self.node, await_writes)
        self.assertIn(b"cmdstat_vadd", self.redis.must("INFO", "commandstats").lower())


if __name__ == "__main__":
    durable_node.SERVER = local_ring.SERVER
    local_ring.main()
