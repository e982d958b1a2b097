# SPDX-License-Identifier: Apache-2.0
"""Damaged directories: a torn end is what a crash leaves; other damage is reported, not served."""

import contextlib
import ctypes
import glob
import os
import pathlib
import random
import re
import shutil
import threading
import time

import resp_client
from durable_node import Node
from server_process import free_port
from slow_disk import slow_syncs
from tally import require, same

HEAD_BYTES = 25


def records(path):
    """Where the records of a segment begin and end, by engine/disk/log/segment.h."""
    data = pathlib.Path(path).read_bytes()
    places, at = [], 0
    while data[at : at + 1] == b"\xd7":
        places.append((at, at + HEAD_BYTES + int.from_bytes(data[at + 1 : at + 9], "little")))
        at = places[-1][1]
    return places


def edits(path):
    """The same for a list of files, by RocksDB's format: crc:4 length:2 type:1."""
    with open(path, "rb") as file:
        data = file.read()
    places, at = [], 0
    while at + 7 <= len(data):
        left = 32768 - at % 32768
        if left < 7:
            at += left
            continue
        length, kind = int.from_bytes(data[at + 4 : at + 6], "little"), data[at + 6]
        if kind == 0:
            break
        places.append((at, at + 7 + length))
        at += 7 + length
    return places


def truncated(path, size):
    with open(path, "r+b") as file:
        file.truncate(size)


def flipped(path, at, bit):
    with open(path, "r+b") as file:
        file.seek(at)
        byte = file.read(1)[0]
        file.seek(at)
        file.write(bytes([byte ^ 1 << bit]))


def flip_value(folder, value):
    """Damages a long, random value in the data files. Returns whether they had it."""
    had_it = False
    for path in pathlib.Path(folder).rglob("*.sst"):
        with contextlib.suppress(FileNotFoundError):  # The node may have just removed it.
            if (at := path.read_bytes().find(value[500:532])) >= 0:
                flipped(path, at, 0)
                had_it = True
    return had_it


def killed_node(count):
    """A killed node whose keys k0 ... were written one by one, with the files of its data."""
    node = Node(fsync="always")
    node.start()
    with node.client() as client:
        for i in range(count):
            client.must("SET", "k%d" % i, "value%d" % i)
    node.kill()
    return node


def torn_tail(every):
    """Cut at every byte of the last record: what was before it is there."""
    node = killed_node(12)
    try:
        log = node.files(".wal")[-1]
        begin, end = records(log)[-1]
        same(end, os.path.getsize(log))
        for size in range(begin, end, every):
            copy = node.copy()
            truncated(copy.files(".wal")[-1], size)
            with copy:
                with copy.client() as client:
                    same(client.must("DBSIZE"), 11)
                    same(client.must("GET", "k10"), b"value10")
                    client.must("SET", "k11", "again")
                same("unfinished write" in copy.log(), size > begin)
                copy.crash()
                with copy.client() as client:
                    same(client.must("DBSIZE"), 12)
                    same(client.must("GET", "k11"), b"again")
    finally:
        node.remove()


