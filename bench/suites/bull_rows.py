# SPDX-License-Identifier: Apache-2.0
"""The row of bench/compare about a real job queue: Bull on three racks of two nodes,
with the key group "bull:*:", beside one redis-server. Each round has fresh servers.

bull, three racks   Jobs that two producers add and two workers complete, all at different nodes.
"""

import argparse
import copy
import os
import statistics
import subprocess
import sys
from typing import Any

from contestant import Contestant, start_redis
from ring_rows import start_ring

NAME = "bull, three racks"
GOAL = 0.5
KEYS_FOR_A_JOB = 50  # --keys sets the size of all rows.
PROGRAM = os.path.join(os.path.dirname(os.path.abspath(__file__)), "bull_jobs.mjs")


def npm_modules(root: str) -> str:
    """Bull is that of the tests."""
    sys.path += [os.path.join(root, "tests", folder) for folder in ("clients", "harness")]
    import clients

    try:
        return str(clients.npm_modules())
    except clients.Skip as why:
        raise OSError(why) from None


def jobs_per_second(server: Contestant, modules: str, jobs: int) -> float:
    ports = [str(server.ports[at % len(server.ports)]) for at in (0, 3, 4, 1)]
    done = subprocess.run(
        ["node", PROGRAM, modules, str(jobs), *ports], capture_output=True, text=True, check=False
    )
    if done.returncode != 0:
        raise OSError("Bull has failed: " + done.stderr[-300:])
    return float(done.stdout)


class BullRows:
    def __init__(self, comparison: Any, root: str) -> None:
        self.comparison, self.root = comparison, root
        self.arguments: argparse.Namespace = copy.copy(comparison.arguments)
        self.arguments.dyno_flags += " --ring-key-groups=bull:*:"

    def run(self) -> None:
        if not self.comparison.wanted(NAME):
            return
        try:
            modules = npm_modules(self.root)
            rounds = [self.round(modules) for _ in range(self.arguments.rounds)]
        except OSError as error:
            self.comparison.fail(NAME, str(error))
            return
        shown = ["%.0f" % statistics.median(side) for side in zip(*rounds)]
        ratio = statistics.median(dyno / redis for redis, dyno in rounds)
        self.comparison.report(NAME, "jobs/s", *shown, ratio, GOAL, True)

    def round(self, modules: str) -> tuple[float, float]:
        jobs = max(self.arguments.keys // KEYS_FOR_A_JOB, 1)
        with start_redis(self.arguments) as redis:
            alone = jobs_per_second(redis, modules, jobs)
        with start_ring(self.arguments, self.root, nodes=2) as ring:
            return alone, jobs_per_second(ring, modules, jobs)
