#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Nodes as Sentinels. tests/clients/failover.py has the libraries."""

import os
import subprocess
import tempfile
import unittest

import local_ring
import resp_client
from authority import Authority
from local_ring import Ring
from server_process import ServerProcess, free_port
from tally import PATIENCE, heavy, until

ADDRESS = "SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster"


def fields(flat):
    return {name.decode(): value.decode() for name, value in zip(flat[::2], flat[1::2])}


def address(port, host=b"127.0.0.1"):
    return [host, b"%d" % port]


class SentinelRing(Ring):
    """Each node has a port for Sentinel clients. `own` gives further options of a node."""

    def __init__(self, options=(), own=lambda node: []):
        super().__init__(options=options, base=[])
        self.own = own
        for node in self.nodes:
            node.sentinel, node.tls = free_port(), free_port()

    def start(self, node):
        shared = self.options
        self.options = shared + ["--sentinel-listen=127.0.0.1:%d" % node.sentinel] + self.own(node)
        super().start(node)
        self.options = shared

    def await_master(self, reply, nodes=None):
        def is_named():
            return all(self.call(node, *ADDRESS) == reply for node in nodes or self.nodes)

        self.await_true(["all name", reply], is_named)


def sentinel_client(node):
    return resp_client.Client(node.sentinel, timeout=PATIENCE)


def is_about(event, node):
    return event[3].split()[3] == b"%d" % node.port


def read_until(client, channel, text):
    while client.read()[-2:] != [channel, text.encode()]:
        pass


