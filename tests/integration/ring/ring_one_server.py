#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""CLIENT, PUBLISH and PUBSUB cover all nodes of a ring."""

import re
import select
import time
import unittest

import local_ring
from held_link import HeldLink
from local_ring import Ring
from tally import until


def names(text):
    return sorted(re.findall(rb" name=(\w+) ", text))


class OneServerTest(unittest.TestCase):
    def connect(self, ring, node, name, resp=2):
        client = self.enterContext(ring.client(node, resp=resp))
        client.must("CLIENT", "SETNAME", name)
        return client

    def test_client_commands(self):
        with Ring(base=[]) as ring:
            first, second, third = ring.nodes
            ring.await_leader(first, "queue")
            a, b = self.connect(ring, first, "a"), self.connect(ring, second, "b", resp=3)
            c = self.connect(ring, third, "c")
            ids = [client.must("CLIENT", "ID") for client in (a, b, c)]
            self.assertEqual([number >> 42 for number in ids], [0, 1, 2])
            for client in (a, b):
                self.assertEqual(names(client.must("CLIENT", "LIST")), [b"a", b"b", b"c"])
            self.assertEqual(names(a.must("CLIENT", "LIST", "ID", *ids[1:])), [b"b", b"c"])
            (own,) = b.pipeline([("MULTI",), ("CLIENT", "LIST"), ("EXEC",)])[-1]
            self.assertEqual(names(own), [b"b"])
            self.assertEqual(a.call("CLIENT", "LIST", "TYPE", "odd")[:18], b"ERR Unknown client")

            c.send("BLPOP", "queue", 0)
            until(lambda: a.must("CLIENT", "UNBLOCK", ids[2], "ERROR") == 1, "it was blocked")
            self.assertEqual(c.read()[:9], b"UNBLOCKED")
            self.assertEqual(a.must("CLIENT", "UNBLOCK", ids[2]), 0)

            a.must("CLIENT", "PAUSE", 600_000, "WRITE")
            c.send("SET", "k", "v")
            until(lambda: b"flags=b" in b.must("CLIENT", "LIST", "ID", ids[2]), "it is held")
            self.assertEqual(select.select([c.sock], [], [], 0)[0], [])
            b.must("CLIENT", "UNPAUSE")
            self.assertEqual(c.read(), b"OK")

            self.assertEqual(a.call("CLIENT", "KILL", "127.0.0.1:1"), b"ERR No such client")
            self.assertEqual(a.must("CLIENT", "KILL", "%s:%d" % c.sock.getsockname()), b"OK")
            self.assertEqual(c.sock.recv(1), b"")
            c = self.connect(ring, third, "c")
            ring.set_state(third, "standby")
            until(lambda: b"STANDBY" in ring.status_line(first, third), "the others know")
            self.assertEqual(a.must("CLIENT", "KILL", "ID", c.must("CLIENT", "ID")), 1)
            self.assertEqual(c.sock.recv(1), b"")
            ring.kill(third)
            self.assertEqual(names(a.must("CLIENT", "LIST")), [b"a", b"b"])
            self.assertGreaterEqual(a.must("CLIENT", "KILL", "USER", "default", "SKIPME", "no"), 2)
            self.assertEqual([client.sock.recv(1) for client in (a, b)], [b"", b""])

    def test_publish_counts_the_subscribers_of_all_nodes(self):
        with Ring(base=[]) as ring:
            first, second, third = ring.nodes

            def await_counts(*counts):
                calls = [("PUBLISH", "news", 1), ("SPUBLISH", "part", 1), ("PUBSUB", "NUMPAT")]

                def are_so():
                    with ring.client(first) as client:
                        return tuple(client.pipeline(calls)) == counts

                ring.await_true(["the counts are", counts], are_so)

            def subscribe(node, *commands):
                client = self.connect(ring, node, "subscriber")
                for command in commands:
                    client.must(*command)
                return client

            of_second = second, ("SUBSCRIBE", "news"), ("PSUBSCRIBE", "n*")
            b = subscribe(*of_second)
            subscribe(third, ("PSUBSCRIBE", "n*"), ("SSUBSCRIBE", "part"))
            await_counts(3, 1, 1)
            self.assertEqual(ring.figure(first, "pubsub_patterns"), 0)
            first.process.terminate()
            first.process.wait()
            ring.start(first)
            await_counts(3, 1, 1)
            ring.pause(third)
            self.assertTrue(b.read_until_closed(timeout=ring.patience)[1])
            b = subscribe(*of_second)
            await_counts(2, 0, 1)
            ring.resume(third)
            ring.await_normal(ring.nodes)
            # It may have closed its subscriber, which has missed messages.
            ring.call(third, "CLIENT", "KILL", "TYPE", "pubsub")
            b = subscribe(*of_second)
            subscribe(third, ("PSUBSCRIBE", "n*"), ("SSUBSCRIBE", "part"))
            await_counts(3, 1, 1)
            ring.kill(third)
            ring.start(third)
            ring.await_normal(ring.nodes)
            self.assertTrue(b.read_until_closed(timeout=ring.patience)[1])
            until(lambda: ring.call(first, "PUBSUB", "NUMPAT") == 0, "both have gone")
            b = subscribe(*of_second)
            await_counts(2, 0, 1)
            b.close()
            await_counts(0, 0, 0)

    def test_a_pause_names_the_nodes_that_it_misses(self):
        with Ring(base=[]) as ring:
            first, second, third = ring.nodes
            a, b = self.connect(ring, first, "a"), self.connect(ring, second, "b")
            ring.kill(third)
            until(lambda: b"DOWN" in ring.status_line(first, third), "the first knows")
            missed = rb"^CLUSTERDOWN .* away: 127.0.0.1:%d$" % third.peer
            self.assertRegex(a.call("CLIENT", "PAUSE", 600_000, "WRITE"), missed)
            b.send("PUBLISH", "news", "v")
            until(lambda: b"flags=b" in a.must("CLIENT", "LIST"), "it is held")
            self.assertRegex(a.call("CLIENT", "UNPAUSE"), missed)
            self.assertEqual(b.read(), 0)

    def test_a_subscription_counts_when_it_is_confirmed(self):
        def route(dialer, node):
            return HeldLink(node.peer) if dialer.rack == "rack1" else None

        with Ring(racks=2, base=[], route=route) as ring:
            publisher, listener = (self.connect(ring, node, "a") for node in ring.nodes)
            for link in ring.links.values():
                link.delay_seconds = 0.02
            for word, count in (("SUBSCRIBE", 1), ("UNSUBSCRIBE", 0)):
                began = time.monotonic()
                listener.send(word, "news")
                while listener.read()[0] == b"message":
                    pass
                counted = publisher.must("PUBLISH", "news", "x")
                # A node waits only so long for the others.
                if time.monotonic() - began < 0.5:
                    self.assertEqual(counted, count)
                until(lambda: publisher.must("PUBLISH", "news", "x") == count, "it is counted")


if __name__ == "__main__":
    local_ring.main()
