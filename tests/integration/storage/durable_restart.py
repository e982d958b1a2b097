# SPDX-License-Identifier: Apache-2.0
"""While the data is loaded after a restart: commands on single keys are correct at once, others
wait until all data is there, pipelines keep their order, and blocking commands and transactions
work."""

# Known limits:
# - Keys that are read from disk count as changed, for BCAST and in rdb_changes_since_last_save.
# - The node evicts while it reads, even under CLIENT PAUSE, and a shutdown waits until the current
#   hash tag is read.

import contextlib
import os
import pathlib
import random
import threading
import time

import resp_client
from durable_node import Node
from server_process import status_kb
from slow_disk import slow_reads
from tally import ALLOWANCE, heavy, require, same

KEYS = 60000


def load(client):
    for start in range(0, KEYS, 5000):
        client.pipeline([("SET", "k%d" % i, "v%d" % i) for i in range(start, start + 5000)])
    client.must("RPUSH", "queue", "1", "2")
    client.must("SET", "watched", "0")
    client.must("HSET", "h", "f", "1")


@heavy
def slot_that_is_being_read():
    """The first slot takes long, and so do the last ones: who waits for the first gets it first."""
    first, last = "{06S}", "{6ZJ}"  # Slots 0 and 16383 of Redis Cluster.
    with Node(fsync="no", options=["--ring-redis-cluster", "yes"]) as node:
        with node.client() as client:
            for key in [first] + ["%s%d" % (last, i) for i in range(4)]:
                client.must("SADD", key, *range(300_000))
        node.crash()
        with node.client() as client, node.client() as counting:
            counting.send("CLUSTER", "COUNTKEYSINSLOT", 16383)
            require(b"wrong number" in client.call("SORT"), "a command without its key")
            same(client.must("SCARD", first), 300_000)
            same(resp_client.info(client, "persistence")["async_loading"], "1")
            same(counting.read_reply(), 4)


def a_large_tag_holds_up_no_other(count=400_000):
    """Its slot is read first, and a command on another slot is served long before it is done."""
    tag = "{06S}"  # Slot 0 of Redis Cluster.
    with Node(fsync="no", options=["--ring-redis-cluster", "yes"]) as node:
        with node.client() as client:
            for start in range(0, count, 5000):
                numbers = range(start, start + 5000)
                client.must("MSET", *[word for i in numbers for word in (tag + str(i), i)])
            client.must("SET", "other", "text")
        node.crash()
        with node.client() as client, node.client() as tagged:
            tagged.send("GET", tag + "7")
            while (before := keys_read(client)) == 0:
                time.sleep(0.001)
            same(client.must("GET", "other"), b"text")
            require(keys_read(client) < count, "it waited for the tag, from key %d on" % before)
            same(tagged.read_reply(), b"7")
            same(client.must("DBSIZE"), count + 1)


@contextlib.contextmanager
def reading_large_values(read_ms, count=1000):
    """A node that slowly reads back a hash tag, and has the key "other", too."""
    with slow_reads(read_ms) as switch, Node("no", ["--ring-redis-cluster", "yes"]) as node:
        with node.client() as client:
            client.pipeline([("SET", "{06S}%d" % i, "v" * 40_000) for i in range(count)], chunk=50)
            client.must("SET", "other", "text")
            client.must("BGREWRITEAOF")
        node.await_compacted()
        pathlib.Path(switch).touch()
        node.crash()
        with node.client() as client:
            yield node, client
        os.remove(switch)


def nor_does_a_tag_of_few_large_values():
    with reading_large_values(10) as (_, client):
        same(client.must("GET", "other"), b"text")
        require(keys_read(client) < 1000, "it waited for the tag")


@heavy
def who_has_left_stops_waiting():
    """Each write of another client made it count as active, so its script ran much later."""
    with reading_large_values(50) as (node, client):
        with node.client() as leaving:
            leaving.send("EVAL", "redis.call('SET', KEYS[1], 'stale')", 1, "other")
        time.sleep(0.3)
        while resp_client.info(client, "clients")["connected_clients"] != "1":
            client.must("SET", "other", "new")
            same(node.info()["async_loading"], "1")
            time.sleep(0.3)


