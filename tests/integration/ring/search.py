#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""FT.* in real processes: random queries equal a scan, on one node and on rings."""

import random
import struct
import threading
import time
import unittest

import durable_node
import local_ring
import programs
from changing_ring import ChangingRing
from durable_node import Node
from local_ring import DiskRing, Ring
from moved_data import Dyno, await_true
from resp_client import Error, info
from search_model import Model, blob, pairs
from tally import Skip, heavy

NUMBERS = "FT.CREATE", "i", "PREFIX", 1, "k", "SCHEMA", "n", "NUMERIC", "t", "TAG"
PASSING = b"TRYAGAIN", b"CLUSTERDOWN", b"LOADING", b"NOQUORUM", b"NOREPLICAS"


def models(client, seed=1, awaits_scan=False):
    made = [Model(name, name == "j", random.Random(seed)) for name in "hj"]
    for model in made:
        model.change(client, 100)
        client.must(*model.create())
        if awaits_scan:
            model.check(client, 1)
        model.change(client, 100)
    return made


def total(client, query="*"):
    return client.must("FT.SEARCH", "i", query, "LIMIT", 0, 0)[0]


def described(client, name="i"):
    return pairs(client.must("FT.INFO", name))


def await_ready(ring):
    for number, node in enumerate(ring.nodes):
        ring.await_true("ready", lambda node=node: ring.is_ready(node))
        words = "JSON.SET", "first%d" % number, "$", 1
        ring.await_true(words, lambda node=node, words=words: ring.call(node, *words) == b"OK")


def check_unless_refused(ring, node, model, count):
    """Each reply is right, or an error that passes."""
    for _ in range(count):
        query = model.query()

        def is_answered(query=query):
            reply = ring.call(node, *query[0])
            if isinstance(reply, Error) and reply.startswith(PASSING):
                return False
            model.judge(query, reply)
            return True

        ring.await_true(query[0], is_answered)


def change_surely(ring, node, model, count):
    """Each of the model's writes may be repeated."""
    for words in (words for _ in range(count) for words in model.write()):
        ring.await_true(words, lambda words=words: not isinstance(ring.call(node, *words), Error))


def used_memory(client):
    return int(info(client, "memory")["used_memory"])


class Writers:
    """Threads that call write(client, step) until the block is left."""

    def __init__(self, clients, write):
        self.is_over, self.failure = False, None
        self.threads = [threading.Thread(target=self.run, args=(c, write)) for c in clients]

    def run(self, client, write):
        with client:
            step = 0
            try:
                while not self.is_over:
                    write(client, step := step + 1)
            except Exception as failure:
                self.failure = failure

    def __enter__(self):
        for thread in self.threads:
            thread.start()

    def __exit__(self, *_):
        self.is_over = True
        for thread in self.threads:
            thread.join()
        if self.failure:
            raise self.failure


