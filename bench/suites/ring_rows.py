# SPDX-License-Identifier: Apache-2.0
"""The rows of bench/compare about three copies. Each measurement has fresh processes, and all its
clients use one node.

ring, extra   Three racks of one node, asked at the primary, beside a primary of the peer with two
              replicas. The peer is measured once for all levels of a command.
older         Three racks of two nodes, beside the same ring of another build (--older).
leader        Three racks of one node at dc_quorum, asked at the leader, beside that build at
              dc_primary.
"""

import argparse
import os
import re
import subprocess
from functools import partial

from contestant import Contestant, await_infos, info
from peer_servers import start_replicated
from ring_cost import Load, RingCost, await_leases

RACKS = 3
# Those of valkey-benchmark, but with a hash or a list for each key.
COMMANDS = {
    "SET": ["SET __key__ __data__"],
    "INCR": ["INCR counter:__rand_int__"],
    "HSET": ["HSET hash:__rand_int__ field __data__"],
    "HINCRBY": ["HINCRBY hash:__rand_int__ field 1"],
    "LPUSH": ["LPUSH list:__rand_int__ __data__"],
    "GET": ["GET __key__"],
    "SETEX": ["SETEX __key__ 100000 __data__"],
    "ZINCRBY": ["ZINCRBY zset:__rand_int__ 1 member"],
    "QUEUE": ["ZADD queue __int__ job:__int__", "ZPOPMIN queue"],
}
# The CPU for a request as a ratio to the peer's: without a quorum, and with one.
GOALS = {
    "SET": (0.55, 0.9),
    "INCR": (0.8, 1.2),
    "HSET": (0.8, 1.1),
    "HINCRBY": (0.9, 1.3),
    "LPUSH": (0.9, 1.3),
    "GET": (0.75, 1.6),
}
EXTRA = [("SET", 1), ("GET", 1), ("SETEX", 16), ("ZINCRBY", 16), ("QUEUE", 16)]
OLDER_GOAL = 1.0
LEADER_GOAL = 1.15


def start_ring(arguments, root, racks=RACKS, nodes=1, options=(), flags=()):
    """`options` are for scripts/ring, and `flags` for its nodes."""
    script = os.path.join(root, "scripts", "ring")
    words = [script, "--racks", str(racks), "--nodes", str(nodes), "--server", arguments.server]
    for base in range(23000, 33000, 100):
        ports = ["--base-port", str(base), *options, "--", "--storage-mode=off", *flags]
        ports += arguments.dyno_flags.split()
        process = subprocess.Popen(words + ports, stdout=subprocess.PIPE, text=True)
        text = ""
        for line in process.stdout:
            text += line
            if " nodes serve" in line:
                pids = [int(pid) for pid in re.findall(r"\(pid (\d+)\)", text)]
                return Contestant(process, pids, list(range(base, base + racks * nodes)))
        process.wait()
    raise OSError("no ring: " + text)


def primary_of(ring):
    await_infos(ring, lambda all: any(each["ring_primary"] == "all" for each in all), "a primary")
    return next(port for port in ring.ports if info(port)["ring_primary"] == "all")


def load_of(test, pipeline):
    return Load(COMMANDS[test], pipeline, needs_keys=test == "GET")


class RingRows:
    def __init__(self, comparison, root):
        self.comparison, self.root = comparison, root
        self.arguments = comparison.arguments
        self.cost = RingCost(comparison)

    def run(self):
        for test, (alone, quorum) in GOALS.items():
            goals = {"dc_one": alone, "dc_quorum": quorum, "dc_primary": alone}
            self.beside_peer("ring", test, 16, goals)
        for test, pipeline in EXTRA:
            self.beside_peer("extra", test, pipeline, {"dc_one": None, "dc_quorum": None})

    def beside_peer(self, kind, test, pipeline, goals):
        load = load_of(test, pipeline)
        rows = [
            (f"{kind} {test} {level.upper()} P={pipeline}", partial(self.ring, load, level), goal)
            for level, goal in goals.items()
        ]
        self.cost.compare(partial(self.peer, load), rows)

    def peer(self, load):
        with start_replicated(self.arguments, RACKS - 1) as peer:
            return self.cost.measure(peer, peer.ports[0], load)

    def of_build(self, server):
        return argparse.Namespace(**vars(self.arguments) | {"server": server})

    def ring(self, load, level, server=None):
        with start_ring(self.of_build(server or self.arguments.server), self.root) as ring:
            if "INCR" in load.commands[0]:
                await_leases(ring)
            return self.cost.measure(ring, primary_of(ring), load, level)

    def run_beside_older(self):
        for test in ("SET", "GET"):
            for level in ("dc_one", "dc_quorum"):
                older, ours = (
                    partial(self.plain_ring, server, load_of(test, 16), level)
                    for server in (self.arguments.older, self.arguments.server)
                )
                self.cost.compare(older, [(f"older {test} {level.upper()} P=16", ours, OLDER_GOAL)])
        for test, pipeline in [(test, 16) for test in GOALS] + [("SET", 1), ("GET", 1)]:
            load = load_of(test, pipeline)
            row = f"leader {test} P={pipeline}", partial(self.ring, load, "dc_quorum"), LEADER_GOAL
            self.cost.compare(partial(self.ring, load, "dc_primary", self.arguments.older), [row])

    def plain_ring(self, server, load, level):
        with start_ring(self.of_build(server), self.root, nodes=2) as ring:
            return self.cost.measure(ring, ring.ports[0], load, level)
