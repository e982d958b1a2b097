# SPDX-License-Identifier: Apache-2.0
"""How long a client waits for a server, without the time that other programs take from the two.

The kernel counts for each thread how long it was ready to run and had no processor, and for the
machine how long a hypervisor kept its processors. Both are taken off. What is left is the time in
which the server computed, slept or was blocked. On an idle machine that is the whole wait; on a
busy one, rather too much is taken off than too little.
"""

import contextlib
import glob
import os
import time
from collections.abc import Iterator

# Reading all threads takes longer than most requests, so a reading serves for this long.
READING_SECONDS = 0.05


def run_queue_seconds(pid: int) -> dict[int, float]:
    """By thread. Those with a lower priority are meant to wait, and are left out."""
    found = {}
    own_nice = os.getpriority(os.PRIO_PROCESS, 0)
    for path in glob.glob("/proc/%d/task/*/schedstat" % pid):
        thread = int(path.split("/")[4])
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            if os.getpriority(os.PRIO_PROCESS, thread) <= own_nice:
                with open(path, encoding="ascii") as file:
                    found[thread] = int(file.read().split()[1]) / 1e9
    return found


def stolen_seconds() -> float:
    with open("/proc/stat", encoding="ascii") as stat:
        return int(stat.readline().split()[8]) / os.sysconf("SC_CLK_TCK")


def cpu_clock(pid: int) -> int:
    """The clock of a process' processor time, as clock_getcpuclockid(3) gives it."""
    return ~pid << 3 | 2


class Waits:
    """The longest of several waits of one thread for the servers with these process ids."""

    def __init__(self, *pids: int) -> None:
        self.pids = [os.getpid(), *pids]
        self.longest = 0.0
        self._read()

    def _read(self) -> None:
        self.stolen = stolen_seconds()
        self.queued = [run_queue_seconds(pid) for pid in self.pids]
        self.read_at = time.monotonic()

    def _taken_by_others(self) -> float:
        """Since the last reading. The threads of one process wait side by side."""
        stolen, queued = self.stolen, self.queued
        self._read()
        return self.stolen - stolen + sum(
            max((seconds - then.get(thread, 0) for thread, seconds in now.items()), default=0)
            for then, now in zip(queued, self.queued)
        )

    @contextlib.contextmanager
    def measure(self) -> Iterator[None]:
        if time.monotonic() - self.read_at > READING_SECONDS:
            self._read()
        began = time.monotonic()
        yield
        took = time.monotonic() - began
        if took > self.longest:
            net = took - self._taken_by_others() if took > READING_SECONDS / 10 else took
            self.longest = max(self.longest, net)

    def require_under(self, limit: float, what: str) -> None:
        if self.longest >= limit:
            raise AssertionError("%s took %.2f s, the limit is %.2f" % (what, self.longest, limit))
