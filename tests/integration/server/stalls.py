#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Stalls: how long other clients wait while the server does something large.

A probe process sends PING (and EXISTS of a small key) one after another on its own connection and
notes the slowest answers, while this process grows the table, deletes a large sorted set, lets
many keys expire at once, or flushes.  The machine's own noise is measured first with an idle
server, since a shared machine may stop any process for milliseconds; a limit counts from there.
The server and the probe get real-time priority, where the system allows it, so that they wait for
each other and not for what else wants the processors.

Short runs bound the work that the server does before it turns to another client: a wait counts as
the processor time that the server has used during it, without the time in which the machine itself
stood still (machine_pauses.py). The server has one thread, so that the probe sees all of its work.
Sizes are small and limits wide, so that they fail only for work that grows with the data.

--long uses the sizes and prints the figures that the goals are stated for: the time on the clock,
with nothing taken off, and beside it the longest turn of the server's loops.
"""

import gc
import math
import multiprocessing
import os
import sys
import time

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, HERE)

# pylint: disable=wrong-import-position
import tally
from machine_pauses import MachinePauses
from resp_client import Client, encode, info
from server_process import ServerProcess
from tally import heavy, require, until
from waits import cpu_clock, stolen_seconds

BATCH = 500
STOLEN_AT_ONCE_MS = 10


def hurry(pid, priority, but=()):
    """Give the threads of a process real-time priority, but for those of these names; False where
    that is not allowed."""
    try:
        for thread in os.listdir("/proc/%d/task" % pid):
            with open("/proc/%d/task/%s/comm" % (pid, thread), encoding="utf-8") as name:
                if name.read().strip() in but:
                    continue
            os.sched_setscheduler(int(thread), os.SCHED_FIFO, os.sched_param(priority))
    except OSError:
        return False
    return True


def probe(port, clock, stop, started, waits, hurried):
    """Ask and note when each request began and ended, and what the server's `clock` counted
    meanwhile, until told to stop."""
    gc.disable()
    if hurried:
        hurry(os.getpid(), 2)
    client = Client(port)
    ping, get = encode(["PING"]), encode(["EXISTS", "probe"])
    found = []
    started.set()
    while not stop.is_set():
        for request, size in ((ping, 7), (get, 4)):
            used = time.clock_gettime(clock)
            began = time.perf_counter()
            client.sock.sendall(request)
            got = 0
            while got < size:
                got += len(client.sock.recv(64))
            found.append((began, time.perf_counter(), time.clock_gettime(clock) - used))
        time.sleep(0.0002)
    waits.put(found)


class Probe:
    """Runs the probe process around a block; then has the waits."""

    def __init__(self, server, hurried, is_net):
        """With `is_net`, waits are the server's work, without the pauses of the machine."""
        self.server = server
        self.is_net = is_net
        self.pauses = MachinePauses()
        self.stop = multiprocessing.Event()
        self.started = multiprocessing.Event()
        self.queue = multiprocessing.Queue()
        clock = cpu_clock(server.process.pid)
        words = (server.port, clock, self.stop, self.started, self.queue, hurried)
        self.process = multiprocessing.Process(target=probe, args=words)
        self.waits = []
        self.turn = 0.0  # The server's longest turn, in milliseconds.
        self.stolen = 0.0

    def __enter__(self):
        if self.is_net:
            self.pauses.start()
        with self.server.client() as client:
            client.must("CONFIG", "RESETSTAT")
        self.stolen = stolen_seconds() * 1000
        self.process.start()
        self.started.wait(tally.PATIENCE)
        return self

    def __exit__(self, *_):
        self.stop.set()
        requests = self.queue.get(timeout=tally.PATIENCE)
        self.process.join()
        self.stolen = stolen_seconds() * 1000 - self.stolen
        with self.server.client() as client:
            self.turn = int(info(client, "stats").get("eventloop_duration_max", 0)) / 1000
        self.pauses.stop()
        self.waits = sorted(1000 * self.counted(*request) for request in requests)

    def counted(self, began, end, used):
        return min(end - began - self.pauses.between(began, end), used if self.is_net else math.inf)

    def at(self, share):
        return self.waits[min(len(self.waits) - 1, int(len(self.waits) * share))]

    def text(self):
        shown = (len(self.waits), self.at(0.5), self.at(0.99), self.at(0.999), self.waits[-1])
        text = "%d probes, p50 %.2f, p99 %.2f, p99.9 %.2f, worst %.2f ms" % shown
        return text + "; longest turn %.2f; %d ms stolen" % (self.turn, self.stolen)


