# SPDX-License-Identifier: Apache-2.0
"""The rows of bench/compare about JSON documents. No packaged peer has them, so each command stands
beside Dyno's own command for a string with the same text. Each figure has a fresh server, and one
connection that sends its requests without waiting.

json SIZE, SET        JSON.SET of new keys beside SET, and the memory that each key takes.
json SIZE, GET        JSON.GET beside GET.
json SIZE, NUMINCRBY  JSON.NUMINCRBY of one member beside SET of the whole text. Each key has had
                      one before, since the first edit of a large document copies it.
"""

import argparse
import json
import statistics
from typing import Any

from contestant import start_node
from stream_rows import Figures, exchange, measure, request

SIDES = "string", "document"
GOAL = 1.5
LARGE_KEYS = 50


def record(number: int) -> dict[str, Any]:
    return {
        "id": 100000 + number,
        "name": "Ada Lovelace",
        "email": "ada.lovelace@example.com",
        "active": True,
        "visits": 1000,
        "price": 19.99,
        "tags": ["new", "sale", "books"],
        "address": {"city": "Lisbon", "zip": "1100-148"},
    }


def text_of(value: Any) -> bytes:
    return json.dumps(value, separators=(",", ":")).encode()


class JsonRows:
    def __init__(self, comparison: Any) -> None:
        self.comparison = comparison
        self.arguments: argparse.Namespace = comparison.arguments

    def run(self) -> None:
        self.rows("200 B", record(0), b"$.visits", self.arguments.keys, GOAL)
        large = {"users": [record(number) for number in range(5400)]}
        self.rows("1 MB", large, b"$.users[2700].visits", LARGE_KEYS, None)

    def rows(self, size: str, value: Any, path: bytes, count: int, goal: float | None) -> None:
        text = text_of(value)

        def for_each_key(command: bytes, *words: bytes) -> bytes:
            return b"".join(request(command, b"key:%d" % n, *words) for n in range(count))

        set_string, set_document = (b"SET", text), (b"JSON.SET", b"$", text)
        for what, commands in (
            ("SET", (set_string, set_document)),
            ("GET", ((b"GET",), (b"JSON.GET",))),
            ("NUMINCRBY", (set_string, (b"JSON.NUMINCRBY", path, b"1"))),
        ):
            name = f"json {size}, {what}"
            if not self.comparison.wanted(name):
                continue
            rounds: list[list[Figures]] = [[] for _ in range(self.arguments.rounds)]
            for figures in rounds:
                for filling, command in zip((set_string, set_document), commands):
                    with start_node(self.arguments) as server:
                        if what != "SET":
                            exchange(server, for_each_key(*filling) + for_each_key(*command))
                        figures.append(measure(server, for_each_key(*command), count))
            cpu = [[side.cpu_us for side in each] for each in rounds]
            self.report(name, "CPU/request", "%.3f us", cpu, goal)
            if what == "SET":
                memory = [[side.bytes_each for side in each] for each in rounds]
                self.report(name, "bytes/key", "%.1f", memory, 1)

    def report(
        self, name: str, what: str, form: str, rounds: list[list[float]], goal: float | None
    ) -> None:
        string, document = (statistics.median(each[side] for each in rounds) for side in (0, 1))
        ratio = document / string if string > 0 else None
        shown = form % string, form % document
        self.comparison.report(name, what, *shown, ratio, goal, False, SIDES)
