#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Two builds in one ring hold the same data, and start on each other's directories.

--other is the command line of the second: another version, or one for another processor.
"""

import os
import random
import shlex

import local_ring
import tally
from durable_data import fill_collections, fill_moves, fill_strings
from durable_node import differences, everything
from local_ring import DiskRing
from tally import same

OPTIONS = ["--storage-mode=durable", "--storage-fsync=no"]


class MixedRing(DiskRing):
    """The racks take turns with the builds."""

    def __init__(self, builds):
        super().__init__(options=OPTIONS)
        self.builds = builds

    def start(self, node):
        local_ring.SERVER[:] = self.builds[self.nodes.index(node) % 2]
        super().start(node)

    def require_all(self, expected):
        for node in self.nodes:
            with self.client(node) as client:
                same(differences(expected, everything(client)), "", node.rack)


def add_fractions(client, rng):
    """Sums of them show the last bit of every rounding."""
    for i in range(300):
        amount = "%.20g" % (rng.uniform(-1, 1) * 10 ** rng.randrange(-3, 40))
        client.must("INCRBYFLOAT", "sum%d" % (i % 100), amount)
        client.must("HINCRBYFLOAT", "sums", i % 100, amount)
        client.must("ZINCRBY", "scores of sums", amount, i % 100)


def all_hold_the_same(builds):
    rng = random.Random(1)
    with MixedRing(builds) as ring:
        with ring.client(ring.nodes[0]) as client:
            for fill in fill_strings, fill_collections, fill_moves:
                fill(client)
        for node in ring.nodes:
            with ring.client(node) as client:
                add_fractions(client, rng)
        ring.await_settled()
        with ring.client(ring.nodes[0]) as client:
            expected = everything(client)
        ring.require_all(expected)
        ring.assert_equal([key for db, key in expected if db == 0 and key.isascii()])
        for node in ring.nodes:
            ring.kill(node)
        ring.builds = builds[::-1]
        for node in ring.nodes:
            ring.start(node)
        ring.await_normal(ring.nodes)
        ring.require_all(expected)


def words_of(line):
    """Nodes run in a directory of their own."""
    return [os.path.abspath(word) if os.path.exists(word) else word for word in shlex.split(line)]


def main():
    parser = tally.arguments(__doc__)
    parser.add_argument("--other", required=True)
    given = parser.parse_args()
    builds = [words_of(given.server), words_of(given.other)]
    count = tally.Tally("ring_mixed")
    count.run("this build writes", all_hold_the_same, builds)
    count.run("the other writes", all_hold_the_same, builds[::-1])
    count.finish()


if __name__ == "__main__":
    main()
