# SPDX-License-Identifier: Apache-2.0
"""Snapshots while writing, and a disk that is full for a while."""

import glob
import os
import pathlib
import random
import re
import resource
import select
import tempfile
import threading
import time
import urllib.request

import resp_client
from durable_damage import flip_value
from durable_node import Node, differences, everything
from slow_disk import full_at_syncs, preloaded, slow_syncs
from tally import PATIENCE, require, same


def snapshots():
    """A copy is as the data was; it serves as a directory of its own."""
    with Node(fsync="no") as node:
        with node.client() as client:
            client.pipeline([("SET", "k%d" % i, "v%d" % i) for i in range(3000)])
            before = everything(client, 1)
            same(client.must("RING", "SNAPSHOT", "first"), b"OK")
            client.must("SET", "k1", "changed")
            client.must("DEL", "k2")
            folder = os.path.join(node.path, "snapshots")
            os.makedirs(os.path.join(folder, ".killed.new", "db"))  # As a kill may leave it.
            saved = client.must("LASTSAVE")
            require(abs(saved - time.time()) < PATIENCE, "LASTSAVE is %d" % saved)
            same(client.must("SAVE"), b"OK")
            for name in ("", ".", "..", "../x", "a/b", ".x", "x" * 65, "a b", b"a\x00b", "/tmp/x"):
                reply = client.call("RING", "SNAPSHOT", name)
                require(isinstance(reply, resp_client.Error), "%r was taken: %r" % (name, reply))
            require(client.must("BGSAVE").startswith(b"Background saving started"), "BGSAVE")
            node.await_true("BGSAVE ends", lambda: node.info()["rdb_bgsave_in_progress"] == "0")
            same(node.info()["rdb_last_bgsave_status"], "ok")
            now = everything(client, 1)
            saved = client.must("LASTSAVE")
        same(sorted(os.listdir(folder)), ["first", "saved"])
        node.shut_down()
        for name, wanted in (("first", before), ("saved", now)):
            for _ in range(2):  # The second start is one of any directory.
                node.start(path=os.path.join(folder, name))
                with node.client() as client:
                    same(differences(wanted, everything(client, 1)), "")
                node.kill()
        node.start()
        with node.client() as client:
            same(client.must("LASTSAVE"), saved, "LASTSAVE after a restart")


def snapshot_of_all():
    """A single node answers as a ring does."""
    with Node(fsync="no") as node, node.client() as client:
        client.must("SET", "k", "v")
        ((_, path),) = client.must("RING", "SNAPSHOT", "first", "ALL")
        same(path.decode(), os.path.join(node.path, "snapshots", "first"))
        client.must("SET", "k", "later")
        require(b"name exists" in client.call("RING", "SNAPSHOT", "first", "ALL"), "it is replaced")
        node.kill()
        node.start(path=path.decode())
        with node.client() as restored:
            same(restored.must("GET", "k"), b"v")


def damaged_snapshot():
    """It replaced the sound one that the node was to be restored from."""
    with Node(fsync="no") as node, node.client() as client:
        client.must("SET", "k", "saved")
        client.must("SAVE")
        value = os.urandom(10_000)
        client.must("SET", "k", value)
        client.must("RING", "SNAPSHOT", "other")
        require(flip_value(os.path.join(node.path, "db"), value), "the value is in no file")
        reply = client.call("SAVE")
        require(b"Corruption" in reply, reply)
        node.kill()
        node.start(path=os.path.join(node.path, "snapshots", "saved"))
        with node.client() as restored:
            same(restored.must("GET", "k"), b"saved")


def snapshot_of_an_idle_node():
    """The copy of a log in it was taken for the log itself: the next new log failed."""
    with Node(fsync="everysec") as node, node.client() as client:
        client.pipeline([("SET", i, os.urandom(1000)) for i in range(1000)])
        files = os.path.join(node.path, "db", "*.sst")
        node.await_true("it moves the log's data to a file", lambda: glob.glob(files))
        time.sleep(0.3)
        client.must("RING", "SNAPSHOT", "first")
        same(client.call("RING", "SNAPSHOT", "second"), b"OK")


