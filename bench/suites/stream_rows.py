# SPDX-License-Identifier: Apache-2.0
"""The rows of bench/compare about streams. Each round has fresh servers, and one connection that
sends its requests without waiting: those of a consumer depend on each other.

stream, XADD               Entries with one field of 32 bytes, and the memory that each takes.
stream, XREADGROUP + XACK  A consumer that reads one entry at a time and acknowledges it.
"""

import argparse
import socket
import statistics
import threading
import time
from typing import Any, Callable, NamedTuple

from contestant import Contestant, start_node, start_redis

ADDING, READING = "stream, XADD", "stream, XREADGROUP + XACK"
GOAL = 1.3
END = b"the end of the replies"

STARTS: tuple[Callable[[argparse.Namespace], Contestant], ...] = (start_redis, start_node)


class Figures(NamedTuple):
    requests_per_second: float
    cpu_us: float
    bytes_each: float


def request(*words: bytes) -> bytes:
    return b"*%d\r\n" % len(words) + b"".join(b"$%d\r\n%s\r\n" % (len(w), w) for w in words)


def exchange(server: Contestant, requests: bytes) -> bytes:
    """Returns the replies, none of which may be an error."""
    with socket.create_connection(("127.0.0.1", server.ports[0])) as link:
        sender = threading.Thread(target=link.sendall, args=(requests + request(b"ECHO", END),))
        sender.start()
        replies = bytearray()
        while not replies.endswith(END + b"\r\n"):
            part = link.recv(1 << 20)
            if not part:
                raise OSError("the server has closed the connection")
            replies += part
        sender.join()
    if (at := (b"\r\n" + replies).find(b"\r\n-")) >= 0:
        raise OSError(f"the server has answered with {bytes(replies[at:at + 100])!r}")
    return bytes(replies)


def used_memory(server: Contestant) -> int:
    info = exchange(server, request(b"INFO", b"memory"))
    return int(info.partition(b"used_memory:")[2].split()[0])


def measure(server: Contestant, requests: bytes, count: int) -> Figures:
    memory, cpu_seconds, began = used_memory(server), server.cpu_seconds(), time.monotonic()
    exchange(server, requests)
    seconds, cpu_seconds = time.monotonic() - began, server.cpu_seconds() - cpu_seconds
    time.sleep(0.3)  # Until the buffers of the connection are freed.
    memory = used_memory(server) - memory
    return Figures(count / seconds, cpu_seconds * 1e6 / count, memory / count)


class StreamRows:
    def __init__(self, comparison: Any) -> None:
        self.comparison = comparison
        self.arguments: argparse.Namespace = comparison.arguments

    def run(self) -> None:
        if not any(map(self.comparison.wanted, (ADDING, READING))):
            return
        count = self.arguments.keys
        value = b"v" * 32
        adds = request(b"XADD", b"s", b"*", b"field", value) * count
        self.row(ADDING, b"", adds, count, has_bytes=True)

        ids = [b"%d-%d" % (1 + n // 100, n % 100) for n in range(count)]
        filling = b"".join(request(b"XADD", b"s", each, b"field", value) for each in ids)
        filling += request(*b"XGROUP CREATE s g 0".split())
        read = request(*b"XREADGROUP GROUP g c COUNT 1 STREAMS s >".split())
        reads = b"".join(read + request(b"XACK", b"s", b"g", each) for each in ids)
        self.row(READING, filling, reads, 2 * count, has_bytes=False)

    def row(self, name: str, before: bytes, requests: bytes, count: int, has_bytes: bool) -> None:
        if not self.comparison.wanted(name):
            return
        rounds: list[list[Figures]] = []
        for _ in range(self.arguments.rounds):
            rounds.append([])
            for start in STARTS:
                with start(self.arguments) as server:
                    exchange(server, before)
                    rounds[-1].append(measure(server, requests, count))
        columns = [("requests/s", "%.0f", GOAL, True), ("CPU/request", "%.3f us", None, False)]
        if has_bytes:
            columns.append(("bytes/entry", "%.1f", 1.0, False))
        for at, (what, form, goal, at_least) in enumerate(columns):
            shown = [form % statistics.median(each[side][at] for each in rounds) for side in (0, 1)]
            ratio = statistics.median(dyno[at] / redis[at] for redis, dyno in rounds)
            self.comparison.report(name, what, *shown, ratio, goal, at_least)
