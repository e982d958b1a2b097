#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Has the server of a release write the data directories that release_data.py opens:

    tests/run write_release_data NAME --server PROGRAM

adds releases/NAME-KIND.tar.xz for each of these kinds. An archive holds `data`, the files of killed
processes, and `replies.txt`, what those answered to reads of all their data.

    single      a single node
    databases   one without the types of disk format 5
    member      one that has stored its membership
    ring        a node of a listed ring at dc_one
    logs        all nodes of a ring with leaders, of which one is behind
    backup      the continuous backups of such a ring, before and after a failover
"""

import glob
import os
import random
import shutil
import socket
import struct
import sys
import tarfile
import tempfile
import time

import durable_node
import local_ring
import tally
from durable_data import fill_collections, fill_moves, fill_strings
from durable_node import Node
from followed_data import await_backup
from moved_data import RingNode
from release_data import CASES, OPTIONS, RELEASES, RING_OPTIONS, ask
from ring_clock import CLOCK
from server_process import free_port
from slow_disk import preloaded
from tally import require

# RocksDB writes the name of the host into its files.
HOST = "dyno"
# 2024-06-01. A ring refuses data that was written after what its own clocks show.
WRITTEN_AT = 1717200000
FAR_MS = 4102444800000  # 2100-01-01
DATABASES = (0, 1, 15, 200)
LIBRARY = """#!lua name=%s
redis.register_function{function_name='%s_length', flags={'no-writes'},
  callback=function(keys) return redis.call('STRLEN', keys[1]) end}
