#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A ring as a cache: more small values than fit into memory, so the least used are evicted.

An eviction leaves a tombstone until all nodes know of it.  Tombstones must not displace the values.
"""

import os
import time
import unittest

import local_ring
import resp_client
from local_ring import DiskRing, Ring
from ring_spill import ColdRing
from tally import heavy

MEMORY = 24 << 20
LRU = ["--memory-maxmemory=%d" % MEMORY, "--memory-maxmemory-policy=allkeys-lru"]
VALUE = b"x" * 32
BATCH = 2000
# What a key takes at most, with its share of what the process takes without any.
KEY_BYTES = 240


class CacheTest(unittest.TestCase):
    def fill(self, client, first, count, *options):
        for start in range(first, first + count, 200):
            calls = [("SET", key, b"v" * 1000, *options) for key in range(start, start + 200)]
            self.assertEqual(set(client.pipeline(calls)), {b"OK"})

    @heavy
    def test_small_values_stay(self):
        with Ring(options=LRU) as ring:
            with ring.client(ring.nodes[0]) as client:
                for start in range(0, 5 * MEMORY // KEY_BYTES, BATCH):
                    requests = [("SET", "key:%d" % i, VALUE) for i in range(start, start + BATCH)]
                    replies = client.pipeline(requests)
                    self.assertEqual(replies, [b"OK"] * BATCH)
                    if start > MEMORY // 50:
                        self.assertGreater(client.must("DBSIZE"), MEMORY // KEY_BYTES)
                self.assertEqual(client.must("GET", "key:%d" % (start + BATCH - 1)), VALUE)
                self.assertGreater(int(resp_client.info(client, "stats")["evicted_keys"]), 0)
            ring.await_settled()

            def keys(node):
                with ring.client(node) as client:
                    return client.must("DBSIZE")

            ring.await_true("all hold the same", lambda: len(set(map(keys, ring.nodes))) == 1)

    def test_writes_for_absent_nodes_displace_nothing(self):
        with Ring(racks=2, nodes=lambda _, rack: 1 + 3 * rack, options=LRU) as ring:
            for node in ring.nodes[1:]:
                ring.kill(node)
            with ring.client(ring.nodes[0]) as client:
                for _ in range(12):
                    client.pipeline([("SET", i, "v" * 1000) for i in range(4000)], 100)
                    time.sleep(0.15)
                self.assertEqual(client.must("DBSIZE"), 4000)

    @heavy
    def test_counters_are_evicted_a_few_at_a_time(self):
        for command in ("INCR",), ("HINCRBY", "f", 1):
            with Ring(racks=2, options=LRU) as ring, ring.client(ring.nodes[0]) as client:
                start = most = 0
                while int(resp_client.info(client, "stats")["evicted_keys"]) < 10 * BATCH:
                    keys = ["%0100d" % i for i in range(start, start + BATCH)]
                    replies = client.pipeline([(command[0], key, *command[1:]) for key in keys])
                    self.assertEqual(replies, [1] * BATCH)
                    most = max(most, client.must("DBSIZE"))
                    start += BATCH
                self.assertGreater(client.must("DBSIZE"), most * 0.8)

    def test_a_replica_with_less_memory_keeps_to_it(self):
        with Ring(racks=2, options=["--memory-maxmemory-policy=allkeys-lru"]) as ring:
            with ring.client(ring.nodes[0]) as client, ring.client(ring.nodes[1]) as small:
                small.must("CONFIG", "SET", "maxmemory", MEMORY)
                for start in range(0, 15000, 250):
                    client.pipeline([("SET", i, b"v" * 4000) for i in range(start, start + 250)])
                most = 1.1 * MEMORY // 4000  # It tolerates a tenth more.
                ring.await_true("it evicts", lambda: client.must("DBSIZE") < most)

    def test_a_replica_that_catches_up_evicts_nothing_that_was_made_persistent(self):
        options = ["--memory-maxmemory=%d" % MEMORY, "--memory-maxmemory-policy=volatile-lru"]
        orders = ["order%d" % i for i in range(1000)]
        with Ring(racks=2, options=options) as ring, ring.client(ring.nodes[0]) as client:
            client.pipeline([("SET", key, "v", "EX", 3600) for key in orders])
            self.fill(client, 0, 14000, "EX", 3600)
            ring.await_settled()
            # The paused node will not learn of the room that the other one has.
            client.must("CONFIG", "SET", "maxmemory", 2 * MEMORY)
            ring.pause(ring.nodes[1])
            self.fill(client, 14000, 14000, "EX", 3600)
            time.sleep(1.1)
            self.assertEqual(client.pipeline([("PERSIST", key) for key in orders]), [1] * 1000)
            ring.resume(ring.nodes[1])
            ring.await_true("it evicts", lambda: ring.figure(ring.nodes[1], "evicted_keys") > 0)
            ring.await_normal(ring.nodes)
            ring.await_settled()
            self.assertEqual(client.must("EXISTS", *orders), len(orders))

    @heavy
    def test_counters_that_expire_are_not_taken_for_a_backlog(self):
        with Ring(options=LRU) as ring, ring.client(ring.nodes[0]) as client:
            client.pipeline([("INCR", "counter"), ("PEXPIRE", "counter", 100)])
            # Its expiry is made final some seconds later, by a write with old stamps.
            for step in range(100):
                self.fill(client, step * 1000, 1000)
                self.assertEqual(client.must("WAIT", 2, 0), 2)
                memory = resp_client.info(client, "memory")
                counted = int(memory["used_memory"]) - int(memory["mem_not_counted_for_evict"])
                self.assertLess(counted, MEMORY * 1.25)
                time.sleep(0.08)

    def test_requests_that_wait_for_a_stopped_node_displace_few_keys(self):
        with Ring(racks=2, nodes=2, options=LRU) as ring:
            node, stopped = ring.nodes[:2]
            client = self.enterContext(ring.client(node))
            self.fill(client, 0, 50_000)
            before = int(resp_client.info(client, "stats")["evicted_keys"])
            ring.pause(stopped)
            waiting = [self.enterContext(ring.client(node)) for _ in range(30)]
            for each, key in zip(waiting, ring.keys_of(stopped, len(waiting))):
                each.send("SET", key, b"v" * 500_000)
            for _ in range(50):
                client.pipeline([("PING",)] * 100)
                time.sleep(0.01)
            evicted = int(resp_client.info(client, "stats")["evicted_keys"]) - before
            self.assertLess(evicted * 1000, MEMORY / 4)

    @heavy
    def test_buffers_that_a_node_had_before_its_standby_displace_nothing(self):
        options = ["--memory-maxmemory=%d" % (3 * MEMORY), "--storage-mode=durable"]
        with DiskRing(options=options) as ring:
            other, client = (self.enterContext(ring.client(node)) for node in ring.nodes[:2])
            with ring.client(ring.nodes[1]) as slow:
                slow.send_raw(resp_client.encode(["SET", "k", b"v" * (2 * MEMORY)])[:-10])
                time.sleep(7)  # Until they count.
                ring.set_state(ring.nodes[1], "standby")
            time.sleep(0.5)
            # Slowly: the buffers of a burst would take the room that is to be shown.
            for first in range(0, 36_000, 1000):
                self.fill(other, first, 1000)
                time.sleep(0.1)
            ring.await_settled()
            time.sleep(0.5)
            self.assertEqual(resp_client.info(client)["storage_cold_keys"], "0")

    def test_tombstones_make_no_room_where_nothing_is_evicted(self):
        with Ring(racks=2, options=["--memory-maxmemory=%d" % MEMORY]) as ring:
            client = self.enterContext(ring.client(ring.nodes[0]))
            members = ["member%d" % i for i in range(20_000)]
            for key in range(9):
                client.pipeline([("SADD", key, "x", *members), ("SREM", key, *members)])
                client.must("WAIT", 1, 0)
            time.sleep(0.3)
            taken = 0
            while client.call("SET", "k%d" % taken, b"v" * 100_000) == b"OK":
                taken += 100_000
                client.must("WAIT", 1, 0)
            self.assertLess(taken, MEMORY * 1.1)

    def test_evictions_do_not_fail_quorum_writes_while_a_node_is_down(self):
        """The other origin has just reserved the slots of many keys that are evicted."""
        options = ["--memory-maxmemory=%d" % MEMORY, "--memory-maxmemory-policy=allkeys-random"]
        with Ring(options=options) as ring, ring.client(ring.nodes[0]) as client:
            self.fill(client, 0, 25000)
            ring.await_settled()
            ring.kill(ring.nodes[2])
            time.sleep(2)
            client.must("CLIENT", "CONSISTENCY", "WRITE", "DC_QUORUM")
            self.fill(client, 25000, 40000)

    def test_the_log_for_a_node_that_is_down_displaces_nothing(self):
        keys = 13000
        with Ring(options=LRU, base=()) as ring, ring.client(ring.nodes[0]) as client:
            ring.await_true("all are ready", lambda: all(map(ring.is_ready, ring.nodes)))
            ring.kill(ring.nodes[2])
            while ring.figure(ring.nodes[0], "ring_log_bytes") < 2 * MEMORY:
                self.fill(client, 0, keys)
            # Memory besides the data set counts once it has lasted for five seconds.
            for _ in range(35):
                self.fill(client, 0, 200)
                time.sleep(0.2)
            self.assertEqual(client.must("DBSIZE"), keys)

    def test_a_durable_replica_that_may_evict_nothing_moves_values(self):
        with ColdRing("durable", ["--memory-maxmemory-policy=volatile-lru"], racks=2) as ring:
            with ring.client(ring.nodes[0]) as client:
                for start in range(0, 15000, 250):
                    client.pipeline([("SET", i, b"v" * 10000) for i in range(start, start + 250)])
                self.assertEqual(client.must("WAIT", 1, 0), 1)
            # Its first command, since any makes it look for room.
            self.assertGreater(ring.cold_keys(ring.nodes[1]), 0)

    @heavy
    def test_values_that_come_back_from_disk_evict_no_sessions(self):
        sessions = ["session%d" % i for i in range(500)]
        with ColdRing("durable", ["--memory-maxmemory-policy=volatile-lru"], racks=2) as ring:
            with ring.client(ring.nodes[0]) as client:
                for start in range(0, 15000, 250):
                    client.pipeline([("SET", i, b"v" * 10000) for i in range(start, start + 250)])
                ring.await_settled()
                client.pipeline([("SET", name, "x", "EX", 3600) for name in sessions])
                for start in range(0, 8000, 100):
                    client.pipeline([("GET", i) for i in range(start, start + 100)])
                self.assertEqual(client.must("EXISTS", *sessions), len(sessions))

    @heavy
    def test_what_is_evicted_while_values_are_read_from_disk_is_gone_on_all(self):
        with DiskRing(racks=2, options=["--storage-mode=durable"]) as ring:
            client, replica = (self.enterContext(ring.client(node)) for node in ring.nodes)
            client.must("CONFIG", "SET", "maxmemory-policy", "volatile-lru", "maxmemory", "64mb")
            for key in range(60):
                client.must("SET", key, os.urandom(2 << 20))
            readers = [self.enterContext(ring.client(ring.nodes[0])) for _ in range(12)]
            for turn in range(40):
                for number, reader in enumerate(readers):
                    reader.send("GETRANGE", (turn * len(readers) + number) % 60, 0, 5)
                client.pipeline([("SET", "v%d.%d" % (turn, i), 1, "EX", 999) for i in range(200)])
                for reader in readers:
                    reader.read()
            ring.await_settled()
            self.assertGreater(int(resp_client.info(client)["evicted_keys"]), 0)
            self.assertEqual(replica.must("DBSIZE"), client.must("DBSIZE"))

    def test_a_replica_spares_what_is_read_in_another_rack(self):
        hot, value = ["hot%d" % i for i in range(200)], "v" * 4000
        for policy in "allkeys-lru", "allkeys-lfu":
            options = ["--memory-maxmemory=%d" % MEMORY, "--memory-maxmemory-policy=" + policy]
            with Ring(racks=2, options=options) as ring:
                with ring.client(ring.nodes[0]) as writer, ring.client(ring.nodes[1]) as reader:
                    reader.must("CONFIG", "SET", "maxmemory", MEMORY * 5 // 4)  # The other evicts.
                    reader.must("CONFIG", "SET", "lfu-log-factor", 1)
                    writer.pipeline([("SET", name, value) for name in hot])
                    for turn in range(60):
                        writer.pipeline([("SET", 150 * turn + i, value) for i in range(150)])
                        reader.pipeline([("STRLEN", name) for name in hot])
                        time.sleep(0.1)
                    self.assertLess(reader.must("DBSIZE"), 7000)
                    self.assertGreater(reader.must("EXISTS", *hot), 0.9 * len(hot), policy)

    def test_a_large_value_on_its_way_to_disk_evicts_nothing(self):
        options = ["--memory-maxmemory=64mb", "--memory-maxmemory-policy=allkeys-lru"]
        with DiskRing(racks=2, options=["--storage-mode=durable", *options]) as ring:
            with ring.client(ring.nodes[0]) as client:
                client.pipeline([("SET", i, "v" * 2000) for i in range(10000)], 100)
                value = os.urandom(2 << 20)
                for _ in range(40):
                    client.must("SET", "large", value)
                self.assertGreater(client.must("DBSIZE"), 9000)

    def test_with_spill_no_replica_evicts(self):
        with ColdRing("spill", ["--memory-maxmemory-policy=allkeys-lfu"], racks=2) as ring:
            with ring.client(ring.nodes[0]) as client, ring.client(ring.nodes[1]) as small:
                for start in range(0, 9000, 250):
                    client.pipeline([("SET", i, b"v" * 4000) for i in range(start, start + 250)])
                self.assertEqual(client.must("WAIT", 1, 0), 1)
                small.must("CONFIG", "SET", "maxmemory", MEMORY)
                ring.await_true("values have left", lambda: ring.used(ring.nodes[1]) < MEMORY)
                self.assertEqual(small.must("DBSIZE"), 9000)


if __name__ == "__main__":
    local_ring.main()
