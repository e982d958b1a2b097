#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A durable node finds damage in its files, and mends it while memory still has the data."""

# Known limits:
# - During a rewrite, shutdown and the writes in flight wait, a large collection stays locked while
#   it is copied, and memory can exceed maxmemory by tens of megabytes.
# - Logs and the manifest are read through the page cache, which can hide damage.

import contextlib
import glob
import os
import resource
import shutil
import threading
import time
import unittest

import durable_node
import local_ring
import resp_client
from durable_damage import flip_value, flipped, truncated
from durable_data import fill_collections, fill_moves, fill_strings
from durable_node import Node, differences, everything
from environment import faulty
from ring_spill import ColdRing
from tally import ALLOWANCE, heavy, until

LIBRARY = "#!lua name=kept\nredis.register_function('one', function() return 1 end)"
VALUES = [os.urandom(20_000) for _ in range(100)]
# While the switch is on, the process ends when it has renamed something to a name that ends so.
ENDS_AFTER_RENAME = """
int rename(const char* from, const char* to) {
  const int result = REAL(rename)(from, to);
  if (is_on() && !strcmp(strrchr(to, '/'), getenv("LAST_NAME"))) crash();
  return result;
}
"""
# The switch is a second name of the file that cannot be read.
BAD_LIST = """
#include <sys/stat.h>
ssize_t read(int file, void* to, size_t size) {
  struct stat own, bad;
  const int is_bad = is_on() && !fstat(file, &own) && !stat(getenv("SWITCH"), &bad) &&
                     own.st_dev == bad.st_dev && own.st_ino == bad.st_ino;
  return is_bad ? (errno = EIO, -1) : REAL(read)(file, to, size);
}
"""
SLOW_READ = """
ssize_t pread64(int file, void* to, size_t size, off_t at) {
  if (is_on()) sleep(1);
  return REAL(pread64)(file, to, size, at);
}
"""
LATE_RENAME = """
redis.call('SET', KEYS[1], 1)
if not ARGV[1] then return end
local began = os.clock()
while os.clock() - began < 4 do end
redis.call('RENAME', ARGV[1], ARGV[2])
"""
NO_ROOM = """
#include <sys/statvfs.h>
int statvfs(const char* path, struct statvfs* found) {
  const int result = REAL(statvfs)(path, found);
  if (is_on()) found->f_bavail = 1;
  return result;
}
"""


@contextlib.contextmanager
def filled(prefix=()):
    """A node whose data files have the keys 0, 1, ... with VALUES, and a client."""
    durable_node.SERVER[:] = [*prefix, *local_ring.SERVER]
    with Node(fsync="no") as node, node.client() as client:
        client.pipeline([("SET", key, value) for key, value in enumerate(VALUES)])
        client.must("FUNCTION", "LOAD", LIBRARY)
        compact(node, client)
        yield node, client


def compact(node, client):
    client.must("BGREWRITEAOF")
    node.await_compacted()


def scrub(client):
    client.must("CONFIG", "SET", "storage.scrub_interval", 1)


def await_info(node, name, part):
    node.await_true("%s has %s" % (name, part), lambda: part in node.info()[name])


def send_to_disk(node, client, count=len(VALUES)):
    client.must("CONFIG", "SET", "maxmemory", 1)
    await_info(node, "storage_cold_keys", str(count))
    client.must("CONFIG", "SET", "maxmemory", "100mb")


def check_values(test, node, gone=()):
    with node.client() as client:
        wanted = [None if key in gone else value for key, value in enumerate(VALUES)]
        test.assertTrue(client.must("MGET", *range(len(VALUES))) == wanted)
        test.assertEqual(client.must("FCALL", "one", 0), 1)


