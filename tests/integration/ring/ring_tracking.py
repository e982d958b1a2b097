#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""CLIENT TRACKING on rings of real processes: clients hear of changes made at other nodes."""

import time
import unittest

import local_ring
from cached_copies import Cache, stay_current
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
            client.must("CLIENT", "TRACKING", "ON", "BCAST")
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
            self.assertEqual([push[1] for push in client.pushes], [[b"a:1"], [b"c:1"]])

    def test_several_nodes_to_a_rack(self):
        with Ring(racks=2, nodes=2) as ring:
            with ring.client(ring.nodes[0], resp=3) as client:
                reply = client.call("CLIENT", "TRACKING", "ON", "BCAST")
                self.assertTrue(reply.startswith(b"ERR BCAST needs a node that has all keys"))
                # The other node's keys are not worth a copy.
                client.must("CLIENT", "TRACKING", "ON")
                keys = ["key%d" % i for i in range(20)]
                for key in keys:
                    client.must("GET", key)
                client.must("PING")
                heard = {push[1][0].decode() for push in client.pushes}
                owned = {key for key in keys if ring.nodes[0] in ring.holders(key)}
                self.assertEqual(heard, set(keys) - owned)
                self.assertNotEqual(owned, set())
                client.must("MULTI")
                other = next(iter(heard))
                client.must("GET", other)
                client.must("EXEC")
                client.must("PING")
                self.assertEqual(list(client.pushes[-1]), [b"invalidate", [other.encode()]])
                client.pipeline([["MULTI"], ["EVAL_RO", "return 1", 1, other], ["EXEC"], ["PING"]])
                self.assertEqual(list(client.pushes[-1]), [b"invalidate", None])
            self.assert_stay_current(ring, options=((),))


if __name__ == "__main__":
    local_ring.main()
