# SPDX-License-Identifier: Apache-2.0
"""More data than memory on a durable node: values leave memory, come back, and survive."""

import contextlib
import itertools
import pathlib
import random
import resource
import time

import cold_collections
import resp_client
from durable_crash import Writer, crash_cycles
from durable_data import fill_collections, fill_moves, fill_strings
from durable_node import Node, differences, everything
from durable_snapshot import limit_files
from slow_disk import slow_syncs
from tally import ALLOWANCE, PATIENCE, heavy, require, same

MEMORY = 40 << 20
LIMIT = ("--memory-maxmemory", str(MEMORY))
VALUE = 4000


def value_of(number):
    return b"%d:" % number + b"v" * VALUE


def fill(client, count, prefix="cold"):
    for begin in range(0, count, 100):
        names = range(begin, min(begin + 100, count))
        replies = client.pipeline([("SET", "%s%d" % (prefix, i), value_of(i)) for i in names])
        require(all(reply == b"OK" for reply in replies), set(replies))


def require_bounded(node, client, share=1.25):
    node.info()  # What INFO tells may be 0.1 s old.
    used = int(resp_client.info(client, "memory")["used_memory"])
    require(used < MEMORY * share * ALLOWANCE, "memory: %d of %d" % (used, MEMORY))


def keys_when_eviction_ends(node, client):
    """Eviction goes on after the last write, and reaches the disk after that."""
    found = []

    def is_at_rest():
        found[:] = client.must("KEYS", "*")
        time.sleep(0.5)
        return client.must("DBSIZE") == len(found)

    node.await_true("eviction ends", is_at_rest)
    return set(found)


def hot_values_are_read_first():
    """Memory has room for a quarter of the values: after a restart, for those that were in use."""
    hot = [("STRLEN", "cold%d" % i) for i in range(100)]
    with Node(fsync="no", options=list(LIMIT)) as node:
        with node.client() as client:
            fill(client, 30000)
            for _ in range(500):
                client.pipeline(hot)
        node.shut_down()
        node.start()
        node.await_read()
        require(int(node.info()["storage_cold_keys"]) > 15000, "most values are in memory")
        with node.client() as client:
            client.pipeline(hot)
        same(int(node.info()["storage_values_read"]), 0)