class ScrubTest(unittest.TestCase):
    def damage(self, node, key=7):
        self.assertTrue(flip_value(node.path, VALUES[key]))

    def check_restart(self, node, gone=()):
        node.crash()
        check_values(self, node, gone)

    def test_memory_replaces_files_of_which_nothing_is_left(self):
        """The node served on, and lost all data with its next restart."""
        for ruin in os.remove, lambda file: truncated(file, 0):
            with filled() as (node, client):
                for fill in fill_strings, fill_collections, fill_moves:
                    fill(client)
                before = everything(client)
                for file in node.files(".sst"):
                    ruin(file)
                scrub(client)
                await_info(node, "storage_rewrites", "1")
                self.assertEqual([name for name in os.listdir(node.path) if "db." in name], [])
                node.kill()
                node.start_refused("another node", options=["--ring-rack=other"])
                self.check_restart(node)
                with node.client() as again:
                    self.assertEqual(differences(before, everything(again)), "")

    def test_a_damaged_list_of_files_gets_into_no_snapshot(self):
        """It spoilt each backup, and the next start."""
        with filled() as (node, client):
            flipped(glob.glob(node.path + "/db/MANIFEST-*")[0], 20, 0)
            self.assertRegex(str(client.call("SAVE")), "Corruption.*MANIFEST")
            await_info(node, "storage_rewrites", "1")
            self.assertNotEqual(node.info()["rdb_changes_since_last_save"], "0")
            client.must("SAVE")
            client.must("CONFIG", "RESETSTAT")
            self.assertEqual(node.info()["rdb_changes_since_last_save"], "0")
            self.check_restart(node)

    def test_saving_finds_damage_that_nobody_has_met_yet(self):
        """It answered OK, although no node could start on the files."""
        for words, error in (["SAVE"], "Corruption"), (["SHUTDOWN", "SAVE"], "Errors trying"):
            with self.subTest(words), filled() as (node, client):
                client.must("SAVE")
                self.damage(node)
                self.assertRegex(str(client.call(*words)), error)
                await_info(node, "storage_rewrites", "1")
                self.check_restart(node)

    def check_end_of_a_slow_save(self, hurry):
        with faulty(SLOW_READ) as (switch, heeding), filled(heeding) as (node, client):
            switch.touch()
            client.send("SHUTDOWN", "SAVE")
            time.sleep(0.3)
            with node.client() as other:
                hurry(node, other)
                # Reading all takes eight seconds.
                self.assertEqual(node.process.wait(5 * ALLOWANCE), 0)

    def test_sigterm_does_not_wait_until_shutdown_save_has_read_all_files(self):
        """The service manager would have killed a large node before its last sync."""
        self.check_end_of_a_slow_save(lambda node, _: node.process.terminate())

    def test_nor_does_a_second_shutdown(self):
        self.check_end_of_a_slow_save(lambda _, other: other.send("SHUTDOWN"))

    def test_the_log_of_a_quiet_node_is_scrubbed(self):
        with filled() as (node, client):
            for key in range(3):
                client.must("DEL", key)
            flipped(node.files(".wal")[-1], 20, 0)
            scrub(client)
            await_info(node, "storage_rewrites", "1")
            self.check_restart(node, gone=range(3))

    @heavy
    def test_a_list_of_files_that_cannot_be_read_is_replaced(self):
        with faulty(BAD_LIST) as (switch, heeding), filled(heeding) as (node, client):
            os.link(glob.glob(node.path + "/db/MANIFEST-*")[0], switch)
            scrub(client)
            until(lambda: node.info()["storage_rewrites"] == "1", "it is mended", 90)
            self.check_restart(node)

    def test_a_damaged_log_is_not_forgotten_when_it_grows(self):
        with faulty(NO_ROOM) as (switch, heeding), filled(heeding) as (node, client):
            switch.touch()
            for key in range(3):
                client.must("DEL", key)
            flipped(node.files(".wal")[-1], 20, 0)
            scrub(client)
            await_info(node, "storage_is_damaged", "1")
            client.must("SET", "long", os.urandom(3 << 20))
            for _ in range(100):  # An idle node would begin a new log.
                client.must("INCR", "n")
                time.sleep(0.02)
            self.assertEqual(resp_client.info(client)["storage_is_damaged"], "1")
            node.kill()

    def test_an_end_with_damage_is_no_success(self):
        with faulty(NO_ROOM) as (switch, heeding), filled(heeding) as (node, client):
            switch.touch()
            self.damage(node)
            compact(node, client)
            self.assertEqual(node.info()["aof_last_bgrewrite_status"], "err")
            await_info(node, "storage_is_damaged", "1")
            node.shut_down("NOSAVE", code=durable_node.NOT_SAVED)

    def test_compaction_that_meets_damage_has_it_mended_and_no_write_is_lost(self):
        with filled() as (node, client), node.client() as writer:
            counts, enough = [], threading.Event()

            def count():
                while not enough.wait(0.001):
                    counts.append(writer.call("INCR", "n"))

            thread = threading.Thread(target=count, daemon=True)
            thread.start()
            self.damage(node)
            compact(node, client)
            await_info(node, "storage_rewrites", "1")
            enough.set()
            thread.join()
            total = sum(isinstance(reply, int) for reply in counts) + 1
            self.assertEqual(client.must("INCR", "n"), total)
            self.check_restart(node)
            with node.client() as again:
                self.assertEqual(int(again.must("GET", "n")), total)

    def test_a_value_that_is_nowhere_else_goes_only_when_somebody_says_so(self):
        for consent in ("DEL", 7), ("CONFIG", "SET", "storage.salvage", "yes"):
            with self.subTest(consent[0]), filled() as (node, client):
                send_to_disk(node, client)
                client.must("CONFIG", "SET", "storage.salvage", "yes")  # Too early to count.
                self.damage(node)
                self.assertRegex(str(client.call("GET", 7)), "MISCONF")
                await_info(node, "storage_damage_obstacle", "'7' in database 0")
                self.assertEqual(node.info()["storage_failures"], "0")
                client.must(*consent)
                await_info(node, "storage_rewrites", "1")
                self.assertEqual(os.path.exists(node.path + "/damaged"), consent[0] == "CONFIG")
                self.check_restart(node, gone=[7])

    def test_without_room_it_takes_writes_but_does_not_pretend_to_save(self):
        with faulty(NO_ROOM) as (switch, heeding), filled(heeding) as (node, client):
            switch.touch()
            self.damage(node)
            scrub(client)
            await_info(node, "storage_damage_obstacle", "no room")
            client.must("DEL", 3)
            self.assertRegex(str(client.call("SAVE")), "Corruption")
            self.assertRegex(str(client.call("SHUTDOWN", "SAVE")), "Errors trying")
            switch.unlink()
            await_info(node, "storage_is_damaged", "0")
            self.check_restart(node, gone=[3])

    def test_it_stays_while_memory_has_the_only_sound_copy(self):
        with faulty(NO_ROOM) as (switch, heeding), filled(heeding) as (node, client):
            switch.touch()
            self.damage(node)
            scrub(client)
            await_info(node, "storage_damage_obstacle", "no room")
            self.assertRegex(str(client.call("SHUTDOWN")), "Errors trying")
            node.process.terminate()
            node.await_true("it says so", lambda: node.log().count(durable_node.STAYS) == 2)
            check_values(self, node)
            switch.unlink()
            await_info(node, "storage_is_damaged", "0")
            node.shut_down()
            self.check_restart(node)

    @heavy
    def test_meanwhile_it_forgets_neither_the_damage_nor_the_last_sound_copy(self):
        with faulty(NO_ROOM) as (switch, heeding), filled(heeding) as (node, client):
            switch.touch()
            self.damage(node)
            scrub(client)
            await_info(node, "storage_damage_obstacle", "no room")
            client.must("CONFIG", "SET", "storage.scrub_interval", 0)
            send_to_disk(node, client, len(VALUES) - 1)
            limits = resource.prlimit(node.process.pid, resource.RLIMIT_NOFILE)
            resource.prlimit(node.process.pid, resource.RLIMIT_NOFILE, (3, limits[1]))
            time.sleep(1.5)
            resource.prlimit(node.process.pid, resource.RLIMIT_NOFILE, limits)
            switch.unlink()
            await_info(node, "storage_rewrites", "1")
            self.check_restart(node)

    def test_damage_that_no_block_covers_is_mended_at_the_latest_by_a_shutdown(self):
        """RocksDB's own check ended the process on such bits."""
        with filled() as (node, client):
            scrub(client)
            for words, count in ("is mended", 1), ("is damaged", 2):
                file = max(node.files(".sst"), key=os.path.getsize)
                flipped(file, os.path.getsize(file) - 147, 7)
                node.await_true(words, lambda: node.log().count(words) == count)
            node.shut_down()
            self.check_restart(node)

    @heavy
    def test_no_key_is_evicted_for_it(self):
        if ALLOWANCE > 1:
            self.skipTest("the allocator of a sanitizer does not tell used_memory")
        with filled() as (node, client):
            client.pipeline([("SET", "k%d" % i, os.urandom(2000)) for i in range(20_000)])
            compact(node, client)
            time.sleep(2)
            limit = int(resp_client.info(client, "memory")["used_memory"]) + (4 << 20)
            client.must("CONFIG", "SET", "maxmemory-policy", "allkeys-lru", "maxmemory", limit)
            self.damage(node)
            scrub(client)
            until(lambda: client.call("SET", "k0", 1) and "is mended" in node.log(), "it is mended")
            self.assertEqual(client.must("DBSIZE"), 20_000 + len(VALUES))

    def test_a_crash_while_the_folders_change_places_leaves_the_new_one(self):
        with faulty(ENDS_AFTER_RENAME) as (switch, heeding):
            for name in "/db.succeeded", "/db":
                command = ["env", "LAST_NAME=" + name, *heeding]
                with self.subTest(name), filled(command) as (node, client):
                    switch.touch()
                    self.damage(node)
                    scrub(client)
                    until(lambda: node.process.poll() == 9, "it ends")
                    switch.unlink()
                    self.check_restart(node)
                    self.assertEqual([name for name in os.listdir(node.path) if "db." in name], [])

    def test_a_start_that_fails_keeps_the_copy_of_an_interrupted_rewrite(self):
        with filled() as (node, _):
            node.shut_down()
            folder = node.path + "/db"
            shutil.copytree(folder, folder + ".successor")
            self.assertTrue(flip_value(folder, VALUES[7]))
            node.start_refused("Corruption")
            self.assertTrue(os.path.exists(folder + ".successor"))
            shutil.rmtree(folder)
            shutil.copytree(folder + ".successor", folder)
            node.start()
            until(lambda: not os.path.exists(folder + ".successor"), "a sound store needs none")

    @heavy
    def test_a_script_that_writes_behind_the_copy_is_not_torn_by_a_crash(self):
        with faulty(ENDS_AFTER_RENAME) as (switch, heeding):
            with filled(["env", "LAST_NAME=/db", *heeding]) as (node, client):
                first, *between, last = client.must("KEYS", "*")  # By their slots.
                for _ in range(3):  # Then it is trusted to lock only its key.
                    client.must("EVAL", LATE_RENAME, 1, between[50])
                switch.touch()
                self.damage(node)
                scrub(client)
                client.send("EVAL", LATE_RENAME, 1, between[50], last, first)
                until(lambda: node.process.poll() == 9, "it ends")
                switch.unlink()
                node.start()
                with node.client() as again:
                    self.assertTrue(VALUES[int(last)] in again.must("MGET", first, last))

    def test_a_ring_replaces_what_nobody_reads(self):
        with ColdRing("durable", racks=2) as ring, ring.client(ring.nodes[0]) as client:
            node, other = ring.nodes
            ring.write_cold(node, VALUES)
            until(lambda: flip_value(ring.path(node), VALUES[7]), "it is in a file")
            scrub(client)
            until(lambda: ring.figure(node, "storage_rewrites") == 1, "it is mended")
            ring.kill(other)
            ring.kill(node)
            ring.start(node)
            ring.await_normal([node])
            with ring.client(node) as again:
                until(lambda: again.call("MGET", *range(len(VALUES))) == VALUES, "it has them all")


if __name__ == "__main__":
    local_ring.main(at_once=3)
