#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Streams on a ring: clients of all nodes see one stream, and after a partition nothing is lost."""

import concurrent.futures
import time
import unittest

import local_ring
from held_link import HeldLink
from local_ring import DiskRing, Ring
from resp_client import Error, blocked_clients
from tally import until

QUORUM = ["--ring-read-consistency=dc_quorum", "--ring-write-consistency=dc_quorum"]
STREAMS = ["s%d" % i for i in range(6)]  # They have several origins, and several owners.
ENTRIES = 60


def numbers_of(reply):
    """Of the entries in the reply of an XREAD or XREADGROUP."""
    return [int(fields[1]) for _, entries in reply or [] for _, fields in entries]


def read_group(client, consumer, keys, *options):
    words = "XREADGROUP", "GROUP", "g", consumer, *options, "STREAMS", *keys, *">" * len(keys)
    return client.must(*words)


class OneStream:
    """What holds on a healthy ring."""

    shape = {}

    @classmethod
    def setUpClass(cls):
        cls.ring = cls.enterClassContext(Ring(**cls.shape))

    def setUp(self):
        self.clients = [self.enterContext(self.ring.client(node)) for node in self.ring.nodes]
        self.client = self.clients[0]
        self.pool = self.enterContext(concurrent.futures.ThreadPoolExecutor(len(self.clients)))
        self.client.must("DEL", *STREAMS)
        self.ring.await_settled()

    def create_groups(self):
        for key in STREAMS:
            self.client.must("XGROUP", "CREATE", key, "g", "$", "MKSTREAM")

    def test_clients_of_all_nodes_see_rising_ids(self):
        ids = []
        for number in range(ENTRIES):
            writer, reader = (self.clients[(number + i) % len(self.clients)] for i in range(2))
            ids.append(writer.must("XADD", "s0", "*", "n", number))
            self.assertEqual(reader.must("XLEN", "s0"), number + 1)
        self.assertEqual([entry[0] for entry in self.client.must("XRANGE", "s0", "-", "+")], ids)
        self.ring.assert_equal(["s0"])

    def test_other_commands_see_a_connections_new_stream(self):
        for client, key in zip(self.clients, STREAMS):
            words = [("XADD", key, "*", "n", 1), ("EXPIRE", key, 100), ("TYPE", key), ("DEL", key)]
            self.assertEqual(client.pipeline([*words, ("XLEN", key)])[1:], [1, b"stream", 1, 0])

    def test_a_message_is_added_once_and_claimed_through_any_node(self):
        self.create_groups()
        add = "XADD", "s0", "IDMP", "p", "m", "*", "n", 1
        ring, first, last = self.ring, self.client, self.clients[-1]
        ring.await_true("all nodes were met", lambda: not isinstance(first.call(*add), Error))
        (added,) = {client.must(*add) for client in self.clients}
        self.assertEqual(first.must("XNACK", "s0", "g", "FAIL", "IDS", 1, added, "FORCE"), 1)
        ring.assert_equal(["s0"])
        self.assertEqual(numbers_of(read_group(last, "a", ["s0"])), [1])
        for client, keys in (first, ["s0"]), (last, ["s0"]), (last, STREAMS):
            [[_, [entry]]] = read_group(client, "b", keys, "BLOCK", 0, "CLAIM", 50)
            self.assertEqual(entry[0], added)

    def work(self, number, keys):
        numbers = []
        with self.ring.client(self.ring.nodes[number]) as client:
            while True:
                reply = read_group(client, number, keys, "COUNT", 1, "BLOCK", 0)
                for key, entries in reply:
                    self.assertEqual(client.must("XACK", key, "g", entries[0][0]), 1)
                numbers += numbers_of(reply)
                if -1 in numbers:
                    return [each for each in numbers if each != -1]

    def check_each_entry_goes_to_one_consumer(self, keys):
        self.create_groups()
        workers = [self.pool.submit(self.work, n, keys) for n in range(len(self.clients))]
        for number in range(ENTRIES):
            time.sleep(0.005)  # The workers wait again.
            self.client.must("XADD", keys[number % len(keys)], "*", "n", number)
        for key in keys:
            until(lambda key=key: self.client.must("XINFO", "GROUPS", key)[0][-1] == 0, "no lag")
        for _ in workers:
            self.client.must("XADD", keys[0], "*", "n", -1)
        numbers = [number for worker in workers for number in worker.result()]
        self.assertEqual(sorted(numbers), list(range(ENTRIES)))
        self.ring.assert_equal(keys)

    def test_each_entry_goes_to_one_consumer(self):
        self.check_each_entry_goes_to_one_consumer(STREAMS[:1])

    def test_each_entry_of_several_streams_goes_to_one_consumer(self):
        self.check_each_entry_goes_to_one_consumer(STREAMS)

    def test_several_streams_are_read_at_once(self):
        for number, key in enumerate(STREAMS[1:]):
            self.client.must("XADD", key, "*", "n", number)
        words = "XREAD", "STREAMS", *STREAMS
        for client in self.clients:
            self.assertEqual(numbers_of(client.must(*words, *"0" * 6)), list(range(5)))
            self.assertIsNone(client.must(*words, *"$" * 6))
            self.assertEqual(len(client.must("XREAD", "BLOCK", 1, *words[1:], *"+" * 6)), 5)
            self.assertIsInstance(client.call(*words, *"x" * 6), Error)

    def test_a_wait_from_now_on_outlasts_its_slices(self):
        self.client.must("XADD", "s0", "*", "n", 0)
        readers = [(self.clients[1], STREAMS[:1]), (self.clients[2], STREAMS)]
        for reader, keys in readers:
            reader.send("XREAD", "BLOCK", 0, "STREAMS", *keys, *"$" * len(keys))
        time.sleep(1.5)
        waits = self.ring.waits()
        with waits.measure():
            self.client.must("XADD", "s0", "*", "n", 1)
            self.assertEqual([numbers_of(reader.read_reply()) for reader, _ in readers], [[1], [1]])
        waits.require_under(0.3, "waking the readers")

    def test_a_waiting_consumer_is_told_when_its_stream_expires(self):
        first, last = self.clients[0], self.clients[-1]
        last.must("XGROUP", "CREATE", "brief", "g", "$", "MKSTREAM")
        last.send("XREADGROUP", "GROUP", "g", "ann", "BLOCK", 0, "STREAMS", "brief", ">")
        until(lambda: first.must("PEXPIRE", "brief", 200) == 1, "the stream has arrived")
        self.assertRegex(last.read(), b"^NOGROUP")

    def test_a_wait_ends_with_its_time_or_its_client(self):
        self.create_groups()
        for keys in (STREAMS[:1], STREAMS):
            self.assertIsNone(read_group(self.clients[1], "c", keys, "BLOCK", 20))
            with self.ring.client(self.ring.nodes[1]) as gone:
                gone.send("XREADGROUP", "GROUP", "g", "gone", "BLOCK", 0, "STREAMS", *keys,
                          *">" * len(keys))
                until(lambda: blocked_clients(self.clients[1]) == 1, "it waits")
            until(lambda: blocked_clients(self.clients[1]) == 0, "it has gone")
            time.sleep(0.1)  # Its request is withdrawn.
            self.client.must("XADD", "s0", "*", "n", 7)
            self.assertEqual(numbers_of(read_group(self.client, "c", keys)), [7])


