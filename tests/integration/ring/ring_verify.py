#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Two data centers of three racks under dyno-bench's verify mode, while nodes are killed and
stopped and the data centers are far apart, cut off from each other, or heard one way only.

The load tool writes and reads every type through all nodes, and reads everything back at the end:
nothing may be lost, come back, differ between nodes or be counted wrongly.
"""

import json
import signal
import subprocess
import sys
import time
import unittest

import local_ring
import resp_client
from held_link import HeldLink
from local_ring import Ring
from tally import PATIENCE

ERRORS = ("LOADING", "NOREPLICAS", "CLUSTERDOWN", "TRYAGAIN", "UNKNOWN", "ERR Dynomite: Failed")
KILLED = 1  # Connections to this node may break.
BENCH = []


def take_bench(arguments):
    """Takes --bench PROGRAM out of the command line."""
    at = arguments.index("--bench")
    BENCH.append(arguments[at + 1])
    del arguments[at : at + 2]


def start_load(ring, more=(), level="dc_quorum"):
    """It goes on until end_load(). Without a level, at the ring's."""
    words = [BENCH[0], "--verify", "-q", "--no-info", "-c", "12", "--rate", "1500"]
    words += ["--duration", "3h", "--verify-settle", "5s", "--json", "-", *more]
    # Every node may be asked, and they are not the same data center's.
    words += ["--allow-stale"] + (["--read-level", level, "--write-level", level] if level else [])
    for node in ring.nodes:
        words += ["-e", "127.0.0.1:%d,dc=%s,rack=%s" % (node.port, node.dc, node.rack)]
    return subprocess.Popen(words, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)


def await_commands(ring, node, count):
    """Until so many more have arrived there: a busy machine takes its time."""

    def so_far():
        with ring.client(node) as client:
            return int(resp_client.info(client, "stats")["total_reads_processed"])

    end = so_far() + count
    ring.await_true("the load goes on", lambda: so_far() >= end)


def end_load(load, is_quorum=True):
    """Has all read back; what it reports when that is as it must be."""
    load.send_signal(signal.SIGINT)
    text = load.communicate(timeout=4 * PATIENCE)[0].decode()
    if load.returncode != 0:
        raise AssertionError(text)
    run = json.loads(text[text.index("{") : text.rindex("}") + 1])["runs"][-1]
    # A quorum write misses no earlier one, which --allow-stale would let pass.
    if is_quorum and run["verify"]["findings"]["stale increments"]["count"] > 0:
        raise AssertionError(text)
    return run


class VerifyTest(unittest.TestCase):
    def test_faults_under_load(self):
        def route(dialer, node):
            return HeldLink(node.peer) if dialer.dc != node.dc else None

        with Ring(racks=3, dcs=2, options=["--server-threads=1"], route=route) as ring:
            for link in ring.links.values():
                link.delay_seconds = 0.02
            load = start_load(ring)
            try:
                self.make_faults(ring)
                time.sleep(1)
                await_commands(ring, ring.nodes[0], 500)
                run = end_load(load)
            finally:
                load.kill()
            killed = ":%d" % ring.nodes[KILLED].port
            for error in run["errors"]:
                if killed not in error["first"]:
                    self.assertTrue(error["first"].lstrip("-").startswith(ERRORS), error)
            self.assertGreater(run["requests"], 500)
            ring.await_settled()

    def make_faults(self, ring):
        near, far = ring.nodes[:3], ring.nodes[3:]
        time.sleep(0.5)
        ring.kill(ring.nodes[KILLED])
        ring.await_nodes_up(near[0], 5)
        ring.start(ring.nodes[KILLED])
        ring.await_normal(ring.nodes)

        ring.pause(far[2])
        ring.await_nodes_up(far[0], 5)
        ring.resume(far[2])
        ring.await_normal(ring.nodes)

        for one_way in (False, True):
            for (dialer, _), link in ring.links.items():
                mine = dialer in near
                link.hold(forth=mine or not one_way, back=not mine or not one_way)
            ring.await_nodes_up(near[0], 3)
            ring.await_nodes_up(far[0], 3)
            for link in ring.links.values():
                link.release()
            ring.await_normal(ring.nodes)


if __name__ == "__main__":
    take_bench(sys.argv)
    local_ring.main()
