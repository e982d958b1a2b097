#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The commands of one connection to a ring take effect in their order, wherever they run.

The racks have two nodes each, so that some keys belong to the client's node and some to another.
"""

import hashlib
import random
import socket
import time
import unittest

import local_ring
from held_link import HeldLink
from local_ring import Ring
from resp_client import encode

COUNT = 40  # Keys; of both nodes.
MISSES = "--notify-keyspace-events=Em"  # Their events show in which order a node reads.


class OrderTest(unittest.TestCase):
    def check_flushes(self, client):
        for i in range(COUNT):
            key = "f%d" % i
            batch = [("SET", key, 0), ("FLUSHALL",), ("SET", key, 1), ("DBSIZE",), ("SET", "x", 1)]
            self.assertEqual(client.pipeline(batch), [b"OK", b"OK", b"OK", 1, b"OK"])
            self.assertEqual(client.must("GET", key), b"1")

    def check_watches(self, client, other):
        for i in range(COUNT):
            key, far = "w%d" % i, "w%d" % (i + 1)
            client.must("SET", key, 1)
            # A transaction that only reads runs, and so does one after which nothing has changed.
            batch = [("WATCH", key), ("GET", key), ("MULTI",), ("GET", key), ("EXEC",)]
            self.assertEqual(client.pipeline(batch)[1::3], [b"1", [b"1"]])
            batch = [("WATCH", key), ("GET", key), ("MULTI",), ("INCR", key), ("EXEC",)]
            self.assertEqual(client.pipeline(batch)[1::3], [b"1", [2]])
            client.must("WATCH", key)
            self.assertEqual(client.must("GET", key), b"2")
            other.must("SET", key, 7)
            client.must("MULTI")
            client.must("INCR", key)
            self.assertIsNone(client.must("EXEC"))
            client.must("WATCH", far)
            client.must("MULTI")
            client.must("SET", key, 1)
            self.assertEqual(client.call("EXEC"), [b"OK"])

    def check_stray_ends(self, client, other, key):
        """They are errors, and the key is still watched."""
        for end in "DISCARD", "EXEC":
            client.pipeline([("WATCH", key), (end,)])
            other.must("INCR", key)
            self.assertIsNone(client.pipeline([("MULTI",), ("INCR", key), ("EXEC",)])[-1])

    def check_scripts_are_known(self, client, far, near):
        name = hashlib.sha1(b"return 7").hexdigest()
        self.assertEqual(client.pipeline([("EVAL", "return 7", 1, far)]), [7])
        self.assertEqual(client.call("EVALSHA", name, 1, near), 7)

    def check_scans_in_transactions(self, client, key):
        batch = [("MULTI",), ("HSET", key, "f", "v"), ("HSCAN", key, 0), ("DEL", key), ("EXEC",)]
        self.assertEqual(client.pipeline(batch)[-1], [1, [b"0", [b"f", b"v"]], 1])

    def test_in_order_at_all_levels(self):
        with Ring(racks=2, nodes=2) as ring:
            with ring.client(ring.nodes[0]) as client, ring.client(ring.nodes[1]) as other:
                far, near = ring.keys_of(ring.nodes[1], 1)[0], ring.keys_of(ring.nodes[0], 1)[0]
                for key in far, near:
                    self.check_scans_in_transactions(client, key)
                self.check_stray_ends(client, other, far)
                self.check_scripts_are_known(client, far, near)
                for read in "DC_ONE", "DC_QUORUM":
                    for write in "DC_ONE", "DC_QUORUM":
                        client.must("CLIENT", "CONSISTENCY", "READ", read)
                        client.must("CLIENT", "CONSISTENCY", "WRITE", write)
                        with self.subTest(read=read, write=write):
                            self.check_flushes(client)
                            self.check_watches(client, other)
                self.assertIn(b"wrong number", client.call("MSET", "a", 1, "b", 2, "c"))
                self.assertEqual(client.must("EXISTS", "a", "b"), 0)
                client.must("MULTI")
                client.must("CLIENT", "SETNAME", "x")
                client.must("SET", "a", 1)
                client.must("SET", "a", 1)
                self.assertIn(client.call("EXEC")[:3], ([b"OK"] * 3, b"EXE"))

    def test_writes_of_one_key_or_tag_share_round_trips(self):
        count = 2000
        with Ring(options=["--ring-write-consistency=dc_quorum"]) as ring:
            for number, node in enumerate(ring.nodes):
                with ring.client(node) as client:
                    lengths = client.pipeline([("RPUSH", "{t}", i) for i in range(count)])
                    self.assertEqual(lengths, [number * count + i + 1 for i in range(count)])
                    client.pipeline([("SET", "{t}%d" % i, i) for i in range(count)])
            time.sleep(0.3)  # INFO shows what the threads have counted a moment ago.
            forwarded = [int(ring.ring_info(n)["ring_batches_forwarded"]) for n in ring.nodes]
            self.assertIn(sum(forwarded), range(1, count // 4))

    def test_requests_that_depend_on_each_other_share_round_trips_at_dc_one(self):
        count = 400
        with Ring(racks=2, nodes=2) as ring, ring.client(ring.nodes[0]) as client:
            tag = "{%s}" % ring.keys_of(ring.nodes[1], 1)[0]
            commands, replies = [], []
            for i in range(count):
                commands += [("GET", tag + "v"), ("MSET", tag + "v", i, tag + "w", "x" * 5000)]
                commands += [("EVAL", "return redis.call('INCR', KEYS[1])", 1, tag + "v")]
                replies += [b"%d" % i if i else None, b"OK", i + 1]
            self.assertEqual(client.pipeline(commands), replies)
            time.sleep(0.3)  # INFO shows what the threads have counted a moment ago.
            self.assertLess(int(ring.ring_info(ring.nodes[0])["ring_batches_forwarded"]), count)

    def test_replies_to_a_pipeline_leave_together_unless_an_owner_is_late(self):
        with Ring(racks=1, nodes=2, options=["--ring-timeout=4s"]) as ring:
            node, other = ring.nodes
            batch = [("GET", ring.keys_of(owner, 1)[0]) for owner in (node, other, node)]
            with ring.client(node) as client:
                messages = []
                for _ in range(50):
                    before = ring.figure(node, "total_writes_processed")
                    self.assertEqual(client.pipeline(batch), [None] * 3)
                    messages.append(ring.figure(node, "total_writes_processed") - before)
                # One is the reply to INFO. On a busy machine the other node is often late.
                self.assertGreaterEqual(messages.count(2), 5, messages)
                ring.pause(other)
                began = time.monotonic()
                client.send_raw(b"".join(map(encode, batch)))
                self.assertIsNone(client.read_reply())
                self.assertLess(time.monotonic() - began, 0.4)
                ring.resume(other)

    def test_replies_that_wait_for_others_count_against_no_limit_and_are_not_lost(self):
        with Ring(racks=1, nodes=3, options=["--ring-timeout=4s"]) as ring:
            near, far, late = (ring.keys_of(owner, 1)[0] for owner in ring.nodes)
            with ring.client(ring.nodes[0]) as client:
                value = b"v" * 5000
                client.must("SET", far, value)
                client.must("CONFIG", "SET", "client-output-buffer-limit", "normal 10000 0 0")
                ring.pause(ring.nodes[2])
                client.send_raw(encode(("GET", far)) * 3 + encode(("GET", late)))
                self.assertEqual(client.read_all(3), [value] * 3)
                ring.resume(ring.nodes[2])
                client.read_reply()
                client.must("CLIENT", "PAUSE", 2000, "WRITE")
                client.send_raw(b"".join(map(encode, [("GET", near), ("GET", far), ("DEL", near)])))
                client.sock.shutdown(socket.SHUT_WR)
                self.assertIsNone(client.read_reply())

    def test_writes_follow_a_transaction_that_flushes(self):
        keys = ["b%d" % i for i in range(10)]
        options = ["--ring-read-consistency=dc_quorum", "--ring-write-consistency=dc_quorum"]
        with Ring(options=options) as ring, ring.client(ring.nodes[0]) as client:
            for i in range(COUNT):
                flush = [("MULTI",), ("FLUSHDB",), ("SET", i, 1), ("EXEC",)]
                client.pipeline(flush + [("SET", key, 1) for key in keys])
                self.assertEqual(client.must("EXISTS", *keys), len(keys))

    def test_a_write_follows_a_sort_that_reads_its_key(self):
        options = ["--ring-read-consistency=dc_quorum"]
        with Ring(options=options) as ring, ring.client(ring.nodes[0]) as client:
            client.must("RPUSH", "ids", 1)
            for i in range(COUNT):
                batch = [("SET", "v1", i), ("SORT_RO", "ids", "GET", "v*"), ("SET", "v1", "later")]
                self.assertEqual(client.pipeline(batch)[1], [b"%d" % i])

    def test_nothing_overtakes_a_write_whose_owner_stands_still(self):
        with Ring(racks=2, nodes=2, options=["--ring-timeout=4s"]) as ring:
            owner = ring.nodes[1]
            key = ring.keys_of(owner, 1)[0]
            with ring.client(ring.nodes[0]) as client:
                client.must("SET", key, "old")
                ring.await_settled()
                ring.pause(owner)
                client.send_raw(encode(("SET", key, "first")) + encode(("GET", key)))
                # By then the owner counts as down, and a read would have asked the other rack.
                time.sleep(1.5)
                client.send("SET", key, "second")
                time.sleep(0.1)
                ring.resume(owner)
                self.assertEqual(client.read_all(3), [b"OK", b"first", b"OK"])
                ring.await_normal(ring.nodes)
                ring.assert_equal([key])
                self.assertEqual(client.must("GET", key), b"second")

    def test_a_write_that_has_timed_out_does_not_begin_when_its_owner_goes_on(self):
        with Ring(racks=2, nodes=2, options=["--ring-timeout=1s"]) as ring:
            owner = ring.nodes[1]
            key, queue = ring.keys_of(owner, 2)
            with ring.client(ring.nodes[0]) as client, ring.client(ring.nodes[0]) as worker:
                ring.pause(owner)
                worker.send("BLPOP", queue, 1)
                self.assertIn(b"UNKNOWN", client.call("SET", key, "old"))
                self.assertIn(b"UNKNOWN", worker.read_reply())
                client.must("SET", key, "new")
                client.must("RPUSH", queue, "job")
                time.sleep(0.3)
                ring.resume(owner)
                ring.await_normal(ring.nodes)
                ring.assert_equal([key, queue])
                self.assertEqual(client.must("GET", key), b"new")
                self.assertEqual(client.must("LLEN", queue), 1)

    def test_a_read_that_another_rack_answers_does_not_show_a_later_write(self):
        def route(dialer, node):
            return HeldLink(node.peer) if dialer.rack == node.rack == "rack0" else None

        with Ring(racks=2, nodes=2, route=route) as ring, ring.client(ring.nodes[0]) as client:
            key = ring.keys_of(ring.nodes[1], 1)[0]
            client.must("RPUSH", key, "job")
            ring.await_settled()
            link = ring.links[ring.nodes[0], ring.nodes[1]]
            link.hold(forth=False)
            client.send_raw(encode(("LRANGE", key, 0, -1)) + encode(("DEL", key)))
            time.sleep(0.7)  # After a quarter of ring.timeout, the other rack is asked.
            link.release()
            self.assertEqual(client.read_all(2), [[b"job"], 1])

    def test_pipelines_on_few_keys(self):
        """Requests that go in groups, alone, and to several owners do not overtake each other."""
        draw = random.Random(1)
        keys = ["k%d" % i for i in range(4)] + ["{k0}a", "{k0}b"]
        values = dict.fromkeys(keys, b"")

        def command():
            key, other = draw.sample(keys, 2)
            kind = draw.randrange(40)
            if kind == 0:
                return ("GET", key), values[key]
            if kind == 1:
                values[key] = values[other] = b"m"
                return ("MSET", key, "m", other, "m"), b"OK"
            text = b"x" * (5000 if kind == 2 else draw.randrange(1, 4))
            values[key] += text
            return ("APPEND", key, text), len(values[key])

        with Ring(racks=2, nodes=2) as ring, ring.client(ring.nodes[0]) as client:
            for level in "DC_QUORUM", "DC_ONE":
                client.must("CLIENT", "CONSISTENCY", "READ", level)
                client.must("CLIENT", "CONSISTENCY", "WRITE", level)
                for key in keys:
                    values[key] = b""
                    client.must("SET", key, "")
                commands, replies = zip(*(command() for _ in range(4000)))
                self.assertEqual(client.pipeline(commands), list(replies), level)

    def test_pipelined_reads_of_a_key_run_in_their_order(self):
        with Ring(racks=1, nodes=2, options=[MISSES]) as ring, ring.client(ring.nodes[0]) as client:
            (near, near2), (far, far2) = (ring.keys_of(node, 2) for node in ring.nodes)
            for node, calls, order in (
                (ring.nodes[1], [("GET", far), ("MGET", near, far2, far)], [far, far2, far]),
                (ring.nodes[0], [("MGET", near2, near, far), ("GET", near)], [near2, near, near]),
            ):
                with ring.client(node) as listener:
                    listener.must("SUBSCRIBE", "__keyevent@0__:keymiss")
                    client.pipeline(calls)
                    self.assertEqual([listener.read_reply()[2].decode() for _ in order], order)

    def test_pipelined_safe_reads_keep_their_order_although_a_rack_is_slow(self):
        """The first key of a read decides which other rack it asks."""
        firsts = ["first%d" % i for i in range(16)]
        with Ring(options=["--ring-read-consistency=dc_safe_quorum", MISSES]) as ring:
            with ring.client(ring.nodes[0]) as client, ring.client(ring.nodes[0]) as listener:
                listener.must("SUBSCRIBE", "__keyevent@0__:keymiss")
                ring.pause(ring.nodes[2])
                client.pipeline([("MGET", first, "common") for first in firsts])
                ran = [listener.read_reply()[2].decode() for _ in range(2 * len(firsts))]
                self.assertEqual(ran[::2], firsts)

    def test_pipelined_safe_reads_of_a_key_share_their_round_trips(self):
        with Ring(options=["--ring-read-consistency=dc_safe_quorum"]) as ring:
            with ring.client(ring.nodes[0]) as client:
                client.must("SET", "common", "v")
                calls = [("MGET", "common", i) for i in range(640)]
                self.assertEqual(client.pipeline(calls), [[b"v", None]] * len(calls))
            self.assertLess(ring.figure(ring.nodes[0], "ring_reads_compared"), len(calls) / 10)

    def test_a_load_that_is_faster_than_the_ring(self):
        """What may not run yet waits in the socket, not in a buffer that has a limit."""
        options = ["--client-query-buffer-limit=4mb"]
        with Ring(racks=2, nodes=2, options=options) as ring:
            with ring.client(ring.nodes[0]) as client:
                client.must("CLIENT", "CONSISTENCY", "WRITE", "DC_QUORUM")
                value = "v" * 1000
                for i in range(20_000):
                    client.send("SET", "k%d" % (i % 10), value)
                for i in range(20_000):
                    self.assertEqual(client.read_reply(), b"OK")


if __name__ == "__main__":
    local_ring.main()