def many_waiting_keys_cost_little(clients=50, count=1000):
    def cpu_of_restart(requests):
        node.crash()
        with contextlib.ExitStack() as stack:
            crowd = [stack.enter_context(node.client()) for _ in requests]
            for client, request in zip(crowd, requests):
                client.send_raw(request)
            for client in crowd:
                require(None not in client.read(), "a key is missing")
        node.await_read()
        with node.client() as client:
            return float(resp_client.info(client, "cpu")["used_cpu_user"])

    names = ["k%d" % i for i in range(KEYS)]
    mgets = [resp_client.encode(["MGET"] + random.sample(names, count)) for _ in range(clients)]
    with Node(fsync="no") as node:
        with node.client() as client:
            load(client)
        alone, asked = cpu_of_restart([]), cpu_of_restart(mgets)
        require(asked < 3 * alone + 0.5, "%.1f s of CPU instead of %.1f" % (asked, alone))


def keys_read(client):
    return int(resp_client.info(client, "persistence")["storage_keys_read"])


def at_once_and_right():
    rng = random.Random(3)
    with Node(fsync="no") as node:
        with node.client() as client:
            load(client)
        node.kill()
        node.start()
        began = time.monotonic()
        with node.client() as one, node.client() as whole, node.client() as blocked:
            whole.send("DBSIZE")
            blocked.send("BLPOP", "pushed later", "60")
            picked = [rng.randrange(KEYS) for _ in range(200)]
            for i in picked[:20]:
                same(one.must("GET", "k%d" % i), b"v%d" % i)
            first_s = time.monotonic() - began
            commands, wanted = pipelined(picked)
            same(one.pipeline(commands), wanted)
            single_s = time.monotonic() - began
            one.must("RPUSH", "pushed later", "x")
            same(blocked.read_reply(), [b"pushed later", b"x"])
            same(one.must("BLPOP", "queue", "1"), [b"queue", b"1"])
            check_watch(node)
            size = whole.read_reply()  # Some of the new ones may have come later.
            require(KEYS + 3 <= size <= KEYS + 103, "DBSIZE is %d" % size)
            loading_s = time.monotonic() - began
            check_whole(node)
        print("restart: 20 keys after %.0f ms, 400 commands after %.0f ms, all keys after %.0f ms"
              % (1000 * first_s, 1000 * single_s, 1000 * loading_s))


def pipelined(picked):
    """Commands that take turns on keys of many slots, with the only right answers."""
    commands, wanted = [], []
    for turn, i in enumerate(picked[:100]):
        commands += [("GET", "k%d" % i), ("INCR", "new%d" % turn), ("PING",), ("EXISTS", "k%d" % i)]
        wanted += [b"v%d" % i, 1, b"PONG", 1]
    return commands, wanted


def check_watch(node):
    with node.client() as own, node.client() as other:
        own.must("WATCH", "watched", "h")
        own.must("MULTI")
        own.must("INCR", "watched")
        own.must("HINCRBY", "h", "f", "1")
        same(own.must("EXEC"), [1, 2])
        own.must("WATCH", "watched")
        other.must("INCR", "watched")
        own.must("MULTI")
        own.must("SET", "watched", "mine")
        same(own.must("EXEC"), None)
        same(own.must("GET", "watched"), b"2")


def check_whole(node):
    """Commands over the whole data set, each asked at once after a restart of its own."""
    wanted = {b"k%d" % i for i in range(KEYS)}
    for words in (("KEYS", "k*"), ("SCAN", "0", "COUNT", "1000000"), ("RANDOMKEY",)):
        node.crash()
        with node.client() as client:
            reply = client.must(*words)
            if words[0] == "RANDOMKEY":
                require(reply is not None, "no key while it reads back")
            elif words[0] == "KEYS":
                same(len(set(reply)), KEYS)
            else:
                seen, cursor = set(reply[1]), reply[0]
                while cursor != b"0":
                    cursor, part = client.must("SCAN", cursor, "COUNT", "100000")
                    seen.update(part)
                require(wanted <= seen, "SCAN missed %d keys" % len(wanted - seen))


