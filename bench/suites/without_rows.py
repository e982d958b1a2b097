# SPDX-License-Identifier: Apache-2.0
"""The rows of bench/compare --without: a single node of this build, beside one of a build without
some feature, such as replication. The feature should cost a single node nothing.

A shared machine changes its speed by a tenth from one second to the next, which would hide a
difference of one percent. So both servers run at the same time, on the same processor, with their
clients on the others: whatever slows one slows the other. Each round has fresh processes, and a
goal counts as met only if the whole confidence interval of the rounds' mean meets it. To check the
method, compare a build with itself.

Where the linker puts the code changes the time by as much as the goal allows. The number of
instructions, which Valgrind counts, depends neither on that nor on the machine's noise.
"""

import argparse
import concurrent.futures
import math
import os
import shutil
import statistics
import subprocess
import tempfile

from contestant import measure, start_node

COMMANDS = [
    ("SET", ["--ratio", "1:0"]),
    ("GET", ["--ratio", "0:1"]),
    ("HSET, 10 fields", ["-t", "hset_many"]),
    ("HSET, one hash", ["-t", "hset"]),
    ("ZADD, one zset", ["-t", "zadd"]),
]
TIME_SHARE, MEMORY_SHARE = 0.01, 0.001
# Standard errors for 95 percent, from some twenty rounds on.
CONFIDENCE = 2.1
COUNTED_KEYS, COUNTED_REQUESTS = 100_000, 320_000
# From reading requests to sending replies. Work between requests depends on the time that passes.
COUNTED_FUNCTION = "dyno::RequestRunner::serve()"


class WithoutRows:
    """`memory_rows` are those of bench/compare."""

    def __init__(self, comparison, memory_rows):
        self.comparison, self.memory_rows = comparison, memory_rows
        self.arguments = comparison.arguments

    def run(self):
        for name, flags in COMMANDS:
            self.time_row("without: %s P=32" % name, flags)
        for name, flags in COMMANDS:
            self.instruction_row("without, counted: " + name, flags)
        for name, group, command, _ in self.memory_rows:
            self.memory_row("without: " + name, group, command)

    def time_row(self, name, flags):
        if not self.comparison.wanted(name):
            return
        flags = flags + ["-r", str(self.arguments.keys), "-d", "32", "-P", "32"]
        builds = [self.arguments.without, self.arguments.server]
        rounds = []
        for i in range(max(self.arguments.rounds, 2)):
            step = 1 if i % 2 == 0 else -1
            rounds.append(self.run_together(builds[::step], flags)[::step])
            if None in rounds[-1]:
                self.comparison.fail(name, "the load tool failed")
                return
        for column, (label, sign) in enumerate((("requests/s", 1), ("CPU/request", -1))):
            pairs = [(one[column], two[column]) for one, two in rounds]
            ratios = [two / one for one, two in pairs]
            mean = statistics.mean(ratios)
            margin = CONFIDENCE * statistics.stdev(ratios) / math.sqrt(len(ratios))
            shown = [f"{statistics.median(each):.4g}" for each in zip(*pairs)]
            self.comparison.report(name, label, *shown, mean, None, sign > 0)
            goal = f"within {TIME_SHARE:.0%}, {mean - 1:+.2%} +- {margin:.2%}"
            self.comparison.judge(goal, sign * (1 - mean) + margin <= TIME_SHARE)

    def run_together(self, builds, flags):
        """What measure() gives for each of the servers."""
        *for_clients, for_servers = sorted(os.sched_getaffinity(0))
        nodes = []

        # Processes inherit the processors of the thread that starts them.
        def start(build):
            os.sched_setaffinity(0, [for_servers])
            arguments = argparse.Namespace(**vars(self.arguments) | {"server": build})
            nodes.append(start_node(arguments, "--server-threads", "1"))

        def load(node, more):
            os.sched_setaffinity(0, for_clients or [for_servers])
            return measure(self.arguments, node, flags + more)

        with concurrent.futures.ThreadPoolExecutor(len(builds)) as pool:
            try:
                for build in builds:
                    pool.submit(start, build).result()
                # Both have their data before either is measured.
                list(pool.map(lambda node: load(node, ["--load", "--duration", "0.3s"]), nodes))
                return list(pool.map(lambda node: load(node, []), nodes))
            finally:
                for node in nodes:
                    node.stop()

    def instruction_row(self, name, flags):
        if not self.comparison.wanted(name):
            return
        if shutil.which("valgrind") is None:
            self.comparison.fail(name, "valgrind is missing")
            return
        builds = (self.arguments.without, self.arguments.server)
        figures = [self.count(build, flags) / COUNTED_REQUESTS for build in builds]
        if 0 in figures:
            self.comparison.fail(name, f"{COUNTED_FUNCTION} was never called")
            return
        shown = [f"{figure:.1f}" for figure in figures]
        ratio = figures[1] / figures[0]
        self.comparison.report(name, "instructions", *shown, ratio, 1 + TIME_SHARE, False)

    def count(self, build, flags):
        """The instructions with which a fresh server answers the requests, without the kernel's."""
        arguments = argparse.Namespace(**vars(self.arguments) | {"server": build})
        with tempfile.NamedTemporaryFile(mode="r", encoding="utf-8") as counts:
            valgrind = ["valgrind", "--tool=callgrind", "--toggle-collect=" + COUNTED_FUNCTION]
            valgrind += ["--callgrind-out-file=" + counts.name]
            settings = ["--server-threads", "1", "--ring-hash-seed", "1"]
            node = start_node(arguments, *settings, under=valgrind)
            try:
                words = [arguments.bench, "-q", "--no-info", "-e", "127.0.0.1:%d" % node.ports[0]]
                words += ["-c", "1", "-P", "32", "-d", "32", "-r", str(COUNTED_KEYS)]
                words += ["-n", str(COUNTED_REQUESTS)]
                subprocess.run(words + flags, stdout=subprocess.DEVNULL, check=True)
            finally:
                node.stop()
            return int(counts.read().rpartition("totals:")[2])

    def memory_row(self, name, group, command):
        if not self.comparison.wanted(name):
            return
        elements = str(self.arguments.keys)
        flags = ["--memory", elements, "-r", elements, "--group", str(group), "-d", "32"]
        flags += ["--load-command", command, "--command", "PING"]
        result = self.comparison.compare(name, flags, rounds=1)
        if result is None:
            return
        figures = [rounds[0]["bytes_per_element"] for rounds in both(result)]
        shown = [f"{figure:.2f}" for figure in figures]
        ratio = figures[1] / figures[0]
        self.comparison.report(name, "bytes/element", *shown, ratio, 1 + MEMORY_SHARE, False)


def both(result):
    """The rounds of the other build, and those of this one."""
    rounds = {target["name"]: target["rounds"] for target in result["targets"]}
    return rounds["without"], rounds["dyno"]
