#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""What an application does at one node of three racks of two nodes holds for all of them."""

import collections
import hashlib
import os
import re
import tempfile
import time
import unittest

import local_ring
from local_ring import DiskRing, Ring
from resp_client import Closed, Error, info
from tally import ALLOWANCE

PATIENT = "--ring-timeout=%d" % (2000 * ALLOWANCE)
SCOPE = ["--ring-scope=ring", PATIENT, *local_ring.WITH_SECRET]
KEYS = ["k%d" % i for i in range(40)]


def library(name, result, function=None):
    code = "#!lua name=%s\nredis.register_function('%s', function() return '%s' end)"
    return code % (name, function or name, result)


def sha(text):
    return hashlib.sha1(text.encode()).hexdigest()


def setting(client, name):
    return client.must("CONFIG", "GET", name)[1]


def calls(client, name):
    """Calls, rejected calls and failed calls."""
    line = info(client, "commandstats").get("cmdstat_" + name, "calls=0," * 3)
    return [int(each) for each in re.findall(r"calls=(\d+)", line)]


def connect(ring, node):
    """The first connection that a starting node takes."""
    made = []
    ring.await_true("it listens", lambda: made.append(ring.client(node)) or True)
    return made[0]


def shown_until_end(monitor, client):
    """What MONITOR shows, as (address, words), up to an ECHO of the client."""
    client.must("ECHO", "end")
    lines = []
    while b'"ECHO"' not in (line := monitor.read_reply()):
        lines.append((re.search(rb" (\S+)\]", line)[1].decode(), line.split(b'"')[1::2]))
    return lines


