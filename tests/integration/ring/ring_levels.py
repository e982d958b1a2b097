#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Reads and writes at different levels, and commands that wait while levels or states change."""

import os
import re
import time
import unittest

import local_ring
import resp_client
from held_link import HeldLink
from local_ring import Ring
from tally import ALLOWANCE


def towards_first_rack(dialer, node):
    return HeldLink(node.peer) if node.rack == "rack0" and dialer.rack != "rack0" else None


def beside_first_rack(dialer, node):
    return HeldLink(node.peer) if {node.rack, dialer.rack} == {"rack1", "rack2"} else None


class DefaultsTest(unittest.TestCase):
    def test_a_ring_that_sets_nothing_is_one_server(self):
        with Ring(base=()) as ring:
            first, second, _ = ring.nodes
            for name in "ring.read_consistency", "ring.write_consistency":
                self.assertEqual(ring.call(first, "CONFIG", "GET", name)[1], b"dc_quorum")
            self.assertEqual(ring.call(first, "ACL", "SETUSER", "someone"), b"OK")
            self.assertIn(b"someone", ring.call(second, "ACL", "USERS"))


class FarRacksTest(unittest.TestCase):
    def test_a_quorum_write_takes_few_round_trips(self):
        round_trip = 0.2  # A leader needs answers well within its lease of 450 ms.
        options = ["--ring-write-consistency=dc_quorum", "--ring-timeout=20s"]
        with Ring(options=options, route=lambda _, node: HeldLink(node.peer)) as ring:
            for link in ring.links.values():
                link.delay_seconds = round_trip / 2
            time.sleep(2)  # Until all count as up again.
            taken = []
            with ring.client(ring.nodes[0]) as client:
                for i in range(4):
                    began = time.monotonic()
                    client.must("SET", "k%d" % i, "v")
                    taken.append(time.monotonic() - began)
            self.assertLess(min(taken), 4.5 * round_trip, taken)

    def test_a_safe_write_is_not_repeated_over_its_own_removal(self):
        """A third data center hears of the removal first."""

        def first_to_last(dialer, node):
            return HeldLink(node.peer) if (dialer.dc, node.dc) == ("dc0", "dc2") else None

        with Ring(racks=1, dcs=3, options=["--ring-timeout=20s"], route=first_to_last) as ring:
            writer, taker, _ = (self.enterContext(ring.client(node)) for node in ring.nodes)
            writer.must("CLIENT", "CONSISTENCY", "WRITE", "dc_each_safe_quorum")
            ring.await_true("all take writes", lambda: writer.call("SET", "other", 1) == b"OK")
            ring.links[ring.nodes[0], ring.nodes[2]].delay_seconds = 0.3
            writer.send("SADD", "jobs", "job")
            ring.await_true("it is taken", lambda: taker.must("SPOP", "jobs") == b"job")
            self.assertIn(writer.read(), (1, b"ERR Dynomite: Failed to achieve Quorum"))
            ring.await_settled()
            self.assertIsNone(taker.must("SPOP", "jobs"))


class LaggingRackTest(unittest.TestCase):
    """The client's rack gets the writes of the others 50 ms late."""

    @classmethod
    def setUpClass(cls):
        cls.ring = cls.enterClassContext(Ring(nodes=2, route=towards_first_rack))
        keys = ["k%d" % i for i in range(40)]
        cls.near = [key for key in keys if cls.ring.nodes[0] in cls.ring.holders(key)]
        cls.far = next(key for key in keys if key not in cls.near)
        for link in cls.ring.links.values():
            link.delay_seconds = 0.05

    def connect(self, node, kind, level):
        client = self.enterContext(self.ring.client(self.ring.nodes[node]))
        client.must("CLIENT", "CONSISTENCY", kind, level)
        return client

    def test_a_quorum_write_on_copies_misses_no_quorum_write(self):
        client = self.connect(0, "WRITE", "dc_quorum")
        for key in self.near[:9]:
            client.must("SADD", key, "x")
            self.assertEqual(client.must("SUNIONSTORE", self.far, key), 1)

    def test_reads_keep_their_quorum_after_watch(self):
        writer = self.connect(2, "WRITE", "dc_quorum")
        reader = self.connect(0, "READ", "dc_safe_quorum")
        reader.must("WATCH", self.far)
        for i in range(12):
            writer.must("SET", "later%d" % i, i)
            self.assertEqual(reader.must("GET", "later%d" % i), b"%d" % i)

    def test_a_transaction_that_only_reads_keeps_its_quorum_after_watch(self):
        writer = self.connect(2, "WRITE", "dc_quorum")
        reader = self.connect(0, "READ", "dc_quorum")
        for tag in self.near[:6] + [self.far]:
            key, watched = "{%s}read" % tag, "{%s}watched" % tag
            transaction = [("MULTI",), ("GET", key), ("EXEC",)]
            reader.must("WATCH", watched)
            writer.must("SET", key, "new")
            self.assertEqual(reader.pipeline(transaction)[-1], [b"new"])
            for changer in (writer, reader):
                reader.must("WATCH", watched)
                changer.must("INCR", watched)
                self.assertIsNone(reader.pipeline(transaction)[-1])
            reader.pipeline([("PEXPIRE", watched, 200), ("WATCH", watched)])
            if reader.must("EXISTS", watched):
                time.sleep(0.2)
                self.assertIsNone(reader.pipeline(transaction)[-1])
            reader.must("UNWATCH")

    def test_a_read_of_several_owners_after_watch_shows_the_watched_version(self):
        writer = self.connect(2, "WRITE", "dc_quorum")
        reader = self.connect(0, "WRITE", "dc_quorum")
        for link in self.ring.links.values():
            link.delay_seconds = 0.15
            self.addCleanup(setattr, link, "delay_seconds", 0.05)
        for key in self.near[9:15]:
            writer.must("SADD", key, "x")
            reader.must("WATCH", key)
            self.assertIn(b"x", reader.must("SUNION", key, "{%s}none" % self.far))
            reader.must("UNWATCH")


