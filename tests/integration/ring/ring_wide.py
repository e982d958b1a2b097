#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Commands that look at all keys, or remove them, on rings whose racks differ or lag."""

import itertools
import os
import shutil
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

import local_ring
from held_link import HeldLink
from local_ring import DiskRing, Ring
from resp_client import Error, encode
from tally import until

QUORUM = ["--ring-read-consistency=dc_quorum", "--ring-write-consistency=dc_quorum"]
MULTI, EXEC = ("MULTI",), ("EXEC",)


class UnequalRacksTest(unittest.TestCase):
    """The first rack has one node, the others have two."""

    @classmethod
    def setUpClass(cls):
        cls.ring = Ring(racks=3, nodes=2)
        del cls.ring.nodes[1]
        cls.enterClassContext(cls.ring)

    def setUp(self):
        self.clients = [self.enterContext(self.ring.client(node)) for node in self.ring.nodes]
        self.alone, self.shared = self.clients[:2]
        self.alone.must("FLUSHALL")
        self.keys = [b"w_%d" % i for i in range(100)]
        self.alone.pipeline([("SET", key, key) for key in self.keys])
        self.assertEqual(self.alone.must("WAIT", 2, 0), 2)

    def test_a_script_does_not_count_a_part_of_the_keys(self):
        count = ("EVAL", "return redis.call('DBSIZE')", 0)
        self.assertEqual(self.alone.must(*count), len(self.keys))
        self.assertEqual(self.shared.must(*count), len(self.keys))

    def test_a_cursor_is_good_on_any_node(self):
        for pool in itertools.permutations(self.clients[:4], 2):
            found, cursor = [], 0
            for client in itertools.cycle(pool):
                cursor, keys = client.must("SCAN", cursor)
                found += keys
                if cursor == b"0":
                    break
            self.assertEqual(sorted(found), sorted(self.keys))

    def test_a_cursor_that_no_node_has_given_is_past_the_end(self):
        for client in self.clients:
            self.assertEqual(client.must("SCAN", 1 << 63), [b"0", []])
            self.assertIn("syntax error", str(client.call("SCAN", 1 << 63, "COUNT", 0)))

    def test_the_cursor_of_a_collection_is_good_on_any_node(self):
        members = [b"m%d" % i for i in range(1000)]
        self.alone.must("SADD", "set", *members)
        self.alone.must("HSET", "hash", *[word for each in members for word in (each, 1)])
        self.alone.must("ZADD", "zset", *[word for each in members for word in (1, each)])
        self.assertEqual(self.alone.must("WAIT", 2, 0), 2)
        scans = [("SSCAN", "set", 1), ("HSCAN", "hash", 2), ("ZSCAN", "zset", 2)]
        for level, (command, key, step) in itertools.product(["dc_quorum", "dc_one"], scans):
            found, cursor = [], 0
            for client in itertools.islice(itertools.cycle(self.clients), len(members)):
                client.must("CLIENT", "CONSISTENCY", "READ", level)
                cursor, elements = client.must(command, key, cursor)
                found += elements[::step]
                if cursor == b"0":
                    break
            self.assertCountEqual(found, members)

    def test_no_command_sees_a_part_of_the_keys_as_all(self):
        sort = ("SORT", "list", "GET", "w_*")
        self.alone.must("RPUSH", "list", *range(8))
        self.assertEqual(self.alone.must("WAIT", 2, 0), 2)
        self.assertEqual(self.alone.must(*sort), self.keys[:8])
        self.assertEqual(self.alone.pipeline([MULTI, sort, EXEC])[-1], [self.keys[:8]])
        self.assertEqual(self.shared.must(*sort), self.keys[:8])
        self.assertEqual(self.shared.pipeline([MULTI, sort, EXEC])[-1], [self.keys[:8]])
        # Now the origins of the keys run it, which may have a part of the keys only.
        self.alone.must("CLIENT", "CONSISTENCY", "WRITE", "dc_quorum")
        self.assertEqual(self.alone.must(*sort), self.keys[:8])
        count = [MULTI, ("SET", "key", 1), ("DBSIZE",), EXEC]
        self.assertEqual(self.alone.pipeline(count)[-1], [b"OK", len(self.keys) + 2])


