#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""ring.key_groups keeps families of keys on one owner, and all nodes and disks agree on it."""

import subprocess
import time
import unittest

import local_ring
from local_ring import DiskRing, Ring
from resp_client import info
from tally import ALLOWANCE, PATIENCE, heavy
from waits import Waits

GROUPS = "--ring-key-groups=bull:*:,rq:"
# Like a job queue's script, it builds the name of a key that it has not declared.
ADD_JOB = """
local id = redis.call('INCR', KEYS[1])
redis.call('HSET', ARGV[1] .. id, 'state', 'waiting')
redis.call('RPUSH', KEYS[2], id)
return id
"""


class KeyGroupsTest(unittest.TestCase):
    def test_scripts_and_transactions_stay_inside_a_group(self):
        levels = ["--ring-read-consistency=dc_quorum", "--ring-write-consistency=dc_quorum"]
        with Ring(nodes=2, options=[GROUPS] + levels) as ring:
            first = ring.nodes[0]
            prefixes = ["bull:queue%d:" % number for number in range(12)]
            for prefix in prefixes:
                words = "EVAL", ADD_JOB, 2, prefix + "id", prefix + "wait", prefix
                ids = [ring.call(node, *words) for node in ring.nodes]
                self.assertEqual(ids, [1, 2, 3, 4, 5, 6])
                self.assertEqual(ring.call(first, "HGET", prefix + "6", "state"), b"waiting")
                self.assertEqual(ring.call(first, "RPOPLPUSH", prefix + "wait", prefix + "a"), b"6")
            self.assertEqual(len({ring.holders(each + "id")[0].port for each in prefixes}), 2)
            with ring.client(first) as client:
                writes = [("SET", "rq:job:%d" % number, number) for number in range(20)]
                replies = client.pipeline([("MULTI",)] + writes + [("EXEC",)])
                self.assertEqual(replies[-1], [b"OK"] * 20)
                self.assertEqual(len(client.must("KEYS", "rq:*")), 20)
                self.assertIn(b"key group rq:\n", client.must("RING", "OWNERS", "rq:job:1"))
                self.assertNotIn(b"key group", client.must("RING", "OWNERS", "rq:{a}"))

    def test_other_groups_are_refused_by_the_disk_and_by_the_ring(self):
        durable = ["--storage-mode=durable"]
        with DiskRing(racks=2, options=durable + [GROUPS]) as ring:
            other, node = ring.nodes
            ring.kill(node)
            ring.await_true("the death", lambda: ring.ring_info(other)["ring_nodes_up"] == "1")
            ring.options = durable + ["--ring-key-groups=rq:"]
            ring.start(node)
            self.assertEqual(node.process.wait(PATIENCE), 1)
            self.assertIn("key groups bull:*: rq:", ring.log(node))
            ring.empty(node)
            ring.start(node)
            ring.await_true("a refusal", lambda: "or other key_groups" in ring.log(other))
            self.assertEqual(ring.ring_info(other)["ring_nodes_up"], "1")

    def test_mistakes_say_what_is_expected(self):
        for flags, expected in [
            (["--ring-key-groups=bull:*"], "'bull:*': expected another character after each *"),
            (["--ring-key-groups={a}"], "'{a}': expected no braces"),
            ([GROUPS, "--ring-hash=murmur"], "expected none with ring.redis_cluster or"),
        ]:
            words = local_ring.SERVER + ["--check-config"] + flags
            done = subprocess.run(words, capture_output=True, text=True, check=False)
            self.assertEqual(done.returncode, 2)
            self.assertIn("ring.key_groups: " + expected, done.stderr)


class LargeGroupTest(unittest.TestCase):
    """Two racks of one node. The first has a client of the group, which must not wait."""

    def serve_until(self, what, judge):
        end = time.monotonic() + 5 * PATIENCE
        while not judge():
            self.assertLess(time.monotonic(), end, what)
            for _ in range(10):
                with self.waits.measure():
                    replies = self.client.pipeline([("PING",), ("GET", "rq:stays")])
                self.assertEqual(replies, [b"PONG", b"here"])
                time.sleep(0.005)
        print("%s: the longest wait was %.0f ms" % (what, 1000 * self.waits.longest))
        self.waits.require_under(0.25 * ALLOWANCE, "a request while " + what)
        self.waits.longest = 0

    def write(self, first, end, *options):
        script = "for n = ARGV[1], ARGV[2] - 1 do"
        script += " redis.call('SET', 'rq:job:' .. n, n, unpack(ARGV, 3)) end"
        for n in range(first, end, 500):
            self.client.must("EVAL", script, 1, "rq:stays", n, min(n + 500, end), *options)

    def repair_and_expire(self, count):
        with Ring(racks=2, options=[GROUPS, "--ring-hint-limit=1mb"]) as ring:
            first, second = ring.nodes
            self.client = self.enterContext(ring.client(first))
            self.waits = Waits(first.process.pid)

            def has(node, keys):
                """By its own counts, which need no lock."""
                with ring.client(node) as client:
                    return info(client).get("db0", "").startswith("keys=%d," % keys)

            self.client.must("SET", "rq:stays", "here")
            self.write(0, count)
            ring.await_settled()
            ring.kill(second)
            ring.start(second)
            ring.await_true("it listens", lambda: ring.ring_info(second))
            self.serve_until("an empty node is filled", lambda: has(second, count + 1))
            ring.await_normal(ring.nodes)
            self.assertEqual(ring.figure(second, "ring_repair_keys"), count + 1)

            # More than its hints can hold, so that both nodes compare their keys.
            ring.pause(second)
            ring.await_nodes_up(first, 1)
            large = [("SET", "rq:job:8", "x" * 10_000)] * 600
            self.client.pipeline(large)
            self.write(count, count + 2000)
            self.client.must("DEL", "rq:job:7")
            self.client.pipeline(large)
            ring.resume(second)
            self.serve_until("a node is repaired", lambda: has(second, count + 2000))
            ring.await_settled()
            self.assertIsNone(ring.call(second, "GET", "rq:job:7"))
            self.assertEqual(ring.call(second, "GET", "rq:job:%d" % count), b"%d" % count)
            self.assertIn(ring.figure(second, "ring_repair_keys") - count, range(2000, 5000))

            self.write(0, count + 2000, "PX", 3000)
            self.serve_until("keys expire", lambda: has(first, 1) and has(second, 1))

    def test_a_group_that_takes_several_steps(self):
        self.repair_and_expire(20_000)

    @heavy
    def test_a_million_keys(self):
        self.repair_and_expire(1_000_000)


if __name__ == "__main__":
    local_ring.main()
