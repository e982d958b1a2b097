# SPDX-License-Identifier: Apache-2.0
"""What a load costs servers with replicas, a ring or the peer, and the rows that compare two.

Every side gets the same number of requests, since lists grow with them. The latency is that of a
second load, at a fixed rate.
"""

import argparse
import statistics
from collections.abc import Callable, Sequence
from typing import Any, NamedTuple

from contestant import Contestant, await_infos, run_load
from cpu_meter import CpuMeter
from peer_servers import Infos

CPU, RATE, P99, P999 = "CPU/request", "requests/s", "p99", "p99.9"
RESIDENT = "resident"
FORMS = {CPU: "{:.3f} us", RATE: "{:,.0f}", P99: "{:.2f} ms", P999: "{:.2f} ms"}
FORMS[RESIDENT] = "{:.1f} MB"
# The share of the fixed rate that was answered, and how much must be.
ANSWERED, ANSWERED_MIN = "answered", 0.95
VALUE_BYTES = 3

Figures = dict[str, float]
# Starts servers, measures them and stops them.
Side = Callable[[], Figures]
# Its name, the side to compare, and the goal for the ratio of CPU.
Row = tuple[str, Side, float | None]


class Load(NamedTuple):
    commands: list[str]
    pipeline: int
    needs_keys: bool = False


def await_leases(ring: Contestant) -> None:
    """In its first seconds a process counts as an actor of its own, like a further rack."""

    def have_leases(infos: Infos) -> bool:
        return all(each["ring_counts_as_rack"] == "1" for each in infos)

    await_infos(ring, have_leases, "the nodes to count as their racks")


class RingCost:
    def __init__(self, comparison: Any) -> None:
        self.comparison = comparison
        self.arguments: argparse.Namespace = comparison.arguments
        # --keys sets the size of all rows.
        self.keys = max(self.arguments.keys // 10, 1)
        self.requests: int = self.arguments.requests or 5 * self.keys

    def requests_at(self, pipeline: int) -> int:
        return self.requests if pipeline > 1 else max(self.requests // 5, 1)

    def shape(self, pipeline: int) -> list[str]:
        """Flags that mean the same to dyno-bench and to the peer's benchmark."""
        return ["-P", str(pipeline), "-r", str(self.keys), "-d", str(VALUE_BYTES)]

    def run(self, port: int, flags: list[str]) -> dict[str, Any]:
        run: dict[str, Any] | None = run_load(self.arguments, [port], flags)
        if run is None:
            raise OSError("the load tool failed")
        if run["failed"]:
            raise OSError(f"{run['failed']} requests failed: {run['errors']}")
        return run

    def measure(self, servers: Contestant, port: int, load: Load, level: str = "") -> Figures:
        flags = self.shape(load.pipeline)
        flags += [word for command in load.commands for word in ("--command", command)]
        flags += ["--read-level", level, "--write-level", level] if level else []
        meter = CpuMeter(servers)
        if load.needs_keys:
            self.run(port, [*flags, "--load", "-n", "1"])
            meter.await_rest()
        count = ["-n", str(self.requests_at(load.pipeline)), "--warmup", "0s"]
        cpu_us, full = meter.measure(lambda: self.run(port, flags + count))
        flags += ["--rate", str(self.arguments.rate), "--duration", self.arguments.ring_duration]
        paced = self.run(port, [*flags, "--seed", "2"])
        return {
            CPU: cpu_us / full["requests"],
            RATE: full["throughput"],
            P99: paced["intended_us"]["p99"] / 1e3,
            P999: paced["intended_us"]["p99.9"] / 1e3,
            ANSWERED: paced["throughput"] / self.arguments.rate,
        }

    def compare(self, base: Side, rows: Sequence[Row], names: Sequence[str] | None = None) -> None:
        """Prints the rows that are wanted. A round measures `base` once for all of them."""
        rows = [row for row in rows if self.comparison.wanted(row[0])]
        if not rows:
            return
        measured: dict[Side, list[Figures]] = {side: [] for side in [base, *(r[1] for r in rows)]}
        try:
            for at in range(self.arguments.ring_rounds):
                for side in reversed(measured) if at % 2 else measured:
                    measured[side].append(side())
        except OSError as error:
            for name, _, _ in rows:
                self.comparison.fail(name, str(error))
            return
        for name, side, goal in rows:
            self.report(name, goal, (measured[base], measured[side]), names)

    def report(
        self,
        name: str,
        cpu_goal: float | None,
        both: Sequence[list[Figures]],
        names: Sequence[str] | None = None,
    ) -> float:
        """Returns the ratio of CPU."""
        medians = {}
        for what in [what for what in FORMS if all(what in rounds[0] for rounds in both)]:
            figures = [[each[what] for each in rounds] for rounds in both]
            shown = [FORMS[what].format(statistics.median(each)) for each in figures]
            ratios = [ours / theirs for theirs, ours in zip(*figures)]
            ratio, spread = statistics.median(ratios), (min(ratios), max(ratios))
            medians[what] = ratio
            goal = cpu_goal if what == CPU else None
            self.comparison.report(name, what, *shown, ratio, goal, what == RATE, names, spread)
        if any(each.get(ANSWERED, 1) < ANSWERED_MIN for rounds in both for each in rounds):
            self.comparison.judge(f"both sides sustain --rate {self.arguments.rate}", False)
        return medians.get(CPU, 0)
