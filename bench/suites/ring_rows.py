# SPDX-License-Identifier: Apache-2.0
"""The rows of bench/compare on a ring, beside a single node: three racks of one node each on this
machine, and for the cost of a hop one rack of two nodes.

scripts/ring starts a ring; load and processor time are the sums over all its nodes. The servers
stay up for all rows and take turns within a round. The cost of a write per copy is the ring's
processor time for the write, divided by its three copies, relative to the single node's. In the
rack of two, every other request makes a hop, which so costs twice what the rack needs more than the
single node.
"""

import collections
import os
import re
import statistics
import subprocess

from contestant import Contestant, measure, start_node, start_redis

RACKS = 3
# Workload, level, pipeline, goals: requests per second, microseconds of processor time per request.
# The goals derive from three Dynomite with three redis-server on a machine with two cores:
# 27k and 32k SET per second at 50 us with DC_ONE; with DC_QUORUM 23k SET, 19k GET at 49 to 54 us.
ROWS = [
    ("SET", "dc_one", 1, 40_500, 25.0),
    ("SET", "dc_one", 16, 320_000, 4.9),
    ("SET", "dc_quorum", 1, 34_500, 30.0),
    ("SET", "dc_quorum", 16, 184_000, 6.0),
    ("GET", "dc_quorum", 1, 28_500, 30.0),
    ("GET", "dc_quorum", 16, 152_000, 6.0),
]
# On that machine redis-server needed 10 to 12 us for a request without pipelining. Nearly all of
# that is the kernel's, as with Dynomite. So the goals move with what it needs here, in each round.
REDIS_CPU_US = 11.0
# Other writes have no goals of their own.
OTHERS = "SETEX", "INCR", "HSET_MANY", "LPUSH", "HINCRBY", "ZINCRBY", "QUEUE"
ROWS += [(test, "dc_one", 16, None, None) for test in OTHERS]
ROWS += [(test, "dc_primary", 16, None, None) for test in ("SET", "GET")]
# Those that are not tests of dyno-bench.
WORKLOADS = {
    "SET": ["--ratio", "1:0"],
    "GET": ["--ratio", "0:1"],
    "QUEUE": ["--command", "ZADD queue __int__ job:__int__", "--command", "ZPOPMIN queue"],
}
COPY_GOAL = 1.5  # Pipelined.
HOPS = [(test, pipeline) for test in ("GET", "SET") for pipeline in (1, 16)]
HOP_GOAL = 1.0  # What the single node spends on a second request.

Figures = collections.namedtuple("Figures", "rate cpu_us")


def start_ring(arguments, root, racks=RACKS, nodes=1):
    script = os.path.join(root, "scripts", "ring")
    words = [script, "--racks", str(racks), "--nodes", str(nodes), "--server", arguments.server]
    for base in range(23000, 33000, 100):
        ports = ["--base-port", str(base), "--"] + arguments.dyno_flags.split()
        process = subprocess.Popen(words + ports, stdout=subprocess.PIPE, text=True)
        text = ""
        for line in process.stdout:
            text += line
            if " nodes serve" in line:
                pids = [int(pid) for pid in re.findall(r"\(pid (\d+)\)", text)]
                return Contestant(process, pids, list(range(base, base + racks * nodes)))
        process.wait()
    raise OSError("no ring: " + text)


def flags_of(test, pipeline):
    return ["-P", str(pipeline)] + WORKLOADS.get(test, ["-t", test.lower()])


