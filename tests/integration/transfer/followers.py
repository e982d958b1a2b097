#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A real Redis or Valkey follows a node or a ring by REPLICAOF."""

import os
import unittest
import uuid

import local_ring
import moved_data
from followed_data import RING, Transfers, open_accounts, require_one_instant
from local_ring import Ring
from moved_data import (LIBRARY, Dyno, Redis, RingNode, WritingLoad, all_data, await_link,
                        await_true, fill, require_same)
from tally import heavy


def follow(redis, node):
    """A Redis without TTLs of fields gets a format without them."""
    if not redis.knows("HSETEX"):
        node.must("CONFIG", "SET", "rdb.format", "redis7")
    redis.must("REPLICAOF", "127.0.0.1", node.port)
    await_link(redis)


def await_writes(redis, node):
    mark = uuid.uuid4().hex.encode()
    node.must("SET", "mark", mark)
    await_true(redis.log, lambda: redis.call("GET", "mark") == mark)


def require_copy(redis, node):
    await_writes(redis, node)
    expected = all_data(node)
    if not redis.knows("HSETEX"):
        for name, (typed, at_ms) in expected.items():
            if typed[0] == b"hash":
                expected[name] = (b"hash", (typed[1][0], [-1] * len(typed[1][0]))), at_ms
    require_same(all_data(redis), expected)
    assert "CRITICAL" not in redis.log(), redis.log()


class RawFollower:
    """As a tool that captures changes."""

    def __init__(self, node):
        self.client = node.client()
        self.client.send("PSYNC", "?", -1)
        self.file = self.client.sock.makefile("rb")
        assert self.line().startswith(b"+FULLRESYNC")
        self.file.read(int(self.line()[1:]))

    def line(self):
        while (line := self.file.readline()) == b"\n":
            pass
        return line.strip()

    def command(self):
        words = [self.file.read(int(self.line()[1:]) + 2)[:-2] for _ in range(int(self.line()[1:]))]
        return self.command() if words == [b"PING"] else b" ".join(words).decode()

    def close(self):
        self.file.close()
        self.client.close()