class DcOneTest(OneStream, unittest.TestCase):
    def test_a_transaction_on_streams_runs_where_they_are(self):
        for number, client in enumerate(self.clients, 1):
            words = [("MULTI",), ("XADD", "s0", "*", "n", 1), ("EXPIRE", "s0", 100), ("EXEC",)]
            self.assertEqual(client.pipeline([*words, ("XLEN", "s0")])[-1], number)

    def test_a_watched_stream_can_be_written(self):
        for client, key in zip(self.clients, STREAMS):
            words = [("WATCH", key), ("XLEN", key), ("MULTI",), ("XADD", key, 1, "n", 1), ("EXEC",)]
            self.assertEqual(client.pipeline(words)[-1], [b"1-0"])


class ShardedDcOneTest(OneStream, unittest.TestCase):
    shape = {"racks": 2, "nodes": 2}


class QuorumTest(OneStream, unittest.TestCase):
    shape = {"options": QUORUM}


class ShardedQuorumTest(OneStream, unittest.TestCase):
    shape = {"racks": 2, "nodes": 2, "options": QUORUM}


class ShardedTest(OneStream, unittest.TestCase):
    shape = {"racks": 1, "nodes": 3}


class FailureTest(unittest.TestCase):
    def test_a_group_outlives_each_node(self):
        with DiskRing(options=[*QUORUM, "--storage-mode=durable"]) as ring:
            ring.call(ring.nodes[0], "XGROUP", "CREATE", "s", "g", "$", "MKSTREAM")
            for number, node in enumerate(ring.nodes):
                other = ring.nodes[number - 1]
                with ring.client(other) as client:
                    client.must("XADD", "s", "*", "n", 2 * number)
                    client.must("XADD", "s", "*", "n", 2 * number + 1)
                    first = read_group(client, "c", ["s"], "COUNT", 1)
                    ring.kill(node)
                    ring.await_nodes_up(other, 2)
                    numbers = numbers_of(first) + numbers_of(read_group(client, "c", ["s"]))
                    self.assertEqual(numbers, [2 * number, 2 * number + 1])
                    self.assertEqual(client.must("XPENDING", "s", "g")[0], 2 * number + 2)
                ring.start(node)
                ring.await_normal(ring.nodes)
            ring.assert_equal(["s"])

    def test_a_group_delivers_what_the_other_side_has_added(self):
        with Ring(racks=1, dcs=2, route=lambda _, node: HeldLink(node.peer)) as ring:
            here, there = (self.enterContext(ring.client(node)) for node in ring.nodes)
            here.must("XGROUP", "CREATE", "s", "g", "$", "MKSTREAM")
            ring.await_settled()
            for link in ring.links.values():
                link.hold()
            there.must("XADD", "s", "*", "n", 1)
            time.sleep(0.01)
            for number in (2, 3):
                here.must("XADD", "s", "MAXLEN", 1, "*", "n", number)
            self.assertEqual(numbers_of(read_group(here, "c", ["s"])), [3])
            for link in ring.links.values():
                link.release()
            self.assertEqual(numbers_of(read_group(here, "c", ["s"], "BLOCK", 0)), [1])
            ring.assert_equal(["s"])
            self.assertIsNone(read_group(there, "c", ["s"]))
            self.assertEqual(there.must("XLEN", "s"), 2)


if __name__ == "__main__":
    local_ring.main()
