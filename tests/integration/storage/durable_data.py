# SPDX-License-Identifier: Apache-2.0
"""Every type, option and expiry survives SHUTDOWN and kill -9; removed data leaves the disk."""

import os
import random
import time

from durable_node import Node, content, differences, everything
from tally import require, same

MIB = 1 << 20


def fill_strings(client):
    must = client.must
    must("SET", "plain", "value")
    must("SET", b"bin\x00\xff\r\nary", bytes(range(256)))
    must("SET", "", "the empty name")
    must("SET", "number", "41")
    must("INCR", "number")
    must("INCRBYFLOAT", "float", "3.25")
    must("INCRBYFLOAT", "float", "-1.125")
    must("DECRBY", "below", "9223372036854775807")
    must("SET", "then counted", "5", "EX", "1000")
    must("INCRBY", "then counted", "7")
    must("APPEND", "appended", "one")
    must("APPEND", "appended", "two")
    must("SETRANGE", "ranged", "10", "tail")
    must("SETBIT", "bits", "1000", "1")
    must("BITFIELD", "bits", "SET", "u8", "8", "200")
    must("SET", "kept ttl", "a", "PX", "1000000")
    must("SET", "kept ttl", "b", "KEEPTTL")
    must("SET", "lost ttl", "a", "EX", "1000")
    must("SET", "lost ttl", "b")
    must("SET", "persisted", "a", "EX", "1000")
    must("PERSIST", "persisted")
    must("SET", "getset", "old")
    must("SET", "getset", "new", "GET", "XX")
    must("SET", "getdel", "x")
    must("GETDEL", "getdel")
    must("SET", "never", "x", "NX", "EXAT", "32503680000")
    must("MSETNX", "msetnx1", "a", "msetnx2", "b")
    must("PFADD", "sketch", *["e%d" % i for i in range(3000)])
    must("PFADD", "sketch2", *["f%d" % i for i in range(50)])
    must("PFMERGE", "sketches", "sketch", "sketch2")


def fill_collections(client):
    must = client.must
    must("RPUSH", "list", *range(20))
    must("LPUSH", "list", "head")
    must("LPOP", "list", "3")
    must("LSET", "list", "4", "set")
    must("LINSERT", "list", "BEFORE", "set", "inserted")
    must("LREM", "list", "1", "9")
    must("LTRIM", "list", "1", "14")
    must("LMOVE", "list", "moved to", "LEFT", "RIGHT")
    must("HSET", "hash", "a", "1", "b", "2", "c", "3", "", "empty")
    must("HDEL", "hash", "b")
    must("HINCRBY", "hash", "n", "12")
    must("HINCRBYFLOAT", "hash", "f", "1.5")
    must("HSET", "fields end", "a", "1", "b", "2", "c", "3")
    must("HPEXPIRE", "fields end", "1000000", "FIELDS", "2", "a", "b")
    must("HPERSIST", "fields end", "FIELDS", "1", "b")
    must("SADD", "ints", *range(100))
    must("SREM", "ints", "5", "6")
    must("SADD", "words", *["w%d" % i for i in range(300)])
    must("SPOP", "words", "17")
    must("SMOVE", "ints", "moved", "7")
    must("SUNIONSTORE", "union", "ints", "words")
    must("ZADD", "zset", "1", "a", "-inf", "low", "inf", "high", "2.5", "b")
    must("ZINCRBY", "zset", "1.25", "a")
    must("ZADD", "zset", "XX", "GT", "CH", "9", "b")
    must("ZPOPMIN", "zset")
    must("ZUNIONSTORE", "zunion", "2", "zset", "ints", "WEIGHTS", "2", "1")
    must("GEOADD", "geo", "13.361389", "38.115556", "Palermo", "15.087269", "37.502669", "Catania")
    must("SET", "was string", "x")
    must("DEL", "was string")
    must("RPUSH", "was string", "a list")
    must("SET", "overwritten", "x")
    must("SADD", "set then string", "m")
    must("SET", "set then string", "string")


