#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Probes tell whether a node has its data, and an orderly restart loses nothing."""

import os
import pathlib
import random
import signal
import time
import unittest
import urllib.error
import urllib.request

import local_ring
import resp_client
from held_link import HeldLink, Line
from local_ring import Ring
from ring_spill import ColdRing
from slow_disk import slow_reads
from tally import PATIENCE

COUNT = 10_000
STAYS = "staying, since a replica still copies"


def is_ready(node):
    try:
        urllib.request.urlopen("http://127.0.0.1:%d/readyz" % node.admin).close()
        return True
    except urllib.error.HTTPError:
        return False


def fill(ring):
    with ring.client(ring.nodes[0]) as client:
        client.pipeline([("SET", i, random.randbytes(100)) for i in range(COUNT)])
    ring.await_settled()


def persistence(ring, node):
    with ring.client(node) as client:
        return resp_client.info(client, "persistence")


class Copying(Ring):
    """Two racks in memory. The second has restarted, and copies over a line that takes a minute."""

    def __init__(self, options=()):
        self.line = Line()
        super().__init__(racks=2, route=self._route, options=list(options))
        self.donor, self.empty = self.nodes

    def _route(self, _, node):
        return HeldLink(node.peer, lines=(Line(), self.line)) if node.rack == "rack0" else None

    def __enter__(self):
        super().__enter__()
        fill(self)
        self.line.bytes_per_second = 30_000
        self.kill(self.empty)
        self.start(self.empty)
        self.await_true("a pull", lambda: self.ring_info(self.empty)["ring_repair_bytes"] != "0")
        return self

    def hurry(self):
        self.line.bytes_per_second = float("inf")

    def tell_donor_to_stop(self):
        self.donor.process.send_signal(signal.SIGTERM)
        self.await_true("it stays", lambda: STAYS in self.log(self.donor))


class RestartTest(unittest.TestCase):
    def test_a_node_that_bootstraps_says_so(self):
        with Copying() as ring:
            self.assertRegex(ring.call(ring.empty, "PING"), b"^LOADING ")
            figures = persistence(ring, ring.empty)
            self.assertEqual((figures["loading"], figures["loading_source"]), ("1", "replicas"))
            first = float(figures["loading_loaded_perc"])
            self.assertLess(first, 90)
            ring.await_true(
                "progress",
                lambda: float(persistence(ring, ring.empty)["loading_loaded_perc"]) > first,
            )
            ring.hurry()
            ring.await_true("PONG", lambda: ring.call(ring.empty, "PING") == b"PONG")
            self.assertTrue(is_ready(ring.empty))
            self.assertEqual(persistence(ring, ring.empty)["loading"], "0")
            self.assertEqual(ring.call(ring.empty, "DBSIZE"), COUNT)
            ring.set_state(ring.empty, "standby")
            self.assertEqual(ring.call(ring.empty, "PING"), b"PONG")

    def test_a_donor_stays_until_the_copy_is_complete(self):
        with Copying() as ring:
            ring.tell_donor_to_stop()
            time.sleep(8)  # Longer than it waits for a copy that stands still.
            self.assertEqual(ring.call(ring.donor, "SET", "late", 1), b"OK")
            ring.hurry()
            self.assertEqual(ring.donor.process.wait(PATIENCE), 0)
            ring.await_true("PONG", lambda: ring.call(ring.empty, "PING") == b"PONG")
            self.assertEqual(ring.call(ring.empty, "DBSIZE"), COUNT + 1)

    def test_a_donor_stays_for_a_replica_that_pauses(self):
        with Copying() as ring:
            ring.tell_donor_to_stop()
            ring.pause(ring.empty)
            ring.await_nodes_up(ring.donor, 1)
            time.sleep(1)
            self.assertIsNone(ring.donor.process.poll())
            ring.hurry()
            ring.resume(ring.empty)
            self.assertEqual(ring.donor.process.wait(PATIENCE), 0)
            self.assertEqual(ring.call(ring.empty, "DBSIZE"), COUNT)

    def test_a_second_signal_ends_the_stay(self):
        with Copying() as ring:
            ring.tell_donor_to_stop()
            ring.donor.process.send_signal(signal.SIGTERM)
            self.assertEqual(ring.donor.process.wait(PATIENCE), 0)
            self.assertIn("a node is still copying data", ring.log(ring.donor))
            self.assertNotIn("no progress", ring.log(ring.donor))

    def test_the_stay_has_a_limit_and_can_be_aborted(self):
        with Copying() as ring:
            ring.tell_donor_to_stop()
            self.assertEqual(ring.call(ring.donor, "SHUTDOWN", "ABORT"), b"OK")
            ring.await_true("aborted", lambda: "is aborted" in ring.log(ring.donor))
            self.assertEqual(ring.call(ring.donor, "CONFIG", "SET", "ring-shutdown-wait", 1), b"OK")
            ring.donor.process.send_signal(signal.SIGTERM)
            self.assertEqual(ring.donor.process.wait(PATIENCE), 0)
            self.assertIn("ring.shutdown_wait is over", ring.log(ring.donor))

    def test_nobody_stays_when_the_whole_ring_stops(self):
        with Copying() as ring:
            ring.tell_donor_to_stop()
            ring.empty.process.send_signal(signal.SIGTERM)
            self.assertEqual([node.process.wait(PATIENCE) for node in ring.nodes], [0, 0])
            self.assertIn("no replica copies any more", ring.log(ring.donor))
            self.assertNotIn(STAYS, ring.log(ring.empty))

    def test_a_restarted_node_learns_from_its_peers_that_all_know_streams(self):
        with Ring() as ring:
            restarted, _, dead = ring.nodes
            ring.kill(dead)
            ring.kill(restarted)
            ring.start(restarted)
            ring.await_true("PONG", lambda: ring.call(restarted, "PING") == b"PONG")
            self.assertEqual(ring.call(restarted, "XADD", "s", "1-1", "f", "v"), b"1-1")

    def test_a_durable_node_answers_while_it_reads_its_disk(self):
        with slow_reads(20) as switch, ColdRing("durable", racks=2) as ring:
            node = ring.nodes[0]
            with ring.client(node) as client:
                client.pipeline([("SET", i, random.randbytes(20_000)) for i in range(1000)])
            ring.await_settled()
            ring.kill(node)
            pathlib.Path(switch).touch()
            ring.start(node)
            ring.await_true("it listens", lambda: persistence(ring, node)["loading"] == "1")
            with ring.client(node) as client:
                self.assertRegex(client.call("PING"), b"^LOADING ")
                self.assertRegex(client.call("GET", 1), b"^LOADING ")
                replies = client.pipeline([["MULTI"], ["SET", "k", 1], ["EXEC"]])
                self.assertRegex(replies[2], b"^EXECABORT ")
                self.assertIn(b"LOADING", client.must("RING", "STATUS"))
                self.assertEqual(persistence(ring, node)["loading_source"], "disk")
                self.assertFalse(is_ready(node))
                self.assertIn(b"bootstrap: reading its disk", client.must("RING", "TASKS"))
                with urllib.request.urlopen("http://127.0.0.1:%d/metrics" % node.admin) as page:
                    self.assertRegex(page.read(), b'(?s)_info{dc="dc0",.*\ndyno_loading 1\n')
                os.remove(switch)
                ring.await_true("PONG", lambda: client.call("PING") == b"PONG")
                self.assertEqual(client.must("DBSIZE"), 1000)


if __name__ == "__main__":
    local_ring.main(at_once=3)