class WatchTest(unittest.TestCase):
    def test_a_read_shows_the_watched_version_of_an_owner_that_takes_only_writes(self):
        def from_owner(dialer, node):
            is_owner = dialer.rack == "rack0" and dialer.token != 0
            return HeldLink(node.peer) if is_owner and node.rack != "rack0" else None

        with Ring(nodes=2, route=from_owner) as ring:
            other, owner = ring.nodes[:2]
            (key,) = ring.keys_of(owner, 1)
            ring.set_state(owner, "writes_only")
            for link in ring.links.values():
                link.delay_seconds = 0.01
            for node in ring.nodes:
                ring.await_true("seen", lambda: b"WRITES_ONLY" in ring.status_line(node, owner))
            for node in (owner, other):
                for level in ("dc_one", "dc_quorum", "dc_safe_quorum"):
                    with self.subTest(at_owner=node is owner, level=level):
                        self.check_reads(ring, node, owner, level, key)

    def check_reads(self, ring, node, owner, level, key):
        with ring.client(node) as client, ring.client(owner) as counting:
            counting.must("CONFIG", "RESETSTAT")
            client.must("CLIENT", "CONSISTENCY", "READ", level)
            for value in (b"%d" % i for i in range(10)):
                client.must("SET", key, value)
                client.must("WATCH", key)
                self.assertEqual(client.must("GET", key), value)
                client.must("UNWATCH")
            self.assertEqual(resp_client.info(counting, "stats")["keyspace_hits"], "10")

    def test_a_read_of_another_owner_still_fails_over(self):
        with Ring(racks=2, nodes=2) as ring, ring.client(ring.nodes[0]) as client:
            (near,), (far,) = (ring.keys_of(node, 1) for node in ring.nodes[:2])
            client.pipeline([("SET", far, "v"), ("WAIT", 1, 0), ("WATCH", near)])
            ring.pause(ring.nodes[1])
            self.assertEqual(client.call("GET", far), b"v")

    def test_no_read_has_an_unknown_outcome(self):
        with Ring(racks=1, nodes=2) as ring, ring.client(ring.nodes[0]) as client:
            (far,) = ring.keys_of(ring.nodes[1], 1)
            client.must("WATCH", far)
            with ring.client(ring.nodes[0]) as other:
                ring.pause(ring.nodes[1])
                other.send("WATCH", far)
                for reply in client.call("GET", far), other.read():
                    self.assertRegex(reply, b"^(TRYAGAIN|CLUSTERDOWN)")

    def test_a_sort_does_not_read_patterns_at_a_node_that_has_half_the_keys(self):
        options = ["--ring-write-consistency=dc_quorum"]
        with Ring(racks=2, nodes=lambda _, rack: 2 - rack, options=options) as ring:
            ring.await_leader(ring.nodes[0], ring.keys_of(ring.nodes[0], 1)[0])
            with ring.client(ring.nodes[-1]) as client:
                self.assertEqual(client.must("SORT_RO", "list", "GET", "v*"), [])
                client.must("CONFIG", "SET", "ring.refuse_cross_slot", "yes")
                client.must("WATCH", "other")
                self.assertIn(b"other nodes own", client.call("SORT_RO", "list", "GET", "v*"))

    def test_a_read_of_all_data_centers_stays_one(self):
        def towards_second(dialer, node):
            return HeldLink(node.peer) if (dialer.dc, node.dc) == ("dc0", "dc1") else None

        options = ["--ring-write-consistency=dc_quorum"]
        with Ring(dcs=2, racks=2, options=options, route=towards_second) as ring:
            for link in ring.links.values():
                link.delay_seconds = 0.03
            with ring.client(ring.nodes[0]) as writer, ring.client(ring.nodes[2]) as reader:
                reader.must("CLIENT", "CONSISTENCY", "READ", "dc_each_safe_quorum")
                reader.must("WATCH", "other")
                for value in (b"%d" % i for i in range(10)):
                    writer.must("SET", "k", value)
                    self.assertEqual(reader.must("GET", "k"), value)