class OneNode(unittest.TestCase):
    def test_queries_equal_a_scan(self):
        with Dyno() as node, node.client() as client:
            for model in models(client):
                for _ in range(25):
                    model.change(client, 20)
                    model.check(client, 20)

    def test_rows_match_their_query_during_writes(self):
        with Dyno() as node, node.client() as client:
            client.must(*NUMBERS)

            def write(writer, step):
                writer.pipeline([("HSET", "k%d" % i, "n", (i + step) % 10) for i in range(40)])

            with Writers([node.client()], write):
                await_true("they write", lambda: total(client) == 40)
                for _ in range(300):
                    reply = client.must("FT.SEARCH", "i", "@n:[0 4]", "SORTBY", "n")
                    numbers = [int(row[1]) for row in reply[2::2]]
                    self.assertEqual(numbers, sorted(n for n in numbers if n <= 4))

    def test_a_page_is_full_during_writes(self):
        with Dyno() as node, node.client() as client:
            client.must(*NUMBERS)
            client.pipeline([("HSET", "k-%d" % i, "n", 1) for i in range(2000)])

            def write(writer, step):
                writer.pipeline([("HSET", "k+%d" % i, "n", (i + step) % 2) for i in range(1000)])

            with Writers([node.client(), node.client()], write):
                for _ in range(40):
                    reply = client.must("FT.SEARCH", "i", "@n:[1 1]", "LIMIT", 0, 1000)
                    self.assertEqual(reply[2::2], [[b"n", b"1"]] * 1000)

    def test_a_script_that_searches_does_not_show_its_inside(self):
        script = """redis.call('HSET', 'k', 'n', 1)
            for _ = 1, 20 do assert(redis.call('FT.SEARCH', 'i', '@n:[1 1]')[1] == 1) end
            redis.call('HSET', 'k', 'n', 2)"""
        with Dyno() as node, node.client() as client:
            client.must(*NUMBERS)
            with Writers([node.client()], lambda writer, _: writer.must("EVAL", script, 0)):
                for _ in range(300):
                    self.assertEqual(total(client, "@n:[1 1]"), 0)

    def test_doubles_keep_their_digits(self):
        shape = "VECTOR", "FLAT", 6, "TYPE", "FLOAT64", "DIM", 1, "DISTANCE_METRIC", "L2"
        with Dyno() as node, node.client() as client:
            client.must(*NUMBERS, "v", *shape)
            for i in range(3):
                client.must("HSET", "k%d" % i, "v", struct.pack("d", 1e9 + i))
            rest = "RETURN", 1, "d", "PARAMS", 2, "q", struct.pack("d", 1e9 + 1.75)
            reply = client.must("FT.SEARCH", "i", "*=>[KNN 2 @v $q AS d]", *rest)
            self.assertEqual(reply, [2, b"k2", [b"d", b"0.0625"], b"k1", [b"d", b"0.5625"]])

    def test_halves_take_two_bytes_and_eviction_only_what_it_needs(self):
        shape = "VECTOR", "FLAT", 6, "TYPE", "FLOAT16", "DIM", 1024, "DISTANCE_METRIC", "L2"
        with Dyno() as node, node.client() as client:
            client.pipeline([("HSET", "k%d" % i, "v", bytes(2048)) for i in range(4000)])
            without = used_memory(client)
            client.must(*NUMBERS, "v", *shape)
            self.assertEqual(total(client), 4000)
            self.assertLess(used_memory(client) - without, 4000 * 3000)
            limit = used_memory(client) - 2000 * 4500
            client.must("CONFIG", "SET", "maxmemory-policy", "allkeys-random", "maxmemory", limit)
            await_true("it has evicted", lambda: total(client) < 2500)
            await_true("it is within", lambda: used_memory(client) < limit + (1 << 20))
            self.assertGreater(total(client), 1500)

    def test_what_has_expired_is_not_found(self):
        with Dyno() as node, node.client() as client:
            client.must(*NUMBERS)
            for key in "k1", "k2", "k3":
                client.must("HSET", key, "n", 1, "t", "a")
            client.must("PEXPIRE", "k1", 50)
            client.must("HPEXPIRE", "k2", 50, "FIELDS", 1, "n")
            client.must("SET", "later", 1, "PX", 60)
            await_true("the time is over", lambda: client.call("GET", "later") is None)
            self.assertEqual([total(client, q) for q in ("*", "@n:[1 1]", "@t:{a}")], [2, 1, 2])

    def test_an_unfit_document_is_left_out_and_counted(self):
        with Dyno() as node, node.client() as client:
            client.must(*NUMBERS)
            for value, counts in ("one", [0, 1, b"k"]), (1, [1, 0, b"N/A"]):
                client.must("HSET", "k", "n", value)
                told = client.must("FT.INFO", "i")
                # node-redis 4 reads the first two by their places.
                self.assertEqual([told[9], told[39], pairs(told)[b"Index Errors"][5]], counts)

    def test_a_restart_keeps_the_definitions(self):
        with Node() as node:
            with node.client() as client:
                made = models(client)
                client.must("FT.ALIASADD", "other", "h")
                client.must(*NUMBERS)
                client.must("HSET", "k", "n", 1)
                client.must("FT.DROPINDEX", "i", "DD")
            node.kill()
            node.start()
            with node.client() as client:
                for model in made:
                    model.check(client, 30)
                self.assertEqual(client.must("FT._LIST"), [b"h", b"j"])
                self.assertEqual(described(client, "other")[b"num_docs"], len(made[0].docs))
                self.assertEqual(client.must("EXISTS", "k"), 0)

    def test_an_index_counts_towards_maxmemory(self):
        with Dyno() as node, node.client() as client:
            client.pipeline([("HSET", "k%d" % i, "n", i, "t", i) for i in range(30000)])
            used = used_memory(client)
            client.must("CONFIG", "SET", "maxmemory", used + (3 << 20))
            client.must(*NUMBERS)
            await_true("it is full", lambda: client.call("SET", "a", 1).startswith(b"OOM"))
            client.must("CONFIG", "SET", "maxmemory", 0)
            self.assertEqual(total(client), 30000)

    @heavy
    def test_documents_on_disk_are_found(self):
        options = ["--memory-maxmemory", str(32 << 20)]
        with Node("everysec", options, mode="spill") as node, node.client() as client:
            client.pipeline([("HSET", "k%d" % i, "n", i, "pad", "x" * 20000) for i in range(4000)])
            client.must(*NUMBERS)
            await_true("it is built", lambda: described(client)[b"indexing"] == 0)
            for first in range(0, 4000, 100):
                reply = client.must("FT.SEARCH", "i", "@n:[%d +inf]" % first, "SORTBY", "n")
                self.assertEqual(reply[0], 4000 - first)
                self.assertEqual(pairs(reply[2]), {b"n": b"%d" % first, b"pad": b"x" * 20000})

    def test_the_graph_finds_the_nearest_with_filters(self):
        draw = random.Random(2)
        shape = "VECTOR", "HNSW", 8, "TYPE", "FLOAT32", "DIM", 8, "DISTANCE_METRIC", "COSINE"

        def vector():
            return blob([draw.gauss(0, 1) for _ in range(8)])

        with Dyno() as node, node.client() as client:
            client.must(*NUMBERS, "v", *shape, "EF_CONSTRUCTION", 40)
            client.pipeline([("HSET", "k%d" % i, "n", i % 10, "v", vector()) for i in range(3000)])
            await_true("it is linked", lambda: described(client)[b"vectors_awaiting_graph"] == 0)
            for query in "*", "@n:[0 6]":
                found = 0
                for _ in range(20):
                    rest = "NOCONTENT", "PARAMS", 2, "q", vector()
                    walked, exact = (
                        client.must("FT.SEARCH", "i", query + "=>[KNN 10 @v $q %s]" % how, *rest)
                        for how in ("", "HYBRID_POLICY ADHOC_BF")
                    )
                    found += len(set(walked[1:]) & set(exact[1:]))
                self.assertGreater(found, 190)


