#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A ring is upgraded node by node from --old to --server, under dyno-bench's verify mode.

Nothing that was acknowledged may be lost, come back, differ between nodes or be counted wrongly,
and the data from before the upgrade is at every node afterwards. A quick run has a few cases, and
scripts/upgrade-test all.
"""

import collections
import functools
import glob
import os
import random
import signal

import local_ring
import ring_verify
import tally
from durable_data import fill_collections, fill_moves, fill_strings
from durable_node import differences, everything
from ring_join import DURABLE, GrowingRing, SingleNode
from ring_mixed import add_fractions, words_of
from ring_verify import await_commands, end_load, start_load
from tally import require, same

OF_A_RESTART = ("closed", "connect", "LOADING")


def options_for(level):
    return ["--ring-%s-consistency=%s" % (of, level) for of in ("read", "write") if level]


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
        self.builds[node] = self.new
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
        options = ["--storage-mode=" + mode, *local_ring.WITH_SECRET, *options_for(level)]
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
            await_commands(ring, ring.nodes[0], 500)
            run = end_load(load, is_quorum=level is None)
        finally:
            load.kill()
        failed = sum(error["count"] for error in run["errors"])
        print("%s: %d requests verified, %d failed" % (name, run["requests"], failed))
        require_only_interruptions(ring, run["errors"])
        # The clients of a node that restarts stay with it, and fail for as long as that takes.
        away = sum(error["count"] for error in run["errors"] if error["kind"] in OF_A_RESTART)
        percent = 25 if level is None else 1
        require(failed * 100 < percent * run["requests"], "too many failed: %r" % run["errors"])
        require((failed - away) * 100 < run["requests"], "the ring refused: %r" % run["errors"])
        ring.await_settled()
        for node in ring.nodes:
            with ring.client(node) as client:
                after = everything(client, among=before)
            same(differences(before, after), "", "%s %s" % (node.dc, node.rack))
        same(ring.serves_alone(ring.nodes[1]), level is not None, "one rack serves alone")


def nodes_join_by_the_other_build(level, old, new):
    """Each takes the ring's level, also from what it has stored under the old build."""
    with JoinedRing(old, new, storage=DURABLE, base=(), options=options_for(level)) as ring:
        ring.upgrade(ring.nodes[0])
        joined = []
        for build, contact in (old, ring.nodes[0]), (new, ring.nodes[1]):
            node = ring.newcomer(rack=contact.rack, contacts=[contact.peer])
            ring.builds[node] = build
            joined.append(ring.add(node))
            ring.await_stable()
            same(ring.setting(node, "ring.write_consistency"), level or "dc_quorum")
        for node in reversed(ring.nodes[1:]):
            ring.upgrade(node)
        same(ring.call(ring.nodes[0], "ACL", "SETUSER", "shared"), b"OK")
        for node in joined:
            require(b"shared" in ring.call(node, "ACL", "USERS"), "the user is not at all nodes")
            same(ring.setting(node, "ring.write_consistency"), level or "dc_quorum")
        same(ring.serves_alone(joined[0]), bool(level), "one rack serves alone")


def a_created_ring_keeps_its_level(level, old, new):
    chosen = ["--ring-write-consistency=" + level] if level else []
    with CreatedRing(old, new, *chosen, storage=DURABLE) as ring:
        ring.await_true("it is a ring", lambda: ring.create() == b"OK")
        for rack in "rack2", "rack3":
            node = ring.join(rack=rack)
            if ring.ring_info(node)["ring_role"] == "spare":
                plan = ring.call(node, "RING", "PLAN", "ADD", "127.0.0.1:%d" % node.peer)
                ring.call(node, "RING", "COMMIT", plan.split()[-1])
                ring.await_true("it holds keys", lambda n=node: n in ring.holders("n"))
                ring.await_stable()
        number = 0
        for node in reversed(ring.nodes):
            ring.upgrade(node)
            for each in ring.nodes:
                same(ring.call(each, "INCR", "n"), number := number + 1)
        same(ring.serves_alone(ring.nodes[0]), bool(level), "one rack serves alone")