class FlushTest(unittest.TestCase):
    def test_it_outlives_its_leader_although_the_next_rack_has_missed_it(self):
        def route(dialer, node):
            return HeldLink(node.peer) if {dialer.rack, node.rack} == {"rack0", "rack1"} else None

        with Ring(route=route, base=()) as ring:
            leader, lagging, _ = ring.nodes
            ring.await_leader(leader, "k")
            with ring.client(leader) as client:
                client.pipeline([("SET", "k", 1), ("SET", "n", 100), ("INCRBY", "n", 5)])
                ring.assert_equal(["k", "n"])
                for link in ring.links.values():
                    link.hold()
                client.must("FLUSHALL")
            ring.kill(leader)
            ring.await_leader(lagging, "k")
            with ring.client(lagging) as client:
                self.assertEqual(client.must("MGET", "k", "n"), [None, None])
                self.assertEqual(client.must("INCR", "n"), 1)
                self.assertEqual(client.must("DBSIZE"), 1)


class WaitingTest(unittest.TestCase):
    def worker(self, ring, node, *command):
        client = self.enterContext(ring.client(node))
        client.send(*command)
        return client

    def test_workers_follow_a_change_of_level(self):
        # Some wait at the owner of their queue, and some at the other node of its rack.
        with Ring(nodes=2, route=beside_first_rack) as ring, ring.client(ring.nodes[0]) as client:
            queues = ["q%02d" % i for i in range(18)]
            waiting = [(node, queue) for node in ring.nodes[2:] for queue in queues]
            workers = [self.worker(ring, node, "BLPOP", queue, 4) for node, queue in waiting]
            time.sleep(0.2)
            client.must("RING", "CONSISTENCY", "WRITE", "dc_quorum")
            time.sleep(2)
            for link in ring.links.values():
                link.delay_seconds = 0.02
            for queue in queues:
                client.must("RPUSH", queue, "job")
            replies = [worker.read_reply() for worker in workers]
            taken = sorted(reply for reply in replies if reply is not None)
            self.assertEqual(taken, [[queue.encode(), b"job"] for queue in queues])

    def test_a_node_that_takes_only_writes_confirms_pops_and_refusals(self):
        with Ring(racks=2, options=["--ring-write-consistency=dc_quorum"]) as ring:
            node, other = ring.nodes
            ring.set_state(other, "writes_only")
            ring.await_true("seen", lambda: b"WRITES_ONLY" in ring.status_line(node, other))
            with ring.client(node) as client, ring.client(node) as worker:
                for key in (b"q%d" % i for i in range(8)):
                    worker.send("BLPOP", key, 0)
                    time.sleep(0.05)
                    client.must("RPUSH", key, "job")
                    self.assertEqual(worker.read(), [key, b"job"])
                    self.assertEqual([client.call("SETNX", key, 1) for _ in range(2)], [1, 0])

    def test_a_drained_node_runs_nothing_for_its_waiting_client(self):
        with Ring() as ring, ring.client(ring.nodes[0]) as own, ring.client(ring.nodes[1]) as other:
            worker = self.worker(ring, ring.nodes[0], "BLMOVE", "from", "to", "LEFT", "LEFT", 0)
            time.sleep(0.2)
            own.must("RING", "DRAIN")

            def waits_at(node):
                return ring.ring_info(node)["ring_blocked_here_for_others"] == "1"

            ring.await_true("it waits elsewhere", lambda: any(map(waits_at, ring.nodes[1:])))
            other.must("RPUSH", "from", "job")
            self.assertEqual(worker.read_reply(), b"job")

    def test_a_pipeline_goes_on_when_its_waiting_command_is_refused(self):
        with Ring(racks=1, nodes=2) as ring, ring.client(ring.nodes[0]) as client:
            node = ring.nodes[0]
            (key,) = ring.keys_of(node, 1)
            client.send_raw(resp_client.encode(["BLPOP", key, 0]) + resp_client.encode(["PING"]))
            time.sleep(0.2)
            ring.set_state(node, "standby")
            self.assertIn(b"CLUSTERDOWN", client.read_reply())
            self.assertEqual(client.read_reply(), b"PONG")