class SettingsTest(unittest.TestCase):
    def test_the_node_of_a_client_decides_which_databases_a_transaction_has(self):
        def place(node, number):
            node.command = ["env", "DYNO_CLIENT_DATABASES=%d" % (16, 2)[number]]

        with Ring(racks=1, nodes=2, place=place) as ring:
            for node, owner, db in ((0, 1, 5), (1, 0, 0)):
                (key,) = ring.keys_of(ring.nodes[owner], 1)
                with ring.client(ring.nodes[node]) as client:
                    client.pipeline([MULTI, ("SELECT", 5), ("SET", key, 1), EXEC])
                    self.assertIn(b" db=%d " % db, client.must("CLIENT", "INFO"))
                    self.assertEqual(client.must("GET", key), b"1")

    def test_another_rack_tells_all_keys_while_a_node_of_this_one_is_away(self):
        keys = [b"k%d" % i for i in range(100)]
        with Ring(racks=2, nodes=2) as ring, ring.client(ring.nodes[0]) as client:
            client.pipeline([("SET", key, 1) for key in keys] + [("WAIT", 1, 0)])
            cursor, scanned = client.must("SCAN", 0)
            ring.kill(ring.nodes[1])
            ring.await_nodes_up(ring.nodes[0], 3)
            while cursor != b"0":
                cursor, more = client.must("SCAN", cursor)
                scanned += more
            self.assertCountEqual(scanned, keys)
            self.assertCountEqual(client.must("KEYS", "*"), keys)
            self.assertEqual(client.must("DBSIZE"), len(keys))
            self.assertEqual(client.pipeline([("FLUSHALL",), ("DBSIZE",)]), [b"OK", 0])

    def test_a_quorum_read_of_all_keys_needs_a_quorum_of_each(self):
        with Ring(nodes=2, options=QUORUM) as ring, ring.client(ring.nodes[0]) as client:
            client.must("SET", "k", 1)
            for node in ring.nodes[2], ring.nodes[5]:
                ring.kill(node)
            ring.await_nodes_up(ring.nodes[0], 4)
            self.assertEqual(client.must("DBSIZE"), 1)
            ring.kill(ring.nodes[3])
            ring.await_nodes_up(ring.nodes[0], 3)
            refusal = b"CLUSTERDOWN quorum unavailable, 1 of 2 answered"
            for words in ("DBSIZE",), ("KEYS", "*"), ("SCAN", 0), ("RANDOMKEY",):
                self.assertEqual(client.call(*words), refusal)
            client.must("CLIENT", "CONSISTENCY", "READ", "DC_ONE")
            self.assertEqual(client.must("DBSIZE"), 1)

    def test_scans_and_counts_go_on_while_their_node_ends(self):
        names = [b"k%d" % i for i in range(1000)]
        with Ring(racks=2, nodes=lambda _, rack: 2 + rack) as ring:
            client, ending = self.enterContext(ring.client(ring.nodes[0])), ring.nodes[1]
            key = ring.keys_of(ending, 1)[0]
            client.must("SELECT", 1)
            client.pipeline([("SET", name, 1) for name in names])
            client.pipeline([("SELECT", 0), ("SADD", key, *names), ("WAIT", 1, 0)])
            scans = []
            for db, command in (0, ("SSCAN", key)), (1, ("SCAN",)):
                client.must("SELECT", db)
                cursor, found = 0, []
                while len(found) < 700:
                    cursor, more = client.must(*command, cursor)
                    found += more
                scans.append((db, command, cursor, found))
            ending.process.terminate()
            while ending.process.poll() is None:
                self.assertEqual(client.must("DBSIZE"), len(names))
            for db, command, cursor, found in scans:
                client.must("SELECT", db)
                while cursor != b"0":
                    cursor, more = client.must(*command, cursor)
                    found += more
                self.assertEqual(set(found), set(names))

    def test_scans_with_two_data_centers(self):
        names = [b"k%d" % i for i in range(1000)]

        def scanned(clients, *command):
            cursor, found = 0, set()
            for client in itertools.islice(itertools.cycle(clients), len(names)):
                cursor, more = client.must(*command, cursor)
                found.update(more)
                if cursor == b"0":
                    break
            return found

        with Ring(dcs=2, racks=2, options=["--ring-wan-rate=64kb"]) as ring:
            far, _, drained, near = [self.enterContext(ring.client(node)) for node in ring.nodes]
            near.must("SADD", "set", *names)
            ring.await_settled()
            self.assertEqual(scanned([far, near], "SSCAN", "set"), set(names))
            # The other data center lags, so the scan must stay in this one.
            near.pipeline([("DEL", "set")] + [("SET", name, os.urandom(1000)) for name in names])
            self.assertEqual(near.must("WAIT", 1, 0), 1)
            drained.must("RING", "DRAIN")
            time.sleep(0.3)
            self.assertEqual(scanned([drained], "SCAN"), set(names))

    def test_levels_are_set_on_all_nodes_and_those_that_are_away_are_named(self):
        with Ring(racks=3) as ring:
            clients = [self.enterContext(ring.client(node)) for node in ring.nodes]

            def levels(side, asked):
                return [each.must("CONFIG", "GET", f"{side}-consistency")[1] for each in asked]

            clients[0].must("RING", "CONSISTENCY", "WRITE", "dc_quorum")
            self.assertEqual(levels("write", clients), [b"dc_quorum"] * 3)
            self.assertIn(b"dc_one", clients[0].call("RING", "CONSISTENCY", "READ", "many"))
            self.assertIn(b"syntax", clients[0].call("RING", "CONSISTENCY", "ALL", "dc_one"))
            clients[1].must("ACL", "SETUSER", "app", "on", "nopass", "~*", "+@all", "-@admin")
            with ring.client(ring.nodes[1]) as app:
                app.must("AUTH", "app", "any")
                self.assertIn(b"NOPERM", app.call("RING", "CONSISTENCY", "READ", "dc_quorum"))
            self.assertEqual(levels("read", clients), [b"dc_one"] * 3)
            ring.kill(ring.nodes[2])
            refusal = clients[0].call("RING", "CONSISTENCY", "WRITE", "dc_one")
            self.assertIn(b"away: 127.0.0.1:%d" % ring.nodes[2].peer, refusal)
            self.assertEqual(levels("write", clients[:2]), [b"dc_one"] * 2)

    def test_a_level_that_is_set_at_one_node_reaches_all_and_outlives_their_restarts(self):
        def levels(node):
            with ring.client(node) as client:
                return client.must("CONFIG", "GET", "read-consistency", "write-consistency")[1::2]

        def set_at(node, *words):
            with ring.client(node) as client:
                client.must("CONFIG", "SET", *words)

        wanted = [b"dc_safe_quorum", b"dc_quorum"]
        with Ring(racks=3) as ring:
            set_at(ring.nodes[0], "write-consistency", "dc_quorum")
            set_at(ring.nodes[1], "read-consistency", "dc_safe_quorum")
            ring.await_true("all know", lambda: [*map(levels, ring.nodes)] == [wanted] * 3)
            for node in ring.nodes:
                ring.kill(node)
                ring.start(node)
                ring.await_normal(ring.nodes)
                self.assertEqual(levels(node), wanted)

    def test_keys_have_the_tokens_of_dynomite(self):
        with Ring(racks=1, nodes=2, options=["--ring-hash=murmur"]) as ring:
            first, second = (self.enterContext(ring.client(node)) for node in ring.nodes)
            self.assertIn(b"token 3303027599,", first.must("RING", "OWNERS", "foo"))
            first.must("MSET", "foo", 1, "a", 2)
            self.assertEqual(second.must("MGET", "foo", "a"), [b"1", b"2"])