class CatalogTest(unittest.TestCase):
    def change(self, client, edition):
        """Each edition adds something of each kind, and removes what the last one has added."""
        name, former = "name%d" % edition, "name%d" % (edition - 1)
        client.must("ACL", "SETUSER", name, "on", ">secret", "~k*", "+get", "(~other +set)")
        client.must("FUNCTION", "LOAD", library(name, edition))
        client.must("SCRIPT", "FLUSH")
        client.must("SCRIPT", "LOAD", "return %d" % edition)
        client.must("CONFIG", "SET", "slowlog-max-len", 100 + edition, "maxclients", 77)
        if edition > 1:
            client.must("ACL", "DELUSER", former)
            client.must("FUNCTION", "DELETE", former)

    def check(self, client, edition):
        name = b"name%d" % edition
        self.assertEqual(client.must("ACL", "USERS"), [b"default", name])
        self.assertEqual([each[1] for each in client.must("FUNCTION", "LIST")], [name])
        self.assertEqual(client.must("FCALL", name, 0), b"%d" % edition)
        names = sha("return %d" % (edition - 1)), sha("return %d" % edition)
        self.assertEqual(client.must("SCRIPT", "EXISTS", *names), [0, 1])
        self.assertEqual(client.must("EVALSHA", names[1], 0), edition)
        self.assertEqual(setting(client, "slowlog-max-len"), b"%d" % (100 + edition))
        self.assertEqual(client.must("ACL", "DRYRUN", name, "SET", "other", 1), b"OK")
        client.must("AUTH", name, "secret")
        self.assertIn(b"NOPERM", client.call("SET", "k0", 1))

    def check_all(self, ring, nodes, edition):
        for node in nodes:
            with connect(ring, node) as client:
                self.check(client, edition)

    def test_nodes_that_were_down_are_new_or_restart_together(self):
        with DiskRing(nodes=2, options=SCOPE + ["--storage-mode=durable"]) as ring:
            first, second, down, new = ring.nodes[:4]
            with ring.client(first) as client:
                self.change(client, 1)
                self.assertEqual(setting(client, "maxclients"), b"77")
            self.check_all(ring, ring.nodes, 1)
            with ring.client(second) as client, ring.client(first) as revoked:
                self.assertNotEqual(setting(client, "maxclients"), b"77")
                revoked.must("AUTH", "name1", "secret")
                ring.kill(down)
                self.change(client, 2)
                self.assertRaises(Closed, revoked.read_reply)
            ring.start(down)
            ring.await_normal(ring.nodes)
            self.check_all(ring, ring.nodes, 2)

            ring.empty(new)
            ring.start(new)
            self.check_all(ring, [new], 2)
            ring.await_normal(ring.nodes)

            # One of them has missed the last change.
            ring.kill(down)
            with ring.client(new) as client:
                self.change(client, 3)
            for node in ring.nodes:
                ring.kill(node)
            for node in ring.nodes:
                ring.start(node)
            ring.await_normal(ring.nodes)
            self.check_all(ring, ring.nodes, 3)
            for folder, _, files in os.walk(ring.directory):
                for name in files:
                    if name.endswith(".log"):
                        with open(os.path.join(folder, name), "rb") as file:
                            self.assertNotIn(b"secret", file.read())

    def test_a_new_node_lets_nobody_in_without_the_password_of_the_ring(self):
        with Ring(nodes=2, options=SCOPE) as ring:
            first, second = ring.nodes[:2]
            with ring.client(first) as one, ring.client(second) as other:
                # The third is what the first node's setting says already.
                for client, password in (one, "a"), (other, "b"), (one, "a"):
                    client.must("CONFIG", "SET", "requirepass", password)
                    for node in ring.nodes:
                        self.assertEqual(ring.call(node, "AUTH", password), b"OK")
                self.assertEqual(setting(other, "requirepass"), b"b")
                self.assertIn(b"WRONGPASS", ring.call(second, "AUTH", "b"))
                ring.kill(ring.nodes[5])
                ring.start(ring.nodes[5])
                with connect(ring, ring.nodes[5]) as early:
                    self.assertIn(b"NOAUTH", early.call("ACL", "USERS"))
                    early.must("AUTH", "a")

    def test_a_node_that_started_alone_ends_connections_that_lacked_the_password(self):
        with Ring(options=SCOPE) as ring:
            *others, node = ring.nodes
            with ring.client(node) as older:
                ring.call(others[0], "CONFIG", "SET", "requirepass", "secret")
                self.assertEqual(older.must("PING"), b"PONG")
            ring.kill(node)
            ring.pause(*others)
            ring.start(node)
            with connect(ring, node) as intruder:
                intruder.must("ACL", "WHOAMI")
                ring.resume(*others)
                ring.await_true("it has the password", lambda: b"NOAUTH" in ring.call(node, "PING"))
                with self.assertRaises((Closed, ConnectionError)):
                    for _ in range(100):
                        intruder.call("GET", "k")
                        time.sleep(0.01 * ALLOWANCE)

    def test_files_transactions_pipelines_and_flushes(self):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        path = os.path.join(folder, "users.acl")
        with open(path, "w", encoding="ascii") as file:
            file.write("user old on nopass +ping\n")
        with Ring(nodes=2, options=SCOPE + [PATIENT, "--client-acl-file=" + path]) as ring:
            client = self.enterContext(ring.client(ring.nodes[0]))
            others = [self.enterContext(ring.client(node)) for node in ring.nodes[1:]]

            def everywhere(expected, *words):
                self.assertEqual([each.call(*words) for each in others], [expected] * 5)

            client.must("ACL", "SETUSER", "passing", "on")
            with open(path, "w", encoding="ascii") as file:
                file.write("user young on nopass +ping\n")
            client.must("ACL", "LOAD")
            everywhere([b"default", b"young"], "ACL", "USERS")

            load = "FUNCTION", "LOAD", library("a", 1)
            replies = client.pipeline([("MULTI",), load, ("EXEC",), load, ("ECHO", "last")])
            self.assertEqual(replies[2:], [[b"a"], b"ERR Library 'a' already exists", b"last"])
            everywhere(b"1", "FCALL", "a", 0)
            payload = client.must("FUNCTION", "DUMP")
            others[0].must("FUNCTION", "LOAD", "REPLACE", library("a", 2))
            everywhere(b"2", "FCALL", "a", 0)
            client.must("FUNCTION", "FLUSH")
            everywhere([], "FUNCTION", "LIST")
            client.must("FUNCTION", "RESTORE", payload)
            everywhere(b"1", "FCALL", "a", 0)

            client.send("CLIENT", "REPLY", "SKIP")
            client.send("CONFIG", "SET", "maxmemory-policy", "allkeys-lfu")
            self.assertEqual(client.call("ECHO", "next"), b"next")
            everywhere([b"maxmemory-policy", b"allkeys-lfu"], "CONFIG", "GET", "maxmemory-policy")

            # Too many scripts: the older ones go on all nodes.
            texts = ["return %d --%s" % (i, "x" * (6 << 20)) for i in range(7)]
            names = [client.must("SCRIPT", "LOAD", text) for text in texts]
            # A node that is too busy for heartbeats meanwhile is not waited for.
            words = "SCRIPT", "EXISTS", names[0], names[-1]
            ring.await_true("all have them", lambda: all(c.call(*words) == [0, 1] for c in others))

    def test_a_node_of_the_other_scope_is_named_and_its_libraries_join_the_ring(self):
        durable = ["--storage-mode=durable", PATIENT]
        with DiskRing(racks=2, options=durable) as ring:
            first, second = ring.nodes

            def widen(node):
                ring.kill(node)
                ring.options = durable + SCOPE[:1]
                ring.start(node)
                ring.await_normal(ring.nodes)

            self.assertEqual(ring.call(second, "FUNCTION", "LOAD", library("own", 1)), b"own")
            self.assertEqual(ring.call(first, "FUNCTION", "LIST"), [])
            widen(first)
            reply = ring.call(first, "ACL", "SETUSER", "alice")
            self.assertIsInstance(reply, Error)
            self.assertIn(b'lack ring.scope = "ring": 127.0.0.1:%d' % second.peer, reply)
            name = ring.call(first, "SCRIPT", "LOAD", "return 1")
            self.assertEqual(name.decode(), sha("return 1"))
            self.assertEqual(ring.ring_info(first)["ring_catalog_nodes_outside"], "1")
            self.assertIn("a node lacks ring.scope", ring.log(first))
            self.assertEqual(ring.call(second, "ACL", "USERS"), [b"default"])
            widen(second)
            self.assertEqual(ring.call(second, "ACL", "USERS"), [b"alice", b"default"])
            ring.await_true("it spreads", lambda: ring.call(first, "FCALL", "own", 0) == b"1")


