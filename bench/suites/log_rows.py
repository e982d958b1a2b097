# SPDX-License-Identifier: Apache-2.0
"""The rows of bench/compare about the write-ahead log and its checkpoints.

One durable node, or three racks, are compared with the peer at `appendfsync everysec`, which has as
many copies. Each load sets the same keys twenty times over, so that it spans several checkpoints.

log, node|racks, SET of SIZE   CPU, and the bytes that a disk gets for each byte of keys and values.
log, racks, eight threads      The share of the first node's CPU that its busiest thread takes.
log, node|racks, latency       Of SETs at --rate without a pipeline, over --soak.
"""

import argparse
import contextlib
import pathlib
import statistics
from collections.abc import Callable
from functools import partial
from typing import Any

from contestant import Contestant
from cpu_meter import CpuMeter
from feature_rows import SETUPS, start_setup
from peer_servers import start_replicated
from ring_cost import CPU, FORMS, P99, P999, Figures, RingCost
from ring_rows import RACKS

WRITTEN, BUSIEST = "written/byte", "busiest thread"
SHOWN = {**FORMS, WRITTEN: "{:.2f}", BUSIEST: "{:.0%}"}
TIMES_OVER = 20
KEY_BYTES = 16
SMALL_BYTES = 100
# The size of the values, the pipeline, and how many times fewer keys there are.
SIZES = {"100 bytes": (SMALL_BYTES, 16, 1), "100 KB": (100_000, 1, 500)}
Measure = Callable[[Contestant], Figures]


def written_bytes(servers: Contestant) -> int:
    files = (pathlib.Path(f"/proc/{pid}/io").read_text() for pid in servers.pids)
    return sum(int(text.split("\nwrite_bytes: ")[1].split()[0]) for text in files)


def thread_times(pid: int) -> dict[str, int]:
    times = {}
    for thread in pathlib.Path(f"/proc/{pid}/task").iterdir():
        with contextlib.suppress(FileNotFoundError):
            times[thread.name] = int((thread / "schedstat").read_text().split()[0])
    return times


class LogRows:
    def __init__(self, comparison: Any, root: str) -> None:
        self.comparison, self.root = comparison, root
        self.arguments: argparse.Namespace = comparison.arguments
        self.cost = RingCost(comparison)

    def run(self) -> None:
        for shape in "node", "racks":
            for size, load in SIZES.items():
                self.compare(f"SET of {size}", shape, partial(self.overwrite, *load))
            self.compare("latency", shape, self.latency, rounds=1)
        self.compare("eight threads", "racks", self.busiest, flags=("--server-threads=8",))

    def compare(
        self, title: str, shape: str, measure: Measure, rounds: int = 0, flags: tuple[str, ...] = ()
    ) -> None:
        name = f"log, {shape}, {title}"
        if not self.comparison.wanted(name):
            return
        replicas = RACKS - 1 if shape == "racks" else 0
        pairs = []
        try:
            for _ in range(rounds or self.arguments.ring_rounds):
                with start_replicated(self.arguments, replicas, "--appendonly", "yes") as peer:
                    theirs = measure(peer)
                setup = SETUPS["durable " + shape]
                with start_setup(self.arguments, self.root, setup, list(flags)) as dyno:
                    pairs.append((theirs, measure(dyno)))
        except OSError as error:
            self.comparison.fail(name, str(error))
            return
        for what in pairs[0][0]:
            sides = [statistics.median(each[what] for each in side) for side in zip(*pairs)]
            # A folder in memory gets no bytes.
            if sides[0] > 0:
                ratio = statistics.median(ours[what] / theirs[what] for theirs, ours in pairs)
                shown = map(SHOWN[what].format, sides)
                self.comparison.report(name, what, *shown, ratio, None, False)

    def sets(self, size: int, keys: int) -> list[str]:
        flags = ["--ratio", "1:0", "-d", str(size), "-r", str(keys)]
        return [*flags, "--random-data", "--timeout", "60s"]

    def overwrite(self, size: int, pipeline: int, fewer: int, servers: Contestant) -> Figures:
        keys = max(self.cost.keys // fewer, 1)
        flags = self.sets(size, keys)
        flags += ["-P", str(pipeline), "-n", str(TIMES_OVER * keys), "--warmup", "0s"]
        meter, before = CpuMeter(servers), written_bytes(servers)
        cpu_us, run = meter.measure(partial(self.cost.run, servers.ports[0], flags))
        data_bytes = len(servers.pids) * run["requests"] * (KEY_BYTES + size)
        written = written_bytes(servers) - before
        return {CPU: cpu_us / run["requests"], WRITTEN: written / data_bytes}

    def busiest(self, servers: Contestant) -> Figures:
        before = thread_times(servers.pids[0])
        self.overwrite(*SIZES["100 bytes"], servers)
        used = [time - before.get(name, 0) for name, time in thread_times(servers.pids[0]).items()]
        return {BUSIEST: max(used) / sum(used)}

    def latency(self, servers: Contestant) -> Figures:
        flags = self.sets(SMALL_BYTES, self.cost.keys)
        flags += ["--rate", str(self.arguments.rate), "--duration", self.arguments.soak]
        times = self.cost.run(servers.ports[0], flags)["intended_us"]
        return {P99: times["p99"] / 1e3, P999: times["p99.9"] / 1e3}