class SentinelTest(unittest.TestCase):
    def test_the_master_follows_a_kill_a_return_and_a_stop(self):
        with SentinelRing() as ring:
            first, second, third = ring.nodes
            ring.await_master(address(first.port))
            for word, expected in (("REPLICAS", [second, third]), ("SENTINELS", [first, third])):
                found = [fields(each) for each in ring.call(second, "SENTINEL", word, "mymaster")]
                self.assertEqual([int(each["port"]) for each in found], [n.port for n in expected])
            by_name, by_pattern, application = (
                self.enterContext(client)
                for client in (ring.client(third), sentinel_client(third), ring.client(third))
            )
            by_name.must("SUBSCRIBE", "+switch-master")
            by_pattern.must("PSUBSCRIBE", "*")
            self.assertEqual(ring.call(first, "PUBLISH", "news", "unheard"), 0)
            self.assertEqual(ring.call(third, "PUBSUB", "NUMPAT"), 0)
            application.must("PSUBSCRIBE", "*")

            def await_switch(old, new):
                text = "mymaster 127.0.0.1 %d 127.0.0.1 %d" % (old.port, new.port)
                read_until(by_name, b"+switch-master", text)

            def await_switch_to_a_survivor():
                words = by_name.read()[-1].split()
                while words[2] != b"%d" % first.port:
                    words = by_name.read()[-1].split()
                self.assertIn(words[3:], [address(second.port), address(third.port)])

            ring.kill(first)
            await_switch_to_a_survivor()
            ring.await_master(address(second.port), [second, third])
            while (event := by_pattern.read())[2] != b"+sdown" or not is_about(event, first):
                pass

            def flags():
                return fields(ring.call(third, "SENTINEL", "SLAVES", "mymaster")[0])["flags"]

            until(lambda: flags() == "s_down,slave,disconnected", "it is shown as down")
            ring.start(first)
            await_switch(second, first)
            # It may have missed a message of the node that was killed, and has had no event.
            heard, is_closed = application.read_until_closed(timeout=ring.patience)
            self.assertTrue(is_closed)
            self.assertNotIn(b"mymaster", heard)
            application = self.enterContext(ring.client(third))
            application.must("PSUBSCRIBE", "*")
            first.process.terminate()
            await_switch_to_a_survivor()
            first.process.wait()

            # Neither kind of subscriber hears what is meant for the other.
            ring.call(third, "PUBLISH", "news", "own")
            self.assertEqual(application.read(), [b"pmessage", b"*", b"news", b"own"])
            ring.kill(second)
            while (event := by_pattern.read())[2] != b"+sdown" or not is_about(event, second):
                self.assertNotEqual(event[2], b"news")

            # Without a majority, a node sends clients to other Sentinels.
            ring.await_master(None, [third])
            self.assertIn("s_down", fields(ring.call(third, "SENTINEL", "MASTERS")[0])["flags"])
            for word in ("MASTER", "CKQUORUM"):
                self.assertEqual(ring.call(third, "SENTINEL", word, "mymaster")[:8], b"NOQUORUM")

    @heavy
    def test_announced_addresses_tls_and_roles(self):
        with Authority("sentinel") as authority:
            cert, key = authority.issue("node")
            options = ["--client-tls-cert-file=" + cert, "--client-tls-key-file=" + key]
            options += ["--sentinel-tls=yes", "--sentinel-replica-role=yes"]

            def own(node):
                number = int(node.rack[-1])
                return [
                    "--client-tls-listen=127.0.0.1:%d" % node.tls,
                    "--client-announce=node%d.example:%d" % (number, 1000 + number),
                    "--client-announce-tls-port=%d" % (2000 + number),
                    "--sentinel-announce-port=%d" % (3000 + number),
                ]

            def with_tls(port):
                client = self.enterContext(resp_client.Client(port, timeout=PATIENCE))
                client.sock = authority.context().wrap_socket(
                    client.sock, server_hostname="127.0.0.1"
                )
                return client

            with SentinelRing(options, own) as ring:
                first, second, _ = ring.nodes
                ring.await_master(address(1000, b"node0.example"))
                for port, others in ((second.tls, [2000, 2002]), (second.sentinel, [3000, 3002])):
                    client = with_tls(port)
                    self.assertEqual(client.must(*ADDRESS), address(2000, b"node0.example"))
                    found = client.must("SENTINEL", "SENTINELS", "mymaster")
                    self.assertEqual([int(fields(each)["port"]) for each in found], others)
                replicas = [[b"node%d.example" % i, b"100%d" % i] for i in (1, 2)]
                role, _, listed = ring.call(first, "ROLE")
                self.assertEqual((role, [each[:2] for each in listed]), (b"master", replicas))
                self.assertEqual(ring.call(second, "ROLE")[:3], [b"slave", b"node0.example", 1000])
                self.assertIn(b"role:slave", ring.call(second, "INFO", "replication"))
                self.assertEqual(ring.call(second, "SET", "k", "v"), b"OK")
                ring.call(first, "CONFIG", "SET", "sentinel-replica-role", "no")
                self.assertEqual(ring.call(second, "ROLE")[0], b"master")
                client.must("SUBSCRIBE", "+switch-master")
                ring.kill(first)
                text = "mymaster node0.example 2000 node1.example 2001"
                read_until(client, b"+switch-master", text)

    def test_no_client_publishes_its_events(self):
        with ServerProcess(local_ring.SERVER[0]) as server, server.client() as client:
            reply = client.call("PUBLISH", "+switch-master", "mymaster 127.0.0.1 1 127.0.0.1 2")
            self.assertEqual(reply, b"ERR only Sentinel publishes to this channel")

    def test_the_own_port_has_limits(self):
        port = free_port()
        options = {"sentinel-listen": "127.0.0.1:%d" % port}
        with ServerProcess(local_ring.SERVER[0], options) as server, server.client() as admin:
            with resp_client.Client(port, timeout=PATIENCE) as client:
                client.pipeline([("SUBSCRIBE", name) for name in ("news", *range(63))])
                self.assertIn(b"at most 64", client.call("SUBSCRIBE", "more"))
                self.assertEqual(admin.must("PUBSUB", "CHANNELS"), [])
                self.assertEqual(admin.must("PUBSUB", "NUMSUB", "news"), [b"news", 0])
                admin.must("CONFIG", "SET", "maxclients", 2)
                with resp_client.Client(port, timeout=PATIENCE) as extra:
                    self.assertEqual(extra.read(), b"ERR max number of clients reached")

    def test_the_own_port_gives_away_nothing_but_addresses(self):
        for require in ("yes", "no"):
            port = free_port()
            options = {"sentinel-listen": "127.0.0.1:%d" % port, "client-requirepass": "secret"}
            options |= {"sentinel-require-auth": require, "sentinel-master-name": "shop"}
            words = "SENTINEL", "GET-MASTER-ADDR-BY-NAME", "shop"
            with ServerProcess(local_ring.SERVER[0], options, password="secret") as server:
                with resp_client.Client(server.port) as client:
                    self.assertEqual(client.call(*words)[:6], b"NOAUTH")
                with resp_client.Client(port, timeout=PATIENCE) as client:
                    if require == "yes":
                        self.assertEqual(client.call(*words)[:6], b"NOAUTH")
                        client.must("AUTH", "secret")
                    self.assertEqual(client.must(*words), address(server.port))
                    self.assertIsNone(client.must(*ADDRESS))
                    self.assertEqual(client.must("ROLE"), [b"sentinel", [b"shop"]])
                    shown = resp_client.info(client)
                    self.assertEqual(shown["redis_mode"], "sentinel")
                    self.assertNotIn("used_memory", shown)
                    for line in ("GET k", "CONFIG GET *", "CLIENT LIST", "PUBLISH a b", "MULTI"):
                        self.assertIn(b"ERR unknown command", client.call(*line.split()))
                    for word, way in (("FAILOVER", b"RING DRAIN"), ("MONITOR", b"ring.join")):
                        self.assertIn(way, client.call("SENTINEL", word, "shop"))

    @heavy
    def test_replies_have_the_fields_of_a_real_sentinel(self):
        with tempfile.TemporaryDirectory() as folder, ServerProcess("redis-server") as redis:
            ports = [free_port() for _ in range(3)]

            def start(port, *words):
                place = ["--port", str(port), "--bind", "127.0.0.1", "--dir", folder]
                process = subprocess.Popen(
                    ["redis-server", *words, *place], stdout=subprocess.DEVNULL
                )
                self.addCleanup(process.wait)
                self.addCleanup(process.kill)

            start(ports[2], "--replicaof", "127.0.0.1", str(redis.port))
            with redis.client() as client:
                until(lambda: b"slave0" in client.must("INFO"), "it has a replica")
            for port in ports[:2]:
                path = os.path.join(folder, "%d.conf" % port)
                with open(path, "w", encoding="ascii") as file:
                    file.write("sentinel monitor mymaster 127.0.0.1 %d 1\n" % redis.port)
                start(port, path, "--sentinel")

            def ask(port, *words):
                with resp_client.Client(port, timeout=PATIENCE) as client:
                    return client.call("SENTINEL", *words)

            with SentinelRing() as ring:
                ring.await_master(address(ring.nodes[0].port))
                both = ports[0], ring.nodes[1].sentinel
                for words in (["MASTERS"], ["REPLICAS", "mymaster"], ["SENTINELS", "mymaster"]):
                    ring.await_true("it knows one", lambda words=words: ask(ports[0], *words))
                    real, own = (list(fields(ask(port, *words)[0])) for port in both)
                    self.assertEqual(own, real)
                for word in ("MASTER", "REPLICAS", "SENTINELS", "CKQUORUM", ADDRESS[1]):
                    self.assertEqual(*(ask(port, word, "other") for port in both))


if __name__ == "__main__":
    local_ring.main()