def snapshots_where_names_cannot_be_exchanged():
    """As on NFS, where only the first one succeeded."""
    source = """
    #include <errno.h>
    #include <stdio.h>
    int renameat2(int at, const char* from, int to_at, const char* to, unsigned flags) {
      errno = EINVAL;
      return flags ? -1 : renameat(at, from, to_at, to);
    }
    """
    with tempfile.TemporaryDirectory() as folder, preloaded(source, folder), Node("no") as node:
        with node.client() as client:
            for _ in range(3):
                client.must("INCR", "saves")
                client.must("SAVE")
        same(os.listdir(os.path.join(node.path, "snapshots")), ["saved"])
        node.shut_down()
        node.start(path=os.path.join(node.path, "snapshots", "saved"))
        with node.client() as client:
            same(client.must("GET", "saves"), b"3")


def snapshots_of_a_quiet_node(count=80):
    """Each left a file, which stayed open."""
    with Node(fsync="no") as node, node.client() as client:
        client.must("SET", "key", "value")
        for _ in range(count):
            client.must("SAVE")
        files = glob.glob(os.path.join(node.path, "db", "*.sst"))
        require(len(files) < count / 2, "%d files" % len(files))


def snapshot_on_a_full_disk():
    """The node recovers although nobody writes. After a minute it would write by itself."""
    with Node(fsync="everysec") as node, node.client() as client:
        client.pipeline([("SET", i, os.urandom(1000)) for i in range(200)])
        time.sleep(2)  # The last sync would notice the failure.
        limit_files(node, 2000)
        require(isinstance(client.call("SAVE"), resp_client.Error), "it has saved")
        limit_files(node, resource.RLIM_INFINITY)
        same(client.call("SAVE"), b"OK")
        limit_files(node, 100)
        client.must("SET", "k", "v")
        node.await_true("it fails", lambda: node.info()["aof_last_write_status"] == "err")
        limit_files(node, resource.RLIM_INFINITY)
        same(client.call("SAVE"), b"OK")


def shutdown_on_a_full_disk():
    """It was accepted unless an earlier write had already failed."""
    with Node(fsync="everysec") as node, node.client() as client:
        limit_files(node, 100)
        replies = client.pipeline([("SET", "k", "v"), ("SHUTDOWN", "SAVE")])
        same(replies[1], b"ERR Errors trying to SHUTDOWN. Check logs.")
        limit_files(node, resource.RLIM_INFINITY)
        node.await_true("it recovers", lambda: node.info()["aof_last_write_status"] == "ok")


def waitaof_on_a_full_disk():
    """Its sync is the first to fail, and the node recovers although nobody writes."""
    with full_at_syncs() as is_full, Node(fsync="no") as node, node.client() as client:
        client.pipeline([("SET", i, os.urandom(1000)) for i in range(200)])
        pathlib.Path(is_full).touch()
        same(client.must("WAITAOF", 1, 0, 500), [0, 0])
        os.remove(is_full)
        same(client.must("WAITAOF", 1, 0, 30000), [1, 0])


def kills_during_snapshots(cycles):
    """Writers and snapshots at work, then kill -9: the copy of that name is an old or a new one."""
    rng = random.Random(8)
    with Node(fsync="no") as node:
        for cycle in range(cycles):
            least = snapshot_until_killed(node, rng)
            node.start(path=os.path.join(node.path, "snapshots", "again"))
            with node.client() as client:
                values = client.must("MGET", *["n%d" % i for i in range(20)])
                same(len(set(values)), 1)
                require(int(values[0]) >= least, "cycle %d: %s is older than %d"
                        % (cycle, values[0], least))
            node.kill()
            node.start()


def snapshot_until_killed(node, rng):
    """What the last snapshot that was answered must have."""
    written, least = [0], 0
    gone = (OSError, resp_client.Closed)

    def write():
        try:
            with node.client() as client:
                start = int(client.must("GET", "n0") or 0)
                for number in range(start + 1, start + 1000000):
                    client.must("MSET", *[w for i in range(20) for w in ("n%d" % i, number)])
                    written[0] = number
        except gone:
            pass

    writer = threading.Thread(target=write)
    writer.start()
    timer = threading.Timer(rng.uniform(0.4, 0.8), node.kill)
    try:
        with node.client() as client:
            while True:
                before = written[0]
                client.must("RING", "SNAPSHOT", "again")
                least = before
                if not timer.is_alive() and not timer.finished.is_set():
                    timer.start()
    except gone:
        pass
    writer.join()
    timer.join()
    return least


