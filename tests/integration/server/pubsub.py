#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Publish and subscribe between threads, and between the nodes of a ring.

What replies look like is in golden/pubsub.txt.
"""

import random
import select
import socket
import threading
import time
import unittest

import local_ring
import resp_client
from local_ring import SERVER, Ring
from server_process import ServerProcess
from tally import ALLOWANCE, until
from waits import Waits

PUBLISHERS = 4
MESSAGES = 3000
BATCH = 100


def numbers_by_publisher(messages):
    """What each publisher sent, in the order in which it came."""
    numbers = {}
    for message in messages:
        publisher, number = message[-1].split(b" ")[:2]
        numbers.setdefault(publisher, []).append(int(number))
    return numbers


def publish(client, name, padding="", published=lambda _: None):
    """`published` is told how many messages have just been sent."""
    for start in range(0, MESSAGES, BATCH):
        client.pipeline(
            [
                ("PUBLISH", "news", "%s %d %s" % (name, number, padding))
                for number in range(start, start + BATCH)
            ]
        )
        published(BATCH)


class PubSubTest(unittest.TestCase):
    def connect(self, source, *node):
        """A client that is closed when the test is over."""
        client = source.client(*node)
        self.addCleanup(client.close)
        return client

    def assert_complete(self, listener, publishers):
        """It gets everything once, and in order from each publisher."""
        self.assert_all(listener.read_all(len(publishers) * MESSAGES), publishers)

    def assert_all(self, messages, publishers):
        numbers = numbers_by_publisher(messages)
        self.assertEqual(sorted(numbers), sorted(name.encode() for name in publishers))
        for each in numbers.values():
            self.assertEqual(each, list(range(MESSAGES)))

    def run_publishers(self, clients):
        threads = [
            threading.Thread(target=publish, args=(client, name))
            for name, client in clients.items()
        ]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()

    def test_published_before_unsubscribing(self):
        with ServerProcess(SERVER[0], dyno_options={"server-threads": "2"}) as server:
            listener = self.connect(server)
            listener.must("HELLO", "3")
            wanted = [b"subscribe", b"message", b"unsubscribe"]
            for _ in range(100):
                listener.send_raw(b"SUBSCRIBE a\r\nPUBLISH a x\r\nUNSUBSCRIBE a\r\n")
                replies = [listener.read() for _ in range(4)]
                self.assertIn(1, replies)  # That of PUBLISH, which may come before its message.
                self.assertEqual([each[0] for each in replies if each != 1], wanted)
            # As RESET ends the subscription, nothing is left that could be taken for a reply.
            listener.send_raw(b"SUBSCRIBE a\r\nPUBLISH a x\r\nRESET\r\nPING\r\n")
            replies = [listener.read() for _ in range(5)]
            self.assertEqual(replies[-2:], [b"RESET", b"PONG"])

    def test_two_threads(self):
        with ServerProcess(SERVER[0], dyno_options={"server-threads": "2"}) as server:
            # As many of either kind on each thread.
            listeners = [self.connect(server) for _ in range(6)]
            clients = {"p%d" % i: self.connect(server) for i in range(PUBLISHERS)}
            for listener in listeners:
                listener.must("SUBSCRIBE", "news")
            self.run_publishers(clients)
            for listener in listeners:
                self.assert_complete(listener, clients)
                self.assertEqual(listener.must("PING"), [b"pong", b""])
            control = clients["p0"]
            self.assertEqual(control.must("PUBLISH", "news", "x"), 6)
            stats = resp_client.info(control, "clients", "stats")
            self.assertEqual(stats["pubsub_clients"], "6")
            self.assertEqual(stats["pubsub_channels"], "1")
            self.assertEqual(stats["pubsub_messages_dropped"], "0")
            lines = control.must("CLIENT", "LIST", "TYPE", "pubsub").decode().splitlines()
            self.assertEqual(len(lines), 6)
            for line in lines:
                self.assertIn(" flags=P db=0 sub=1 psub=0 ssub=0 ", line)
            for listener in listeners:
                listener.close()
            until(lambda: control.must("PUBLISH", "news", "x") == 0, "nobody listens")

    def test_unsubscribe_from_all(self):
        with ServerProcess(SERVER[0]) as server, server.client() as client:
            names = [b"c%d" % i for i in range(100)]
            client.send("SUBSCRIBE", *names)
            self.assertEqual(client.read_all(100)[-1], [b"subscribe", b"c99", 100])
            client.send("UNSUBSCRIBE")
            confirmed = client.read_all(100)
            self.assertEqual(sorted(name for _, name, _ in confirmed), sorted(names))
            self.assertEqual([left for _, _, left in confirmed], list(range(99, -1, -1)))
            self.assertEqual(client.must("PING"), b"PONG")

    def test_slow_listener(self):
        """It is closed at its limit, and nobody else notices."""
        with ServerProcess(SERVER[0], dyno_options={"server-threads": "2"}) as server:
            with server.client() as slow, server.client() as quick, server.client() as control:
                control.must("CONFIG", "SET", "client-output-buffer-limit", "pubsub 1mb 0 0")
                slow.must("SUBSCRIBE", "news")
                quick.must("SUBSCRIBE", "news")
                seen = []
                publish(control, "p", "x" * 4000, lambda count: seen.extend(quick.read_all(count)))
                self.assert_all(seen, ["p"])
                until(lambda: control.must("PUBSUB", "NUMSUB", "news")[1] == 1, "one listens")
                stats = resp_client.info(control, "stats")
                self.assertEqual(stats["client_output_buffer_limit_disconnections"], "1")

    def test_what_a_listener_has_not_read(self):
        """Redis' guides find slow readers by omem."""
        with ServerProcess(SERVER[0]) as server, server.client() as slow:
            control = self.connect(server)
            control.must("CONFIG", "SET", "client-output-buffer-limit", "pubsub 0 0 0")
            slow.must("SUBSCRIBE", "news")
            control.pipeline([("PUBLISH", "news", b"x" * 100000)] * 200)

            def is_shown():
                line = control.must("CLIENT", "LIST", "TYPE", "pubsub").decode()
                facts = dict(word.split("=", 1) for word in line.split())
                unread = int(facts["omem"])
                return facts["obl"] == "16384" and unread > 1e6 and int(facts["oll"]) > 60

            until(is_shown, "it is seen that the listener does not read")

    def test_late_thread(self):
        """A publisher that is faster than listeners are served waits, and nothing is dropped."""
        count, message = 1000, b"x" * 100000
        with ServerProcess(SERVER[0], dyno_options={"server-threads": "2"}) as server:
            control = self.connect(server)
            control.must("CONFIG", "SET", "client-output-buffer-limit", "pubsub 0 0 0")
            listeners = [self.connect(server) for _ in range(6)]
            sizes = []

            def listen(client):
                left = count * len(resp_client.encode(["message", "news", message]))
                while left > 0:
                    left -= len(client.sock.recv(1 << 20))
                sizes.append(left)

            for listener in listeners:
                listener.must("SUBSCRIBE", "news")
            threads = [threading.Thread(target=listen, args=(each,)) for each in listeners]
            for thread in threads:
                thread.start()
            replies = control.pipeline([("PUBLISH", "news", message)] * count, chunk=count)
            self.assertEqual(replies, [len(listeners)] * count)
            for thread in threads:
                thread.join()
            self.assertEqual(sizes, [0] * len(listeners))
            self.assertEqual(resp_client.info(control, "stats")["pubsub_messages_dropped"], "0")

    def test_monitor(self):
        """It sees every command, and others are served meanwhile, however fast commands run."""
        with ServerProcess(SERVER[0], dyno_options={"server-threads": "2"}) as server:
            self.monitor_all(server).require_under(0.5 * ALLOWANCE, "a PING")

    def monitor_all(self, server):
        """Returns the waits of the others."""
        rounds, batch = 100, 1000
        wire = resp_client.encode(["SET", "k", "v"]) * batch
        monitor = self.connect(server)
        monitor.must("MONITOR")
        seen = [0]

        def watch():
            while data := monitor.sock.recv(1 << 20):
                seen[0] += data.count(b"\n")

        def write(client):
            for _ in range(rounds):
                client.send_raw(wire)
                left = len(b"+OK\r\n") * batch
                while left > 0:
                    left -= len(client.sock.recv(left))

        writers = [threading.Thread(target=write, args=(self.connect(server),)) for _ in range(4)]
        others = [self.connect(server) for _ in range(4)]
        watcher = threading.Thread(target=watch)
        for thread in [watcher] + writers:
            thread.start()
        pings, waits = 0, Waits(server.process.pid)
        while any(thread.is_alive() for thread in writers):
            for other in others:
                with waits.measure():
                    other.must("PING")
                pings += 1
        until(lambda: seen[0] >= 4 * rounds * batch + pings, "it saw all")
        monitor.sock.shutdown(socket.SHUT_RDWR)
        watcher.join()
        return waits

    def test_many_subscriptions(self):
        """They count as the client's memory."""
        with ServerProcess(SERVER[0]) as server:
            with server.client() as client, server.client() as control:
                control.must("CLIENT", "NO-EVICT", "ON")
                control.must("CONFIG", "SET", "maxmemory-clients", "20mb")
                with self.assertRaises((resp_client.Closed, OSError)):
                    for start in range(0, 1000000, 5000):
                        client.send("SUBSCRIBE", *range(start, start + 5000))
                        client.read_all(5000)
                stats = resp_client.info(control, "stats")
                self.assertNotEqual(stats["evicted_clients"], "0")
                self.assertEqual(stats["pubsub_channels"], "0")

    def test_long_match(self):
        """A pattern that takes long to match holds up its publisher alone."""
        with ServerProcess(SERVER[0]) as server:
            listeners = [server.client() for _ in range(6)]
            for listener in listeners:
                listener.must("SUBSCRIBE", "x")
            patient = self.connect(server)
            patient.must("PSUBSCRIBE", b"*?" + b"a" * int(5000 / ALLOWANCE) + b"b")
            publisher, other = self.connect(server), self.connect(server)
            publisher.send("PUBLISH", b"a" * 130000, "m")
            time.sleep(0.2)
            for listener in listeners:
                listener.close()
            time.sleep(0.1)
            for _ in range(6):
                with server.client() as client:
                    self.assertEqual(client.must("PING"), b"PONG")
            until(lambda: other.must("PUBLISH", "x", "m") == 0, "they have left")
            answered = select.select([publisher.sock], [], [], 0)[0]
            self.assertEqual(answered, [], "the match did not take long")
            self.assertEqual(publisher.read(), 0)

    def test_ring(self):
        """A message reaches the listeners of every node, once."""
        with Ring(racks=2, nodes=2) as ring:
            listeners = [self.connect(ring, node) for node in ring.nodes]
            clients = {"p%d" % i: self.connect(ring, node) for i, node in enumerate(ring.nodes)}
            for listener in listeners:
                listener.must("SUBSCRIBE", "news")
                listener.must("SSUBSCRIBE", "shard")
            self.run_publishers(clients)
            for listener in listeners:
                self.assert_complete(listener, clients)
            first = clients["p0"]
            first.must("SPUBLISH", "shard", "x")
            for listener in listeners:
                self.assertEqual(listener.read(), [b"smessage", b"shard", b"x"])
            self.check_counts(ring, listeners)
            self.check_transactions(first, listeners)
            self.check_dead_node(ring, first, listeners)

    def test_data_centers(self):
        with Ring(racks=1, dcs=2) as ring:
            near, far = (self.connect(ring, node) for node in ring.nodes)
            far.must("PSUBSCRIBE", "n*")
            ring.await_true("it is counted", lambda: near.must("PUBSUB", "NUMPAT") == 1)
            # The second comes in parts.
            for message in (b"x", random.Random(1).randbytes(20 << 20), b"y" * 100000):
                near.must("PUBLISH", "news", message)
                self.assertEqual(far.read(), [b"pmessage", b"n*", b"news", message])
            far.must("SUBSCRIBE", "far")
            ring.await_true("it counts", lambda: near.call("PUBSUB", "CHANNELS") == [b"far"])

    def check_counts(self, ring, listeners):
        """PUBSUB covers all nodes, except in a transaction."""
        listeners[-1].must("SUBSCRIBE", "rare")
        ring.await_normal(ring.nodes)
        client = self.connect(ring, ring.nodes[0])
        for words, expected in (
            (["NUMSUB", "rare", "none", "news"], [b"rare", 1, b"none", 0, b"news", 4]),
            (["NUMSUB"], []),
            (["CHANNELS"], [b"news", b"rare"]),
            (["CHANNELS", "r*"], [b"rare"]),
            (["SHARDNUMSUB", "shard"], [b"shard", 4]),
            (["SHARDCHANNELS"], [b"shard"]),
        ):
            self.assertEqual(client.pipeline([["PUBSUB"] + words, ["PING"]]), [expected, b"PONG"])
        self.assertIn(b"wrong number", client.call("PUBSUB", "CHANNELS", "a", "b"))
        replies = client.pipeline([["MULTI"], ["PUBSUB", "NUMSUB", "news"], ["EXEC"]])
        self.assertEqual(replies[-1], [[b"news", 1]])

    def check_transactions(self, client, listeners):
        """They run at the owner of their keys, and publish from there."""
        for i in range(8):
            client.must("MULTI")
            client.must("SET", "k%d" % i, i)
            client.must("PUBLISH", "news", i)
            self.assertEqual(client.must("EXEC")[0], b"OK")
            for listener in listeners:
                self.assertEqual(listener.read(), [b"message", b"news", b"%d" % i])

    def check_dead_node(self, ring, client, listeners):
        ring.kill(ring.nodes[-1])
        self.assertEqual(client.must("PUBSUB", "NUMSUB", "news"), [b"news", len(listeners) - 1])
        for i in range(100):
            client.must("PUBLISH", "news", i)
            for listener in listeners[:-1]:
                self.assertEqual(listener.read(), [b"message", b"news", b"%d" % i])


if __name__ == "__main__":
    local_ring.main()
