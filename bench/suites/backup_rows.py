# SPDX-License-Identifier: Apache-2.0
"""The rows of bench/compare about backups and followers, on a ring of three racks with --keys
strings. The peer is the follower.

backup, throughput     Of SET and GET while RDB files are fetched without a pause, beside the usual.
backup, p99            The same at a fixed rate.
backup, follower CPU   The ring's time for each SET, with a follower and without.
backup, append         The bytes that a follower gets for each RPUSH of 8 bytes to a long list.
backup, restore        --restore into an empty node, beside the peer's start from the same RDB file.
"""

import argparse
import contextlib
import os
import resource
import socket
import statistics
import subprocess
import tempfile
import threading
import time
from collections.abc import Callable, Iterator
from typing import Any

from contestant import Contestant, await_infos, info, run_load, start_node, start_redis
from disk_rows import DiskRows
from move_rows import CLIENT_RATE, MoveRows
from ring_rows import start_ring

THROUGHPUT_GOAL, P99_GOAL, CPU_GOAL, RESTORE_GOAL = 0.8, 2.0, 1.2, 1.0
VALUE_BYTES = 32
APPENDS, LIST_LENGTH = 2000, 100_000
Pair = tuple[float, float]


def fetch_rdb(port: int) -> None:
    with socket.create_connection(("127.0.0.1", port)) as link, link.makefile("rb") as replies:
        link.sendall(b"SYNC\r\n")
        while (head := replies.readline()) == b"\n":
            pass
        if not head.startswith(b"$"):
            raise OSError("SYNC: %r" % head)
        replies.read(int(head[1:]))


@contextlib.contextmanager
def backing_up(port: int) -> Iterator[None]:
    ends, errors = threading.Event(), []

    def fetch() -> None:
        try:
            while not ends.is_set():
                fetch_rdb(port)
        except OSError as error:
            errors.append(error)

    thread = threading.Thread(target=fetch)
    thread.start()
    try:
        yield
    finally:
        ends.set()
        thread.join()
    if errors:
        raise errors[0]


