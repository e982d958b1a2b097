#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""More data than memory: values go to disk and come back, and clients notice only the time it
takes.

Commands whose values are on disk wait for them, in order; memory stays within maxmemory; a client
that asks for an unreadable value gets an error; and nothing on disk outlives the process.
"""

# Known limits:
# - The mover samples about a million keys at once. Among ten million small values, it can miss the
#   only large one for seconds, while writes get OOM.
# - Lowering maxmemory at run time shrinks the buffers of durable mode, but not those of spill mode
#   or of pages.
# - While the disk hangs, a read that triggers an eviction waits for it, unless fsync is everysec.

import contextlib
import glob
import os
import random
import resource
import shlex
import shutil
import sys
import threading
import time

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))

# pylint: disable=wrong-import-position
import cold_collections
import durable_node
import resp_client
import tally
from durable_node import Node
from durable_snapshot import limit_files
from resp_client import Error
from slow_disk import slow_reads
from tally import ALLOWANCE, heavy, require, same, until

MEMORY = 24 << 20
PAD = "x" * 900


def spilling(options=()):
    """A node with little memory and a disk."""
    limits = ["--memory-maxmemory", str(MEMORY)]
    return Node(options=limits + list(options), mode="spill")


def info(client, section="persistence"):
    """The fields of INFO, which may be 0.1 s old."""
    time.sleep(0.15)
    return resp_client.info(client, section)


def fill(client, count, value=lambda i: "%d:%s" % (i, PAD)):
    """Strings key:0 to key:count."""
    for begin in range(0, count, 100):
        names = range(begin, min(begin + 100, count))
        replies = client.pipeline([["SET", "key:%d" % i, value(i)] for i in names])
        require(all(reply == b"OK" for reply in replies), replies[:3])


def chill(client, count=60000, prefix="filler"):
    """Makes what was not used lately go to disk, by writing more than fits."""
    client.call("CONFIG", "SET", "maxmemory-policy", "allkeys-lru")
    time.sleep(1.1)  # The clock by which keys are judged has seconds.
    for begin in range(0, count, 500):
        replies = client.pipeline(
            [["SET", "%s:%d" % (prefix, i), PAD] for i in range(begin, begin + 500)]
        )
        require(all(reply == b"OK" for reply in replies), replies[:3])


def everything_comes_back():
    """Several times more than memory holds, each value read again."""
    with spilling() as node, node.client() as client:
        count = 80000
        fill(client, count)
        used = int(info(client, "memory")["used_memory"])
        require(used < MEMORY * 1.25 * ALLOWANCE, "memory: %d of %d" % (used, MEMORY))
        require(client.call("DBSIZE") == count, "keys are missing")
        cold = int(info(client)["storage_cold_keys"])
        require(cold > count / 2, "only %d keys are on disk" % cold)
        for begin in range(0, count, 1000):
            replies = client.pipeline([["GET", "key:%d" % i] for i in range(begin, begin + 1000)])
            for i, reply in enumerate(replies, begin):
                require(reply == ("%d:%s" % (i, PAD)).encode(), "key:%d: %r" % (i, reply))
        used = int(info(client, "memory")["used_memory"])
        require(used < MEMORY * 1.25 * ALLOWANCE, "memory after reading: %d" % used)


def every_type_is_changed_on_disk():
    """Several clients change values of every type that went away, against a model."""
    failures = []

    def work(node, seed):
        draw = random.Random(seed)
        model = {}
        try:
            with node.client() as client:
                for step in range(3000):
                    change(client, draw, model, "%d:%d" % (seed, draw.randrange(1500)), step)
        except Exception as error:  # pylint: disable=broad-except
            failures.append("client %d: %r" % (seed, error))

    # Whoever has not been used for a second would go first otherwise, which none of these keys is.
    # What stays in memory takes some 12 MB: the process itself, RocksDB, and all keys.
    options = ["--memory-maxmemory", "18mb", "--memory-maxmemory-policy", "allkeys-random"]
    with spilling(options) as node, node.client() as client:
        fill(client, 20000)
        workers = [threading.Thread(target=work, args=(node, seed)) for seed in range(6)]
        for each in workers:
            each.start()
        # More may have left than had to: memory stays full as long as they work.
        while any(each.is_alive() for each in workers):
            fill(client, 2000)
        require(not failures, failures)
        figures = info(client)
        require(int(figures["storage_values_read"]) > 500, figures)
        require(int(figures["storage_failures"]) == 0, figures)


def change(client, draw, model, name, step):
    """One change of one key, whose reply tells what it was."""
    kind = name[-1]
    pad = PAD[: draw.randrange(100, 900)]
    if kind in "012":
        value = "%d:%s" % (step, pad)
        old = client.call("SET", "s" + name, value, "GET")
        require(old == model.get("s" + name), "SET s%s: %r" % (name, old))
        model["s" + name] = value.encode()
    elif kind in "345":
        items = model.setdefault("l" + name, [])
        items.append(pad.encode())
        length = client.call("RPUSH", "l" + name, pad)
        require(length == len(items), "RPUSH l%s: %r of %d" % (name, length, len(items)))
        if len(items) > 12:
            first = client.call("LPOP", "l" + name)
            require(first == items.pop(0), "LPOP l%s" % name)
    elif kind in "67":
        count = client.call("HINCRBY", "h" + name, "count", 1)
        client.call("HSET", "h" + name, "pad", pad)
        model["h" + name] = model.get("h" + name, 0) + 1
        require(count == model["h" + name], "HINCRBY h%s: %r" % (name, count))
    else:
        members = model.setdefault("z" + name, set())
        client.call("ZADD", "z" + name, step, pad[:50] + str(step))
        members.add(step)
        count = client.call("ZCARD", "z" + name)
        require(count == len(members), "ZCARD z%s: %r" % (name, count))


@heavy
def large_collections_come_back():
    """They move in parts, while their slot is used, and so are they."""
    with spilling(["--memory-maxmemory", "32mb"]) as node:
        cold_collections.leave_and_return(node, chill)


def is_refused(client):
    return isinstance(client.call("SET", "a", "b"), Error)


def a_disk_that_is_full_keeps_large_collections():
    """What the disk does not take stays in memory, whole, and goes when there is room."""
    options = ["--memory-maxmemory", "48mb", "--storage-buffer", "1mb"]
    with spilling(options) as node, node.client() as client:
        collections = cold_collections.Collections(client)
        time.sleep(1.1)
        limit_files(node, 100)
        client.call("CONFIG", "SET", "maxmemory", "8mb")
        node.await_true("writes are refused", lambda: is_refused(client))
        collections.check(client)
        same(int(node.info()["storage_values_not_read"]), 0)


def commands_meet_cold_keys():
    """What walks keys, renames, expires and groups them."""
    with spilling() as node, node.client() as client:
        fill(client, 2000)
        client.call("SET", "short", PAD, "PX", 2500)
        client.call("RPUSH", "list", "one", PAD)
        client.call("HSET", "hash", "field", PAD)
        client.pipeline([["SELECT", 1], ["SET", "elsewhere", PAD], ["SELECT", 0]])
        chill(client)
        cold = int(info(client)["storage_cold_keys"])
        require(cold > 20000, "only %d keys are on disk" % cold)
        before = int(info(client)["storage_values_read"])
        require(client.call("EXISTS", "key:1", "list", "nothing") == 2, "EXISTS")
        require(client.call("TYPE", "hash") == b"hash", "TYPE")
        require(client.call("DEL", "key:0") == 1, "DEL")
        cursor, seen = b"0", set()
        while True:
            cursor, names = client.call("SCAN", cursor, "COUNT", 1000)
            seen.update(names)
            if cursor == b"0":
                break
        require(sum(name.startswith(b"key:") for name in seen) == 1999, "SCAN misses keys")
        require(int(info(client)["storage_values_read"]) == before, "values were read for nothing")
        require(client.call("RENAME", "key:1", "renamed") == b"OK", "RENAME")
        require(client.call("GET", "renamed") == ("1:" + PAD).encode(), "renamed")
        require(client.call("COPY", "key:2", "key:3", "REPLACE") == 1, "COPY")
        require(client.call("GET", "key:3") == ("2:" + PAD).encode(), "copied")
        replies = client.pipeline(
            [["MULTI"], ["LPUSH", "list", "zero"], ["HGET", "hash", "field"], ["EXEC"]]
        )
        require(replies[3] == [3, PAD.encode()], replies[3])
        replies = client.pipeline([["MULTI"], ["SELECT", 1], ["GET", "elsewhere"], ["EXEC"]])
        require(replies[3] == [b"OK", PAD.encode()], replies[3])
        client.call("SELECT", 0)
        replies = client.pipeline([["GET", "key:10"], ["SET", "a", "b"], ["GET", "key:11"]])
        require(replies[1] == b"OK" and replies[2].startswith(b"11:"), "order")
        values = client.call("MGET", *["key:%d" % i for i in range(20, 220)])
        require(all(v.startswith(b"%d:" % i) for i, v in enumerate(values, 20)), "MGET")
        until(lambda: client.call("EXISTS", "short") == 0, "it has expired")
        require(client.call("GET", "short") is None, "an expired value")
        require(client.call("FLUSHALL") == b"OK", "FLUSHALL")
        require(int(info(client)["storage_cold_keys"]) == 0, "cold keys after FLUSHALL")
        fill(client, 100)
        require(client.call("GET", "key:5") == ("5:" + PAD).encode(), "after FLUSHALL")


def nothing_outlives_the_process():
    """A start finds the directory as others left it, and empties it."""
    with spilling() as node:
        with node.client() as client:
            fill(client, 40000)
        node.start_refused("another process has it")
        node.kill()
        node.start()
        with node.client() as client:
            require(client.call("DBSIZE") == 0, "keys of another process")
            fill(client, 60000, value=lambda i: "again %d %s" % (i, PAD))
            for i in range(0, 60000, 371):
                value = client.call("GET", "key:%d" % i)
                require(value.startswith(b"again %d " % i), "key:%d: %r" % (i, value))


class Overwriter:
    """Writes more strings and list items than memory holds, and checks what it reads back."""

    def __init__(self, name, draw):
        self.name, self.draw = name, draw
        self.versions, self.items = [], 0
        self.failure = None

    def value(self, number):
        return b"%s:%d:" % (self.name, number) + PAD.encode() * 20

    def step(self, client):
        key = self.draw.randrange(min(len(self.versions) + 50, 1000))
        key = min(key, len(self.versions))
        self.versions[key : key + 1] = [self.draw.getrandbits(32)]
        old, index = self.draw.randrange(len(self.versions)), self.draw.randrange(self.items + 1)
        replies = client.pipeline([
            ("SET", b"%s:%d" % (self.name, key), self.value(self.versions[key])),
            ("RPUSH", self.name, self.value(self.items)),
            ("GET", b"%s:%d" % (self.name, old)),
            ("LINDEX", self.name, index),
        ])
        self.items += 1
        same(replies, [b"OK", self.items, self.value(self.versions[old]), self.value(index)])

    def run(self, node):
        try:
            with node.client() as client:
                while True:
                    self.step(client)
        except (OSError, resp_client.Closed):
            pass
        except AssertionError as error:
            self.failure = "%.300s" % error


def kills_leave_nothing(cycles):
    """Kill -9 while values move: each process starts empty, and serves only what it was given."""
    draw = random.Random(21)
    with spilling() as node:
        for cycle in range(cycles):
            with node.client() as client:
                same(client.must("DBSIZE"), 0)
                writers = [Overwriter(b"w%d" % i, random.Random(draw.random())) for i in range(2)]
                threads = [threading.Thread(target=each.run, args=(node,)) for each in writers]
                for thread in threads:
                    thread.start()
                try:
                    until(lambda: int(info(client)["storage_values_read"]) > 0, "values return")
                    time.sleep(draw.uniform(0, 0.3))
                finally:
                    node.kill()
            for thread, writer in zip(threads, writers):
                thread.join()
                require(writer.failure is None, "cycle %d: %s" % (cycle, writer.failure))
            if draw.random() < 0.2:
                # While it removes the files of the last one.
                node.process = node.launch()
                time.sleep(draw.uniform(0, 0.05))
                node.kill()
            node.start()
            left = sum(map(os.path.getsize, glob.glob(node.path + "/*/*.sst")))
            require(left == 0, "cycle %d: %d bytes of the last process are left" % (cycle, left))
        print("spill: %d kills" % cycles, flush=True)


def space_comes_back():
    """Of values that expire on an idle node; and of all, when it is started in another mode."""
    with spilling() as node:
        with node.client() as client:
            fill(client, 8000, value=lambda _: os.urandom(10000))
            before = int(info(client)["storage_disk_bytes"])
            client.pipeline([("PEXPIRE", "key:%d" % i, 1) for i in range(100, 8000)])
            until(lambda: int(info(client)["storage_disk_bytes"]) < before / 4, "the space is free")
            same(client.must("STRLEN", "key:7"), 10000)
        node.mode = "durable"
        node.crash()
        same(glob.glob(node.path + "/spill/*"), [])


def the_space_of_a_few_large_values_comes_back(count=100):
    with spilling() as node, node.client() as client:
        fill(client, 20_000, value=lambda _: os.urandom(100))
        for i in range(count):
            client.must("SET", i, os.urandom(100_000_000 // count))
        before = int(info(client)["storage_disk_bytes"])
        client.must("DEL", *range(count))
        until(lambda: int(info(client)["storage_disk_bytes"]) < before / 4, "the space is free")


@heavy
def the_space_of_some_medium_values_comes_back():
    the_space_of_a_few_large_values_comes_back(5000)


def a_worker_that_leaves_while_its_queue_is_read_takes_no_job():
    with slow_reads(700) as switch, spilling() as node, node.client() as client:
        client.must("RPUSH", "queue", PAD, PAD)
        chill(client)
        with open(switch, "w", encoding="utf-8"), node.client() as worker:
            worker.send("BLPOP", "queue", 0)
            time.sleep(0.05)
        client.must("LINDEX", "queue", 0)
        os.remove(switch)
        time.sleep(0.05)
        same(client.must("LLEN", "queue"), 2)


@heavy
def a_full_memory_is_told():
    """Values too small to move fill memory: writes are refused, the rest goes on."""
    with spilling() as node, node.client() as client:
        error = None
        for begin in range(0, 2000000, 1000):
            replies = client.pipeline([["SET", "n:%d" % i, i] for i in range(begin, begin + 1000)])
            errors = [reply for reply in replies if isinstance(reply, Error)]
            if errors:
                error = errors[0]
                break
        require(error is not None and error.startswith(b"OOM command not allowed"), error)
        require(client.call("GET", "n:5") == b"5", "reads go on")
        require(client.call("FLUSHALL") == b"OK", "FLUSHALL")
        until(lambda: client.call("SET", "a", "b") == b"OK", "writes are taken again")


def a_damaged_file_is_told():
    """A value that cannot be read is an error for who asked; others are served."""
    with spilling() as node, node.client() as client:
        fill(client, 2000)
        chill(client)
        for name in glob.glob(os.path.join(node.path, "spill", "*.sst")):
            try:
                with open(name, "r+b") as file:
                    file.write(os.urandom(os.fstat(file.fileno()).st_size))
            except FileNotFoundError:
                pass  # A compaction has replaced it.
        errors = 0
        for i in range(0, 2000, 10):
            reply = client.call("GET", "key:%d" % i)
            if isinstance(reply, Error):
                require(reply.startswith(b"MISCONF Errors reading from disk: "), reply)
                errors += 1
            else:
                require(reply.startswith(b"%d:" % i), reply)
        require(errors > 0, "all values were read from damaged files")
        # Writes go on until a compaction meets the damage, which may come at any time.
        reply = client.call("SET", "a", "b")
        refused = isinstance(reply, Error) and b"to disk: Corruption: " in reply
        require(reply == b"OK" or refused, reply)
        require(client.call("GET", "a") == (None if refused else b"b"), "reads go on")


def a_failed_read_is_not_told_later():
    """One command asks for many values, and is told of one failure. Then the disk works again."""
    names = ["key:%d" % i for i in range(0, 2000, 100)]
    with spilling() as node, node.client() as client:
        fill(client, 2000)
        chill(client)
        time.sleep(1)  # For compactions, which the damage would stop.
        paths = glob.glob(os.path.join(node.path, "spill", "*.sst"))
        for path in paths:
            shutil.copyfile(path, path + ".kept")
            os.truncate(path, 0)
        require(isinstance(client.call("MGET", *names), Error), "all values were read")
        time.sleep(0.2)
        for path in paths:
            shutil.copyfile(path + ".kept", path)
        time.sleep(1)
        for name in names:
            client.must("GET", name)


def a_failing_disk_is_told():
    """Values that the disk does not take stay in memory: writes are refused, all can be read."""
    with spilling() as node, node.client() as client:
        written = 30000
        fill(client, written)
        limit_files(node, 100)
        refusal = None
        while refusal is None:
            require(written < 200000, "writes are taken, though the disk takes nothing")
            names = range(written, written + 100)
            replies = client.pipeline([["SET", "key:%d" % i, "%d:%s" % (i, PAD)] for i in names])
            for reply in replies:
                if reply != b"OK":
                    refusal = reply
                    break
                written += 1
        require(refusal.startswith(b"MISCONF Errors writing to disk: "), refusal)
        require(node.info()["storage_failing_since"] != "0", "no alert would fire")
        for i in range(0, written, 7):
            reply = client.call("GET", "key:%d" % i)
            require(reply == ("%d:%s" % (i, PAD)).encode(), "key:%d: %.60r" % (i, reply))
        limit_files(node, resource.RLIM_INFINITY)
        node.await_true("it recovers", lambda: client.call("SET", "after", "x") == b"OK")
        fill(client, written + 10000)


def make_disk_fail(node, client):
    limit_files(node, 100)
    writes = (client.call("SET", "more:%d" % i, PAD * 10) for i in range(20000))
    require(any(reply != b"OK" for reply in writes), "the disk takes nothing, and all is written")


def memory_that_a_failing_disk_left_full_refuses_nothing_after_it():
    """The values can move now, so writes wait for that."""
    with spilling() as node, node.client() as client:
        fill(client, 30000)
        make_disk_fail(node, client)
        client.must("CONFIG", "SET", "maxmemory", MEMORY * 3 // 4)
        node.await_true("no value may go", lambda: int(info(client)["storage_is_stuck"]))
        limit_files(node, resource.RLIM_INFINITY)
        deadline = time.monotonic() + 20 * ALLOWANCE
        while (reply := client.call("SET", "after", "x")) != b"OK":
            require(reply.startswith(b"MISCONF") and time.monotonic() < deadline, reply)
        fill(client, 1000)


@heavy
def reads_stay_within_memory_while_the_disk_fails(count=10000):
    with spilling() as node, node.client() as client:
        fill(client, count, lambda _: PAD * 20)
        make_disk_fail(node, client)
        for i in range(count):
            same(len(client.must("GET", "key:%d" % i)), 20 * len(PAD))
        time.sleep(0.5)
        used = int(info(client, "memory")["used_memory"])
        require(used < 3 * MEMORY * ALLOWANCE, "memory: %d of %d" % (used, MEMORY))


def a_failing_disk_lets_keys_be_removed():
    """Values in memory outlive the records that go with the last value that was only on disk."""
    with spilling() as node, node.client() as client:
        fill(client, 30000)
        make_disk_fail(node, client)
        same(client.must("DEL", *("key:%d" % i for i in range(1, 30000))), 29999)
        # Not UNLINK: while memory is full, the value that is read next may leave it again.
        client.must("DEL", *client.must("KEYS", "more:*"))
        kept = client.must("GET", "key:0")
        node.await_true("the files go", lambda: not glob.glob(node.path + "/spill/*.sst"))
        limit_files(node, resource.RLIM_INFINITY)
        node.await_true("it recovers", lambda: client.call("SET", "after", "x") == b"OK")
        chill(client)
        same(client.must("GET", "key:0"), kept)


def a_slow_disk_holds_up_only_its_values():
    """Replies before that of a value on disk are sent with it, unless it takes long to come."""
    with slow_reads(500) as switch, spilling() as node, node.client() as client:
        fill(client, 2000)
        chill(client)
        require(client.call("SET", "hot", "here") == b"OK", "SET")
        with open(switch, "w", encoding="utf-8"):
            pass
        began = time.monotonic()
        commands = [["GET", "hot"], ["GET", "key:7"], ["GET", "hot"]]
        client.send_raw(b"".join(resp_client.encode(words) for words in commands))
        require(client.read_reply() == b"here", "the first reply")
        first = time.monotonic() - began
        require(client.read_reply() == ("7:" + PAD).encode(), "the value on disk")
        second = time.monotonic() - began
        require(client.read_reply() == b"here", "the last reply")
        os.remove(switch)
        require(second > 0.5, "the disk was not slow: %.3f s" % second)
        require(first < second / 2, "the first reply came after %.3f of %.3f s" % (first, second))


def scripts_find_values():
    """Of declared keys before they begin; of others by beginning anew, or on the spot."""
    with spilling() as node, node.client() as client:
        names = ["{%d}%s" % (i, part) for i in range(100) for part in "abc"]
        for name in names:
            require(client.call("SET", name, name + PAD) == b"OK", name)
        client.pipeline([("SELECT", 1), ("SET", "other", PAD), ("SELECT", 0)])
        chill(client)
        swap = ("EVAL", "return redis.call('SWAPDB', 0, 1)", 0)
        replies = client.pipeline([("MULTI",), swap, ("GET", "other"), swap, ("EXEC",)])
        same(replies[-1], [b"OK", PAD.encode(), b"OK"])
        both = "return {redis.call('GET', KEYS[1]), redis.call('GET', ARGV[1])}"
        for a, b in zip(names[::3], names[1::3]):
            expected = [(name + PAD).encode() for name in (a, b)]
            require(client.call("EVAL", both, 1, a, b) == expected, "%s and %s" % (a, b))
        late = "redis.call('SET', KEYS[1], 1) return redis.call('GET', ARGV[1])"
        replies = [client.call("EVAL", late, 1, c[:-1] + "new", c) for c in names[2::3]]
        same(replies, [(name + PAD).encode() for name in names[2::3]])
        require(int(info(client)["storage_values_read_under_lock"]) > 0, "none was on disk")


def a_script_walks_over_many_values(count=2000):
    """It names none of them, and does not begin anew for each."""
    walk = "local n = 0 for i = 1, ARGV[1] do n = n + #redis.call('GET', 'key:' .. i) end return n"
    with spilling() as node, node.client() as client:
        fill(client, count + 1, lambda _: PAD)
        chill(client)
        same(client.call("EVAL", walk, 0, count), count * len(PAD))


def a_script_cannot_read_far_more_than_fits():
    walk = "for i = 0, 99 do redis.call('STRLEN', 'key:' .. i) end"
    with spilling() as node, node.client() as client:
        for i in range(100):
            client.must("SETRANGE", "key:%d" % i, 1 << 20, "x")
        reply = client.call("EVAL", walk, 0)
        require(isinstance(reply, Error) and b"do not fit into memory" in reply, reply)
        until(lambda: client.call("SET", "a", "b") == b"OK", "writes are taken")


def a_script_that_waits_for_a_slow_disk_can_be_killed(count=2000):
    walk = "for i = 0, ARGV[1] - 1 do redis.call('GET', 'key:' .. i) end"
    with slow_reads(10) as switch, spilling() as node, node.client() as client:
        fill(client, count)
        send_to_disk(client, count)
        with node.client() as runner, open(switch, "wb"):
            runner.send("EVAL", walk, 0, count)
            until(lambda: client.call("SCRIPT", "KILL") == b"OK", "it has run for a second")
            reply = runner.read()
        require(isinstance(reply, Error) and b"Script killed" in reply, reply)


def a_script_serves_one_who_waits_with_a_list_on_disk():
    push = "redis.call('SET', KEYS[1], 1) return redis.call('RPUSH', ARGV[1], 'job')"
    with spilling() as node, node.client() as client, node.client() as worker:
        client.must("RPUSH", "taken", PAD)
        worker.send("BLMOVE", "jobs", "taken", "LEFT", "RIGHT", 0)
        chill(client)
        same(client.call("EVAL", push, 1, "first", "jobs"), 1)
        same(worker.read(), b"job")
        same(client.must("LRANGE", "taken", 0, -1), [PAD.encode(), b"job"])


def a_monitor_shows_a_sort_once():
    with spilling() as node, node.client() as client, node.client() as monitor:
        client.pipeline([("RPUSH", "list", 1), ("SET", "by1", PAD), ("SET", "get1", PAD)])
        chill(client)
        monitor.must("MONITOR")
        same(client.call("SORT", "list", "BY", "by*", "GET", "get*", "ALPHA"), [PAD.encode()])
        client.must("MGET", "a", "b")
        same([monitor.read().split(b'"')[1] for _ in range(2)], [b"SORT", b"MGET"])


def send_to_disk(client, count):
    """Moves all values, which are so many, to disk."""
    client.must("CONFIG", "SET", "maxmemory", 1)
    until(lambda: int(info(client)["storage_cold_keys"]) == count, "the values have left")
    client.must("CONFIG", "SET", "maxmemory", MEMORY)
    until(lambda: client.call("SET", "a", "b") == b"OK", "writes are taken")


@contextlib.contextmanager
def held_by_a_script(node, *keys):
    with node.client() as runner:
        runner.send("EVAL", "while true do end", len(keys), *keys)
        time.sleep(0.5)
        yield
        with node.client() as killer:
            until(lambda: killer.call("SCRIPT", "KILL") == b"OK", "the script is killed")
        require(isinstance(runner.read_reply(), Error), "the script has ended by itself")


def a_pipeline_that_meets_a_script_holds_up_nobody():
    """Its later keys are looked at while it waits for the first value."""
    with spilling(["--server-threads", "1"]) as node, node.client() as client:
        client.must("SET", "cold", PAD)
        send_to_disk(client, 1)
        with held_by_a_script(node, "busy"):
            client.send_raw(b"".join(resp_client.encode(["GET", key]) for key in ("cold", "busy")))
            time.sleep(0.2)
        same(client.read_all(2), [PAD.encode(), None])


def client_caching_outlasts_the_wait_for_a_value():
    cases = [
        ("OPTIN", "yes", [("MULTI",), ("GET", "key:0"), ("EXEC",)], 1),
        ("OPTIN", "yes", [("EVAL", "return redis.call('GET', KEYS[1])", 1, "key:1")], 1),
        ("OPTOUT", "no", [("GET", "key:2")], 0),
    ]
    with spilling() as node, node.client() as writer:
        fill(writer, len(cases))
        send_to_disk(writer, len(cases))
        for i, (mode, word, commands, messages) in enumerate(cases):
            with node.client(resp=3) as client:
                client.must("CLIENT", "TRACKING", "on", mode)
                client.must("CLIENT", "CACHING", word)
                client.pipeline(commands)
                # Only this one is tracked in any case, and its message comes last.
                if mode == "OPTIN":
                    client.must("CLIENT", "CACHING", "yes")
                client.must("GET", "last")
                writer.must("SET", "key:%d" % i, "new")
                writer.must("SET", "last", i)
                told = []
                while b"last" not in told:
                    told += client.read()[1]
                same(told, [b"key:%d" % i] * messages + [b"last"])


def values_move_while_a_script_runs():
    """It holds a value that has just come back, a paged one and one that has never left."""
    with spilling() as node, node.client() as client:
        client.must("SET", "{busy}back", PAD)
        send_to_disk(client, 1)
        client.pipeline([("RPUSH", "{busy}paged", PAD * 10)] * 3000, 50)
        client.must("SET", "{busy}new", PAD)
        # The list's pages may fill memory, and nobody moves them while the script holds them.
        client.must("CONFIG", "SET", "maxmemory", MEMORY + (8 << 20))
        with held_by_a_script(node, "{busy}back", "{busy}paged", "{busy}new"):
            for i in range(5000):
                client.must("SET", "{%d}%d" % (i % 50, i), PAD * 10)
        same(client.must("MGET", "{busy}back", "{busy}new"), [PAD.encode()] * 2)
        same(client.must("LINDEX", "{busy}paged", 1500), PAD.encode() * 10)


def many_values_gather_while_others_write(count=10000):
    """Those that have come back do not make room for new ones while the command waits for more."""
    is_done = threading.Event()

    def write(node):
        with node.client() as writer:
            while not is_done.wait(0.02 * ALLOWANCE):
                names = ("new:%d" % random.randrange(4000) for _ in range(20))
                writer.pipeline([("SET", name, PAD * 10) for name in names])

    with spilling(["--memory-maxmemory", "32mb"]) as node, node.client() as client:
        fill(client, 45000)
        thread = threading.Thread(target=write, args=(node,))
        thread.start()
        try:
            for begin in range(0, 3 * count, count):
                numbers = range(begin, begin + count)
                values = client.must("MGET", *("key:%d" % i for i in numbers))
                require(values == [b"%d:%s" % (i, PAD.encode()) for i in numbers], "values differ")
        finally:
            is_done.set()
            thread.join()


def many_clients_do_not_push_out_each_others_values(clients=150, count=30, keys=3000):
    """Together they ask for several times as much as fits."""
    value = b"x" * 20_000
    with spilling() as node, node.client() as client, contextlib.ExitStack() as stack:
        fill(client, keys, lambda _: value)
        crowd = [stack.enter_context(node.client()) for _ in range(clients)]
        for is_pipelined in False, True:
            before = int(info(client)["storage_values_read"])
            for each in crowd:
                names = ["key:%d" % i for i in random.sample(range(keys), count)]
                commands = [["GET", name] for name in names] if is_pipelined else [["MGET"] + names]
                each.send_raw(b"".join(map(resp_client.encode, commands)))
            for each in crowd:
                values = each.read_all(count) if is_pipelined else each.read()
                require(values == [value] * count, "values differ: %.80r" % values[:1])
            reads = int(info(client)["storage_values_read"]) - before
            require(reads < 2 * clients * count, "%d values were read" % reads)


def short_lists_of_idle_workers_stay_in_memory():
    with spilling() as node, node.client() as client, contextlib.ExitStack() as workers:
        for i in range(100):
            worker = workers.enter_context(node.client())
            worker.must("RPUSH", "{q}%d" % i, PAD)
            worker.send("BLMOVE", "{q}in", "{q}%d" % i, "LEFT", "RIGHT", 0)
        time.sleep(1.1)  # They are the oldest values.
        fill(client, 60000)
        require(int(info(client)["storage_cold_keys"]) > 0, "nothing has left memory")
        client.must("RPUSH", "{q}in", "job")
        same(int(info(client)["storage_values_read"]), 0)


def mover_seconds(node):
    """The processor time of that thread."""
    for task in glob.glob("/proc/%d/task/*" % node.process.pid):
        with open(task + "/stat", encoding="ascii") as file:
            name, rest = file.read().split("(", 1)[1].rsplit(")", 1)
        if name == "mover":
            return sum(int(ticks) for ticks in rest.split()[11:13]) / os.sysconf("SC_CLK_TCK")
    raise AssertionError("no thread is called mover")


def the_mover_rests_where_keys_nearly_fill_memory():
    with Node(mode="spill") as node, node.client() as client:
        fill(client, 2000, lambda _: "v" * 200)
        script = "for i = 1, 400000 do redis.call('SET', ARGV[1] .. i, 1) end"
        client.must("EVAL", script, 0, "k" * 34)
        client.must("CONFIG", "SET", "maxmemory", 1)
        until(lambda: int(info(client)["storage_cold_keys"]) == 2000, "all values have left")
        used = int(info(client, "memory")["used_memory"])

        def require_rest(work):
            began, before = time.monotonic(), mover_seconds(node)
            for i in range(1000):
                work(i)
                time.sleep(0.002)
            share = (mover_seconds(node) - before) / (time.monotonic() - began)
            require(share < 0.2 * ALLOWANCE, "the mover is busy for %.2f of the time" % share)

        until(lambda: client.call("SET", "new", 1).startswith(b"OOM"), "writes are refused")
        require_rest(lambda _: client.call("SET", "new", 1))
        client.must("CONFIG", "SET", "maxmemory", int(used / 0.97))
        require_rest(lambda i: client.must("GET", "key:%d" % i))


CASES = [
    everything_comes_back,
    every_type_is_changed_on_disk,
    large_collections_come_back,
    a_disk_that_is_full_keeps_large_collections,
    commands_meet_cold_keys,
    a_slow_disk_holds_up_only_its_values,
    nothing_outlives_the_process,
    space_comes_back,
    the_space_of_a_few_large_values_comes_back,
    the_space_of_some_medium_values_comes_back,
    a_worker_that_leaves_while_its_queue_is_read_takes_no_job,
    scripts_find_values,
    a_script_walks_over_many_values,
    a_script_cannot_read_far_more_than_fits,
    a_script_that_waits_for_a_slow_disk_can_be_killed,
    a_script_serves_one_who_waits_with_a_list_on_disk,
    a_monitor_shows_a_sort_once,
    a_pipeline_that_meets_a_script_holds_up_nobody,
    client_caching_outlasts_the_wait_for_a_value,
    values_move_while_a_script_runs,
    many_values_gather_while_others_write,
    many_clients_do_not_push_out_each_others_values,
    short_lists_of_idle_workers_stay_in_memory,
    the_mover_rests_where_keys_nearly_fill_memory,
    a_full_memory_is_told,
    a_damaged_file_is_told,
    a_failed_read_is_not_told_later,
    a_failing_disk_is_told,
    memory_that_a_failing_disk_left_full_refuses_nothing_after_it,
    reads_stay_within_memory_while_the_disk_fails,
    a_failing_disk_lets_keys_be_removed,
]


def main():
    """Runs the cases, or those whose names contain --only."""
    parser = tally.arguments("data beyond memory")
    parser.add_argument("--only", default="", help="cases whose names contain this")
    options = parser.parse_args()
    words = shlex.split(options.server)
    durable_node.SERVER += [os.path.abspath(words[0])] + words[1:]
    counts = tally.Tally("spill")
    for case in CASES:
        if options.only in case.__name__:
            counts.run(case.__name__, case)
    if options.only in kills_leave_nothing.__name__:
        counts.run("kills_leave_nothing", kills_leave_nothing, 500 if options.long else 3)
    counts.finish()


if __name__ == "__main__":
    main()
