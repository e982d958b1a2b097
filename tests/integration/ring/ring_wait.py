#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""WAIT on rings of real processes: it counts the racks that have what the client wrote.

The count is checked on the nodes themselves, which show the write at once, since they read at
DC_ONE.
"""

import shutil
import threading
import time
import unittest

import local_ring
from local_ring import DiskRing, Ring
from tally import ALLOWANCE

KEYS = ["k%d" % i for i in range(12)]  # Of all nodes of a rack, and preferred by all racks.


class WaitTest(unittest.TestCase):
    def assert_waits(self, client, replicas, timeout_ms, expected):
        """It has waited for as long as it was told when there were not enough."""
        began = time.monotonic()
        self.assertEqual(client.must("WAIT", replicas, timeout_ms), expected)
        took_ms = (time.monotonic() - began) * 1000
        if expected < replicas:
            self.assertGreaterEqual(took_ms, timeout_ms - 1)
            self.assertLess(took_ms, timeout_ms + 5000 * ALLOWANCE)

    def test_all_racks_have_it(self):
        with Ring() as ring:
            stopping = threading.Event()

            def write(node):
                with ring.client(node) as client:
                    while not stopping.is_set():
                        client.pipeline([("INCR", "busy%d" % i) for i in range(200)])

            writers = [threading.Thread(target=write, args=(node,)) for node in ring.nodes]
            for writer in writers:
                writer.start()
            a, b, c = (ring.client(node) for node in ring.nodes)
            with a, b, c:
                for i in range(300):
                    # In one pipeline, so that nothing has left the node when WAIT begins.
                    self.assertEqual(a.pipeline([("SET", "k", i), ("WAIT", 2, 0)]), [b"OK", 2])
                    self.assertEqual(b.must("GET", "k"), b"%d" % i)
                    self.assertEqual(c.must("GET", "k"), b"%d" % i)
                stopping.set()
                for writer in writers:
                    writer.join()
                self.assertGreaterEqual(a.must("WAIT", 1, 0), 1)
                self.assertEqual(a.must("WAIT", 0, 0), 2)

    def test_it_keeps_nobody_waiting_but_its_client(self):
        with Ring() as ring:
            node = ring.nodes[0]
            with ring.client(node) as client, ring.client(node) as other:
                self.assertEqual(client.must("WAIT", 2, 0), 2)
                self.assert_waits(client, 3, 200, 2)
                client.must("MULTI")
                client.must("SET", "k", "v")
                client.must("WAIT", 3, 0)
                self.assertEqual(client.must("EXEC")[0], b"OK")
                for words in (("x", 0), (0, "x"), (0, -1), (0, 2**63 - 1)):
                    self.assertEqual(client.call("WAIT", *words)[:4], b"ERR ")
                waiting = [ring.client(node) for _ in range(50)]
                for each in waiting:
                    each.send("WAIT", 3, 0)
                    each.send("PING")
                for _ in range(100):
                    began = time.monotonic()
                    other.must("SET", "k", "v")
                    self.assertLess(time.monotonic() - began, 5 * ALLOWANCE)
                for each in waiting:
                    each.close()
                ring.await_true(
                    "they have left", lambda: other.must("CLIENT", "LIST").count(b"id=") == 2
                )

    def test_a_rack_is_away(self):
        with Ring() as ring:
            away = ring.nodes[2]
            with ring.client(ring.nodes[0]) as client:
                ring.pause(away)
                client.must("SET", "k", "1")
                self.assertGreaterEqual(client.must("WAIT", 1, 0), 1)
                self.assert_waits(client, 2, 300, 1)
                client.send("WAIT", 2, 0)
                time.sleep(0.1)
                ring.resume(away)
                self.assertEqual(client.read_reply(), 2)
                ring.kill(away)
                client.must("SET", "k", "2")
                self.assertEqual(client.must("WAIT", 1, 0), 1)
                self.assert_waits(client, 2, 300, 1)
                client.send("WAIT", 2, 0)
                ring.start(away)
                self.assertEqual(client.read_reply(), 2)
                with ring.client(away) as other:
                    self.assertEqual(other.must("GET", "k"), b"2")

    def test_racks_of_two_nodes(self):
        with Ring(nodes=2) as ring:
            own, sibling, third = ring.nodes[0], ring.nodes[1], ring.nodes[5]
            with ring.client(own) as client:
                for i, key in enumerate(KEYS * 10):
                    client.must("SET", key, i)
                    self.assertEqual(client.must("WAIT", 2, 0), 2)
                    for node in ring.holders(key):
                        with ring.client(node) as other:
                            self.assertEqual(other.must("GET", key), b"%d" % i)
                client.must("MULTI")
                client.must("SET", KEYS[0], "v")
                client.must("WAIT", 2, 0)
                self.assertEqual(client.must("EXEC"), [b"OK", 0])
                # It keeps some of the keys, which another node than the client's owns here.
                ring.pause(third)
                client.pipeline([("SET", key, "v") for key in KEYS])
                self.assertEqual(client.must("WAIT", 1, 0), 1)
                self.assert_waits(client, 2, 300, 1)
                ring.resume(third)
                self.assertEqual(client.must("WAIT", 2, 0), 2)
                # Whether others have what it wrote last nobody knows.
                client.pipeline([("SET", key, "w") for key in KEYS])
                ring.kill(sibling)
                self.assert_waits(client, 1, 300, 0)

    def test_a_write_that_may_be_lost_with_its_node_is_not_confirmed_by_the_successor(self):
        with Ring(racks=2, nodes=2) as ring:
            with ring.client(ring.nodes[0]) as idle, ring.client(ring.nodes[0]) as busy:
                sibling = ring.nodes[1]
                (key,) = ring.keys_of(sibling, 1)
                for client in idle, busy:
                    client.must("SET", key, "v")
                ring.kill(sibling)
                ring.start(sibling)
                ring.await_normal(ring.nodes)
                busy.must("SET", key, "w")
                for client in idle, busy:
                    self.assertEqual(client.must("WAIT", 1, 0), 0)
                    client.must("SET", key, "x")
                    self.assertEqual(client.must("WAIT", 1, 0), 1)

    def test_a_lost_write_is_not_confirmed_after_its_node_was_given_up(self):
        with DiskRing(racks=2, nodes=2, options=["--storage-mode=durable"]) as ring:
            near, sibling, _, replica = ring.nodes
            client = self.enterContext(ring.client(near))
            (key,) = ring.keys_of(sibling, 1)
            ring.kill(replica)
            client.must("SET", key, "v")
            ring.kill(sibling)
            shutil.rmtree(ring.path(sibling))
            ring.await_nodes_up(near, 2)
            ring.start(replica)
            ring.await_nodes_up(near, 3)
            with ring.client(near) as operator:
                operator.must("RING", "FORGET", "127.0.0.1:%d" % sibling.peer)
            ring.await_true("given up", lambda: b"given up" in ring.status_line(near, sibling))
            time.sleep(4)  # The others claim to have all writes of that time.
            ring.start(sibling)
            ring.await_normal(ring.nodes)
            self.assertIsNone(client.must("GET", key))
            self.assertEqual(client.must("WAIT", 1, 0), 0)
            self.assertEqual(client.must("WAITAOF", 1, 0, 0), [0, 0])
            ring.set_state(sibling, "writes_only")
            client.must("SET", key, "w")
            self.assertEqual(client.must("WAIT", 1, 0), 1)
            self.assertEqual(client.must("WAITAOF", 1, 0, 0), [1, 0])

    def test_an_old_write_does_not_count_as_lost_because_of_a_new_one(self):
        with Ring(racks=3, nodes=2) as ring, ring.client(ring.nodes[0]) as client:
            sibling = ring.nodes[1]
            (key,) = ring.keys_of(sibling, 1)
            client.must("SET", key, "v")
            time.sleep(4 * ALLOWANCE)
            ring.kill(ring.nodes[4])
            ring.kill(sibling)
            ring.start(sibling)
            ring.await_true("normal", lambda: ring.ring_info(sibling)["ring_state"] == "NORMAL")
            ring.await_true("seen", lambda: b"NORMAL" in ring.status_line(ring.nodes[0], sibling))
            client.must("SET", key, "w")
            self.assertEqual(client.must("WAIT", 1, 0), 1)

    def test_a_node_that_fails_leaves_no_doubt_about_reads_or_about_confirmed_writes(self):
        options = ["--storage-mode=durable"]
        with DiskRing(racks=2, nodes=lambda _, rack: 2 - rack, options=options) as ring:
            own, sibling = ring.nodes[:2]
            key, queue = ring.keys_of(sibling, 2)
            pasts = [
                [("SET", key, 1), ("WAIT", 1, 0)],
                [("BLPOP", queue, 0.01)],
                [("WATCH", key), ("GET", key), ("UNWATCH",)],
            ]
            clients = [ring.client(own) for _ in pasts]
            for client, past in zip(clients, pasts):
                client.pipeline(past)
            ring.kill(sibling)
            for client, past in zip(clients, pasts):
                with client, self.subTest(past=past):
                    client.must("SET", *ring.keys_of(own, 1), 1)
                    self.assertEqual(client.must("WAIT", 1, int(3000 * ALLOWANCE)), 1)

    def test_a_pop_that_found_no_member_is_no_write(self):
        with Ring(options=["--ring-write-consistency=dc_quorum"]) as ring:
            with ring.client(ring.nodes[0]) as client:
                self.assertIsNone(client.must("BZPOPMIN", *KEYS, 0.02))
                ring.kill(ring.nodes[2])
                ring.await_nodes_up(ring.nodes[0], 2)
                self.assertEqual(client.must("WAIT", 1, int(3000 * ALLOWANCE)), 1)

    def test_waitaof_ends_although_a_writer_hangs(self):
        with DiskRing(racks=1, nodes=2, options=["--storage-mode=durable"]) as ring:
            own, other = ring.nodes
            with ring.client(own) as client:
                client.must("SET", *ring.keys_of(other, 1), 1)
                ring.pause(other)
                began = time.monotonic()
                reply = client.call("WAITAOF", 1, 0, 50)
                ring.resume(other)
                self.assertEqual(reply, [0, 0])
                self.assertLess(time.monotonic() - began, 6)  # The link is cut after ten seconds.
                ring.await_normal(ring.nodes)
                self.assertEqual(client.must("WAITAOF", 1, 0, 0), [1, 0])

    def test_waitaof_counts_the_others_while_a_follower_hangs(self):
        with DiskRing(base=["--storage-mode=durable"]) as ring:
            leader, _, follower = ring.nodes
            ring.await_leader(leader, "k")
            with ring.client(leader) as client:
                client.must("SET", "k", 1)
                self.assertEqual(client.must("WAITAOF", 1, 2, 0), [1, 2])
                ring.pause(follower)
                reply = client.call("WAITAOF", 1, 1, int(500 * ALLOWANCE))
                ring.resume(follower)
                self.assertEqual(reply, [1, 1])

    def test_waitaof_asks_a_writer_again_only_after_another_write(self):
        """It answered 0 for as long as any node was away that had ever written for the client."""
        with DiskRing(racks=1, nodes=2, options=["--storage-mode=durable"]) as ring:
            own, other = ring.nodes
            (near,), (far,) = ring.keys_of(own, 1), ring.keys_of(other, 1)
            requests = [("SET", far, 1), ("WAITAOF", 1, 0, 0), ("SET", far, 2)]
            with ring.client(own) as synced, ring.client(own) as unsynced:
                self.assertEqual(synced.pipeline(requests[:2])[1], [1, 0])
                self.assertEqual(unsynced.pipeline(requests)[1], [1, 0])
                ring.kill(other)
                ring.await_nodes_up(own, 1)
                synced.must("SET", near, 1)
                self.assertEqual(synced.must("WAITAOF", 1, 0, 0), [1, 0])
                self.assertEqual(unsynced.must("WAITAOF", 1, 0, 0), [0, 0])

    def test_a_writer_that_rests_still_tells_who_has_its_writes(self):
        with Ring(options=["--ring-write-consistency=dc_quorum"]) as ring:
            own, drained, away = ring.nodes
            ring.kill(away)  # So no rack can tell that it has all writes.
            ring.await_nodes_up(own, 2)
            with ring.client(own) as client:
                for key in KEYS:
                    client.must("SET", key, 1)
                ring.call(drained, "RING", "DRAIN")
                ring.await_true("it knows", lambda: b"LEAVING" in ring.status_line(own, drained))
                self.assertEqual(client.must("WAIT", 1, int(3000 * ALLOWANCE)), 1)

    def test_quorum_writes_run_in_other_racks(self):
        with Ring() as ring:
            with ring.client(ring.nodes[0]) as client:
                client.must("CLIENT", "CONSISTENCY", "WRITE", "DC_QUORUM")
                others = [ring.client(node) for node in ring.nodes]
                for i, key in enumerate(KEYS * 10):
                    client.must("SET", key, i)
                    self.assertEqual(client.must("WAIT", 2, 0), 2)
                    for other in others:
                        self.assertEqual(other.must("GET", key), b"%d" % i)
                for other in others:
                    other.close()
                client.pipeline([("SET", key, "v") for key in KEYS])
                time.sleep(3)  # Until the others know that they have all of it.
                ring.kill(ring.nodes[2])
                ring.await_nodes_up(ring.nodes[0], 2)
                client.pipeline([("SET", key, "w") for key in KEYS])
                self.assertEqual(client.must("WAIT", 1, 0), 1)
                self.assert_waits(client, 2, 300, 1)
                ring.start(ring.nodes[2])
                self.assertEqual(client.must("WAIT", 2, 0), 2)


if __name__ == "__main__":
    local_ring.main()
