#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A server keeps its data unless it is told not to: through crashes, changes of its mode, and the
procedures of Redis."""

import contextlib
import glob
import os
import pathlib
import resource
import select
import shutil
import threading

import local_ring
from drop_in import Folder
from moved_data import Dyno, PlainDyno, Redis, all_data, await_true, data_of_file
from rdb_files import FileTest, rdb, read, string_key
from resp_client import Client, Closed, Error, encode
from server_process import free_port
from slow_disk import slow_syncs
from tally import heavy

CACHE = "--save", "", "--appendonly", "no"


def keys_of(node):
    return sorted(node.must("KEYS", "*"))


def restart(node, *flags):
    assert node.stop() == 0, node.log()
    node.flags = list(flags)
    return node.start()


class KeepTest(FileTest):
    def refusal(self, *flags, folder=None, under=(), code=1):
        node = PlainDyno(*flags, folder=folder or self.folder)
        words = node.words()
        node.words = lambda: [*under, *words]
        node.launch()
        self.addCleanup(node.log_file.close)
        self.addCleanup(node.kill)

        def has_ended():
            self.assertNotIn("ready to accept", node.log())
            return node.process.poll() is not None

        await_true("it ends", has_ended)
        self.assertEqual(node.process.returncode, code, node.log())
        return node.log()


class DefaultTest(KeepTest):
    def test_no_crash_loses_an_acknowledged_write(self):
        def count_up():
            with node.client() as client, self.assertRaises((Closed, OSError)):
                while True:
                    counts.append(client.must("INCR", "n"))

        with PlainDyno() as node:
            for _ in range(3):
                counts, writer = [], threading.Thread(target=count_up)
                writer.start()
                await_true("it writes", lambda: len(counts) > 200)
                node.kill()
                writer.join()
                self.assertIn(int(node.start().must("GET", "n") or 0) - counts[-1], (0, 1))

    def test_nor_does_a_shutdown_on_a_full_disk(self):
        with PlainDyno() as node, node.client() as client:
            client.must("SET", "first", os.urandom(100_000))
            resource.prlimit(node.process.pid, resource.RLIMIT_FSIZE, (50_000, 50_000))
            client.send("SET", "second", 1)
            await_true("it fails", lambda: node.info()["storage_failing_since"] != "0")
            self.assertEqual(node.stop(), 3)
            # It is refused if the periodic sync has met the full disk first.
            with contextlib.suppress(Closed, OSError):
                self.assertRegex(client.read(), b"^MISCONF")
            self.assertEqual(keys_of(node.start()), [b"first"])

    def test_no_reader_sees_what_a_crash_would_take_back(self):
        reads = [[("GET", "n")], [("MGET", "m", "n")], [("SETNX", "n", 5)], [("KEYS", "*")]]
        reads.append([("MULTI",), ("GET", "n"), ("EXEC",)])
        reads.append([("EVAL", "return redis.call('GET', 'n')", 0)])
        with slow_syncs(1) as stall, PlainDyno("--storage-fsync=always") as node:
            node.must("SET", "other", 1)
            with contextlib.ExitStack() as stack:
                writer, *readers = [stack.enter_context(node.client()) for _ in range(7)]
                pathlib.Path(stall).touch()
                writer.send("INCR", "n")
                await_true("it has run", lambda: b"cmdstat_incr" in node.must("INFO", "all"))
                for reader, commands in zip(readers, reads):
                    reader.send_raw(b"".join(map(encode, commands)))
                self.assertEqual(node.must("GET", "other"), b"1")
                self.assertEqual(select.select([each.sock for each in readers], [], [], 0.3)[0], [])
                os.remove(stall)
                self.assertEqual((writer.read(), readers[0].read()), (1, b"1"))

    def test_a_script_that_outlasts_a_shutdown_stores_nothing(self):
        script = "redis.call('SET', KEYS[1], 1) redis.call('PUBLISH', 'begun', 1) while true do end"
        with PlainDyno() as node, node.client() as client, node.client() as listener:
            client.must("SET", "before", 1)
            listener.must("SUBSCRIBE", "begun")
            client.send("EVAL", script, 1, "half")
            listener.read()
            self.assertEqual(node.stop(), 0)
            self.assertEqual(keys_of(node.start()), [b"before"])

    def test_a_directory_that_cannot_be_had_stops_the_start_with_both_remedies(self):
        remedies = ".*--dir DIRECTORY.*--storage-mode off"
        with PlainDyno(folder=self.folder) as node:
            node.must("SET", "k", 1)
            self.assertRegex(self.refusal(), "another process has it" + remedies)
            for flags in ["--storage-mode=off"], CACHE:
                with PlainDyno(*flags, folder=self.folder) as cache:
                    self.assertEqual((keys_of(cache), cache.info()["aof_enabled"]), ([], "0"))
        closed = os.path.join(self.folder, "closed")
        os.mkdir(closed, 0o555)
        under = ["setpriv", "--bounding-set=-dac_override"] if os.geteuid() == 0 else []
        self.assertRegex(self.refusal(folder=closed, under=under), "cannot be written" + remedies)

    def test_swapped_databases_stay_swapped(self):
        with PlainDyno() as node:
            with node.client() as client:
                for db in range(3):
                    client.pipeline([["SELECT", db], ["SET", "from", db], ["SET", db, 1]])
                client.pipeline([["SWAPDB", 0, 1], ["SWAPDB", 1, 2], ["SELECT", 1], ["FLUSHDB"]])
                client.must("SET", "later", 1)
            expected = all_data(node, range(3))
            self.assertEqual(set(expected), {(0, b"from"), (0, b"1"), (1, b"later"), (2, b"from"),
                                             (2, b"0")})
            node.kill()
            self.assertEqual(all_data(node.start(), range(3)), expected)

    def test_a_cache_leaves_nothing(self):
        for flags in ["--storage-mode=off"], CACHE:
            with PlainDyno(*flags, folder=self.folder) as node:
                node.must("SET", "k", 1)
                self.assertEqual(keys_of(restart(node, *flags)), [])
            self.assertEqual(os.listdir(self.folder), [])


class ModeTest(KeepTest):
    def test_no_mode_hides_the_data(self):
        modes = [[], ["--appendonly", "no"], ["--appendonly", "yes"], ["--save", "900 1"], []]
        with PlainDyno("--storage-mode=durable", folder=self.folder) as node:
            for count, flags in enumerate(modes):
                node.must("SAVE")
                self.assertEqual(node.must("INCR", "n"), count + 1)
                restart(node, *flags)
            self.assertEqual(node.stop(), 0)
            for flags in ["--storage-mode=off"], ["--storage-mode=spill"], CACHE:
                self.assertRegex(self.refusal(*flags), "a cache would hide.*--appendonly yes")
            self.assertEqual(node.start().must("GET", "n"), b"5")

    def count_in_default_directory(self, *starts, saves=False):
        def serves():
            with Client(port) as client:
                return client.call("PING") == b"PONG"

        port = free_port()
        with Folder(local_ring.SERVER[0]) as folder:
            for count, flags in enumerate(starts):
                process = folder.launch("--port", port, "--admin-listen=", *flags)
                folder.await_process(process, serves)
                with Client(port) as client:
                    self.assertEqual(client.must("INCR", "n"), count + 1)
                    if saves:
                        client.must("SAVE")
                folder.stop(process)

    def test_the_flags_of_redis_do_not_lead_to_another_directory(self):
        self.count_in_default_directory([], ["--appendonly", "yes"])
        self.count_in_default_directory(["--appendonly", "yes"], [])

    def test_nor_away_from_the_rdb_file_of_a_cache(self):
        for later in CACHE, ["--appendonly", "no"]:
            first = ["--storage-mode=off", "--dbfilename=dump.rdb"]
            self.count_in_default_directory(first, later, later, saves=True)

    def test_a_node_from_a_redis_conf_keeps_its_data_as_a_ring(self):
        conf = self.write(b"appendonly no\nsave 900 1\n", "redis.conf")
        with PlainDyno("--config", conf, folder=self.folder) as node:
            node.must("SET", "before", 1)
            node.must("RING", "CREATE", "127.0.0.1:%d" % free_port())
            node.must("SET", "after", 1)
            self.assertEqual(keys_of(restart(node, *node.flags)), [b"after", b"before"])
        with Dyno("--save=900 1") as cache:
            reply = cache.call("RING", "CREATE", "127.0.0.1:%d" % free_port())
            self.assertRegex(reply, b"^ERR .*storage.mode = durable")

    def test_a_member_that_becomes_durable_stays_a_member(self):
        with Dyno() as node:
            node.must("RING", "CREATE", "127.0.0.1:%d" % free_port())
            self.assertEqual(restart(node, "--storage-mode=durable").info().get("ring_epoch"), "1")

    @heavy
    def test_a_collection_stays_small_enough_for_a_restart(self):
        with PlainDyno("--storage-mode=durable") as node:
            with node.client() as client:
                for length in range(200):
                    reply = client.call("RPUSH", "long", bytes(16 << 20))
                    if isinstance(reply, Error):
                        break
                self.assertRegex(str(reply), "OOM .*cannot grow beyond 2 GiB")
                client.must("RPUSH", "short", 1)
                self.assertGreater(client.must("MEMORY", "USAGE", "long", "SAMPLES", 0), 2e9)
            self.assertEqual(restart(node, *node.flags).must("LLEN", "long"), length)


class ProcedureTest(KeepTest):
    def test_save_renews_the_rdb_file(self):
        for flags in ["--appendonly", "yes"], ["--storage-mode=durable"]:
            with PlainDyno(*flags, folder=self.folder) as node:
                node.must("SET", flags[0], 1)
                node.must("SAVE")
                self.assertIn((0, flags[0].encode()), data_of_file(self.dump))

    def test_the_usual_restore(self):
        for without_log in ["--appendonly", "no"], CACHE:
            with PlainDyno("--appendonly", "yes", "--dbfilename=dump.rdb") as node:
                node.must("SET", "saved", 1)
                node.must("SAVE")
                shutil.copy(node.path("dump.rdb"), self.dump)
                node.must("RENAME", "saved", "mistake")
                self.assertEqual(node.stop(), 0)
                shutil.copy(self.dump, node.path("dump.rdb"))
                node.flags = list(without_log)
                self.assertEqual(keys_of(node.start()), [b"saved"])
                node.must("CONFIG", "SET", "appendonly", "yes")
                node.must("SET", "later", 1)
                for flags in ["--appendonly", "yes"], ["--appendonly", "no"]:
                    self.assertEqual(keys_of(restart(node, *flags)), [b"later", b"saved"])
                with PlainDyno(folder=glob.glob(node.path("before-restore-*"))[0]) as former:
                    self.assertEqual(keys_of(former), [b"mistake"])

    def test_a_file_that_was_moved_away_and_back_is_restored(self):
        with PlainDyno() as node:
            node.must("SET", "saved", 1)
            node.must("SAVE")
            os.rename(node.path("dump.rdb"), node.path("aside"))
            node.must("FLUSHALL")
            self.assertEqual(node.stop(), 0)
            os.replace(node.path("aside"), node.path("dump.rdb"))
            self.assertEqual(keys_of(node.start()), [b"saved"])

    def test_nothing_else_is_taken_for_a_restore(self):
        with PlainDyno(folder=self.folder) as node:
            node.must("SAVE")
            node.must("SET", "k", 1)
            node.kill()
            with PlainDyno() as copy:
                copy.kill()
                shutil.rmtree(copy.path("db"))
                shutil.copytree(
                    self.folder, copy.folder, copy_function=shutil.copy, dirs_exist_ok=True
                )
                os.utime(copy.path("dump.rdb"))
                self.assertEqual(keys_of(copy.start()), [b"k"])
            node.start()
            self.write(rdb(string_key(b"while it runs", b"1")))
            await_true("a later write", lambda: node.must("INCR", "k") > 300)
            self.assertEqual(keys_of(restart(node)), [b"k"])
            self.assertEqual(node.stop(), 0)
            self.write(rdb(string_key(b"first", b"1"), b"\x02\x03set\x02\x01a\x01a"))
            self.assertIn("Bad data format", self.refusal())
            os.remove(self.dump)
            self.assertEqual(keys_of(node.start()), [b"k"])

    def test_a_rewritten_file_does_not_turn_the_node_into_a_cache(self):
        conf = self.write(b"appendonly no\nsave 900 1\n", "redis.conf")
        with PlainDyno("--config", conf, folder=self.folder) as node:
            node.must("SET", "k", 1)
            node.must("CONFIG", "SET", "save", "")
            node.must("CONFIG", "REWRITE")
            self.assertEqual(keys_of(restart(node, *node.flags)), [b"k"])

    def test_a_failed_background_save_stops_writes(self):
        for kind in Redis, PlainDyno, Dyno:
            with self.subTest(kind.__name__), kind("--save", "900 1") as node:
                os.makedirs(node.path("dump.rdb/in the way"))
                node.must("BGSAVE")
                await_true("it fails", lambda: node.info()["rdb_last_bgsave_status"] == "err")
                self.assertRegex(node.call("SET", "k", 1), b"^MISCONF .*stop-writes-on-bgsave")
                self.assertIsNone(node.must("GET", "k"))
                for value, reply in ("no", b"^OK"), ("yes", b"^MISCONF"):
                    node.must("CONFIG", "SET", "stop-writes-on-bgsave-error", value)
                    self.assertRegex(node.call("SET", "k", 1), reply)
                await_true("it rests", lambda: node.info()["rdb_bgsave_in_progress"] == "0")
                shutil.rmtree(node.path("dump.rdb"))
                node.must("SAVE")
                node.must("SET", "k", 2)

    def test_a_torn_append_only_file_is_loaded(self):
        whole, torn = encode(["SET", "whole", 1]), encode(["SET", "torn", 1])
        for tail in torn[:-3], encode(["MULTI"]) + torn:
            self.write(whole + tail, "appendonly.aof")
            with PlainDyno("--appendonly", "yes", folder=self.folder) as node:
                self.assertEqual(keys_of(node), [b"whole"])
                self.assertIn('bytes="%d"' % len(tail), node.log())
            shutil.rmtree(node.path("db"))
        self.write(whole + b"junk" + whole, "appendonly.aof")
        self.assertIn("expected a command", self.refusal("--appendonly", "yes"))

    def test_no_default_chooses_between_the_two_files_of_redis(self):
        self.write(rdb(string_key(b"saved", b"1")))
        self.write(encode(["SET", "logged", 1]), "appendonly.aof")
        self.assertRegex(self.refusal(code=2), "--appendonly yes.*--appendonly no")
        for value, key in ("no", b"saved"), ("yes", b"logged"):
            with PlainDyno("--appendonly", value, folder=self.folder) as node:
                self.assertEqual(keys_of(node), [key])
                self.assertEqual(keys_of(restart(node)), [key])
            shutil.rmtree(node.path("db"))

    def test_an_append_only_file_may_begin_with_a_copy_of_an_rdb_file(self):
        expected = self.save_by_redis()
        self.write(read(self.dump) + encode(["SET", "tail", 1]), "appendonly.aof")
        with PlainDyno("--appendonly", "yes", folder=self.folder) as node:
            self.assertEqual(set(keys_of(node)), {k for db, k in expected if db == 0} | {b"tail"})


if __name__ == "__main__":
    local_ring.main()
