#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A start with storage.salvage loses the keys of a damaged block, and shows nothing outdated."""

import contextlib
import glob
import os
import pathlib
import random
import unittest

import durable_node
import local_ring
from durable_damage import flip_value, flipped
from durable_node import Node
from environment import faulty
from scrub import ENDS_AFTER_RENAME, NO_ROOM, VALUES, await_info, check_values, compact, filled
from tally import heavy, until

SALVAGE = ["--storage-salvage", "yes"]
KEYS = 3000
ENDS_IN_COPY = """
ssize_t sendfile(int to, int from, off_t* at, size_t size) {
  if (is_on()) crash();
  return REAL(sendfile)(to, from, at, size);
}
"""


def settle(node):
    """An idle node makes a checkpoint, which is a file of its own."""
    files = set(node.files(".sst"))
    until(lambda: set(node.files(".sst")) - files, "there is another file")


@contextlib.contextmanager
def layered(tag):
    """A stopped node whose hashes have fields in several files and in the log; and the hashes."""
    durable_node.SERVER[:] = local_ring.SERVER
    rng, hashes = random.Random(1), {}
    with Node(fsync="no") as node, node.client() as client:
        for layer, count in enumerate([KEYS, KEYS // 2, KEYS // 2, 100]):
            commands = []
            for number in rng.sample(range(KEYS), count):
                key, field, value = b"%s%d" % (tag, number), b"%d" % layer, rng.randbytes(300)
                if rng.random() < 0.2:
                    commands.append(("DEL", key))
                    hashes.pop(key, None)
                else:
                    commands.append(("HSET", key, field, value))
                    hashes.setdefault(key, {})[field] = value
            client.pipeline(commands)
            if layer == 0:
                compact(node, client)
            elif layer < 3:
                settle(node)
        node.shut_down()  # After a kill, the last file might not be part of the store yet.
        yield node, hashes


def read_hashes(node):
    with node.client() as client:
        keys = client.must("KEYS", "*")
        replies = client.pipeline([("HGETALL", key) for key in keys])
    return {key: dict(zip(reply[::2], reply[1::2])) for key, reply in zip(keys, replies)}


class SalvageTest(unittest.TestCase):
    def test_a_backup_with_a_rotten_bit_loses_one_value_and_only_with_consent(self):
        """It lost all of them."""
        with filled() as (node, client):
            client.must("RING", "SNAPSHOT", "backup")
            node.shut_down()
            node.path += "/snapshots/backup"
            self.assertTrue(flip_value(node.path, VALUES[7]))
            node.start_refused("Corruption")
            node.start(options=SALVAGE)
            self.assertIn("a data file was damaged", node.log())
            self.assertTrue(glob.glob(node.path + "/damaged/db-*/*.sst"))
            await_info(node, "storage_keeps_damaged", "1")
            check_values(self, node, gone=[7])
            node.crash()
            check_values(self, node, gone=[7])

    def test_the_last_writes_of_a_backup_are_salvaged_like_all_others(self):
        values = [os.urandom(5000) for _ in range(10)]
        with filled() as (node, client):
            for value in values:
                client.must("RPUSH", "late", value)
            client.must("RING", "SNAPSHOT", "backup")
            node.shut_down()
            node.path += "/snapshots/backup"
            self.assertTrue(flip_value(node.path, values[6]))
            node.start_refused("Corruption")
            node.start(options=SALVAGE)
            self.assertIn("a data file was damaged", node.log())
            node.crash()
            check_values(self, node)
            with node.client() as again:
                self.assertEqual(again.must("EXISTS", "late"), 0)

    def test_neighbours_in_a_slot_stay_and_an_older_value_does_not_return(self):
        keys = ["{tag}%02d" % i for i in range(20)]
        values = [os.urandom(20_000) for _ in keys]
        with filled() as (node, client):
            client.must("SET", keys[7], "outdated")
            compact(node, client)
            client.pipeline([("SET", key, value) for key, value in zip(keys, values)])
            settle(node)
            node.shut_down()
            gone = [3, 7, 8, 10, 17]
            self.assertTrue(all(flip_value(node.path, values[i]) for i in gone))
            node.start(options=SALVAGE)
            self.assertIn("'{tag}07' in database 0", node.log())
            with node.client() as again:
                found = again.must("MGET", *keys)
            wrong = {i: value for i, value in enumerate(found) if value != values[i]}
            self.assertEqual(wrong, dict.fromkeys(gone))

    def test_each_key_is_as_it_was_last_written_or_gone(self):
        for tag in b"", b"{one slot}":
            with layered(tag) as (node, hashes):
                for index in range(3):
                    copy = node.copy()
                    file = copy.files(".sst")[index]
                    flipped(file, os.path.getsize(file) // 2, 0)
                    copy.options = node.options + SALVAGE
                    with copy:
                        found = read_hashes(copy)
                    self.assertEqual([key for key in found if found[key] != hashes.get(key)], [])
                    self.assertIn(len(hashes) - len(found), range(1, 60))  # A block has 16 KB.

    def test_a_small_file_takes_hardly_any_key_with_it_that_it_never_had(self):
        with filled() as (node, client):
            client.must("MSET", *[each for i in range(20_000) for each in ("cold%d" % i, i)])
            compact(node, client)
            client.pipeline([("SET", "hot%d" % (i % 200), os.urandom(20)) for i in range(10_000)])
            settle(node)
            node.shut_down()
            flipped(node.files(".sst")[-1], 500, 0)
            node.start(options=SALVAGE)
            with node.client() as again:
                self.assertLess(len(again.must("KEYS", "hot*")), 200)
                self.assertGreater(len(again.must("KEYS", "cold*")), 19_990)

    def test_an_attempt_that_fails_or_is_interrupted_can_be_repeated(self):
        for fault in NO_ROOM, ENDS_AFTER_RENAME:
            with faulty(fault) as (switch, heeding):
                with filled(["env", "LAST_NAME=/db.succeeded", *heeding]) as (node, _):
                    node.shut_down()
                    self.assertTrue(flip_value(node.path, VALUES[7]))
                    switch.touch()
                    node.start_refused(options=SALVAGE)
                    switch.unlink()
                    node.start(options=SALVAGE)
                    check_values(self, node, gone=[7])

    def test_an_interrupted_copy_of_a_damaged_log_does_not_count(self):
        with faulty(ENDS_IN_COPY) as (switch, heeding), filled(heeding) as (node, client):
            for value in VALUES[:3]:
                client.must("SET", "late", value)
            node.kill()
            log = pathlib.Path(node.files(".wal")[-1])
            flipped(log, log.read_bytes().index(VALUES[0][:32]), 0)
            damaged = log.read_bytes()
            switch.touch()
            node.start_refused(options=SALVAGE)
            switch.unlink()
            node.start(options=SALVAGE)
            self.assertTrue(pathlib.Path(node.path, "damaged", log.name).read_bytes() == damaged)

    @heavy
    def test_sound_files_are_left_alone_and_compacted_as_ever(self):
        with filled() as (node, _):
            node.shut_down()
            node.start(options=[*SALVAGE, "--storage-buffer", "1mb"])
            check_values(self, node)
            self.assertFalse(os.path.exists(node.path + "/damaged"))
            with node.client() as client:
                for i in range(3000):
                    client.must("SET", "more%d" % i, os.urandom(20_000))
            until(lambda: len(node.files(".sst")) < 40, "they are merged")


if __name__ == "__main__":
    local_ring.main(at_once=3)
