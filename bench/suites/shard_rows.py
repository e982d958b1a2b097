# SPDX-License-Identifier: Apache-2.0
"""The rows of bench/compare about pipelined SET on three racks of four nodes.

shards, one node asked   At dc_one, beside three racks of one node.
shards, cluster          With the cluster clients of the peer's benchmark, beside a cluster of the
                         peer that has four primaries with two replicas each.
"""

import argparse
from functools import partial
from typing import Any

from contestant import Contestant
from cpu_meter import CpuMeter
from peer_servers import run_tool, start_cluster
from ring_cost import CPU, Figures, RingCost
from ring_rows import RACKS, load_of, start_ring

NODES, PIPELINE = 4, 16
FORWARDED_GOAL, CLUSTER_GOAL = 1.5, 1.0


class ShardRows:
    def __init__(self, comparison: Any, root: str) -> None:
        self.root = root
        self.arguments: argparse.Namespace = comparison.arguments
        self.cost = RingCost(comparison)

    def run(self) -> None:
        row = "shards, one node asked", partial(self.at_one_node, NODES), FORWARDED_GOAL
        self.cost.compare(partial(self.at_one_node, 1), [row], ("1 to a rack", "4 to a rack"))
        rows = [
            (f"shards, cluster {level.upper()}", partial(self.ring_cluster, level), CLUSTER_GOAL)
            for level in ("dc_quorum", "dc_one", "dc_primary")
        ]
        self.cost.compare(self.peer_cluster, rows)

    def at_one_node(self, nodes: int) -> Figures:
        with start_ring(self.arguments, self.root, nodes=nodes) as ring:
            return self.cost.measure(ring, ring.ports[0], load_of("SET", PIPELINE), "dc_one")

    def ring_cluster(self, level: str) -> Figures:
        flags = ["--ring-redis-cluster", "yes", "--ring-write-consistency", level]
        flags += ["--ring-redirect", "no"]
        with start_ring(self.arguments, self.root, nodes=NODES, flags=flags) as ring:
            return self.as_cluster_clients(ring)

    def peer_cluster(self) -> Figures:
        with start_cluster(self.arguments, NODES, RACKS) as peer:
            return self.as_cluster_clients(peer)

    def as_cluster_clients(self, servers: Contestant) -> Figures:
        """Only the CPU: in this mode the tool notices its end up to a quarter of a second late."""
        words = ["--cluster", "-p", str(servers.ports[0]), "-t", "set", "-c", "50", "-q"]
        words += [*self.cost.shape(PIPELINE), "-n", str(self.cost.requests), "--threads", "1"]
        cpu_us, _ = CpuMeter(servers).measure(lambda: run_tool(self.arguments, "benchmark", *words))
        return {CPU: cpu_us / self.cost.requests}