class FollowerTest(unittest.TestCase):
    def setUp(self):
        if moved_data.portable_format() == "redis6":
            self.skipTest("a follower needs Redis 7.0")

    def test_a_node_is_followed_and_a_break_resumes(self):
        with Dyno() as node, Redis() as redis:
            fill(node)
            with WritingLoad(node) as load:
                follow(redis, node)
                load.await_rounds(40)
                redis.must("CLIENT", "KILL", "TYPE", "master")
                await_true(node.info, lambda: node.info()["follower_partial_syncs"] == "1")
                node.must("FLUSHDB")
                node.must("FUNCTION", "LOAD", LIBRARY % ("later", "later", 1))
                load.await_rounds(40)
            require_copy(redis, node)
            self.assertEqual(node.info()["follower_full_syncs"], "1")
            node.must("SWAPDB", 0, 1)
            require_copy(redis, node)

    def test_the_rarer_writes(self):
        script = """
            RPUSH l a b c b a|LINSERT l BEFORE c x|LREM l -1 b|LSET l 1 y|RPOP l 2
            LMOVE l l LEFT RIGHT
            SET s abc EX 900|SET s def KEEPTTL|APPEND s g|SETRANGE s 9 h|SETBIT s 200 0|INCR n
            EXPIRE n 900|INCR n|BITFIELD b SET u8 64 0|SET p v EX 900|SET p w|ZADD z inf a -0.1 b
            XADD x 1 a 1|XADD x 2 a 2|XADD x 3 a 3|XADD x 4 a 4|XGROUP CREATE x g 0|XDEL x 4
            XREADGROUP GROUP g c STREAMS x >|XACK x g 2|XCLAIM x g d 0 3
            XAUTOCLAIM x g e 0 0 COUNT 1
            XGROUP DELCONSUMER x g d|XSETID x 9|XADD x 9-* a 5|XTRIM x MINID 2|XGROUP CREATE x h $
            XGROUP SETID x h 2|XGROUP CREATE y g $ MKSTREAM|XGROUP CREATE y h $|XGROUP DESTROY y g
            SET gone 1 PX 1|SET t 1|PEXPIREAT t 1|HSET h a 1|HINCRBYFLOAT h a 0.5|SADD e 1|SPOP e"""
        with Dyno() as node, Redis() as redis:
            follow(redis, node)
            for line in script.strip().replace("\n", "|").split("|"):
                node.must(*line.split())
            await_true(redis.info, lambda: redis.must("DBSIZE") == node.must("DBSIZE") == 9)
            require_copy(redis, node)

    def test_only_what_has_changed_is_sent(self):
        with Dyno() as node:
            node.must("RPUSH", "long", *range(5000))
            follower = RawFollower(node)
            self.addCleanup(follower.close)
            with node.client() as client:
                client.pipeline([["RPUSH", "long", "x"], ["INCR", "n"], ["MULTI"], ["LPOP", "long"],
                                 ["SADD", "e", "a", "b"], ["EXEC"], ["SET", "s", 1, "PXAT", 2**42]])
            expected = ["SELECT 0", "RPUSH long x", "SET n 1", "MULTI", "LPOP long", "SADD e a b",
                        "EXEC", "SET s 1 PXAT %d" % 2**42]
            self.assertEqual([follower.command() for _ in expected], expected)

    def test_a_slow_follower_is_dropped(self):
        with Dyno("--followers-buffer=1mb") as node:
            self.addCleanup(RawFollower(node).close)

            def is_dropped():
                node.must("SET", "k", os.urandom(1 << 20))
                return "behind by more than followers.buffer" in node.log()

            await_true(node.log, is_dropped)
            self.assertEqual(node.info()["followers"], "0")

    def test_edits_of_sketches_are_repeated_and_merges_are_sent_as_values(self):
        with Dyno("--followers-modules", "send") as node:
            for line in ("CF.ADD f a", "CMS.INITBYDIM c 9 2", "TOPK.RESERVE k 3 200000 3 0.9",
                         "TDIGEST.CREATE t"):
                node.must(*line.split())
            follower = RawFollower(node)
            self.addCleanup(follower.close)
            edits = ["CF.DEL f a", "CMS.INCRBY c a 1", "TOPK.ADD k a", "TDIGEST.ADD t 1"]
            for line in *edits, "CF.DEL f none", "CMS.MERGE c 2 c c":
                node.must(*line.split())
            sent = b""
            while b"RESTORE" not in sent:
                sent += follower.line() + b" "
            words = b" ".join(word for word in sent.split() if word[:1] not in b"*$").decode()
            for line in edits:
                self.assertEqual(words.count(line), 1, words)
            self.assertNotRegex(words, "none|MERGE")

    def test_the_keys_of_modules_are_refused_or_left_out(self):
        with Dyno() as node, Redis() as redis:
            node.must("JSON.SET", "doc", "$", "{}")
            redis.must("SET", "own", 1)
            redis.must("REPLICAOF", "127.0.0.1", node.port)
            await_true(redis.log, lambda: "set followers.modules" in redis.log())
            self.assertEqual(redis.must("KEYS", "*"), [b"own"])
            node.must("CONFIG", "SET", "followers.modules", "omit")
            await_link(redis)
            for words in (["SET", "k", 1], ["RENAME", "doc", "k"], ["BF.ADD", "f", 1],
                          ["BF.ADD", "f", 2], ["JSON.SET", "k", "$.a", 1]):
                node.must(*words)
            await_writes(redis, node)
            self.assertEqual(redis.must("KEYS", "*"), [b"mark"])
            self.assertNotIn("CRITICAL", redis.log())

    @heavy
    def test_a_ring_is_followed_through_a_failover(self):
        with Ring(nodes=2, base=RING) as ring, Redis() as redis:
            node = RingNode(ring.nodes[-1])
            open_accounts(node, ballast=0)
            with Transfers(node.port, ring.nodes[2].port) as transfers, WritingLoad(node) as load:
                follow(redis, node)
                for _ in range(30):
                    transfers.await_more(2)
                    require_one_instant(redis)
                ring.kill(ring.nodes[0])
                load.await_rounds(10)
            require_copy(redis, node)
            require_one_instant(redis)

    @heavy
    def test_writes_that_come_by_a_merge(self):
        with Ring() as ring, Redis() as redis:
            node = RingNode(ring.nodes[0])
            follow(redis, node)
            for seed, writer in enumerate(ring.nodes):
                fill(RingNode(writer), 300, seed=seed)
                ring.await_settled()
            require_copy(redis, node)


if __name__ == "__main__":
    local_ring.main()
