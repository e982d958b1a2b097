#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Ordinary steps and single faults lose no key, no reply and no part of a value."""

import os
import resource
import unittest

import local_ring
from local_ring import DiskRing, Ring
from moved_data import Dyno, Redis, await_true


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
        local began = now()
        while now() - began < 3 do end
        return redis.call('INCR', KEYS[1])"""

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


if __name__ == "__main__":
    local_ring.main()
