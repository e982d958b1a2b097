#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A ring whose list of seeds has addresses that lead nowhere, or to a stranger that sends the
nodes' own messages back to them, whole and damaged.

Nodes retry such seeds, and they are never fatal.  A peer port refuses bytes that no node would send
before they change anything: clients go on, and the ring recovers by itself.
"""

import random
import re
import socket
import struct
import threading
import time
import unittest

import impostor
import local_ring
import resp_client
from impostor import Impostor, sized
from local_ring import Ring
from server_process import free_port, status_kb

FLIPS = 100


class Stranger:
    """Listens where a seed should be, and keeps the first words of each who dials."""

    def __init__(self):
        self.words = []
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.port = self.listener.getsockname()[1]
        threading.Thread(target=self._run, daemon=True).start()

    def _run(self):
        while True:
            try:
                link, _ = self.listener.accept()
            except OSError:
                return
            with link:
                link.settimeout(5)
                try:
                    self.words.append(link.recv(65536))
                except OSError:
                    pass

    def close(self):
        self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()


class SeededRing(Ring):
    """With further seeds, of a data center of their own."""

    def __init__(self, *seeds, **options):
        self.further = list(seeds)
        super().__init__(**options)

    def seeds(self, dialer):
        return super().seeds(dialer) + self.further


def say(port, payload):
    """What comes back until the node hangs up."""
    answer = b""
    with socket.create_connection(("127.0.0.1", port), timeout=20) as link:
        link.sendall(payload)
        while True:
            try:
                part = link.recv(65536)
            except ConnectionError:
                return answer
            if not part:
                return answer
            answer += part


class StrangersTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.stranger = Stranger()
        seeds = (
            "nowhere.invalid:%d:far0:far:0" % free_port(),
            "127.0.0.1:%d:far1:far:0" % free_port(),
            "127.0.0.1:%d:far2:far:0" % cls.stranger.port,
        )
        cls.ring = SeededRing(*seeds, racks=2, options=["--server-threads=1"])
        cls.ring.__enter__()

    @classmethod
    def tearDownClass(cls):
        cls.ring.__exit__(None, None, None)
        cls.stranger.close()

    def test_seeds_that_lead_nowhere(self):
        ring = self.ring
        with ring.client(ring.nodes[0]) as client:
            client.must("CLIENT", "CONSISTENCY", "WRITE", "DC_QUORUM")
            for i in range(20):
                client.must("SET", "k%d" % i, i)
            status = client.must("RING", "STATUS")
            self.assertEqual(status.count(b"NORMAL"), 2, status)
            self.assertEqual(status.count(b"DOWN"), 3, status)
            with ring.client(ring.nodes[1]) as other:
                self.assertEqual(other.must("GET", "k7"), b"7")
        ring.await_true(
            "the log says why",
            lambda: "Connection refused" in ring.log(ring.nodes[0])
            and "nowhere.invalid" in ring.log(ring.nodes[0]),
        )

    def test_words_of_others(self):
        ring = self.ring
        words = self.stranger.words
        speaker, listener = ring.nodes
        ring.await_true("both said hello", lambda: len(set(words)) >= 2)
        hellos = sorted(set(words))
        with ring.client(speaker) as client:
            client.must("SET", "k", "before")
        # Its own words, and those of the other one: one of each two is a node that says to be
        # the listener, and is refused with the reason.
        refused = [say(listener.peer, hello + b"\xff" * 64) for hello in hellos]
        self.assertTrue(any(b"says to be this one" in answer for answer in refused), refused)
        dice = random.Random(1)
        before = int(ring.ring_info(listener)["ring_links_closed"])
        for _ in range(FLIPS):
            damaged = bytearray(dice.choice(hellos))
            damaged[dice.randrange(len(damaged))] ^= 1 << dice.randrange(8)
            answer = say(listener.peer, bytes(damaged) + dice.randbytes(64))
            self.assertEqual(answer, b"")
        ring.await_true(
            "all are counted",
            lambda: int(ring.ring_info(listener)["ring_links_closed"]) >= before + FLIPS,
        )
        # To a client's port the words of a node are a bad request.
        with ring.client(listener) as client:
            client.send_raw(hellos[0] + b"\r\n")
            try:
                self.assertIsInstance(client.read_reply(), resp_client.Error)
            except resp_client.Closed:
                pass
        ring.await_normal(ring.nodes)
        with ring.client(listener) as client:
            self.assertEqual(client.must("GET", "k"), b"before")
            client.must("SET", "k", "after")
        ring.await_true("it is there", lambda: self.value(ring, speaker) == b"after")

    def test_silent_strangers_keep_no_node_out(self):
        self.ring.await_true("both said hello", lambda: len(set(self.stranger.words)) >= 2)
        port = self.ring.nodes[1].peer
        for _ in range(200):
            self.enterContext(socket.create_connection(("127.0.0.1", port), 20, ("127.0.0.2", 0)))
        answers = [say(port, hello + b"\xff" * 64) for hello in set(self.stranger.words)]
        self.assertTrue(any(b"says to be this one" in answer for answer in answers), answers)

    def test_a_node_that_all_refuse(self):
        """They have the data: it does not serve as if there were none."""
        ring = self.ring
        keeper, odd = ring.nodes
        with ring.client(keeper) as client:
            client.must("SET", "kept", 1)
        ring.kill(odd)
        ring.options.append("--ring-cluster=other")
        ring.start(odd)
        ring.options.pop()
        ring.await_true("it says why", lambda: "refused: cluster 'other'" in ring.log(odd))
        time.sleep(4)  # A node waits for less when nobody is there.
        with ring.client(odd) as client:
            self.assertTrue(bytes(client.call("GET", "kept")).startswith(b"LOADING"))
        ring.kill(odd)
        ring.start(odd)
        ring.await_normal(ring.nodes)
        self.assertEqual(self.value(ring, odd, "kept"), b"1")

    def value(self, ring, node, key="k"):
        with ring.client(node) as client:
            return client.must("GET", key)


class WrongPortTest(unittest.TestCase):
    def test_seeds_with_the_ports_for_clients_and_for_http(self):
        with Ring(racks=1) as other:
            ports = other.nodes[0].port, other.nodes[0].admin
            seeds = ["127.0.0.1:%d:far%d:far:0" % (port, port) for port in ports]
            with SeededRing(*seeds, racks=2, options=["--server-threads=1"]) as ring:
                for port in ports:
                    line = re.compile('warning no link.*:%d".*(no welcome|a message of)' % port)
                    ring.await_true("it warns", lambda: line.search(ring.log(ring.nodes[0])))


class ImpostorTest(unittest.TestCase):
    def test_a_forwarded_request_harms_no_other(self):
        with Ring(racks=1, nodes=3, options=["--server-threads=1"]) as ring:
            owner, other, ended = ring.nodes
            client = self.enterContext(ring.client(other))
            there = b":%d" % owner.peer
            key = next(b"%d" % i for i in range(99) if there in client.must("RING", "OWNERS", i))
            with Impostor(ring, ended, owner) as peer:
                self.assertEqual(peer.forward(key, ["MULTI"]), b"+OK\r\n")
                self.assertEqual(client.call("SET", key, 1), b"OK")
                self.assertIn(b"wrong number", peer.forward(key, ["SORT"]))
                watched = b"\xff" + bytes(16) + sized(key)
                self.assertIn(b"cannot be read", peer.forward(key, ["GET", key], watched))

    def test_a_slot_that_does_not_exist(self):
        tokens = struct.pack("<II", 0, 2**32 - 1)
        questions = {
            impostor.DIGESTS: lambda slot: b"\0" + tokens + struct.pack("<IH32x", 1, slot),
            impostor.LIST: lambda slot: struct.pack("<H", slot) + tokens,
            impostor.PULL: lambda slot: struct.pack("<H", slot) + tokens + bytes(8),
        }
        with Ring(options=["--server-threads=1"]) as ring:
            victim, _, ended = ring.nodes
            with Impostor(ring, ended, victim) as peer:
                for kind, question in questions.items():
                    peer.send(kind, question(16383))
                    peer.receive(kind + 1)
                    peer.send(kind, question(16384))
                    peer.await_end()
                    peer.dial()

    def test_a_hello_that_came_in_time_is_read_after_a_pause(self):
        with Ring(options=["--server-threads=1"]) as ring:
            victim, _, ended = ring.nodes
            with Impostor(ring, ended, victim) as peer:
                peer.connect()
                time.sleep(0.2)
                ring.pause(victim)
                peer.send(impostor.HELLO, peer.hello)
                time.sleep(2.1)
                ring.resume(victim)
                peer.receive(impostor.WELCOME)

    def test_a_peer_that_asks_and_never_reads(self):
        """Replies of 2 GB are asked for. Few are made, and others are served meanwhile."""
        with Ring(options=["--server-threads=1"]) as ring:
            victim, other, ended = ring.nodes
            client = self.enterContext(ring.client(victim))
            client.must("SET", "large", b"x" * (1 << 20))
            before = status_kb(victim.process, "VmHWM:")
            with Impostor(ring, ended, victim) as peer:
                for _ in range(2000):
                    peer.ask(b"large", ["GET", "large"], timeout_ms=60_000)
                waiting = lambda: ring.figure(victim, "ring_requests_await_disk") > 1900
                ring.await_true("its requests wait", waiting)
                with ring.client(other) as writer:
                    writer.must("CLIENT", "CONSISTENCY", "WRITE", "DC_QUORUM")
                    writer.must("SET", "k", "v")
                self.assertEqual(client.must("GET", "k"), b"v")
                self.assertLess(status_kb(victim.process, "VmHWM:") - before, 64 << 10)
                ring.await_true("its link is closed", lambda: not waiting())


if __name__ == "__main__":
    local_ring.main()