def limit_files(node, size):
    """Files of the node's process can grow to so many bytes, as on a disk that is full."""
    hard = resource.prlimit(node.process.pid, resource.RLIMIT_FSIZE)[1]
    resource.prlimit(node.process.pid, resource.RLIMIT_FSIZE, (size, hard))


def full_disk(fsync):
    """Writes are refused with the reason, reads go on; it recovers by itself, nothing is lost."""
    with Node(fsync=fsync) as node:
        acked, unknown = {}, set()
        with node.client() as client:
            for i in range(200):
                client.must("SET", "k%d" % i, "v")
                acked[b"k%d" % i] = b"v"
        for turn in range(2):
            limit_files(node, 100)
            refusal = write_until_refused(node, turn, acked, unknown)
            require(refusal.startswith(b"MISCONF") and b"too large" in refusal.lower(),
                    "refused with %r" % refusal)
            with node.client() as client:
                same(client.must("GET", "k7"), b"v")
                same(client.call("SHUTDOWN", "SAVE"), b"ERR Errors trying to SHUTDOWN. Check logs.")
                same(client.must("PING"), b"PONG")
                require(client.must("DBSIZE") >= len(acked), "keys are missing")
            same(node.info()["aof_last_write_status"], "err")
            limit_files(node, resource.RLIM_INFINITY)
            node.await_true("it recovers", lambda: node.info()["aof_last_write_status"] == "ok")
            with node.client() as client:
                client.must("SET", "after%d" % turn, "w")
                acked[b"after%d" % turn] = b"w"
                if fsync == "everysec":
                    client.must("WAITAOF", 1, 0, 0)  # Else a kill may lose what was written last.
            node.crash()
            with node.client() as client:
                for key, value in acked.items():
                    same((key, client.must("GET", key)), (key, value))
                found = set(client.must("KEYS", "*"))
                require(found <= set(acked) | unknown, "keys that nobody wrote")


def functions_stay():
    """Libraries survive a kill, but a change that the disk did not take has no effect."""
    code = "#!lua name=%s\nredis.register_function('%s', function() return 7 end)"
    with Node(fsync="everysec") as node:
        with node.client() as client:
            for name in ("kept", "gone"):
                client.must("FUNCTION", "LOAD", code % (name, name))
            limit_files(node, 100)
            require(client.call("FUNCTION", "FLUSH") != b"OK", "a full disk took it")
            same(len(client.must("FUNCTION", "LIST")), 2)
            limit_files(node, resource.RLIM_INFINITY)
            node.await_true("recovery", lambda: client.call("FUNCTION", "DELETE", "gone") == b"OK")
        node.crash()
        with node.client() as client:
            same(client.call("FCALL", "kept", 0), 7)
            same(client.call("FCALL", "gone", 0), b"ERR Function not found")


def functions_on_a_slow_disk():
    """While a change of libraries waits for its sync, the other clients of its thread go on."""
    code = "#!lua name=a\nredis.register_function('a', function() return 7 end)"
    with slow_syncs(1) as stall, Node(fsync="no", options=["--server-threads=1"]) as node:
        with node.client() as loading, node.client() as other:
            pathlib.Path(stall).touch()
            loading.send("FUNCTION", "LOAD", code)
            for _ in range(10):
                time.sleep(0.02)
                other.must("PING")
            same(select.select([loading.sock], [], [], 0)[0], [], "answered before the sync")
            os.remove(stall)
            same(loading.read(), b"a")


