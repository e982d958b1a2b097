#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A ring of three racks that holds more data than its nodes have memory.

Most values of every node are on its disk. At every level, on every node and for every command, the
reply is the same as if all values were in memory. Writes of other nodes are merged into values on
disk, and repair and the filling of an empty node read them.
"""

# Known limits:
# - If the values of one hash tag that a command changes do not fit in a replica's memory together,
#   it applies the command key by key, and readers can see a part.
# - A late flush loads the collections that were written both before and after it, for 1/256 of the
#   tokens at a time.

import concurrent.futures
import os
import random
import resource
import sys
import threading
import time
import unittest

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))

# pylint: disable=wrong-import-position
import local_ring
import resp_client
import ring_verify
from durable_snapshot import limit_files
from local_ring import FEW_HINTS, DiskRing
from slow_disk import slow_reads
from tally import ALLOWANCE, heavy

MEMORY = 48 << 20
COUNT = 70000
PAD = "x" * 1000
LEVELS = ("DC_ONE", "DC_QUORUM", "DC_SAFE_QUORUM")


def value_of(number, turn=0):
    return ("%d:%d:%s" % (number, turn, PAD)).encode()


class ColdRing(DiskRing):
    patience = 3 * DiskRing.patience  # A node copies much, from disks, and beside a load.

    def __init__(self, mode, more=(), **layout):
        options = ["--storage-mode=" + mode, "--memory-maxmemory=%d" % MEMORY, *more]
        options += ["--storage-fsync=no"] if mode == "durable" else []
        super().__init__(options=options, **layout)

    def cold_keys(self, node):
        return self.figure(node, "storage_cold_keys")

    def send_to_disk(self, node, count):
        """Moves all values of the node, which are so many."""
        with self.client(node) as client:
            client.must("CONFIG", "SET", "maxmemory", 1)
            self.await_true("the values have left", lambda: self.cold_keys(node) == count)
            client.must("CONFIG", "SET", "maxmemory", MEMORY)

    def write_cold(self, node, values):
        """Sets the keys 0, 1, ... of an empty ring, and moves this node's copies to disk."""
        with self.client(node) as client:
            client.pipeline([("SET", i, value) for i, value in enumerate(values)])
        self.await_settled()
        self.send_to_disk(node, len(values))

    def used(self, node):
        return self.figure(node, "used_memory")


def set_level(client, level):
    client.must("CLIENT", "CONSISTENCY", "READ", level)
    client.must("CLIENT", "CONSISTENCY", "WRITE", level)


def fill(client, count, turn=0):
    for begin in range(0, count, 200):
        names = range(begin, min(begin + 200, count))
        replies = client.pipeline([("SET", "key:%d" % i, value_of(i, turn)) for i in names])
        bad = [reply for reply in replies if reply != b"OK"]
        assert not bad, bad[:3]


def fill_collections(client, count):
    """Of every type, too large to be kept in memory for nothing."""
    for i in range(count):
        words = [w for j in range(8) for w in ("f%d" % j, "%d:%s" % (i, PAD[:40]))]
        client.must("HSET", "hash:%d" % i, *words)
        client.must("RPUSH", "list:%d" % i, *["%d:%d:%s" % (i, j, PAD[:40]) for j in range(8)])
        client.must("SADD", "set:%d" % i, *["%d:%d:%s" % (i, j, PAD[:40]) for j in range(8)])
        words = [w for j in range(8) for w in (str(j), "%d:%d:%s" % (i, j, PAD[:40]))]
        client.must("ZADD", "zset:%d" % i, *words)


def change_collections(client, count):
    for i in range(count):
        client.must("HSET", "hash:%d" % i, "f1", "changed", "new", "field")
        client.must("HINCRBY", "hash:%d" % i, "counted", i)
        client.must("LPUSH", "list:%d" % i, "pushed")
        client.must("RPOP", "list:%d" % i)
        client.must("SREM", "set:%d" % i, "%d:0:%s" % (i, PAD[:40]))
        client.must("ZADD", "zset:%d" % i, "-5", "%d:3:%s" % (i, PAD[:40]))


