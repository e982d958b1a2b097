#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Nodes of a ring that start on damaged data files keep what is sound, and get the rest from each
other.  They used to set all of it aside, even if no other node had it."""

import glob
import os
import shutil
import time
import unittest

import local_ring
from durable_damage import flip_value
from environment import faulty
from local_ring import DiskRing
from scrub import NO_ROOM, VALUES
from tally import PATIENCE, heavy, until

LIBRARY = "#!lua name=l\nredis.register_function('f', function() return 1 end)"


class DamagedRing(DiskRing):
    def __init__(self, **shape):
        super().__init__(options=["--storage-mode=durable", "--storage-fsync=no"], **shape)

    def fill(self):
        self.call(self.nodes[0], "MSET", *[each for pair in enumerate(VALUES) for each in pair])
        self.await_settled()

    def end_in_files(self, node):
        self.call(node, "BGREWRITEAOF")
        until(lambda: self.figure(node, "aof_rewrite_in_progress") == 0, "it has files")
        self.kill(node)

    def end_damaged(self, node, key):
        self.end_in_files(node)
        assert flip_value(self.path(node) + "/db", VALUES[key])

    def forget(self, gone):
        """Returns when the first node has dropped a tombstone without them."""
        node = self.nodes[0]
        self.give_up(node, gone)
        until(lambda: self.call(node, "MSET", "new", 1, "gone", 1) == b"OK", "it writes")
        self.call(node, "DEL", "gone")
        until(lambda: self.figure(node, "ring_tombstones") == 0, "it goes on", 60)

    def await_keys(self, but=()):
        until(lambda: all(self.wrong_keys(node) == list(but) for node in self.nodes), "keys", 60)

    def start_again(self, nodes):
        for node in nodes:
            self.start(node)
        self.await_normal(self.nodes)

    def wrong_keys(self, node):
        found = self.call(node, "MGET", *range(len(VALUES)))
        return [key for key, value in enumerate(VALUES) if found[key] != value]


class RingSalvageTest(unittest.TestCase):
    def test_racks_that_are_all_damaged_mend_each_other(self):
        with DamagedRing() as ring:
            ring.fill()
            for number, node in enumerate(ring.nodes):
                ring.end_damaged(node, 7 + number)
            ring.start_again(ring.nodes)
            self.assertEqual([ring.wrong_keys(node) for node in ring.nodes], [[], [], []])

    @heavy
    def test_a_node_keeps_its_data_and_libraries_and_one_copy_of_damaged_files(self):
        with DamagedRing() as ring:
            node = ring.nodes[0]
            ring.call(node, "FUNCTION", "LOAD", LIBRARY)
            ring.fill()
            for key in 7, 8:
                ring.call(node, "SET", "removed", 1, "PX", 1)
                time.sleep(0.5)
                until(lambda: ring.figure(node, "ring_tombstones") == 0, "there is a horizon", 60)
                ring.end_damaged(node, key)
                ring.start_again([node])
                self.assertEqual(ring.wrong_keys(node), [])
                self.assertEqual(ring.figure(node, "ring_old_data_dropped"), 0)
            self.assertEqual(ring.call(node, "FCALL", "f", 0), 1)
            self.assertEqual(len(os.listdir(ring.path(node) + "/damaged")), 1)

    def test_lack_of_room_is_no_reason_to_set_the_only_copy_aside(self):
        with faulty(NO_ROOM) as (switch, heeding), DamagedRing(racks=2) as ring:
            node, other = ring.nodes
            ring.fill()
            ring.end_damaged(node, 7)
            ring.empty(other)
            node.command = heeding
            switch.touch()
            ring.start(node)
            self.assertEqual(node.process.wait(PATIENCE), 1)
            self.assertIn("no room", ring.log(node))
            switch.unlink()
            ring.start_again(ring.nodes)
            ring.await_keys(but=[7])

    @heavy
    def test_the_only_rack_with_data_loses_one_value(self):
        with DamagedRing(racks=2) as ring:
            node, other = ring.nodes
            ring.fill()
            ring.end_damaged(node, 7)
            ring.empty(other)
            ring.start(node)
            until(lambda: "was damaged" in ring.log(node), "it has salvaged")
            time.sleep(4)
            self.assertEqual(ring.ring_info(node)["ring_state"], "LOADING")
            ring.kill(node)
            ring.start_again(ring.nodes)
            self.assertEqual([ring.wrong_keys(each) for each in ring.nodes], [[7], [7]])

    @heavy
    def test_a_rack_that_was_forgotten_brings_the_lost_value_and_takes_none(self):
        for options in [], ["--storage-salvage=yes"]:
            with self.subTest(options), DamagedRing(racks=2) as ring:
                node, other = ring.nodes
                ring.fill()
                time.sleep(6)  # Until both disks say that they have it.
                ring.kill(other)
                ring.forget([other])
                ring.end_damaged(node, 7)
                ring.options += options
                ring.start(node)
                if options:
                    ring.await_normal([node])
                    ring.forget([other])
                ring.start_again([other])
                ring.await_keys()
                self.assertEqual([ring.call(each, "GET", "new") for each in ring.nodes], [b"1"] * 2)

    @heavy
    def test_what_a_forgotten_data_center_keeps_depends_on_the_rack_that_has_mended(self):
        """It brings back what that one has missed, but nothing that was deleted."""
        for has_missed in False, True:
            with self.subTest(has_missed), DamagedRing(dcs=2, racks=2) as ring:
                node, near, *far = ring.nodes
                ring.fill()
                time.sleep(8)  # Until all disks say that all have it.
                if has_missed:
                    ring.kill(near)
                late = os.urandom(len(VALUES[7]))
                ring.call(node, "SET", "late", late)
                time.sleep(1)
                for each in far:
                    ring.kill(each)
                ring.call(node, "DEL", 3)
                ring.end_in_files(node)
                self.assertTrue(flip_value(ring.path(node) + "/db", late))
                for each in [node, near][: 1 + has_missed]:
                    ring.start(each)
                ring.await_normal([node, near])
                ring.forget(far)
                ring.start_again(far)
                until(lambda r=ring, v=late: r.call(r.nodes[0], "GET", "late") == v, "it is back")
                ring.await_keys(but=[3])

    @heavy
    def test_a_node_that_has_set_the_only_copy_aside_says_so_and_its_data_can_return(self):
        """Its next snapshot replaced a sound one with an empty one."""
        with DamagedRing(racks=2) as ring:
            node, other = ring.nodes
            path = ring.path(node)

            def end_without_a_file():
                ring.end_in_files(node)
                file = max(glob.glob(path + "/db/*.sst"), key=os.path.getsize)
                os.rename(file, path + "/missing")
                return file

            ring.fill()
            end_without_a_file()
            ring.start_again([node])
            self.assertEqual(ring.call(node, "SAVE"), b"OK")

            shutil.rmtree(path + "/damaged")
            file = end_without_a_file()
            ring.empty(other)
            ring.start_again(ring.nodes)
            self.assertRegex(str(ring.call(node, "SAVE")), "no replica had")
            until(lambda: "no replica had" in ring.log(node), "the log says so")

            ring.kill(node)
            shutil.rmtree(path + "/db")
            os.rename(path + "/damaged/db", path + "/db")
            os.rename(path + "/missing", file)
            ring.start_again([node])
            until(lambda: ring.call(other, "DBSIZE") == len(VALUES), "the ring has the data", 60)


if __name__ == "__main__":
    local_ring.main(at_once=3)