def values_leave_and_return():
    """Strings of four times the memory and keys of every type: away, changed, killed, restarted."""
    count = 30000
    with Node(fsync="no", options=list(LIMIT)) as node:
        with node.client() as client:
            fill_strings(client)
            fill_collections(client)
            fill_moves(client)
            before = everything(client)
            time.sleep(2.5)  # Until traces are dropped: what has some stays in memory.
            fill(client, count)
            figures = node.info()
            cold = int(figures["storage_cold_keys"])
            require(cold > count / 2, "only %d keys are on disk alone" % cold)
            require_bounded(node, client)
            for i in range(0, count, 100):
                client.must("APPEND", "cold%d" % i, "changed")
                client.must("DEL", "cold%d" % (i + 1))
                client.must("SET", "cold%d" % (i + 2), "short")
                client.must("PEXPIRE", "cold%d" % (i + 3), 100000000)
                client.must("PEXPIRE", "cold%d" % (i + 4), 1)
        for end in (node.kill, node.shut_down):
            end()
            node.start()
            node.await_read()
            with node.client() as client:
                cold = int(node.info()["storage_cold_keys"])
                require(cold > count / 2, "only %d keys are on disk alone after a start" % cold)
                require_bounded(node, client)
                found = everything(client)
                same(sum(key[1].startswith(b"cold") for key in found), count - 2 * (count // 100))
                for i in range(count):
                    check(found.pop((0, b"cold%d" % i), None), i)
                same(differences(before, found), "")
                same(int(node.info()["storage_values_not_read"]), 0)
                require_bounded(node, client)


def check(content, number):
    change = number % 100
    if change in (1, 4):
        return require(content is None, "%d is still there" % number)
    expected = {0: value_of(number) + b"changed", 2: b"short"}.get(change, value_of(number))
    if content is None or content[1] != expected:
        raise AssertionError("%d: %.60r" % (number, content))
    return require((content[2] > 0) == (change == 3), "%d ends at %r" % (number, content[2]))


@heavy
def large_collections_leave_and_return():
    """Their records are on disk anyway: what moves is what memory has of them."""
    with Node(fsync="no", options=list(LIMIT)) as node:
        cold_collections.leave_and_return(node, lambda client: fill(client, 12000))
        node.crash()
        # Slots near a large record may read it again and again.
        node.await_true("all is read back", lambda: node.info()["async_loading"] == "0", 180)
        with node.client() as client:
            same(client.must("ZSCORE", "renamed{large}", "new2"), b"2002")
            same(client.must("LINDEX", "list{large}", -1), b"new3")
            require_bounded(node, client)


@heavy
def full_disk():
    """While the disk takes nothing, what is there alone is read all the same, and leaves memory
    again; nothing is lost."""
    count = 30000
    with Node(fsync="no", options=list(LIMIT)) as node:
        with node.client() as client:
            fill(client, count)
            require(int(node.info()["storage_cold_keys"]) > count / 4, "nothing is on disk alone")
            limit_files(node, 100)
            written = count
            try:
                with node.client(timeout=2) as writer:
                    while writer.call("SET", "cold%d" % written, value_of(written)) == b"OK":
                        written += 1
            except OSError:
                pass  # Its answer waits for the disk.
            read = client.pipeline([("GET", "cold%d" % i) for i in range(count)], 100)
            require(read == [value_of(i) for i in range(count)], "values differ")
            time.sleep(0.5)
            used = int(resp_client.info(client, "memory")["used_memory"])
            require(used < 2 * MEMORY * ALLOWANCE, "memory: %d of %d" % (used, MEMORY))
            limit_files(node, resource.RLIM_INFINITY)
            node.await_true("it recovers", lambda: client.call("SET", "after", "x") == b"OK")
        for end in (lambda: None, node.crash):
            end()
            with node.client() as client:
                for i in range(0, written, 7):
                    same(client.must("GET", "cold%d" % i), value_of(i))


def fields_expire_while_down(count=1000):
    """The start removes them.  Their hashes must not leave memory before the disk has that."""
    names = ["hash%d" % i for i in range(count)]
    with Node(fsync="no") as node:
        with node.client() as client:
            client.pipeline([("HSET", name, "a", value_of(0), "b", 1) for name in names])
            client.pipeline([("HPEXPIRE", name, 300, "FIELDS", 1, "b") for name in names])
        node.shut_down()
        time.sleep(0.3)
        node.start(options=["--memory-maxmemory", "1mb", "--storage-fsync", "everysec"])
        limit_files(node, 1)
        with node.client() as client:
            client.must("DBSIZE")
            client.must("CONFIG", "SET", "maxmemory", 0)
            same(set(client.pipeline([("HLEN", name) for name in names])), {1})
        limit_files(node, resource.RLIM_INFINITY)


def ends_while_reading(times=12):
    """A node that is told to end while it reads its data back, and lets values go, ends well."""
    with Node(fsync="no", options=list(LIMIT)) as node:
        with node.client() as client:
            fill(client, 15000)
        caught = 0
        for turn in range(times):
            node.shut_down()
            node.start()
            time.sleep(0.02 * (turn % 4))
            with node.client() as client:
                caught += resp_client.info(client, "persistence")["async_loading"] == "1"
        require(caught > 0, "all was read back each time")
        node.await_read()
        with node.client() as client:
            for i in range(0, 15000, 7):
                same(client.must("GET", "cold%d" % i), value_of(i))


class Filler(Writer):
    """Writes so much that values of all writers leave memory, and reads its own."""

    def step(self, client):
        names = ["fill%d" % self.rng.randrange(12000) for _ in range(20)]
        numbers = {name: self.rng.randrange(1000) for name in names}
        replies = client.pipeline(
            [("SET", name, numbers[name], "GET") for name in numbers]
            + [("SET", name, name.encode() + b"=" + b"f" * VALUE) for name in numbers]
        )
        for name, old in zip(numbers, replies):
            if isinstance(old, resp_client.Error):
                self.errors.append(old)
            elif old is not None:
                value = name.encode() + b"=" + b"f" * VALUE
                require(old == value or len(old) < 4, "%s is %.30r" % (name, old))


def kills(fsync, cycles):
    """As crash_cycles, with values of the writers on disk alone much of the time."""
    filler = Filler(99, random.Random(5))
    crash_cycles(fsync, cycles, 13, LIMIT, also=[filler, Filler(98, random.Random(6))])


def eviction_takes_keys():
    """With a policy that evicts, keys go for good instead, also over a restart."""
    options = list(LIMIT) + ["--memory-maxmemory-policy", "allkeys-lru"]
    with Node(fsync="no", options=options) as node:
        with node.client() as client:
            fill(client, 20000)
            # It outruns the disk, and fills the quarter that buffers may take beyond the limit.
            require_bounded(node, client, share=1.3)
            same(int(node.info()["storage_cold_keys"]), 0)
            left = keys_when_eviction_ends(node, client)
            require(len(left) < 12000, "%d keys are left" % len(left))

        def keys_after_a_crash(limit):
            node.kill()
            node.start(options=["--memory-maxmemory", str(limit)])
            node.await_read()
            with node.client() as client:
                return set(client.must("KEYS", "*")), resp_client.info(client)

        found, _ = keys_after_a_crash(2 * MEMORY)
        same(found ^ left, set(), "with room for all, the keys that differ")
        # The buffers of reading count as used, so that at the limit a few more may have to go.
        found, figures = keys_after_a_crash(MEMORY)
        same(found - left, set())
        same(len(left - found), int(figures["evicted_keys"]), "keys that are not back")
        require(len(left - found) * VALUE < MEMORY / 8, "%d are evicted" % len(left - found))


def an_overlong_name_is_refused():
    """What the files kept of one name of 8 MB had all other keys evicted."""
    longest = "k" * (MEMORY // 128)
    name = longest + "k"
    script = "redis.call('SET', ARGV[1], 1)"
    with Node(fsync="no", options=list(LIMIT)) as node, node.client() as client:
        client.must("SET", longest, name)
        for words in ("SET", name, 1), ("RENAME", longest, name), ("EVAL", script, 0, name):
            require(b"name is too long" in client.call(*words), words[0] + " has taken it")
        same(client.pipeline([("GET", name), ("DEL", name), ("DBSIZE",)]), [None, 0, 1])
        same(client.call("EVAL", "return redis.call('DEL', KEYS[1])", 1, name), 0)
        declared = client.call("EVAL", "redis.call('SET', KEYS[1], 1)", 1, name)
        require(b"name is too long" in declared, "a script has taken it as a key")
        client.must("CONFIG", "SET", "maxmemory", MEMORY - 128)
        client.must("RENAME", longest, "short")


def values_move_when_nothing_may_be_evicted():
    """A policy that takes only keys with a deadline finds none."""
    count = 20000
    with Node(fsync="no", options=[*LIMIT, "--memory-maxmemory-policy", "volatile-lru"]) as node:
        with node.client() as client:
            fill(client, count)
        node.shut_down()
        node.start()
        node.await_read()
        with node.client() as client:
            require_bounded(node, client)
            for begin in range(0, count, 100):
                numbers = range(begin, begin + 100)
                found = client.pipeline([("GET", "cold%d" % i) for i in numbers])
                require(found == [value_of(i) for i in numbers], "values from %d on" % begin)
            require_bounded(node, client)


def reading_back_evicts_nothing_that_had_room():
    sessions = [("SET", "session%d" % i, "x", "EX", 100000) for i in range(2000)]
    with Node(fsync="no", options=[*LIMIT, "--memory-maxmemory-policy", "volatile-lru"]) as node:
        with node.client() as client:
            fill(client, 20000)
            client.must("CONFIG", "SET", "maxmemory", 2 * MEMORY)
            client.pipeline(sessions)
        node.shut_down()
        node.start()
        node.await_read()
        with node.client() as client:
            require_bounded(node, client)
            same(client.must("EXISTS", *[words[1] for words in sessions]), len(sessions))


@heavy
def keys_are_evicted_while_reading_if_no_value_can_move():
    with Node(fsync="no", options=["--memory-maxmemory-policy", "volatile-lru"]) as node:
        with node.client() as client:
            script = (
                "for i = ARGV[1], ARGV[1] + 4999 do "
                "redis.call('SET', ('%040d'):format(i), 'x', 'EX', 100000) end"
            )
            for begin in range(0, 1_000_000, 5000):
                client.must("EVAL", script, 0, begin)
        node.shut_down()
        node.start(options=LIMIT)
        evicted = []  # (when, how many)
        with node.client() as client:
            while (figures := resp_client.info(client))["async_loading"] != "0":
                same(client.call("SET", "new", 1, "EX", 100), b"OK")
                evicted.append((time.monotonic(), int(figures["evicted_keys"])))
                time.sleep(0.01)
        # Their tombstones do not wait for the end. Each takes 108 bytes.
        long_ago = time.monotonic() - 10 * ALLOWANCE
        earlier = max((count for when, count in evicted if when < long_ago), default=0)
        lately = int(figures["evicted_keys"]) - earlier
        kept = int(figures["mem_not_counted_for_evict"])
        require(kept < 120 * lately + MEMORY / 8, "%d bytes for %d evictions" % (kept, lately))


def a_cache_beside_values_on_disk_is_still_evicted():
    with Node(fsync="no", options=[*LIMIT, "--memory-maxmemory-policy", "volatile-lru"]) as node:
        with node.client() as client:
            fill(client, 20000)
            for begin in range(0, 2000, 20):
                names = range(begin, begin + 20)
                replies = client.pipeline([("SET", i, "v" * 50000, "EX", 3600) for i in names])
                same(set(replies), {b"OK"})
            cached = client.must("DBSIZE") - 20000
            require(0 < cached < MEMORY * 1.25 / 50000, "%d values are cached" % cached)


@heavy
def reading_cold_values_leaves_a_cache_that_has_overflowed():
    count = 20000
    options = [*LIMIT, "--memory-maxmemory-policy", "volatile-lru", "--storage-buffer", "1mb"]
    with Node(fsync="no", options=options) as node, node.client() as client:
        fill(client, count)
        for begin in range(0, 6000, 20):
            client.pipeline([("SET", i, "v" * 10000, "EX", 3600) for i in range(begin, begin + 20)])
        cached = client.must("DBSIZE") - count
        for begin in range(0, count, 100):
            client.pipeline([("STRLEN", "cold%d" % i) for i in range(begin, begin + 100)])
            time.sleep(0.01)
        left = client.must("DBSIZE") - count
        require(left > cached / 2, "%d of %d cached values are left" % (left, cached))


def eviction_takes_cold_keys():
    """A policy that evicts, set while the node runs, also takes keys whose values are on disk."""
    count = 12000
    with Node(fsync="no", options=list(LIMIT)) as node:
        with node.client() as client:
            fill(client, count)
            client.pipeline([("EXPIRE", "cold%d" % i, 100000) for i in range(0, count, 2)])
            require(int(node.info()["storage_cold_keys"]) > 0, "nothing is on disk alone")
            for policy, left in ("volatile-lru", count // 2), ("allkeys-lru", 0):
                client.must("CONFIG", "SET", "maxmemory-policy", policy, "maxmemory", 1)
                # Every command evicts a few.
                node.await_true(
                    "%d keys are left" % left,
                    lambda left=left: client.pipeline([("DBSIZE",)] * 200)[-1] == left,
                )
        node.shut_down()
        node.start()
        node.await_read()
        with node.client() as client:
            same(client.must("DBSIZE"), 0)


@heavy
def eviction_while_reading():
    """A policy that evicts, set for more data than memory: it is not all read back first."""
    count = 40000
    with Node(fsync="no", options=list(LIMIT)) as node:
        with node.client() as client:
            fill(client, count)
        node.shut_down()
        node.start(options=["--memory-maxmemory-policy", "allkeys-lru"])
        node.await_read()
        with node.client() as client:
            peak = int(resp_client.info(client, "memory")["used_memory_peak"])
            require(peak < MEMORY * 1.5 * ALLOWANCE, "memory: up to %d of %d" % (peak, MEMORY))
            left = client.must("DBSIZE")
            require(count / 20 < left < count / 2, "%d keys are left" % left)


def maxmemory_is_raised_while_reading():
    """The reader went on trying to get below the former limit, for ever."""
    with Node(fsync="no", options=["--memory-maxmemory-policy", "allkeys-lru"]) as node:
        with node.client() as client:
            client.must("EVAL", "for i = 1, 100000 do redis.call('SET', i, ('v'):rep(200)) end", 0)
        node.crash()
        with node.client() as client:
            for limit in ["1gb", "1gb", "1gb", "1mb", "1gb"] * 20:
                client.must("CONFIG", "SET", "maxmemory", limit)
                time.sleep(0.003)
        node.await_read()


@heavy
def eviction_while_a_large_tag_is_read():
    """The tombstones of its keys do not wait for the last one."""
    with Node(fsync="no", options=["--memory-maxmemory-policy", "allkeys-lru"]) as node:
        with node.client() as client:
            script = "for i = 1, 5000 do redis.call('SET', KEYS[1] .. i, ('v'):rep(300)) end"
            for part in range(40):
                client.must("EVAL", script, 1, "{tag}%d:" % part)
        node.shut_down()
        node.start(options=["--memory-maxmemory", "16mb"])
        kept = 0
        with node.client() as client:
            while (figures := resp_client.info(client))["async_loading"] != "0":
                kept = max(kept, int(figures["mem_not_counted_for_evict"]))
                time.sleep(0.02)
        evicted = int(figures["evicted_keys"])  # Each leaves some 80 bytes.
        require(0 < kept < 40 * evicted, "%d bytes for %d evictions" % (kept, evicted))


@contextlib.contextmanager
def reading_long_keys(key_bytes, limit):
    """A node that reads back twice what fits from a slow disk, and the file that stalls that."""
    with Node(fsync="no", options=["--memory-maxmemory-policy", "allkeys-lru"]) as node:
        with node.client() as client:
            count = 2 * limit // key_bytes
            client.pipeline([("SET", b"%*d" % (key_bytes, i), "v") for i in range(count)])
        node.shut_down()
        with slow_syncs(15) as stall:
            node.start(options=["--memory-maxmemory", str(limit)])
            yield node, pathlib.Path(stall)
            node.kill()


def eviction_of_long_keys_while_a_slow_disk_is_read():
    """Their tombstones made room for further keys."""
    limit, key_bytes = 16 << 20, 2000
    with reading_long_keys(key_bytes, limit) as (node, _), node.client() as client:
        left = client.must("DBSIZE")
        require(limit / 2 < left * key_bytes < limit * 1.2, "%d keys are left" % left)


def eviction_while_the_disk_hangs():
    """The reader and every command went on evicting into a full log, and then even PING waited."""
    limit = 16 << 20
    with reading_long_keys(2000, limit) as (node, stall), node.client() as client:
        stall.touch()
        node.await_true("the disk hangs", lambda: "wait for the disk for seconds" in node.log())
        evicted = resp_client.info(client)["evicted_keys"]
        client.must("CONFIG", "SET", "maxmemory", limit // 2)
        for _ in range(50):
            client.must("PING")
            time.sleep(0.01)
        figures = resp_client.info(client)
        same(figures["evicted_keys"], evicted, "evictions")
        queued = int(figures["storage_queue_bytes"])
        require(queued < limit / 8, "%d bytes wait for the disk" % queued)
        stall.unlink()
        node.await_true("it evicts", lambda: resp_client.info(client)["evicted_keys"] != evicted)


def rewritten_values_stay_on_disk():
    """Keys that were changed in place do not all come into memory at a start."""
    with Node(fsync="no", options=list(LIMIT)) as node:
        with node.client() as client:
            for i in range(600):
                writes = [("SET", i, b"v" * 149_999), ("APPEND", i, "v")]
                node.await_true("room", lambda both=writes: client.pipeline(both)[1] == 150_000)
            time.sleep(0.3)
        node.shut_down()
        node.start()
        node.await_read()
        with node.client() as client:
            peak = int(resp_client.info(client, "memory")["used_memory_peak"])
            require(peak < MEMORY * 1.5 * ALLOWANCE, "memory: up to %d of %d" % (peak, MEMORY))
            same(client.pipeline([("STRLEN", i) for i in range(0, 600, 50)]), [150_000] * 12)


def nothing_is_evicted_for_buffers():
    """Neither reading a large record nor buffers from before CONFIG SET cost keys."""
    with Node(fsync="no", options=["--memory-maxmemory-policy", "allkeys-lru"]) as node:
        with node.client() as client:
            client.must("CONFIG", "SET", "maxmemory", MEMORY)
            fill(client, 1000)
            time.sleep(1.2)  # The buffers follow once a second.
            for _ in range(60):
                client.pipeline([("SET", "hot", random.randbytes(20000))] * 50)
            same(client.must("DBSIZE"), 1001)
            client.must("CONFIG", "SET", "maxmemory", 0)
            for begin in range(0, 150_000, 500):
                fields = range(begin, begin + 500)
                client.must("HSET", "large", *(x for i in fields for x in (i, b"v" * 60)))
        node.shut_down()
        node.start(options=list(LIMIT))
        node.await_read()
        with node.client() as client:
            same(client.must("DBSIZE"), 1002)


def idle_counters_do_not_hold_up_other_values():
    """They have to stay, and so become the oldest keys: the search found nothing else."""
    with Node(fsync="no", options=["--memory-maxmemory", "24mb"]) as node, node.client() as client:
        client.pipeline([("HINCRBY", i, "views-of-this-page-in-this-week", 1) for i in range(100)])
        time.sleep(2.5)
        for _ in range(400):
            client.must("RPUSH", "list", *[b"v" * 1000] * 100)


@heavy
def a_script_reads_beside_tombstones():
    """These do not count towards maxmemory."""
    litter = (
        "for i = 1, 2000 do local key = '{t}' .. string.rep('k', 150) .. ARGV[1] .. ':' .. i "
        "redis.call('SET', key, 1) redis.call('DEL', key) end"
    )
    late = "redis.call('INCR', KEYS[1]) return redis.call('GET', ARGV[1])"
    with Node(fsync="no", options=list(LIMIT)) as node, node.client() as client:
        fill(client, 20000)
        for turn in range(250):
            client.must("EVAL", litter, 1, "{t}", turn)
            same(client.call("EVAL", late, 1, "count", "cold%d" % turn), value_of(turn))
        require(int(node.info()["storage_values_read_under_lock"]) > 0, "none was on disk")


def keys_alone_fill_memory():
    """Then writes are refused, although each brings a value that may go."""
    with Node(fsync="no", options=["--memory-maxmemory", "24mb"]) as node, node.client() as client:
        names = ("%05000d" % i for i in itertools.count())

        def is_refused():
            writes = [("SET", next(names), "v" * 100) for _ in range(20)]
            return client.pipeline(writes)[-1] != b"OK"

        end = time.monotonic() + PATIENCE
        while not is_refused():
            require(time.monotonic() < end, "writes go on beyond maxmemory")
