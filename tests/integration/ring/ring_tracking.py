#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""CLIENT TRACKING on rings of real processes: clients hear of changes made at other nodes."""

import select
import time
import unittest

import local_ring
from cached_copies import KEYS, Cache, RedirectedCache, stay_current
from held_link import HeldLink
from local_ring import Ring


class TrackingTest(unittest.TestCase):
    def assert_stay_current(self, ring, options=((), ("BCAST",))):
        """Returns the share of reads that needed the server, for the first client."""
        reading = [Cache(ring.client(ring.nodes[0], resp=3), *each) for each in options]
        slow = ring.client(ring.nodes[0], resp=3)
        slow.must("CLIENT", "CONSISTENCY", "READ", "DC_QUORUM")
        reading.append(Cache(slow))
        writing = [lambda node=node: ring.client(node) for node in ring.nodes]
        return stay_current(reading, writing, lambda: ring.client(ring.nodes[0]))

    def test_a_node_that_has_all_keys(self):
        with Ring() as ring:
            self.assertLess(self.assert_stay_current(ring), 0.95)

    def test_a_client_hears_of_changes_while_it_waits_at_another_node(self):
        with Ring() as ring, ring.client(ring.nodes[0], resp=3) as client:
            client.must("CLIENT", "CONSISTENCY", "WRITE", "DC_QUORUM")
            client.must("CLIENT", "TRACKING", "ON", "BCAST", "PREFIX", "key")
            client.send("BLPOP", "queue", 0)
            with ring.client(ring.nodes[0]) as other:
                time.sleep(0.1)
                other.must("SET", "key", 1)
            self.assertEqual(list(client.read()), [b"invalidate", [b"key"]])

    def test_a_broadcast_client_keeps_nothing_that_another_rack_has_read(self):
        with Ring() as ring, ring.client(ring.nodes[0], resp=3) as client:
            client.must("CLIENT", "TRACKING", "ON", "BCAST", "PREFIX", "a:", "PREFIX", "c:")
            client.must("CLIENT", "CONSISTENCY", "READ", "DC_QUORUM")
            client.must("GET", "a:0")  # This one the node has itself.
            ring.set_state(ring.nodes[0], "writes_only")
            for key in ("0", "a:1", "b:1", "c:1", "d"):
                client.must("GET", key)
            client.must("PING")
            # It is also told to drop everything, since other nodes lead now.
            named = [push[1] for push in client.pushes if push[1] is not None]
            self.assertEqual(named, [[b"a:1"], [b"c:1"]])

    def test_several_nodes_to_a_rack(self):
        with Ring(racks=2, nodes=2) as ring:
            with ring.client(ring.nodes[0], resp=3) as client:
                client.must("CLIENT", "TRACKING", "ON")
                (other,) = ring.keys_of(ring.nodes[1], 1)
                client.pipeline([["MULTI"], ["EVAL_RO", "return 1", 1, other], ["EXEC"], ["PING"]])
                self.assertEqual(list(client.pushes[-1]), [b"invalidate", None])
            self.assertLess(self.assert_stay_current(ring), 0.95)

    def fill(self, ring, caches, value):
        """Until the caches have all keys, and keep them."""

        def are_full():
            missing = 0
            for cache in caches:
                cache.read(KEYS)
                cache.catch_up()
                missing += cache.read(KEYS)
            return missing == 0 and all(set(each.copies.values()) == {value} for each in caches)

        ring.await_true("all keys of all owners are cached", are_full)

    def test_all_modes_save_requests_and_hear_of_changes_at_the_default_level(self):
        with Ring(nodes=2, base=[]) as ring, ring.client(ring.nodes[5]) as writer:
            near = ring.nodes[2]
            for node in ring.nodes[:2]:
                ring.await_leader(node, ring.keys_of(node, 1)[0])
            caches = [Cache(ring.client(near, resp=3), *mode) for mode in ((), ("BCAST",))]
            caches += [
                RedirectedCache(ring.client(near), ring.client(near), *mode)
                for mode in ((), ("BCAST", "PREFIX", "key"), ("OPTOUT",))
            ]
            caches += [
                RedirectedCache(ring.client(near), ring.client(ring.nodes[4]), *mode)
                for mode in ((), ("BCAST",))
            ]
            for value in (b"1", b"2"):
                writer.pipeline([("SET", key, value) for key in KEYS])
                self.fill(ring, caches, value)
            reply = writer.call("CLIENT", "TRACKING", "ON", "REDIRECT", caches[-1].target + 999)
            self.assertEqual(reply, b"ERR The client ID you want redirect to does not exist")

            # A client does not read its old copy of what it has just written.
            for cache in caches[:2]:
                for key in KEYS:
                    cache.client.must("SET", key, "2")
                    cache.catch_up()
                    self.assertNotIn(key.encode(), cache.copies)
                self.fill(ring, caches, b"2")

            # A leader takes with it what it has yet to tell.
            ring.pause(ring.nodes[1])
            for cache in caches:
                ring.await_true("it drops all", lambda: cache.catch_up() or not cache.copies)
            for key in KEYS:
                ring.await_true("it is written", lambda: writer.call("SET", key, "3") == b"OK")
            self.fill(ring, caches, b"3")
            ring.resume(ring.nodes[1])
            writing = [lambda node=node: ring.client(node) for node in ring.nodes[::2]]
            stay_current(caches, writing, lambda: ring.client(near), seconds=2)

    def test_a_redirect_to_another_node_ends_safely(self):
        with Ring(base=[]) as ring:
            first, second, third = ring.nodes
            ring.await_leader(first, "k")
            with ring.client(second, resp=3) as client:
                with ring.client(third) as listener:
                    target = listener.must("CLIENT", "ID")
                    client.must("CLIENT", "TRACKING", "ON", "REDIRECT", target)
                self.assertEqual(list(client.read()), [b"tracking-redir-broken", target])

            # Neither end goes on as before while the other is silent.
            cache = RedirectedCache(ring.client(second), ring.client(third))
            self.fill(ring, [cache], None)
            ring.pause(second)
            ring.await_true("it drops all", lambda: cache.hear() or not cache.copies)
            ring.resume(second)
            ring.kill(third)
            self.assertEqual(cache.client.sock.recv(1), b"")
            cache.close()

    def test_noloop_hides_the_writes_that_other_nodes_run(self):
        with Ring(nodes=2, base=[]) as ring, ring.client(ring.nodes[5]) as writer:
            for node in ring.nodes[:2]:
                ring.await_leader(node, ring.keys_of(node, 1)[0])
            for mode in ((), ("BCAST",)):
                writer.pipeline([("SET", key, "1") for key in KEYS])
                cache = Cache(ring.client(ring.nodes[2], resp=3), "NOLOOP", *mode)
                self.fill(ring, [cache], b"1")
                ring.await_settled()
                cache.catch_up()
                for key in KEYS:
                    cache.client.must("SET", key, "2")
                ring.await_settled()
                cache.client.must("PING")
                # Around an election it is told to drop everything, and may hear more.
                told = [push[1] for push in cache.client.pushes]
                self.assertTrue(not told or None in told, told)
                writer.pipeline([("SET", key, "3") for key in KEYS])
                self.fill(ring, [cache], b"3")
                cache.close()

    def test_a_redirected_message_does_not_overtake_the_reply(self):
        def route(dialer, node):
            return HeldLink(node.peer) if dialer.rack == "rack1" else None

        with Ring(base=[], route=route) as ring:
            first, near, _ = ring.nodes
            ring.await_leader(first, "k")
            cache = RedirectedCache(ring.client(near), ring.client(near))
            for link in ring.links.values():
                link.delay_seconds = 0.05
            # Nobody here knows what the script reads, so the client is told at once.
            cache.client.send("EVAL_RO", "return 1", 1, "k")
            self.assertIsNone(cache.listener.read()[2])
            self.assertTrue(select.select([cache.client.sock], [], [], 0)[0])
            cache.close()


if __name__ == "__main__":
    local_ring.main()
