#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""FT.SUG* in real processes: against a scan, on disks and rings, and in Redis' payloads."""

import random
import unittest

import durable_node
import local_ring
from durable_node import Node
from local_ring import DiskRing
from moved_data import Dyno
from rdb_modules import module_payload
from search import await_ready
from search_model import edits


def shown(client, key="s"):
    return client.must("FT.SUGGET", key, "", "MAX", 10000, "WITHSCORES", "WITHPAYLOADS")


def change(client, draw, count):
    for _ in range(count):
        text = "".join(draw.choices("abÄä", k=draw.randint(1, 3)))
        options = draw.choice([(), ("INCR",), ("PAYLOAD", draw.random())])
        added = "FT.SUGADD", "s", text, draw.randint(1, 9), *options
        client.must(*draw.choice([added, added, ("FT.SUGDEL", "s", text)]))


class Suggestions(unittest.TestCase):
    def test_completions_equal_a_scan(self):
        draw = random.Random(1)

        def word(most):
            return "".join(draw.choices("abcAÄä中", k=draw.randint(1, most)))

        def distance(prefix, text):
            return min(edits(prefix.lower(), text.lower()[:end]) for end in range(len(text) + 1))

        texts = {word(5) for _ in range(200)}
        with Dyno() as node, node.client() as client:
            client.pipeline([("FT.SUGADD", "s", text, draw.randint(1, 9)) for text in texts])
            for prefix in (word(4) for _ in range(40)):
                for most, options in (0, ()), (1, ("FUZZY",)):
                    found = client.must("FT.SUGGET", "s", prefix, "MAX", 1000, *options)
                    near = [text.encode() for text in texts if distance(prefix, text) <= most]
                    self.assertEqual(sorted(found), sorted(near), prefix)
                    self.assertEqual(client.must("FT.SUGGET", "s", prefix, *options), found[:5])

    def test_a_completion_has_the_time_of_a_search(self):
        fill = "for n = 0, 49999 do redis.call('FT.SUGADD', KEYS[1], 'w' .. n, 1) end"
        with Dyno("--search-timeout", "1") as node, node.client() as client:
            client.must("EVAL", fill, 1, "s")
            for words in ("w",), ("x", "FUZZY"):
                reply = client.call("FT.SUGGET", "s", *words, "MAX", 50_000)
                self.assertEqual(reply, b"ERR Timeout limit was reached")
            client.must("CONFIG", "SET", "search-timeout", 0)
            self.assertEqual(client.must("FT.SUGGET", "s", "x", "FUZZY", "MAX", 1), [b"w0"])

    def test_payloads_of_redis(self):
        one = module_payload("trietype0", 1, 2, "a", 2.0, "", "b", 1.0, "p")
        with Dyno() as node, node.client() as client:
            for payload, last in (
                (module_payload("trietype0", 0, 2, "a", 2.0, "b", 1.0), None),
                (module_payload("trietype0", 2, 2, "a", 2.0, "", 0, "b", 1.0, "p", 0), b"p"),
                (one, b"p"),
            ):
                client.must("RESTORE", "s", 0, payload, "REPLACE")
                self.assertEqual([shown(client)[i] for i in (0, 2, 3, 5)], [b"a", None, b"b", last])
            self.assertEqual(client.must("DUMP", "s")[:-10], one[:-10])
            for items in (0,), (1 << 60,), (1, "", 1.0, ""), (1, "a", float("nan"), ""):
                reply = client.call("RESTORE", "t", 0, module_payload("trietype0", 1, *items))
                self.assertEqual(reply, b"ERR Bad data format")

    def test_a_crash_keeps_them(self):
        with Node() as node:
            with node.client() as client:
                change(client, random.Random(2), 200)
                client.must("COPY", "s", "t")
                before = shown(client)
            node.kill()
            node.start()
            with node.client() as client:
                self.assertEqual([shown(client), shown(client, "t")], [before] * 2)

    def test_an_emptied_replica_gets_them_back(self):
        durable = ["--storage-mode=durable"]
        with DiskRing(base=durable) as ring, Dyno() as single, single.client() as alone:
            await_ready(ring)
            first, emptied = ring.nodes[:2]
            with ring.client(first) as client:
                for each in client, alone:
                    change(each, random.Random(3), 100)
                ring.kill(emptied)
                ring.empty(emptied)
                ring.start(emptied)
                ring.await_true("ready", lambda: ring.is_ready(emptied))
                # A transaction may write them beside other keys.
                steps = ("FT.SUGADD", "s", "z", 1), ("SET", "other", 1), ("FT.SUGDEL", "s", "a")
                steps = [("MULTI",), *steps, ("EXEC",)]
                self.assertEqual(client.pipeline(steps), alone.pipeline(steps))
            for node in ring.nodes:
                with ring.client(node) as client:
                    client.must("CLIENT", "CONSISTENCY", "READ", "dc_one")
                    ring.await_true("equal", lambda client=client: shown(client) == shown(alone))


if __name__ == "__main__":
    durable_node.SERVER = local_ring.SERVER
    local_ring.main()
