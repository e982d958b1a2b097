# SPDX-License-Identifier: Apache-2.0
"""The rows of bench/compare about time series. No packaged peer has them, so each figure stands
beside its goal, or beside Dyno's own SET. Each has a fresh server, and one connection that sends
its requests without waiting.

series, ADD        TS.ADD to 100 series beside SET of 100 keys, and the memory of a sample. The
                   samples come each second, and wander by hundredths.
series, aggregate  The samples that TS.RANGE averages in a second of CPU time.
"""

import argparse
import random
import statistics
from typing import Any

from contestant import start_node
from stream_rows import exchange, measure, request

ADDING, AGGREGATING = "series, ADD", "series, aggregate"
SERIES = 100
READS = 20


def samples(count: int) -> list[tuple[bytes, bytes, bytes]]:
    draw = random.Random(1)
    levels = [2000] * SERIES
    found = []
    for number in range(count):
        second, series = divmod(number, SERIES)
        levels[series] += draw.randint(-20, 20)
        time = 1_800_000_000_000 + second * 1000
        found.append((b"key:%d" % series, b"%d" % time, b"%.2f" % (levels[series] / 100)))
    return found


class SeriesRows:
    def __init__(self, comparison: Any) -> None:
        self.comparison = comparison
        self.arguments: argparse.Namespace = comparison.arguments

    def run(self) -> None:
        if not any(map(self.comparison.wanted, (ADDING, AGGREGATING))):
            return
        count = self.arguments.keys
        drawn = samples(count)
        sets = b"".join(request(b"SET", key, value) for key, _, value in drawn)
        adds = b"".join(request(b"TS.ADD", *sample) for sample in drawn)
        query = b"-", b"+", b"AGGREGATION", b"avg", b"3600000"
        reads = b"".join(request(b"TS.RANGE", b"key:%d" % n, *query) for n in range(SERIES))
        rounds: list[tuple[float, ...]] = []
        for _ in range(self.arguments.rounds):
            with start_node(self.arguments) as server:
                setting = measure(server, sets, count)
                exchange(server, request(b"FLUSHALL"))
                adding = measure(server, adds, count)
                reading = measure(server, reads * READS, count * READS)
                rounds.append((setting.cpu_us, adding.cpu_us, adding.bytes_each, reading.cpu_us))
        medians: list[float] = [statistics.median(column) for column in zip(*rounds)]
        set_us, add_us, size, read_us = medians
        report = self.comparison.report
        if self.comparison.wanted(ADDING):
            shown = "%.3f us" % set_us, "%.3f us" % add_us
            ratio = add_us / set_us if set_us > 0 else None
            report(ADDING, "CPU/request", *shown, ratio, 1.2, False, ("SET", "TS.ADD"))
            report(ADDING, "bytes/sample", "2", "%.2f" % size, size / 2, 1, False, ("goal", "dyno"))
        if self.comparison.wanted(AGGREGATING) and read_us > 0:
            shown = "100 M", "%.0f M" % (1 / read_us)
            report(AGGREGATING, "samples/s", *shown, 0.01 / read_us, 1, True, ("goal", "dyno"))
