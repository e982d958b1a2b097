#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The commands of Redis 8 for strings and hashes on a ring, after a crash, and on values that are
on disk. Their replies on one node are in tests/golden."""

import durable_node
import local_ring
import tally
from durable_node import Node
from local_ring import Ring
from resp_client import Error
from server_process import ServerProcess
from tally import require, same

LATER = 4102444800000
# Each @ becomes a hash tag.
STEPS = f"""
    MSETEX 4 @a 1 @b 2 @c 3 @d v NX PXAT {LATER}; MSETEX 2 @a 4 @e 5 KEEPTTL; MSETEX 1 @e 6 NX;
    SET @b 7 IFEQ 2; SET @b 8 IFEQ 2; SET @a 9 IFNE 1 KEEPTTL; DELEX @c IFEQ 3; DELIFEQ @e 6;
    DIGEST @d; DELEX @d IFDEQ f7042be43fb80714; DELIFEQ @e 5; BITOP ONE @f @a @b;
    HSETEX @h PXAT {LATER} FIELDS 5 a 1 b 2 c 3 d 4 e 5; HSETEX @h KEEPTTL FIELDS 2 a 6 f 7;
    HSETEX @h FXX FIELDS 1 b 8; HGETEX @h PERSIST FIELDS 1 c; HGETDEL @h FIELDS 1 d;
    HGETEX @h PXAT {LATER + 1} FIELDS 1 f; HSETEX @h PXAT 1 FIELDS 2 e 9 g 9;
    HSETEX @i EX 0 FIELDS 1 a 1; HSETEX @j FIELDS 1 a 1; HGETEX @j EX 0 FIELDS 1 a"""
TAGS = ["{%d}" % n for n in range(6)]
KEYS = [tag + name for tag in TAGS for name in "abcdefhij"]
COMMANDS = [step.replace("@", tag).split() for tag in TAGS for step in STEPS.split(";")]
SMALL_MEMORY = ["--memory-maxmemory", "24mb"]


def contents(client, keys):
    return [durable_node.content(client, key) for key in keys]


def on_one_node(options):
    """The replies to COMMANDS, and what each key then holds."""
    with ServerProcess(options.server) as server, server.client() as client:
        replies = client.pipeline(COMMANDS)
        same([reply for reply in replies if isinstance(reply, Error)], [])
        return replies, dict(zip(KEYS, contents(client, KEYS)))


def they_survive_a_crash(replies, held):
    with Node() as node:
        same(node.client().pipeline(COMMANDS), replies)
        node.crash()
        same(contents(node.client(), KEYS), list(held.values()))


def they_replicate(replies, held):
    with Ring(racks=2, nodes=2) as ring:
        client = ring.client(ring.nodes[0])
        same(client.pipeline(COMMANDS), replies)
        ring.assert_equal(KEYS)
        for key in KEYS:
            for node in ring.holders(key):
                with ring.client(node) as own:
                    same(durable_node.content(own, key), held[key], key)
        near, far = (ring.keys_of(node, 2) for node in ring.nodes[:2])
        same(client.must("MSETEX", 2, near[0], 1, far[0], 1, "NX", "EX", 100), 1)
        same(client.must("MSETEX", 2, near[1], 1, far[0], 1, "NX"), 0)
        require(all(client.must("TTL", key) > 0 for key in (near[0], far[0])), "no deadlines")
        client.must("MSET", near[0], b"\x0f", far[0], b"\x3c")
        same(client.must("BITOP", "DIFF", far[1], near[0], far[0]), 1)
        same(client.must("GET", far[1]), b"\x03")


def they_read_cold_values():
    value = b"v" * 20_000
    with Node(options=SMALL_MEMORY, mode="spill") as node, node.client() as client:
        client.pipeline([["SET", "k%d" % n, b"%d" % n + value] for n in range(3000)], chunk=20)
        node.await_true("values are cold", lambda: int(node.info()["storage_cold_keys"]) > 1500)
        for n in range(0, 1000, 5):
            old = [b"%d" % (n + i) + value for i in range(3)]
            same(client.must("SET", "k%d" % n, "new", "IFEQ", old[0]), b"OK")
            same(client.must("DELEX", "k%d" % (n + 1), "IFEQ", old[1]), 1)
            same(client.must("DELIFEQ", "k%d" % (n + 2), old[2]), 1)
            same(client.must("DELEX", "k%d" % (n + 3)), 1)
            same(client.must("MSETEX", 1, "k%d" % (n + 4), "new", "XX", "KEEPTTL"), 1)
        same(client.must("MGET", *["k%d" % n for n in range(5)]), [b"new", *[None] * 3, b"new"])


def they_read_pages_of_a_hash():
    """Only the pages of the fields are read, unless one gets a deadline."""
    value, count = b"v" * 2000, 20_000
    with Node(options=SMALL_MEMORY, mode="spill") as node, node.client() as client:
        for first in range(0, count, 200):
            client.must("HSET", "h", *[word for n in range(200) for word in (first + n, value)])
        node.await_true("it is paged", lambda: node.info()["storage_paged_keys"] == "1")
        before = int(node.info()["storage_pages_read"])
        for n in range(0, count, 400):
            same(client.must("HGETEX", "h", "FIELDS", 1, n, "PERSIST"), [value])
            same(client.must("HGETDEL", "h", "FIELDS", 2, "missing", n + 100), [None, value])
            same(client.must("HSETEX", "h", "FNX", "FIELDS", 1, n + 200, "wrong"), 0)
            same(client.must("HSETEX", "h", "FXX", "KEEPTTL", "FIELDS", 1, n + 300, "new"), 1)
        same(client.must("HMGET", "h", 0, 100, 200, 300), [value, None, value, b"new"])
        same(node.info()["storage_paged_keys"], "1")
        require(int(node.info()["storage_pages_read"]) - before < 500, "too many pages were read")
        same(client.must("HSETEX", "h", "PXAT", LATER, "FIELDS", 1, 1, "new"), 1)
        same(client.must("HPEXPIRETIME", "h", "FIELDS", 2, 1, 2), [LATER, -1])
        same(client.must("HLEN", "h"), count - count // 400)


def main():
    options = tally.arguments(__doc__).parse_args()
    durable_node.SERVER[:] = local_ring.SERVER[:] = ServerProcess(options.server).words
    result = tally.Tally("newer_commands")
    replies, held = on_one_node(options)
    for case in (they_survive_a_crash, they_replicate):
        result.run(case.__name__, case, replies, held)
    for case in (they_read_cold_values, they_read_pages_of_a_hash):
        result.run(case.__name__, case)
    result.finish()


if __name__ == "__main__":
    main()
