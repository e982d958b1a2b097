#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Clients move between network threads while other processes take the processors, and notice
nothing of it: replies, transactions, watched keys and names stay theirs, and they can be reached.
"""

import os
import subprocess
import sys
import threading
import time

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))

# pylint: disable=wrong-import-position
import tally
from server_process import ServerProcess
from tally import require, same

CLIENTS = 16
PROCESSORS = os.cpu_count() or 1


def threads_in_use(client):
    """As INFO tells."""
    for line in bytes(client.must("INFO", "server")).splitlines():
        if line.startswith(b"network_threads_in_use:"):
            return int(line.split(b":")[1])
    raise AssertionError("INFO does not tell")


def await_threads(client, wanted):
    """Wait until as many threads serve clients."""
    tally.until(lambda: threads_in_use(client) == wanted, "%d threads are in use" % wanted)


class Busy:
    """Processes that keep all processors busy."""

    def __init__(self, nice=0):
        self.nice = nice

    def __enter__(self):
        loop = ["nice", "-n", str(self.nice), sys.executable, "-c", "while True: pass"]
        self.processes = [subprocess.Popen(loop) for _ in range(2 * PROCESSORS)]

    def __exit__(self, *_):
        for process in self.processes:
            process.kill()
            process.wait()


def idle_processors(seconds=1.0):
    """How many processors had nothing to do, or only niced work, for so long from now on."""

    def idle():
        with open("/proc/stat", encoding="ascii") as stat:
            words = stat.readline().split()
        return (int(words[2]) + int(words[4]) + int(words[5])) / os.sysconf("SC_CLK_TCK")

    before = idle()
    time.sleep(seconds)
    return (idle() - before) / seconds


def count_up(client, name, stopping, errors):
    """One client's requests: each reply is the next number."""
    number = 0
    while not stopping.is_set():
        client.send("INCR", name)
        client.send("INCRBY", name, "2")
        number += 3
        if [client.read(), client.read()] != [number - 2, number]:
            errors.append("%s at %d" % (name, number))
            return


def clients_gather(server):
    """On one thread, at work, at rest and in the middle of a transaction."""
    if PROCESSORS < 2:
        raise tally.Skip("needs two processors")
    looking, other = server.client(), server.client()
    resting = [server.client() for _ in range(CLIENTS)]
    for i, client in enumerate(resting):
        client.must("CLIENT", "SETNAME", "rests%d" % i)
        client.must("SELECT", "1")
        client.must("WATCH", "watched%d" % i)
        client.must("MULTI")
        client.must("INCR", "sum")
    stopping, errors = threading.Event(), []
    working = [
        threading.Thread(target=count_up, args=(server.client(), "n%d" % i, stopping, errors))
        for i in range(2)
    ]
    for thread in working:
        thread.start()
    try:
        with Busy():
            await_threads(looking, 1)
            time.sleep(1)
            other.must("SELECT", "1")
            other.must("SET", "watched1", "changed")
            killed = looking.must("CLIENT", "LIST").decode()
            killed = next(line for line in killed.splitlines() if "name=rests0 " in line)
            same(looking.must("CLIENT", "KILL", "ID", killed.split()[0].split("=")[1]), 1)
    finally:
        stopping.set()
        for thread in working:
            thread.join()
    same(errors, [])
    tally.until(
        lambda: b"name=rests0 " not in bytes(looking.must("CLIENT", "LIST")), "it is killed"
    )
    same(resting[1].call("EXEC"), None, "a watched key has changed")
    for i, client in enumerate(resting[2:]):
        same(client.call("EXEC"), [i + 1], "a transaction")


def clients_spread(server):
    """Over all threads again, once the processors have only niced work."""
    if os.getpriority(os.PRIO_PROCESS, 0) > 0:
        raise tally.Skip("the server is niced itself")
    with Busy(nice=19), server.client() as client:
        if threads_in_use(client) == PROCESSORS:
            raise tally.Skip("they had not gathered")
        deadline = time.monotonic() + tally.PATIENCE
        while threads_in_use(client) != PROCESSORS:
            if idle_processors() < PROCESSORS - 0.2:
                raise tally.Skip("something else keeps this machine busy")
            require(time.monotonic() < deadline, "%d threads in use" % threads_in_use(client))
        same(client.call("GET", "n0") is not None, True, "the data")


def main():
    options = tally.arguments(__doc__).parse_args()
    result = tally.Tally("placement")
    with ServerProcess(options.server, dyno_options={"server-threads": "0"}) as server:
        result.run("clients gather", clients_gather, server)
        result.run("clients spread", clients_spread, server)
    result.finish()


if __name__ == "__main__":
    main()