def removals_before_a_full_disk(count=200000):
    """What was removed just before stays away after a restart; what is on disk stays as it is."""
    with Node(fsync="everysec") as node:
        with node.client() as client:
            for start in range(0, count, 20000):
                client.pipeline([("SET", "k%d" % i, "v") for i in range(start, start + 20000)])
            client.must("SADD", "set", *range(100))
            client.must("WAITAOF", 1, 0, 0)
            time.sleep(2.5)
            limit_files(node, 100)
            removals = [("SREM", "set", *range(50)), ("DEL", *["k%d" % i for i in range(100)])]
            same(client.pipeline([("MULTI",)] + removals + [("EXEC",)])[-1], [50, 100])
            node.await_true("it fails", lambda: node.info()["aof_last_write_status"] == "err")
            limit_files(node, resource.RLIM_INFINITY)
            node.await_true("it recovers", lambda: node.info()["aof_last_write_status"] == "ok")
        slots = int(re.search('slots_written_anew="([0-9]+)"', node.log())[1])
        require(slots < 8192, "%d slots were written anew" % slots)
        node.crash()
        node.await_read()
        with node.client() as client:
            same((client.must("DBSIZE"), client.must("SCARD", "set")), (count - 99, 50))


def interrupted_recovery():
    """The disk has room for one of the two lists, and the process ends: the element is in one."""
    for source, destination in ("ab", "ba"):
        with Node(fsync="always") as node:
            with node.client() as client:
                for key in [source] * 5 + [destination] * 20:
                    client.must("RPUSH", key, *[os.urandom(1000) for _ in range(1000)])
                client.must("LPUSH", source, "job")
                limit_files(node, 100)
                client.send("LMOVE", source, destination, "LEFT", "LEFT")
                node.await_true("it fails", lambda: node.info()["aof_last_write_status"] == "err")
                limit_files(node, 12 << 20)
                time.sleep(1.5)
            node.crash()
            with node.client() as client:
                same([client.must("LINDEX", key, 0) for key in "ab"].count(b"job"), 1)


def expiry_on_a_full_disk():
    """A key or a field that the disk could not erase is erased when it works again."""
    for expire in (("PEXPIRE", "hash", 500), ("HPEXPIRE", "hash", 500, "FIELDS", 1, "n")):
        with Node(fsync="always") as node:
            with node.client() as client:
                client.must("HSET", "hash", "n", 100, "other", 1)
                client.must(*expire)
                limit_files(node, 100)
                node.await_true("it fails", lambda: node.info()["aof_last_write_status"] == "err")
                limit_files(node, resource.RLIM_INFINITY)
                node.await_true("recovery", lambda: node.info()["aof_last_write_status"] == "ok")
                same(client.must("HINCRBY", "hash", "n", 1), 1)
                client.must("HPEXPIRE", "hash", 100000, "FIELDS", 1, "n")
            node.crash()
            with node.client() as client:
                same(client.must("HGET", "hash", "n"), b"1")


def write_until_refused(node, turn, acked, unknown):
    """What refused a write.  One that hangs at the failing disk may or may not be there later."""
    for i in range(5000):
        key = b"full%d:%d" % (turn, i)
        unknown.add(key)
        with node.client(timeout=1.0) as client:
            try:
                reply = client.call("SET", key, "x" * 500)
            except TimeoutError:
                continue
        if isinstance(reply, resp_client.Error):
            unknown.discard(key)
            return bytes(reply)
        acked[key] = b"x" * 500
    raise AssertionError("no write was refused")


def figures():
    """WAITAOF, what INFO tells, and the same as metrics."""
    with Node(fsync="everysec") as node:
        with node.client() as client:
            client.must("SET", "k", "v")
            same(client.must("WAITAOF", 1, 0, 0), [1, 0])
            before = node.info()
            client.pipeline([("SET", "k%d" % i, "x" * 100) for i in range(1000)])
            same(client.must("WAITAOF", 1, 0, 60000), [1, 0])
            after = node.info()
            for name in ("storage_appended_bytes", "storage_batches"):
                require(int(after[name]) > int(before[name]), "%s does not move" % name)
            same((after["aof_enabled"], after["storage_queue_bytes"]), ("1", "0"))
            same(client.must("FLUSHALL"), b"OK")
        port = node.log().split("admin port is open", 1)[1].split('"')[1]
        with urllib.request.urlopen("http://127.0.0.1:%s/metrics" % port, timeout=PATIENCE) as page:
            text = page.read().decode()
        require("storage_appended_bytes" in text, "metrics do not tell of storage")