class RingRows:
    def __init__(self, comparison, root):
        self.comparison, self.root = comparison, root
        self.arguments = comparison.arguments

    def run(self):
        rows = [row for row in ROWS if self.comparison.wanted(self.name(*row[:3]))]
        hops = [hop for hop in HOPS if self.comparison.wanted(self.name(hop[0], "hop", hop[1]))]
        if not rows and not hops:
            return
        try:
            with start_node(self.arguments) as alone:
                print(f"{'':<34} {'':<15} {'alone':>11} {'ring':>11}", flush=True)
                if rows:
                    self.run_rows(rows, alone)
                if hops:
                    self.run_hops(hops, alone)
        except OSError as error:
            self.comparison.fail("ring", str(error))

    def run_rows(self, rows, alone):
        with start_ring(self.arguments, self.root) as ring, start_redis(self.arguments) as redis:
            for row in rows:
                self.row(row, alone, ring, redis)

    def run_hops(self, hops, alone):
        with start_ring(self.arguments, self.root, racks=1, nodes=2) as rack:
            for hop in hops:
                self.hop(*hop, alone, rack)

    @staticmethod
    def name(test, way, pipeline):
        return f"ring {test} {way.upper()} P={pipeline}"

    def rounds(self, name, loads):
        """For each round, the figures of each server under its flags; none if one has failed."""
        keys = ["-d", "32", "-r", str(self.arguments.keys)]
        rounds = []
        for i in range(self.arguments.rounds):
            flags = keys + (["--load"] if i == 0 else [])
            order = list(loads) if i % 2 == 0 else reversed(loads)
            measured = {each: measure(self.arguments, each, flags + loads[each]) for each in order}
            if None in measured.values():
                self.comparison.fail(name, "the load tool failed")
                return []
            rounds.append([Figures(*measured[each]) for each in loads])
        return rounds

    def row(self, row, alone, ring, redis):
        test, level, pipeline, rate_goal, cpu_goal = row
        name, flags = self.name(test, level, pipeline), flags_of(test, pipeline)
        loads = {alone: flags, ring: flags + ["--read-level", level, "--write-level", level]}
        if rate_goal is not None:
            loads[redis] = flags_of(test, 1)
        rounds = self.rounds(name, loads)
        if not rounds:
            return
        # How much slower this machine is than that of the goals.
        slowness = [each[2].cpu_us / REDIS_CPU_US for each in rounds if rate_goal is not None]
        self.report(name, "requests/s", [(each[0].rate, each[1].rate) for each in rounds])
        if slowness:
            rate = statistics.median(each[1].rate * slow for each, slow in zip(rounds, slowness))
            goal = f">= {rate_goal:,}/s; scaled by redis-server: {rate:,.0f}"
            self.comparison.judge(goal, rate >= rate_goal)
        self.report(name, "CPU/request", [(each[0].cpu_us, each[1].cpu_us) for each in rounds])
        if slowness:
            cpu = statistics.median(each[1].cpu_us / slow for each, slow in zip(rounds, slowness))
            goal = f"<= {cpu_goal:g} us; scaled by redis-server: {cpu:.1f}"
            self.comparison.judge(goal, cpu <= cpu_goal)
        if test != "GET":
            copies = [(each[0].cpu_us, each[1].cpu_us / RACKS) for each in rounds]
            ratio = self.report(name, "CPU/copy", copies)
            if pipeline > 1 and test == "SET":
                self.comparison.judge(f"<= {COPY_GOAL}x of the node alone", ratio <= COPY_GOAL)

    def hop(self, test, pipeline, alone, rack):
        name, flags = self.name(test, "hop", pipeline), flags_of(test, pipeline)
        rounds = self.rounds(name, {alone: flags, rack: flags})
        if rounds:
            hops = [(one.cpu_us, 2 * (two.cpu_us - one.cpu_us)) for one, two in rounds]
            ratio = self.report(name, "CPU/hop", hops)
            self.comparison.judge(f"<= {HOP_GOAL:g}x of a second request", ratio <= HOP_GOAL)

    def report(self, name, what, pairs):
        """Prints the medians of the single node's figures and the ring's; returns that of their
        ratios."""
        ratio = statistics.median(ours / one for one, ours in pairs)
        rates = what == "requests/s"
        medians = [statistics.median(figures) for figures in zip(*pairs)]
        shown = [f"{each:,.0f}" if rates else f"{each:.3f} us" for each in medians]
        self.comparison.report(name, what, *shown, ratio, None, rates)
        return ratio
