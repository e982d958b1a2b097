#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Ordinary steps and single faults lose no key, no reply and no part of a value."""

import glob
import os
import resource
import struct
import tempfile
import threading
import time
import unittest

import local_ring
from backups import FolderTest
from followed_data import await_backup, must_restore
from followers import await_writes, follow
from live_import import RING, follow as import_from
from local_ring import DiskRing, Ring
from moved_data import (Dyno, PlainDyno, Redis, RingNode, await_offset, await_true, download,
                        import_file)
from ring_clock import CLOCK, HOUR
from slow_disk import preloaded
from tally import PATIENCE


class EvictionTest(unittest.TestCase):
    def test_a_waiting_consumer_is_told_when_its_stream_is_evicted(self):
        for kind in Redis, Dyno:
            with self.subTest(kind.__name__), kind() as node, node.client() as consumer:
                node.must("XGROUP", "CREATE", "s", "g", "$", "MKSTREAM")
                consumer.send("XREADGROUP", "GROUP", "g", "ann", "BLOCK", 5000, "STREAMS", "s", ">")
                await_true("it waits", lambda: node.info()["blocked_clients"] == "1")
                node.must("CONFIG", "SET", "maxmemory-policy", "allkeys-random", "maxmemory", 1)
                await_true("it is evicted", lambda: node.must("EXISTS", "s") == 0)
                self.assertRegex(consumer.read() or b"", b"^(NOGROUP|UNBLOCKED)")


class ReplyTest(unittest.TestCase):
    SLOW = """
        local function now() local time = redis.call('TIME') return time[1] + time[2] / 1e6 end
        local began, count = now(), redis.call('INCR', KEYS[1])
        while now() - began < 3 do end
        return count"""

    def test_a_slow_script_is_waited_for_while_its_node_lives(self):
        with Ring(options=["--ring-timeout=1s"], base=[]) as ring:
            leader, near, _ = ring.nodes
            ring.await_leader(leader, "n")
            self.assertEqual(ring.call(near, "EVAL", self.SLOW, 1, "n"), 1)
            with ring.client(near) as client:
                client.send("EVAL", self.SLOW, 1, "n")
                ring.await_true("it runs", lambda: ring.figure(leader, "ring_long_commands"))
                ring.pause(leader, ring.nodes[2])
                self.assertRegex(client.read(), b"^UNKNOWN")

    def test_a_leader_with_a_full_disk_answers_its_own_client(self):
        with DiskRing(options=["--storage-mode=durable"], base=[]) as ring:
            leader, near, _ = ring.nodes
            ring.await_leader(leader, "k")
            with ring.client(leader) as client:
                client.must("SET", "k", os.urandom(100_000))
                resource.prlimit(leader.process.pid, resource.RLIMIT_FSIZE, (50_000, 50_000))
                reply = client.call("SET", "k", "new")
                self.assertRegex(reply, b"^(OK|UNKNOWN|TRYAGAIN)")
                if reply == b"OK":
                    ring.kill(leader)
                    self.assertEqual(ring.call(near, "GET", "k"), b"new")