def both_builds_take_all_kinds_of_data(old, new):
    many = ["--databases=1024"]
    with JoinedRing(old + many, new + many, storage=DURABLE, base=()) as ring:
        ring.upgrade(ring.nodes[0])
        for number, node in enumerate(ring.nodes):
            with ring.client(node) as client:
                client.must("SELECT", 200)
                client.must("JSON.SET", "document%d" % number, "$", number)
                client.must("BF.ADD", "filter", number)
                client.must("XADD", "stream", "IDMP", "producer", number, "*", "field", "value")
        ring.await_settled()
        for node in ring.nodes:
            with ring.client(node) as client:
                client.must("CLIENT", "CONSISTENCY", "READ", "dc_one")
                client.must("SELECT", 200)
                for number in range(3):
                    same(client.must("JSON.GET", "document%d" % number), b"%d" % number)
                same(client.must("BF.MEXISTS", "filter", 0, 1, 2), [1, 1, 1])
                same(client.must("XLEN", "stream"), 3)


def a_snapshot_needs_one_upgraded_rack(old, new):
    with UpgradedRing("durable", old, new) as ring:
        first, second = (node for node in ring.nodes if (node.dc, node.rack) == ("dc1", "rack0"))
        ring.upgrade(first)
        reply = ring.call(first, "RING", "SNAPSHOT", "s", "ALL")
        require(b":%d: it runs an older release" % second.peer in reply, reply)
        same(glob.glob(ring.directory + "/data*/snapshots/s"), [])
        ring.upgrade(second)
        same(len(ring.call(first, "RING", "SNAPSHOT", "s", "ALL")), 2, "parts")


class DurableTrio(TwoBuilds, local_ring.DiskRing):
    def __init__(self, old, new):
        super().__init__(old, new, options=["--storage-mode=durable"], base=())


def a_node_keeps_its_vote(old, new):
    """Two racks elect without the third, so neither takes a change of its build for a restore."""
    with DurableTrio(old, new) as ring:
        absent, *pair = ring.nodes
        ring.await_true("all are ready", lambda: all(map(ring.is_ready, ring.nodes)))
        same(ring.call(absent, "SET", "k", "v"), b"OK")
        ring.kill(absent)
        for builds in (new, old), (new, old), (new, new), (new, new):
            for node, build in zip(pair, builds):
                ring.kill(node)
                ring.builds[node] = build
            for node in pair:
                ring.start(node)
            ring.await_true("two elect", lambda: ring.call(pair[0], "GET", "k") == b"v")


def the_old_build_leaves_a_new_directory_alone(old, new):
    with DurableTrio(old, new) as ring:
        node = ring.nodes[0]
        ring.await_true("all are ready", lambda: all(map(ring.is_ready, ring.nodes)))
        same(ring.call(node, "SET", "k", "v"), b"OK")
        for build in new, old, new:
            ring.kill(node)
            ring.builds[node] = build
            ring.start(node)
            if build is old:
                same(node.process.wait(tally.PATIENCE), 1)
                require("format 6" in ring.log(node), ring.log(node))
            else:
                ring.await_true("it serves", lambda: ring.call(node, "GET", "k") == b"v")
        require(not os.path.exists(ring.path(node) + "/damaged"), "it was taken for damaged")


def main():
    parser = tally.arguments(__doc__)
    parser.add_argument("--old", required=True, help="command line of the older server")
    parser.add_argument("--bench", required=True, help="dyno-bench")
    parser.add_argument("--only", default="", help="run the cases with this in their name")
    given = parser.parse_args()
    ring_verify.BENCH.append(os.path.abspath(given.bench))
    builds = words_of(given.old), words_of(given.server)
    count = tally.Tally("ring_upgrade")
    cases = [("joined", nodes_join_by_the_other_build, None)]
    cases += [("joined at dc_one", tally.heavy(nodes_join_by_the_other_build), "dc_one")]
    cases += [("created", a_created_ring_keeps_its_level, None)]
    cases += [("created at dc_primary", tally.heavy(a_created_ring_keeps_its_level), "dc_primary")]
    cases += [("all kinds of data", both_builds_take_all_kinds_of_data)]
    cases += [("snapshot", a_snapshot_needs_one_upgraded_rack)]
    cases += [("keeps its vote", a_node_keeps_its_vote)]
    cases += [("no way back in place", the_old_build_leaves_a_new_directory_alone)]
    for level in None, "dc_primary", "dc_one":
        for kind, mode in ("durable", "durable"), ("in memory", "off"):
            name = "%s, %s" % (kind, level or "no level")
            is_default = (mode, level) == ("durable", None)
            case = upgrades_under_load if is_default else tally.heavy(upgrades_under_load)
            cases.append((name, case, name, mode, level))
    for case in cases:
        if given.only in case[0]:
            count.run(*case, *builds)
    count.finish()


if __name__ == "__main__":
    main()
