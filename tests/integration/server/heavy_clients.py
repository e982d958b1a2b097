#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Clients that do not read their replies, and users with limits. Times are only lower bounds."""

import concurrent.futures
import socket
import time
import unittest

import local_ring
from local_ring import Ring
from metrics import Page
from resp_client import Closed, encode
from tally import until

ALL = ["on", "nopass", "~*", "&*", "+@all"]
VALUE = b"v" * 100_000
TOO_MANY = b"ERR max number of clients reached for this user"


def unsent_of(client, name):
    """The bytes of replies that wait for the client of this name; None if it has gone."""
    for line in client.must("CLIENT", "LIST").decode().splitlines():
        fields = dict(field.split("=", 1) for field in line.split())
        if fields["name"] == name:
            return int(fields["omem"])
    return None


class LateReaderTest(unittest.TestCase):
    def send_unread(self, ring, node, other):
        """Sends 100 MB worth of reads and then a write, and returns once the node has stopped."""
        late = self.enterContext(ring.client(node))
        late.must("CLIENT", "SETNAME", "late")
        late.must("SET", "large", VALUE)
        late.send_raw(encode(["GET", "large"]) * 1000 + encode(["INCR", "ran"]))

        def has_stopped():
            before = unsent_of(other, "late")
            time.sleep(0.2)
            return unsent_of(other, "late") == before > 3 << 20

        until(has_stopped, "replies have piled up")
        return late

    def test_its_requests_wait_and_it_gets_all_replies(self):
        with Ring(base=[]) as ring:
            for count, node in enumerate(ring.nodes[:2]):
                other = self.enterContext(ring.client(node))
                late = self.send_unread(ring, node, other)
                self.assertLess(unsent_of(other, "late"), 60 << 20)
                self.assertEqual(int(other.must("GET", "ran") or 0), count)
                self.assertEqual(late.read_all(1001), [VALUE] * 1000 + [count + 1])
                late.must("CLIENT", "SETNAME", "done")

    def test_its_writes_run_if_it_only_stops_sending_or_goes(self):
        with Ring(racks=1) as ring, ring.client(ring.nodes[0]) as other:
            late = self.send_unread(ring, ring.nodes[0], other)
            late.sock.shutdown(socket.SHUT_WR)
            self.assertEqual(late.read_all(900), [VALUE] * 900)
            late.read_until_closed(limit=1 << 30)
            self.assertEqual(other.must("GET", "ran"), b"1")
            late.close()
            until(lambda: unsent_of(other, "late") is None, "it has gone")
            self.send_unread(ring, ring.nodes[0], other).close()
            until(lambda: other.must("GET", "ran") == b"2", "it has run")

    def test_a_pipeline_that_is_written_whole_before_it_is_read(self):
        with Ring(racks=1) as ring, ring.client(ring.nodes[0]) as client:
            client.send_raw(encode(["ECHO", VALUE]) * 400)
            self.assertEqual(client.read_all(400), [VALUE] * 400)


class UserLimitsTest(unittest.TestCase):
    def setUp(self):
        self.ring = self.enterContext(Ring(racks=1))
        self.node = self.ring.nodes[0]
        self.root = self.connect()

    def connect(self, user=None):
        client = self.enterContext(self.ring.client(self.node))
        if user:
            client.must("AUTH", user, "any")
        return client

    def count(self, name, user="a"):
        return Page(self.node).all("user_" + name, user=user)[0]

    def test_rules_as_they_are_told(self):
        self.root.must("ACL", "SETUSER", "a", "MAX-BYTES=7", "max-requests=5", "max-connections=0")
        self.assertIn(b" max-requests=5 max-bytes=7 ", self.root.must("ACL", "LIST")[0])
        self.assertEqual(self.root.must("ACL", "GETUSER", "a")[-2:],
                         [b"limits", b"max-requests=5 max-bytes=7"])
        for rule in "max-bytes", "max-bytes=", "max-bytes=-1", "max-bytes=1x", "max-keys=1":
            refusal = self.root.call("ACL", "SETUSER", "a", rule)
            self.assertIn(b"expected max-connections=N", refusal)
        self.root.must("ACL", "SETUSER", "a", "reset")
        self.assertNotIn(b"max-", self.root.must("ACL", "LIST")[0])

    def test_connections(self):
        self.root.must("ACL", "SETUSER", "a", *ALL, "max-connections=2")
        first, second, third = self.connect("a"), self.connect("a"), self.connect()
        second.must("AUTH", "a", "again")
        self.assertEqual(third.call("HELLO", 2, "AUTH", "a", "any"), TOO_MANY)
        self.assertEqual(third.must("ACL", "WHOAMI"), b"default")
        self.assertEqual([self.count("connections"), self.count("connections_refused_total")],
                         [2, 1])
        first.must("RESET")
        third.must("AUTH", "a", "any")
        second.close()
        until(lambda: first.call("AUTH", "a", "any") == b"OK", "there is room")

    def test_a_full_default_user_keeps_no_other_out(self):
        self.root.must("ACL", "SETUSER", "a", *ALL)
        self.root.must("ACL", "SETUSER", "default", "max-connections=1")
        self.assertEqual(self.connect("a").must("PING"), b"PONG")
        refused = self.connect()
        self.assertEqual(refused.call("SET", "k", 1), TOO_MANY)
        with self.assertRaises((Closed, ConnectionError)):
            refused.call("PING")
        self.assertIsNone(self.root.must("GET", "k"))

    def test_connections_share_a_rate_and_nothing_fails(self):
        self.root.must("ACL", "SETUSER", "a", *ALL, "max-requests=400")
        began = time.monotonic()
        clients = [self.connect("a") for _ in range(4)]
        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            replies = pool.map(lambda client: client.pipeline([("INCR", "k")] * 150), clients)
            self.assertEqual(sorted(sum(replies, [])), list(range(1, 601)))
        self.assertGreater(time.monotonic() - began, 0.49)
        self.assertGreater(self.count("requests_delayed_total"), 0)
        self.assertEqual(self.count("requests_total"), 604)
        self.assertEqual(self.count("requests_delayed_total", "default"), 0)

    def test_a_user_in_debt_waits_alone_until_its_limit_goes(self):
        self.root.must("SET", "large", VALUE)
        self.root.must("ACL", "SETUSER", "a", *ALL, "max-bytes=100")
        client = self.connect("a")
        self.assertEqual(client.must("GET", "large"), VALUE)
        client.send("INCR", "k")
        until(lambda: self.count("requests_delayed_total") == 1, "it waits")
        self.assertIsNone(self.root.must("GET", "k"))
        self.assertGreater(self.count("bytes_total"), len(VALUE))
        self.root.must("ACL", "SETUSER", "a", "max-bytes=0")
        self.assertEqual(client.read(), 1)


if __name__ == "__main__":
    local_ring.main()
