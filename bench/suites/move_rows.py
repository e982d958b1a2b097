# SPDX-License-Identifier: Apache-2.0
"""The rows of bench/compare about a node that joins one of three racks, and takes half of its keys.
Each round has a fresh ring. The time counts from when the node copies until it compares. That
includes the phase's barrier, which takes most of a second however little is copied: see --keys.

move, small keys     Keys per second, without a throttle.
move, large values   Megabytes of values per second, without a throttle.
move, p99            That of clients during a move with the default throttle, beside that before it.
"""

import argparse
import functools
import json
import os
import re
import signal
import socket
import statistics
import subprocess
import tempfile
import time
from collections.abc import Callable
from typing import Any

from contestant import Contestant, ask_text, free_port, start_node
from ring_rows import start_ring

SMALL_BYTES, LARGE_BYTES = 32, 4096
KEYS_GOAL, MEGABYTES_GOAL, P99_GOAL = 1_000_000, 200, 2
CLIENT_RATE = "5k"
CHANGE_SECONDS_MAX = 600


def await_status(port: int, pattern: str, pause: float = 0.005) -> float:
    """Returns the time at which the node's status has matched."""
    deadline = time.monotonic() + CHANGE_SECONDS_MAX
    while not re.search(pattern, ask_text(port, "RING STATUS")):
        if time.monotonic() > deadline:
            raise OSError("the change does not go on: " + ask_text(port, "RING TASKS"))
        time.sleep(pause)
    return time.monotonic()


def await_loaded(port: int) -> None:
    with socket.create_connection(("127.0.0.1", port)) as link, link.makefile("rb") as replies:
        link.sendall(b"PING\r\n")
        while replies.readline().startswith(b"-LOADING"):
            time.sleep(0.05)
            link.sendall(b"PING\r\n")


class MoveRows:
    def __init__(self, comparison: Any, root: str) -> None:
        self.comparison, self.root = comparison, root
        self.arguments: argparse.Namespace = comparison.arguments

    def run(self) -> None:
        keys = self.arguments.keys
        large = max(keys // 10, 1)
        self.rate_row("move, small keys", "keys/s", keys, SMALL_BYTES, 1, KEYS_GOAL)
        megabytes = LARGE_BYTES / 1e6
        self.rate_row("move, large values", "MB/s", large, LARGE_BYTES, megabytes, MEGABYTES_GOAL)
        if rounds := self.rounds("move, p99", lambda: self.p99_round(large)):
            shown = ["%.3f" % statistics.median(side) for side in zip(*rounds)]
            ratio = statistics.median(during / before for before, during in rounds)
            self.comparison.report("move, p99", "before, in, ms", *shown, ratio, P99_GOAL, False)

    def rounds(self, name: str, one_round: Callable[[], Any]) -> list[Any]:
        if not self.comparison.wanted(name):
            return []
        try:
            return [one_round() for _ in range(self.arguments.rounds)]
        except (OSError, subprocess.CalledProcessError) as error:
            self.comparison.fail(name, str(error))
            return []

    def rate_row(self, name: str, unit: str, keys: int, size: int, each: float, goal: int) -> None:
        if rounds := self.rounds(name, lambda: self.copy_seconds(keys, size)):
            rate = keys / 2 * each / statistics.median(rounds)
            self.comparison.report(name, unit, "", "%.0f" % rate, None, None, True)
            self.comparison.judge("%d %s" % (goal, unit), rate >= goal)

    def load_words(self, ring: Contestant, keys: int, size: int) -> list[str]:
        words = [self.arguments.bench, "-q", "--no-info", "-r", str(keys), "-d", str(size)]
        return words + [word for port in ring.ports for word in ("-e", "127.0.0.1:%d" % port)]

    def fill(self, ring: Contestant, keys: int, size: int) -> None:
        for port in ring.ports:
            await_loaded(port)
        words = self.load_words(ring, keys, size) + ["--load", "-P", "32", "-n", "1"]
        subprocess.run(words, stdout=subprocess.DEVNULL, check=True)

    def start_ring(self, path: str) -> Contestant:
        ring: Contestant = start_ring(self.arguments, self.root, options=["--data", path])
        return ring

    def join(self, ring: Contestant, path: str, *flags: str) -> Contestant:
        """`path` is that of start_ring(), where the ring has its secret."""
        _, dc, rack, contact = ask_text(ring.ports[0], "RING STATUS").split()[:4]
        place = ["--ring-join", contact, "--ring-dc", dc, "--ring-rack", rack]
        own = ["--peer-listen", "127.0.0.1:%d" % free_port()]
        own += ["--storage-path", os.path.join(path, "node")]
        own += ["--peer-secret-file", os.path.join(path, "peer-secret")]
        node: Contestant = start_node(self.arguments, *place, *own, *flags)
        return node

    def copy_seconds(self, keys: int, size: int) -> float:
        with tempfile.TemporaryDirectory() as path, self.start_ring(path) as ring:
            self.fill(ring, keys, size)
            with self.join(ring, path, "--ring-move-rate", "0"):
                began = await_status(ring.ports[0], "phase COPY")
                return await_status(ring.ports[0], "phase JOINT|owns 50") - began

    def p99_ms(self, words: list[str], path: str, meanwhile: Callable[[], object]) -> float:
        report = os.path.join(path, "report.json")
        more = ["--rate", CLIENT_RATE, "--duration", "3h", "--json", report]
        with subprocess.Popen(words + more, stdout=subprocess.DEVNULL) as load:
            try:
                meanwhile()
            finally:
                load.send_signal(signal.SIGINT)
        with open(report, encoding="utf-8") as file:
            run = json.load(file)["runs"][-1]
        if run["failed"]:
            raise OSError("requests have failed: %s" % run["errors"])
        return float(run["intended_us"]["p99"]) / 1e3

    def p99_round(self, keys: int) -> tuple[float, float]:
        with tempfile.TemporaryDirectory() as path, self.start_ring(path) as ring:
            self.fill(ring, keys, LARGE_BYTES)
            words = self.load_words(ring, keys, LARGE_BYTES)
            before = self.p99_ms(words, path, lambda: time.sleep(5))
            with self.join(ring, path) as node:
                ended = r"owns 50.0% this node(?!.*phase).*epoch"
                # Frequent questions would be a load that the time before the move has not had.
                wait = functools.partial(await_status, node.ports[0], ended, pause=0.1)
                return before, self.p99_ms(words, path, wait)
