# SPDX-License-Identifier: Apache-2.0
"""The rows of bench/compare about arrays, which need Redis 8.8, and about sparse bitmaps. Each
round has fresh servers, and one connection that sends its requests without waiting.

array, ARSET       Elements of 16 bytes in random order, and the memory that each takes.
array, ARGET       The same elements.
array, ARRING      A ring of 1,000 elements.
array, ARGETRANGE  100 elements at a time.
array, AROP SUM    1,000 integers at a time.
array, ARGREP      1,000 elements at a time, with MATCH and with RE.
array, sparse SETBIT   One bit in 1,000 of a sparse bitmap, beside the same in Dyno's string.
"""

import argparse
import random
import statistics
from typing import Any

from contestant import start_node
from stream_rows import STARTS, Figures, exchange, measure, request

GOAL = 0.5
BITS = "array, sparse SETBIT"


def text(number: int) -> bytes:
    return b"sensor:%09d" % number


class ArrayRows:
    def __init__(self, comparison: Any) -> None:
        self.comparison = comparison
        self.arguments: argparse.Namespace = comparison.arguments
        self.count = max(self.arguments.keys, 2000)

    def run(self) -> None:
        # Each row has the requests before it, its own request, and how many elements that reads.
        rows = {
            "ARSET": (None, b"ARSET a %(at)d %(text)s", 1),
            "ARGET": (text, b"ARGET a %(at)d", 1),
            "ARRING": (None, b"ARRING a 1000 %(text)s", 1),
            "ARGETRANGE": (text, b"ARGETRANGE a %(at)d %(end)d", 100),
            "AROP SUM": (b"%d".__mod__, b"AROP a %(at)d %(end)d SUM", 1000),
            "ARGREP MATCH": (text, b"ARGREP a %(at)d %(end)d MATCH 777", 1000),
            "ARGREP RE": (text, b"ARGREP a %(at)d %(end)d RE 7[0-3]+7$", 1000),
        }
        for name, (element, line, width) in rows.items():
            if not self.comparison.wanted("array, " + name):
                continue
            filling = b"".join(request(b"ARINSERT", b"a", element(n))
                               for n in range(self.count)) if element else b""
            starts = self.shuffled()[: max(self.count // max(width // 10, 1), 1)]
            words = ({b"at": n, b"end": n + width - 1, b"text": text(n)} for n in starts)
            requests = b"".join(request(*(line % each).split()) for each in words)
            if not self.row("array, " + name, filling, requests, len(starts)):
                print("The other rows of arrays are left out: the Redis at hand has no arrays.")
                break
        if self.comparison.wanted(BITS):
            self.bitmap_row()

    def shuffled(self) -> list[int]:
        return random.Random(1).sample(range(self.count), self.count)

    def row(self, name: str, filling: bytes, requests: bytes, count: int) -> bool:
        rounds: list[list[Figures]] = [[] for _ in range(self.arguments.rounds)]
        for figures in rounds:
            for start in STARTS:
                with start(self.arguments) as server:
                    if b"arset" not in exchange(server, request(b"COMMAND", b"INFO", b"ARSET")):
                        return False
                    exchange(server, filling)
                    figures.append(measure(server, requests, count))
        self.report(name, "CPU/request", rounds, GOAL)
        if name.endswith("ARSET"):
            self.report(name, "bytes/element", rounds, 1)
        return True

    def bitmap_row(self) -> None:
        requests = b"".join(request(b"SETBIT", b"b", b"%d" % (n * 1000 % 2**32), b"1")
                            for n in self.shuffled())
        rounds: list[list[Figures]] = [[] for _ in range(self.arguments.rounds)]
        for figures in rounds:
            for setting in b"no", b"yes":
                with start_node(self.arguments) as server:
                    exchange(server, request(b"CONFIG", b"SET", b"bitmap-default-roaring", setting))
                    figures.append(measure(server, requests, self.count))
        sides = "string", "sparse"
        self.report(BITS, "CPU/request", rounds, None, sides)
        self.report(BITS, "bytes/bit", rounds, 1, sides)

    def report(self, name: str, what: str, rounds: list[list[Figures]], goal: float | None,
               sides: tuple[str, str] | None = None) -> None:
        field, form = ("cpu_us", "%.3f us") if what == "CPU/request" else ("bytes_each", "%.1f")
        other, own = (statistics.median(getattr(each[side], field) for each in rounds)
                      for side in (0, 1))
        ratio = own / other if other > 0 else None
        self.comparison.report(name, what, form % other, form % own, ratio, goal, False, sides)
