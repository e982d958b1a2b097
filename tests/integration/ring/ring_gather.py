#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Commands on keys of several owners: they reply and store the same as when one node owns all keys.

Every command runs twice, on keys that are spread over the nodes, and on others with a common hash
tag. The replies and the contents of all keys must be the same.
"""

import os
import unittest

import local_ring
import resp_client
from local_ring import Ring, content

KEYS = ["k%d" % i for i in range(8)]  # Of both nodes of a rack.
SETTING = [
    "SADD k0 a b c d 1 2 3",
    "SADD k1 b c d e 2 3",
    "SADD k2 c d x y 3",
    "ZADD k3 1 a 2 b 3 c",
    "ZADD k4 5 b 6 c 7 d",
    "SET k5 foobar",
    "SET k6 ohmytext",
    "GEOADD k7 13.361389 38.115556 Palermo 15.087269 37.502669 Catania",
]
COMMANDS = [
    "SUNION k0 k1 k2 none",
    "SINTER k0 k1 k2",
    "SINTER k0 none",
    "SDIFF k0 k1",
    "SINTERCARD 3 k0 k1 k2 LIMIT 1",
    "ZUNION 2 k3 k4 WITHSCORES",
    "ZINTER 2 k3 k4 WEIGHTS 2 3 AGGREGATE MAX WITHSCORES",
    "ZDIFF 2 k3 k4",
    "ZINTERCARD 2 k3 k4",
    "LCS k5 k6",
    "SUNION k0 k5 k1",  # WRONGTYPE
    "SUNIONSTORE d0 k0 k1 k2",
    "SINTERSTORE d1 k0 k1",
    "SDIFFSTORE d2 k0 k1 k2",
    "SDIFFSTORE d0 none k1",  # Nothing: the key is gone.
    "ZUNIONSTORE d3 3 k3 k4 k0",
    "ZINTERSTORE d4 2 k3 k4",
    "ZDIFFSTORE d5 2 k3 k4",
    "ZRANGESTORE d6 k4 0 1",
    "GEOSEARCHSTORE d7 k7 FROMLONLAT 15 37 BYRADIUS 200 km ASC",
    "GEORADIUS k7 15 37 200 km STORE d8",
    "SORT k0 ALPHA DESC STORE d9",
    "BITOP XOR d10 k5 k6 none",
    "SUNIONSTORE d11 k5 k0",  # WRONGTYPE
    "PFADD p0 a b c",
    "PFADD p1 c d",
    "PFCOUNT p0 p1",
]


def tagged(line):
    return " ".join(
        "{t}" + word if word[0] in "kdp" and word[1:].isdigit() or word == "none" else word
        for word in line.split()
    )


def sorted_if_set(line, reply):
    is_set = line.split()[0] in ("SUNION", "SINTER", "SDIFF") and isinstance(reply, list)
    return sorted(reply) if is_set else reply


class GatherTest(unittest.TestCase):
    def check(self, client):
        errors = 0
        for line in SETTING + COMMANDS:
            spread, together = (client.call(*each.split()) for each in (line, tagged(line)))
            self.assertEqual(sorted_if_set(line, spread), sorted_if_set(line, together), line)
            errors += isinstance(spread, resp_client.Error)
        self.assertEqual(errors, 2)
        for key in KEYS + ["d%d" % i for i in range(12)]:
            self.assertEqual(content(client, key), content(client, "{t}" + key), key)

    def test_commands_on_keys_of_several_owners(self):
        with Ring(racks=2, nodes=2) as ring:
            with ring.client(ring.nodes[0]) as client:
                self.check(client)
                client.must("FLUSHALL")
                ring.await_settled()  # It is acknowledged before the other rack has it.
                for kind in "READ", "WRITE":
                    client.must("CLIENT", "CONSISTENCY", kind, "DC_SAFE_QUORUM")
                self.check(client)
                keys = client.must("DBSIZE")
                # In one pipeline: each sees what those before it have written.
                batch = [
                    ("SADD", "k0", "new"),
                    ("SUNIONSTORE", "d0", "k0", "k1", "k2"),
                    ("SISMEMBER", "d0", "new"),
                    ("SREM", "k0", "new"),
                    ("SDIFF", "d0", "k0", "k1", "k2"),
                ]
                self.assertEqual(client.pipeline(batch)[2:], [1, 1, [b"new"]])
                self.assertEqual(client.must("DBSIZE"), keys + 1)  # d0 was gone.
                for level in "DC_ONE", "DC_QUORUM":
                    client.must("CLIENT", "CONSISTENCY", "WRITE", level)
                    for i in range(12):
                        name = "late%d" % i
                        batch = [
                            ("ZUNIONSTORE", name, 2, "k3", "k4"),
                            ("EXPIRE", name, 60),
                            ("ZCARD", name),
                            ("DEL", name),
                            ("EXISTS", name),
                        ]
                        self.assertEqual(client.pipeline(batch), [4, 1, 4, 1, 0])
                for key in KEYS:
                    self.assertIn(b"wrong number", client.call("MSETNX", "k0", 1, key))
                    odd = [("MULTI",), ("MSET", "k0", 1, key), ("EXEC",)]
                    self.assertIn(b"wrong number", client.pipeline(odd)[-1][0])
                # What changes a value that it reads needs locks, or one owner.
                client.must("CONFIG", "SET", "ring.refuse_cross_slot", "yes")
                for line in (
                    "PFMERGE p0 p1 k9 k8",
                    "RENAME k0 k1",
                    "MSETNX k0 1 k1 2",
                    "SUNIONSTORE k0 k0 k1",
                ):
                    lines = [line.replace("k0", "k%d" % i) for i in range(2, 9)]
                    replies = [client.call(*each.split()) for each in lines]
                    self.assertTrue(any(b"CROSSSLOT" in str(r).encode() for r in replies), line)
            ring.assert_equal(KEYS)

    def test_lcs_keeps_to_the_limit_of_its_node(self):
        options = ["--client-proto-max-bulk-len=1mb"]
        with Ring(racks=1, nodes=2, options=options) as ring, ring.client(ring.nodes[0]) as client:
            client.pipeline([("SET", key, "x" * 1000) for key in KEYS])
            for key in KEYS:
                self.assertIn(b"proto-max-bulk-len", client.call("LCS", KEYS[0], key))

    def test_a_node_of_another_data_center_that_owns_all_keys_is_not_used(self):
        with Ring(2, lambda dc, _: 1 + dc, dcs=2, options=["--ring-failover=all"]) as ring:
            with ring.client(ring.nodes[-1]) as client:
                client.must("CONFIG", "SET", "ring.refuse_cross_slot", "yes")
                for level in "DC_QUORUM", "DC_ONE":
                    client.must("CLIENT", "CONSISTENCY", "WRITE", level)
                    pairs = [word for key in KEYS for word in (key, 1)]
                    self.assertIn(b"CROSSSLOT", client.call("MSETNX", *pairs))
                self.check(client)

    def test_keys_are_gathered_while_the_node_that_owns_all_is_away(self):
        with Ring(racks=3, nodes=lambda _, rack: 2 if rack else 1) as ring:
            ring.kill(ring.nodes[0])
            for node in ring.nodes[1:]:
                ring.await_nodes_up(node, 4)
            with ring.client(ring.nodes[1]) as client:
                for kind in "READ", "WRITE":
                    client.must("CLIENT", "CONSISTENCY", kind, "DC_QUORUM")
                self.check(client)

    def test_one_rack_stands_in_for_all_keys_of_a_node(self):
        """Otherwise a command on two of its keys may miss what a command on one has written."""
        with Ring(racks=3, nodes=2) as ring:
            ring.kill(ring.nodes[1])
            ring.await_nodes_up(ring.nodes[0], 5)
            stand_ins = ring.nodes[3], ring.nodes[5]
            before = [ring.figure(node, "total_commands_processed") for node in stand_ins]
            with ring.client(ring.nodes[0]) as client:
                for i in range(60):
                    client.must("LPUSH", "list%d" % i, "x")
            after = [ring.figure(node, "total_commands_processed") for node in stand_ins]
            # INFO itself counts, too.
            pushed = [now - earlier > 1 for earlier, now in zip(before, after)]
            self.assertEqual(sorted(pushed), [False, True])

    def test_a_result_is_stored_from_what_the_client_has_just_written(self):
        """Reads of such a node go to another rack, which a long value takes a while to reach."""
        with Ring(racks=2, nodes=2) as ring, ring.client(ring.nodes[0]) as client:
            (source,), (result,) = (ring.keys_of(node, 1) for node in ring.nodes[:2])
            ring.set_state(ring.nodes[0], "writes_only")
            for size in range(3_000_000, 3_000_010):
                calls = [("SET", source, "x" * size), ("BITOP", "OR", result, source)]
                self.assertEqual(client.pipeline(calls), [b"OK", size])

    def test_copies_are_bounded(self):
        with Ring(racks=1, nodes=2, options=["--ring-pending-limit=1mb"]) as ring:
            with ring.client(ring.nodes[0]) as client:
                for key in KEYS:
                    client.must("SADD", key, "x" * 300_000)
                self.assertIn(b"hash tag", client.call("SUNION", *KEYS))
                self.assertEqual(client.must("PING"), b"PONG")
                self.assertEqual(client.must("SUNIONSTORE", "d", *KEYS[:2]), 1)

    def test_a_pipeline_waits_for_room_for_its_copies(self):
        with Ring(racks=1, nodes=2, options=["--ring-pending-limit=8mb"]) as ring:
            keys = [ring.keys_of(node, 1)[0] for node in ring.nodes]
            with ring.client(ring.nodes[0]) as client:
                for key in keys:
                    client.must("SADD", key, os.urandom(100_000))
                self.assertEqual(client.pipeline([("SINTERCARD", 2, *keys)] * 400), [0] * 400)

    def test_what_keys_evicts_is_gone_everywhere(self):
        """KEYS of another node's client runs on a thread of its own, which also makes room."""
        with Ring(racks=2, nodes=2) as ring:
            first, second, other = ring.nodes[:3]
            with ring.client(first) as client, ring.client(second) as own:
                client.pipeline([("SET", "k%d" % i, "x" * 1000) for i in range(10000)])
                ring.await_settled()
                own.must("CONFIG", "SET", "maxmemory-policy", "allkeys-lru")
                own.must("CONFIG", "SET", "maxmemory", "1mb")
                for _ in range(10):
                    client.must("KEYS", "none*")
                own.must("CONFIG", "SET", "maxmemory", "0")
                self.assertLess(client.must("DBSIZE"), 10000)
                ring.await_settled()
                with ring.client(other) as distant:
                    self.assertEqual(client.must("DBSIZE"), distant.must("DBSIZE"))


if __name__ == "__main__":
    local_ring.main()