class ThreeRacks(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        # Racks that are divided differently have several groups on each node.
        cls.ring = cls.enterClassContext(Ring(nodes=lambda _, rack: (1, 2, 3)[rack], base=[]))
        await_ready(cls.ring)

    def setUp(self):
        self.clients = [self.enterContext(self.ring.client(node)) for node in self.ring.nodes]
        self.clients[1].must("FLUSHALL")
        self.assertEqual([client.must("FT._LIST") for client in self.clients], [[]] * 6)

    def test_any_node_sees_every_acknowledged_write(self):
        for model in models(self.clients[0]):
            for step in range(24):
                model.change(self.clients[step % 6], 5)
                model.check(self.clients[step // 4], 4)

    def test_replies_are_those_of_a_single_node(self):
        grouped = "GROUPBY", 1, "@kind", "REDUCE", "AVG", 1, "@n", "REDUCE", "TOLIST", 1, "@title"
        with Dyno() as node, node.client() as single:
            models(single, seed=3)
            models(self.clients[2], seed=3)
            for words in (
                ("FT.SEARCH", "h", "cats | run* ~red", "WITHSCORES", "LIMIT", 5, 20),
                ("FT.SEARCH", "j", '"red dog" | green', "WITHSCORES", "SCORER", "TFIDF"),
                ("FT.AGGREGATE", "j", "dog", "ADDSCORES", "SORTBY", 2, "@__score", "DESC"),
                ("FT.AGGREGATE", "h", "*", *grouped),
                ("FT.TAGVALS", "h", "tags"),
                ("FT.INFO", "j"),
            ):
                for client in self.clients:
                    self.assertEqual(client.must(*words), single.must(*words))

    def test_definitions_are_shared_and_documents_deleted(self):
        first, second, third = self.clients[:3]
        first.must(*NUMBERS)
        self.assertEqual(second.call(*NUMBERS), b"Index already exists")
        first.pipeline([("HSET", "k%d" % i, "n", i, "m", -i) for i in range(600)])
        second.must("FT.ALTER", "i", "SCHEMA", "ADD", "m", "NUMERIC")
        self.assertEqual(total(third, "@m:[-9 0]"), 10)
        self.assertIn(b"only for the nodes", third.call("FT._PART", "", "FT.INFO", "i"))
        third.must("HSET", "other", "n", 1)
        third.must("FT.DROPINDEX", "i", "DD")
        self.assertEqual(first.call("FT.INFO", "i"), b"Unknown index name")
        self.assertEqual(second.must("KEYS", "*"), [b"other"])

    def test_searches_go_on_while_an_alias_or_a_schema_changes(self):
        owner = self.clients[1]
        owner.pipeline([("HSET", "k%d" % i, "n", i) for i in range(20)])
        owner.must("FT.CREATE", "v0", *NUMBERS[2:])
        owner.must("FT.ALIASADD", "i", "v0")
        totals = []

        def search(client, step):
            words = ("FT.AGGREGATE", "i", "*") if step % 2 else ("FT.SEARCH", "i", "*")
            totals.append(client.must(*words)[0])

        with Writers([self.ring.client(self.ring.nodes[n]) for n in (0, 1, 4)], search):
            for version in range(1, 6):
                name, count = "v%d" % version, len(totals)
                owner.must("FT.CREATE", name, *NUMBERS[2:])
                owner.must("FT.ALIASUPDATE", "i", name)
                owner.must("FT.DROPINDEX", "v%d" % (version - 1))
                owner.must("FT.ALTER", name, "SCHEMA", "ADD", "m", "TAG")
                await_true("they search", lambda count=count: len(totals) > count)
        self.assertEqual(set(totals), {20})

    def test_a_cursor_works_at_any_node(self):
        opener, other = self.clients[0], self.clients[3]
        opener.must(*NUMBERS)
        opener.pipeline([("HSET", "k%d" % i, "n", i) for i in range(20)])
        steps = "SORTBY", 1, "@n", "WITHCURSOR", "COUNT", 2
        page, cursor = opener.must("FT.AGGREGATE", "i", "*", *steps)
        self.assertLess(cursor, 2**53)
        rows = page[1:]
        for client in self.clients:
            page, same = client.must("FT.CURSOR", "READ", "i", cursor)
            self.assertEqual(same, cursor)
            rows += page[1:]
        self.assertEqual(rows, [[b"n", b"%d" % i] for i in range(14)])
        queued = other.pipeline([("MULTI",), ("FT.CURSOR", "READ", "i", cursor), ("EXEC",)])
        self.assertIn(b"of another node", queued[2][0])
        other.must("ACL", "SETUSER", "stranger", "on", "nopass", "+@all", "~x*")
        with self.ring.client(self.ring.nodes[3]) as stranger:
            stranger.must("AUTH", "stranger", "")
            self.assertEqual(stranger.call("FT.CURSOR", "READ", "i", cursor)[:6], b"NOPERM")
        self.assertEqual(other.must("FT.CURSOR", "DEL", "i", cursor), b"OK")
        for client in opener, other:
            self.assertIn(b"Cursor not found", client.call("FT.CURSOR", "READ", "i", cursor))

    def test_a_transaction_finds_what_it_has_written(self):
        def run(client, *commands):
            return client.pipeline([("MULTI",), *commands, ("EXEC",)])[-1]

        self.assertEqual(run(self.clients[5], NUMBERS), [b"OK"])
        model = models(self.clients[0])[0]
        scored = "FT.SEARCH", "h", "cats | red", "WITHSCORES"
        script = "redis.call('DEL', KEYS[1]) return redis.call('FT.SEARCH', 'i', '*')"
        for client in self.clients:
            writes = [words for _ in range(5) for words in model.write()]
            query = model.query()
            replies = run(client, *writes, query[0], scored)
            model.judge(query, replies[-2])
            self.assertEqual(replies[-1], client.must(*scored))
            wrong = "FT.INFO", "none"
            self.assertEqual(run(client, scored, wrong), [replies[-1], client.call(*wrong)])
            client.pipeline([("HSET", key, "n", 1) for key in ("k1", "k2")])
            self.assertEqual(client.must("EVAL", script, 1, "k1"), [1, b"k2", [b"n", b"1"]])
        self.assertIn(b"documents cannot be dropped", run(client, ("FT.DROPINDEX", "i", "DD"))[0])
        self.assertEqual(run(client, ("FLUSHALL",)), [b"OK"])
        await_true("they are dropped", lambda: not any(c.must("FT._LIST") for c in self.clients))

    def test_a_transaction_keeps_to_key_patterns(self):
        self.clients[0].must(*NUMBERS)
        self.clients[0].must("ACL", "SETUSER", "some", "on", "nopass", "~k1*", "+@all")
        self.clients[4].must("AUTH", "some", "x")
        replies = self.clients[4].pipeline([("MULTI",), ("FT.SEARCH", "i", "*"), ("EXEC",)])
        self.assertIn(b"NOPERM", replies[-1][0])
        script = "return redis.call('FT.SEARCH', 'i', '*')"
        self.assertIn(b"NOPERM", self.clients[4].call("EVAL", script, 0))

    def test_the_inside_of_a_transaction_is_not_shown(self):
        self.clients[0].must(*NUMBERS)
        keys = ["k%d" % i for i in range(8)]
        script = """for n = 1, 2 do
            for _, k in ipairs(KEYS) do redis.call('HSET', k, 'n', n) end %s end"""
        self.clients[0].must("EVAL", script % "", len(keys), *keys)

        def write(writer, step):
            search = "redis.call('FT.SEARCH', 'i', '*')" if step % 2 else ""
            writer.must("EVAL", script % search, len(keys), *keys)

        with Writers([self.ring.client(self.ring.nodes[3])], write):
            for step in range(60):
                reply = self.clients[step % 6].must("FT.SEARCH", "i", "@n:[2 2]")
                self.assertEqual([reply[0], *reply[2::2]], [8] + [[b"n", b"2"]] * 8)


class Libraries(unittest.TestCase):
    def check(self, port):
        for name, run in (
            ("npm", lambda: programs.node("search_libraries.mjs", [port], "search")),
            ("node-redis", lambda: programs.node("search_node_redis.mjs", [port])),
            # RedisVL brings a current redis-py along.
            ("redis-py", lambda: programs.own_python("search_redis_py.py", "redisvl", [port])),
            ("RedisVL", lambda: programs.own_python("search_redisvl.py", "redisvl", [port])),
        ):
            with self.subTest(name):
                try:
                    self.assertEqual([text for how, text in run() if how != "ok"], [])
                except Skip as skip:
                    self.skipTest(str(skip))

    @heavy
    def test_on_one_node(self):
        with Dyno() as node:
            self.check(node.port)

    @heavy
    def test_through_three_racks_of_two(self):
        with Ring(nodes=2, base=[]) as ring:
            await_ready(ring)
            self.check(ring.nodes[3].port)


class Failures(unittest.TestCase):
    def test_all_or_an_error_while_nodes_die_and_return(self):
        with DiskRing(nodes=2, base=["--storage-mode=durable"]) as ring:
            await_ready(ring)
            with ring.client(ring.nodes[5]) as client:
                model = models(client)[0]
            ring.kill(ring.nodes[0])
            change_surely(ring, ring.nodes[1], model, 30)
            check_unless_refused(ring, ring.nodes[1], model, 10)
            ring.kill(ring.nodes[2])

            def is_refused():
                reply = ring.call(ring.nodes[1], "FT.SEARCH", "h", "*")
                self.assertTrue(isinstance(reply, Error) or reply[0] == len(model.docs), reply)
                return isinstance(reply, Error)

            ring.await_true("the last lease has ended", is_refused)
            for node in ring.nodes[0], ring.nodes[2]:
                ring.start(node)
            for node in ring.nodes[0], ring.nodes[2]:
                check_unless_refused(ring, node, model, 10)

    def test_a_search_outlasts_the_leadership_of_its_node(self):
        with Ring(base=[]) as ring:
            await_ready(ring)
            leader = ring.nodes[0]
            ring.await_leader(leader, "k")
            with ring.client(leader) as client:
                client.must(*NUMBERS)
                client.pipeline([("HSET", "k%d" % i, "n", i) for i in range(2000)])
                answers = []

                def search(searcher, _):
                    # It takes long enough to be under way when the leadership ends.
                    answers.append(total(searcher, " | ".join(["@n:[0 inf]"] * 300)))

                with Writers([ring.client(leader)], search):
                    await_true("it searches", lambda: answers)
                    ring.pause(leader)
                    words = ring.nodes[1], "SET", "other", 1
                    ring.await_true("another leads", lambda: ring.call(*words) == b"OK")
                    ring.resume(leader)
                self.assertEqual(set(answers), {2000})

    def test_a_flush_that_fails_keeps_the_indexes(self):
        with Ring(base=[]) as ring:
            await_ready(ring)
            with ring.client(ring.nodes[0]) as client:
                client.must(*NUMBERS)
                script = "return redis.call(ARGV[1], 'i', '*')"
                self.assertEqual(client.must("EVAL", script, 0, "FT.SEARCH"), [0])
                client.must("CONFIG", "SET", "min-replicas-to-write", 5)
                self.assertIsInstance(client.call("FLUSHALL"), Error)
                client.must("CONFIG", "SET", "min-replicas-to-write", 0)
                self.assertEqual(client.must("FT._LIST"), [b"i"])
                anew = client.pipeline([("MULTI",), ("FLUSHALL",), NUMBERS, ("EXEC",)])
                self.assertEqual(anew[-1], [b"OK", b"OK"])
                ring.pause(*ring.nodes[1:])
                self.assertIsInstance(client.call("FLUSHALL"), Error)
                self.assertEqual(client.must("FT._LIST"), [b"i"])

    @heavy
    def test_each_node_has_its_own_definitions_in_its_scope(self):
        with Ring(racks=1, nodes=2, base=["--ring-scope=node"]) as ring:
            await_ready(ring)
            with ring.client(ring.nodes[0]) as first, ring.client(ring.nodes[1]) as second:
                model = models(first)[0]
                self.assertIn(b"at each node", first.call("FT.SEARCH", "h", "*"))
                second.must(*model.create())
                for client in first, second:
                    model.check(client, 10)
                first.must("FLUSHALL")
                self.assertEqual([first.must("FT._LIST"), second.must("FT._LIST")], [[], [b"h"]])

    @heavy
    def test_a_search_waits_for_a_new_index_only_until_its_timeout(self):
        with Ring(base=["--ring-timeout=20s"]) as ring:
            await_ready(ring)
            with ring.client(ring.nodes[1]) as client:
                words = " ".join("w%d" % i for i in range(1000))
                client.pipeline([("HSET", "k%d" % i, "w", words) for i in range(2000)])
                search = "FT.SEARCH", "i", "*", "NOCONTENT", "TIMEOUT", 1
                reply = client.pipeline([(*NUMBERS, "w", "TEXT"), search])[1]
                self.assertEqual(reply[:7], b"LOADING")

    @heavy
    def test_an_uncommitted_write_is_not_shown(self):
        with Ring(base=[]) as ring:
            await_ready(ring)
            leader = ring.nodes[0]
            ring.await_leader(leader, "k")
            with ring.client(leader) as writer, ring.client(leader) as reader:
                writer.must(*NUMBERS)
                ring.pause(*ring.nodes[1:])
                writer.send("HSET", "k", "n", 1)
                time.sleep(0.02)  # Within its lease, and almost surely after the write.
                reply = reader.call("FT.SEARCH", "i", "*")
                self.assertTrue(reply == [0] or isinstance(reply, Error), reply)

    @heavy
    def test_levels_without_leaders(self):
        one = ["--ring-read-consistency=dc_one", "--ring-write-consistency=dc_one"]
        for racks, base in (1, []), (2, []), (2, one):
            with self.subTest(racks=racks), Ring(racks=racks, nodes=2, base=base) as ring:
                await_ready(ring)
                with ring.client(ring.nodes[-1]) as client:
                    model = models(client)[1]
                    model.check(client, 30)
                if racks == 2:
                    ring.await_settled()
                    check_unless_refused(ring, ring.nodes[0], model, 20)  # It has merged them.
                    ring.kill(ring.nodes[0])
                    check_unless_refused(ring, ring.nodes[1], model, 20)

    @heavy
    def test_all_or_an_error_while_ranges_move(self):
        with ChangingRing(base=[]) as ring:
            await_ready(ring)
            with ring.client(ring.nodes[0]) as client:
                model = models(client)[0]

            def search(_, step):
                change_surely(ring, ring.nodes[(step + 1) % 3], model, 2)
                check_unless_refused(ring, ring.nodes[step % 3], model, 1)

            with Writers([ring.client(ring.nodes[0])], search):
                joined = ring.join("rack0", "rack1", "rack2")
                ring.await_changed()
            for node in joined:
                check_unless_refused(ring, node, model, 20)


if __name__ == "__main__":
    durable_node.SERVER = local_ring.SERVER
    local_ring.main()
