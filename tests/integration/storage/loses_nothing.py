#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Ordinary steps and single faults lose no key, no reply and no part of a value."""

import unittest

import local_ring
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


if __name__ == "__main__":
    local_ring.main()
