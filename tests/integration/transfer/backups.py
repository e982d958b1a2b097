#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""RDB files of one instant, and the backups of backup.path with their restores."""

import calendar
import glob
import itertools
import os
import re
import shutil
import signal
import tempfile
import threading
import time
import unittest

import changing_ring
import local_ring
import moved_data
from followed_data import (RING, OnSmallDisk, Transfers, add_ballast, await_backup, must_restore,
                           open_accounts, recorders, require_one_instant, restorable, restore,
                           run_program)
from local_ring import DiskRing, Ring
from moved_data import (LIBRARY, Dyno, Redis, RingNode, WritingLoad, all_data, await_true, download,
                        fill, require_same)
from tally import heavy


def flip_byte(path, offset):
    with open(path, "r+b") as file:
        file.seek(offset)
        byte = file.read(1)
        file.seek(offset)
        file.write(bytes([byte[0] ^ 1]))


class FolderTest(unittest.TestCase):
    def setUp(self):
        self.folder = tempfile.mkdtemp(prefix="dyno-test-")
        self.addCleanup(shutil.rmtree, self.folder)
        self.backups = os.path.join(self.folder, "backups")
        os.mkdir(self.backups)
        self.setting = "--backup-path=" + self.backups

    def chains(self):
        return sorted(map(os.path.dirname, glob.glob(self.backups + "/*/index")))

    def full_backups(self):
        return [chain for chain in self.chains() if glob.glob(chain + "/*.rdb")]

    def require_restored(self, second, expected):
        with Dyno() as target:
            must_restore(self.backups, second, target)
            require_same(all_data(target), expected)

    def listing(self):
        done = run_program("--list-backups", self.backups)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def seconds(self):
        found = set()
        for span in re.findall(r"(?m)^(\S+) to (\S+)", self.listing()):
            first, last = (calendar.timegm(time.strptime(t, "%Y-%m-%dT%H:%M:%SZ")) for t in span)
            found.update(range(first, last + 1))
        return sorted(found)

    def require_file_of_one_instant(self, server=None):
        if server:
            done = download(server, os.path.join(self.folder, "dump.rdb"))
            self.assertEqual(done.returncode, 0, done.stderr)
        with Redis(folder=self.folder) as redis:
            require_one_instant(redis)
        os.remove(os.path.join(self.folder, "dump.rdb"))


class InstantTest(FolderTest):
    def test_a_file_seldom_changes_the_database(self):
        """Each change costs an import a round trip."""
        path = self.folder + "/dump.rdb"
        with Dyno() as node, Dyno() as target, node.client() as client:
            client.pipeline([words for n in range(6000)
                             for words in (["SELECT", n % 2], ["SET", n, n])])
            self.assertEqual(download(node, path).returncode, 0)
            self.assertEqual(moved_data.import_file(target, path).returncode, 0)
            self.assertEqual(target.must("DBSIZE"), 3000)
            calls = re.search(rb"cmdstat_select:calls=(\d+)", target.must("INFO", "commandstats"))
            self.assertLess(int(calls[1]), 600)

    def test_a_single_node(self):
        with Dyno("--dbfilename=dump.rdb", folder=self.folder) as node:
            open_accounts(node, ballast=20000)
            with Transfers(node.port, node.port):
                self.require_file_of_one_instant(node)
                node.must("BGSAVE")
                await_true(node.info, lambda: node.info()["rdb_bgsave_in_progress"] == "0")
                self.require_file_of_one_instant()

    def check_ring(self, ring, times=2, scripts=False):
        nodes = [RingNode(node) for node in ring.nodes]
        open_accounts(nodes[0])
        with Transfers(*(node.port for node in nodes[:3]), scripts=scripts):
            for number in range(times):
                self.require_file_of_one_instant(nodes[-1 - number % len(nodes)])

    def test_transfers_across_the_leaders_of_a_ring(self):
        with Ring(nodes=2, base=RING) as ring:
            self.check_ring(ring, scripts=True)

    @heavy
    def test_rings_without_logs(self):
        for racks in 1, 2:
            with self.subTest(racks=racks), Ring(racks=racks, nodes=3, base=RING) as ring:
                self.check_ring(ring, times=6)

    @heavy
    def test_values_on_disk_and_in_one_slot(self):
        for mode in "durable", "spill":
            with self.subTest(mode), Dyno("--storage-mode=" + mode, "--maxmemory=24mb") as node:
                open_accounts(node)
                with node.client() as client:
                    value = os.urandom(4000)
                    client.pipeline([["SET", "{one}%d" % n, value] for n in range(12000)])
                    client.pipeline([["RPUSH", "long", os.urandom(1000)] for _ in range(4000)])
                await_true(node.info, lambda: int(node.info()["storage_cold_keys"]) > 1000)
                with Transfers(node.port):
                    self.assertEqual(download(node, self.folder + "/dump.rdb").returncode, 0)
                with Redis(folder=self.folder) as redis:
                    require_one_instant(redis)
                    self.assertEqual(redis.must("DBSIZE"), node.must("DBSIZE"))
                    self.assertEqual(redis.must("LLEN", "long"), 4000)