def fill_moves(client):
    must = client.must
    must("SET", "rename me", "x", "EX", "5000")
    must("RENAME", "rename me", "renamed")
    must("SADD", "rename over", "old")
    must("RPUSH", "rename from", "1", "2")
    must("RENAME", "rename from", "rename over")
    must("HSET", "copy me", "f", "v")
    must("HINCRBY", "copy me", "n", "3")
    must("COPY", "copy me", "copied")
    must("COPY", "copy me", "copied", "DB", "3")
    must("SET", "move me", "x")
    must("MOVE", "move me", "2")
    must("MULTI")
    client.call("SET", "in transaction", "1")
    client.call("RPUSH", "list in transaction", "a", "b")
    client.call("INCR", "number")
    must("EXEC")
    must("MSET", *["m%d" % (i // 2) if i % 2 == 0 else i for i in range(40)])
    must("RPUSH", "to sort", *range(9, 0, -1))
    must("SORT", "to sort", "STORE", "sorted")
    must("SET", "dumped", "as it is", "EX", "3000")
    must("RESTORE", "restored", "2000000", must("DUMP", "dumped"))
    must("SELECT", "5")
    must("SET", "flushed", "x")
    must("SADD", "flushed too", "x")
    must("FLUSHDB")
    must("SET", "after flush", "y")
    must("SELECT", "15")
    must("SET", "last database", "y")
    must("SELECT", "0")


def fill_large(client, scale):
    client.must("SET", "large", bytes(random.Random(1).randbytes(10 * MIB)))
    client.must("APPEND", "large", "tail")
    for start in range(0, scale, 1000):
        numbers = range(start, start + 1000)
        client.must("RPUSH", "large list", *["v%d" % i for i in numbers])
        client.must("SADD", "large set", *["v%d" % i for i in numbers])
        client.must("HSET", "large hash", *[word for i in numbers for word in ("f%d" % i, i)])
        client.must("ZADD", "large zset", *[word for i in numbers for word in (i * 1.5, "m%d" % i)])
    client.must("LTRIM", "large list", scale // 10, -1)
    client.must("LREM", "large list", 1, "v%d" % (scale // 2))
    client.must("ZREMRANGEBYRANK", "large zset", 0, scale // 10)


def all_types(fsync, scale):
    with Node(fsync=fsync) as node:
        with node.client() as client:
            client.must("SET", "before the flush", "x")
            client.must("FLUSHALL")
            fill_strings(client)
            fill_collections(client)
            fill_moves(client)
            fill_large(client, scale)
            client.must("SET", "short", "x", "PX", "50")
            client.must("HSET", "short fields", "a", "1", "b", "2")
            client.must("HPEXPIRE", "short fields", "50", "FIELDS", "1", "a")
            time.sleep(0.2)
            before = everything(client)
            sketches = client.must("PFCOUNT", "sketches")
        require((0, b"short") not in before, "an expired key is told")
        require(len(before) > 60, "only %d keys" % len(before))
        for end in (node.shut_down, node.kill, node.shut_down):
            if fsync == "everysec":
                with node.client() as client:
                    client.must("WAITAOF", 1, 0, 0)  # Else a kill may lose what was written last.
            end()
            node.start()
            with node.client() as client:
                after = everything(client)
                same(differences(before, after), "")
                same(client.must("PFCOUNT", "sketches"), sketches)
                same(client.must("GET", "number"), b"43")


def fewer_databases():
    """Their keys stay, and the log tells where they are."""
    with Node() as node:
        with node.client() as client:
            client.pipeline([("SELECT", 9), ("SET", "k", "v")])
        node.kill()
        node.start(options=["--client-databases", "9"])
        node.await_true("it warns", lambda: "raise client.databases" in node.log())
        node.crash()
        with node.client() as client:
            same(client.pipeline([("SELECT", 9), ("GET", "k")]), [b"OK", b"v"])


def changes_after_restart(fsync):
    """What is read back can be changed, and the change survives in turn."""
    with Node(fsync=fsync) as node:
        with node.client() as client:
            fill_strings(client)
            fill_collections(client)
        for turn in range(3):
            node.crash()
            with node.client() as client:
                same(client.must("INCR", "turns"), turn + 1)
                same(client.must("HINCRBY", "hash", "n", "1"), 13 + turn)
                client.must("RPUSH", "list", "turn%d" % turn)
                client.must("LPOP", "list")
                client.must("SADD", "ints", 1000 + turn)
                client.must("SREM", "ints", 10 + turn)
                client.must("APPEND", "appended", "!")
                client.must("ZINCRBY", "zset", "1", "a")
                if turn == 1:
                    client.must("DEL", "hash")
                    client.must("HINCRBY", "hash", "n", "14")
                before = everything(client)
            node.crash()
            with node.client() as client:
                same(differences(before, everything(client)), "")
                same(client.must("GET", "appended"), b"onetwo" + b"!" * (turn + 1))


def flushed_data():
    """FLUSHALL and FLUSHDB hold across a kill, and spare what came after."""
    with Node() as node:
        with node.client() as client:
            for db in (0, 1, 2):
                client.must("SELECT", db)
                client.pipeline([("SET", "k%d" % i, "v") for i in range(500)])
            client.must("FLUSHDB")
            client.must("SET", "later", "2")
            node.crash()
        with node.client() as client:
            same([len([k for k in everything(client) if k[0] == db]) for db in (0, 1, 2)],
                 [500, 500, 1])
            client.must("FLUSHALL")
            client.must("SET", "k7", "again")
        for end in (node.kill, node.shut_down):
            end()
            node.start()
            with node.client() as client:
                same(list(everything(client)), [(0, b"k7")])


def expired_keys():
    """What a key or a field had when it expired does not show under a later one of its name."""
    with Node() as node:
        with node.client() as client:
            client.must("HINCRBY", "counted", "n", 5)
            client.must("SET", "number", 5)
            client.must("SADD", "set", "old")
            client.must("RPUSH", "list", "old")
            for key in ("counted", "number", "set", "list"):
                client.must("PEXPIRE", key, 50)
            client.must("HINCRBY", "hash", "counted", 5)
            client.must("HSET", "hash", "stays", "x", "number", 5)
            client.must("HPEXPIRE", "hash", 50, "FIELDS", 2, "counted", "number")
            time.sleep(3)  # Until their traces are dropped.
            client.must("HSET", "counted", "other", "x")
            client.must("INCR", "number")
            client.must("SADD", "set", "new")
            client.must("RPUSH", "list", "new")
            client.must("HINCRBY", "hash", "number", 1)
            client.must("HEXPIRE", "hash", 1000, "FIELDS", 1, "number")
            before = everything(client)
        node.crash()
        with node.client() as client:
            same(differences(before, everything(client)), "")


def idle_log(count=20000):
    """What is in the log becomes files while nothing is written, so that a restart is short."""

    def log_bytes():
        return sum(map(size_of, node.files(".wal")))

    with Node("everysec") as node:
        rng = random.Random(3)
        with node.client() as client:
            longest = 0
            for start in range(0, count, 1000):
                longest = max(longest, log_bytes())
                client.pipeline([("SET", "k%d" % i, rng.randbytes(100))
                                 for i in range(start, start + 1000)])
            client.must("WAITAOF", 1, 0, 0)
            longest = max(longest, log_bytes())
            require(longest > MIB, "the log had only %d bytes" % longest)
            node.await_true("the log is short", lambda: log_bytes() < MIB / 20)
            before = everything(client)
        node.crash()
        with node.client() as client:
            same(differences(before, everything(client)), "")


def size_of(path):
    """0 for a file that was removed just now, as RocksDB does when it has merged some."""
    try:
        return os.path.getsize(path)
    except FileNotFoundError:
        return 0


def used_bytes(node):
    return sum(map(size_of, node.files(".sst") + node.files(".wal")))


def space_comes_back():
    """Expired, deleted and overwritten data leaves the files."""
    with Node(options=["--storage-buffer", "1mb"]) as node:
        rng = random.Random(2)
        value = rng.randbytes(1000)
        with node.client() as client:
            full = 0
            for start in range(0, 12000, 1000):
                numbers = range(start, start + 1000)
                client.pipeline(
                    [("SET", "ttl%d" % i, rng.randbytes(1000), "PX", "3000") for i in numbers]
                )
                client.pipeline([("SET", "del%d" % i, rng.randbytes(1000)) for i in numbers])
                client.pipeline([("SET", "one", rng.randbytes(1000)) for _ in range(300)])
                full = max(full, used_bytes(node))
            client.must("SET", "stays", value)
            full = max(full, used_bytes(node))
            # The keys that expire may be gone by now.
            require(full > 11 * MIB, "only %d bytes were written" % full)
            client.pipeline([("UNLINK", "del%d" % i) for i in range(12000)])
            node.await_true("keys end", lambda: client.must("DBSIZE") == 2)
            node.await_true("space comes back", lambda: used_bytes(node) < full / 20)
            print("space: %d bytes before, %d after" % (full, used_bytes(node)))
            same(content(client, "stays")[1], value)
        node.crash()
        with node.client() as client:
            same(client.must("DBSIZE"), 2)


def space_comes_back_when_values_shrink():
    with Node(fsync="no") as node, node.client() as client:
        client.pipeline([("SET", i, os.urandom(50000)) for i in range(600)])
        client.must("BGREWRITEAOF")
        node.await_compacted()
        require(sum(map(size_of, node.files(".sst"))) > 20 * MIB, "the values are in no file")
        client.pipeline([("SET", i, "x") for i in range(600)])
        node.await_true("space comes back", lambda: sum(map(size_of, node.files(".sst"))) < MIB)
        same(client.must("MGET", *range(600)), [b"x"] * 600)


def space_comes_back_under_a_trickle(size, deleted):
    """One key that was set now and then kept the node from ever counting as idle."""
    with Node(fsync="no") as node, node.client() as client:
        client.pipeline([("SET", i, os.urandom(size if i < deleted else 10)) for i in range(1000)])
        client.must("BGREWRITEAOF")
        node.await_compacted()
        same(node.info()["aof_rewrites"], "1")
        client.must("DEL", *range(deleted))

        def is_free():
            client.pipeline([("SET", "lock", 1), ("DEL", "lock")])
            return sum(map(size_of, node.files(".sst"))) < MIB

        node.await_true("space comes back", is_free)


def space_comes_back_after_a_restart():
    with Node(fsync="no") as node:
        with node.client() as client:
            client.pipeline([("SET", i, os.urandom(3000)) for i in range(2000)])
            client.must("BGREWRITEAOF")
            node.await_true("files are written", lambda: node.files(".sst"))
            client.pipeline([("PEXPIRE", i, 1000) for i in range(2000)])
        node.shut_down()
        full = used_bytes(node)
        time.sleep(1)
        node.start()
        node.await_true("space comes back", lambda: used_bytes(node) < full / 10)


def space_of_a_flush_comes_back_after_a_restart():
    with Node(options=["--storage-buffer", "1mb"]) as node:
        with node.client() as client:
            client.pipeline([("SET", i, "v") for i in range(3000)] + [("SELECT", 1)])
            client.pipeline([("SET", i, os.urandom(2000)) for i in range(5000)])
            node.await_true("files are written", lambda: node.files(".sst"))
            time.sleep(0.3)
            full = sum(map(size_of, node.files(".sst")))
            client.must("FLUSHDB")
        node.shut_down()
        node.start()
        node.await_true("space comes back", lambda: used_bytes(node) < full / 4)


def flushes_rewrite_little():
    """A flush of a few keys leaves the files of the others alone; one of all frees the disk."""
    with Node(options=["--storage-buffer", "1mb"]) as node, node.client() as client:
        rng = random.Random(4)
        for start in range(0, 10000, 1000):
            client.pipeline([("SET", "k%d" % i, rng.randbytes(1000))
                             for i in range(start, start + 1000)])
        client.must("BGREWRITEAOF")
        node.await_compacted()
        before = node.files(".sst")
        full = used_bytes(node)
        require(full > 8 * MIB, "only %d bytes were written" % full)
        client.must("SELECT", 5)
        client.must("SET", "k", "v")
        client.must("FLUSHDB")
        time.sleep(2.5)  # The files are looked after once a second.
        node.await_compacted()
        require(set(before) <= set(node.files(".sst")), "all was written anew")
        client.must("FLUSHALL")
        node.await_true("space comes back", lambda: used_bytes(node) < full / 10)
