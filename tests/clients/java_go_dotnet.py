#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""StackExchange.Redis, go-redis, Jedis, Lettuce, Redisson and RedisShake as replays.py plays them,
set up as in docs/operating/clients.md; and the real redis_exporter."""

import concurrent.futures
import re
import shutil
import subprocess
import threading
import unittest
import urllib.request

import local_ring
import replays
import resp_client
from local_ring import DiskRing, Ring
from replays import ADDRESS, DOTNET_CHANNEL, GO_OPENING, connect
from resp_client import Error
from server_process import free_port
from tally import PATIENCE, Skip, heavy, until

JEDIS_TIMEOUT_MS = 2000
REFUSAL = b"(CLUSTERDOWN|NOREPLICAS|TRYAGAIN) "


def replication(ring, node):
    with ring.client(node) as client:
        return resp_client.info(client, "replication")


class DividedRacksTest(unittest.TestCase):
    """A durable ring with two nodes in each rack. The last cases end some."""

    @classmethod
    def setUpClass(cls):
        cls.ring = cls.enterClassContext(DiskRing(nodes=2, base=["--storage-mode=durable"]))
        cls.keys = [cls.ring.keys_of(node, 1)[0] for node in cls.ring.nodes[:2]]
        for node, key in zip(cls.ring.nodes, cls.keys):
            cls.ring.await_leader(node, key)
        cls.first = cls.ring.nodes[0]

    def test_dotnet_finds_a_sentinel_and_a_master_at_one_port(self):
        sentinel, learned = replays.dotnet_handshake(self.first.port, is_for_sentinel=True)
        with sentinel:
            self.assertEqual(learned["redis_mode"], "sentinel")
            master, learned = replays.dotnet_handshake(int(sentinel.must(*ADDRESS)[1]))
            with master:
                self.assertEqual(learned["redis_mode"], "standalone")
                self.assertEqual(master.must("ROLE")[0], b"master")
            self.assertEqual(resp_client.info(sentinel)["sentinel_masters"], "1")
            sentinel.must("GET", "k")
            self.assertEqual(resp_client.info(sentinel)["redis_mode"], "standalone")

    def test_jedis_waits_longer_than_the_ring(self):
        timeout = self.ring.call(self.first, "CONFIG", "GET", "ring-timeout")[1]
        self.assertLess(int(timeout), JEDIS_TIMEOUT_MS)

    def test_redisson_gets_the_replicas_that_it_waits_for(self):
        with self.ring.client(self.first) as client:
            for has_roles in ("yes", "no"):
                client.must("CONFIG", "SET", "sentinel-replica-role", has_roles)
                for key in self.keys:
                    self.assertEqual(replays.redisson_lock(client, "{%s}lock" % key), (2, 2))
                    self.assertEqual(client.must("WAIT", 2, 0), 2)

    @heavy
    def test_redis_exporter_counts_replicas(self):
        program = shutil.which("prometheus-redis-exporter")
        if not program:
            raise Skip("prometheus-redis-exporter is not installed")
        place = "127.0.0.1:%d" % free_port()
        words = [program, "-web.listen-address", place]
        words += ["-redis.addr", "redis://127.0.0.1:%d" % self.first.port]
        exporter = self.enterContext(subprocess.Popen(words, stderr=subprocess.DEVNULL))
        self.addCleanup(exporter.kill)
        lines = []

        def scrape():
            with urllib.request.urlopen("http://%s/metrics" % place) as page:
                lines[:] = page.read().decode().splitlines()
            return True

        self.ring.await_true("it answers", scrape)
        self.assertIn("redis_connected_slaves 2", lines)
        offsets = [line for line in lines if line.startswith("redis_connected_slave_offset_bytes")]
        self.assertEqual(len(offsets), 2)

    def test_when_a_node_is_down_its_rack_does_not_count(self):
        ring, lost = self.ring, self.keys[1]
        ring.kill(ring.nodes[5])
        until(lambda: replication(ring, self.first)["connected_slaves"] == "1", "a rack is away")
        with ring.client(self.first) as client:
            self.assertEqual(replays.redisson_lock(client, "{%s}lock" % lost), (1, 1))

    def test_without_one_owner_go_redis_repeats_no_write_of_another(self):
        ring, (kept, lost) = self.ring, self.keys
        for node in ring.nodes[3::2]:
            ring.kill(node)
        ring.await_nodes_up(self.first, 4)
        until(lambda: b"UNKNOWN" not in ring.call(self.first, "INCR", lost), "no leader is left")
        with connect(self.first.port, *GO_OPENING) as client:
            for count in (1, 2):
                refusal, reply = replays.go_pipeline(client, [("INCR", lost), ("INCR", kept)])
                self.assertEqual(reply, count)
                self.assertRegex(refusal, b"^ERR " + REFUSAL)
            self.assertRegex(client.call("INCR", lost), b"^" + REFUSAL)
        with ring.client(self.first) as client:
            refusal, _ = client.pipeline([("INCR", lost), ("INCR", kept)])
            self.assertRegex(refusal, b"^" + REFUSAL)


class FailoverTest(unittest.TestCase):
    def ring(self, *options):
        ring = self.enterContext(Ring(base=[], options=options))
        ring.await_leader(ring.nodes[0], "k")
        return ring, [node.port for node in ring.nodes]

    def test_dotnet_is_prompted_when_its_node_has_gone(self):
        ring, ports = self.ring()
        self.assertEqual(replays.dotnet_primary(ports), ports[0])
        listener = connect(ports[2], ("SUBSCRIBE", DOTNET_CHANNEL))
        ring.nodes[0].process.terminate()
        replays.await_dotnet_prompt(listener, ports[2])
        self.assertEqual(replays.dotnet_primary(ports), ports[1])
        ring.nodes[0].process.wait()
        ring.start(ring.nodes[0])
        ring.await_normal(ring.nodes)
        listener = connect(ports[2], ("SUBSCRIBE", DOTNET_CHANNEL))
        ring.kill(ring.nodes[0])
        replays.await_dotnet_prompt(listener, ports[2])
        self.assertEqual(replays.dotnet_primary(ports), ports[1])

    def test_a_promoted_node_closes_those_who_know_it_as_a_replica(self):
        ring, ports = self.ring("--sentinel-replica-role=yes")
        until(lambda: replication(ring, ring.nodes[1])["role"] == "slave", "it is a replica")
        dotnet, _ = replays.dotnet_handshake(ports[1])
        with dotnet, connect(ports[1], ("PING",)) as other:
            ring.kill(ring.nodes[0])
            self.assertEqual(dotnet.read_until_closed(timeout=PATIENCE), (b"", True))
            self.assertEqual(other.must("PING"), b"PONG")
        until(lambda: replays.dotnet_primary(ports) == ports[1], "it is the master")

    def test_lettuce_and_redisson_get_past_a_node_that_knows_no_master(self):
        port = free_port()

        def place(node, number):
            node.host = node.peer_host = "127.0.0.%d" % (number + 1)
            node.port = port

        ring = self.enterContext(Ring(base=[], place=place))
        first, *others = ring.nodes
        for has_met_them in (True, False):
            if has_met_them:
                ring.pause(*others)
            else:
                ring.kill(first)
                ring.start(first)
            ring.await_true("it is alone", lambda: ring.call(first, *ADDRESS) is None)
            ring.await_nodes_up(first, 1)
            self.assertIsNone(replays.redisson_master([port]))
            guesses = {replays.lettuce_master(port) for _ in others}
            self.assertEqual(guesses, {(node.host, port) for node in others})

    @heavy
    def test_unknown_arrives_before_jedis_gives_up(self):
        ring, _ = self.ring()
        waits = ring.waits()
        with ring.client(ring.nodes[2]) as client:
            client.must("SET", "k", 0)
            ring.pause(*ring.nodes[:2])
            with waits.measure():
                reply = client.call("INCR", "k")
        self.assertRegex(reply, b"^UNKNOWN ")
        waits.require_under(0.95 * JEDIS_TIMEOUT_MS / 1000, "the reply")

    @heavy
    def test_go_redis_applies_each_write_once_in_handovers(self):
        ring, ports = self.ring()
        first = ring.nodes[0]
        go = self.enterContext(replays.GoFailover(ports[2]))
        ends = threading.Event()

        def count(key):
            client, total = None, 0
            while not ends.is_set():
                client, replies = go.pipeline(client, [("INCR", key)] * 2)
                self.assertEqual(replies, [total + 1, total + 2])
                total += 2
            return total

        def await_master(is_first):
            def is_over():
                return {port == first.port for port in go.pool.copy().values()} == {is_first}

            until(lambda: is_over() or any(each.done() for each in counts), "it has moved")

        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            counts = [pool.submit(count, "k%d" % i) for i in range(8)]
            try:
                for _ in range(2):
                    await_master(True)
                    first.process.terminate()
                    first.process.wait()
                    await_master(False)
                    ring.start(first)
                await_master(True)
            finally:
                ends.set()
        self.assertTrue(all(each.result() > 0 for each in counts))
        self.assertGreaterEqual(go.switches, 3)


class ClusterTest(unittest.TestCase):
    """Two masters with two replicas each. The last case ends a master."""

    @classmethod
    def setUpClass(cls):
        options = ["--ring-redis-cluster=yes", "--notify-keyspace-events=KE$"]
        cls.ring = cls.enterClassContext(Ring(nodes=2, base=[], options=options))
        cls.masters = cls.ring.nodes[:2]
        cls.keys = [cls.ring.keys_of(node, 1)[0] for node in cls.masters]
        for node, key in zip(cls.masters, cls.keys):
            cls.ring.await_leader(node, key)

    def write(self, suffix):
        """A key at each master."""
        keys = [("{%s}%s" % (key, suffix)).encode() for key in self.keys]
        for master, key in zip(self.masters, keys):
            until(lambda: self.ring.call(master, "SET", key, "v") == b"OK", "it has the slot")
        return keys

    def test_replicas_say_so_and_have_an_offset(self):
        ring, key = self.ring, self.write("read")[0]
        master, *replicas = ring.holders(key)
        for node in replicas:
            until(lambda: replication(ring, node)["master_repl_offset"] != "0", "an offset")
            shown = replication(ring, node)
            self.assertEqual((shown["role"], shown["master_port"]), ("slave", str(master.port)))
            with connect(node.port, ("READONLY",)) as client:
                self.assertEqual(client.must("GET", key), b"v")
                self.assertIn(b"replica", client.must("HELLO"))
        role, _, listed = ring.call(master, "ROLE")
        self.assertEqual(role, b"master")
        self.assertEqual([int(each[1]) for each in listed], [node.port for node in replicas])
        with ring.client(master) as client:
            self.assertEqual(replays.redisson_lock(client, key + b"lock"), (2, 2))

    def test_each_shard_tells_its_own_events(self):
        nodes = self.ring.nodes[:4]
        listeners = [self.enterContext(connect(n.port, ("PSUBSCRIBE", "__key*"))) for n in nodes]
        keys = self.write("event")
        # A message comes behind the earlier events of its node.
        for master in self.masters:
            self.ring.call(master, "PUBLISH", "__key", "end")
        for listener, key in zip(listeners, keys * 2):
            heard = [listener.read()[2:] for _ in range(4)]
            own = [[b"__keyspace@0__:" + key, b"set"], [b"__keyevent@0__:set", key]]
            self.assertCountEqual(heard, own + [[b"__key", b"end"]] * 2)

    def follow(self, node, *introduction):
        """Returns the connection, and the RDB file."""
        client = self.enterContext(connect(node.port, ("REPLCONF", *introduction)))
        client.send("PSYNC", "?", -1)
        while not (head := re.match(rb"\n*\+FULLRESYNC .*\r\n\n*\$(\d+)\r\n", bytes(client.buf))):
            client.fill()
        end = head.end() + int(head[1])
        while len(client.buf) < end:
            client.fill()
        file = bytes(client.buf[:end])
        del client.buf[:end]
        return client, file

    def test_redisshake_gets_each_key_from_one_master(self):
        stored = self.write("stored")
        followers = [self.follow(node, "listening-port", 0) for node in self.masters]
        for (_, file), own in zip(followers, stored):
            self.assertEqual([key for key in stored if key in file], [own])
        written = zip(self.write("first"), self.write("second"))
        for (client, _), own in zip(followers, written):
            heard = []
            while own[1] not in heard:
                heard += [word for word in client.read() if word.startswith(b"{")]
            self.assertEqual(heard, list(own))
        _, file = self.follow(self.masters[0], "capa", "eof", "capa", "psync2")
        self.assertEqual([key for key in stored if key in file], stored)

    def test_stopping_master_redirects_before_it_ends(self):
        master, key = self.masters[0], self.keys[0]
        with connect(master.port, *GO_OPENING) as client:
            total = client.must("INCR", key)
            master.process.terminate()
            while not isinstance(reply := client.call("INCR", key), Error):
                total += 1
                self.assertEqual(reply, total)
            self.assertRegex(reply, b"^MOVED ")
        with connect(int(reply.rsplit(b":", 1)[1])) as client:
            self.assertEqual(client.must("INCR", key), total + 1)
        master.process.wait()


if __name__ == "__main__":
    local_ring.main()