class ChainTest(FolderTest):
    def test_a_node_is_restored_as_it_was(self):
        with Dyno(self.setting) as node, Dyno() as target:
            fill(node)
            first = await_backup(node)
            at_first = all_data(node)
            fill(node, seed=5)
            node.must("FUNCTION", "LOAD", LIBRARY % ("later", "later", 1))
            node.must("ACL", "SETUSER", "ann", "on", ">secret", "~a*", "+get", "(~b* +set)")
            for line in ('JSON.SET doc $ {"a":[1]}', "JSON.ARRAPPEND doc $.a 2", "BF.ADD seen x",
                         "BF.MADD seen y z", "FT.CREATE named PREFIX 1 u: SCHEMA name TEXT"):
                node.must(*line.split())
            await_backup(node)
            await_true("the index is noted", lambda: glob.glob(self.backups + "/*/indexes.*.resp"))
            second = await_backup(node)
            node.must("FLUSHALL")
            await_backup(node)
            self.assertRegex(self.listing(), r"Z to .*\n  \S+Z FLUSHALL\n")

            must_restore(self.backups, first, target)
            require_same(all_data(target), at_first)
            self.assertIn("has keys", restore(self.backups, second, target).stderr)
            target.must("FLUSHALL")
            must_restore(self.backups, "before-flush", target, "--users")
            self.assertEqual(target.must("ACL", "LIST"), node.must("ACL", "LIST"))
            self.assertEqual(target.must("JSON.GET", "doc"), b'{"a":[1,2]}')
            self.assertEqual(target.must("BF.MEXISTS", "seen", "x", "z", "w"), [1, 1, 0])
            self.assertEqual(target.must("FT._LIST"), [b"named"])
            self.assertEqual(target.must("FCALL", "later", 0), 1)

            node.must("MSET", "doc", "wrong", "other", "stays")
            must_restore(self.backups, second, node, "--match", "do*")
            self.assertEqual(sorted(node.must("KEYS", "*")), [b"doc", b"other"])
            self.assertEqual(node.must("JSON.GET", "doc"), b'{"a":[1,2]}')

    def test_the_second_of_a_crash_gives_its_last_instant(self):
        with Dyno(self.setting) as node, Dyno() as target:
            node.must("SET", "k", 1)
            await_backup(node)

            def has_stopped_in_a_second():
                node.process.send_signal(signal.SIGCONT)
                time.sleep(0.1)
                node.process.send_signal(signal.SIGSTOP)
                await_true("it stops", lambda: local_ring.is_stopped(node.process.pid))
                with open(self.chains()[-1] + "/index", encoding="ascii") as index:
                    ended_ms = int(re.findall(r"second (\d+)", index.read())[-1])
                return self.seconds()[-1] == ended_ms // 1000

            await_true(self.listing, has_stopped_in_a_second)
            node.kill()
            done = restore(self.backups, self.seconds()[-1], target)
            self.assertRegex(done.stdout, r"1 keys as of \S+\.\d{3}Z, the last instant")

    def test_what_changes_just_after_a_second_is_not_in_it(self):
        with Dyno(self.setting) as node:
            self.check_changes_after_a_second(node)

    @heavy
    def test_the_same_with_several_leaders(self):
        with Ring(nodes=2, base=RING, options=[self.setting]) as ring:
            self.check_changes_after_a_second(RingNode(ring.nodes[0]))

    def check_changes_after_a_second(self, node):
        with Dyno() as target, node.client() as client:
            client.must("FUNCTION", "LOAD", LIBRARY % ("lib", "answer", 42))
            client.must("FT.CREATE", "named", "SCHEMA", "name", "TEXT")
            client.must("ACL", "SETUSER", "ann")
            await_true("the index is noted", lambda: glob.glob(self.backups + "/*/indexes.*.resp"))
            await_backup(node)
            # Until the last round of a second is fetched, the next has begun.
            second = int(client.must("TIME")[0])
            while int(client.must("TIME")[0]) == second:
                pass
            client.pipeline([["FUNCTION", "FLUSH"], ["FT.DROPINDEX", "named"],
                             ["ACL", "DELUSER", "ann"]])
            await_backup(node)
            must_restore(self.backups, second, target, "--users")
            self.assertEqual(target.must("FCALL", "answer", 0), 42)
            self.assertEqual(target.must("FT._LIST"), [b"named"])
            self.assertIn(b"ann", target.must("ACL", "USERS"))

    @heavy
    def test_a_flush_while_the_first_file_is_written(self):
        with Ring(nodes=2, base=RING) as ring, Dyno() as target:
            node = RingNode(ring.nodes[0])
            add_ballast(node, 60000)
            node.must("FT.CREATE", "named", "SCHEMA", "name", "TEXT")
            ring.options.append(self.setting)
            ring.kill(ring.nodes[-1])
            ring.start(ring.nodes[-1])
            while not any(map(os.path.getsize, glob.glob(self.backups + "/*/*.rdb"))):
                time.sleep(0.001)
            time.sleep(0.1)
            node.must("FLUSHALL")
            await_true("it is listed",
                       lambda: "FLUSHALL" in run_program("--list-backups", self.backups).stdout)
            must_restore(self.backups, "before-flush", target)
            self.assertEqual(target.must("DBSIZE"), 60000)
            self.assertEqual(target.must("FT._LIST"), [b"named"])

    @heavy
    def test_a_full_disk_harms_nothing(self):
        if not OnSmallDisk.is_possible(self.backups):
            self.skipTest("no mounts of one's own")
        with OnSmallDisk(self.backups, self.setting) as node:
            self.backups = "/proc/%d/root%s" % (node.process.pid, self.backups)
            with open(self.backups + "/other", "wb") as file:
                file.write(bytes(3 << 20))
            node.must("SET", "k", 1)
            before, at_first = await_backup(node), all_data(node)
            add_ballast(node, 2500)
            await_true(node.info, lambda: "No space" in node.info().get("backup_error", ""))
            node.must("SET", "k", 2)
            self.require_restored(before, at_first)
            os.remove(self.backups + "/other")
            self.require_restored(await_backup(node), all_data(node))
            await_true(node.info, lambda: node.info()["backup_is_failing"] == "0")
            self.require_restored(before, at_first)

    def test_damage_and_other_times_are_refused(self):
        with Dyno(self.setting) as node, Dyno() as target:
            await_backup(node)
            fill(node, 200)
            second = await_backup(node)
            self.assertEqual(node.stop(), 0)
            covered = self.listing().split()[0]
            for when, error in ((second + 60, "is not covered"), ("2020-01-01T00:00:00Z", "is not"),
                                ("2020-02-30T00:00:00Z", "expected a time"),
                                ("before-flush", "no flush")):
                done = restore(self.backups, when, target)
                self.assertEqual(done.returncode, 1)
                self.assertRegex(done.stderr, "%s.*\nNothing was restored.*\n%s" % (error, covered))
            (chain,) = self.chains()
            for name in "*.rdb", "*.incr.aof", "index", "users.*":
                (path,) = glob.glob(os.path.join(chain, name))
                flip_byte(path, 30)
                self.assertRegex(restore(self.backups, second, target).stderr,
                                 "(?s)(?=.*%s)(?=.*Nothing was restored)" % re.escape(path))
                flip_byte(path, 30)
            self.assertEqual(target.must("DBSIZE"), 0)
            must_restore(self.backups, "latest", target)
            self.assertGreater(target.must("DBSIZE"), 0)

    @heavy
    def test_a_missing_directory_harms_nothing(self):
        with Dyno(self.setting) as node:
            node.must("SET", "k", 1)
            before = await_backup(node)
            os.rename(self.backups, self.backups + ".away")
            await_true(node.info, lambda: node.info()["backup_is_failing"] == "1")
            self.assertIn(self.backups, node.info()["backup_error"])
            node.must("SET", "k", 2)
            os.rename(self.backups + ".away", self.backups)
            await_true(node.info, lambda: restorable(node) > before + 1)
            await_backup(node)
            await_true(node.info, lambda: node.info()["backup_is_failing"] == "0")
            for second, value in (before, b"1"), (restorable(node), b"2"):
                with Dyno() as target:
                    must_restore(self.backups, second, target)
                    self.assertEqual(target.must("GET", "k"), value)

    @heavy
    def test_chains_follow_each_other_and_expire(self):
        with Dyno(self.setting, "--backup-interval=2", "--backup-keep=5") as node:
            with WritingLoad(node):
                await_backup(node)
                (first,) = self.chains()
                await_true("the first goes", lambda: not os.path.exists(first))
            node.stop()
            seconds = self.seconds()
            self.assertEqual(seconds, list(range(seconds[0], seconds[-1] + 1)))
            self.assertGreaterEqual(len(seconds), 4)

    @heavy
    def test_redis_loads_a_chain(self):
        with Dyno(self.setting) as node, Redis() as probe:
            if not probe.knows("HSETEX") or moved_data.portable_format() != "auto":
                self.skipTest("it needs Redis 8")
            with WritingLoad(node) as load:
                await_backup(node)
                load.await_rounds(100)
            await_backup(node)
            shutil.copytree(self.chains()[-1], os.path.join(self.folder, "appendonlydir"))
            with Redis("--appendonly", "yes", folder=self.folder) as redis:
                require_same(all_data(redis), all_data(node))

    def test_a_flushed_ring_gets_every_acknowledged_write_back(self):
        with Ring(nodes=2, base=RING, options=[self.setting]) as ring:
            node = RingNode(ring.nodes[-1])
            await_backup(node)
            fill(node, 400)
            expected = all_data(node)
            second = await_backup(node)
            node.must("FLUSHALL")
            await_true(self.listing, lambda: "FLUSHALL" in self.listing())
            must_restore(self.backups, second, node)
            require_same(all_data(node), expected)
            await_true("one node records", lambda: len(recorders(ring)) == 1)

    @heavy
    def test_every_second_is_one_instant_while_nodes_die(self):
        with DiskRing(nodes=2, base=[], options=[self.setting]) as ring:
            nodes = [RingNode(node) for node in ring.nodes]
            open_accounts(nodes[0], ballast=6000)
            first = await_backup(nodes[0])
            with Transfers(*(node.port for node in nodes), scripts=True) as load:
                for turn in range(4):
                    victim = recorders(ring)[0] if turn % 2 == 0 else 1
                    ring.kill(ring.nodes[victim])
                    survivor = nodes[victim - 2]
                    self.require_file_of_one_instant(survivor)
                    load.await_more(200)
                    await_backup(survivor)
                    ring.start(ring.nodes[victim])
                    ring.await_normal(ring.nodes)
                    await_backup(survivor)
        seconds = [second for second in self.seconds() if second >= first]
        self.assertGreater(len(self.chains()), 3)
        self.assertLess(len(self.full_backups()), 3)
        for second in seconds:
            done = run_program("--restore", self.backups, "--time", second, "--to",
                               self.folder + "/dump.rdb")
            self.assertEqual(done.returncode, 0, done.stderr)
            self.require_file_of_one_instant()
        print("%d seconds of %d were restored" % (len(seconds), seconds[-1] - first + 1))


