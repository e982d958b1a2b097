#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Files of Redis: loaded at the start, imported into a running node or ring, and written."""

import os
import shutil
import struct
import subprocess
import tempfile
import threading
import time
import unittest

import local_ring
import moved_data
from local_ring import DiskRing, Ring
from moved_data import (Dyno, Redis, RingNode, all_data, await_true, data_of_file, download, fill,
                        import_file, require_same)
from resp_client import Closed, encode
from server_process import status_kb
from tally import ALLOWANCE, PATIENCE

RING = ["--ring-scope=ring", "--ring-timeout=%d" % (2000 * ALLOWANCE)]
FORMAT = "--rdb-format", moved_data.portable_format()
# The ID of the module's type "ReJSON-RM", which Dyno lacks, and a value of one string.
MODULE_KEY = b"\x07\x03doc\x81\x45\xe2\x52\x38\xdf\x91\x30\x03\x05\x02{}\x00"


def rdb(*items, header=b"REDIS0009"):
    return header + b"".join(items) + b"\xff" + bytes(8)


def string_key(name, value):
    return b"\0" + bytes([len(name)]) + name + b"\x80" + struct.pack(">I", len(value)) + value


def read(path):
    with open(path, "rb") as file:
        return file.read()


class FileTest(unittest.TestCase):
    def setUp(self):
        self.folder = tempfile.mkdtemp(prefix="dyno-test-")
        self.addCleanup(shutil.rmtree, self.folder)
        self.dump = os.path.join(self.folder, "dump.rdb")

    def write(self, data, name="dump.rdb"):
        with open(os.path.join(self.folder, name), "wb") as file:
            file.write(data)
        return file.name

    def save_by_redis(self):
        with Redis(folder=self.folder) as redis:
            fill(redis)
            redis.must("SAVE")
            return all_data(redis)

    def append_by_redis(self):
        """Returns the path, and the data."""
        with Redis("--appendonly", "yes", "--appendfsync", "no", folder=self.folder) as redis:
            fill(redis)
            redis.must("BGREWRITEAOF")
            await_true("rewritten", lambda: redis.info()["aof_rewrite_in_progress"] == "0")
            with redis.client() as client:
                client.pipeline([["FLUSHDB"], ["MULTI"], ["SET", "kept", 1, "PX", 50],
                                 ["PERSIST", "kept"], ["EXEC"], ["SET", "gone", 1, "PX", 50]])
            fill(redis, 500, seed=2)
            await_true("it expires", lambda: redis.must("EXISTS", "gone") == 0)
            expected = all_data(redis)
            redis.stop()
        (name,) = (name for name in os.listdir(self.folder) if name.startswith("appendonly"))
        return os.path.join(self.folder, name), expected

    def refusal_to_start(self, *flags):
        node = Dyno(*flags, folder=self.folder)
        node.launch()
        self.addCleanup(node.log_file.close)
        self.addCleanup(node.kill)
        self.assertEqual(node.process.wait(PATIENCE), 1, node.log())
        return node.log()


