#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""WAIT and min-replicas-to-write at the default level."""

import tempfile
import unittest

import local_ring
from local_ring import Ring
from server_process import ServerProcess
from tally import until

REFUSED = b"NOREPLICAS Not enough good replicas to write."


class ReplicasTest(unittest.TestCase):
    def test_wait_counts_what_a_commit_has_shown(self):
        with Ring(base=[]) as ring, ring.client(ring.nodes[1]) as client:
            first, _, third = ring.nodes
            ring.await_leader(first, "k")
            self.assertEqual(client.pipeline([("SET", "k", 1), ("WAIT", 2, 0)]), [b"OK", 2])
            client.must("SET", "k", 2)
            # There is nobody left to ask.
            ring.pause(first, third)
            self.assertEqual(client.must("WAIT", 1, 0), 1)
            self.assertEqual(client.must("WAIT", 2, 50), 1)
            client.must("CLIENT", "CONSISTENCY", "WRITE", "dc_one")
            client.must("SET", "k", 3)
            client.must("CLIENT", "CONSISTENCY", "WRITE", "default")
            self.assertEqual(client.must("WAIT", 1, 50), 0)

    def test_wait_does_not_vouch_for_a_write_whose_outcome_is_unknown(self):
        with Ring(base=[]) as ring, ring.client(ring.nodes[0]) as client:
            leader, *followers = ring.nodes
            ring.await_leader(leader, "k")
            ring.pause(*followers)
            written, waited = client.pipeline([("SET", "k", 1), ("WAIT", 1, 50)])
            if not written.startswith(b"UNKNOWN"):
                self.skipTest("the leader had stepped down before the write")
            self.assertEqual(waited, 0)

    def test_writes_need_so_many_replicas_of_their_keys(self):
        with Ring(nodes=2, base=[]) as ring, ring.client(ring.nodes[1]) as client:
            lost = ring.nodes[4]
            (short,), (whole,) = ring.keys_of(lost, 1), ring.keys_of(ring.nodes[1], 1)
            ring.call(ring.nodes[0], "CONFIG", "SET", "min-replicas-to-write", 2)
            until(lambda: client.call("SET", short, 1) == b"OK", "all replicas are up")
            with ring.client(ring.nodes[1]) as queuing:
                queuing.pipeline([("MULTI",), ("SET", short, 2)])
                ring.kill(lost)
                until(lambda: client.call("SET", short, 1) == REFUSED, "one is missed")
                self.assertEqual(queuing.call("EXEC")[:9], b"EXECABORT")
            calls = [("SET", whole, 1), ("MSET", whole, 2, short, 2), ("MGET", whole, short)]
            self.assertEqual(client.pipeline(calls), [b"OK", REFUSED, [b"1", b"1"]])
            self.assertEqual(client.call("FLUSHALL"), REFUSED)
            client.must("CONFIG", "SET", "min-slaves-to-write", 1)
            client.must("SET", short, 3)

    def test_a_single_node_has_no_replicas_as_in_redis(self):
        with tempfile.NamedTemporaryFile("w", suffix=".conf") as file:
            file.write("min-replicas-to-write 1\nmin-replicas-max-lag 5\n")
            file.flush()
            options = {"config": file.name}
            with ServerProcess(local_ring.SERVER[0], options=options) as server:
                self.assertIn("min-replicas-to-write refuses all writes", server.log())
                with server.client() as client:
                    self.assertEqual(client.pipeline([("SET", 1, 1), ("GET", 1)]), [REFUSED, None])
                    client.must("CONFIG", "SET", "min-replicas-max-lag", 0)
                    client.must("SET", 1, 1)


if __name__ == "__main__":
    local_ring.main()
