#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Clients of Redis Cluster on a ring: each slot has one node to go to, even when nodes are down,
and the keys that the nodes list add up to all keys.
"""

import os
import re
import subprocess
import threading
import time
import unittest

import clients
import local_ring
from local_ring import Ring
from server_process import ServerProcess
from tally import until

OPTIONS = [
    "--ring-redis-cluster=yes",
    "--ring-read-consistency=dc_quorum",
    "--ring-write-consistency=dc_quorum",
]
# All racks share the slots, since any replica runs a command.
AT_DC_ONE = OPTIONS[:1]
SLOTS = 16384


def owners(client):
    """The port of the node that each slot is shown at."""
    ports = [None] * SLOTS
    for first, last, node in client.must("CLUSTER", "SLOTS"):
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
            for node in set(living) - set(leaders):
                self.assertEqual(ring.call(node, "DBSIZE"), 0)

        with Ring(nodes=2, options=OPTIONS) as ring:
            with ring.client(ring.nodes[-1]) as client:
                client.pipeline([("SET", "k%d" % i, "v") for i in range(600)])
            await_shown_at(ring.nodes[:2])
            ring.kill(ring.nodes[0])
            await_shown_at(ring.nodes[1:3])

    def test_libraries(self):
        with Ring(racks=2, nodes=3, options=OPTIONS) as ring:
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

    def test_a_library_goes_on_without_a_node(self):
        try:
            python = clients.redis_py()[0]
        except clients.Skip as skip:
            self.skipTest(str(skip))
        program = (
            "import sys, time\n"
            "from redis.cluster import RedisCluster\n"
            "cluster = RedisCluster(host='127.0.0.1', port=int(sys.argv[1]), socket_timeout=2)\n"
            "end = time.monotonic() + 4\n"
            "number = 0\n"
            "while time.monotonic() < end:\n"
            "    cluster.set('k%d' % (number % 100), number)\n"
            "    assert int(cluster.get('k%d' % (number % 100))) == number\n"
            "    number += 1\n"
            "print('done', number)\n"
        )
        with Ring(options=OPTIONS) as ring:
            timer = threading.Timer(1, ring.kill, [ring.nodes[2]])
            timer.start()
            done = subprocess.run(
                [python, "-c", program, str(ring.nodes[0].port)],
                capture_output=True,
                timeout=60,
                check=False,
            )
            timer.join()
            self.assertEqual(done.returncode, 0, done.stderr[-2000:])
            self.assertGreater(int(re.search(rb"done (\d+)", done.stdout).group(1)), 500)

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
