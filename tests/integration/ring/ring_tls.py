#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Rings with encrypted links: they survive the same faults as others, and admit no node that does
not encrypt or has no certificate of the ring.
"""

import contextlib
import socket
import ssl
import time
import unittest

import impostor
import local_ring
from authority import Authority
from held_link import HeldLink
from local_ring import Ring


class SeenLink(HeldLink):
    """Knows how each connection began."""

    def __init__(self, target_port):
        self.first_bytes, self.seen = set(), []
        super().__init__(target_port)

    def _read(self, flow):
        super()._read(flow)
        if flow.forth and flow not in self.seen:
            self.seen.append(flow)
            self.first_bytes.add(flow.chunks[0][1][:1])


def name_of(node):
    return "dyno://dyno/%s/%s/%d" % (node.dc, node.rack, node.token)


class TlsRing(Ring):
    """Nodes whose settings of TLS come by the environment, each its own."""

    def __init__(self, authority, encrypt, **options):
        self.authority, self.encrypt = authority, encrypt
        super().__init__(place=self.place, **options)

    def place(self, node, number):
        self.settle(node, self.encrypt, self.authority.issue("node%d" % number))

    def settle(self, node, encrypt, shown):
        given = {"ENCRYPT": encrypt}
        if shown:
            given |= {"TLS_CERT_FILE": shown[0], "TLS_KEY_FILE": shown[1]}
            given |= {"TLS_CA_FILE": self.authority.cert}
        node.command = ["env", *("DYNO_PEER_%s=%s" % each for each in given.items())]

    def restart(self, node):
        self.kill(node)
        self.start(node)


class RingTlsTest(unittest.TestCase):
    def setUp(self):
        self.authority = Authority("ours")
        self.addCleanup(self.authority.__exit__)

    def test_a_node_dies_and_returns(self):
        with TlsRing(self.authority, "all") as ring:
            first, second, third = ring.nodes
            keys = ["k%d" % i for i in range(300)]
            big = b"b" * (5 << 20)
            with ring.client(first) as client:
                client.pipeline([("SET", key, key) for key in keys])
                client.must("SET", "big", big)
                ring.assert_equal(["k7", "big"])
                ring.kill(third)
                client.must("CLIENT", "CONSISTENCY", "WRITE", "DC_QUORUM")
                client.must("SET", "k7", "changed")
                client.must("RPUSH", "list", *range(5000))
                # Renewed, in the same files.
                cert, key = self.authority.issue("node0")
                renewed = ("peer-tls-cert-file", cert, "peer-tls-key-file", key)
                client.must("CONFIG", "SET", *renewed)
            ring.start(third)
            ring.await_normal(ring.nodes)
            ring.assert_equal(keys + ["big", "list"])
            with ring.client(third) as client:
                self.assertEqual(client.must("GET", "k7"), b"changed")
                self.assertEqual(client.must("GET", "big"), big)
            self.answer_to_strangers(ring, second)

    def answer_to_strangers(self, ring, node):
        """Bytes that mean nothing, and half a handshake, end their own link alone."""
        head = b"\x16\x03\x01"
        for words in (head + b"\x00\x05hello", head + b"\x02\x00\x01", b"\x16", b"PING\r\n"):
            with socket.create_connection(("127.0.0.1", node.peer), timeout=20) as link:
                link.sendall(words)
                try:
                    while link.recv(4096):
                        pass
                except ConnectionError:
                    pass
        # Trusts the ring, and has no certificate of it.
        with socket.create_connection(("127.0.0.1", node.peer), timeout=20) as link:
            with self.assertRaises((ssl.SSLError, ConnectionError)):
                context = self.authority.context()
                with context.wrap_socket(link, server_hostname="127.0.0.1") as stream:
                    stream.recv(1)
        ring.await_normal(ring.nodes)

    def await_refused(self, ring, node, here, there):
        """Nobody has a link to the node, and the logs of both sides say why."""
        others = [each for each in ring.nodes if each is not node]
        ring.await_true("the node says why", lambda: here in ring.log(node))
        ring.await_true("another says why", lambda: any(there in ring.log(o) for o in others))
        time.sleep(1)
        self.assertIn(b"DOWN", ring.status_line(others[0], node))
        self.assertIn(b"NORMAL", ring.status_line(others[0], others[1]))
        with ring.client(others[0]) as client:
            client.must("CLIENT", "CONSISTENCY", "WRITE", "DC_QUORUM")
            client.must("SET", "still", "here")

    def test_a_node_that_does_not_encrypt(self):
        with TlsRing(self.authority, "all") as ring:
            odd = ring.nodes[2]
            ring.settle(odd, "none", None)
            ring.restart(odd)
            self.await_refused(
                ring,
                odd,
                "refused: peer.encrypt of this node demands encryption",
                "refused a link of another node",
            )
            self.assertIn("peer.encrypt is none here", ring.log(odd))
            ring.await_true(
                "who dials in vain says why",
                lambda: "the other end does not speak TLS" in ring.log(ring.nodes[0]),
            )
            ring.settle(odd, "all", self.authority.issue("again"))
            ring.restart(odd)
            ring.await_normal(ring.nodes)
            ring.assert_equal(["still"])

    def test_encryption_is_switched_on(self):
        """Node by node, as in docs/operating/security.md. Meanwhile every write reaches all."""
        with TlsRing(self.authority, "none") as ring:
            keys = ["written%d" % number for number in range(len(ring.nodes))]
            for number, node in enumerate(ring.nodes):
                ring.settle(node, "all", self.authority.issue("again%d" % number))
                ring.restart(node)
                ring.await_normal(ring.nodes)
                with ring.client(ring.nodes[-1]) as client:
                    client.must("SET", keys[number], "v")
                ring.await_settled()
            ring.assert_equal(keys)
            with ring.client(ring.nodes[0]) as client:
                self.assertEqual(client.must("MGET", *keys), [b"v"] * len(keys))

    def test_a_broken_certificate_for_clients_does_not_hold_up_that_for_nodes(self):
        own, for_clients = self.authority.issue("own"), self.authority.issue("server")
        flags = ["--client-tls-listen=127.0.0.1:0"]
        flags += ["--client-tls-cert-file=" + for_clients[0]]
        flags += ["--client-tls-key-file=" + for_clients[1]]
        context = ssl.create_default_context(cafile=self.authority.cert)
        context.check_hostname = False
        context.load_cert_chain(*own)

        def shown():
            with socket.create_connection(("127.0.0.1", ring.nodes[0].peer)) as plain:
                with context.wrap_socket(plain) as link:
                    return link.getpeercert()["serialNumber"]

        with TlsRing(self.authority, "all", racks=2, options=flags) as ring:
            first = shown()
            with open(for_clients[1], "w", encoding="ascii") as file:
                file.write("nothing")
            self.authority.issue("node0")
            ring.await_true("renewed", lambda: shown() != first)

    def test_a_node_of_another_authority(self):
        with Authority("theirs") as theirs, TlsRing(self.authority, "all") as ring:
            odd = ring.nodes[2]
            ring.settle(odd, "all", theirs.issue("stranger"))
            ring.restart(odd)
            self.await_refused(ring, odd, "unknown ca", "certificate verify failed")
            ring.settle(odd, "all", self.authority.issue("again"))
            ring.restart(odd)
            ring.await_normal(ring.nodes)

    def test_a_certificate_is_good_for_whom_it_names(self):
        with TlsRing(self.authority, "all") as ring:
            _, second, odd = ring.nodes
            ring.settle(odd, "all", self.authority.issue("own", name_of(odd)))
            ring.restart(odd)
            ring.await_normal(ring.nodes)
            cert, key = self.authority.issue("mixed-up", name_of(second))
            with ring.client(odd) as client:
                files = "peer.tls_cert_file", cert, "peer.tls_key_file", key
                self.assertIn(name_of(odd).encode(), client.call("CONFIG", "SET", *files))
                # The others have certificates without names.
                client.must("CONFIG", "SET", "peer.tls_require_name", "yes")
            ring.restart(second)
            why = "refused: a certificate that does not name " + name_of(second)
            ring.await_true("a name is required", lambda: why in ring.log(second))

    def test_a_certificate_of_one_node_does_not_open_the_place_of_another(self):
        with TlsRing(self.authority, "all", racks=2) as ring:
            victim, ended = ring.nodes
            own = self.authority.issue("own", name_of(ended))
            with impostor.Impostor(ring, ended, victim, own) as peer:
                peer.shown = self.authority.issue("stolen", name_of(victim))
                why = "a certificate that does not name " + name_of(ended)
                self.assertIn(why.encode(), peer.dial(answer=impostor.REFUSAL))
                peer.link.close()
                with contextlib.suppress(OSError):
                    self.assertEqual(peer.accept().recv(1), b"")
                ring.await_true("its dial fails", lambda: "TLS: " + why in ring.log(victim))

    def test_a_peer_port_that_strangers_may_reach_is_warned_of(self):
        warning = "not all encrypted"
        with TlsRing(self.authority, "all", racks=2, options=local_ring.WITH_SECRET) as ring:
            node = ring.nodes[0]
            for encrypt, host in (("rack", "127.0.0.1"), ("all", "0.0.0.0"), ("rack", "0.0.0.0")):
                self.assertNotIn(warning, ring.log(node))
                node.listen_host = host
                ring.settle(node, encrypt, self.authority.issue("node0"))
                ring.restart(node)
                ring.await_normal(ring.nodes)
            self.assertIn(warning, ring.log(node))

    def test_between_data_centers_only(self):
        links = {}

        def route(dialer, node):
            links[dialer, node] = SeenLink(node.peer)
            return links[dialer, node]

        with TlsRing(self.authority, "datacenter", racks=2, dcs=2, route=route) as ring:
            with ring.client(ring.nodes[0]) as client:
                client.must("SET", "k", "v")
            ring.assert_equal(["k"])
        for (dialer, node), link in links.items():
            is_encrypted = link.first_bytes - {b""} == {b"\x16"}
            self.assertEqual(is_encrypted, dialer.dc != node.dc, link.first_bytes)


if __name__ == "__main__":
    local_ring.main()
