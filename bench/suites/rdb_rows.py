# SPDX-License-Identifier: Apache-2.0
"""The rows of bench/compare about RDB files: the time from the start of a process to its first
reply from a file that the other server has written. --redis valkey-server compares with Valkey.
"""

import argparse
import os
import statistics
import subprocess
import tempfile
import time
from typing import Any

from contestant import start_process
from disk_rows import DiskRows

LOAD_GOAL = 1.0
# The command for each key, and how many strings it is worth.
CONTENTS = {
    "strings": ("SET __key__ __data__", 1),
    "hashes": ("HSET __key__ " + " ".join(f"field{i} __data__" for i in range(10)), 5),
    "sorted sets": ("ZADD __key__ " + " ".join(f"{i} member{i}" for i in range(200)), 100),
}


class RdbRows:
    def __init__(self, comparison: Any) -> None:
        self.comparison = comparison
        self.arguments: argparse.Namespace = comparison.arguments
        self.folder = tempfile.mkdtemp(prefix="rdb-", dir=comparison.folder)
        self.disk = DiskRows(comparison)

    def run(self) -> None:
        for kind, (command, weight) in CONTENTS.items():
            name = f"rdb, load {kind}"
            if self.comparison.wanted(name):
                try:
                    self.run_load(name, command, max(self.arguments.keys // weight, 1))
                except (OSError, subprocess.SubprocessError) as error:
                    self.comparison.fail(name, str(error))

    def run_load(self, name: str, command: str, keys: int) -> None:
        place = ["--port", "PORT", "--bind", "127.0.0.1", "--dir", self.folder, "--save", ""]
        redis = [self.arguments.redis, *place]
        dyno = [self.arguments.server, *place, "--admin-listen", ""]
        dyno += self.arguments.dyno_flags.split()
        with start_process(redis) as writer:
            self.disk.await_reply(writer)
            words = [self.arguments.bench, "-q", "--no-info", "--load-only", "--load-command"]
            words += [command, "-e", f"127.0.0.1:{writer.ports[0]}", "-r", str(keys), "-d", "32"]
            subprocess.run([*words, "-P", "32"], check=True, stdout=subprocess.DEVNULL)
            self.disk.ask(writer, "SAVE")
            size = self.disk.ask(writer, "DBSIZE")
        rounds = [[self.load(each, size) for each in (redis, dyno)]
                  for _ in range(self.arguments.rounds)]
        os.remove(os.path.join(self.folder, "dump.rdb"))
        shown = [f"{statistics.median(seconds):.3f} s" for seconds in zip(*rounds)]
        ratio = statistics.median(theirs / ours for theirs, ours in rounds)
        self.comparison.report(name, "to first reply", *shown, ratio, LOAD_GOAL, True)

    def load(self, words: list[str], size: bytes) -> float:
        began = time.monotonic()
        server = start_process(words)
        try:
            self.disk.await_reply(server)
            seconds = time.monotonic() - began
            if self.disk.ask(server, "DBSIZE") != size:
                raise OSError(f"{words[0]} has not loaded all keys")
            return seconds
        finally:
            server.kill()