class KeyspaceTest(unittest.TestCase):
    def check_events(self, ring, nodes):
        """A subscriber at each node gets each event once."""
        expected = collections.Counter()
        listeners = [self.enterContext(ring.client(node)) for node in nodes]
        for listener in listeners:
            listener.must("PSUBSCRIBE", "__keyevent@0__:*")
        with ring.client(nodes[0]) as client:
            for key in KEYS[:12]:
                client.must("SET", key, 1, "PX", 400)
                client.must("HSET", "h" + key, "field", 1)
                client.must("HPEXPIRE", "h" + key, 400, "FIELDS", 1, "field")
                expected.update((name, key) for name in ("set", "expire", "expired"))
                expected[("del", "h" + key)] += 1

        def read(listener):
            *_, channel, key = listener.read_reply()
            return channel.decode().split(":")[1], key.decode()

        seen = [collections.Counter(read(each) for _ in expected) for each in listeners]
        self.assertEqual(seen, [expected] * len(nodes))
        # All replicas have had their say when none of them has a key left.
        ring.await_true("all expire", lambda: all(ring.call(n, "DBSIZE") == 0 for n in nodes))
        for node in nodes:
            ring.call(node, "PUBLISH", "__keyevent@0__:end", "end")
        for listener in listeners:
            self.assertEqual({read(listener) for _ in nodes}, {("end", "end")})
            listener.close()

    def check_counts(self, ring, nodes):
        with ring.client(nodes[0]) as client:
            client.pipeline([("SET", key, 1) for key in KEYS] + [("EXPIRE", "k0", 1000)])
        for node in nodes:
            with ring.client(node, resp=2 + nodes.index(node) % 2) as client:
                ring.await_true("they arrive", lambda c=client: c.must("TTL", "k0") > 0)
                ring.await_true("they arrive", lambda c=client: c.must("DBSIZE") == len(KEYS))
                for sections in (), ("keyspace",), ("server", "KEYSPACE"):
                    self.assertEqual(info(client, *sections)["db0"], "keys=40,expires=1,avg_ttl=0")

    def test_notifications_and_counts_are_those_of_the_ring(self):
        with Ring(nodes=2, options=SCOPE) as ring:
            down = ring.nodes[1]
            others = [node for node in ring.nodes if node is not down]
            # Each node closes its subscribers a second after the crash, also the newest ones.
            early = [self.enterContext(ring.client(node)) for node in others]
            for subscriber in early:
                subscriber.must("SUBSCRIBE", "early")
            ring.kill(down)
            for subscriber in early:
                self.assertTrue(subscriber.read_until_closed(timeout=ring.patience)[1])
            ring.await_normal(others)
            with ring.client(others[2]) as client:
                client.must("CONFIG", "SET", "notify-keyspace-events", "Eg$x")
            self.check_events(ring, others)
            ring.start(down)
            ring.await_normal(ring.nodes)
            self.check_events(ring, ring.nodes)
            self.check_counts(ring, ring.nodes)
            ring.kill(down)
            ring.await_normal(others)
            self.check_counts(ring, others)
            for node in ring.nodes[3], ring.nodes[5]:
                ring.kill(node)
            ring.await_nodes_up(ring.nodes[0], 3)
            with ring.client(ring.nodes[0]) as client:
                self.assertEqual(info(client)["keyspace_partial"], "1")

    def test_a_key_that_is_set_again_at_once_has_expired_each_time(self):
        options = ["--ring-primary-rack=rack2", "--ring-write-consistency=dc_primary"]
        with Ring(options=SCOPE + options) as ring:
            ring.await_true("it is", lambda: ring.ring_info(ring.nodes[2])["ring_primary"] == "all")
            client, listener = (self.enterContext(ring.client(node)) for node in ring.nodes[:2])
            client.must("CONFIG", "SET", "notify-keyspace-events", "Ex")
            listener.must("SUBSCRIBE", "__keyevent@0__:expired")
            for level in "dc_primary", "dc_quorum":
                client.must("RING", "CONSISTENCY", "WRITE", level)
                ring.await_true("all have the level", lambda: all(
                    level.encode() in ring.call(node, "CONFIG", "GET", "write-consistency")
                    for node in ring.nodes))  # fmt: skip
                for key in KEYS[:6]:
                    for lifetime in [("PX", 3)] * 8 + [()]:
                        while not client.must("SET", key, 1, "NX", *lifetime):
                            pass
                    client.must("DEL", key)
                time.sleep(0.3 * ALLOWANCE)
                client.must("PUBLISH", "__keyevent@0__:expired", "end")
                names = iter(lambda: listener.read_reply()[2].decode(), "end")
                self.assertEqual(collections.Counter(names), dict.fromkeys(KEYS[:6], 8), level)

    def test_a_flush_while_a_node_is_down(self):
        with DiskRing(nodes=2, options=[PATIENT, "--storage-mode=durable"]) as ring:
            first, down = ring.nodes[:2]
            for level, flush, restarts in (
                ("dc_one", "FLUSHALL", False),
                ("dc_primary", "FLUSHALL", False),
                ("dc_quorum", "FLUSHDB", False),
                ("dc_one", "FLUSHDB", True),
            ):
                with ring.client(first) as client:
                    client.must("CLIENT", "CONSISTENCY", "WRITE", level)
                    client.pipeline([("INCR", "n" + key) for key in KEYS])
                    client.pipeline([("SET", key, "old") for key in KEYS])
                    ring.await_settled()
                    down.process.terminate()
                    down.process.wait()
                    ring.await_normal([node for node in ring.nodes if node is not down])
                    writes = [("SET", "new" + key, 1) for key in KEYS]
                    sent = [("SET", key, 2) for key in KEYS] + [(flush,)] + writes
                    self.assertEqual(set(client.pipeline(sent)), {b"OK"})
                # A restart of the others leaves no hints.
                stopped = ring.nodes if restarts else [down]
                for node in stopped:
                    node.process.terminate()
                for node in stopped:
                    node.process.wait()
                for node in stopped:
                    ring.start(node)
                ring.await_normal(ring.nodes)
                ring.await_settled()
                for node in ring.nodes[::2]:
                    names = [b"new" + key.encode() for key in KEYS]
                    self.assertCountEqual(ring.call(node, "KEYS", "*"), names)

    def test_a_flush_where_racks_are_divided_differently(self):
        with Ring(racks=2, nodes=lambda _, rack: 2 - rack, options=[PATIENT]) as ring:
            first, down, whole = ring.nodes
            ring.kill(down)
            ring.await_normal([first, whole])
            with ring.client(first) as client:
                writes = [("SET", key, 1) for key in KEYS]
                replies = client.pipeline(writes + [("FLUSHALL",)] + writes[:20])
                self.assertEqual(set(replies), {b"OK"})
                ring.await_true("they arrive", lambda: ring.call(whole, "DBSIZE") == 20)
                ring.kill(whole)
                ring.await_nodes_up(first, 1)
                self.assertIn(b"CLUSTERDOWN", client.call("FLUSHALL"))


