#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Servers that die for good, and the processes elsewhere that replace them.

All nodes keep the ring's first list of seeds, with the dead server in it, however often they
restart: they learn each other's addresses from their peers.
"""

import copy
import re
import subprocess
import tempfile
import time
import unittest
import urllib.request

import local_ring
import resp_client
from local_ring import Ring
from ring_writer import Writer, assert_nothing_lost
from server_process import free_port

# Runs a command with another list of hosts.
WITH_HOSTS = ["sh", "-c", 'mount --bind "$0" /etc/hosts && exec "$@"']
OWN_MOUNTS = (["unshare", "--mount"], ["unshare", "--mount", "--user", "--map-root-user"])


class FirstSeedsRing(Ring):
    """Every node goes by the list that the ring began with."""

    def __init__(self, **options):
        super().__init__(**options)
        self.first_peers = {node: node.peer for node in self.nodes}

    def seeds(self, dialer):
        return [node.seed(port) for node, port in self.first_peers.items()]

    def replace(self, node):
        """Start its successor elsewhere, with an empty memory."""
        node.port, node.peer, node.admin = free_port(), free_port(), free_port()
        self.start(node)


def twin_of(node):
    """Another process for the same place, elsewhere."""
    twin = copy.copy(node)
    twin.port, twin.peer, twin.admin = free_port(), free_port(), free_port()
    return twin


def shown_addresses(ring, observer):
    """All texts in which a node shows where nodes are."""
    with ring.client(observer) as client:
        texts = [client.must("RING", word) for word in ("STATUS", "DESCRIBE", "HINTS")]
        texts.append(client.must("RING", "OWNERS", "k"))
    for path in ("ring", "cluster_describe"):
        url = "http://127.0.0.1:%d/%s" % (observer.admin, path)
        with urllib.request.urlopen(url, timeout=20) as answer:
            texts.append(answer.read())
    return [text.decode() for text in texts]


class ReplaceTest(unittest.TestCase):
    def await_shown(self, ring, node, old_peer):
        """All nodes show where the node is now, and none where its predecessor was."""

        def judge():
            for observer in ring.nodes:
                for number, text in enumerate(shown_addresses(ring, observer)):
                    is_hints = number == 2  # They leave out the node that is asked.
                    shown = set(re.findall("[0-9]+", text))  # Tokens may have the digits of a port.
                    if str(old_peer) in shown:
                        return False
                    if str(node.peer) not in shown and not (is_hints and observer is node):
                        return False
            return ring.ring_info(node)["ring_address"].endswith(":%d" % node.peer)

        ring.await_true("all show the new address", judge)

    def await_logged(self, ring, node, text):
        ring.await_true("%r is logged" % text, lambda: text in ring.log(node))

    def test_server_is_replaced(self):
        with FirstSeedsRing() as ring:
            a, b, dead = ring.nodes
            writers = [Writer(ring, node, "DC_QUORUM", node.rack) for node in (a, b)]
            for writer in writers:
                writer.start()
            time.sleep(0.5)
            old_peer = dead.peer
            ring.kill(dead)
            time.sleep(0.5)
            ring.replace(dead)
            ring.await_normal(ring.nodes)
            self.await_shown(ring, dead, old_peer)
            time.sleep(0.3)
            for writer in writers:
                writer.end()
                self.assertEqual(writer.perhaps, [])
            assert_nothing_lost(ring, writers)
            with ring.client(dead) as client:
                client.must("CLIENT", "CONSISTENCY", "WRITE", "DC_QUORUM")
                client.must("SET", "by the new one", "x")
            # One that was away meanwhile, and knows of the old address alone.
            ring.kill(b)
            ring.start(b)
            ring.await_normal(ring.nodes)
            self.await_shown(ring, dead, old_peer)
            assert_nothing_lost(ring, writers)
            ring.assert_equal(["by the new one"])

    def test_only_a_third_node_knows(self):
        """Two servers have moved, and have each other's old addresses."""
        with FirstSeedsRing() as ring:
            with ring.client(ring.nodes[0]) as client:
                client.must("CLIENT", "CONSISTENCY", "WRITE", "DC_QUORUM")
                for node in ring.nodes[1:]:
                    client.must("SET", "k", node.rack)
                    ring.kill(node)
                    ring.replace(node)
                    ring.await_normal(ring.nodes)
                    ring.assert_equal(["k"])
            for node in ring.nodes[1:]:
                self.await_shown(ring, node, ring.first_peers[node])

    def test_where_it_comes_from(self):
        """One that listens everywhere is found where it dials from."""
        with FirstSeedsRing(racks=2, options=local_ring.WITH_SECRET) as ring:
            moved = ring.nodes[1]
            old_peer = moved.peer
            ring.kill(moved)
            moved.listen_host = "0.0.0.0"
            ring.replace(moved)
            ring.await_normal(ring.nodes)
            self.await_shown(ring, moved, old_peer)

    def test_the_dead_come_back(self):
        """Its machine was started again: there is no place for it any more."""
        with FirstSeedsRing() as ring:
            a, _, dead = ring.nodes
            with ring.client(a) as client:
                client.must("SET", "k", "before")
            ring.await_settled()
            for was_stopped in (False, True):
                old = copy.copy(dead)
                if was_stopped:
                    ring.pause(old)
                    ring.await_nodes_up(a, 2)
                else:
                    ring.kill(old)
                ring.replace(dead)
                ring.await_normal(ring.nodes)
                if was_stopped:
                    ring.resume(old)
                else:
                    ring.start(old)
                try:
                    self.await_logged(ring, old, "the place of this node")
                    self.await_logged(ring, old, "this one serves no more: end it")
                    with ring.client(old) as client:
                        refused = client.call("GET", "k")
                        self.assertIsInstance(refused, resp_client.Error)
                        self.assertIn(b"LEAVING", client.must("RING", "STATUS"))
                finally:
                    old.process.kill()
                    old.process.wait()
                self.await_logged(ring, a, "refused: an")
                ring.await_normal(ring.nodes)
                with ring.client(dead) as client:
                    self.assertEqual(client.must("GET", "k"), b"before")

    def test_two_replacements(self):
        """Started at the same time: one of them gets the place."""
        with FirstSeedsRing() as ring:
            a, _, dead = ring.nodes
            with ring.client(a) as client:
                client.must("SET", "k", "v")
            ring.await_settled()
            for _ in range(3):
                ring.kill(dead)
                twins = [twin_of(dead), twin_of(dead)]
                for twin in twins:
                    ring.start(twin)
                states = []

                def is_decided(twins=twins, states=states):
                    states[:] = [ring.ring_info(twin)["ring_state"] for twin in twins]
                    return sorted(states) == ["LEAVING", "NORMAL"]

                ring.await_true("one has the place", is_decided)
                loser, winner = sorted(twins, key=lambda twin: states[twins.index(twin)])
                self.await_logged(ring, loser, "the place of this node")
                loser.process.kill()
                loser.process.wait()
                ring.nodes[2] = dead = winner
                ring.await_normal(ring.nodes)
                with ring.client(winner) as client:
                    self.assertEqual(client.must("GET", "k"), b"v")

    def test_others_are_refused(self):
        """Who has the name of another cluster, or another layout; both sides say why."""
        with FirstSeedsRing(racks=2) as ring:
            a, dead = ring.nodes
            ring.kill(dead)
            options = ring.options
            for flag, why in (
                ("--ring-cluster=other", "cluster 'other': expected"),
                ("--ring-tokens=2147483648", "another topology"),
                ("--ring-hash-seed=7", "another hash, hash_seed or redis_cluster"),
            ):
                stranger = twin_of(dead)
                if "tokens" in flag:
                    stranger.token = 1 << 31
                ring.options = options + ([] if "tokens" in flag else [flag])
                ring.start(stranger)
                try:
                    self.await_logged(ring, a, "refused: " + why)
                    self.await_logged(ring, stranger, "refused: " + why)
                finally:
                    stranger.process.kill()
                    stranger.process.wait()
            ring.options = options
            ring.replace(dead)
            ring.await_normal(ring.nodes)

    def test_name_leads_elsewhere(self):
        """A host name is resolved anew whenever it is dialed."""
        unshare = next((words for words in OWN_MOUNTS if self.has_mounts(words)), None)
        if not unshare:
            self.skipTest("no mounts of one's own")

        hosts = tempfile.NamedTemporaryFile("w", suffix=".hosts")
        self.addCleanup(hosts.close)

        def lead(*addresses):
            hosts.seek(0)
            hosts.truncate()
            for number, address in enumerate(addresses):
                hosts.write("%s db%d.test\n" % (address, number))
            hosts.flush()

        def place(node, number):
            node.command = unshare + WITH_HOSTS + [hosts.name]
            node.peer_host = "db%d.test" % number
            node.listen_host = "127.0.0.%d" % (number + 1)

        lead("127.0.0.1", "127.0.0.2")
        with FirstSeedsRing(racks=2, place=place) as ring:
            a, moved = ring.nodes
            ring.kill(moved)
            lead("127.0.0.1", "127.0.0.9")
            moved.listen_host = "127.0.0.9"
            ring.start(moved)
            ring.await_normal(ring.nodes)
            self.assertIn(b" db1.test:%d " % moved.peer, ring.status_line(a, moved))
            self.assertNotIn("a node has another address", ring.log(a))

    @staticmethod
    def has_mounts(words):
        try:
            done = subprocess.run(words + ["true"], stderr=subprocess.DEVNULL, check=False)
        except OSError:
            return False
        return done.returncode == 0


if __name__ == "__main__":
    local_ring.main()