class OneRackTest(unittest.TestCase):
    """Keys have no versions: their owner watches them for the clients of other nodes."""

    def setUp(self):
        self.ring = self.enterContext(Ring(racks=1, nodes=2))
        self.client, self.owner = (self.enterContext(self.ring.client(n)) for n in self.ring.nodes)
        there = b":%d" % self.ring.nodes[1].peer
        self.key = next(i for i in range(99) if there in self.client.must("RING", "OWNERS", i))

    def runs_after(self, *commands):
        self.assertEqual(self.client.call("WATCH", self.key), b"OK")
        self.owner.pipeline(commands)
        return self.client.pipeline([MULTI, ("INCR", self.key), EXEC])[-1] is not None

    def test_exec_fails_after_any_change(self):
        key = self.key
        self.assertFalse(self.runs_after(("SET", key, 1), ("DEL", key)))
        self.assertTrue(self.runs_after(("GET", key)))
        self.assertFalse(self.runs_after(("SET", key, 1)))
        self.assertTrue(self.runs_after(("SELECT", 1), ("SET", key, 1), ("SELECT", 0)))
        self.assertFalse(self.runs_after(("FLUSHALL",)))
        self.owner.must("SET", key, 1, "PX", 300)
        self.client.must("WATCH", key)
        time.sleep(0.31)
        self.assertIsNone(self.client.pipeline([MULTI, ("INCR", key), EXEC])[-1])

    def test_no_update_is_lost(self):
        def count(node):
            with self.ring.client(node) as client:
                for _ in range(100):
                    done = None
                    while done is None:
                        client.must("WATCH", self.key)
                        number = int(client.must("GET", self.key) or 0)
                        done = client.pipeline([MULTI, ("SET", self.key, number + 1), EXEC])[-1]

        with ThreadPoolExecutor(4) as pool:
            list(pool.map(count, self.ring.nodes * 2))
        self.assertEqual(self.client.must("GET", self.key), b"400")

    def test_watches_that_nobody_ends_are_bounded(self):
        self.client.must("WATCH", self.key)
        with self.ring.client(self.ring.nodes[0]) as other:
            for i in range(200):
                other.pipeline([("WATCH", "{%d}%d" % (self.key, i) + "k" * 100_000), ("UNWATCH",)])
        held = self.ring.ring_info(self.ring.nodes[1])["ring_watched_here_for_others"]
        self.assertIn(int(held), range(1, 60))
        self.assertIsNone(self.client.pipeline([MULTI, ("INCR", self.key), EXEC])[-1])
        self.assertTrue(self.runs_after())