class BackupRows:
    def __init__(self, comparison: Any, root: str) -> None:
        self.comparison, self.root = comparison, root
        self.arguments: argparse.Namespace = comparison.arguments
        self.moves, self.disk = MoveRows(comparison, root), DiskRows(comparison)

    def run(self) -> None:
        of_ring = "backup, throughput", "backup, p99", "backup, follower CPU", "backup, append"
        if any(map(self.comparison.wanted, of_ring)):
            with start_ring(self.arguments, self.root) as ring:
                self.moves.fill(ring, self.arguments.keys, VALUE_BYTES)
                self.ring_rows(ring)
        if self.comparison.wanted("backup, restore"):
            with tempfile.TemporaryDirectory(dir=self.comparison.folder) as folder:
                self.restore_row(folder)

    def row(self, name: str, what: str, rounds: list[Pair], goal: float | None,
            sides: tuple[str, str] | None, at_least: bool = False) -> None:
        if rounds:
            shown = ["%.4g" % statistics.median(side) for side in zip(*rounds)]
            ratios = [second / first for first, second in rounds]
            self.comparison.report(name, what, *shown, statistics.median(ratios), goal, at_least,
                                   sides, (min(ratios), max(ratios)))

    def load(self, ring: Contestant, *flags: str) -> Any:
        words = ["-r", str(self.arguments.keys), "-d", str(VALUE_BYTES), "--duration",
                 self.arguments.duration, "--server-pid", ",".join(map(str, ring.pids))]
        run = run_load(self.arguments, ring.ports, words + list(flags))
        if run is None or run["failed"]:
            raise OSError("requests have failed")
        return run

    def beside_backups(self, ring: Contestant, figure: Callable[[], float]) -> Pair:
        usual = figure()
        with backing_up(ring.ports[0]):
            return usual, figure()

    @contextlib.contextmanager
    def followed(self, ring: Contestant) -> Iterator[Contestant]:
        with tempfile.TemporaryDirectory(dir=self.comparison.folder) as folder:
            flags = "--dir", folder, "--replicaof", "127.0.0.1", str(ring.ports[-1])
            with start_redis(self.arguments, *flags) as follower:
                await_infos(follower, lambda its: its[0]["master_link_status"] == "up", "a link")
                yield follower

    def follower_cpu(self) -> Pair:
        """A ring keeps the feed of a follower that has gone for a minute, so each has its own."""
        with start_ring(self.arguments, self.root) as ring:
            self.moves.fill(ring, self.arguments.keys, VALUE_BYTES)
            flags = "--command", "SET __key__ __data__", "-P", "16"
            usual = self.load(ring, *flags)["server_cpu_us_per_request"]
            with self.followed(ring):
                pair = usual, self.load(ring, *flags)["server_cpu_us_per_request"]
                if info(ring.ports[-1])["follower_full_syncs"] != "1":
                    raise OSError("the follower was dropped")
                return pair

    def append_bytes(self, ring: Contestant) -> float:
        def push(count: int) -> int:
            length = int(self.disk.ask(ring, "LLEN", "long")[1:]) + count
            words = ["--command", "RPUSH long 12345678", "-n", str(count)]
            run_load(self.arguments, ring.ports, words)
            while self.disk.ask(follower, "LLEN", "long")[1:].strip() != b"%d" % length:
                time.sleep(0.05)
            return int(info(follower.ports[0])["slave_repl_offset"])

        with self.followed(ring) as follower:
            before = push(LIST_LENGTH)
            return (push(APPENDS) - before) / APPENDS

    def ring_rows(self, ring: Contestant) -> None:
        def rate() -> float:
            return float(self.load(ring)["throughput"])

        def p99_ms() -> float:
            return float(self.load(ring, "--rate", CLIENT_RATE)["intended_us"]["p99"]) / 1e3

        sides = "usual", "meanwhile"
        rounds = self.moves.rounds("backup, throughput", lambda: self.beside_backups(ring, rate))
        self.row("backup, throughput", "requests/s", rounds, THROUGHPUT_GOAL, sides, at_least=True)
        rounds = self.moves.rounds("backup, p99", lambda: self.beside_backups(ring, p99_ms))
        self.row("backup, p99", "ms", rounds, P99_GOAL, sides)
        rounds = self.moves.rounds("backup, follower CPU", self.follower_cpu)
        self.row("backup, follower CPU", "us/request", rounds, CPU_GOAL, sides)
        if self.comparison.wanted("backup, append"):
            sent = "%.1f" % self.append_bytes(ring)
            self.comparison.report("backup, append", "bytes", "", sent, None, None, False, sides)

    def write_backup(self, folder: str) -> str:
        """Returns the chain with all keys, which is the last."""
        with start_node(self.arguments, "--backup-path", folder) as node:
            self.moves.fill(node, self.arguments.keys, VALUE_BYTES)
            filled_s = int(time.time()) + 1
            self.disk.ask(node, "CONFIG", "SET", "backup.interval", "1")

            def complete() -> list[str]:
                paths = [os.path.join(folder, name) for name in sorted(os.listdir(folder))]
                since = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime(filled_s))
                return [path for path in paths if os.path.basename(path) > since
                        and os.path.exists(path + "/index")]

            await_infos(node, lambda _: complete(), "a full backup")
        return complete()[-1]

    def restore_row(self, folder: str) -> None:
        chain = self.write_backup(folder)

        def load() -> Pair:
            began = time.monotonic()
            flags = "--dir", chain, "--dbfilename", "appendonly.aof.1.base.rdb"
            with start_redis(self.arguments, *flags) as redis:
                self.disk.await_reply(redis)
                return time.monotonic() - began, redis.cpu_seconds()

        def children_seconds() -> float:
            usage = resource.getrusage(resource.RUSAGE_CHILDREN)
            return usage.ru_utime + usage.ru_stime

        def restore() -> Pair:
            with start_node(self.arguments) as node:
                began, before = time.monotonic(), children_seconds()
                words = ["--restore", folder, "--time", "latest", "-p", str(node.ports[0])]
                subprocess.run([self.arguments.server, *words], check=True, capture_output=True)
                return time.monotonic() - began, children_seconds() - before + node.cpu_seconds()

        rounds = self.moves.rounds("backup, restore", lambda: list(zip(load(), restore())))
        self.row("backup, restore", "seconds", [each[0] for each in rounds], RESTORE_GOAL, None)
        self.row("backup, restore", "CPU seconds", [each[1] for each in rounds], None, None)
