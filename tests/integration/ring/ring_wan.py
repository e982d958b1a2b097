#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Two data centers of three racks, with one line between them: what crosses it, and how often."""

import random
import threading
import time
import unittest

import local_ring
from held_link import HeldLink, Line
from local_ring import DiskRing, Ring
from tally import heavy, until

VALUE_BYTES = 10_000


class TwoCenters(Ring):
    """`lines` has the direction from each data center to the other."""

    def __init__(self):
        self.lines = {"dc0": Line(), "dc1": Line()}
        super().__init__(dcs=2, options=["--server-threads=1"], route=self._route)

    def _route(self, dialer, node):
        if dialer.dc == node.dc:
            return None
        return HeldLink(node.peer, lines=(self.lines[dialer.dc], self.lines[node.dc]))

    def write(self, count):
        """Values that do not compress. Returns their size in all."""
        with self.client(self.nodes[0]) as client:
            client.pipeline([("SET", i, random.randbytes(VALUE_BYTES)) for i in range(count)])
        return count * VALUE_BYTES

    def await_gateway(self):
        """Writes go directly for a while if the gateway was up before its neighbours."""

        def crosses_once():
            before = self.lines["dc0"].bytes
            written = self.write(20)
            self.await_settled()
            return self.lines["dc0"].bytes - before < 1.5 * written

        self.await_true("a gateway is in use", crosses_once)

    def restart_empty(self, nodes):
        for node in nodes:
            self.kill(node)
        for node in nodes:
            self.start(node)
        self.await_normal(self.nodes)


class WanTest(unittest.TestCase):
    @heavy
    def test_hints_tell_of_a_peer_that_lacks_what_the_last_process_left_on_disk(self):
        options = ["--storage-mode=durable", "--server-threads=1", "--ring-wan-rate=1mb"]
        with DiskRing(dcs=2, racks=1, options=options) as ring:
            near, far = ring.nodes
            with ring.client(near) as client:
                client.pipeline([("SET", i, random.randbytes(1000)) for i in range(10_000)])
                client.must("WAITAOF", 1, 0, 0)
            ring.kill(near)
            ring.start(near)
            ring.await_normal(ring.nodes)
            with ring.client(near) as client, ring.client(far) as other:
                client.must("RING", "DRAIN")
                done = b"writes 0 bytes 0 slots 0 linked"
                until(lambda: done in client.must("RING", "HINTS"), "it may go")
                self.assertEqual(other.must("DBSIZE"), 10_000)

    @heavy
    def test_the_repair_after_an_overflow_does_not_cause_the_next_one(self):
        """With a load of more than half of the rate, the data was copied again and again."""
        options = ["--server-threads=1", "--ring-wan-rate=1000000", "--ring-hint-limit=1mb"]
        with Ring(dcs=2, racks=1, options=options) as ring, ring.client(ring.nodes[0]) as client:

            def write(keys, field):
                client.pipeline([("HSET", key, field, random.randbytes(1000)) for key in keys])

            for field in range(10):
                write(range(1000), field)
            until(lambda: ring.figure(ring.nodes[0], "ring_hint_slots") != 0, "it overflows")
            began = time.monotonic()
            for tenth in range(600):
                write(random.sample(range(1000), 75), 0)
                time.sleep(max(0, began + tenth / 10 - time.monotonic()))
                if ring.figure(ring.nodes[0], "ring_hint_slots") == 0:
                    return
            self.fail("the repair does not end")

    def test_a_burst_crosses_a_slow_line_once(self):
        with TwoCenters() as ring:
            line = ring.lines["dc0"]
            ring.await_gateway()
            line.bytes_per_second = 1_000_000
            before = line.bytes
            written = ring.write(400)
            ring.await_settled()
            # Background repair may copy some of it before the lag shows.
            self.assertLess(line.bytes - before, 2.5 * written)
            ring.assert_equal(["0", "399"])

    def test_reads_of_a_node_that_lags_leave_room_for_the_writes(self):
        """Each read of a key that has changed fetches all of it."""
        stop = threading.Event()

        def repeat(node, level, make_commands):
            with ring.client(node) as client:
                client.must("CLIENT", "CONSISTENCY", "READ", level)
                while not stop.wait(0.05):
                    client.pipeline(make_commands())

        def writes():
            return [("SET", "hot%d" % random.randrange(10), random.randbytes(20_000))]

        def reads():
            return [("STRLEN", "hot%d" % i) for i in range(10)]

        with TwoCenters() as ring, ring.client(ring.nodes[3]) as far:
            ring.await_gateway()
            ring.lines["dc0"].bytes_per_second = 2_000_000
            loads = [(ring.nodes[0], "DC_ONE", writes)]
            loads += [(ring.nodes[3], "DC_EACH_SAFE_QUORUM", reads)] * 12
            threads = [threading.Thread(target=repeat, args=load) for load in loads]
            ring.write(400)
            for thread in threads:
                thread.start()
            try:
                time.sleep(2)
                ring.write(500)
                ring.await_true("the writes arrive", lambda: far.must("EXISTS", 499) == 1)
            finally:
                stop.set()
                for thread in threads:
                    thread.join()

    def test_an_empty_node_is_filled_by_its_neighbours(self):
        with TwoCenters() as ring:
            written = ring.write(2000)
            ring.await_settled()
            before = ring.lines["dc1"].bytes
            ring.restart_empty(ring.nodes[2:3])
            time.sleep(1)
            self.assertLess(ring.lines["dc1"].bytes - before, written / 10)
            ring.assert_equal(["0", "1999"])

    def test_an_empty_data_center_takes_about_one_copy_for_each_rack(self):
        with TwoCenters() as ring:
            written = ring.write(1000)
            ring.await_settled()
            line = ring.lines["dc0"]
            line.bytes_per_second = 10_000_000
            before = line.bytes
            ring.restart_empty(ring.nodes[3:])
            self.assertLess(line.bytes - before, 4 * written)
            ring.assert_equal(["0", "999"])


if __name__ == "__main__":
    local_ring.main()