class Stage:
    """The server, the sizes, and the noise of this machine."""

    def __init__(self, server, long):
        self.server = server
        self.long = long
        self.noise_p999 = 0.0
        self.noise_worst = 0.0
        self.noise_turn = 0.0
        self.fill_seconds = 0.0  # What the load that is the baseline took.
        # Those that have time are not to take the processors from the others.
        patient = "mover", "reader", "write_log", "log_sync", "storage"
        self.hurried = hurry(server.process.pid, 1, but=patient)

    def probe(self):
        return Probe(self.server, self.hurried, is_net=not self.long)

    def note_noise(self, name, found):
        self.noise_p999 = max(self.noise_p999, found.at(0.999))
        self.noise_worst = max(self.noise_worst, found.waits[-1])
        self.noise_turn = max(self.noise_turn, found.turn)
        print("%-34s %s" % (name, found.text()), flush=True)

    def sized(self, short, long):
        return long if self.long else short

    def breaches(self, name, found, p999, worst):
        """Limits in milliseconds; short runs get room for a slower machine."""
        print("%-34s %s" % (name, found.text()), flush=True)
        room = (1 if self.long else 8) * tally.ALLOWANCE
        # A hypervisor takes a processor for some milliseconds at a time.
        stolen = min(found.stolen, STOLEN_AT_ONCE_MS)
        limits = [
            ("p99.9", found.at(0.999), p999 * room + self.noise_p999),
            ("worst", found.waits[-1], worst * room + max(self.noise_worst, stolen)),
        ]
        if self.long:
            limits.append(("turn", found.turn, worst * room + max(self.noise_turn, stolen)))
        return ["%s %.2f ms, limit %.2f" % row for row in limits if row[1] > row[2]]

    def judge(self, name, found, p999, worst):
        breaches = self.breaches(name, found, p999, worst)
        require(not breaches, "%s: %s" % (name, "; ".join(breaches)))


def thread_options(long):
    return {} if long else {"server-threads": 1}


def fill(client, first, count, words_of):
    """Send count commands in batches, with few in flight."""
    for start in range(first, first + count, BATCH):
        wire = b"".join(encode(words_of(number)) for number in range(start, start + BATCH))
        client.sock.sendall(wire)
        client.read_all(BATCH)


def idle(stage):
    with stage.probe() as found:
        time.sleep(2)
    stage.note_noise("idle", found)


def load_baseline(stage):
    """The same load without growth: overwriting a few keys; what the machine adds under load."""
    client = stage.server.client()
    began = time.monotonic()
    with stage.probe() as found:
        fill(client, 0, stage.sized(100000, 1000000), lambda n: ["SET", "same:%d" % (n % 100), "v"])
    stage.fill_seconds = time.monotonic() - began
    stage.note_noise("load without growth", found)


def a_stall_is_seen(stage):
    """The control: a server that computes for a while is not taken for a machine that stands."""
    busy = """
        local function now() local time = redis.call('TIME') return time[1] + time[2] / 1e6 end
        local over = now() + ARGV[1]
        while now() < over do end"""
    with stage.probe() as found, stage.server.client() as client:
        client.must("EVAL", busy, 1, "probe", 0.2 * tally.ALLOWANCE)
    require(stage.breaches("a script that stalls on purpose", found, 1, 1), "it has passed unseen")


def table_growth(stage):
    client = stage.server.client()
    with stage.probe() as found:
        fill(client, 0, stage.sized(200000, 10000000), lambda n: ["SET", "key:%d" % n, "v"])
    stage.judge("growing the table", found, 2, 2)


