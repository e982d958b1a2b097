# SPDX-License-Identifier: Apache-2.0
"""Notes when a processor of this machine stands still, as when a hypervisor has taken it away.

On each processor a watcher wakes once a millisecond, at a priority above all that is measured, and
notes when it was late: the method of jHiccup. A busy server does not make it late, except inside a
system call that the kernel does not interrupt. Times are seconds of time.perf_counter(), which all
processes share.
"""

import bisect
import multiprocessing
import os
import time

from tally import PATIENCE

TICK_SECONDS = 0.001
PRIORITY = 3


def watch(processor, started, stop, results):
    os.sched_setaffinity(0, {processor})
    try:
        os.sched_setscheduler(0, os.SCHED_FIFO, os.sched_param(PRIORITY))
    except PermissionError:
        pass  # Nor has the server a priority then, and other processes delay both alike.
    pauses, woken = [], time.perf_counter()
    started.release()
    while not stop.value:
        due = woken + TICK_SECONDS
        time.sleep(TICK_SECONDS)
        woken = time.perf_counter()
        if woken - due > TICK_SECONDS:
            pauses.append((due, woken))
    results.put(pauses)


def united(spans):
    found = []
    for begin, end in sorted(spans):
        if found and begin <= found[-1][1]:
            found[-1][1] = max(found[-1][1], end)
        else:
            found.append([begin, end])
    return found


class MachinePauses:
    """Watches between start() and stop(); has seen no pause before that."""

    def __init__(self):
        self.spans = []  # [begin, end] in which some processor stood still, in order and apart.
        self.is_over = multiprocessing.RawValue("b", 0)
        self.results = multiprocessing.Queue()
        self.watchers = []

    def start(self):
        started = multiprocessing.Semaphore(0)
        for processor in os.sched_getaffinity(0):
            words = (processor, started, self.is_over, self.results)
            self.watchers.append(multiprocessing.Process(target=watch, args=words, daemon=True))
            self.watchers[-1].start()
            started.acquire(timeout=PATIENCE)

    def stop(self):
        self.is_over.value = 1
        self.spans = united(sum((self.results.get(timeout=PATIENCE) for _ in self.watchers), []))
        for watcher in self.watchers:
            watcher.join()

    def between(self, begin, end):
        """For how long some processor stood still between two times."""
        first = max(bisect.bisect(self.spans, [begin]) - 1, 0)
        near = self.spans[first : bisect.bisect(self.spans, [end])]
        return sum(max(min(end, until) - max(begin, since), 0) for since, until in near)

    def most_within(self, seconds):
        """The most that any stretch of this length has of pauses."""
        return max((self.between(since, since + seconds) for since, _ in self.spans), default=0)
