#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Single collections that are larger than memory: they are written and read in pages, memory stays
within maxmemory, and they survive what other values survive.
"""

import collections
import concurrent.futures
import glob
import os
import random
import resource
import shlex
import sys
import time

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))

# pylint: disable=wrong-import-position
import durable_node
import resp_client
import tally
from durable_node import Node
from durable_snapshot import limit_files
from resp_client import Error
from slow_disk import slow_reads
from tally import ALLOWANCE, heavy, require, same

MEMORY = 24 << 20
LIMIT = ["--memory-maxmemory", str(MEMORY)]
ONE_THREAD = ["--server-threads", "1"]
COUNT = 20000  # Elements of a collection; it then has 40 MB.
BATCH = 200
PAD = b"x" * 2000


def text(number):
    return b"%d:%s" % (number, PAD)


def fill(client, command, key, words_of, count=COUNT):
    for begin in range(0, count, BATCH):
        words = [word for i in range(begin, begin + BATCH) for word in words_of(i)]
        client.must(command, key, *words)


def figure(node, name):
    return int(node.info()[name])


def require_bounded(client):
    time.sleep(0.4)  # Pages stay for up to 0.2 s after their use, and INFO may be 0.1 s old.
    used = int(resp_client.info(client, "memory")["used_memory"])
    require(used < MEMORY * 1.25 * ALLOWANCE, "memory: %d of %d" % (used, MEMORY))


def scan(client, command, key):
    cursor = b"0"
    while True:
        cursor, words = client.must(command, key, cursor, "COUNT", 500)
        yield from words
        if cursor == b"0":
            return


# --- One client for each type, each with its model


def use_hash(client, draw, steps):
    fill(client, "HSET", "hash", lambda i: (i, text(i)))
    model = {b"%d" % i: text(i) for i in range(COUNT)}
    for step in range(steps):
        field, other = (b"%d" % draw.randrange(2 * COUNT) for _ in range(2))
        same(client.must("HGET", "hash", field), model.get(field))
        same(client.must("HSET", "hash", field, step), int(field not in model))
        model[field] = b"%d" % step
        same(client.must("HDEL", "hash", other), int(model.pop(other, None) is not None))
    same(client.must("HLEN", "hash"), len(model))
    words = list(scan(client, "HSCAN", "hash"))
    require(dict(zip(words[::2], words[1::2])) == model, "the hash differs")


def use_set(client, draw, steps):
    fill(client, "SADD", "set", lambda i: (text(i),))
    model = {text(i) for i in range(COUNT)}
    for _ in range(steps):
        member, other = (text(draw.randrange(2 * COUNT)) for _ in range(2))
        same(client.must("SADD", "set", member), int(member not in model))
        model.add(member)
        same(client.must("SREM", "set", other), int(other in model))
        model.discard(other)
        few = {member, other, text(draw.randrange(2 * COUNT))}
        same(client.pipeline([("DEL", "few"), ("SADD", "few", *few)])[1], len(few))
        same(set(client.must("SINTER", "set", "few")), few & model)
        require(set(client.must("SRANDMEMBER", "set", 2)) <= model, "a stranger was drawn")
        model.remove(client.must("SPOP", "set"))
    require(sorted(scan(client, "SSCAN", "set")) == sorted(model), "the set differs")


def use_list(client, draw, steps):
    fill(client, "RPUSH", "list", lambda i: (text(i),))
    model = collections.deque(text(i) for i in range(COUNT))
    for step in range(steps):
        index = draw.randrange(len(model))
        same(client.must("LINDEX", "list", index), model[index])
        model.append(text(-step))
        replies = client.pipeline(
            [["MULTI"], ["RPUSH", "list", model[-1]], ["LPOP", "list"], ["LPOP", "list"], ["EXEC"]]
        )
        same(replies[-1], [len(model), model.popleft(), model.popleft()])
    items = list(model)
    for begin in range(0, len(items), 1000):
        require(client.must("LRANGE", "list", begin, begin + 999) == items[begin : begin + 1000],
                "the list differs from %d on" % begin)  # fmt: skip


def use_zset(client, draw, steps):
    fill(client, "ZADD", "zset", lambda i: (i, text(i)))
    model = {i: i for i in range(COUNT)}
    for _ in range(steps):
        number, amount = draw.randrange(2 * COUNT), draw.randrange(-COUNT, COUNT)
        model[number] = model.get(number, 0) + amount
        same(int(client.must("ZINCRBY", "zset", amount, text(number))), model[number])
    members = [each for _, each in sorted((score, text(i)) for i, score in model.items())]
    for rank in range(0, len(members), 997):
        same(client.must("ZRANK", "zset", members[rank]), rank)
        found = client.must("ZRANGE", "zset", rank, rank + 996)
        require(found == members[rank : rank + 997], "the sorted set differs from %d on" % rank)


def use_all(node, steps):
    def run(use):
        with node.client() as client:
            use(client, random.Random(use.__name__), steps)

    with concurrent.futures.ThreadPoolExecutor() as pool:
        list(pool.map(run, (use_hash, use_set, use_list, use_zset)))


# --- Cases


def each_type_outgrows_memory():
    with Node(options=LIMIT, mode="spill") as node, node.client() as client:
        use_all(node, 300)
        require_bounded(client)
        same(figure(node, "storage_paged_keys"), 4)
        same(figure(node, "storage_values_not_read"), 0)
        same(client.must("RENAME", "list", "queue"), b"OK")
        before = figure(node, "storage_pages_read")
        same(client.must("LINDEX", "queue", 5), text(605))
        require(figure(node, "storage_pages_read") - before <= 1, "more than a page was read")
        require(figure(node, "storage_pages_disk_bytes") > 0, "nothing is on disk")
        same(client.must("DEL", "hash", "set", "queue", "zset"), 4)
        node.await_true("the space is free", lambda: figure(node, "storage_pages_disk_bytes") == 0)


def too_much_at_once_is_refused():
    item = b"y" * 100_000
    with Node(options=LIMIT, mode="spill") as node, node.client() as client:
        for _ in range(160):
            client.must("RPUSH", "list", *[item] * 20)
        require_bounded(client)
        for words in (("LRANGE", "list", 0, -1), ("LREM", "list", 0, "a"), ("DUMP", "list")):
            reply = client.call(*words)
            require(reply.startswith(b"OOM the command needs more of this value"), reply[:99])
        same(client.must("LTRIM", "list", 1000, 1009), b"OK")
        require(client.must("LRANGE", "list", 0, -1) == [item] * 10, "the rest differs")


def sizes_are_those_of_the_present_elements():
    """Not those that the collection has had on average."""
    with Node(options=LIMIT, mode="durable") as node, node.client() as client:
        for _ in range(30):
            client.must("RPUSH", "list", b"y" * (1 << 20))
        node.await_true("it is paged", lambda: figure(node, "storage_paged_keys") == 1)
        same(client.pipeline([["RPUSH", "list", "x"]] * 1000)[-1], 1030)


def the_ttl_of_a_member_needs_only_its_page():
    """SMOVE between owners asks for it, also of sets that have no TTLs."""
    with Node(options=LIMIT, mode="spill") as node, node.client() as client:
        fill(client, "SADD", "set", lambda i: (text(i),))
        node.await_true("it is paged", lambda: figure(node, "storage_paged_keys") == 1)
        for number, name in enumerate(("STTL", "SPTTL", "SEXPIRETIME", "SPEXPIRETIME", "SPERSIST")):
            before = figure(node, "storage_pages_read")
            same(client.must(name, "set", "MEMBERS", 2, text(number), "none"), [-1, -2])
            read = figure(node, "storage_pages_read") - before
            require(read < 100, "%s has read %d pages" % (name, read))


def members_with_one_score_leave_memory():
    with Node(options=LIMIT, mode="spill") as node, node.client() as client:
        fill(client, "ZADD", "zset", lambda i: (0, text(i) + PAD), COUNT // 2)
        require_bounded(client)
        same(client.must("ZRANGEBYLEX", "zset", "[77:", "(77;"), [text(77) + PAD])


def a_large_read_harms_nobody():
    """Its pages fill memory for a moment. Other writes go on, and the pages are read once."""
    with Node(options=LIMIT, mode="spill") as node, node.client() as client:
        fill(client, "RPUSH", "list", lambda i: (text(i),))
        fill(client, "HSET", "hash", lambda i: (i, text(i)))
        fields = [word for i in range(0, COUNT, 2) for word in (i, "short")]
        for words in (("HSET", "hash", *fields), ("LINSERT", "list", "AFTER", "no", 1)):
            before = figure(node, "storage_pages_read")
            with concurrent.futures.ThreadPoolExecutor() as pool, node.client() as other:
                large = pool.submit(client.must, *words)
                while not large.done():
                    other.must("SET", "a", "b")
                    time.sleep(0.002)
                large.result()
            read = figure(node, "storage_pages_read") - before
            require(read < COUNT // 2, "%s has read %d pages" % (words[0], read))


def the_space_of_one_collection_comes_back():
    with Node(options=LIMIT, mode="spill") as node, node.client() as client:
        for key, count in ("kept", COUNT), ("deleted", 3 * COUNT):
            fill(client, "RPUSH", key, lambda _: (os.urandom(1000),), count)
        before = figure(node, "storage_pages_disk_bytes")
        client.must("DEL", "deleted")
        node.await_true(
            "the space is free", lambda: figure(node, "storage_pages_disk_bytes") < before / 2
        )
        same(len(client.must("LINDEX", "kept", 1000)), 1000)


def a_paged_value_migrates():
    with Node(options=LIMIT, mode="spill") as node, Node(mode="off") as target:
        with node.client() as client:
            fill(client, "RPUSH", "list", lambda i: (text(i),))
            same(client.must("MIGRATE", "127.0.0.1", target.port, "list", 0, 60000), b"OK")
            same(figure(node, "storage_paged_keys"), 0)
        with target.client() as client:
            found = client.must("LRANGE", "list", 0, -1)
            require(found == [text(i) for i in range(COUNT)], "the list differs")


def a_damaged_page_is_told():
    with Node(options=LIMIT, mode="spill") as node, node.client() as client:
        fill(client, "RPUSH", "list", lambda i: (text(i),))
        for name in glob.glob(os.path.join(node.path, "pages", "*.sst")):
            try:
                with open(name, "r+b") as file:
                    file.write(os.urandom(os.fstat(file.fileno()).st_size))
            except FileNotFoundError:
                pass  # A compaction has replaced it.
        replies = {i: client.call("LINDEX", "list", i) for i in range(0, COUNT, 100)}
        errors = [reply for i, reply in replies.items() if reply != text(i)]
        require(errors, "all items were read from damaged files")
        for error in errors:
            require(error.startswith(b"MISCONF Errors reading from disk: "), error[:99])
        reply = client.call("MIGRATE", "127.0.0.1", 1, "list", 0, 5000)
        require(reply.startswith(b"IOERR"), reply)
        same(client.must("LLEN", "list"), COUNT)


def a_full_disk_loses_nothing():
    with Node(options=LIMIT, mode="spill") as node, node.client() as client:
        fill(client, "RPUSH", "list", lambda i: (text(i),))
        limit_files(node, 100)
        length = COUNT
        while not isinstance(reply := client.call("RPUSH", "list", text(length)), Error):
            length += 1
            require(length < 3 * COUNT, "writes are taken, though the disk takes nothing")
        require(reply.startswith(b"OOM"), reply)
        require(node.info()["storage_pages_last_error"] != "", "INFO does not say why")
        for i in range(0, length, 997):
            same(client.must("LINDEX", "list", i), text(i))
        limit_files(node, resource.RLIM_INFINITY)

        def has_recovered():
            # Only a write that does not fit makes it try again.
            reply = client.call("RPUSH", "list", text(length))
            return not isinstance(reply, Error) and node.info()["storage_pages_last_error"] == ""

        node.await_true("it recovers", has_recovered)
        fill(client, "RPUSH", "list", lambda i: (text(i),), COUNT // 4)
        for i in (*range(0, length, 997), length - 1):
            same(client.must("LINDEX", "list", i), text(i))


def durable_pages_survive():
    """A write to a paged value survives a disk that fails for a while, and then kill -9."""
    with Node(fsync="everysec", options=LIMIT) as node:
        with node.client() as client:
            fill(client, "HSET", "hash", lambda i: (i, text(i)))
            same(figure(node, "storage_paged_keys"), 1)
            same(client.must("HDEL", "hash", 1), 1)
            same(client.must("HINCRBY", "hash", "count", 7), 7)
            time.sleep(1.2)
            limit_files(node, 100)
            same(client.must("HSET", "hash", 2, "while it failed"), 0)
            node.await_true("it fails", lambda: figure(node, "storage_failing_since") != 0)
            limit_files(node, resource.RLIM_INFINITY)
            node.await_true("it recovers", lambda: figure(node, "storage_failing_since") == 0)
        node.crash()
        node.await_read()
        with node.client() as client:
            same(figure(node, "storage_paged_keys"), 1)
            found = client.must("HMGET", "hash", 0, 1, 2, "count")
            same(found, [text(0), None, b"while it failed", b"7"])
            same(client.must("HLEN", "hash"), COUNT)
            require(figure(node, "storage_pages_read") < 100, "much more than its pages was read")


def a_script_that_waits_for_a_page_holds_up_nobody():
    """After its first write it cannot begin anew. Another thread then serves the other clients."""
    script = "redis.call('SET', KEYS[2], 1) return redis.call('LINDEX', KEYS[1], ARGV[1])"
    with slow_reads(300) as switch, Node(mode="spill", options=LIMIT + ONE_THREAD) as node:
        with node.client() as client, node.client() as other:
            fill(client, "RPUSH", "list", lambda i: [text(i)])
            with open(switch, "w", encoding="utf-8"):
                pass
            client.send("EVAL", script, 2, "list", "flag", 100)
            time.sleep(0.1)
            began = time.monotonic()
            same(other.must("GET", "other"), None)
            other_s = time.monotonic() - began
            same(client.read_reply(), text(100))
            script_s = time.monotonic() - began
            os.remove(switch)
            require(figure(node, "storage_pages_read_under_lock") > 0, "the page was in memory")
            require(other_s < script_s / 2, "it took %.3f s of %.3f" % (other_s, script_s))


def a_script_cannot_read_far_more_pages_than_fit():
    walk = "for i = 0, ARGV[1], 500 do redis.call('LRANGE', KEYS[1], i, i + 499) end"
    with Node(mode="spill", options=LIMIT) as node, node.client() as client:
        fill(client, "RPUSH", "list", lambda i: [text(i)], 2 * COUNT)
        reply = client.call("EVAL_RO", walk, 1, "list", 2 * COUNT)
        require(isinstance(reply, Error) and b"do not fit into memory" in reply, reply)
        same(client.must("LINDEX", "list", -1), text(2 * COUNT - 1))


def writes_go_on_while_a_collection_is_compacted():
    """That takes more than maxmemory for a moment, and moving values to disk does not help."""
    filler = [("SET", "f%d" % i, PAD) for i in range(200)] + [("RPUSH", "list", "more")]
    waits = []
    with Node(options=LIMIT) as node, node.client() as client:
        fill(client, "RPUSH", "list", lambda i: [text(i)])
        end = time.monotonic() + 60 * ALLOWANCE
        while len(waits) < 60:
            require(time.monotonic() < end, "it was compacted too seldom")
            if int(resp_client.info(client, "memory")["used_memory"]) < 3 * MEMORY:
                client.pipeline(filler)
                continue
            began = time.monotonic()
            for _ in range(10):
                client.must("SET", "lock", 1)
            waits.append(time.monotonic() - began)
            time.sleep(0.02)
    held = sum(wait > 0.08 * ALLOWANCE for wait in waits)
    require(held < len(waits) / 10, "%d of %d waited" % (held, len(waits)))


@heavy
def a_compaction_pushes_nothing_out_of_memory():
    """Writes would wait for that, and be refused when nothing is left to go."""
    options = ["--memory-maxmemory", "96mb", "--storage-buffer", "1mb"]
    with Node("no", options) as node, node.client() as client:
        if not resp_client.info(client, "memory")["mem_allocator"].startswith("jemalloc"):
            raise tally.Skip("only jemalloc tells what a thread holds")
        for _ in range(3 * COUNT // 2 // 25):
            client.must("RPUSH", "queue", *(os.urandom(len(PAD)) for _ in range(25)))
            time.sleep(0.001)
        client.must("BGREWRITEAOF")
        node.await_compacted()
        peak = int(resp_client.info(client, "memory")["used_memory_peak"])
        require(peak > 150 << 20, "the compaction took only %d bytes" % peak)
        same(figure(node, "storage_pages_written"), 0)


def a_collection_that_has_become_small_is_not_paged():
    with Node("no", LIMIT) as node, node.client() as client:
        # All of the list is in memory at first, as when the disk lags.
        client.must("CONFIG", "SET", "maxmemory", 0)
        fill(client, "RPUSH", "list", lambda i: [text(i)])
        client.must("CONFIG", "SET", "maxmemory", MEMORY)
        fill(client, "ZADD", "zset", lambda i: [i, text(i)])
        same(figure(node, "storage_paged_keys"), 2)
        # What stays lies in pages that are away.
        client.must("LTRIM", "list", 5000, 5049)
        client.must("ZREMRANGEBYRANK", "zset", 50, -1)
        node.await_true("none is paged", lambda: figure(node, "storage_paged_keys") == 0)
        same(client.must("LRANGE", "list", 0, -1), [text(i) for i in range(5000, 5050)])
        same(client.must("ZRANGE", "zset", 0, -1), [text(i) for i in range(50)])


def one_long_member_does_not_keep_a_small_collection_in_memory():
    members = [word for i in range(1, 200) for word in (i, "member%d" % i)]
    with Node(options=LIMIT, mode="spill") as node, node.client() as client:
        for key in range(800):
            client.must("ZADD", key, 0, b"x" * 50000, *members)
        same(figure(node, "storage_pages_written"), 0)
        require(figure(node, "storage_cold_keys") > 300, "few values have left")


CASES = [
    each_type_outgrows_memory,
    too_much_at_once_is_refused,
    a_paged_value_migrates,
    sizes_are_those_of_the_present_elements,
    the_ttl_of_a_member_needs_only_its_page,
    members_with_one_score_leave_memory,
    a_large_read_harms_nobody,
    a_script_that_waits_for_a_page_holds_up_nobody,
    a_script_cannot_read_far_more_pages_than_fit,
    the_space_of_one_collection_comes_back,
    a_damaged_page_is_told,
    a_full_disk_loses_nothing,
    durable_pages_survive,
    writes_go_on_while_a_collection_is_compacted,
    a_compaction_pushes_nothing_out_of_memory,
    a_collection_that_has_become_small_is_not_paged,
    one_long_member_does_not_keep_a_small_collection_in_memory,
]


def main():
    """Runs the cases, or those whose names contain --only."""
    parser = tally.arguments("collections beyond memory")
    parser.add_argument("--only", default="", help="cases whose names contain this")
    options = parser.parse_args()
    words = shlex.split(options.server)
    durable_node.SERVER += [os.path.abspath(words[0])] + words[1:]
    counts = tally.Tally("paging")
    for case in CASES:
        if options.only in case.__name__:
            counts.run(case.__name__, case)
    counts.finish()


if __name__ == "__main__":
    main()
