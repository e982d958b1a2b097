#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""On three racks with default levels, users, functions, indexes and settings change in one order,
by a majority."""

import contextlib
import time
import unittest

import local_ring
from held_link import HeldLink
from local_ring import Ring
from resp_client import Closed, blocked_clients
from ring_access import ClosedRing
from ring_scope import library, setting

SCHEMA = "ON", "HASH", "SCHEMA"


def at_once(clients, commands):
    for client, words in zip(clients, commands):
        client.send(*words)
    return [client.read_reply() for client in clients]


class OrderTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        options = [*local_ring.WITH_SECRET, "--ring-timeout=10s"]
        ring = Ring(base=(), options=options, route=lambda _, node: HeldLink(node.peer))
        cls.ring = cls.enterClassContext(ring)

    def setUp(self):
        self.ring.await_normal(self.ring.nodes)
        self.ring.await_true("all are ready", lambda: all(map(self.ring.is_ready, self.ring.nodes)))
        self.clients = [self.enterContext(self.ring.client(node)) for node in self.ring.nodes]

    @contextlib.contextmanager
    def cut_off(self, node):
        links = [link for pair, link in self.ring.links.items() if node in pair]
        for link in links:
            link.hold()
        try:
            yield
        finally:
            for link in links:
                link.release()

    def test_two_changes_of_a_user_both_hold(self):
        for number in range(20):
            user = "user%d" % number
            self.clients[2].must("ACL", "SETUSER", user, "on", "nopass")
            changes = [("ACL", "SETUSER", user, rule) for rule in ("off", "+set", "~key")]
            self.assertEqual(at_once(self.clients, changes), [b"OK"] * 3)
            for client in self.clients:
                rules = next(it for it in client.must("ACL", "LIST") if user.encode() in it)
                self.assertLessEqual({b"off", b"+set", b"~key"}, set(rules.split()))
            self.clients[0].must("ACL", "DELUSER", user)

    def test_one_of_several_creations_of_a_name_succeeds(self):
        for number in range(10):
            name = "name%d" % number
            creations = [("FT.CREATE", name, *SCHEMA, "field%d" % i, "TAG") for i in range(3)]
            replies = at_once(self.clients, creations)
            self.assertEqual(replies.count(b"OK"), 1, replies)
            for client in self.clients:
                self.assertIn("field%d" % replies.index(b"OK"), str(client.must("FT.INFO", name)))
            loads = [("FUNCTION", "LOAD", library(name, i)) for i in range(3)]
            replies = at_once(self.clients, loads)
            self.assertEqual(replies.count(name.encode()), 1, replies)
            self.clients[0].must("FT.DROPINDEX", name)
            self.clients[0].must("FUNCTION", "DELETE", name)

    def test_a_node_that_is_cut_off_changes_nothing_and_serves_no_deleted_user(self):
        first, _, lone = self.clients
        first.must("ACL", "SETUSER", "admin", "on", ">secret", "~*", "&*", "+@all")
        lone.must("AUTH", "admin", "secret")
        for kind in "READ", "WRITE":
            lone.must("CLIENT", "CONSISTENCY", kind, "dc_one")
        lone.must("SET", "key", 1)
        first.must("AUTH", "admin", "secret")
        with self.cut_off(self.ring.nodes[2]):
            self.assertEqual(first.call("ACL", "DELUSER", "admin"), 1)
            for words in ("GET", "key"), ("SET", "key", 2), ("PUBLISH", "channel", 1):
                self.assertIn(b"cannot confirm its users", lone.call(*words))
            for words in (
                ("ACL", "SETUSER", "admin", "on"),
                ("ACL", "DELUSER", "admin"),
                ("FUNCTION", "LOAD", library("lone", 1)),
                ("FT.CREATE", "lone", *SCHEMA, "field", "TAG"),
                ("CONFIG", "SET", "maxmemory-samples", 7),
                ("CONFIG", "SET", "read-consistency", "dc_one", "write-consistency", "dc_one"),
            ):
                self.assertTrue(lone.call(*words).startswith(b"CLUSTERDOWN"), words)
            load = "FUNCTION", "LOAD", library("lone", 1)
            self.assertIn(b"CLUSTERDOWN", lone.pipeline([("MULTI",), load, ("EXEC",)])[-1])
            self.assertEqual(lone.must("PING"), b"PONG")
            self.assertIn(b"DOWN", lone.must("RING", "STATUS"))
        self.assertRaises((Closed, ConnectionError), lone.read_reply)
        for node in self.ring.nodes:
            self.assertEqual(self.ring.call(node, "ACL", "USERS"), [b"default"])
            self.assertEqual(self.ring.call(node, "FUNCTION", "LIST"), [])
            self.assertEqual(self.ring.call(node, "FT._LIST"), [])

    def test_a_revocation_reaches_a_command_that_waits(self):
        admin = self.clients[0]
        for node in self.ring.nodes:
            admin.must("ACL", "SETUSER", "worker", "on", "nopass", "~jobs", "+@all")
            with self.ring.client(node) as worker, self.ring.client(node) as observer:
                worker.must("AUTH", "worker", "any")
                worker.send("BLPOP", "jobs", 0)
                self.ring.await_true("it waits", lambda o=observer: blocked_clients(o) == 1)
                admin.pipeline([("ACL", "SETUSER", "worker", "resetkeys"), ("RPUSH", "jobs", 1)])
                self.assertIn(b"NOPERM", worker.read_reply())
            self.assertEqual(admin.must("BLPOP", "jobs", 30), [b"jobs", b"1"])
        admin.must("ACL", "DELUSER", "worker")


class MajorityTest(unittest.TestCase):
    def test_a_ring_with_a_password_survives_the_loss_of_its_largest_rack(self):
        with ClosedRing(nodes=lambda _, rack: 1 if rack else 2, options=()) as ring:
            for node in ring.nodes[:2]:
                ring.kill(node)
            ring.await_normal(ring.nodes[2:])
            last = ring.nodes[-1]
            self.assertEqual(ring.call(last, "ACL", "SETUSER", "user"), b"OK")
            ring.await_true("it serves", lambda: ring.call(last, "SET", "key", 1) == b"OK")

    def test_a_first_password_names_the_nodes_that_have_missed_it(self):
        with ClosedRing(conf="", options=()) as ring:
            ring.await_true("all are ready", lambda: all(map(ring.is_ready, ring.nodes)))
            first, _, away = ring.nodes
            ring.kill(away)
            ring.await_nodes_up(first, 2)
            self.assertEqual(
                ring.call(first, "CONFIG", "SET", "requirepass", "sesame"),
                b"CLUSTERDOWN the change was made, but the nodes that are away still need no "
                b"password: 127.0.0.1:%d" % away.peer,
            )
            self.assertIn(b"NOAUTH", ring.call(ring.nodes[1], "GET", "key"))

    def test_a_ring_of_one_node_makes_one_change_after_another(self):
        with Ring(racks=1, base=()) as ring, ring.client(ring.nodes[0]) as client:
            changes = [("CONFIG", "SET", "maxmemory-samples", count) for count in range(1, 9)]
            self.assertEqual(client.pipeline(changes), [b"OK"] * 8)


class SettingsTest(unittest.TestCase):
    def test_the_later_decision_wins_through_restarts(self):
        with ClosedRing(conf="") as ring:

            def everywhere(name, value):
                def has_it(node):
                    with ring.client(node) as client:
                        return setting(client, name) == value

                ring.await_true([name, value], lambda: all(map(has_it, ring.nodes)))

            def edit(conf):
                for node in ring.nodes:
                    ring.configure(node, conf)

            def restart():
                ring.restart(*ring.nodes)
                ring.await_normal(ring.nodes)

            def command(*words):
                self.assertEqual(ring.call(ring.nodes[1], *words), b"OK")

            command("CONFIG", "SET", "write-consistency", "dc_primary")
            command("CONFIG", "SET", "appendfsync", "no", "maxmemory-samples", 7)
            restart()
            everywhere("write-consistency", b"dc_primary")
            everywhere("appendfsync", b"no")

            # The second edit waits for a restart, and is older than a command by then.
            time.sleep(0.01)
            edit("appendfsync always\nmaxmemory-samples 8\n")
            time.sleep(0.01)
            command("CONFIG", "SET", "maxmemory-samples", 9)
            restart()
            everywhere("appendfsync", b"always")
            everywhere("maxmemory-samples", b"9")

            command("CONFIG", "UNSET", "maxmemory-samples", "write-consistency")
            everywhere("maxmemory-samples", b"8")
            everywhere("write-consistency", b"dc_quorum")
            restart()
            everywhere("maxmemory-samples", b"8")
            everywhere("write-consistency", b"dc_quorum")
            self.assertEqual(
                ring.call(ring.nodes[0], "CONFIG", "UNSET", "maxclients"),
                b"ERR expected a setting that the nodes of a ring share, or a consistency level; "
                b"got 'maxclients'",
            )


if __name__ == "__main__":
    local_ring.main()