class ClockTest(unittest.TestCase):
    def setUp(self):
        folder = self.enterContext(tempfile.TemporaryDirectory(prefix="dyno-clock-"))
        self.enterContext(preloaded(CLOCK, folder))
        self.clock = os.path.join(folder, "clock")
        self.set_clock(2 * HOUR)
        self.node = PlainDyno()
        words = ["env", "CLOCK_FILE=" + self.clock, *self.node.words()]
        self.node.words = lambda: words
        self.enterContext(self.node).must("SET", "old", 1)

    def set_clock(self, seconds):
        with open(os.open(self.clock, os.O_RDWR | os.O_CREAT), "r+b") as file:
            file.write(struct.pack("qq", seconds, 0))

    def restart(self, seconds):
        self.node.kill()
        self.set_clock(seconds)
        self.node.start()

    def check_deadlines(self):
        """Of keys that are written now, under stamps of two hours later."""
        node, now = self.node, int(time.time())
        node.must("SET", "string", 1, "EXAT", now + HOUR)
        node.must("SET", "late", 1, "EXAT", now + 3 * HOUR)
        node.must("RPUSH", "list", 1)
        node.must("EXPIREAT", "list", now + HOUR // 2)
        node.must("RPUSH", "list", 2)
        node.must("HSETEX", "hash", "EXAT", now + HOUR, "FIELDS", 1, "brief", 1)
        node.must("HINCRBY", "hash", "brief", 1)
        node.must("HSET", "hash", "lasting", 1)
        for _ in range(2):
            self.assertEqual(node.must("EXPIRETIME", "string"), now + HOUR)
            self.assertEqual(node.must("LLEN", "list"), 2)
            self.assertEqual(node.must("HGET", "hash", "brief"), b"2")
            self.assertLess(node.must("OBJECT", "IDLETIME", "late"), HOUR)
            self.restart(0)
        self.assertRegex(node.call("RING", "CREATE", "127.0.0.1:1"), b"^ERR .*clock was ahead")
        self.set_clock(HOUR * 3 // 4)
        await_true("the list expires", lambda: node.must("DBSIZE") == 4)
        node.must("RPUSH", "list", "anew")
        self.restart(HOUR * 5 // 2)
        await_true("it is sound again", lambda: "has caught up with the data" in node.log())
        self.restart(HOUR * 5 // 2)
        self.assertEqual(sorted(node.must("KEYS", "*")), [b"hash", b"late", b"list", b"old"])
        self.assertEqual(node.must("LRANGE", "list", 0, -1), [b"anew"])
        self.assertEqual(node.must("TTL", "list"), -1)
        self.assertEqual(node.must("HGETALL", "hash"), [b"lasting", b"1"])

    def test_deadlines_follow_a_clock_that_is_corrected(self):
        self.set_clock(0)
        await_true("it notices", lambda: "the clock was ahead" in self.node.log())
        self.check_deadlines()

    def test_also_before_a_restart(self):
        self.restart(0)
        self.check_deadlines()


class ImportTest(unittest.TestCase):
    def test_keys_expire_after_the_importing_node_is_lost(self):
        with Redis("--enable-debug-command", "yes") as redis, Ring(options=RING, base=[]) as ring:
            other, _, importer = map(RingNode, ring.nodes)
            redis.must("SET", "lasting", 1, "EX", 900)
            import_from(importer, redis.port)
            redis.must("DEBUG", "SET-ACTIVE-EXPIRE", 0)
            redis.must("SET", "brief", 1, "PX", 100)
            await_offset(importer, redis)
            await_true("its time has come", lambda: other.must("PTTL", "brief") == 0)
            self.assertEqual(other.must("REPLICAOF", "NO", "ONE"), b"OK")
            self.assertEqual(other.must("EXISTS", "brief"), 1)
            ring.kill(ring.nodes[2])
            ring.await_nodes_up(ring.nodes[0], 2)
            self.assertEqual(other.must("REPLICAOF", "NO", "ONE"), b"OK")
            self.assertEqual(other.must("KEYS", "*"), [b"lasting"])
            self.assertEqual(*(each.must("PEXPIRETIME", "lasting") for each in (other, redis)))

    def require_whole_transactions(self, node, reader, size, count):
        keys = ["k%d" % number for number in range(size)]

        def in_one_step(*verb):
            commands = [[*verb, key] for key in keys]
            return [["MULTI"], *commands[:-1], ["SELECT", 1], commands[-1], ["SELECT", 0],
                    ["EXEC"]]

        with Redis() as redis, redis.client() as writer, reader.client() as client:
            import_from(node, redis.port)
            # So that the reader is busy while the writes arrive.
            writing = threading.Thread(target=writer.pipeline, args=[in_one_step("INCR") * count])
            writing.start()

            def has_all():
                seen = set(client.pipeline(in_one_step("GET"))[-1]) - {b"OK"}
                self.assertEqual(len(seen), 1, seen)
                return seen == {b"%d" % count}

            deadline = time.monotonic() + PATIENCE
            while not has_all():
                self.assertLess(time.monotonic(), deadline, node.info())
            writing.join()

    def test_a_ring_applies_a_transaction_of_the_source_at_once(self):
        with Ring(nodes=2, options=RING, base=[]) as ring:
            self.require_whole_transactions(*map(RingNode, ring.nodes[::3]), size=8, count=200)

    def test_so_does_a_single_node_with_one_on_two_databases(self):
        with Dyno() as node:
            self.require_whole_transactions(node, node, size=500, count=100)


class BackupTest(FolderTest):
    def test_streams_keep_their_producers_and_released_entries(self):
        def write(key):
            node.must("XGROUP", "CREATE", key, "g", 0, "MKSTREAM")
            node.must("XCFGSET", key, "IDMP-DURATION", 900)
            first = node.must("XADD", key, "IDMP", "p", "m", "*", "f", 1)
            node.must("XREADGROUP", "GROUP", "g", "ann", "STREAMS", key, ">")
            node.must("XNACK", key, "g", "FAIL", "IDS", 1, first)
            return first

        def require_same_streams(server):
            for key, first in firsts.items():
                for words in ("XINFO", "STREAM", key), ("XPENDING", key, "g", "-", "+", 9):
                    self.assertEqual(server.must(*words), node.must(*words))
                self.assertEqual(server.must("XADD", key, "IDMP", "p", "m", "*", "f", 1), first)

        with Dyno(self.setting) as node, Dyno() as restored, Dyno() as imported, Redis() as redis:
            follow(redis, node)
            await_backup(node)
            firsts = {"by commands": write("by commands"), "by value": write("renamed")}
            node.must("RENAME", "renamed", "by value")
            must_restore(self.backups, await_backup(node), restored)
            require_same_streams(restored)
            path = os.path.join(self.folder, "file.rdb")
            node.must("CONFIG", "SET", "rdb.format", "auto")
            self.assertEqual(download(node, path).returncode, 0)
            self.assertEqual(import_file(imported, path).returncode, 0)
            require_same_streams(imported)
            await_writes(redis, node)
            self.assertEqual([redis.must("XPENDING", key, "g")[0] for key in firsts], [1, 1])
            self.assertNotIn("CRITICAL", redis.log())

    def test_a_top_k_is_restored_as_it_was_at_a_bounded_cost(self):
        def require_restored():
            with Dyno() as restored:
                must_restore(self.backups, await_backup(node), restored)
                self.assertEqual(restored.must("DUMP", "top"), node.must("DUMP", "top"))

        with Dyno(self.setting) as node, node.client() as client:
            await_backup(node)
            node.must("TOPK.RESERVE", "top", 10)
            for count in 200, 20_000:
                client.pipeline([["TOPK.ADD", "top", number % 97] for number in range(count)])
                await_backup(node)
                require_restored()
            used = sum(map(os.path.getsize, glob.glob(self.backups + "/*/*")))
            self.assertLess(used, 20_000 * len(node.must("DUMP", "top")) / 3)


if __name__ == "__main__":
    local_ring.main()
