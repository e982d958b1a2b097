#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Values that a node of a ring cannot read from its disk come back from the other racks."""

import os
import time
import unittest

import local_ring
import resp_client
from durable_damage import flip_value
from environment import FAILING_READS, faulty, first_runs
from held_link import HeldLink
from ring_spill import ColdRing, set_level
from tally import heavy, until

GARBLED_READS = """
ssize_t pread(int file, void* to, size_t size, off_t at) {
  const ssize_t count = REAL(pread)(file, to, size, at);
  if (count > 50000 && is_on()) *(char*)to ^= 1;
  return count;
}
ssize_t pread64(int file, void* to, size_t size, off_t at) { return pread(file, to, size, at); }
"""


def damage_one(ring, node, values, step=1):
    """Returns its index."""
    indexes = range(step, len(values), step)
    return next(at for at in indexes if flip_value(ring.path(node), values[at]))


def all_run(command):
    return lambda node, _: setattr(node, "command", command)


class RotTest(unittest.TestCase):
    def test_a_damaged_value_that_only_clients_read_is_replaced(self):
        """Digests were equal, so it was refused for ever."""
        values = [os.urandom(100_000) for _ in range(100)]
        for mode in "spill", "durable":
            with self.subTest(mode), ColdRing(mode, racks=2) as ring:
                node = ring.nodes[0]
                ring.write_cold(node, values)
                with ring.client(node) as client:
                    # The files may have a copy that is no longer the one which is read.
                    for key, value in enumerate(values):
                        flip_value(ring.path(node), value)
                        if (reply := client.call("GET", key)) != value:
                            break
                    self.assertRegex(str(reply), "MISCONF.*Corruption")
                    until(lambda: client.call("GET", key) == values[key], "it is replaced")
                    ring.send_to_disk(node, len(values))
                    self.assertEqual(client.must("GET", key), values[key])

    @heavy
    def test_so_is_a_list_with_a_damaged_page(self):
        items = [os.urandom(2000) for _ in range(40_000)]
        with ColdRing("spill", racks=2) as ring, ring.client(ring.nodes[0]) as client:
            for at in range(0, len(items), 200):
                client.must("RPUSH", "list", *items[at : at + 200])
            ring.await_settled()
            at = damage_one(ring, ring.nodes[0], items, step=5000)
            self.assertRegex(str(client.call("LINDEX", "list", at)), "MISCONF")
            until(lambda: client.call("LINDEX", "list", at) == items[at], "it is replaced")
            self.assertEqual(client.must("LLEN", "list"), len(items))

    def test_the_last_copy_is_kept_although_it_cannot_be_read(self):
        """The node dropped each key that another one asked for."""
        with faulty(GARBLED_READS) as (switch, heeding):
            with ColdRing("spill", racks=2, place=first_runs(heeding)) as ring:
                donor, empty = ring.nodes
                ring.write_cold(donor, [os.urandom(100_000)] * 100)
                ring.kill(empty)
                switch.touch()
                ring.start(empty)
                ring.await_normal(ring.nodes)
                with ring.client(empty) as client:
                    self.assertLess(client.must("DBSIZE"), 100)
                    key = min(set(range(100)) - {int(key) for key in client.must("KEYS", "*")})
                    with ring.client(empty) as reader:
                        set_level(reader, "DC_QUORUM")
                        self.assertIsInstance(reader.call("GET", key), resp_client.Error)
                    switch.unlink()
                    repair = [("RING", "REPAIR"), ("DBSIZE",)]
                    until(lambda: client.pipeline(repair)[1] == 100, "repair has brought them")

    def test_a_key_that_was_dropped_does_not_pass_for_absent(self):
        """A write on nothing replaced the sound copies of the other racks."""
        values = [os.urandom(100_000) for _ in range(100)]
        with ColdRing("spill") as ring:
            damaged, writer, absent = ring.nodes
            ring.write_cold(damaged, values)
            key = damage_one(ring, damaged, values)
            ring.pause(absent)
            with ring.client(damaged) as client, ring.client(writer) as other:
                other.must("APPEND", key, "!")
                until(lambda: ring.figure(damaged, "storage_keys_to_restore") == 1, "dropped")
                script = ["EVAL", "return redis.call('APPEND', ARGV[1], 'x')", 0, key]
                for words in ["APPEND", key, "x"], ["SET", key, "x", "NX"], script:
                    self.assertRegex(str(client.call(*words)), "MISCONF")
                set_level(other, "DC_QUORUM")
                self.assertIsInstance(other.call("GET", key), resp_client.Error)
                ring.resume(absent)
                until(lambda: ring.figure(damaged, "storage_keys_to_restore") == 0, "restored")
                self.assertEqual(client.must("GET", key), values[key] + b"!")

    def test_a_fragment_does_not_replace_a_copy_that_cannot_be_read_for_a_while(self):
        """The node that has dropped a key has only the write that made it do so."""
        value = os.urandom(100_000)
        with faulty(GARBLED_READS) as (switch, heeding):
            links = {"route": lambda _, node: HeldLink(node.peer)}
            with ColdRing("durable", racks=2, place=all_run(heeding), **links) as ring:
                writer, other = ring.nodes
                with ring.client(writer) as client, ring.client(other) as reader:
                    client.pipeline([("HSET", key, "old", value) for key in range(100)])
                    ring.await_settled()
                    ring.links[writer, other].hold()
                    ring.links[other, writer].hold()
                    client.pipeline([("HSET", key, "new", 1) for key in range(100)])
                    for node in ring.nodes:
                        ring.send_to_disk(node, 100)
                    switch.touch()
                    for link in ring.links.values():
                        link.release()
                    until(lambda: ring.figure(other, "storage_values_lost") > 0, "it drops keys")
                    time.sleep(2)
                    lengths = [("HLEN", key) for key in range(100)]
                    self.assertNotIn(1, reader.pipeline(lengths))
                    switch.unlink()
                    until(lambda: reader.pipeline(lengths) == [2] * 100, "all are whole")

    @heavy
    def test_disks_that_all_fail_for_long_lose_nothing(self):
        value = os.urandom(100_000)
        with faulty(FAILING_READS) as (switch, heeding):
            with ColdRing("spill", racks=2, place=all_run(heeding)) as ring:
                first, second = ring.nodes
                ring.write_cold(first, [value] * 100)
                ring.send_to_disk(second, 100)
                with ring.client(first) as one, ring.client(second) as other:
                    reads = [("GET", key) for key in range(100)]
                    switch.touch()
                    for _ in range(20):
                        for client in one, other:
                            self.assertNotEqual(client.pipeline(reads), [value] * 100)
                        time.sleep(2)
                    switch.unlink()
                    for client in one, other:
                        until(lambda: client.pipeline(reads) == [value] * 100, "all are back")


if __name__ == "__main__":
    local_ring.main()