class StartTest(FileTest):
    def test_a_node_loads_the_file_and_saves_it(self):
        expected = self.save_by_redis()
        self.write(rdb(), "other.rdb")
        os.mkdir(os.path.join(self.folder, "appendonlydir"))
        with Dyno(*FORMAT, folder=self.folder) as node:
            self.assertRegex(node.log(), "unused.*appendonlydir.*only with appendonly yes")
            require_same(all_data(node), expected)
            self.assertRegex(node.log(), "unused.*other.rdb")
            node.must("FLUSHDB")
            node.must("RPUSH", "later", 1, 2)
            node.must("SAVE")
            self.assertEqual(node.info()["rdb_changes_since_last_save"], "0")
            require_same(data_of_file(self.dump), all_data(node))

    def test_data_of_its_own_wins(self):
        expected = self.save_by_redis()
        flags = "--storage-mode=durable", "--dbfilename=dump.rdb", *FORMAT
        with Dyno(*flags, folder=self.folder) as node:
            require_same(all_data(node), expected)
            node.must("FLUSHALL")
            node.must("SET", "own", 1)
            self.assertEqual(node.stop(), 0)
            node.start()
            self.assertEqual(node.must("KEYS", "*"), [b"own"])
            self.assertRegex(node.log(), "unused.*dump.rdb.*data of its own")
            node.must("SAVE")
            self.assertTrue(os.path.isdir(node.path("snapshots/saved")))
            require_same(data_of_file(self.dump), all_data(node))

    def test_a_durable_node_prefers_the_append_only_files(self):
        _, expected = self.append_by_redis()
        self.write(rdb(string_key(b"stale", b"1")))
        with Dyno("--appendonly", "yes", folder=self.folder) as node:
            require_same(all_data(node), expected)

    def test_a_node_with_a_disk_loads_more_than_its_memory(self):
        strings = [string_key(b"k%d" % i, bytes(20_000)) for i in range(1500)]
        long_list = b"\x01\x01l\x7f\xff" + (b"\x42\x00" + bytes(512)) * 0x3fff
        self.write(rdb(*strings[:1000], long_list, *strings[1000:]))
        with Dyno("--storage-mode=spill", "--maxmemory=20mb", folder=self.folder) as node:
            self.assertEqual([node.must("DBSIZE"), node.must("LLEN", "l")], [1501, 0x3fff])

    def test_a_failed_load_never_becomes_the_nodes_own_data(self):
        self.write(rdb(string_key(b"first", b"1"), b"\x02\x03set\x02\x01a\x01a"))
        self.assertRegex(self.refusal_to_start("--storage-mode=durable"), "set.*Bad data format")
        self.write(rdb(string_key(b"second", b"2")))
        with Dyno("--storage-mode=durable", folder=self.folder) as node:
            self.assertEqual(node.must("KEYS", "*"), [b"second"])

    def test_a_bad_file_ends_the_start_and_stays(self):
        self.save_by_redis()
        sound = read(self.dump)
        large = [string_key(b"k%d" % i, bytes(100_000)) for i in range(100)]
        for data, flags, message in (
            (sound[: len(sound) // 2], [], r"at offset \d+.*truncated"),
            (sound[:-1] + bytes([sound[-1] ^ 1]), [], "checksum"),
            (rdb(b"\x63\x01x", header=b"REDIS0099"), [], "x.*type 99.*version 99"),
            (b"no database at all", [], "expected an RDB file"),
            (rdb(MODULE_KEY), [], "offset 9.*doc.*ReJSON-RM.*import.skip_unknown"),
            (rdb(b"\xfe\x10", string_key(b"k", b"v")), [], "database 16 is beyond"),
            (rdb(*large), ["--maxmemory=4mb"], r"k\d+.*maxmemory"),
        ):
            with self.subTest(message):
                self.write(data)
                self.assertRegex(self.refusal_to_start("--save=1 0", *flags), message)
                self.assertEqual(read(self.dump), data)
        self.write(rdb(MODULE_KEY, string_key(b"k", b"v")))
        with Dyno("--import-skip-unknown=yes", folder=self.folder) as node:
            self.assertEqual(node.must("KEYS", "*"), [b"k"])
            self.assertRegex(node.log(), "left out.*doc.*ReJSON-RM")


class AppendedTest(FileTest):
    def test_a_duplicate_of_an_idempotent_producer_adds_no_entry(self):
        # As Redis 8.8 writes them.
        lines = ["XADD s IDMP p i 99999999999999-1 f v", "XADD s IDMP p i * f v"]
        lines += ["XADD s IDMPAUTO p * f v", "XIDMPRECORD s q i 99999999999999-1"]
        path = self.write(b"".join(encode(line.split()) for line in lines), "commands.aof")
        with Dyno() as node:
            done = import_file(node, path)
            self.assertEqual(done.returncode, 0, done.stderr)
            for producer in "pq":
                node.must("XADD", "s", "IDMP", producer, "i", "*", "f", "v")
            self.assertEqual(node.must("XLEN", "s"), 1)
            saved = node.path("export.rdb")
            self.assertEqual(download(node, saved).returncode, 0)
            with Dyno() as other:
                self.assertEqual(import_file(other, saved).returncode, 0)
                self.assertEqual(other.must("XLEN", "s"), 1)


class SaveTest(FileTest):
    def test_rules_and_shutdown(self):
        with Dyno("--save=1 2", folder=self.folder) as node:
            node.must("MSET", "a", 1, "b", 2)
            await_true("a rule is met", lambda: node.info()["rdb_saves"] == "1")
            self.assertEqual(len(data_of_file(self.dump)), 2)
            node.must("CONFIG", "SET", "save", "5000 1")
            for words, count in (["SHUTDOWN", "NOSAVE"], 2), (["SHUTDOWN"], 3):
                node.must("SET", words[-1], 1)
                self.assertRaises(Closed, node.call, *words)
                self.assertEqual(node.process.wait(PATIENCE), 0)
                self.assertEqual(node.start().must("DBSIZE"), count)

    def test_a_file_that_was_not_loaded_is_kept(self):
        of_redis = rdb(string_key(b"precious", b"1"))
        with Dyno("--storage-mode=durable", "--save=5000 1", folder=self.folder) as node:
            self.write(of_redis)
            for _ in range(2):
                self.assertEqual(node.stop(), 0)
                node.start()
        names = sorted(name for name in os.listdir(self.folder) if name.startswith("dump"))
        self.assertEqual(names, ["dump.rdb", "dump.rdb.unused"])
        self.assertEqual(read(self.dump + ".unused"), of_redis)

    def test_every_acknowledged_write_is_in_the_last_file(self):
        def count_up():
            with node.client() as client, self.assertRaises((Closed, OSError)):
                while True:
                    counts.append(client.must("INCR", "n"))

        with Dyno("--save=5000 1", folder=self.folder) as node:
            fill(node)
            counts, writer = [], threading.Thread(target=count_up)
            writer.start()
            await_true("it writes", lambda: counts)
            self.assertEqual(node.stop(), 0)
            writer.join()
            self.assertEqual(int(node.start().must("GET", "n")), counts[-1])

    def test_a_node_that_cannot_save_says_so_and_stays(self):
        flags = "--enable-protected-configs=yes", "--stop-writes-on-bgsave-error=no"
        with Dyno("--save=5000 1", *flags, folder=self.folder) as node:
            notes = self.write(b"not ours", "notes")
            node.must("CONFIG", "SET", "dbfilename", "notes")
            self.assertRegex(node.call("SAVE"), b"notes exists, and is no RDB file")
            self.assertEqual(node.info()["rdb_last_bgsave_status"], "err")
            self.assertRegex(node.call("SHUTDOWN"), b"Errors trying to SHUTDOWN")
            node.process.terminate()
            await_true(node.log, lambda: "staying" in node.log())
            node.must("SET", "k", 1)
            self.assertEqual(read(notes), b"not ours")

    def test_the_version_is_the_lowest_that_holds_the_data(self):
        def header(rdb_format):
            node.must("CONFIG", "SET", "rdb-format", rdb_format)
            self.assertEqual(download(node, self.dump).returncode, 0)
            return read(self.dump)[:9]

        with Dyno() as node, Dyno() as copy:
            node.must("SET", "s", 1, "EX", 5000)
            self.assertEqual(header("auto"), b"REDIS0009")
            node.must("XADD", "x", "*", "a", 1)
            self.assertEqual(header("auto"), b"REDIS0010")
            node.must("HSETEX", "h", "EX", 5000, "FIELDS", 1, "f", 1)
            for rdb_format, expected in ("auto", b"REDIS0012"), ("valkey9", b"VALKEY080"):
                self.assertEqual(header(rdb_format), expected)
                copy.must("FLUSHALL")
                self.assertEqual(import_file(copy, self.dump).returncode, 0)
                require_same(all_data(copy), all_data(node))
            self.assertEqual(header("redis7"), b"REDIS0010")
            self.assertEqual(header("redis6"), b"REDIS0009")
            self.assertIn("leaves out the TTLs of fields", node.log())
            node.must("HPERSIST", "h", "FIELDS", 1, "f")
            require_same(data_of_file(self.dump), all_data(node))

    def test_a_ring_saves_all_its_data_or_nothing(self):
        self.write(rdb(string_key(b"k", b"v")))
        with DiskRing(3, 2, options=RING + ["--dbfilename=ring.rdb", *FORMAT]) as ring:
            node = RingNode(ring.nodes[0])
            with node.client() as client:
                client.pipeline([["SET", "k%d" % i, i] for i in range(3000)])
            ring.await_settled()
            ring.kill(ring.nodes[1])
            ring.await_nodes_up(ring.nodes[0], 5)
            self.assertEqual(node.must("BGSAVE"), b"Background saving started")
            await_true("saved", lambda: node.info()["rdb_bgsave_in_progress"] == "0")
            path = os.path.join(ring.path(ring.nodes[0]), "ring.rdb")
            with Redis("--dbfilename", "ring.rdb", folder=os.path.dirname(path)) as redis:
                self.assertEqual(redis.must("DBSIZE"), 3000)
            saved = read(path)
            ring.kill(ring.nodes[3])
            ring.kill(ring.nodes[5])
            ring.await_nodes_up(ring.nodes[0], 3)
            self.assertRegex(node.call("SAVE"), b"^ERR .*CLUSTERDOWN")
            self.assertEqual(read(path), saved)
            self.assertNotEqual(download(node, self.dump).returncode, 0)

    def test_a_file_of_functions_has_no_keys(self):
        with Dyno() as node:
            node.must("SET", "key", "v")
            node.must("FUNCTION", "LOAD", moved_data.LIBRARY % ("library", "seven", 7))
            words = [moved_data.tool("redis-cli"), "-p", str(node.port), "--functions-rdb"]
            subprocess.run(words + [self.dump], capture_output=True, timeout=PATIENCE, check=True)
        with Redis(folder=self.folder) as redis:
            self.assertEqual(redis.must("FCALL", "seven", 0), 7)
            self.assertEqual(redis.must("DBSIZE"), 0)

    def test_redis_cannot_take_a_snapshot_for_a_live_copy(self):
        with Dyno() as node, node.client() as client:
            client.must("REPLCONF", "listening-port", 1)
            self.assertRegex(client.call("SYNC"), b"must use PSYNC")


class ImportTest(FileTest):
    def test_append_only_files_go_into_a_ring_beside_its_keys(self):
        path, expected = self.append_by_redis()
        with Ring(1, 2, options=RING) as ring:
            node = RingNode(ring.nodes[0])
            node.must("SET", "own", 1)
            done = import_file(node, path)
            self.assertEqual(done.returncode, 0, done.stderr)
            self.assertRegex(done.stderr, r"importing \[#+\] 100%")
            self.assertEqual(node.must("DEL", "own"), 1)
            require_same(all_data(node), expected)

    def test_a_key_whose_time_has_passed_since_the_file_was_written_is_gone(self):
        at_ms = int(time.time() * 1000) - 1000
        path = self.write(encode(["SET", "a", 1, "PXAT", at_ms]) + encode(["INCR", "a"])
                          + encode(["SET", "b", 1]), "log.aof")
        with Dyno() as node:
            self.assertEqual(import_file(node, path).stdout, "imported 0 keys and 3 commands\n")
            self.assertEqual(node.must("KEYS", "*"), [b"b"])

    def test_a_bad_file_changes_nothing(self):
        first, command = string_key(b"k", b"v"), encode(["SET", "k", "v"])
        with Dyno("--requirepass=secret", password="secret") as node:
            for data, message in (
                (rdb(first, string_key(b"cut", bytes(50)))[:-20], 'offset 28, in key "cut"'),
                (rdb(first, MODULE_KEY), '"doc".*ReJSON-RM.*--skip-unknown'),
                (rdb(first, b"\x63\x01x"), '"x".*type 99'),
                (command + command[:-3], "offset 27: .*truncated"),
                (command + encode(["MULTI"]) + command, "offset 27: .*truncated"),
                (command + b"junk", "offset 27: expected a command"),
                (b"", "empty"),
            ):
                with self.subTest(message):
                    done = import_file(node, self.write(data), "-a", "secret")
                    self.assertRegex(done.stderr, message + ".*\nNothing was imported")
                    self.assertEqual((done.returncode, node.must("DBSIZE")), (1, 0))
            path = self.write(rdb(first, MODULE_KEY))
            self.assertIn("NOAUTH", import_file(node, path, "--skip-unknown").stderr)
            done = import_file(node, path, "--skip-unknown", "-a", "secret")
            self.assertEqual(done.stdout, "imported 1 keys; left out 1\n")
            self.assertIn('left out: key "doc"', done.stderr)

    def test_an_export_does_not_hold_the_file_in_memory(self):
        self.write(rdb(*(string_key(b"k%d" % i, bytes(100_000)) for i in range(1000))))
        with Dyno(folder=self.folder) as node:
            with open("/proc/%d/clear_refs" % node.process.pid, "w", encoding="ascii") as file:
                file.write("5")
            before = status_kb(node.process, "VmHWM:")
            self.assertEqual(download(node, node.path("copy")).returncode, 0)
            self.assertGreater(os.path.getsize(node.path("copy")), 100_000_000)
            self.assertLess(status_kb(node.process, "VmHWM:") - before, 50_000)


if __name__ == "__main__":
    local_ring.main()
