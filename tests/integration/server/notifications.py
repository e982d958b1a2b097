#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Keyspace notifications: for each command the same as from redis-server, and those of keys that
expire or are evicted.

The commands are in notifications.txt, one per line, in groups that begin without keys.  `@2&` runs
one on a second connection, where it waits, and `@2 <` reads its reply.
"""

import os
import shlex
import shutil
import unittest

import local_ring
import resp_client
from held_link import HeldLink
from local_ring import SERVER, Ring
from server_process import ServerProcess
from tally import until

COMMANDS = os.path.join(os.path.dirname(os.path.abspath(__file__)), "notifications.txt")
SETTING = "notify-keyspace-events"


class Listener:
    """Hears the events of a server or node."""

    def __init__(self, test, source, *node):
        self.client = source.client(*node)
        self.subscriber = source.client(*node)
        test.addCleanup(self.client.close)
        test.addCleanup(self.subscriber.close)
        self.subscriber.must("PSUBSCRIBE", "__key*__:*")
        self.subscriber.must("SUBSCRIBE", "end")

    def next(self):
        return b" ".join(self.subscriber.read()[2:]).decode()

    def all(self):
        """Those of commands that were answered, since the last call."""
        self.client.must("PUBLISH", "end", "")
        return list(iter(self.next, ""))


def words_of(line):
    return [word.encode().decode("unicode_escape").encode("latin-1") for word in shlex.split(line)]


def play(test, server, lines):
    """The lines, each with its events below it."""
    listener = Listener(test, server)
    with server.client() as client, server.client() as second:
        shown = []
        for line in lines:
            if line == "@2 <":
                second.read()
            elif line.startswith("@2& "):
                second.send(*words_of(line[4:]))
                until(lambda: resp_client.blocked_clients(client) == 1, line)
            else:
                client.call(*words_of(line))
            shown.append(line)
            shown += ["  " + event for event in listener.all()]
        client.must("FLUSHALL")
    return shown


class NotificationsTest(unittest.TestCase):
    maxDiff = None

    def start(self, command=None, **options):
        options = {name.replace("_", "-"): value for name, value in options.items()}
        server = ServerProcess(command or SERVER[0], options)
        server.start()
        self.addCleanup(server.stop)
        return server

    @unittest.skipUnless(shutil.which("redis-server"), "there is no redis-server to compare with")
    def test_commands(self):
        options = {"notify_keyspace_events": "KEAnm"}
        servers = [self.start(**options), self.start("redis-server", **options)]
        with open(COMMANDS, encoding="utf-8") as file:
            groups = file.read().split("\n\n")[1:]
        for group in groups:
            title, *lines = group.splitlines()
            with self.subTest(title):
                got, expected = (play(self, server, lines) for server in servers)
                self.assertEqual(got, expected)

    def test_setting(self):
        with self.start().client() as client:
            for given, shown in (("KEA", "AKE"), ("Exg", "gxE"), ("mKK$", "$Km"), ("", "")):
                client.must("CONFIG", "SET", SETTING, given)
                self.assertEqual(client.must("CONFIG", "GET", SETTING)[1], shown.encode())
            self.assertEqual(
                client.call("CONFIG", "SET", SETTING, "KEQ"),
                b"ERR CONFIG SET failed (possibly related to argument 'notify-keyspace-events') - "
                b"Invalid event class character. Use 'Ag$lshzxeKEtmdnab'.",
            )

    def test_classes(self):
        """Only what was asked for, and nothing without a channel."""
        server = self.start(notify_keyspace_events="El")
        listener = Listener(self, server)
        client = listener.client
        client.must("RPUSH", "l", "x")
        client.must("SET", "k", "x")
        client.must("LPOP", "l")
        self.assertEqual(listener.all(), ["__keyevent@0__:rpush l", "__keyevent@0__:lpop l"])
        client.must("CONFIG", "SET", SETTING, "Kg")
        client.must("DEL", "k")
        self.assertEqual(listener.all(), ["__keyspace@0__:k del"])
        client.must("CONFIG", "SET", SETTING, "A")
        client.must("SET", "k", "x")
        self.assertEqual(listener.all(), [])

    def test_expired(self):
        """Keys that nobody asks for are told, too."""
        server = self.start(notify_keyspace_events="Ex")
        listener = Listener(self, server)
        names = ["k%d" % i for i in range(100)]
        for name in names:
            listener.client.must("SET", name, "x", "PX", 20)
        heard = sorted(listener.next() for _ in names)
        self.assertEqual(heard, sorted("__keyevent@0__:expired " + name for name in names))

    def test_expired_fields(self):
        listener = Listener(self, self.start(notify_keyspace_events="EA"))
        listener.client.must("HSET", "h", "field", "x")
        listener.client.must("HPEXPIRE", "h", 20, "FIELDS", 1, "field")
        for event in ("hset", "hexpire", "hexpired", "del"):
            self.assertEqual(listener.next(), "__keyevent@0__:%s h" % event)

    def test_a_deadline_in_the_past_removes_a_field(self):
        listener = Listener(self, self.start(notify_keyspace_events="EA"))
        listener.client.must("HSET", "h", "field", "x")
        listener.client.must("HEXPIRE", "h", 0, "FIELDS", 1, "field")
        for event in ("hset", "hdel", "del"):
            self.assertEqual(listener.next(), "__keyevent@0__:%s h" % event)

    def test_evicted(self):
        server = self.start(
            notify_keyspace_events="Ee",
            memory_maxmemory_policy="allkeys-random",
            memory_maxmemory="64mb",
        )
        listener = Listener(self, server)
        client = listener.client
        client.pipeline([("SET", "k%d" % i, "x" * 10000) for i in range(10000)])
        events = listener.all()
        self.assertTrue(events)
        self.assertEqual(len(set(events)), len(events))
        gone = [event.removeprefix("__keyevent@0__:evicted ") for event in events]
        self.assertEqual(client.must("EXISTS", *gone), 0)

    def test_a_lower_limit_evicts_without_a_further_command(self):
        server = self.start(notify_keyspace_events="Ee", memory_maxmemory_policy="allkeys-lru")
        listener = Listener(self, server)
        listener.client.must("SET", "k", "v")
        listener.client.must("CONFIG", "SET", "maxmemory", 1)
        self.assertEqual(listener.next(), "__keyevent@0__:evicted k")

    def test_only_a_change_is_a_use_under_lrm(self):
        server = self.start(memory_maxmemory_policy="allkeys-lrm")
        client = Listener(self, server).client
        client.must("RPUSH", "model", "x")
        for key in "read", "changed":
            client.must("RESTORE", key, 0, client.must("DUMP", "model"), "IDLETIME", 1000)
        client.pipeline([["LLEN", "read"], ["TOUCH", "read"], ["LREM", "read", 0, "y"]])
        client.must("RPUSH", "changed", "y")
        self.assertGreaterEqual(client.must("OBJECT", "IDLETIME", "read"), 1000)
        self.assertLess(client.must("OBJECT", "IDLETIME", "changed"), 1000)

    def test_nothing_is_removed_during_a_pause(self):
        server = self.start(notify_keyspace_events="Exeh", memory_maxmemory_policy="allkeys-lru")
        listener = Listener(self, server)
        client = listener.client
        client.must("HSET", "h", "f", "x", "g", "x")
        client.pipeline([["MULTI"], ["SET", "k", "v", "PX", 20],
                         ["HPEXPIRE", "h", 20, "FIELDS", 1, "f"],
                         ["CLIENT", "PAUSE", 600_000, "WRITE"], ["EXEC"]])
        client.must("CONFIG", "SET", "maxmemory", 1)
        until(lambda: client.must("GET", "k") is None, "it counts as gone")
        self.assertEqual(client.must("MGET", "k", "k"), [None, None])
        self.assertEqual(client.must("HTTL", "h", "FIELDS", 1, "f"), [-2])
        stats = resp_client.info(client, "stats")
        for name in "expired_keys", "expired_hash_fields", "evicted_keys":
            self.assertEqual(stats[name], "0", name)
        self.assertEqual(client.must("DBSIZE"), 2)
        client.must("CONFIG", "SET", "maxmemory", 0)
        client.must("CLIENT", "UNPAUSE")
        told = {listener.next().partition(":")[2] for _ in range(4)}
        self.assertEqual(told, {"hset h", "hexpire h", "expired k", "hexpired h"})

    def test_ring(self):
        """A node tells what it does itself; what expires is told wherever it was."""
        with Ring(racks=2, options=["--notify-keyspace-events=KA"]) as ring:
            own, other = (Listener(self, ring, node) for node in ring.nodes)
            own.client.must("SET", "k", "x", "PX", 300)
            for event in ("set", "expire", "expired"):
                self.assertEqual(own.next(), "__keyspace@0__:k " + event)
            self.assertEqual(other.next(), "__keyspace@0__:k expired")  # It heard nothing before.

    def test_ring_late_deadline(self):
        """A key or field is told to expire even if a write of another rack finds it due."""
        flags = ["--notify-keyspace-events=Kxh"]
        with Ring(racks=2, options=flags, route=lambda _, node: HeldLink(node.peer)) as ring:
            own, other = (Listener(self, ring, node) for node in ring.nodes)
            own.client.must("SET", "k", "x")
            own.client.must("HSET", "h", "f", "x", "g", "x")
            ring.await_settled()
            for link in ring.links.values():
                link.hold()
            own.client.must("PEXPIRE", "k", 50)
            own.client.must("HPEXPIRE", "h", 50, "FIELDS", 1, "f")
            until(lambda: own.client.must("HLEN", "h") == 1, "the field has expired")
            for link in ring.links.values():
                link.release()
            told = {other.next(), other.next()}
            self.assertEqual(told, {"__keyspace@0__:k expired", "__keyspace@0__:h hexpired"})


if __name__ == "__main__":
    local_ring.main()