@heavy
def disk_recovers_while_reading(keys=3000):
    """The start removes expired keys from one large slot, which fails for a moment.  The slot must
    not be written anew from the part of it that has been read."""
    scored = [word for i in range(500) for word in (i, i)]
    with Node(fsync="no") as node:
        with node.client() as client:
            client.must("ZADD", "{q}", *scored)
            client.pipeline([("COPY", "{q}", "{q}z%d" % i) for i in range(keys)])
            # These are read first, and removing them fills the buffer.
            client.pipeline([("SET", "{q}a%2000d" % i, i, "PX", 700) for i in range(1000)])
        node.shut_down()
        time.sleep(0.7)
        node.start(options=["--storage-buffer", "1mb"])
        # Unlike a failed sync of the log, this one needs no new opening, which waits for readers.
        blocker = os.path.join(node.path, "db", "checkpoint.new")
        node.await_true("no file is in the way", lambda: makes_folder(blocker))
        node.await_true("it fails", lambda: "disk fails" in node.log() or "all data" in node.log())
        os.rmdir(blocker)
        node.await_read()
        node.await_true("it recovers", lambda: node.info()["storage_failing_since"] == "0")
        node.shut_down()
        node.start()
        with node.client() as client:
            same(client.must("DBSIZE"), keys + 1)


def makes_folder(path):
    try:
        os.mkdir(path)
    except FileExistsError:
        return False
    return True


def scripts_see_all():
    """A script that finds its keys itself, and is the first command after a restart."""
    script = """
        local missing = 0
        for i = 1, %d do
            if redis.call('SET', 'k' .. (i - 1), 'lost', 'NX') then missing = missing + 1 end
        end
        return missing""" % KEYS
    with Node(fsync="no") as node:
        with node.client() as client:
            load(client)
        node.crash()
        with node.client() as client:
            same(client.must("EVAL", script, 0), 0)


def changes_while_reading():
    """Writers at work from the first moment on: counters stay exact, and FLUSHALL is whole."""
    with Node(fsync="no") as node:
        with node.client() as client:
            load(client)
            client.pipeline([("SET", "n%d" % i, 0) for i in range(50)])
        for turn in range(2):
            node.crash()
            errors = []

            def count():
                with node.client() as own:
                    for reply in own.pipeline([("INCR", "n%d" % (i % 50)) for i in range(5000)]):
                        if isinstance(reply, resp_client.Error):
                            errors.append(reply)

            threads = [threading.Thread(target=count) for _ in range(4)]
            for thread in threads:
                thread.start()
            for thread in threads:
                thread.join()
            same(errors, [])
            with node.client() as client:
                found = client.must("MGET", *["n%d" % i for i in range(50)])
                same(found, [b"%d" % (400 * (turn + 1))] * 50)
        node.crash()
        with node.client() as client:
            client.must("FLUSHALL")
            client.must("SET", "k1", "after")
            same(client.must("DBSIZE"), 1)
            node.crash()
        with node.client() as client:
            same(client.must("DBSIZE"), 1)
            same(client.must("GET", "k1"), b"after")


@heavy
def a_long_list_is_read_in_parts(count=1_000_000):
    """All its facts at once took 400 MB."""
    with Node(fsync="no") as node:
        with node.client() as client:
            client.pipeline([["RPUSH", "list"] + [7] * 1000] * (count // 1000), 10)
        node.shut_down()
        node.start()
        with node.client() as client:
            same(client.must("LLEN", "list"), count)
        peak_kb = status_kb(node.process, "VmHWM:")
        require(peak_kb < 200_000 * ALLOWANCE, "it took %d KB" % peak_kb)


def small_files_are_read_once():
    """Thousands of slots share each of their blocks."""
    with Node(fsync="no", options=["--storage-buffer", "1mb"]) as node:
        with node.client() as client:
            client.pipeline([("SET", "k%d" % i, os.urandom(1000)) for i in range(5000)])
        node.shut_down()
        node.start()
        node.await_read()
        with open("/proc/%d/io" % node.process.pid, encoding="ascii") as file:
            read = int(file.readline().split()[1])
        require(read < 50 << 20, "%d bytes were read for 5 MB" % read)