class AbsentTest(FolderTest):
    def undo_flush(self, node):
        done = restore(self.backups, "before-flush", node, "--absent")
        self.assertEqual(done.returncode, 0, done.stderr)
        return done

    def flush(self, node, *commands):
        await_backup(node)
        with node.client() as client:
            client.pipeline(commands)
        await_true(self.listing, lambda: commands[-1][0] in self.listing())

    def test_what_exists_is_left_alone(self):
        with Dyno(self.setting) as node, node.client() as client:
            def run(*lines):
                return [client.must(*line.split()) for line in lines]

            await_backup(node)
            for name in "lost", "renewed":
                client.must("FUNCTION", "LOAD", LIBRARY % (name, name, 1))
                run("RPUSH list:%s a" % name, "RPUSH list:%s b" % name, "EXPIRE list:%s 999" % name,
                    "FT.CREATE %s SCHEMA old TEXT" % name, "FT.SYNUPDATE %s g a b" % name,
                    "FT.ALIASADD alias:%s lost" % name, "FT.DICTADD %s old" % name)
            await_backup(node)
            self.flush(node, ["FLUSHALL"])
            run("FUNCTION FLUSH", "FT.DICTDEL lost old", "FT.DICTDEL renewed old",
                "RPUSH list:renewed new", "FT.CREATE renewed SCHEMA new TEXT",
                "FT.ALIASADD alias:renewed renewed", "FT.DICTADD renewed new")
            client.must("FUNCTION", "LOAD", LIBRARY % ("renewed", "renewed", 2))
            done = self.undo_flush(node)
            self.assertRegex(done.stdout, "restored 1 keys .*; 1 more exist")
            self.assertNotIn("exists", done.stderr)
            self.assertEqual(
                run("LRANGE list:lost 0 -1", "FCALL lost 0", "FT.ALIASLIST lost",
                    "FT.DICTDUMP lost"), [[b"a", b"b"], 1, [b"alias:lost"], [b"old"]])
            self.assertGreater(client.must("TTL", "list:lost"), 0)
            self.assertIn(b"a", client.must("FT.SYNDUMP", "lost"))
            self.assertEqual(
                run("LRANGE list:renewed 0 -1", "TTL list:renewed", "FCALL renewed 0",
                    "FT.ALIASLIST renewed", "FT.DICTDUMP renewed", "FT.SYNDUMP renewed"),
                [[b"new"], -1, 2, [b"alias:renewed"], [b"new"], []])

            run("SELECT 3", "SET k 1")
            self.flush(node, ["SELECT", 3], ["FLUSHDB"])
            node.must("DEL", "list:lost")
            self.assertIn("restored 1 keys of database 3", self.undo_flush(node).stdout)
            self.assertEqual(node.must("EXISTS", "list:lost"), 0)

    def test_a_flush_is_undone_under_a_running_application(self):
        keys = ["k%d" % number for number in range(3000)]
        with Ring(base=RING, options=[self.setting]) as ring:
            node, other = RingNode(ring.nodes[0]), RingNode(ring.nodes[-1])
            await_backup(node)
            with node.client() as client:
                client.pipeline([["RPUSH", key, part] for part in ("a", "b") for key in keys])
            node.must("FT.CREATE", "named", "SCHEMA", "name", "TEXT")
            await_true("the index is noted", lambda: glob.glob(self.backups + "/*/indexes.*.resp"))
            self.flush(node, ["FLUSHALL"])
            pushes, ends = dict.fromkeys(keys, 0), threading.Event()

            def push():
                with other.client() as client:
                    for key in itertools.takewhile(lambda _: not ends.is_set(),
                                                   itertools.cycle(keys[::2])):
                        client.must("RPUSH", key, "new")
                        pushes[key] += 1

            application = threading.Thread(target=push)
            application.start()
            try:
                await_true("it writes", lambda: pushes[keys[0]])
                self.undo_flush(node)
            finally:
                ends.set()
                application.join()
            with node.client() as client:
                lists = client.pipeline([["LRANGE", key, 0, -1] for key in keys])
            self.assertEqual(set(lists[0]), {b"new"})
            for key, found in zip(keys, lists):
                new = [b"new"] * pushes[key]
                self.assertIn(found, [[b"a", b"b"] + new] + ([new] if new else []), key)
            await_true("the index is back", lambda: other.must("FT._LIST") == [b"named"])