def large_collection_growth(stage):
    client = stage.server.client()
    count = stage.sized(200000, 1000000)
    with stage.probe() as found:
        fill(client, 0, count, lambda n: ["HSET", "big:hash", "f%d" % n, "v"])
        fill(client, 0, count, lambda n: ["SADD", "big:set", "m%d" % n])
    stage.judge("growing a hash and a set", found, 2, 5)
    client.must("UNLINK", "big:hash", "big:set")


def delete_sorted_set(stage):
    client = stage.server.client()
    count = stage.sized(200000, 1000000)
    fill(client, 0, count, lambda n: ["ZADD", "big:zset", str(n), "m%d" % n])
    with stage.probe() as found:
        time.sleep(0.2)
        began = time.perf_counter()
        client.must("DEL", "big:zset")
        took = (time.perf_counter() - began) * 1000
        time.sleep(1)
    print("  DEL of %d members answered after %.2f ms" % (count, took))
    stage.judge("DEL of a sorted set", found, 1, 1)
    for command in (["SET", "big", "v"], ["RENAME", "small", "big"], ["EXPIRE", "big", "0"]):
        fill(client, 0, count // 4, lambda n: ["ZADD", "big", str(n), "m%d" % n])
        client.must("SET", "small", "v")
        with stage.probe() as found:
            time.sleep(0.1)
            client.must(*command)
            time.sleep(0.5)
        stage.judge(command[0] + " over a large key", found, 1, 1)
        client.must("DEL", "big", "small")


def mass_expiry(stage):
    client = stage.server.client()
    count = stage.sized(100000, 10000000)
    at = int((time.time() + max(stage.sized(6, 150), 3 * stage.fill_seconds)) * 1000)
    fill(client, 0, count, lambda n: ["SET", "expiring:%d" % n, "v", "PXAT", str(at)])
    size = client.must("DBSIZE")
    if time.time() * 1000 > at - 500:
        raise tally.Skip("this machine could not store the keys before their time")
    while time.time() * 1000 < at - 300:
        time.sleep(0.01)
    with stage.probe() as found:
        until(lambda: client.must("DBSIZE") <= size - count, "expired keys are not counted")
        late = time.time() * 1000 - at
    print("  %d keys were gone %.1f s after their time" % (count, late / 1000))
    stage.judge("%d keys expire at once" % count, found, 5, 30)


def flush_all(stage):
    client = stage.server.client()
    fill(client, 0, stage.sized(200000, 10000000), lambda n: ["SET", "key:%d" % n, "v"])
    with stage.probe() as found:
        time.sleep(0.2)
        began = time.perf_counter()
        client.must("FLUSHALL")
        took = (time.perf_counter() - began) * 1000
        time.sleep(1)
    print("  FLUSHALL answered after %.2f ms" % took)
    with stage.server.client() as other:
        require(other.must("DBSIZE") == 0, "keys are left after FLUSHALL")
    stage.judge("FLUSHALL", found, 2, 5)


def long_commands(stage):
    """Long answers of one client do not keep another client, of another slot, waiting."""
    client = stage.server.client()
    count = stage.sized(50000, 500000)
    fill(client, 0, count, lambda n: ["HSET", "long:hash", "f%d" % n, "v"])
    fill(client, 0, count, lambda n: ["RPUSH", "long:list", str(n * 7919 % count)])
    with stage.probe() as found:
        for _ in range(5):
            client.must("HGETALL", "long:hash")
            client.must("SORT", "long:list")
            client.must("KEYS", "nothing*")
    print("%-34s %s" % ("HGETALL, SORT, KEYS", found.text()), flush=True)
    client.must("UNLINK", "long:hash", "long:list")


def large_replies(stage):
    """A client that reads a large reply as fast as it is sent does not keep the loop for itself."""
    client = stage.server.client()
    size, replies, pieces = 64 << 20, 5, 100
    client.must("SET", "large", "x" * size)
    buffer = bytearray(4 << 20)
    client.must("CONFIG", "RESETSTAT")
    for _ in range(replies):
        client.sock.sendall(encode(["GET", "large"]))
        left = len("$%d\r\n\r\n" % size) + size
        while left > 0:
            left -= client.sock.recv_into(buffer)
    turns = int(info(client, "stats").get("eventloop_cycles", replies * pieces))
    print("  %d replies of %d MiB took %d turns of the loops" % (replies, size >> 20, turns))
    require(turns >= replies * pieces, "a reply of %d MiB is sent at once" % (size >> 20))
    client.must("DEL", "large")


def long_pipeline(stage):
    """Many requests that came at once are not all served before anybody else is looked at."""
    client = stage.server.client()
    count = 1500  # Together shorter than what is read at once.
    client.must("SETBIT", "bits", 8 << 20, "1")
    with stage.probe() as found:
        began = time.perf_counter()
        client.sock.sendall(encode(["BITCOUNT", "bits"]) * count)
        client.read_all(count)
        took = (time.perf_counter() - began) * 1000
    worst = found.waits[-1]
    print("  %d requests at once took %.1f ms, the longest wait %.2f" % (count, took, worst))
    require(worst < max(took / 4, 8 * tally.ALLOWANCE), "the probe waited for most of them")
    client.must("DEL", "bits")


def large_values_move(outer, mode):
    """A large hash goes to disk and comes back; the key that is asked for lies in its slot."""
    if outer.server.is_redis:
        raise tally.Skip("redis-server keeps all values in memory")
    count = outer.sized(200000, 1000000)
    options = {"storage-mode": mode, "storage-path": "data", "memory-maxmemory": "8gb"}
    options |= thread_options(outer.long)
    with ServerProcess(" ".join(outer.server.words), options) as server, server.client() as client:
        stage = Stage(server, outer.long)
        client.must("SET", "probe", "p")
        idle(stage)
        fill(client, 0, count, lambda n: ["HSET", "{probe}hash", "field:%d" % n, "value:%d" % n])

        for _ in range(2):
            time.sleep(1.2)
            with stage.probe() as found:
                client.must("CONFIG", "SET", "maxmemory", stage.sized("8mb", "12mb"))
                # Nobody asks how far it is: INFO itself may wait for RocksDB.
                time.sleep(stage.sized(2, 6) * tally.ALLOWANCE)
            until(lambda: info(client, "persistence")["storage_cold_keys"] == "1", "it has left")
            client.must("CONFIG", "SET", "maxmemory", "8gb")
            stage.judge("a hash leaves memory (%s)" % mode, found, 1, 2)
            with stage.probe() as found:
                began = time.perf_counter()
                # A command that needs all pages, and does little with them.
                client.must("HPERSIST", "{probe}hash", "FIELDS", 1, "field:0")
                took = (time.perf_counter() - began) * 1000
                field = client.must("HGET", "{probe}hash", "field:%d" % (count - 1))
                require(field == b"value:%d" % (count - 1), "the field is %r" % field)
                require(client.must("HLEN", "{probe}hash") == count, "fields are missing")
                time.sleep(0.2)
            print("  %d fields were back after %.0f ms" % (count, took))
            stage.judge("a hash comes back (%s)" % mode, found, 1, 2)


def main():
    parser = tally.arguments(__doc__)
    options = parser.parse_args()
    result = tally.Tally("stalls")
    with ServerProcess(options.server, dyno_options=thread_options(options.long)) as server:
        stage = Stage(server, options.long)
        with server.client() as client:
            client.must("SET", "probe", "p")
            require("redis_version" in info(client), "INFO")
        cases = [idle, load_baseline, a_stall_is_seen, table_growth, large_collection_growth,
                 delete_sorted_set, mass_expiry, flush_all, long_commands, large_replies,
                 long_pipeline]  # fmt: skip
        for case in cases:
            with server.client() as client:
                client.must("SET", "probe", "p")
            known = {"delete_sorted_set", "mass_expiry"} if server.is_redis else set()
            if case.__name__ in known and options.long:
                result.skip(case.__name__, "redis-server is known to stall here")
                continue
            result.run(case.__name__, case, stage)
            if not server.alive():
                result.fail(case.__name__, "the server ended")
                break
        for mode, case in ("spill", heavy(large_values_move)), ("durable", large_values_move):
            result.run("large_values_move", case, stage, mode)
    result.finish()


if __name__ == "__main__":
    main()