def flipped_log(places):
    """A bit that is wrong before the end of the log, in each part of a record: refused."""
    node = killed_node(30)
    rng = random.Random(5)
    try:
        found = records(node.files(".wal")[-1])
        begin, end = found[len(found) // 2]
        wanted = [begin + at for at in (0, 1, 8, 9, 17, 21, HEAD_BYTES)] + [end - 1]
        wanted += [rng.randrange(begin, end) for _ in range(places)]
        for at in wanted:
            copy = node.copy()
            flipped(copy.files(".wal")[-1], at, rng.randrange(8))
            try:
                copy.start_refused("corrupt", copy.path, ".wal")
            except AssertionError as error:
                raise AssertionError("byte %d of the record: %s" % (at - begin, error)) from None
            finally:
                copy.remove()
    finally:
        node.remove()


def salvaged_log():
    """With storage.salvage the writes before the damage are there, and no later one, for good."""
    node = killed_node(30)
    try:
        for first in (30, 60):
            node.start()
            with node.client() as client:
                for i in range(first, first + 30):
                    client.must("SET", "k%d" % i, "value%d" % i)
            node.kill()

        def flip(log):
            flipped(log, records(log)[-10][1] - 1, 3)

        def halve(log):
            truncated(log, records(log)[-10][0])

        damages = [(flip, -3, 20), (flip, -1, 80), (halve, -2, 50), (os.remove, -2, 30)]
        for damage, which, count in damages + [(os.remove, -1, 60)]:
            copy = node.copy()
            damage(copy.files(".wal")[which])
            names = [os.path.basename(log) for log in copy.files(".wal")]
            wanted = {b"k%d" % i for i in range(count)}
            copy.start_refused("corruption")
            copy.options = node.options + ["--storage-salvage", "yes"]
            with copy:
                require("the log was damaged" in copy.log(), copy.log())
                require(set(names) <= set(os.listdir(os.path.join(copy.path, "damaged"))), names)
                copy.options = node.options
                for key in (b"new", b"newer"):
                    with copy.client() as client:
                        same(set(client.must("KEYS", "*")), wanted)
                        client.must("SET", key, "v")
                    wanted.add(key)
                    copy.crash()
    finally:
        node.remove()


def salvaged_twice():
    """Records of several sectors are damaged, and then those that have taken their numbers."""
    value = b"v" * 40_000
    wanted = set()
    with Node(fsync="always", options=["--storage-salvage", "yes"]) as node:
        for name, kept in ((b"old", 3), (b"new", 1)):
            log = node.files(".wal")[-1]
            with node.client() as client:
                for i in range(6):
                    if i == kept:
                        begin = os.path.getsize(log)
                    client.must("SET", b"%s%d" % (name, i), value)
            node.kill()
            flipped(log, begin + len(value) - 100, 0)
            node.start()
            wanted |= {b"%s%d" % (name, i) for i in range(kept)}
            with node.client() as client:
                same(set(client.must("KEYS", "*")), wanted)
        node.kill()
        os.remove(node.files(".wal")[-1])
        node.start()
        with node.client() as client:
            same(set(client.must("KEYS", "*")), wanted)


def node_with_files():
    """A stopped node with data in .sst files."""
    node = Node(fsync="no", options=["--storage-buffer", "1mb"])
    node.start()
    value = random.Random(4).randbytes(500)
    with node.client() as client:
        for start in range(0, 10000, 1000):
            client.pipeline([("SET", "k%d" % i, value) for i in range(start, start + 1000)])
    node.shut_down()
    require(node.files(".sst"), "there are no files")
    return node


def damages_to_files(folder):
    """What can happen to the stopped store in `folder`: name, action, words of the refusal."""
    current = os.path.join(folder, "CURRENT")
    (manifest,) = glob.glob(folder + "/MANIFEST-*")
    data = max(glob.glob(folder + "/*.sst"), key=os.path.getsize)
    found = edits(manifest)
    start, end = found[len(found) // 2]

    def garble_current():
        with open(current, "w", encoding="ascii") as file:
            file.write("nonsense")

    with open(os.path.join(folder, "opened"), encoding="ascii") as file:
        size_at_start = int(file.read().split()[2])
    return [
        ("a bit in a file", lambda: flipped(data, os.path.getsize(data) // 3, 5), [".sst"]),
        ("a file is missing", lambda: os.remove(data), [os.path.basename(data)[:-4]]),
        ("CURRENT is missing", lambda: os.remove(current), ["CURRENT"]),
        ("CURRENT is garbled", garble_current, ["CURRENT"]),
        ("MANIFEST is missing", lambda: os.remove(manifest), ["MANIFEST"]),
        ("MANIFEST has lost half", lambda: truncated(manifest, end), []),
        ("MANIFEST is as at start", lambda: truncated(manifest, size_at_start), []),
        ("MANIFEST has lost nearly all", lambda: truncated(manifest, found[0][1]), []),
        ("MANIFEST is flipped", lambda: flipped(manifest, end - 1, 1), []),
        # Beyond the end of the file, as if it were torn.
        ("a length in MANIFEST is flipped", lambda: flipped(manifest, start + 5, 1), ["MANIFEST"]),
    ]


def damaged_files():
    """A flipped bit in a file, a missing one, and a missing or garbled list of files."""
    node = node_with_files()
    try:
        for index in range(len(damages_to_files(node.path + "/db"))):
            copy = node.copy()
            what, damage, words = damages_to_files(copy.path + "/db")[index]
            damage()
            try:
                files = copy.files(".sst")
                copy.start_refused(copy.path, *words)
                if what != "a bit in a file":  # See salvage.py.
                    copy.start_refused(copy.path, *words, options=["--storage-salvage", "yes"])
                require("MANIFEST" not in what or copy.files(".sst") == files, "files are gone")
            except AssertionError as error:
                raise AssertionError("%s: %s" % (what, error)) from None
            finally:
                copy.remove()
    finally:
        node.remove()


def missing_log():
    """A log that is gone or cut short though it held what no file has: any of four."""
    node = killed_node(30)
    try:
        for _ in range(2):
            node.start()
            with node.client() as client:
                client.must("SET", "k", "v")
            node.kill()
        same(len(node.files(".wal")), 4)
        damages = [(os.remove, which) for which in range(4)]
        damages += [(lambda log: truncated(log, records(log)[-1][1] // 2), 1)]
        for damage, which in damages:
            copy = node.copy()
            try:
                damage(copy.files(".wal")[which])
                copy.start_refused("log", copy.path)
            finally:
                copy.remove()
    finally:
        node.remove()


def flush_in_a_script():
    """A kill between the flush and the next write leaves neither."""
    script = "redis.call('FLUSHDB') while true do end"
    with Node(fsync="always") as node:
        with node.client() as client:
            client.must("SET", "k", "v")
            client.send("EVAL", script, 0)
            time.sleep(0.3)
            node.crash()
        with node.client() as client:
            same(client.must("GET", "k"), b"v")


def foreign_directories():
    """A second process, another cluster, rack or hash seed, a path that cannot be written."""
    with Node() as node:
        with node.client() as client:
            client.must("SET", "k", "v")
        port, process = node.port, node.process
        node.start_refused(node.path, "process")
        node.start_refused(node.path, "process", options=["--storage-mode", "spill"])
        node.port, node.process = port, process
        with node.client() as client:
            same(client.must("GET", "k"), b"v")
        node.shut_down()
        for flag, value in (("hash-seed", "7"), ("cluster", "other"), ("rack", "other"),
                            ("dc", "other")):
            node.start_refused(node.path, "another node", options=["--ring-" + flag, value])
        # Another node of its rack owns all slots but the last.
        options = ["--ring-tokens", str((1 << 32) - (1 << 18))]
        options += ["--peer-listen", "127.0.0.1:%d" % free_port()]
        options += ["--ring-seeds", "127.0.0.1:%d:rack1:dc1:0" % free_port()]
        node.start_refused(node.path, "1 keys that other nodes own", options=options)
        node.start()
        with node.client() as client:
            same(client.must("GET", "k"), b"v")
        file = os.path.join(node.root, "file")
        with open(file, "w", encoding="ascii") as out:
            out.write("no directory")
        process = node.process
        node.start_refused(file, path=os.path.join(file, "below"))
        if os.getuid() != 0:
            node.start_refused("/proc/none", path="/proc/none")
        node.process = process


def deleted_directory():
    """The directory goes under a running node: it goes on, says so, and takes no more writes."""
    node = Node()
    node.start()
    try:
        with node.client() as client:
            client.must("SET", "k", "v")
            shutil.rmtree(node.path)
            node.await_true("it is noticed", lambda: node.info()["aof_last_write_status"] == "err")
            reply = client.call("SET", "k", "w")
            require(reply.startswith(b"MISCONF") and b"gone" in reply, "answered %r" % reply)
            same(client.must("PING"), b"PONG")
            require(client.must("GET", "k") in (b"v", b"w"), "reads do not go on")
            require(re.search("disk fails", node.log()), "nothing was logged:\n" + node.log())
            require(node.process.poll() is None, "it ended")
    finally:
        node.kill()
        node.remove()


@contextlib.contextmanager
def stopped_thread(pid, name):
    """One thread of a process stands still, as if the system did not return from a call."""
    seize, interrupt, detach = 0x4206, 0x4207, 17
    libc = ctypes.CDLL(None, use_errno=True)
    for thread in os.listdir("/proc/%d/task" % pid):
        with open("/proc/%d/task/%s/comm" % (pid, thread), encoding="utf-8") as file:
            if file.read().strip() == name:
                break
    else:
        raise AssertionError("no thread " + name)
    for request in (seize, interrupt):
        if libc.ptrace(request, int(thread), None, None) != 0:
            raise OSError(ctypes.get_errno(), "ptrace")
    os.waitpid(int(thread), 0x40000000)  # __WALL
    try:
        yield
    finally:
        libc.ptrace(detach, int(thread), None, None)


def hanging_disk():
    """At everysec no more than a second is written that the disk does not take."""
    with Node(fsync="everysec") as node, node.client() as client, node.client() as reader:
        client.must("SET", "k", "before")
        time.sleep(1.5)
        sent, answered = [], []

        def write():
            for i in range(200):
                sent.append(time.monotonic())
                client.must("SET", "k", "value%d" % i)
                answered.append(time.monotonic())
                time.sleep(0.02)

        writer = threading.Thread(target=write)
        with stopped_thread(node.process.pid, "write_log"):
            began = time.monotonic()
            writer.start()
            time.sleep(3)
            require(reader.must("GET", "k").startswith(b"value"), "reads go on")
            # Both bounds are taken so that a delay of this test cannot break them.
            count = len(answered)
            taken_s = sent[count - 1] - answered[0]
            require(taken_s < 2, "writes were taken for %.1f s" % taken_s)
            require(sent[-1] - began > 0.5, "a write waited after %.1f s" % (sent[-1] - began))
        writer.join()
        same(reader.must("GET", "k"), b"value199")


def slow_disk():
    """At always one sync serves all who wait, and not every other one half of them."""
    clients, writes = 10, 20
    # The log waits a quarter of a sync for the others: here longer than a busy machine delays them.
    with slow_syncs(120), Node() as node:

        def count_syncs():
            with node.client() as looking:
                return int(resp_client.info(looking, "persistence")["storage_syncs"])

        def write(number):
            with node.client() as client:
                for i in range(writes):
                    client.must("SET", "k%d" % number, i)

        before = count_syncs()
        threads = [threading.Thread(target=write, args=(i,)) for i in range(clients)]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        syncs = count_syncs() - before
        require(writes <= syncs, "%d syncs for %d" % (syncs, writes))
        require(syncs < 1.5 * writes, "%d syncs for %d" % (syncs, writes))