"""


def fill_sizes(client, prefix, size):
    """Every type. With 600 elements, each has left its compact encoding."""
    rng = random.Random(size)
    names = ["e%d" % i for i in range(size)]
    client.must("SET", prefix + "string", rng.randbytes(100) * size * 3)
    client.must("RPUSH", prefix + "list", *[name * 8 for name in names])
    client.must("SADD", prefix + "set", *names)
    client.must("SADD", prefix + "integers", *range(-2, size))
    client.must("HSET", prefix + "hash", *[word for name in names for word in (name, name * 2)])
    scored = [word for name in names for word in (rng.randrange(-999, 999) / 7, name)]
    client.must("ZADD", prefix + "zset", *scored)
    client.must("PFADD", prefix + "hll", *range(size * 5))
    client.must("HPEXPIREAT", prefix + "hash", FAR_MS + 1, "FIELDS", 2, "e0", "e1")
    for number, kind in enumerate(("string", "list", "set", "zset")):
        client.must("PEXPIREAT", prefix + kind, FAR_MS + number)
    client.must("SET", prefix + "deleted", "soon")
    client.pipeline([("XADD", prefix + "stream", "*", "name", name) for name in names])
    client.must("XGROUP", "CREATE", prefix + "stream", "group", 0)
    client.must(*"XREADGROUP GROUP group reader COUNT 3 STREAMS".split(), prefix + "stream", ">")


def change_sizes(client, prefix):
    """What the next process has to merge with the older records of the same keys."""
    client.must("SETRANGE", prefix + "string", 7, "changed")
    client.must("LPOP", prefix + "list")
    client.must("LSET", prefix + "list", 1, "changed")
    client.must("SREM", prefix + "set", "e2")
    client.must("SADD", prefix + "integers", -(2**63))
    client.must("HDEL", prefix + "hash", "e2")
    client.must("HPERSIST", prefix + "hash", "FIELDS", 1, "e0")
    client.must("HPEXPIREAT", prefix + "hash", FAR_MS + 2, "FIELDS", 1, "e3")
    client.must("ZINCRBY", prefix + "zset", 0.1, "e2")
    client.must("PFADD", prefix + "hll", "one more")
    client.must("PERSIST", prefix + "list")
    client.must("DEL", prefix + "deleted")
    client.must("XTRIM", prefix + "stream", "MAXLEN", 4)


def fill_added_types(client, stage):
    """What gives a directory disk format 5, but for fill_stream_parts()."""
    document = '{"name":"%s","sizes":[1,2.5,null],"inner":{"is":true}}' % stage
    client.must("JSON.SET", stage + ":document", "$", document)
    client.must("BF.MADD", stage + ":filter", *range(0, 300, 2))
    # The later stage changes those of the earlier one.
    client.must("JSON.NUMINCRBY", "tables:document", "$.sizes[0]", 5)
    client.must("JSON.ARRAPPEND", "tables:document", "$.sizes", '"%s"' % stage)
    client.must("BF.ADD", "tables:filter", len(stage) * 2 + 1)


def fill_stream_parts(client, stage):
    """Backups leave these out."""
    key = stage + ":small:stream"
    client.must("XADD", key, "IDMP", "producer", "message", "*", "name", "once")
    first = client.must("XPENDING", key, "group")[1]
    client.must("XNACK", key, "group", "FAIL", "IDS", 1, first)


def fill(clients, stage, more):
    """The nodes take turns with the keys, and all of them add to the counters."""
    for turn, db in enumerate(DATABASES):
        client = clients[turn % len(clients)]
        client.must("SELECT", db)
        fill_sizes(client, stage + ":small:", 5)
        if db == 0:
            fill_sizes(client, stage + ":large:", 600)
        client.must("SELECT", 0)
    for client in clients:
        client.must("INCRBY", "counter", 1000)
        client.must("DECR", "counter:" + stage)
        client.must("INCRBYFLOAT", "counter:float", 0.1)
        client.must("HINCRBY", "counter:hash", "field", 7)
        client.must("ZINCRBY", "counter:zset", 1.5, "member")
    clients[0].must("FUNCTION", "LOAD", LIBRARY % (stage, stage))
    for fill_more in more:
        fill_more(clients[-1], stage)


def put_off_expiry(client):
    for db in range(16):
        client.must("SELECT", db)
        for key in client.must("KEYS", "*"):
            if 0 < client.must("PEXPIRETIME", key) < FAR_MS:
                client.must("PEXPIREAT", key, FAR_MS)
    client.must("SELECT", 0)
    client.must("HPEXPIREAT", "fields end", FAR_MS, "XX", "FIELDS", 3, "a", "b", "c")


def write(clients, settle, more=(fill_added_types, fill_stream_parts), midway=lambda: None):
    """Leaves the first node with data in table files, and with later writes only in its log."""
    first = clients[0]
    for fill_some in fill_strings, fill_collections, fill_moves:
        fill_some(first)
    put_off_expiry(first)
    first.must("FT.CREATE", "index", "PREFIX", 1, "tables:small:", "SCHEMA", "e0", "TAG")
    fill(clients, "tables", more)
    settle()
    first.must("BGREWRITEAOF")
    tally.until(lambda: b"aof_rewrite_in_progress:0" in first.must("INFO"), "the rewrite ends")
    midway()
    fill(clients, "log", more)
    change_sizes(clients[-1], "tables:small:")
    change_sizes(clients[-1], "tables:large:")
    settle()


def reads_of(client, key):
    kind = client.must("TYPE", key)
    reads = [("TYPE", key), ("PEXPIRETIME", key)]
    if kind == b"string":
        is_sketch = client.must("GET", key).startswith(b"HYLL")
        # PFCOUNT comes first, since it may store its result in the string.
        return reads + [("PFCOUNT", key)] * is_sketch + [("GET", key)]
    if kind == b"hash":
        fields = sorted(client.must("HKEYS", key))
        return reads + [("HGETALL", key), ("HPEXPIRETIME", key, "FIELDS", len(fields), *fields)]
    if kind == b"stream":
        return reads + [("XRANGE", key, "-", "+"), ("XPENDING", key, "group")]
    whole = {
        b"ReJSON-RL": ("JSON.GET", key),
        b"MBbloom--": ("BF.MEXISTS", key, *range(300)),
        b"list": ("LRANGE", key, 0, -1),
        b"set": ("SMEMBERS", key),
        b"zset": ("ZRANGE", key, 0, -1, "WITHSCORES"),
    }
    return reads + [whole[kind]]


def record(client):
    """The text of replies.txt: on each line, a command and its reply."""
    reads = [("FUNCTION", "LIST", "WITHCODE"), ("FT._LIST",)]
    reads += [("FCALL_RO", stage + "_length", 1, "plain") for stage in ("tables", "log")]
    for db in sorted({*range(16), *DATABASES}):
        client.must("SELECT", db)
        reads += [("SELECT", db), ("KEYS", "*")]
        for key in sorted(client.must("KEYS", "*")):
            reads += reads_of(client, key)
    client.must("SELECT", 0)
    reads.append(("SELECT", 0))
    return "".join("%r\n" % ((words, ask(client, words)),) for words in reads)


def bytes_of(pattern):
    contents = []
    for path in filter(os.path.isfile, glob.glob(pattern, recursive=True)):
        with open(path, "rb") as file:
            contents.append(file.read())
    return b"".join(contents)


def anonymous(entry):
    entry.uid = entry.gid = 0
    entry.uname = entry.gname = ""
    entry.mtime = WRITTEN_AT
    return entry


def require_tables_and_log(directory):
    logs = bytes_of(directory + "/db/*.wal")
    require(bytes_of(directory + "/db/*.sst"), "there are no table files")
    require(b"log:large:hash" in logs, "the later writes are not in the log")
    require(b"fields end" not in logs, "the earlier writes are still in the log")


def pack(directory, replies, path):
    own_path = os.path.dirname(directory).encode()
    require(own_path not in bytes_of(directory + "/**"), "the files name their directory")
    with tempfile.NamedTemporaryFile("w") as text, tarfile.open(path, "x:xz") as archive:
        text.write(replies)
        text.flush()
        archive.add(text.name, "replies.txt", filter=anonymous)
        archive.add(directory, "data", filter=anonymous)
    print("%s: %d bytes" % (os.path.relpath(path), os.path.getsize(path)))


def write_single(path, is_member=False, **options):
    with Node(options=OPTIONS) as node, node.client() as client:
        if is_member:
            node.await_read()
            client.must("RING", "CREATE", "127.0.0.1:%d" % free_port())
        write([client], settle=lambda: None, **options)
        replies = record(client)
        node.kill()
        require_tables_and_log(node.path)
        pack(node.path, replies, path)


def write_ring(path):
    with local_ring.DiskRing(options=RING_OPTIONS) as ring:
        clients = [ring.client(node) for node in ring.nodes]
        write(clients, ring.await_settled)
        replies = record(clients[0])
        for node in ring.nodes:
            ring.kill(node)
        require_tables_and_log(ring.path(ring.nodes[0]))
        pack(ring.path(ring.nodes[0]), replies, path)


def write_logs(path):
    with local_ring.DiskRing(options=RING_OPTIONS, base=()) as ring:
        clients = [ring.client(node) for node in ring.nodes[:2]]
        write(clients, settle=lambda: None, midway=lambda: ring.kill(ring.nodes[2]))
        replies = record(clients[0])
        for node in ring.nodes:
            ring.kill(node)
        require_tables_and_log(ring.path(ring.nodes[0]))
        for node in ring.nodes:
            shutil.move(ring.path(node), "%s/nodes/%s" % (ring.directory, node.rack))
        pack(ring.directory + "/nodes", replies, path)


def write_backup(path):
    with tempfile.TemporaryDirectory() as folder:
        backups = folder + "/backups"
        os.mkdir(backups)
        options = RING_OPTIONS + ["--backup-path=" + backups]
        with local_ring.DiskRing(options=options, base=()) as ring:
            first, last = ring.nodes[0], RingNode(ring.nodes[-1])

            def fail_over():
                await_backup(last)
                ring.kill(first)
                ring.await_true("it has a leader", lambda: last.call("SET", "led", 1) == b"OK")
                await_backup(last)

            # A smaller backup would be written anew after the failover.
            last.must("SET", "ballast", "x" * (2 << 20))
            with last.client() as client:
                write([client], settle=lambda: None, more=[fill_added_types], midway=fail_over)
                replies = record(client)
            await_backup(last)
            for node in ring.nodes:
                ring.kill(node)
        require(b"sequel" in bytes_of(backups + "/*/index"), "no backup builds on another")
        pack(backups, replies, path)


def main():
    parser = tally.arguments(__doc__)
    parser.add_argument("name", help="of the release")
    given = parser.parse_args()
    paths = {kind: "%s/%s-%s.tar.xz" % (RELEASES, given.name, kind) for kind in CASES}
    if any(map(os.path.exists, paths.values())):
        parser.error("the data of %s is there already; expected a new name" % given.name)
    if socket.gethostname() != HOST:
        rename = ["sh", "-c", 'hostname "$0" && exec "$@"', HOST]
        words = ["unshare", "--map-root-user", "--uts", *rename, sys.executable, *sys.argv]
        os.execvp(words[0], words)
    with tempfile.TemporaryDirectory() as folder, preloaded(CLOCK, folder):
        with open(folder + "/clock", "wb") as file:
            file.write(struct.pack("qq", WRITTEN_AT - int(time.time()), 0))
        server = ["env", "CLOCK_FILE=" + file.name, os.path.abspath(given.server)]
        durable_node.SERVER[:] = local_ring.SERVER[:] = server
        write_single(paths["single"])
        write_single(paths["databases"], more=())
        write_single(paths["member"], is_member=True)
        write_ring(paths["ring"])
        write_logs(paths["logs"])
        write_backup(paths["backup"])


if __name__ == "__main__":
    main()