class LongValueTest(unittest.TestCase):
    def test_a_follower_that_hears_late_of_the_extension_of_its_deadline_keeps_it(self):
        with Ring(route=lambda _, node: HeldLink(node.peer), base=()) as ring:
            leader, _, late = ring.nodes
            ring.await_leader(leader, "k")
            writer, reader = (self.enterContext(ring.client(node)) for node in (leader, late))
            reader.must("CLIENT", "CONSISTENCY", "READ", "dc_one")
            ends = time.time() + 2 * ALLOWANCE
            writer.must("SET", "k", "x" * 5000, "PXAT", int(ends * 1000))
            ring.await_true("it has arrived", lambda: reader.must("STRLEN", "k") == 5000)
            # With a way to the other follower, it would get a new leader.
            links = [link for pair, link in ring.links.items() if late in pair]
            for link in links:
                link.hold()
            self.assertEqual(writer.must("EXPIRE", "k", 1000), 1)
            time.sleep(max(ends + 0.2 - time.time(), 0))
            self.assertEqual(reader.must("STRLEN", "k"), 0)
            for link in links:
                link.release()
            ring.await_true("it is back", lambda: reader.must("STRLEN", "k") == 5000)

    def test_a_quorum_read_fetches_it_when_its_writer_has_died(self):
        def route(dialer, node):
            return HeldLink(node.peer) if (dialer.rack, node.rack) == ("rack0", "rack2") else None

        with Ring(route=route) as ring:
            writer, _, reader = (self.enterContext(ring.client(node)) for node in ring.nodes)
            reader.must("CLIENT", "CONSISTENCY", "READ", "dc_quorum")
            writer.pipeline([("SET", "k", "x" * 100_000), ("WAIT", 2, 0)])
            # The second rack is asked, and so remembers this version.
            ring.pause(ring.nodes[0])
            reader.must("STRLEN", "k")
            ring.resume(ring.nodes[0])
            ring.await_normal(ring.nodes)
            for link in ring.links.values():
                link.delay_seconds = 60
            writer.pipeline([("SET", "k", "y" * 100_001), ("WAIT", 1, 0)])
            ring.kill(ring.nodes[0])
            self.assertEqual(reader.call("STRLEN", "k"), 100_001)


class LevelTest(unittest.TestCase):
    def test_a_change_that_arrives_late_does_not_undo_a_later_one(self):
        with Ring(racks=2) as ring, ring.client(ring.nodes[0]) as client:
            ring.pause(ring.nodes[1])
            for level in "dc_safe_quorum", "dc_quorum":
                self.assertIn(b"not yet", client.call("RING", "CONSISTENCY", "WRITE", level))
            ring.resume(ring.nodes[1])
            ring.await_normal(ring.nodes)
            time.sleep(0.5)
            self.assertEqual(client.must("CONFIG", "GET", "write-consistency")[1], b"dc_quorum")

    def test_a_quorum_read_stays_in_a_data_center_that_serves_its_key(self):
        options = ["--ring-read-consistency=dc_quorum", "--ring-failover=all"]
        with Ring(dcs=2, racks=2, options=options) as ring, ring.client(ring.nodes[0]) as client:
            node, other = ring.nodes[:2]
            ring.set_state(node, "standby")
            ring.await_true("seen", lambda: b"STANDBY" in ring.status_line(other, node))
            ring.await_leader(other, "k")
            self.assertIsNone(client.must("GET", "k"))
            misses = [ring.figure(each, "keyspace_misses") for each in ring.nodes]
            self.assertEqual(misses, [0, 1, 0, 0])


