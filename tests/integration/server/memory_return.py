#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Memory that deletions leave in small pieces serves values of another size, for every type.

Each case fills memory with one kind of data, removes much of it at random, and fills it again
with strings of 3,000 bytes. Resident memory must then return to 1.25 times what is used, and what
was kept must be as it was.
"""

import itertools
import random
import sys
import time
import unittest

import local_ring
import resp_client
from local_ring import DiskRing, Ring
from server_process import ServerProcess, status_kb
from tally import ALLOWANCE, heavy

MAXMEMORY = 100 << 20
# Beyond that, a durable node moves values to its disk.
FULL = 0.93 * MAXMEMORY
RESIDENT_MAX = 1.25 * FULL * ALLOWANCE
SECONDS_MAX = 10 * ALLOWANCE


def text(number, size):
    return (b"%d:" % number).ljust(size, b"x")


def whole_keys(command, words):
    """A kind of data: what makes, reads and removes its nth piece. Here that is a key."""
    return lambda n: ([command, n, *words(n)], ["DUMP", n], ["DEL", n])


def four(before, size=300):
    return lambda n: [word for i in range(4) for word in (*before(i), text(4 * n + i, size))]


def elements(add, read, remove, scored=False):
    """A piece is four elements of one key that has them all."""

    def piece(n):
        names = [text(4 * n + i, 300) for i in range(4)]
        added = names
        if add == "HSET" or scored:
            added = [word for name in names for word in ((n, name) if scored else (name, n))]
        return [add, add, *added], [read, add, *names], [remove, add, *names]

    return piece


HASHES = whole_keys("HSET", four(lambda i: [i]))
SETS = whole_keys("SADD", four(lambda _: []))
SORTED_SETS = whole_keys("ZADD", four(lambda i: [i]))
LISTS = whole_keys("RPUSH", four(lambda _: [], 900))
STREAMS = whole_keys("XADD", lambda n: ["1-1", *four(lambda i: [i])(n)])
ONE_HASH = elements("HSET", "HMGET", "HDEL")
ONE_SET = elements("SADD", "SMISMEMBER", "SREM")
ONE_SORTED_SET = elements("ZADD", "ZMSCORE", "ZREM", scored=True)


def strings(size):
    return whole_keys("SET", lambda n: [text(n, size)])


def all_types(n):
    return (HASHES, SETS, SORTED_SETS, LISTS, strings(1000))[n % 5](n)


def fill(client, command_of):
    """Returns how many commands it took."""
    at_once = max(1, (1 << 20) // len(resp_client.encode(command_of(0))))
    for count in itertools.count(0, at_once):
        memory = resp_client.info(client, "memory")
        if int(memory["used_memory"]) - int(memory["mem_not_counted_for_evict"]) >= FULL:
            return count
        for reply in client.pipeline([command_of(count + n) for n in range(at_once)]):
            assert not isinstance(reply, resp_client.Error), reply


class MemoryReturns(unittest.TestCase):
    def check(self, nodes, piece, kept_share=0.1):
        """`nodes` have a process and a port. The first one is written to."""

        def resident():
            return [status_kb(node.process, "VmRSS:") << 10 for node in nodes]

        empty = resident()
        with resp_client.Client(nodes[0].port) as client:
            count = fill(client, lambda n: piece(n)[0])
            kept = set(random.Random(1).sample(range(count), int(count * kept_share)))
            reads = [piece(n)[1] for n in sorted(kept)[:: len(kept) // 2000 + 1]]
            before = client.pipeline(reads)
            client.pipeline([piece(n)[2] for n in range(count) if n not in kept])
            fill(client, lambda n: ["SET", "again:%d" % n, text(n, 3000)])
            began = time.monotonic()
            while True:
                most = max(now - then for now, then in zip(resident(), empty))
                seconds = time.monotonic() - began
                if most <= RESIDENT_MAX or seconds > SECONDS_MAX:
                    break
                time.sleep(0.05)
            print("%d MiB resident after %.1f s" % (most >> 20, seconds), file=sys.stderr)
            self.assertLessEqual(most, RESIDENT_MAX)
            self.assertTrue(client.pipeline(reads) == before, "values have changed")

    def check_alone(self, *arguments):
        with ServerProcess(local_ring.SERVER[0], {"maxmemory": MAXMEMORY}) as server:
            self.check([server], *arguments)

    def check_ring(self, kind, racks, piece, *options):
        with kind(racks, options=["--maxmemory=%d" % MAXMEMORY, *options]) as ring:
            self.check(ring.nodes, piece)

    def test_hashes(self):
        self.check_alone(HASHES)

    def test_sets(self):
        self.check_alone(SETS)

    def test_sorted_sets(self):
        self.check_alone(SORTED_SETS)

    def test_lists(self):
        self.check_alone(LISTS)

    def test_streams(self):
        self.check_alone(STREAMS)

    def test_large_strings(self):
        self.check_alone(strings(16_300), 0.9)

    @heavy
    def test_strings_of_other_sizes(self):
        for size in (5000, 10_000, 14_000, 70_000):
            with self.subTest(size=size):
                self.check_alone(strings(size))

    def test_most_is_kept(self):
        self.check_alone(all_types, 0.6)

    @heavy
    def test_one_hash(self):
        self.check_alone(ONE_HASH)

    @heavy
    def test_one_set(self):
        self.check_alone(ONE_SET)

    def test_one_sorted_set(self):
        self.check_alone(ONE_SORTED_SET)

    def test_ring(self):
        self.check_ring(Ring, 2, all_types)

    @heavy
    def test_one_hash_on_a_ring(self):
        self.check_ring(Ring, 2, ONE_HASH)

    @heavy
    def test_durable(self):
        self.check_ring(DiskRing, 1, all_types, "--storage-mode=durable")


if __name__ == "__main__":
    local_ring.main()
