#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A ring is upgraded node by node from --old to --server, under dyno-bench's verify mode.

Nothing that was acknowledged may be lost, come back, differ between nodes or be counted wrongly,
and the data from before the upgrade is at every node afterwards. scripts/upgrade-test runs this.
"""

import os
import random
import signal
import subprocess

import local_ring
import ring_verify
import tally
from durable_data import fill_collections, fill_moves, fill_strings
from durable_node import differences, everything
from ring_mixed import add_fractions, words_of
from ring_verify import await_commands, end_load, start_load
from tally import require, same


class UpgradedRing(local_ring.DiskRing):
    """Two data centers of three racks. One rack has two nodes, which forward to each other."""

    def __init__(self, mode, old, new):
        options = ["--storage-mode=" + mode]
        super().__init__(dcs=2, nodes=lambda *place: 2 if place == (1, 0) else 1, options=options)
        self.new = new
        self.builds = dict.fromkeys(self.nodes, old)

    def start(self, node):
        local_ring.SERVER[:] = self.builds[node]
        super().start(node)

    def upgrade(self, node):
        """As the manual has it. The load goes on while the node is away, and once it is back."""
        self.await_true("none is behind", lambda: self.ring_info(node)["ring_hint_slots"] == "0")
        node.process.send_signal(signal.SIGTERM)
        same(local_ring.ended(node.process), 0, "exit code of the old build")
        await_commands(self, self.nodes[self.nodes.index(node) - 1], 200)
        self.builds[node] = self.new + local_ring.WITH_SECRET + ["--peer-allow-unauthenticated=yes"]
        self.start(node)
        self.await_normal(self.nodes)
        await_commands(self, node, 500)


def fill(ring):
    with ring.client(ring.nodes[0]) as client:
        for fill_some in fill_strings, fill_collections, fill_moves:
            fill_some(client)
        add_fractions(client, random.Random(1))
        ring.await_settled()
        return everything(client)


def require_only_interruptions(ring, errors):
    for error in errors:
        is_of_connection = any(":%d" % node.port in error["first"] for node in ring.nodes)
        is_transient = error["first"].lstrip("-").startswith(ring_verify.ERRORS)
        require(is_of_connection or is_transient, "unexpected error: %r" % error)


def upgrades_under_load(name, mode, old, new):
    with UpgradedRing(mode, old, new) as ring:
        before = fill(ring)
        load = start_load(ring)
        try:
            await_commands(ring, ring.nodes[0], 500)
            for number, node in enumerate(ring.nodes, 1):
                ring.upgrade(node)
                print("%s: %d of %d nodes upgraded" % (name, number, len(ring.nodes)), flush=True)
            for node in ring.nodes:
                same(ring.call(node, "CONFIG", "SET", "peer-allow-unauthenticated", "no"), b"OK")
            await_commands(ring, ring.nodes[0], 500)
            run = end_load(load)
        finally:
            load.kill()
        failed = sum(error["count"] for error in run["errors"])
        print("%s: %d requests verified, %d failed" % (name, run["requests"], failed))
        require_only_interruptions(ring, run["errors"])
        require(failed * 100 < run["requests"], "over 1 %% have failed: %r" % run["errors"])
        ring.await_settled()
        for node in ring.nodes:
            with ring.client(node) as client:
                after = {key: value for key, value in everything(client).items() if key in before}
            same(differences(before, after), "", "%s %s" % (node.dc, node.rack))


def further_databases_wait_for_the_last_node(old, new):
    ring = UpgradedRing("durable", old, new)
    first, last = ring.nodes[0], ring.nodes[-1]
    ring.new = new + ["--databases=1024"]
    ring.builds = {node: old if node is last else ring.new for node in ring.nodes}
    with ring, ring.client(first) as client:
        client.must("SET", "k", "v")
        for words in ["SELECT", 16], ["MOVE", "k", 200], ["COPY", "k", "j", "DB", 16]:
            require(b"upgrade 127.0.0.1:%d" % last.peer in client.call(*words), words)
        client.must("FLUSHALL")
        client.must("SET", "later", "v")
        ring.await_true("it follows", lambda: ring.call(last, "KEYS", "*") == [b"later"])
        last.process.send_signal(signal.SIGTERM)
        local_ring.ended(last.process)
        ring.builds[last] = ring.new
        ring.start(last)
        ring.await_normal(ring.nodes)
        same(client.call("MOVE", "later", 200), 1)


def main():
    parser = tally.arguments(__doc__)
    parser.add_argument("--old", required=True, help="command line of the older server")
    parser.add_argument("--bench", required=True, help="dyno-bench")
    given = parser.parse_args()
    ring_verify.BENCH.append(os.path.abspath(given.bench))
    builds = words_of(given.old), words_of(given.server)
    count = tally.Tally("ring_upgrade")
    for name, mode in ("durable", "durable"), ("in memory", "off"):
        count.run(name, upgrades_under_load, name, mode, *builds)
    if subprocess.run(builds[0] + ["--databases=17", "--check-config"], capture_output=True,
                      check=False).returncode != 0:
        count.run("further databases", further_databases_wait_for_the_last_node, *builds)
    count.finish()


if __name__ == "__main__":
    main()