class TasksTest(unittest.TestCase):
    def test_a_repair_is_shown_as_soon_as_it_is_ordered(self):
        with Ring(racks=2) as ring, ring.client(ring.nodes[0]) as client:
            ring.await_true("none runs", lambda: b"no task" in client.must("RING", "TASKS"))
            ring.pause(ring.nodes[1])
            replies = client.pipeline(
                [("RING", "REPAIR"), ("RING", "TASKS"), ("RING", "TASKS", "DEBUG")]
            )
            self.assertRegex(replies[1], b"^repair: ")
            self.assertRegex(replies[2], b"to pull|linked pull")
            ring.kill(ring.nodes[1])
            waits = b"repair: paused, 0%% done, waits for 127.0.0.1:%d\n" % ring.nodes[1].peer
            ring.await_true("it waits", lambda: client.must("RING", "TASKS") == waits)
            self.assertIn(b"syntax", client.call("RING", "TASKS", "ALL"))

    def test_a_bootstrap_shows_its_progress(self):
        with Ring(racks=1, dcs=2, options=["--ring-wan-rate=1mb"]) as ring:
            donor, node = ring.nodes
            ring.kill(node)
            with ring.client(donor) as client:
                client.pipeline([("SET", i, os.urandom(4000)) for i in range(1000)])
            ring.start(node)
            line = (
                rb"bootstrap: copying from replicas, [1-9]\d?% done, \d+ keys/s, "
                rb"[\d.]+ MB/s, about \d+ s left\n"
            )
            ring.await_true(line, lambda: re.fullmatch(line, ring.call(node, "RING", "TASKS")))
            ring.await_true("done", lambda: b"no task" in ring.call(node, "RING", "TASKS"))


class BacklogTest(unittest.TestCase):
    def test_every_node_tells_what_the_whole_ring_holds_for_a_dead_one(self):
        with Ring(racks=2, nodes=2) as ring:
            *living, dead = ring.nodes
            keys = ring.keys_of(dead, 12)
            ring.kill(dead)
            for node in living:
                ring.await_nodes_up(node, 3)
            with ring.client(living[0]) as client:
                for key in keys:
                    client.must("SET", key, "missed")

            def notes():
                return {ring.status_line(node, dead).partition(b"% ")[2] for node in living}

            def is_told(pattern):
                told = notes()
                return len(told) == 1 and re.fullmatch(pattern, told.pop())

            # Only one of them shares keys with it.
            ring.await_true("all agree", lambda: is_told(rb"behind by 12 writes, [1-9]\d+ bytes"))
            ring.start(dead)
            ring.await_true("it has caught up", lambda: is_told(b"behind by 0 writes, 0 bytes"))


class DatabasesTest(unittest.TestCase):
    def test_similar_keys_of_different_databases_have_nothing_in_common(self):
        keys = ["{a}%dh0" % i for i in range(1000)]
        with Ring(racks=2) as ring:
            with ring.client(ring.nodes[0]) as client:
                for db in range(4):
                    client.must("SELECT", db)
                    client.pipeline([("INCRBY", key, 10**db) for key in keys])
            ring.await_settled()
            with ring.client(ring.nodes[1]) as client:
                for db in range(4):
                    client.must("SELECT", db)
                    self.assertEqual(set(client.must("MGET", *keys)), {b"%d" % 10**db})


class TransactionTest(unittest.TestCase):
    def test_its_size_is_up_to_the_clients_node_and_its_memory_to_the_owner(self):
        with Ring(racks=1, nodes=2) as ring, ring.client(ring.nodes[0]) as client:
            far = next(key for key in "abcdefgh" if ring.nodes[0] not in ring.holders(key))
            with ring.client(ring.nodes[1]) as owner:
                owner.must("CONFIG", "SET", "proto-max-bulk-len", "1mb")
            commands = [("MULTI",), ("SET", far, "x" * 2_000_000), ("EXEC",), ("ECHO", "next")]
            self.assertEqual(client.pipeline(commands), [b"OK", b"QUEUED", [b"OK"], b"next"])
            # In a sanitizer's build only keys count as memory.
            near = next(key for key in "abcdefgh" if ring.nodes[0] in ring.holders(key))
            client.must("SET", near, "x" * 100_000)
            client.must("CONFIG", "SET", "maxmemory", 1)
            self.assertEqual(client.pipeline(commands), [b"OK", b"QUEUED", [b"OK"], b"next"])
            self.assertIn(b"OOM", client.pipeline([("MULTI",), ("SET", near, 1), ("EXEC",)])[-1])

    def test_its_acknowledgements_take_linear_time(self):
        def cpu_at(level):
            client.must("CLIENT", "CONSISTENCY", "WRITE", level)
            before = cpu()
            self.assertEqual(client.pipeline([("MULTI",), *sets, ("EXEC",)])[-1][-1], b"OK")
            return cpu() - before

        def cpu():
            return sum(float(resp_client.info(each, "cpu")["used_cpu_user"]) for each in clients)

        sets = [("SET", i, i) for i in range(30_000)]
        with Ring(options=["--ring-timeout=60s"]) as ring:
            client, *_ = clients = [self.enterContext(ring.client(node)) for node in ring.nodes]
            self.assertLess(cpu_at("dc_safe_quorum"), 5 * cpu_at("dc_one") + 1)


if __name__ == "__main__":
    local_ring.main()