class IncrementalTest(FolderTest):
    def test_the_recorder_and_leader_dies(self):
        with Ring(base=[], options=[self.setting]) as ring:
            node = RingNode(ring.nodes[-1])
            ring.await_leader(ring.nodes[0], "k")
            add_ballast(node)
            fill(node, 400)
            node.must("FT.CREATE", "named", "SCHEMA", "name", "TEXT")
            await_backup(node)
            full = self.full_backups()
            # No mark of the backup has these yet.
            node.must("DEL", *("ballast:%d" % n for n in range(50)))
            ring.kill(ring.nodes[0])
            fill(node, 400, seed=3)
            second = await_backup(node)
            self.require_restored(second, all_data(node))
            self.assertEqual(self.full_backups(), full)
            copied = re.findall(r'copied_slots="(\d+)', "".join(map(ring.log, ring.nodes[1:])))
            self.assertLess(int(copied[-1]), 1000)

        sequels = glob.glob(self.backups + "/*/sequel")
        with Dyno() as target:
            for path in sequels:
                flip_byte(path, 200)
            for when in second, "latest":
                self.assertIn("sequel: it is damaged", restore(self.backups, when, target).stderr)
            for path in sequels:
                flip_byte(path, 200)
            must_restore(self.backups, "latest", target)
            self.assertEqual(target.must("FT._LIST"), [b"named"])
            target.must("FLUSHALL")
            for chain in full:
                shutil.rmtree(chain)
            self.assertIn("which is missing", restore(self.backups, second, target).stderr)
            self.assertEqual(target.must("DBSIZE"), 0)

    @heavy
    def test_all_types_through_restarts_hangs_and_moves(self):
        with changing_ring.ChangingRing([self.setting], base=RING) as ring:
            node = RingNode(ring.nodes[-1])
            add_ballast(node)
            await_backup(node)
            full, first, states = self.full_backups(), ring.nodes[0], {}

            def restart():
                ring.start(first)
                ring.await_normal(ring.nodes)

            def grow():
                ring.join("rack0", "rack1", "rack2")
                ring.await_changed()

            def stop():
                first.process.terminate()
                first.process.wait()

            steps = [lambda: ring.kill(first), restart, lambda: ring.pause(first),
                     lambda: ring.resume(first), stop, restart, grow]
            for step in steps:
                with WritingLoad(node) as load:
                    load.await_rounds(3)
                    step()
                    load.await_rounds(20)
                    await_backup(node)
                states[await_backup(node)] = all_data(node)
            for second, expected in states.items():
                self.require_restored(second, expected)
            self.assertEqual(self.full_backups(), full)

    @heavy
    def test_a_line_stays_until_a_full_backup_replaces_it(self):
        options = [self.setting, "--backup-keep=1"]
        with Ring(base=[], options=options) as ring:
            node = RingNode(ring.nodes[-1])
            add_ballast(node)
            await_backup(node)
            ring.kill(ring.nodes[0])
            await_true("an increment", lambda: self.chains()[-1] not in self.full_backups())
            line = self.chains()
            self.require_restored(await_backup(node), all_data(node))
            for each in ring.nodes[1:]:
                RingNode(each).must("CONFIG", "SET", "backup.interval", 3)
            await_true("the line goes", lambda: not set(line) & set(self.chains()))

    @heavy
    def test_a_directory_comes_back(self):
        with Ring(base=[], options=[self.setting]) as ring:
            nodes = [RingNode(node) for node in ring.nodes]
            add_ballast(nodes[0])
            await_backup(nodes[0])
            full = self.full_backups()
            os.rename(self.backups, self.backups + ".away")
            await_true("all have tried",
                       lambda: all(each.info()["backup_role"] == "failing" for each in nodes))
            fill(nodes[0], 200)
            os.rename(self.backups + ".away", self.backups)
            self.require_restored(await_backup(nodes[0]), all_data(nodes[0]))
            self.assertEqual(self.full_backups(), full)
            await_true("the alarm ends",
                       lambda: all(each.info()["backup_is_failing"] == "0" for each in nodes))

    @heavy
    def test_a_line_whose_first_chain_is_removed_begins_anew(self):
        with Ring(base=[], options=[self.setting]) as ring:
            node = RingNode(ring.nodes[-1])
            add_ballast(node)
            await_backup(node)
            ring.kill(ring.nodes[0])
            await_true("an increment", lambda: self.chains()[-1] not in self.full_backups())
            for chain in self.full_backups():
                shutil.rmtree(chain)
            await_true("it stands alone again", self.full_backups)
            self.require_restored(await_backup(node), all_data(node))


if __name__ == "__main__":
    local_ring.main()