class ReportTest(unittest.TestCase):
    def check(self, ring, client, monitors):
        address = "%s:%d" % client.sock.getsockname()
        others = [self.enterContext(ring.client(node)) for node in ring.nodes[1:]]
        long_value = "x" * 5000
        for each in [client] + others:
            each.must("CONFIG", "RESETSTAT")
            each.must("SLOWLOG", "RESET")
        sent = [("SET", key, "v") for key in KEYS] + [("MGET", *KEYS), ("DBSIZE",)]
        sent += [("LPUSH", key, long_value) for key in KEYS[:8]]
        for key in KEYS[:8]:
            sent += [("MULTI",), ("INCR", key), ("GET", key), ("EXEC",)]
        sent += [("BLPOP", "empty%d" % i, "0.05") for i in range(4)]
        client.pipeline(sent)
        shown = shown_until_end(monitors[0], client)
        self.assertEqual(shown, [(address, [word.encode() for word in each]) for each in sent])
        expected = {"set": [40, 0, 0], "mget": [1, 0, 0], "dbsize": [1, 0, 0], "lpush": [8, 0, 8]}
        expected.update(exec=[8, 0, 0], incr=[8, 0, 8], get=[8, 0, 0], blpop=[4, 0, 0])
        self.assertEqual({name: calls(client, name) for name in expected}, expected)
        slow = client.must("SLOWLOG", "GET", -1)
        self.assertEqual({(each[4], each[5]) for each in slow}, {(address.encode(), b"app")})
        words = [each[3] for each in slow]
        for key in KEYS[:8]:
            self.assertEqual(words.count([b"SET", key.encode(), b"v"]), 1)
            self.assertIn([b"LPUSH", key.encode(), b"x" * 128 + b"... (4872 more bytes)"], words)
        # The node's own keys have their commands logged as in Redis.
        transactions = words.count([b"EXEC", b"INCR", b"GET"])
        self.assertEqual(transactions + sum(each[0] == b"INCR" for each in words), 8)
        for other, monitor in zip(others, monitors[1:]):
            self.assertEqual(shown_until_end(monitor, other), [])
            self.assertEqual({sum(calls(other, name)) for name in expected}, {0})
            self.assertNotIn(b"ring", [each[4] for each in other.must("SLOWLOG", "GET", -1)])

    def test_a_node_reports_what_its_own_clients_sent(self):
        options = [PATIENT, "--latency-slowlog-log-slower-than=0", "--latency-slowlog-max-len=500"]
        with Ring(nodes=2, options=options) as ring:
            for level in "dc_one", "dc_primary", "dc_quorum":
                with ring.client(ring.nodes[0]) as client:
                    client.must("CLIENT", "SETNAME", "app")
                    for kind in "READ", "WRITE":
                        client.must("CLIENT", "CONSISTENCY", kind, level)
                    monitors = [self.enterContext(ring.client(node)) for node in ring.nodes]
                    for monitor in monitors:
                        monitor.must("MONITOR")
                    self.check(ring, client, monitors)


if __name__ == "__main__":
    local_ring.main()
