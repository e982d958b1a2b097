#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Nodes that stay away: the others do not keep tombstones for them for ever, and nothing that was
removed meanwhile comes back with them.
"""

# Known limits:
# - If the other replicas all began empty, a stale node hands its data over, with the keys that were
#   deleted while it was away. It judges by their start times, so one with a clock far behind makes
#   it drop the only copy. So does a rack on an older disk, or RING FORGET.
# - Its writes during a partition outlast later deletions and expiry on the other side, and its LSET
#   restores a popped element. Its PERSIST or EXPIRE is lost if the old time passes first.
# - If it has written at a level without logs, what was written just before it left can return:
#   after a pause also what waits in its sockets, and if another node was down, all since that one
#   left. So can earlier increments of a counter that it kept incrementing.
# - If it is forgotten again before all have seen its return, its tombstones can be purged too
#   early. If a datacenter is given up twice, a node that was down in between can restore data.
# - Where racks have different tokens, an empty node can copy deleted keys from a stale one that
#   does not know it yet. Snapshots of different times can restore keys in a slot that a token
#   divides; multiples of 262,144 divide none.

import contextlib
import shutil
import time
import unittest

import local_ring
import resp_client
from held_link import HeldLink
from local_ring import DiskRing, Ring
from tally import heavy, until

KEYS = ["k%d" % i for i in range(500)]


def links_of_last_rack(dialer, node):
    return HeldLink(node.peer) if "rack2" in (dialer.rack, node.rack) else None


class AbsenceTest(unittest.TestCase):
    def tombstones(self, ring, node):
        return int(ring.ring_info(node)["ring_tombstones"])

    def state(self, ring, node):
        return ring.ring_info(node)["ring_state"]

    def await_horizon(self, ring, node):
        with ring.client(node) as client:
            client.pipeline([("SET", "gone", 1), ("DEL", "gone")])
        ring.await_true("it is forgotten", lambda: self.tombstones(ring, node) == 0)

    def forget(self, ring, observer, gone):
        ring.give_up(observer, gone)
        self.await_horizon(ring, observer)

    def remove_while_cut_off(self, ring, away):
        """Holds all links, until the first node has given up the one that has removed the keys."""
        with ring.client(ring.nodes[0]) as client, ring.client(away) as away_client:
            client.pipeline([("SET", key, "old") for key in KEYS])
            ring.await_settled()
            time.sleep(1)  # Until all know that all know of it.
            for link in ring.links.values():
                link.hold()
            away_client.pipeline([("DEL", key) for key in KEYS])
        self.await_horizon(ring, ring.nodes[0])

    def assert_keeps_removals(self, ring, early, away):
        """The node that was away returns, at first to one other only."""
        for pair in (early, away), (away, early):
            ring.links[pair].release()
        with ring.client(early) as client:
            ring.await_true("they have arrived", lambda: client.must("DBSIZE") == 0)
        time.sleep(2)  # A third of a round of collection.
        self.assertGreaterEqual(self.tombstones(ring, early), len(KEYS))

    def assert_given_up(self, ring, observer, node):
        self.assertIn(b"given up", ring.status_line(observer, node))
        self.assertRegex(ring.log(observer), "a node is given up.*:%d" % node.peer)
        with ring.client(observer) as client:
            client.must("SET", "new", "v")
            nothing = b":%d writes 0 bytes 0 slots 16384 " % node.peer
            ring.await_true("no writes are kept", lambda: nothing in client.must("RING", "HINTS"))

    def test_who_was_stopped_for_long_brings_nothing_back(self):
        with Ring(options=["--ring-hint-window=3"]) as ring:
            first, second, stopped = ring.nodes
            with ring.client(first) as client:
                client.pipeline([("SET", key, "old") for key in KEYS])
                client.must("SADD", "set", "old", "kept")
                # Too soon for the nodes to know that all have these writes.
                client.must("WAIT", 2, 0)
                ring.pause(stopped)
                client.pipeline([("DEL", key) for key in KEYS])
                client.must("SREM", "set", "old")
                client.must("SET", "new", "v")
                self.assertGreaterEqual(self.tombstones(ring, first), len(KEYS))
                for node in first, second:
                    ring.await_true("it is forgotten", lambda: self.tombstones(ring, node) == 0)
                self.assert_given_up(ring, first, stopped)
                ring.resume(stopped)
                ring.await_true(
                    "it has dropped what it had",
                    lambda: int(ring.ring_info(stopped)["ring_old_data_dropped"]) > 0,
                )
                ring.await_normal(ring.nodes)
                self.assertNotIn(b"given up", ring.status_line(first, stopped))
            ring.assert_equal(["new", "set"] + KEYS[:20])
            for node in ring.nodes:
                with ring.client(node) as client:
                    self.assertEqual(client.must("DBSIZE"), 2)
                    self.assertEqual(client.must("SMEMBERS", "set"), [b"kept"])
                    self.assertEqual(client.must("GET", "new"), b"v")

    def check_far_write_survives(self, is_one_way, **shape):
        """The second data center is given up and restarted."""

        def route(dialer, node):
            return HeldLink(node.peer) if (dialer.dc == "dc1") != (node.dc == "dc1") else None

        def has_dropped(node):
            return ring.figure(node, "ring_old_data_dropped") != 0

        def await_far(what, holds):
            ring.await_true(what, lambda: all(map(holds, far)))

        with DiskRing(options=["--storage-mode=durable"], route=route, **shape) as ring:
            first, far = ring.nodes[0], [node for node in ring.nodes if node.dc == "dc1"]
            ring.call(first, "SET", "old", 1)
            self.await_horizon(ring, first)
            for link in ring.links.values():
                link.hold()
            ring.call(first, "DEL", "old")
            ring.call(far[0], "SET", "far", 1)
            ring.call(far[0], "SAVE")
            for node in far:
                ring.kill(node)
            self.forget(ring, first, far)
            near = [node for node in ring.nodes if node not in far]
            ring.pause(*near)
            for node in far:
                ring.start(node)
            await_far("they serve", lambda node: self.state(ring, node) == "NORMAL")
            for (dialer, _), link in ring.links.items():
                if dialer in near or not is_one_way:
                    link.sever()
                    link.release()
            ring.resume(*near)
            if is_one_way:
                await_far("they are stale", lambda node: self.state(ring, node) != "NORMAL")
                ring.pause(*near)  # Before they are reached at addresses that they have told.
                time.sleep(7)  # More than they wait for peers that have less.
                self.assertFalse(any(map(has_dropped, far)))
                ring.resume(*near)
            for link in ring.links.values():
                link.release()
            await_far("they drop", has_dropped)
            ring.await_normal(ring.nodes)
            for node in ring.nodes:
                until(lambda n=node: ring.call(n, "KEYS", "*") == [b"far"], "the write", 30)

    @heavy
    def test_a_data_center_keeps_its_writes_when_a_majority_has_given_it_up(self):
        self.check_far_write_survives(is_one_way=False, dcs=3, racks=1)

    @heavy
    def test_a_data_center_keeps_its_writes_when_the_line_returns_one_way(self):
        self.check_far_write_survives(is_one_way=True, dcs=2, racks=2)

    @heavy
    def test_a_data_center_brings_nothing_back_because_another_had_left_before(self):
        with DiskRing(dcs=5, racks=1, options=["--storage-mode=durable"]) as ring:
            first, *_, dead, far = ring.nodes
            self.await_horizon(ring, first)
            ring.kill(dead)
            ring.call(first, "SET", "old", 1)
            time.sleep(3)
            ring.kill(far)
            ring.call(first, "DEL", "old")
            self.forget(ring, first, [dead, far])
            ring.start(far)
            ring.await_true("it drops", lambda: ring.figure(far, "ring_old_data_dropped"))
            ring.await_true("it serves", lambda: self.state(ring, far) == "NORMAL")
            self.assertIsNone(ring.call(far, "GET", "old"))

    def test_who_was_stopped_for_long_gets_no_quorum_for_old_data(self):
        """Its clients' requests are there before any heartbeat can tell it that it is stale."""
        keys = KEYS[:40]
        with Ring(options=["--ring-hint-window=3"]) as ring, contextlib.ExitStack() as stack:
            first, second, stopped = ring.nodes
            client = stack.enter_context(ring.client(first))
            client.pipeline([("SET", key, "old") for key in keys])
            ring.await_settled()
            time.sleep(1)  # Until all know that all know of it.
            waiting = [stack.enter_context(ring.client(stopped)) for _ in keys]
            for each in waiting:
                each.must("CLIENT", "CONSISTENCY", "READ", "DC_QUORUM")
                each.must("CLIENT", "CONSISTENCY", "WRITE", "DC_QUORUM")
            ring.pause(stopped)
            # More than its socket takes, so that it does not get the removals.
            for _ in range(240):
                client.must("SET", "filler", "v" * 100_000)
            client.pipeline([("DEL", key) for key in keys])
            for node in first, second:
                ring.await_true("it is forgotten", lambda: self.tombstones(ring, node) == 0)
            for i, (each, key) in enumerate(zip(waiting, keys)):
                each.send(*(("GET", key) if i % 2 else ("APPEND", key, "new")))
            ring.resume(stopped)
            replies = [each.read() for each in waiting]
            self.assertEqual([reply for reply in replies if reply in (b"old", len("oldnew"))], [])

    def test_who_started_while_another_was_away_brings_nothing_back(self):
        with Ring(racks=5, options=["--ring-hint-window=6"]) as ring:
            first, second, restarted, stopped, dead = ring.nodes
            with ring.client(first) as client:
                client.pipeline([("SET", key, "old") for key in KEYS])
                ring.await_settled()
                ring.kill(dead)
                for node in restarted, stopped:
                    ring.kill(node)
                    ring.start(node)
                    ring.await_true("it serves", lambda: self.state(ring, node) == "NORMAL")
                ring.pause(stopped)
                # More than its socket takes, so that it does not get the removals.
                for _ in range(60):
                    client.must("SET", "filler", "v" * 100_000)
                client.pipeline([("DEL", key) for key in KEYS])
                for node in first, second, restarted:
                    ring.await_true("it is forgotten", lambda: self.tombstones(ring, node) == 0)
                ring.resume(stopped)
                ring.await_true(
                    "it has dropped what it had",
                    lambda: int(ring.ring_info(stopped)["ring_old_data_dropped"]) > 0,
                )
                ring.await_true("it serves", lambda: self.state(ring, stopped) == "NORMAL")
            for node in first, stopped:
                with ring.client(node) as client:
                    self.assertEqual(client.must("EXISTS", *KEYS), 0)

    def test_removals_of_who_returns_stay_until_all_have_them(self):
        with Ring(options=["--ring-hint-window=3"], route=links_of_last_rack) as ring:
            early, _, away = ring.nodes
            self.remove_while_cut_off(ring, away)
            self.assert_keeps_removals(ring, early, away)
            for link in ring.links.values():
                link.release()
            ring.await_true("they go", lambda: self.tombstones(ring, early) < len(KEYS))
            ring.await_normal(ring.nodes)
            for node in ring.nodes:
                with ring.client(node) as client:
                    self.assertEqual(client.must("DBSIZE"), 0)

    @heavy
    def test_a_node_that_has_restarted_keeps_the_removals_of_who_returns(self):
        options = ["--ring-hint-window=8", "--storage-mode=durable"]
        with DiskRing(options=options, route=links_of_last_rack) as ring:
            early, _, away = ring.nodes
            self.remove_while_cut_off(ring, away)
            ring.kill(early)
            ring.start(early)
            ring.await_true("it serves", lambda: self.state(ring, early) == "NORMAL")
            self.assert_keeps_removals(ring, early, away)

    def test_removals_of_who_returns_outlast_a_restart(self):
        options = ["--ring-hint-window=3", "--storage-mode=durable", "--storage-fsync=always"]
        with DiskRing(options=options, route=links_of_last_rack) as ring:
            early, late, away = ring.nodes
            self.remove_while_cut_off(ring, away)
            self.assert_keeps_removals(ring, early, away)
            # Now only this disk has them.
            ring.kill(away)
            ring.kill(early)
            ring.start(early)
            ring.await_true("it serves", lambda: self.state(ring, early) == "NORMAL")
            for node in early, late:
                with ring.client(node) as client:
                    ring.await_true("they are gone", lambda: client.call("DBSIZE") == 0)

    @heavy
    def test_who_returns_hands_on_the_removals_of_who_was_away_with_it(self):
        def route(dialer, node):
            is_far = [each.rack in ("rack3", "rack4") for each in (dialer, node)]
            return HeldLink(node.peer) if is_far[0] != is_far[1] else None

        with Ring(racks=5, options=["--ring-hint-window=3"], route=route) as ring:
            *others, dead = ring.nodes
            self.remove_while_cut_off(ring, dead)
            ring.kill(dead)
            time.sleep(4)
            for link in ring.links.values():
                link.sever()  # What the dead node has sent is lost.
                link.release()
            ring.await_true(
                "it has dropped what it had",
                lambda: int(ring.ring_info(others[-1])["ring_old_data_dropped"]) > 0,
            )
            for node in others:
                self.await_horizon(ring, node)
            for node in others:
                with ring.client(node) as client:
                    self.assertEqual(client.must("EXISTS", *KEYS), 0)

    @heavy
    def test_who_is_stale_keeps_its_data_when_the_others_are_lost(self):
        with Ring(options=["--ring-hint-window=3"], route=links_of_last_rack) as ring:
            replaced, lost, stale = ring.nodes
            ring.call(stale, "MSET", *[word for key in KEYS for word in (key, "v")])
            self.await_horizon(ring, stale)
            for link in ring.links.values():
                link.hold()
            self.await_horizon(ring, replaced)
            ring.links[replaced, stale].sever()
            ring.links[replaced, stale].release()
            ring.await_true("it is stale", lambda: self.state(ring, stale) == "LOADING")
            ring.kill(replaced)
            ring.kill(lost)
            for link in ring.links.values():
                link.sever()
                link.release()
            ring.options = []  # With the usual window, only the operator gives up the third.
            ring.start(replaced)
            time.sleep(9)  # More than it waits for peers that have less.
            self.assertEqual(ring.figure(stale, "ring_old_data_dropped"), 0)
            self.assertIn(b"keeps its data until", ring.call(stale, "RING", "TASKS", "DEBUG"))
            ring.give_up(stale, [lost])
            ring.await_true("it serves", lambda: self.state(ring, stale) == "NORMAL")
            for node in (stale, replaced):
                until(lambda n=node: ring.call(n, "EXISTS", *KEYS) == len(KEYS), "it has all")

    def test_who_has_the_only_copy_keeps_it(self):
        with DiskRing(options=["--ring-hint-window=3", "--storage-mode=durable"]) as ring:
            first, second, away = ring.nodes
            with ring.client(first) as client:
                client.pipeline([("SET", key, "old") for key in KEYS])
            ring.await_settled()
            time.sleep(1)  # Until all know that all know of it.
            for node in ring.nodes:
                ring.kill(node)
            for node in first, second:
                shutil.rmtree(ring.path(node))
                ring.start(node)
            # They remember over a restart what they have never had.
            for restarted in [first, second], []:
                ring.await_true("it serves", lambda: self.state(ring, first) == "NORMAL")
                with ring.client(first) as client:
                    client.pipeline([("SET", KEYS[0], "new"), ("SET", "gone", 1), ("DEL", "gone")])
                ring.await_true("it is forgotten", lambda: self.tombstones(ring, first) == 0)
                for node in restarted:
                    ring.kill(node)
                    ring.start(node)
            ring.start(away)
            ring.await_true(
                "it has found that it is stale",
                lambda: int(ring.ring_info(away)["ring_old_data_dropped"]) > 0,
            )
            ring.await_normal(ring.nodes)
            for node in ring.nodes:
                with ring.client(node) as client:
                    ring.await_true("it has all", lambda: client.must("DBSIZE") == len(KEYS))
                    self.assertEqual(client.must("MGET", *KEYS[:2]), [b"new", b"old"])

    def leave_only_copy(self, ring):
        """Quorum writes that the first node misses and the second loses. The third stays away."""
        behind, emptied, newest = ring.nodes
        with ring.client(newest) as client:
            client.must("CLIENT", "CONSISTENCY", "WRITE", "DC_QUORUM")
            client.must("MSET", "kept", 1, "removed", 1)
            self.await_horizon(ring, behind)
            ring.kill(behind)
            ring.await_true("it writes", lambda: client.call("MSET", *KEYS) == b"OK")
            # Until then they are only in its log, which yields to that of the next leader.
            ring.await_true("it has merged them", lambda: client.must("EXISTS", KEYS[0]) == 1)
        for node in newest, emptied:
            ring.kill(node)
        shutil.rmtree(ring.path(emptied))
        for node in behind, emptied:
            ring.start(node)

    @heavy
    def test_what_only_one_has_is_remembered_over_a_crash_and_a_fill(self):
        options = ["--ring-hint-window=6", "--storage-mode=durable", "--storage-fsync=always"]
        with DiskRing(options=options) as ring:
            behind, emptied, newest = ring.nodes
            self.leave_only_copy(ring)
            ring.await_true("it serves", lambda: self.state(ring, emptied) == "NORMAL")
            with ring.client(emptied) as client:
                client.must("SET", "new", 1)
                time.sleep(0.1)
                client.must("SET", "new", 2)
            ring.kill(emptied)
            ring.start(emptied)
            ring.await_normal([behind, emptied])
            for node in behind, emptied:
                self.await_horizon(ring, node)
            ring.kill(behind)
            shutil.rmtree(ring.path(behind))
            ring.start(behind)
            ring.await_normal([behind, emptied])
            ring.kill(emptied)
            ring.start(newest)
            ring.await_true("it is stale", lambda: ring.figure(newest, "ring_old_data_dropped") > 0)
            ring.await_normal([behind, newest])
            with ring.client(behind) as client:
                wanted = KEYS[::2]
                ring.await_true("it has all", lambda: client.must("EXISTS", *wanted) == len(wanted))

    def test_who_has_the_newest_disk_keeps_what_an_older_one_lacks(self):
        options = ["--ring-hint-window=3", "--storage-mode=durable", "--storage-fsync=always"]
        with DiskRing(options=options) as ring:
            behind, emptied, newest = ring.nodes
            self.leave_only_copy(ring)
            ring.await_normal([behind, emptied])
            with ring.client(behind) as client:
                client.must("DEL", "removed")
            for node in behind, emptied:
                self.await_horizon(ring, node)
            # They remember over a restart what they lack.
            for node in behind, emptied:
                ring.kill(node)
            for node in behind, emptied:
                ring.start(node)
            ring.start(newest)
            ring.await_true("it is stale", lambda: ring.figure(newest, "ring_old_data_dropped") > 0)
            ring.await_normal(ring.nodes)
            wanted = sorted(key.encode() for key in KEYS[::2] + ["kept"])
            for node in ring.nodes:
                with ring.client(node) as client:
                    ring.await_true("it has all", lambda: client.must("DBSIZE") >= len(wanted))
                    self.assertEqual(sorted(client.must("KEYS", "*")), wanted)

    @heavy
    def test_disks_that_were_left_out_by_mistake_return_one_by_one(self):
        durable = ["--storage-mode=durable"]
        with DiskRing(options=durable) as ring:
            # The first disk has the least, the last one the most.
            for i, node in enumerate(ring.nodes):
                with ring.client(node) as client:
                    client.pipeline([("SET", key, "v") for key in KEYS[i::3]])
                time.sleep(1)
                ring.kill(node)
            ring.options = []
            for node in ring.nodes:
                Ring.start(ring, node)
            ring.await_normal(ring.nodes)
            self.await_horizon(ring, ring.nodes[0])
            # The ring without disks has an identity of its own.
            ring.options = durable + ["--storage-salvage=yes"]
            for node in ring.nodes:
                ring.kill(node)
                ring.start(node)
                ring.await_normal(ring.nodes)
                with ring.client(ring.nodes[-1]) as client:
                    ring.await_true("it has arrived", lambda: client.call("EXISTS", KEYS[0]) == 1)
            with ring.client(ring.nodes[0]) as client:
                ring.await_true("it has all", lambda: client.call("DBSIZE") == len(KEYS))

    @heavy
    def test_a_node_that_was_filled_meanwhile_keeps_what_it_has_learnt_over_a_restart(self):
        with DiskRing(options=["--storage-mode=durable", "--storage-fsync=no"]) as ring:
            donor, filled, away = ring.nodes
            with ring.client(donor) as client:
                client.pipeline([("SET", key, "old") for key in KEYS])
                self.await_horizon(ring, donor)
                ring.kill(away)
                ring.await_nodes_up(donor, 2)
                client.pipeline([("DEL", key) for key in KEYS[100:]])
                client.must("RING", "FORGET", "127.0.0.1:%d" % away.peer)
            self.await_horizon(ring, donor)
            ring.kill(filled)
            shutil.rmtree(ring.path(filled))
            ring.start(filled)
            ring.await_normal([donor, filled])
            ring.kill(donor)
            filled.process.terminate()
            filled.process.wait()
            for node in filled, away:
                ring.start(node)
            ring.await_normal([filled, away])
            for node in filled, away:
                with ring.client(node) as client:
                    self.assertEqual(client.must("DBSIZE"), 100)
            self.assertEqual(ring.figure(filled, "ring_old_data_dropped"), 0)

    def test_an_operator_says_that_a_node_is_gone(self):
        with Ring(racks=2) as ring:
            left, dead = ring.nodes
            address = b"127.0.0.1:%d" % dead.peer
            with ring.client(left) as client:
                client.pipeline([("SET", key, "v") for key in KEYS])
                self.assertEqual(client.call("RING", "FORGET", address), b"ERR that node is there")
                self.assertIn(b"ERR no such node", client.call("RING", "FORGET", "elsewhere:1"))
                ring.kill(dead)
                ring.await_nodes_up(left, 1)
                client.pipeline([("DEL", key) for key in KEYS[1:]])
                self.assertIn(b"forget", client.must("RING", "FORGET", address))
                ring.await_true("it is forgotten", lambda: self.tombstones(ring, left) == 0)
                self.assert_given_up(ring, left, dead)
                ring.start(dead)
                ring.await_normal(ring.nodes)
            ring.assert_equal(KEYS[:20])
            with ring.client(dead) as client:
                self.assertEqual(client.must("DBSIZE"), 2)

    def test_who_was_killed_while_it_dropped_its_data_does_not_pass_for_complete(self):
        """Nodes with older data dropped that for what was left."""
        options = ["--ring-hint-window=3", "--storage-mode=durable", "--storage-fsync=always"]
        with DiskRing(options=options) as ring:
            *others, stale = ring.nodes
            with ring.client(stale) as client:
                client.pipeline([("SET", key, "v") for key in KEYS])
                time.sleep(2)  # Until all know that all know of it.
                ring.pause(stale)
                self.await_horizon(ring, others[0])
                ring.resume(stale)
                keys = lambda: resp_client.info(client, "keyspace").get("db0", "keys=0")
                drops = lambda: int(keys().split(",")[0][5:]) < len(KEYS) / 2
                # It may be filled again between two looks.
                until(lambda: drops() or "filled anew" in ring.log(stale), "it drops them")
            for node in ring.nodes:
                ring.kill(node)
            ring.start(stale)
            time.sleep(5)  # Other nodes serve alone after three seconds.
            with ring.client(stale) as client:
                if client.call("DBSIZE") == len(KEYS):
                    self.skipTest("the kill came after the node was filled again")
                self.assertEqual(self.state(ring, stale), "LOADING")
                self.assertRegex(client.must("RING", "TASKS", "DEBUG"), b"complete 0 .* horizon 0 ")
                self.assertIn(b"0 absent 1 absent", client.must("RING", "TASKS", "DEBUG"))
                self.assertRegex(client.call("SAVE"), b"^LOADING")
            ring.give_up(stale, others)
            ring.await_true("it serves", lambda: self.state(ring, stale) == "NORMAL")

    def test_nodes_that_were_forgotten_do_not_undo_what_was_written_without_them(self):
        with DiskRing(options=["--ring-hint-window=3", "--storage-mode=durable"]) as ring:
            left, *others = ring.nodes
            self.await_horizon(ring, left)
            for node in others:
                ring.kill(node)
            ring.await_nodes_up(left, 1)
            with ring.client(left) as client:
                for node in others:
                    words = "RING", "FORGET", "127.0.0.1:%d" % node.peer
                    self.assertRegex(client.call(*words), b"^ERR most replicas .* FORCE$")
                    self.assertEqual(client.call(*words, "NOW"), b"ERR syntax error")
                ring.give_up(left, others)
                client.pipeline([("SET", key, "v") for key in KEYS])
                self.await_horizon(ring, left)
                ring.pause(left)
                for node in others:
                    ring.start(node)
                ring.await_true("it serves", lambda: self.state(ring, others[0]) == "NORMAL")
                self.await_horizon(ring, others[0])
                ring.resume(left)
            with ring.client(others[0]) as client:
                ring.await_true("it has all", lambda: client.call("DBSIZE") == len(KEYS))

    @heavy
    def test_nor_does_who_has_forgotten_them_undo_what_they_have_written(self):
        with DiskRing(options=["--storage-mode=durable", "--storage-fsync=no"]) as ring:
            left, *others = ring.nodes
            self.await_horizon(ring, left)
            ring.kill(left)
            with ring.client(others[0]) as client:
                client.pipeline([("SET", key, "v") for key in KEYS])
            for node in others:
                ring.kill(node)
            ring.start(left)
            ring.await_true("it serves", lambda: self.state(ring, left) == "NORMAL")
            with ring.client(left) as client:
                ring.give_up(left, others)
                self.await_horizon(ring, left)
                ring.start(others[0])
                ring.await_true("it has all", lambda: client.call("DBSIZE") == len(KEYS))


if __name__ == "__main__":
    local_ring.main(at_once=3)
