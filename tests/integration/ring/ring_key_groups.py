#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""ring.key_groups keeps families of keys on one owner, and all nodes and disks agree on it."""

import subprocess
import unittest

import local_ring
from local_ring import DiskRing, Ring
from tally import PATIENCE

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


if __name__ == "__main__":
    local_ring.main()
