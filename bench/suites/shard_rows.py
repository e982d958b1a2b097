# SPDX-License-Identifier: Apache-2.0
"""The rows of bench/compare about three racks of four nodes.

shards, one node asked   Pipelined SET at dc_one, beside three racks of one node.
shards, cluster LEVEL    Pipelined SET with the cluster clients of the peer's benchmark, beside a
                         cluster of the peer that has four primaries with two replicas each.
shards, cluster LOAD     The same for other features at the default level, with and without a
                         pipeline. These loads have one key or a few in each hash slot, and the tool
                         sends a whole pipeline to one slot.
"""

import argparse
import shlex
from functools import partial
from typing import Any, NamedTuple

from contestant import Contestant, info
from cpu_meter import CpuMeter
from feature_loads import COUNTER
from peer_servers import run_tool, start_cluster
from ring_cost import CPU, Figures, RingCost
from ring_rows import RACKS, load_of, start_ring

NODES, PIPELINE = 4, 16
FORWARDED_GOAL, CLUSTER_GOAL = 1.5, 1.0
CLUSTER = "shards, cluster"


class ClusterLoad(NamedTuple):
    """In the placeholders of the peer's benchmark, where {tag} picks a slot of the node asked."""

    request: str
    fill: str = ""


DATA = "x" * 32
STRING = "SET k:{tag} " + DATA
HASH = "HSET h:{tag} f__rand_int__ " + DATA
ZSET = "ZADD z:{tag} __rand_int__ m__rand_int__"
TEN_KEYS = [f"k{number}:{{tag}}" for number in range(10)]
TEN_STRINGS = "MSET " + " ".join(f"{key} {DATA}" for key in TEN_KEYS)
LOADS = {
    "SET": ClusterLoad(STRING),
    "GET": ClusterLoad("GET k:{tag}", STRING),
    "SET 4 KB": ClusterLoad("SET k:{tag} " + "x" * 4000),
    "SET EX": ClusterLoad(STRING + " EX 600"),
    "INCR": ClusterLoad("INCR k:{tag}"),
    "HSET": ClusterLoad(HASH),
    "HGETALL": ClusterLoad("HGETALL h:{tag}", HASH),
    "RPUSH": ClusterLoad("RPUSH l:{tag} " + DATA),
    "SADD": ClusterLoad("SADD s:{tag} m__rand_int__"),
    "ZADD": ClusterLoad(ZSET),
    "ZRANGE 10": ClusterLoad("ZRANGE z:{tag} 0 9", ZSET),
    "XADD": ClusterLoad("XADD x:{tag} * f " + DATA),
    "MSET 10": ClusterLoad(TEN_STRINGS),
    "MGET 10": ClusterLoad("MGET " + " ".join(TEN_KEYS), TEN_STRINGS),
    "script": ClusterLoad(f'EVAL "{COUNTER}" 1 k:{{tag}}'),
}
LEVELS_LOAD = ClusterLoad("SET key:{tag}:__rand_int__ xxx")


class ShardRows:
    def __init__(self, comparison: Any, root: str) -> None:
        self.comparison, self.root = comparison, root
        self.arguments: argparse.Namespace = comparison.arguments
        self.cost = RingCost(comparison)

    def run(self) -> None:
        row = "shards, one node asked", partial(self.at_one_node, NODES), FORWARDED_GOAL
        self.cost.compare(partial(self.at_one_node, 1), [row], ("1 to a rack", "4 to a rack"))
        levels = {level.upper(): level for level in ("dc_quorum", "dc_one", "dc_primary")}
        self.beside_cluster(LEVELS_LOAD, PIPELINE, levels)
        self.run_features()

    def run_features(self) -> None:
        wanted = {
            f"{name} P={pipeline}": (load, pipeline)
            for name, load in LOADS.items()
            for pipeline in (PIPELINE, 1)
            if self.comparison.wanted(f"{CLUSTER} {name} P={pipeline}")
        }
        if wanted and not self.tool_varies_slots():
            why = "the peer's benchmark uses one slot of each node; expected that of Valkey 9"
            print(f"{CLUSTER} features: left out: {why}")
            return
        for name, (load, pipeline) in wanted.items():
            self.beside_cluster(load, pipeline, {name: "dc_quorum"})

    def tool_varies_slots(self) -> bool:
        """That of Redis 7.0 does not, and would put each load on four keys."""
        with start_cluster(self.arguments, NODES, 1) as peer:
            self.send(peer, STRING, 1, 1000)
            return not info(peer.ports[0])["db0"].startswith("keys=1,")

    def beside_cluster(self, load: ClusterLoad, pipeline: int, levels: dict[str, str]) -> None:
        """`levels` has the level of each row, by the end of its name."""
        rows = [
            (f"{CLUSTER} {name}", partial(self.ring, load, pipeline, level), CLUSTER_GOAL)
            for name, level in levels.items()
        ]
        self.cost.compare(partial(self.peer, load, pipeline), rows)

    def at_one_node(self, nodes: int) -> Figures:
        with start_ring(self.arguments, self.root, nodes=nodes) as ring:
            return self.cost.measure(ring, ring.ports[0], load_of("SET", PIPELINE), "dc_one")

    def ring(self, load: ClusterLoad, pipeline: int, level: str) -> Figures:
        flags = ["--ring-redis-cluster", "yes", "--ring-write-consistency", level]
        flags += ["--ring-redirect", "no"]
        with start_ring(self.arguments, self.root, nodes=NODES, flags=flags) as ring:
            return self.as_cluster_clients(ring, load, pipeline)

    def peer(self, load: ClusterLoad, pipeline: int) -> Figures:
        with start_cluster(self.arguments, NODES, RACKS) as peer:
            return self.as_cluster_clients(peer, load, pipeline)

    def as_cluster_clients(self, servers: Contestant, load: ClusterLoad, pipeline: int) -> Figures:
        """Only the CPU: in this mode the tool notices its end up to a quarter of a second late."""
        meter = CpuMeter(servers)
        if load.fill:
            self.send(servers, load.fill, 1, self.cost.requests)
            meter.await_rest()
        requests = self.cost.requests_at(pipeline)
        cpu_us, _ = meter.measure(partial(self.send, servers, load.request, pipeline, requests))
        return {CPU: cpu_us / requests}

    def send(self, servers: Contestant, command: str, pipeline: int, requests: int) -> None:
        words = ["--cluster", "-p", str(servers.ports[0]), "-c", "50", "-q", "--threads", "1"]
        words += [*self.cost.shape(pipeline), "-n", str(requests)]
        run_tool(self.arguments, "benchmark", *words, *shlex.split(command))
