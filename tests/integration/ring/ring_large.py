#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Large collections on a ring: the cost of reading or repairing one depends on how much differs
between replicas, not on its size.
"""

# Known limits:
# - After a restart, a large key under writes is copied up to three times from each replica. It
#   arrives in parts, of which a read at dc_one can see some.
# - Between datacenters, one collection is copied at about 256 KB per round trip.
# - The copy of a long string that keeps changing restarts if sending the difference takes over 5 s.
# - Each late write of another type visits all elements of the collection that won.

import concurrent.futures
import functools
import random
import signal
import threading
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

import local_ring
from held_link import HeldLink, Line
from local_ring import Ring
from resp_client import encode
from tally import heavy, until
from waits import Waits, cpu_clock

QUORUM = ["--ring-read-consistency=dc_quorum", "--ring-write-consistency=dc_quorum"]
FIELDS = 100_000
HUGE = 1_000_000
BATCH = 1000
# By then each replica drops tombstones, at moments of its own.
TOMBSTONE_SECONDS = 13
AWAITED = "ring_read_repairs_awaited"
READ_SECONDS = 2
# Of the reads of a small hash that the same processor time serves.
SHARE_LEAST = 0.2
# While another node copies the collection, which takes a second to walk through.
PAUSE_SECONDS_MOST = 0.5
# For how long a node stands still, and by how much longer a request may take for that.  Requests
# have two seconds.
STILL_SECONDS = 1.5
AFTERWARDS_SECONDS_MOST = 3


def fill(client, key, fields):
    for start in range(0, fields, BATCH):
        pairs = [word for i in range(start, min(start + BATCH, fields)) for word in (i, "x" * 30)]
        client.must("HSET", key, *pairs)


def change(key, fields):
    return ("HSET", key, random.randrange(fields), random.random())


class Load(threading.Thread):
    """One client that runs `request()` again and again; where it may `fail`, errors count too."""

    def __init__(self, ring, node, request, may_fail=False):
        super().__init__()
        self.ring, self.node, self.request, self.may_fail = ring, node, request, may_fail
        self.count, self.longest = 0, 0.0
        self.ends = threading.Event()
        self.start()

    def run(self):
        with self.ring.client(self.node) as client:
            while not self.ends.is_set():
                began = time.monotonic()
                try:
                    (client.call if self.may_fail else client.must)(*self.request())
                finally:
                    self.longest = max(self.longest, time.monotonic() - began)
                self.count += 1

    def end(self):
        self.ends.set()
        self.join()
        return self


class LargeTest(unittest.TestCase):
    def assert_equal(self, ring, key):
        ring.await_settled()
        seen = set()
        for node in ring.nodes:
            with ring.client(node) as client:
                seen.add((client.must("HLEN", key), client.must("RING", "VERSION", key)))
        self.assertEqual(len(seen), 1)

    def reads(self, ring, write, read):
        """How often two clients read while two others write, per second of the nodes' CPU."""
        clocks = [cpu_clock(node.process.pid) for node in ring.nodes]
        began = sum(map(time.clock_gettime, clocks))
        loads = [Load(ring, ring.nodes[0], write), Load(ring, ring.nodes[1], write)]
        reading = [Load(ring, ring.nodes[1], read), Load(ring, ring.nodes[2], read)]
        time.sleep(READ_SECONDS)
        for load in loads + reading:
            load.end()
        return sum(load.count for load in reading) / (sum(map(time.clock_gettime, clocks)) - began)

    def test_reads_at_a_quorum_cost_what_differs(self):
        with Ring(options=QUORUM) as ring:
            with ring.client(ring.nodes[0]) as client:
                fill(client, "small", 10)
                fill(client, "large", FIELDS)
            ring.await_settled()

            def of_hash(key, fields):
                return self.reads(
                    ring,
                    lambda: change(key, fields),
                    lambda: ("HGET", key, random.randrange(fields)),
                )

            self.assertGreater(of_hash("large", FIELDS), of_hash("small", 10) * SHARE_LEAST)
            self.assert_equal(ring, "large")

    def read_while_fields_come_and_go(self, ring, key, before):
        """One rack replaces fields without a pause. After `before()` the others begin to read."""
        ends = threading.Event()

        def replace():
            with ring.client(ring.nodes[0]) as client:
                fields = range(0)
                while not ends.is_set():
                    fields = range(fields.stop, fields.stop + 20)
                    changes = [("HDEL", key, i) for i in fields]
                    client.pipeline(changes + [("HSET", key, HUGE + i, "x") for i in fields])

        with ring.client(ring.nodes[0]) as client:
            fill(client, key, HUGE)
        ring.await_settled()
        writer = threading.Thread(target=replace)
        writer.start()
        try:
            for node in before():
                for level in ("DC_QUORUM", "DC_SAFE_QUORUM"):
                    with ring.client(node) as client:
                        client.must("CLIENT", "CONSISTENCY", "READ", level)
                        for _ in range(10):
                            self.assertGreater(client.must("HLEN", key), HUGE // 2)
        finally:
            ends.set()
            writer.join()

    @heavy
    def test_replicas_that_are_never_equal_do_not_copy_each_other(self):
        """A copy would take longer than a request has, and be outdated when it arrives."""
        with Ring() as ring:

            def when_tombstones_go():
                time.sleep(TOMBSTONE_SECONDS)
                return ring.nodes[1:]

            def when_a_rack_is_away():
                ring.kill(ring.nodes[2])
                return ring.nodes[1:2]

            self.read_while_fields_come_and_go(ring, "one", when_tombstones_go)
            self.read_while_fields_come_and_go(ring, "other", when_a_rack_is_away)

    def test_a_read_waits_for_the_writes_where_no_version_matches(self):
        """All data centers write, and each hears of the others late."""
        with Ring(racks=1, dcs=3, route=lambda _, node: HeldLink(node.peer)) as ring:
            with ring.client(ring.nodes[0]) as client:
                fill(client, "large", FIELDS)
                ring.await_settled()
                for link in ring.links.values():
                    link.delay_seconds = 0.05
                write = functools.partial(change, "large", FIELDS)
                loads = [Load(ring, node, write) for node in ring.nodes]
                try:
                    ring.await_true("writes", lambda: all(load.count for load in loads))
                    client.must("CLIENT", "CONSISTENCY", "READ", "DC_EACH_SAFE_QUORUM")
                    self.assertEqual(client.must("HLEN", "large"), FIELDS)
                finally:
                    for load in loads:
                        load.end()
            ring.await_true("waited", lambda: ring.figure(ring.nodes[0], AWAITED) > 0)

    @heavy
    def test_a_node_that_stood_still_is_not_buried_in_questions(self):
        """Thousands of reads have asked it meanwhile, and none may cost it all of the key."""
        with Ring(options=QUORUM) as ring:
            for key, fields in (("medium", FIELDS // 25), ("large", FIELDS)):
                with ring.client(ring.nodes[0]) as client:
                    fill(client, key, fields)
                ring.await_settled()
                still = ring.nodes[1]
                loads = []
                for node in ring.nodes:
                    write = functools.partial(change, key, fields)
                    loads.append(Load(ring, node, write, may_fail=True))
                    loads.append(Load(ring, node, lambda key=key: ("HGET", key, 1), may_fail=True))
                still.process.send_signal(signal.SIGSTOP)
                time.sleep(STILL_SECONDS)
                still.process.send_signal(signal.SIGCONT)
                time.sleep(READ_SECONDS)
                longest = max(load.end().longest for load in loads)
                self.assertGreater(longest, STILL_SECONDS / 4)
                self.assertLess(longest, STILL_SECONDS + AFTERWARDS_SECONDS_MOST)
                self.assert_equal(ring, key)

    @heavy
    def test_a_node_is_filled_while_others_serve(self):
        with Ring() as ring:
            with ring.client(ring.nodes[0]) as client:
                fill(client, "large", 8 * FIELDS)
            ring.await_settled()
            ring.kill(ring.nodes[2])
            waits = Waits(ring.nodes[0].process.pid)
            with ring.client(ring.nodes[0]) as client, ThreadPoolExecutor() as pool:
                ring.start(ring.nodes[2])
                filled = pool.submit(ring.await_normal, ring.nodes)
                while not filled.done():
                    with waits.measure():
                        client.must("PING")
                filled.result()
            waits.require_under(PAUSE_SECONDS_MOST, "a PING")
            self.assert_equal(ring, "large")

    def assert_nobody_is_missed(self, ring, work):
        """Work that takes seconds does not make a node silent."""
        with self.subTest(work.__name__):
            before = sum(ring.log(node).count("DOWN") for node in ring.nodes)
            work()
            self.assertEqual(sum(ring.log(node).count("DOWN") for node in ring.nodes), before)

    def test_long_work_leaves_the_nodes_up(self):
        def slow_pipeline():
            for start in range(0, 4 * FIELDS, 5 * BATCH):
                client.must("RPUSH", "list", *("job:%d" % (start + i) for i in range(5 * BATCH)))
            self.assertEqual(client.pipeline([("LPOS", "list", "none")] * 400), [None] * 400)

        def command_on_copies():
            other = next(key for key in "abcdefgh" if ring.holders(key) != ring.holders("set"))
            for start in range(0, 4 * FIELDS, 5 * BATCH):
                client.must("SADD", "set", *("m:%d" % (start + i) for i in range(5 * BATCH)))
            self.assertEqual(client.must("SINTERCARD", 9, *["set"] * 8, other), 0)

        def one_script_many_times():
            name = client.must("SCRIPT", "LOAD", "return 1 --" + "x" * (1 << 20))
            commands = [("MULTI",)] + [("EVALSHA", name, 1, "key")] * 300 + [("EXEC",)]
            self.assertEqual(client.pipeline(commands)[-1], [1] * 300)

        def many_keys():
            keys = ["{tag}%d" % i for i in range(65537)]
            self.assertEqual(client.call("EXISTS", *keys), 0)

        with Ring(racks=2, nodes=2, options=QUORUM + ["--ring-timeout=20s"]) as ring:
            with ring.client(ring.nodes[0]) as client:
                for work in slow_pipeline, command_on_copies, one_script_many_times, many_keys:
                    self.assert_nobody_is_missed(ring, work)

    def test_a_reply_that_is_too_large_is_an_error(self):
        # Until the node says so, a busy machine may take seconds.
        options = ["--ring-read-consistency=dc_quorum", "--ring-timeout=20s"]
        with Ring(nodes=2, options=options) as ring:
            with ring.client(ring.nodes[0]) as client:
                client.must("SET", "value", "x" * (1 << 20))
                reply = client.call("MGET", *["value"] * 10_000)
                self.assertIn("too large for another node to tell", str(reply))
                # To make it took a while, in which the node was silent.
                ring.await_true("it goes on", lambda: client.call("STRLEN", "value") == 1 << 20)
            self.assertEqual([node.process.poll() for node in ring.nodes], [None] * 6)

    @heavy
    def test_requests_that_go_together_do_not_add_up_without_bound(self):
        """Their replies would not fit into one message, and the link would be closed."""
        size, count = 40 << 20, 30
        with Ring(racks=1, nodes=2, options=["--ring-timeout=20s"]) as ring:
            (owner,) = ring.holders("value")
            with ring.client(ring.nodes[ring.nodes[0] is owner]) as client:
                client.must("SETRANGE", "value", size - 1, "x")
                client.send_raw(encode(("GET", "value")) * count)
                beginnings = {client.read_reply()[:31] for _ in range(count)}
            self.assertEqual(beginnings, {bytes(31), b"TRYAGAIN too many large replies"})
            self.assertEqual(ring.ring_info(owner)["ring_links_closed"], "0")

    @staticmethod
    def beginnings_of_many_replies(more, **layout):
        size, count = 1 << 20, 256
        options = ["--ring-timeout=20s", "--ring-pending-limit=4mb", *more]
        with Ring(options=options, **layout) as ring:
            owner = ring.holders("value")[0]
            if more == QUORUM:
                ring.await_leader(owner, "value")
            with ring.client(ring.nodes[ring.nodes[0] is owner]) as client:
                client.must("SETRANGE", "value", size - 1, "x")
                client.send_raw(encode(("GET", "value")) * count)
                return {client.read_reply()[:31] for _ in range(count)}

    def test_replies_that_another_node_waits_for_are_made_one_after_the_other(self):
        self.assertEqual(self.beginnings_of_many_replies([], racks=1, nodes=2), {bytes(31)})
        self.assertEqual(self.beginnings_of_many_replies(QUORUM, racks=2), {bytes(31)})

    def test_requests_wait_for_a_link_that_takes_no_replies_and_hold_up_no_other(self):
        self.assertEqual(self.sizes_behind_stuck_link(1 << 20, count=300), {1 << 20})

    @heavy
    def test_a_stuck_reply_above_the_limit_holds_up_no_other_link(self):
        options = ["--ring-pending-limit=4mb"]
        self.assertIn(20 << 20, self.sizes_behind_stuck_link(20 << 20, count=20, options=options))

    def sizes_behind_stuck_link(self, size, count, options=()):
        def route(dialer, node):
            return HeldLink(node.peer) if dialer.token == 0 else None

        options = ["--ring-timeout=60s", "--server-threads=1", *options]
        with Ring(racks=1, nodes=3, options=options, route=route) as ring:
            near, owner, other = ring.nodes
            (key,) = ring.keys_of(owner, 1)
            crowd = [self.enterContext(ring.client(near)) for _ in range(count)]
            crowd[0].must("SETRANGE", key, size - 1, "x")
            before = ring.figure(owner, "used_memory")
            ring.links[near, owner].hold(forth=False)
            crowd[0].send("GET", key)
            time.sleep(0.2)  # Requests that travel together with it would all be answered.
            for client in crowd[1:]:
                client.send("GET", key)
            time.sleep(1)
            with ring.client(other) as client:
                end = time.monotonic() + 1
                while time.monotonic() < end:
                    self.assertEqual(client.must("STRLEN", key), size)
            self.assertLess(ring.figure(owner, "used_memory") - before, count * size / 2)
            self.assertGreater(ring.figure(owner, "ring_requests_await_disk"), 0)
            ring.links[near, owner].release()
            return {len(client.read_reply()) for client in crowd}

    def test_a_node_whose_heartbeats_wait_behind_large_values_stays_up(self):
        value, count = bytes(20_000), 24
        with self.ring_behind_line(400_000, ["--ring-timeout=20s"], racks=1, nodes=2) as ring:
            (key,) = ring.keys_of(ring.nodes[1], 1)
            crowd = [self.enterContext(ring.client(ring.nodes[0])) for _ in range(count)]

            def writes():
                for client in crowd:
                    client.send("SET", key, value)
                self.assertEqual({client.read_reply() for client in crowd}, {b"OK"})

            self.assert_nobody_is_missed(ring, writes)

    @staticmethod
    def ring_behind_line(bytes_per_second, options, **layout):
        """What the first node sends to the second shares one line."""
        line = Line()
        line.bytes_per_second = bytes_per_second

        def route(dialer, node):
            is_first = (dialer.rack, dialer.token) == ("rack0", 0)
            return HeldLink(node.peer, (line, Line())) if is_first else None

        return Ring(options=["--server-threads=1", *options], route=route, **layout)

    def test_a_burst_of_quorum_writes_does_not_overrun_the_stream(self):
        value = bytes(1 << 20)
        options = [*QUORUM, "--ring-timeout=20s", "--ring-hint-limit=16mb"]
        with self.ring_behind_line(30e6, options, racks=2) as ring:
            crowd = [self.enterContext(ring.client(ring.nodes[0])) for _ in range(80)]
            for i, client in enumerate(crowd):
                client.send("SET", "k%d" % i, value)
            self.assertEqual({client.read_reply() for client in crowd}, {b"OK"})

    def test_a_pipeline_of_large_writes_may_take_longer_than_the_timeout(self):
        count = 600
        for more, layout in ([], {"racks": 1, "nodes": 2}), (QUORUM, {"racks": 2}):
            with self.ring_behind_line(15e6, ["--ring-timeout=3s", *more], **layout) as ring:
                keys = range(count) if more else ring.keys_of(ring.nodes[1], count)
                with ring.client(ring.nodes[0]) as client:
                    client.send_raw(b"".join(encode(("SET", key, bytes(100_000))) for key in keys))
                    self.assertEqual({client.read_reply() for _ in keys}, {b"OK"})

    def test_large_writes_that_wait_for_a_script_hold_up_no_smaller_ones(self):
        with Ring(racks=1, nodes=2, options=["--server-threads=1", "--ring-timeout=20s"]) as ring:
            near, owner = ring.nodes
            busy, other = ring.keys_of(owner, 2)
            script = self.enterContext(ring.client(owner))
            script.send("EVAL", "while true do end", 1, busy)
            time.sleep(0.2)
            for _ in range(10):
                self.enterContext(ring.client(near)).send("SET", busy, bytes(1 << 20))
            ring.await_true("some wait", lambda: ring.figure(near, "ring_requests_queued") > 0)
            with ring.client(near) as client, ring.client(owner) as operator:
                client.send_raw(encode(("SET", other, bytes(20_000))) * 30)
                self.assertEqual({client.read_reply() for _ in range(30)}, {b"OK"})
                ring.await_true("it still ran", lambda: operator.call("SCRIPT", "KILL") == b"OK")

    def check_writes_beyond_the_line(self, options, **layout):
        size, per_second, seconds = 100_000, 40, 3
        with self.ring_behind_line(size * per_second, options, **layout) as ring:
            keys = ring.keys_of(ring.nodes[1], 200) if "nodes" in layout else range(200)
            done = []

            def write(key):
                with ring.client(ring.nodes[0]) as client:
                    while time.monotonic() < end:
                        if client.call("SET", key, bytes(size)) == b"OK":
                            done.append(time.monotonic())
                        else:
                            time.sleep(0.1)

            end = time.monotonic() + 5 + seconds
            with concurrent.futures.ThreadPoolExecutor(len(keys)) as pool:
                list(pool.map(write, keys))
            late = sum(end - seconds < at < end for at in done)
            self.assertGreater(late, per_second * seconds / 3)

    def test_links_that_have_carried_a_large_value_give_the_memory_back(self):
        """Only those of the first thread have heartbeats: the others may be silent for ever."""
        size = 10_000_000
        with Ring(racks=1, nodes=2, options=["--server-threads=4"]) as ring:
            (key,) = ring.keys_of(ring.nodes[1], 1)
            before = [ring.figure(node, "used_memory") for node in ring.nodes]
            for client in [self.enterContext(ring.client(ring.nodes[0])) for _ in range(4)]:
                client.must("SET", key, bytes(size))
                self.assertEqual(len(client.must("GETDEL", key)), size)
            for node, used in zip(ring.nodes, before):
                until(lambda n=node, u=used: ring.figure(n, "used_memory") < u + size / 2, "freed")

    def test_forwarded_writes_go_on_when_there_are_more_than_the_line_carries(self):
        self.check_writes_beyond_the_line([], racks=1, nodes=2)

    def test_quorum_writes_go_on_when_there_are_more_than_the_line_carries(self):
        self.check_writes_beyond_the_line(QUORUM, racks=2)


if __name__ == "__main__":
    local_ring.main()