class PartsOfAFlushTest(unittest.TestCase):
    def test_a_late_part_removes_no_keys_of_other_nodes(self):
        options = ["--storage-mode=durable"]
        with DiskRing(racks=2, nodes=lambda _, rack: 2 - rack, options=options) as ring:
            early, late, whole = ring.nodes
            new, old = ring.keys_of(early, 20), ring.keys_of(late, 20)
            with ring.client(early) as flusher, ring.client(early) as writer:
                writer.pipeline([("SET", key, "old") for key in old + new])
                ring.await_settled()
                ring.pause(late)
                flusher.send("FLUSHALL")
                ring.await_true("its own part", lambda: not writer.must("EXISTS", *new))
                writer.pipeline([("SET", key, "new") for key in new])
                ring.resume(late)
                self.assertEqual(flusher.read(), b"OK")
            for is_wiped in (None, False, True):
                ring.await_settled()
                if is_wiped is not None:
                    ring.kill(whole)
                    if is_wiped:
                        shutil.rmtree(ring.path(whole))
                    ring.start(whole)
                    ring.await_normal(ring.nodes)
                with ring.client(whole) as client:
                    self.assertEqual(client.must("MGET", *new, *old), [b"new"] * 20 + [None] * 20)


class QuorumTest(unittest.TestCase):
    def test_a_flush_is_ordered_with_the_writes_of_all_origins(self):
        def route(dialer, node):
            is_slow = {dialer.rack, node.rack} == {"rack0", "rack2"}
            return HeldLink(node.peer) if is_slow else None

        keys = ["k%d" % i for i in range(12)]
        with Ring(options=QUORUM, route=route) as ring:
            first, second, third = (self.enterContext(ring.client(node)) for node in ring.nodes)
            for link in ring.links.values():
                link.delay_seconds = 0.02
            for key in keys:
                third.must("SET", key, "old")
                first.must("FLUSHALL")
                self.assertEqual(second.must("SET", key, "new", "NX"), b"OK")
                time.sleep(0.03)
                self.assertEqual(third.must("GET", key), b"new")

    def test_reads_of_all_keys_show_what_other_racks_have_acknowledged(self):
        def route(dialer, node):
            return HeldLink(node.peer) if "rack2" in (dialer.rack, node.rack) else None

        counts = {
            "DBSIZE": lambda client: client.must("DBSIZE"),
            "KEYS": lambda client: len(client.must("KEYS", "*")),
            "SCAN": lambda client: len(client.must("SCAN", 0, "COUNT", 100000)[1]),
        }
        for cluster in ("no", "yes"):
            options = [*QUORUM, "--ring-redis-cluster=" + cluster, "--ring-redirect=no"]
            with Ring(options=options, route=route) as ring:
                clients = [self.enterContext(ring.client(node)) for node in ring.nodes]
                for link in ring.links.values():
                    link.delay_seconds = 0.1
                written = 0
                for name, count in counts.items():
                    clients[0].must("CLIENT", "CONSISTENCY", "WRITE", "dc_one")
                    clients[0].pipeline([("SET", "%s%d" % (name, i), 1) for i in range(30)])
                    clients[0].must("WAIT", 1, 0)
                    written += 30
                    self.assertEqual(count(clients[2]), written, (name, cluster))

    def test_reads_of_all_keys_in_every_data_center_show_what_another_has_written(self):
        def route(dialer, node):
            return HeldLink(node.peer) if (node.dc, node.rack) == ("dc0", "rack2") else None

        options = ["--ring-%s-consistency=dc_each_safe_quorum" % kind for kind in ("read", "write")]
        with Ring(dcs=2, options=options + ["--ring-timeout=20s"], route=route) as ring:
            with ring.client(ring.nodes[2]) as reader, ring.client(ring.nodes[3]) as writer:
                until(lambda: reader.call("DBSIZE") == 0, "both data centers have leaders")
                for link in ring.links.values():
                    link.delay_seconds = 0.15
                for i in range(8):
                    writer.must("SET", i, 1)
                    self.assertEqual(reader.must("DBSIZE"), i + 1)

    def test_a_node_that_stood_still_counts_all_keys_or_says_that_it_cannot(self):
        with Ring(options=QUORUM) as ring:
            first, _, third = (self.enterContext(ring.client(node)) for node in ring.nodes)
            ring.pause(ring.nodes[2])
            ring.await_nodes_up(ring.nodes[0], 2)
            ring.await_nodes_up(ring.nodes[1], 2)
            first.pipeline([("SET", "k%d" % i, "x" * 500) for i in range(20000)])
            third.send("DBSIZE")
            ring.resume(ring.nodes[2])
            reply = third.read()
            while isinstance(reply, Error) and reply.startswith(b"TRYAGAIN"):
                reply = third.call("DBSIZE")
            self.assertEqual(reply, 20000)

    def test_a_node_without_replicas_is_waited_for_through_a_pause(self):
        with Ring(racks=1, nodes=2) as ring, ring.client(ring.nodes[0]) as client:
            client.must("MSET", *range(200))
            ring.pause(ring.nodes[1])
            client.send("DBSIZE")
            time.sleep(3)
            ring.resume(ring.nodes[1])
            self.assertEqual(client.read_reply(), 100)

    def test_a_rack_that_is_read_in_place_of_another_has_to_catch_up_too(self):
        def route(dialer, node):
            return HeldLink(node.peer) if {dialer.rack, node.rack} == {"rack1", "rack2"} else None

        with Ring(options=QUORUM, nodes=lambda _, rack: 2 if rack == 0 else 1, route=route) as ring:
            near, sibling, behind, far = ring.nodes
            for link in ring.links.values():
                link.hold()
            for node in behind, far:
                ring.await_nodes_up(node, 3)
            with ring.client(far) as writer, ring.client(near) as reader:
                written = sum(writer.call("SET", "k%d" % i, 1) == b"OK" for i in range(100))
                ring.pause(sibling)
                reply = reader.call("DBSIZE")
                self.assertTrue(isinstance(reply, Error) or reply >= written, reply)

    def test_reads_of_all_keys_do_not_wait_for_nodes_that_do_not_serve(self):
        with Ring(options=QUORUM) as ring, ring.client(ring.nodes[0]) as client:
            client.must("SET", "k", "v")
            for state in ("writes_only", "standby"):
                ring.set_state(ring.nodes[1], state)
                self.assertEqual(client.call("DBSIZE"), 1, state)
            ring.set_state(ring.nodes[1], "normal")
            ring.await_normal(ring.nodes)
            ring.pause(ring.nodes[2])
            client.send("CLIENT", "REPLY", "SKIP")
            client.send("KEYS", "*")
            self.assertEqual(client.call("DBSIZE"), 1)

    def test_nodes_flush_at_the_same_time(self):
        def flush(node):
            with ring.client(node) as client:
                return {client.call("FLUSHALL") for _ in range(5)}

        with Ring(nodes=2, options=QUORUM) as ring, ThreadPoolExecutor(3) as pool:
            self.assertEqual(set().union(*pool.map(flush, ring.nodes[::2])), {b"OK"})

    def test_a_flush_has_no_rivals(self):
        keys = ["n%d" % i for i in range(20)]
        with Ring(options=QUORUM) as ring, ring.client(ring.nodes[0]) as client:
            for _ in range(20):
                # Its keys have several origins, so that nodes reserve slots from now on.
                client.pipeline([MULTI, *(("GET", key) for key in keys), ("SET", "a", 1), EXEC])
                time.sleep(0.05)
                client.pipeline([("INCR", key) for key in keys])
                self.assertEqual(client.call("FLUSHALL"), b"OK")

    def test_a_destination_in_another_database_is_compared_after_a_failure(self):
        def route(dialer, node):
            return HeldLink(node.peer) if (dialer.rack, node.rack) == ("rack0", "rack2") else None

        keys = ["k%d" % i for i in range(60)]
        with Ring(options=QUORUM, route=route) as ring, ring.client(ring.nodes[1]) as client:
            client.pipeline([("SET", key, "source") for key in keys])
            ring.await_settled()
            for link in ring.links.values():
                link.hold(back=False)
            writes = [("SET", key, "there") for key in keys]
            client.pipeline([("SELECT", 1), *writes, ("SELECT", 0)])
            ring.kill(ring.nodes[0])
            for link in ring.links.values():
                link.sever()
            for node in ring.nodes[1:]:
                ring.await_nodes_up(node, 2)
            moves = [("MOVE", key, 1) for key in keys[::2]]
            copies = [("COPY", key, key, "DB", 1) for key in keys[1::2]]
            self.assertEqual(set(client.pipeline(moves + copies)), {0})

    def test_a_node_that_stood_still_does_not_flush_later_writes(self):
        with Ring(options=QUORUM) as ring, ring.client(ring.nodes[0]) as client:
            ring.pause(ring.nodes[2])
            client.must("FLUSHALL")
            client.must("MSET", *range(200))
            ring.resume(ring.nodes[2])
            ring.await_normal(ring.nodes)
            ring.await_settled()
            self.assertEqual(client.must("DBSIZE"), 100)

    def test_a_watch_sees_changes_that_were_undone_and_no_expiry_before_it(self):
        write = [MULTI, ("SET", "{k}other", 1), EXEC]
        with Ring(options=QUORUM) as ring:
            one, other = (self.enterContext(ring.client(node)) for node in ring.nodes[:2])
            one.must("SADD", "k", "a")
            for key in ("k", "{k}new"):
                one.must("WATCH", key)
                other.pipeline([("SADD", key, "b"), ("SREM", key, "b")])
                self.assertIsNone(one.pipeline(write)[-1])
                self.assertEqual(one.pipeline([("WATCH", key), *write])[-1], [b"OK"])
            for _ in range(15):
                one.must("SET", "k", "lock", "PX", 2)
                time.sleep(0.006)
                self.assertEqual(one.pipeline([("WATCH", "k"), *write])[-1], [b"OK"])

    def test_no_transaction_runs_without_the_guard_that_it_has_asked_for(self):
        with Ring(racks=1, nodes=2) as ring:
            own, other = ring.nodes
            (key,) = ring.keys_of(other, 1)
            write = [MULTI, ("INCR", key), EXEC]
            clients = [self.enterContext(ring.client(own)) for _ in range(4)]
            careless, retrying, guarded, local = clients
            ring.kill(other)
            for client in clients:
                self.assertNotEqual(client.call("WATCH", key), b"OK")
            ring.start(other)
            ring.await_normal(ring.nodes)
            until(lambda: retrying.call("WATCH", key) == b"OK", "the owner answers")
            self.assertIn(b"a WATCH has failed", careless.pipeline(write)[-1])
            self.assertEqual(retrying.pipeline(write)[-1], [1])
            until(lambda: careless.pipeline(write)[-1] == [2], "the next one runs")
            other_key = [MULTI, ("INCR", "unwatched"), EXEC]
            self.assertIn(b"a WATCH has failed", guarded.pipeline(other_key)[-1])
            self.assertEqual(guarded.pipeline(other_key)[-1], [1])
            local.must("UNWATCH")
            self.assertEqual(local.pipeline(write)[-1], [3])

    def test_a_transaction_that_reads_many_keys(self):
        with Ring(options=QUORUM) as ring, ring.client(ring.nodes[0]) as client:
            self.assertEqual(client.pipeline([MULTI, ("EXISTS", *["k"] * 70_000), EXEC])[-1], [0])
            many = [MULTI, ("EXISTS", *range(70_000)), EXEC]
            for node in ring.nodes[:2]:
                with ring.client(node) as own:
                    self.assertEqual(own.pipeline(many)[-1], [0])

    def test_users_watches_and_a_flush_in_a_transaction(self):
        with Ring(options=QUORUM) as ring, ring.client(ring.nodes[1]) as client:
            ring.await_leader(ring.nodes[0], "key")
            client.must("SET", "secret_1", "text")
            client.must("ACL", "SETUSER", "app", "on", ">word", "~app*", "+@all")
            with ring.client(ring.nodes[1]) as user:
                user.must("AUTH", "app", "word")
                user.must("RPUSH", "app", 1)
                for name in ("SORT", "SORT_RO"):
                    self.assertIn(b"denied", user.call(name, "app", "GET", "secret_*"))
                    self.assertIn(b"denied", user.call(name, "app", "GET", "#"))
                self.assertEqual(user.call("SORT", "app", "BY", "get", "ALPHA"), [b"1"])

            def memory_after_watch(key):
                client.must("WATCH", key)
                return int(client.must("CLIENT", "INFO").split(b"tot-mem=")[1].split()[0])

            names = ["%d" % i + "k" * 10_000 for i in range(100)]
            self.assertLess(max(memory_after_watch(names[0]) for _ in names), 500_000)
            self.assertGreater(max(memory_after_watch(name) for name in names), 1_000_000)
            self.assertIn(b"at most 4096", client.call("WATCH", *range(5000)))
            client.must("UNWATCH")

            with ring.client(ring.nodes[0]) as leaving:
                leaving.send_raw(encode(("SELECT", 0)) + encode(("FLUSHALL",)))
            ring.await_true("it has run", lambda: client.must("DBSIZE") == 0)

            client.must("SET", "key", 1)
            flush = [MULTI, ("FLUSHALL",), EXEC]
            self.assertEqual(client.pipeline(flush)[-1], [b"OK"])
            self.assertEqual(client.must("DBSIZE"), 0)
            for node in ring.nodes[::2]:
                ring.kill(node)
            ring.await_true("no quorum", lambda: b"NOREPLICAS" in client.call("SET", "key", 1))
            self.assertIn(b"NOREPLICAS", client.pipeline(flush)[-1])


if __name__ == "__main__":
    local_ring.main()
