#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A ring is upgraded node by node from --old to --server, under dyno-bench's verify mode.

Nothing that was acknowledged may be lost, come back, differ between nodes or be counted wrongly,
and the data from before the upgrade is at every node afterwards. A quick run has a few cases, and
scripts/upgrade-test all.
"""

import collections
import functools
import os
import random
import shutil
import signal
import subprocess
import sys

import local_ring
import ring_verify
import tally
from durable_data import fill_collections, fill_moves, fill_strings
from durable_node import differences, everything
from ring_join import DURABLE, GrowingRing, SingleNode
from ring_mixed import add_fractions, words_of
from ring_verify import await_commands, end_load, start_load
from tally import require, same


class TwoBuilds:
    """For a kind of ring: its nodes run the old build, until `builds` has another for them."""

    def __init__(self, old, new, *options, **shape):
        super().__init__(*options, **shape)
        self.new = new
        self.builds = collections.defaultdict(lambda: old)

    def start(self, node):
        local_ring.SERVER[:] = self.builds[node]
        super().start(node)

    def upgrade(self, node, meanwhile=lambda: None):
        """As the manual has it."""
        self.await_true("none is behind", lambda: self.ring_info(node)["ring_hint_slots"] == "0")
        node.process.send_signal(signal.SIGTERM)
        same(local_ring.ended(node.process), 0, "exit code of the former process")
        meanwhile()
        self.builds[node] = self.new + local_ring.WITH_SECRET + ["--peer-allow-unauthenticated=yes"]
        self.start(node)
        self.await_normal(self.nodes)
        self.await_true("it is ready", lambda: self.is_ready(node))

    def serves_alone(self, node):
        """Whether it takes a write when the other racks are gone, which ends them."""
        for other in self.nodes:
            if (other.dc, other.rack) != (node.dc, node.rack):
                self.kill(other)
        self.await_nodes_up(node, sum(each.process.poll() is None for each in self.nodes))
        reply = self.call(node, "SET", "alone", "v")
        require(reply.startswith((b"OK", b"NOREPLICAS")), reply)
        return reply == b"OK"


class UpgradedRing(TwoBuilds, local_ring.DiskRing):
    """Two data centers of three racks. One rack has two nodes, which forward to each other."""

    def __init__(self, mode, old, new, level=None):
        options = ["--storage-mode=" + mode]
        if level:
            options += ["--ring-read-consistency=" + level, "--ring-write-consistency=" + level]
        shape = {"dcs": 2, "nodes": lambda *place: 2 if place == (1, 0) else 1}
        super().__init__(old, new, options=options, base=(), **shape)


class JoinedRing(TwoBuilds, GrowingRing):
    pass


class CreatedRing(TwoBuilds, SingleNode):
    pass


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


def upgrades_under_load(name, mode, level, old, new):
    with UpgradedRing(mode, old, new, level) as ring:
        before = fill(ring)
        # Otherwise all clients would end up at the node that is upgraded last.
        load = start_load(ring, ["--no-failover"], level=None)
        try:
            await_commands(ring, ring.nodes[0], 500)
            for number, node in enumerate(ring.nodes, 1):
                # The load goes on while the node is away, and once it is back.
                neighbour = ring.nodes[number - 2]
                ring.upgrade(node, functools.partial(await_commands, ring, neighbour, 200))
                await_commands(ring, node, 500)
                for upgraded in ring.nodes[:number]:
                    same(ring.call(upgraded, "SET", "upgraded", number), b"OK")
                print("%s: %d of %d nodes upgraded" % (name, number, len(ring.nodes)), flush=True)
            for node in ring.nodes:
                same(ring.call(node, "CONFIG", "SET", "peer-allow-unauthenticated", "no"), b"OK")
            await_commands(ring, ring.nodes[0], 500)
            run = end_load(load, is_quorum=level == "dc_quorum")
        finally:
            load.kill()
        failed = sum(error["count"] for error in run["errors"])
        print("%s: %d requests verified, %d failed" % (name, run["requests"], failed))
        require_only_interruptions(ring, run["errors"])
        # At a quorum, a data center has none while its second rack restarts, and then its last
        # rack refuses until it is upgraded.
        percent = 25 if level == "dc_quorum" else 1
        require(failed * 100 < percent * run["requests"], "too many failed: %r" % run["errors"])
        ring.await_settled()
        for node in ring.nodes:
            with ring.client(node) as client:
                after = everything(client, among=before)
            same(differences(before, after), "", "%s %s" % (node.dc, node.rack))
        same(ring.serves_alone(ring.nodes[1]), level == "dc_primary", "one rack serves alone")


def a_node_that_has_joined_gets_the_default(old, new):
    """The old build has stored its own defaults there."""
    with JoinedRing(old, new, storage=DURABLE, base=()) as ring:
        joined = ring.join(rack="rack1")
        for node in reversed(ring.nodes):
            ring.upgrade(node)
        same(ring.call(ring.nodes[0], "ACL", "SETUSER", "shared"), b"OK")
        require(b"shared" in ring.call(joined, "ACL", "USERS"), "the user is not at all nodes")
        same(ring.serves_alone(joined), False, "one rack serves alone")


def a_created_ring_gets_the_default(level, old, new):
    """It keeps its primary until the last node is upgraded, and a level that a node is given."""
    chosen = ["--ring-write-consistency=" + level] if level else []
    with CreatedRing(old, new, *chosen, storage=DURABLE) as ring:
        ring.await_true("it is a ring", lambda: ring.create() == b"OK")
        for rack in "rack2", "rack3":
            node = ring.join(*chosen, rack=rack)
            if ring.ring_info(node)["ring_role"] == "spare":
                plan = ring.call(node, "RING", "PLAN", "ADD", "127.0.0.1:%d" % node.peer)
                ring.call(node, "RING", "COMMIT", plan.split()[-1])
                ring.await_true("it holds keys", lambda n=node: n in ring.holders("n"))
                ring.await_stable()
        number = 0
        for node in ring.nodes[2], ring.nodes[2], ring.nodes[1], ring.nodes[0]:
            ring.upgrade(node)
            for each in ring.nodes:
                ring.call(each, "CONFIG", "RESETSTAT")
            for each in ring.nodes:
                same(ring.call(each, "INCR", "n"), number := number + 1)
                same(ring.call(each, "GET", "n"), b"%d" % number)
            require(ring.figure(ring.nodes[2], "keyspace_hits") == 0, "the last rack has read")
        same(ring.serves_alone(ring.nodes[0]), bool(level), "one rack serves alone")


def further_databases_wait_for_the_last_node(old, new):
    ring = UpgradedRing("durable", old, new)
    first, last = ring.nodes[0], ring.nodes[-1]
    ring.new = new + ["--databases=1024"]
    ring.builds = {node: old if node is last else ring.new for node in ring.nodes}
    with ring, ring.client(first) as client:
        client.must("SET", "k", "v")
        for words in ["SELECT", 16], ["MOVE", "k", 200], ["COPY", "k", "j", "DB", 16]:
            require(b"upgrade 127.0.0.1:%d" % last.peer in client.call(*words), words)
        require(b"upgrade 127" in client.call("JSON.SET", "document", "$", "1"), "JSON is taken")
        client.must("XADD", "stream", "*", "field", "value")
        client.must("FLUSHALL")
        client.must("SET", "later", "v")
        ring.await_true("it follows", lambda: ring.call(last, "KEYS", "*") == [b"later"])
        last.process.send_signal(signal.SIGTERM)
        local_ring.ended(last.process)
        ring.builds[last] = ring.new
        ring.start(last)
        ring.await_normal(ring.nodes)
        same(client.call("MOVE", "later", 200), 1)
        client.must("JSON.SET", "document", "$", "1")


def a_ring_does_without_ring_retired(old, new):
    """By the steps of the changelog."""

    class RetiredRing(JoinedRing):
        retired = [local_ring.Node("a", "gone", 0)]

        def seeds(self, dialer):
            return super().seeds(dialer) + [node.seed(node.peer) for node in self.retired]

    with RetiredRing(old, new, storage=DURABLE, base=(), options=["--ring-retired=a"]) as ring:
        same(ring.call(ring.nodes[0], "SET", "kept", "v"), b"OK")
        spare = ring.add(ring.newcomer("--ring-tokens=none"))
        ring.await_stable()
        ring.options = []
        for node in ring.nodes:
            ring.upgrade(node)
        ring.kill(ring.nodes[1])
        shutil.rmtree(ring.path(ring.nodes[1]))
        ring.start(ring.nodes[1])
        ring.await_normal(ring.nodes)
        for node in ring.nodes:
            same(ring.call(node, "GET", "kept"), b"v")
        require(b"gone" not in ring.call(spare, "RING", "STATUS"), "the data center is back")


def main():
    parser = tally.arguments(__doc__)
    parser.add_argument("--old", help="command line of the older server")
    parser.add_argument("--bench", required=True, help="dyno-bench")
    parser.add_argument("--only", default="", help="run the cases with this in their name")
    given = parser.parse_args()
    if given.old is None:
        print("skipped: no --old server; a shallow clone needs git fetch --unshallow to build one")
        sys.exit(77)  # Skipped, for meson.
    ring_verify.BENCH.append(os.path.abspath(given.bench))
    builds = words_of(given.old), words_of(given.server)
    count = tally.Tally("ring_upgrade")
    cases = [("joined", a_node_that_has_joined_gets_the_default)]
    cases += [("created", a_created_ring_gets_the_default, None)]
    cases += [("created at dc_primary", tally.heavy(a_created_ring_gets_the_default), "dc_primary")]
    cases += [("retired", a_ring_does_without_ring_retired)]
    for level in None, "dc_quorum", "dc_primary":
        for kind, mode in ("durable", "durable"), ("in memory", "off"):
            name = "%s, %s" % (kind, level or "no level")
            is_default = (mode, level) == ("durable", None)
            case = upgrades_under_load if is_default else tally.heavy(upgrades_under_load)
            cases.append((name, case, name, mode, level))
    if subprocess.run(builds[0] + ["--databases=17", "--check-config"], capture_output=True,
                      check=False).returncode != 0:
        cases.append(("further databases", further_databases_wait_for_the_last_node))
    for case in cases:
        if given.only in case[0]:
            count.run(*case, *builds)
    count.finish()


if __name__ == "__main__":
    main()