class RingSpillTest(unittest.TestCase):
    def require_cold(self, ring, least):
        for node in ring.nodes:
            cold = ring.cold_keys(node)
            self.assertGreater(cold, least, "keys on disk alone at %d" % node.port)
            self.assertLess(ring.used(node), MEMORY * 1.3 * ALLOWANCE)

    def read_all(self, ring, node, level, turn=0, step=1):
        with ring.client(node) as client:
            set_level(client, level)
            for begin in range(0, COUNT, 500 * step):
                names = list(range(begin, min(begin + 500 * step, COUNT), step))
                replies = client.pipeline([("GET", "key:%d" % i) for i in names])
                for i, reply in zip(names, replies):
                    self.assertEqual(reply, value_of(i, turn), "key:%d at %s" % (i, level))

    def change_everywhere(self, ring, collections):
        """Every node changes what is cold at the others; what each reads then is the same."""
        rng = random.Random(7)
        counted = {}
        for number, node in enumerate(ring.nodes):
            with ring.client(node) as client:
                set_level(client, LEVELS[number])
                for i in range(number, 3000, 3):
                    client.must("APPEND", "key:%d" % i, "!")
                    counted[i] = value_of(i) + b"!"
                names = [rng.randrange(3000, 6000) for _ in range(300)]
                client.pipeline([("SETRANGE", "key:%d" % i, 0, "##") for i in names])
                for i in names:
                    counted[i] = b"##" + value_of(i)[2:]
                lone = range(6000 + number, 7500, 3)
                client.pipeline([("DEL", "key:%d" % i) for i in lone])
                counted.update((i, None) for i in lone)
        with ring.client(ring.nodes[0]) as client:
            change_collections(client, collections)
        ring.await_settled()
        kinds = ("hash", "list", "set", "zset")
        ring.assert_equal(["%s:%d" % (kind, i) for kind in kinds for i in range(0, collections, 7)])
        for node in ring.nodes:
            with ring.client(node) as client:
                for i, wanted in counted.items():
                    self.assertEqual(client.call("GET", "key:%d" % i), wanted, "key:%d" % i)

    def several_times_memory(self, mode):
        collections = 400
        with ColdRing(mode) as ring:
            with ring.client(ring.nodes[0]) as client:
                fill_collections(client, collections)
                time.sleep(2)  # Until traces are dropped: what has some stays in memory.
                fill(client, COUNT)
            ring.await_settled()
            self.require_cold(ring, COUNT // 4)
            for node, level in zip(ring.nodes, LEVELS):
                self.read_all(ring, node, level)
            self.change_everywhere(ring, collections)
            self.require_cold(ring, COUNT // 4)
            with ring.client(ring.nodes[1]) as client:
                client.must("FLUSHALL")
            ring.await_settled()
            for node in ring.nodes:
                self.assertEqual(ring.cold_keys(node), 0)

    @heavy
    def test_spill(self):
        self.several_times_memory("spill")

    @heavy
    def test_durable(self):
        self.several_times_memory("durable")

    @heavy
    def test_paged_collections(self):
        """Changed and read through every node while they are mostly on disk, and then copied to a
        node that has lost them."""
        count = 25000
        with ColdRing("spill") as ring:
            with ring.client(ring.nodes[0]) as client:
                for begin in range(0, count, 200):
                    names = range(begin, begin + 200)
                    client.must("HSET", "hash", *[w for i in names for w in (i, value_of(i))])
                    client.must("ZADD", "zset", *[w for i in names for w in (i, value_of(i))])
                    client.must("RPUSH", "list", *map(value_of, names))
            ring.await_settled()
            self.require_cold(ring, 1)
            with concurrent.futures.ThreadPoolExecutor() as pool:
                list(pool.map(lambda number: self.use_paged(ring, number, count), range(3)))
            ring.await_settled()
            self.require_cold(ring, 1)
            ring.kill(ring.nodes[2])
            ring.start(ring.nodes[2])
            ring.await_normal(ring.nodes)
            self.require_cold(ring, 1)
            found = [self.read_paged(ring, node, count) for node in ring.nodes]
            self.assertTrue(found[0] == found[1] == found[2], "the replicas differ")

    def read_paged(self, ring, node, count):
        with ring.client(node) as client:
            set_level(client, "DC_ONE")
            found = [client.must("HLEN", "hash"), client.must("LLEN", "list")]
            for i in range(0, count + 500, 500):
                found += client.must("HMGET", "hash", *range(i, i + 500, 3), "count%d" % i)
                found += client.must("ZRANGE", "zset", i, i + 499, "WITHSCORES")
                found += client.must("LRANGE", "list", i, i + 499)
            return found

    def use_paged(self, ring, number, count):
        with ring.client(ring.nodes[number]) as client:
            set_level(client, LEVELS[number])
            for i in range(number, count, 120):
                self.assertEqual(client.must("HGET", "hash", i), value_of(i))
                self.assertEqual(client.must("HDEL", "hash", i), 1)
                self.assertEqual(client.must("HINCRBY", "hash", "count%d" % i, 3), 3)
                self.assertEqual(client.must("ZINCRBY", "zset", -2 * i, value_of(i)), b"%d" % -i)
                client.must("RPUSH", "list", i)
                client.must("LPOP", "list")

    @heavy
    def test_other_racks_write_while_a_disk_takes_no_pages(self):
        with ColdRing("spill") as ring, ring.client(ring.nodes[1]) as client:
            full = ring.nodes[0]
            limit_files(full, 100 << 10)
            for _ in range(150):
                client.must("RPUSH", "list", *(random.randbytes(5000) for _ in range(100)))
            ring.await_true("fenced", lambda: b"FENCED" in ring.status_line(ring.nodes[1], full))
            set_level(client, "DC_QUORUM")
            self.assertEqual({client.call("SET", "k%d" % i, i) for i in range(30)}, {b"OK"})
            limit_files(full, resource.RLIM_INFINITY)
            ring.await_normal(ring.nodes)

    @heavy
    def test_a_node_stays_fenced_while_its_disk_takes_no_values(self):
        """Each new attempt begins a new file, which takes something before it fails."""
        with ColdRing("spill") as ring, ring.client(ring.nodes[1]) as client:
            full = ring.nodes[0]

            def state_after_writes():
                for _ in range(5):
                    client.must("SET", random.getrandbits(32), random.randbytes(30_000))
                return ring.ring_info(full)["ring_state"]

            fill(client, COUNT * 2 // 3)
            limit_files(full, 2 << 20)
            ring.await_true("fenced", lambda: state_after_writes() == "FENCED")
            for _ in range(100):
                self.assertEqual(state_after_writes(), "FENCED")
                time.sleep(0.05)
            limit_files(full, resource.RLIM_INFINITY)
            ring.await_normal(ring.nodes)

    @heavy
    def test_empty_node_is_filled(self):
        """Of a data set that is on the disks of the others, into one with as little memory."""
        for mode in ("spill", "durable"):
            with ColdRing(mode) as ring:
                with ring.client(ring.nodes[0]) as client:
                    fill(client, COUNT)
                ring.await_settled()
                ring.kill(ring.nodes[2])
                with ring.client(ring.nodes[0]) as client:
                    for i in range(0, 2000):
                        client.must("APPEND", "key:%d" % i, "!")
                ring.start(ring.nodes[2])
                ring.await_normal(ring.nodes)
                ring.await_settled()
                self.require_cold(ring, COUNT // 4)
                with ring.client(ring.nodes[2]) as client:
                    for i in range(0, COUNT, 7):
                        wanted = value_of(i) + (b"!" if i < 2000 else b"")
                        self.assertEqual(client.call("GET", "key:%d" % i), wanted, "key:%d" % i)
                ring.assert_equal(["key:%d" % i for i in range(0, COUNT, 601)])

    @heavy
    def test_repair(self):
        """What was missed while a node was stopped, more than the hints hold, into cold keys."""
        with ColdRing("spill", FEW_HINTS) as ring:
            with ring.client(ring.nodes[0]) as client:
                fill(client, COUNT)
            ring.await_settled()
            ring.pause(ring.nodes[2])
            with ring.client(ring.nodes[0]) as client:
                for begin in range(0, 8000, 100):
                    replies = client.pipeline(
                        [("APPEND", "key:%d" % i, "?") for i in range(begin, begin + 100)]
                    )
                    self.assertNotIn(resp_client.Error, map(type, replies))
            ring.resume(ring.nodes[2])
            ring.await_normal(ring.nodes)
            ring.await_settled()
            with ring.client(ring.nodes[2]) as client:
                for i in range(0, 16000, 3):
                    wanted = value_of(i) + (b"?" if i < 8000 else b"")
                    self.assertEqual(client.call("GET", "key:%d" % i), wanted, "key:%d" % i)
            self.require_cold(ring, COUNT // 4)

    @heavy
    def test_forwarded(self):
        """Two nodes a rack: pipelines of one client for cold keys of the other keep their order."""
        with ColdRing("spill", racks=2, nodes=2) as ring:
            with ring.client(ring.nodes[0]) as client:
                fill(client, 2 * COUNT)
                ring.await_settled()
                rng = random.Random(3)
                for level in LEVELS[:2]:
                    set_level(client, level)
                    for _ in range(60):
                        names = ["key:%d" % rng.randrange(COUNT) for _ in range(40)]
                        words = []
                        for name in names:
                            words += [("SET", name, "first"), ("APPEND", name, "+"), ("GET", name)]
                        replies = client.pipeline(words)
                        self.assertEqual(replies[2::3], [b"first+"] * len(names))
                        old = ["key:%d" % rng.randrange(COUNT, 2 * COUNT) for _ in range(40)]
                        words = []
                        for name in old:
                            words += [("STRLEN", name), ("APPEND", name, "++"), ("STRLEN", name)]
                        replies = client.pipeline(words)
                        grown = [b - a for a, b in zip(replies[::3], replies[2::3])]
                        self.assertEqual(grown, [2] * len(old))
                    client.must("MULTI")
                    names = [("{a}%d" % i) for i in range(50)]
                    for name in names:
                        client.must("SET", name, PAD)
                    client.must("EXEC")
            ring.await_settled()
            ring.assert_equal(["key:%d" % i for i in range(0, 2 * COUNT, 1201)])

    def test_transaction_watches_a_key_without_its_value(self):
        """A WATCH that waited for the disk at the key's owner would miss a change meanwhile."""
        with ColdRing("spill", racks=1, nodes=2) as ring, ring.client(ring.nodes[0]) as client:
            owner = ring.nodes[1]
            key = ring.keys_of(owner, 1)[0]

            def execute():
                return client.pipeline([["MULTI"], ["TTL", key], ["EXEC"]])[2]

            with ring.client(owner) as other:
                other.must("SET", key, PAD)
                ring.send_to_disk(owner, 1)
                client.must("WATCH", key)
                self.assertEqual(execute(), [-1])
                time.sleep(0.2)  # INFO is a tenth of a second old.
                self.assertEqual(ring.figure(owner, "storage_values_read"), 0)
                client.must("WATCH", key)
                other.must("APPEND", key, "!")
                self.assertIsNone(execute())
                # It does wait for the list of a worker in the same slot.
                other.must("RPUSH", "{%s}done" % key, PAD * 5)  # A short one would stay in memory.
                other.send("BLMOVE", "{%s}todo" % key, "{%s}done" % key, "LEFT", "LEFT", 0)
                client.must("WATCH", key)
                ring.send_to_disk(owner, 2)
                self.assertEqual(execute(), [-1])

    @heavy
    def test_transaction_that_does_not_fit_into_memory_ends(self):
        keys = ["{a}%d" % i for i in range(150)]
        with ColdRing("spill", ["--ring-timeout=1s"]) as ring:
            with ring.client(ring.nodes[0]) as client:
                for key in keys:
                    client.must("SET", key, random.randbytes(500_000))
            ring.await_settled()
            requests = [["MULTI"], *(["SETRANGE", key, 0, "x"] for key in keys), ["EXEC"]]
            for node in ring.nodes:
                with ring.client(node) as client:
                    set_level(client, "DC_QUORUM")
                    reply = client.pipeline(requests)[-1]
                    if isinstance(reply, resp_client.Error):
                        self.assertRegex(reply, b"^(OOM|TRYAGAIN|UNKNOWN)")

    def test_blocked_client(self):
        """It is served by what another node pushes, into a list that is on disk."""
        with ColdRing("spill") as ring:
            waiting, pushing = ring.client(ring.nodes[0]), ring.client(ring.nodes[1])
            with waiting, pushing:
                pushing.must("RPUSH", "{a}to", PAD)
                time.sleep(2)  # Until traces are dropped: what has some stays in memory.
                fill(waiting, COUNT)
                ring.await_settled()
                waiting.send("BLMOVE", "{a}from", "{a}to", "LEFT", "RIGHT", "10")
                time.sleep(0.3)
                pushing.must("RPUSH", "{a}from", "moved")
                self.assertEqual(waiting.read(), b"moved")
                ring.await_settled()
                ring.assert_equal(["{a}to", "{a}from"])
                self.assertEqual(pushing.call("LRANGE", "{a}to", 0, -1), [PAD.encode(), b"moved"])

    @heavy
    def test_scripts_change_values_that_they_have_not_named(self):
        """As job queues do. Others ask for the same values at the same moment."""
        script = "redis.call('INCR', KEYS[1]) return redis.call('RPUSH', ARGV[1], ARGV[2])"
        names = ["{%d}job" % i for i in range(300)]
        for mode in ("durable", "spill"):
            with ColdRing(mode) as ring, ring.client(ring.nodes[0]) as client:
                client.pipeline([("RPUSH", name, PAD) for name in names])
                ring.await_settled()
                for node in ring.nodes:
                    ring.send_to_disk(node, len(names))
                with ring.client(ring.nodes[0]) as reader:
                    for name in names:
                        reader.send("LINDEX", name, 0)
                        self.assertEqual(client.call("EVAL", script, 1, name + "s", name, "x"), 2)
                        self.assertEqual(reader.read(), PAD.encode())
                self.assertGreater(ring.figure(ring.nodes[0], "storage_values_read_under_lock"), 0)
                ring.await_settled()
                ring.assert_equal(names)

    def check_verified_load(self, mode):
        """Keys of a verified load leave memory and come back while nodes are killed and stopped."""
        with ColdRing(mode, FEW_HINTS) as ring:
            stop = threading.Event()

            def crowd_out():
                with ring.client(ring.nodes[0]) as client:
                    for turn in range(1, 1000):
                        for begin in range(0, COUNT, 100):
                            if stop.is_set():
                                return
                            names = range(begin, begin + 100)
                            client.pipeline(
                                [("SET", "key:%d" % i, value_of(i, turn)) for i in names]
                            )
                            time.sleep(0.02)

            with ring.client(ring.nodes[0]) as client:
                fill(client, COUNT)
            crowd = threading.Thread(target=crowd_out)
            crowd.start()
            load = ring_verify.start_load(ring, ["-d", "100"])
            try:
                time.sleep(3)
                ring.kill(ring.nodes[1])
                ring.await_nodes_up(ring.nodes[0], 2)
                ring.start(ring.nodes[1])
                ring.await_normal(ring.nodes)
                ring.pause(ring.nodes[2])
                ring.await_nodes_up(ring.nodes[0], 2)
                ring.resume(ring.nodes[2])
                ring.await_normal(ring.nodes)
                time.sleep(3)
                stop.set()
                run = ring_verify.end_load(load)
            finally:
                stop.set()
                crowd.join()
                load.kill()
            self.assertGreater(run["requests"], 500 / ALLOWANCE)
            ring.await_settled()
            self.require_cold(ring, COUNT // 8)

    def test_verified_load_with_spill(self):
        self.check_verified_load("spill")

    @heavy
    def test_verified_load_with_durable(self):
        self.check_verified_load("durable")

    @heavy
    def test_the_values_for_writes_that_come_one_by_one_are_read_together(self):
        count, read_ms = 400, 20
        with slow_reads(read_ms) as switch, ColdRing("spill", racks=2) as ring:
            writer, replica = ring.nodes
            with ring.client(writer) as client:
                client.pipeline([("SET", key, os.urandom(40_000)) for key in range(count)])
                ring.await_settled()
                ring.send_to_disk(replica, count)
                with open(switch, "w", encoding="utf-8"):
                    began = time.monotonic()
                    for key in range(count):
                        client.must("APPEND", key, "x")
                        time.sleep(0.001)
                    ring.await_settled()
            # One after the other they take twice as long, and four readers half as long.
            self.assertLess(time.monotonic() - began, count * read_ms / 2000 * ALLOWANCE)
            self.assertEqual(ring.figure(replica, "storage_values_read"), count)

    @heavy
    def test_a_write_that_has_timed_out_does_not_begin_when_its_value_comes(self):
        more = ["--ring-timeout=1s"]
        with slow_reads(2000) as switch, ColdRing("spill", more, racks=1, nodes=2) as ring:
            keys = ring.keys_of(ring.nodes[1], 3)
            with ring.client(ring.nodes[0]) as client, ring.client(ring.nodes[1]) as owner:
                for key in keys:
                    client.must("SET", key, PAD)
                fill(client, 3 * COUNT)
                with open(switch, "w", encoding="utf-8"):
                    replies = client.pipeline([("APPEND", key, "late") for key in keys])
                os.remove(switch)
                late = [key for key, reply in zip(keys, replies) if reply != len(PAD) + 4]
                self.assertTrue(late, "no value was on disk")
                owner.must("GET", late[-1])
                time.sleep(0.3)
                self.assertEqual(client.must("STRLEN", late[-1]), len(PAD))

    @heavy
    def test_one_rack_keeps_its_data(self):
        """Without replicas, too, what a durable node of a ring was told outlives it."""
        with ColdRing("durable", racks=1, nodes=2) as ring:
            with ring.client(ring.nodes[0]) as client:
                fill(client, 2 * COUNT)
                client.must("DEL", "key:7")
            for node in ring.nodes:
                ring.kill(node)
            for node in ring.nodes:
                ring.start(node)
            ring.await_normal(ring.nodes)
            with ring.client(ring.nodes[1]) as client:
                for i in range(0, 2 * COUNT, 13):
                    self.assertEqual(client.call("GET", "key:%d" % i), value_of(i), "key:%d" % i)
                self.assertIsNone(client.call("GET", "key:7"))
                self.assertEqual(client.call("DBSIZE"), 2 * COUNT - 1)


if __name__ == "__main__":
    ring_verify.take_bench(sys.argv)
    local_ring.main()
