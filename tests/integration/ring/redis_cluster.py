#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Clients of Redis Cluster on a ring: each slot has one node to go to, even when nodes are down,
and the keys that the nodes list add up to all keys.
"""

import os
import re
import subprocess
import time
import unittest

import clients
import local_ring
from local_ring import Ring
from server_process import ServerProcess
from tally import until

OPTIONS = [
    "--ring-redis-cluster=yes",
    "--ring-redirect=no",
    "--ring-read-consistency=dc_quorum",
    "--ring-write-consistency=dc_quorum",
]
# All racks share the slots, since any replica runs a command.
AT_DC_ONE = OPTIONS[:2]
SLOTS = 16384


def owners(client):
    """The port of the node that each slot is shown at."""
    ports = [None] * SLOTS
    for first, last, node, *_ in client.must("CLUSTER", "SLOTS"):
        for slot in range(first, last + 1):
            assert ports[slot] is None, "slot %d twice" % slot
            ports[slot] = node[1]
    return ports


class RedisClusterTest(unittest.TestCase):
    def assert_adds_up(self, ring, nodes, count):
        shown, sizes = [], []
        for node in nodes:
            with ring.client(node) as client:
                names = client.must("KEYS", "*")
                sizes.append(client.must("DBSIZE"))
                self.assertEqual(len(names), sizes[-1])
                cursor, scanned = b"0", []
                while cursor != b"0" or not scanned:
                    cursor, some = client.must("SCAN", cursor, "COUNT", 1000)
                    scanned += some
                self.assertEqual(sorted(scanned), sorted(names))
                self.assertIn(client.must("RANDOMKEY"), names)
                shown += names
        self.assertEqual(len(shown), count)
        self.assertEqual(len(set(shown)), count)
        self.assertLess(max(sizes), 1.3 * count / len(nodes))

    def test_every_slot_has_a_node(self):
        with Ring(nodes=2, options=AT_DC_ONE) as ring:
            shown, written = [], [b"{user}:1", b"{user}:2"]
            for node in ring.nodes:
                with ring.client(node) as client:
                    shown.append(owners(client))
                    for i in range(200):
                        written.append(b"%d:%d" % (node.port, i))
                        client.must("SET", written[-1], "v")
            self.assertEqual(len({tuple(ports) for ports in shown}), 1)
            self.assertEqual(set(shown[0]), {node.port for node in ring.nodes})
            for node in ring.nodes:
                self.assertAlmostEqual(shown[0].count(node.port), SLOTS / 6, delta=2)
            ring.await_settled()
            self.assert_adds_up(ring, ring.nodes, 1200)
            with ring.client(ring.nodes[0]) as client, ring.client(ring.nodes[1]) as listener:
                listener.must("SUBSCRIBE", "news")
                self.assertEqual(client.must("PUBSUB", "NUMSUB", "news"), [b"news", 0])
            with ring.client(ring.nodes[0]) as client:
                self.assertIn(b"on cluster", client.call("EVAL", "#!lua flags=no-cluster\n", 0))
                slot = client.must("CLUSTER", "KEYSLOT", "{user}:1")
                self.assertEqual(slot, 5474)
                client.must("MSET", "{user}:1", "a", "{user}:2", "b")
                self.assertIn("cluster_enabled:1", client.must("INFO", "cluster").decode())
                elsewhere = ("SELECT 1", "MOVE {user}:1 1", "COPY {user}:1 {user}:3 DB 1")
                for command in elsewhere:
                    self.assertIn("not allowed in cluster mode", str(client.call(*command.split())))
                # Ports differ from run to run, so other keys may share the slot.
                there = [key for key in written if client.must("CLUSTER", "KEYSLOT", key) == slot]
            ring.await_settled()
            for node in ring.nodes:
                if node.port != shown[0][slot]:
                    continue
                with ring.client(node) as client:
                    self.assertEqual(client.must("CLUSTER", "COUNTKEYSINSLOT", slot), len(there))
                    names = client.must("CLUSTER", "GETKEYSINSLOT", slot, 10)
                    self.assertEqual(sorted(names), sorted(there))

            # One that is away is shown no more, nor what it showed missing.
            lost = ring.nodes[2]
            ring.kill(lost)
            left = [node for node in ring.nodes if node is not lost]
            for node in left:

                def is_gone(node=node):
                    with ring.client(node) as client:
                        return lost.port not in owners(client)

                ring.await_true("another node has its slots", is_gone)
            self.assert_adds_up(ring, left, 1202)

    def test_slots_are_shown_at_their_leaders(self):
        def await_shown_at(leaders):
            def is_so(node):
                with ring.client(node) as client:
                    return set(owners(client)) == {leader.port for leader in leaders}

            living = [node for node in ring.nodes if node.process.poll() is None]
            ring.await_true("all show the leaders", lambda: all(map(is_so, living)))
            self.assert_adds_up(ring, leaders, 600)
            # A client that takes replicas for the masters still finds all keys.
            self.assert_adds_up(ring, ring.nodes[4:], 600)
            shown = {
                row[2][1]: {replica[1] for replica in row[3:]}
                for row in ring.call(living[-1], "CLUSTER", "SLOTS")
            }
            for leader in leaders:
                others = {node.port for node in living if node.token == leader.token}
                self.assertEqual(shown[leader.port], others - {leader.port})

        with Ring(nodes=2, options=OPTIONS) as ring:
            with ring.client(ring.nodes[-1]) as client:
                client.pipeline([("SET", "k%d" % i, "v") for i in range(600)])
            await_shown_at(ring.nodes[:2])
            ring.kill(ring.nodes[0])
            await_shown_at(ring.nodes[1:3])

    def test_replicas_redirect_by_default_unless_the_client_reads_there(self):
        with Ring(base=[], options=OPTIONS[:1]) as ring, ring.client(ring.nodes[1]) as client:
            first, second, third = ring.nodes
            ring.await_leader(first, "k")
            moved = b"MOVED 7629 127.0.0.1:%d" % first.port
            until(lambda: ring.call(first, "SET", "k", "v") == b"OK", "the leader writes")
            until(lambda: client.call("GET", "k") == moved, "the map has settled")
            client.must("READONLY")
            self.assertEqual(client.pipeline([("GET", "k"), ("SET", "k", 1)]), [b"v", moved])
            self.assertIn(b" flags=r ", client.must("CLIENT", "INFO"))
            client.must("READWRITE")
            self.assertEqual(client.call("GET", "k"), moved)
            leader = ring.call(first, "CLUSTER", "MYID")
            lines = client.must("CLUSTER", "NODES").splitlines()
            roles = [[b"master", b"-"], [b"myself,slave", leader], [b"slave", leader]]
            self.assertEqual([line.split()[2:4] for line in lines], roles)
            self.assertEqual(client.must("CLUSTER", "REPLICAS", leader), lines[1:])
            self.assertEqual(client.must("CLUSTER", "MYSHARDID"), leader)
            ring.kill(third)
            until(lambda: len(client.must("CLUSTER", "SLOTS")[0]) == 4, "it is left out")
            (shard,) = client.must("CLUSTER", "SHARDS")
            nodes = [dict(zip(node[::2], node[1::2])) for node in shard[3]]
            self.assertEqual(
                [(node[b"port"], node[b"role"], node[b"health"]) for node in nodes],
                [
                    (first.port, b"master", b"online"),
                    (second.port, b"replica", b"online"),
                    (third.port, b"replica", b"fail"),
                ],
            )

    def test_libraries(self):
        with Ring(racks=2, nodes=3, options=OPTIONS + ["--ring-redirect=yes"]) as ring:
            port = str(ring.nodes[1].port)
            programs = []
            try:
                modules = {"CLIENT_MODULES": clients.npm_modules()}
                programs.append((["node", os.path.join(clients.PROGRAMS, "cluster.mjs")], modules))
                python = clients.redis_py()[0]
                programs.append(([python, os.path.join(clients.PROGRAMS, "cluster.py")], {}))
            except clients.Skip as skip:
                print("skipped: %s" % skip)
            for words, environment in programs:
                done = subprocess.run(
                    words + [port],
                    capture_output=True,
                    timeout=60,
                    check=False,
                    env={**os.environ, **environment},
                )
                self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
            done = subprocess.run(
                ["redis-cli", "--cluster", "check", "127.0.0.1:" + port],
                capture_output=True,
                timeout=60,
                check=False,
            )
            self.assertEqual(done.returncode, 0, done.stdout)
            self.assertIn(b"All 16384 slots covered", done.stdout)

    def test_clients_with_an_old_map_are_redirected(self):
        with Ring(options=AT_DC_ONE + ["--ring-redirect=yes"]) as ring:
            with ring.client(ring.nodes[0]) as client:
                ports = owners(client)
                slots = {"k%d" % i: client.must("CLUSTER", "KEYSLOT", "k%d" % i) for i in range(60)}

                def moved(key):
                    return b"MOVED %d 127.0.0.1:%d" % (slots[key], ports[slots[key]])

                far = next(key for key, slot in slots.items() if ports[slot] != ring.nodes[0].port)
                until(lambda: client.call("GET", far) == moved(far), "the map has settled")
                for key, slot in slots.items():
                    is_here = ports[slot] == ring.nodes[0].port
                    self.assertEqual(client.call("SET", key, 1), b"OK" if is_here else moved(key))
                # Clients of Redis Cluster send no keys of several slots: there is no one to tell.
                client.must("MGET", *slots)
                ring.kill(ring.nodes[1])
                until(lambda: ring.nodes[1].port not in owners(client), "others stand in")
                now = owners(client)
                key = next(key for key, slot in slots.items()
                           if now[slot] == ring.nodes[0].port != ports[slot])
                self.assertIsNone(client.must("GET", key))
                ring.start(ring.nodes[1])
                until(lambda: client.call("GET", key) == moved(key), "it is back")
                # Its stand-in would send the client back until it has heard of that.
                near = next(key for key, slot in slots.items() if ports[slot] == ring.nodes[0].port)
                began = time.monotonic()
                ring.set_state(ring.nodes[0], "standby")
                until(lambda: client.call("GET", near) != b"1", "it sends clients away")
                self.assertGreater(time.monotonic() - began, 0.9)

    def test_command_info_finds_keys_as_in_redis(self):
        """For commands that count their keys, and for shard channels."""

        def places(row):
            return row[3:6], [spec[-4:] for spec in row[8]]

        with ServerProcess("redis-server") as redis, ServerProcess(local_ring.SERVER[0]) as server:
            with redis.client() as reference, server.client() as client:
                rows = [row for row in reference.must("COMMAND")
                        if re.search("keynum|not_key", repr(row[8]))]
                self.assertGreater(len(rows), 15)
                for row in rows:
                    self.assertEqual(places(client.must("COMMAND", "INFO", row[0])[0]), places(row))

    def test_a_select_that_is_refused_in_a_transaction_changes_nothing(self):
        with Ring(racks=1, nodes=2, options=OPTIONS) as ring, ring.client(ring.nodes[0]) as client:
            (far,) = ring.keys_of(ring.nodes[1], 1)
            client.must("SET", far, "v")
            calls = [("MULTI",), ("SELECT", 1), ("GET", far), ("EXEC",), ("GET", far)]
            self.assertEqual(client.pipeline(calls)[-1], b"v")

    def test_a_transaction_does_not_count_the_keys_of_another_node(self):
        with Ring(racks=2, options=OPTIONS) as ring, ring.client(ring.nodes[0]) as client:
            client.must("CLIENT", "CONSISTENCY", "WRITE", "dc_quorum")
            client.pipeline([("SET", i, 1) for i in range(21)])
            count = client.must("DBSIZE")
            for i in range(21):
                reply = client.pipeline([("MULTI",), ("SET", i, 2), ("DBSIZE",), ("EXEC",)])[-1]
                self.assertTrue(reply == [b"OK", count] or b"needs other nodes" in reply, reply)

    def test_a_node_without_slots_does_not_end_a_scan(self):
        with Ring(racks=2, options=OPTIONS) as ring, ring.client(ring.nodes[0]) as client:
            ring.set_state(ring.nodes[0], "standby")
            self.assertIn(b"CLUSTERDOWN", client.call("SCAN", 1 << 20))

    def test_all_nodes_must_agree(self):
        with Ring(racks=2, options=OPTIONS) as ring:
            other = ring.nodes[1]
            ring.kill(other)
            ring.options = []
            ring.start(other)
            time.sleep(0.5)
            ring.await_true(
                "it is refused",
                lambda: "another hash, hash_seed or redis_cluster" in ring.log(other),
            )


if __name__ == "__main__":
    local_ring.main()
