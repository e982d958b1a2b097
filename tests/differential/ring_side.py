# SPDX-License-Identifier: Apache-2.0
"""A ring of three racks with two nodes each, in place of the server under test.

The client's node owns so few tokens that the keys belong to the other node of its rack, and need
no hash tag to have one owner. Only those of the pool "near" are its own. If the keys are `spread`,
each node of a rack has half of them instead, and commands on several of them need locks.
"""

import os
import shlex

import argument_pools
import local_ring
from tally import ALLOWANCE, require, same

FAR_TOKEN = 1 << 20


def is_left_out(command, is_queued):
    """The commands that a ring refuses or answers in its own way."""
    if is_queued and command.name in (b"XADD", b"XGROUP", b"XCLAIM"):
        # At a quorum level it may run in another rack than the stream's other commands. A group
        # that was set beyond the end delivers the entries of other racks, whatever their IDs.
        return True
    if command.name == b"SETRANGE" and b"hyperloglog" in command.parts[1]:
        return True  # It spoils the cached count, which each replica has for itself.
    if command.name == b"SCAN":
        # A call ends with the keys of one node, whatever COUNT is. Whole scans are checked apart.
        return command.mode == "scan"
    # No ring has SWAPDB, and WAIT counts the other racks, where the reference has no replicas.
    return command.name in (b"SWAPDB", b"WAIT")


class RingSide:
    """Has what the comparison uses of a ServerProcess."""

    def __init__(self, command, level, spread):
        program, *options = shlex.split(command)
        local_ring.SERVER[:] = [os.path.abspath(program)]
        options.append("--ring-timeout=%ds" % (10 * ALLOWANCE))
        self.ring = local_ring.Ring(racks=3, nodes=2, options=options)
        self.is_spread = spread
        for node in [] if spread else self.ring.nodes:
            node.token = min(node.token, FAR_TOKEN)
        self.entry = self.ring.nodes[0]
        self.level = level

    def __enter__(self):
        self.ring.__enter__()
        return self

    def __exit__(self, *why):
        self.ring.__exit__(*why)

    def client(self, resp):
        """The level is the connection's, so that other connections read one replica."""
        client = self.ring.client(self.entry, resp=resp)
        for kind in ("READ", "WRITE"):
            client.must("CLIENT", "CONSISTENCY", kind, self.level)
        return client

    def alive(self):
        return all(node.process.poll() is None for node in self.ring.nodes)

    def log(self):
        ended = [node for node in self.ring.nodes if node.process.poll() is not None]
        return "".join(map(self.ring.log, ended))

    def check_replicas(self, keys):
        """They are equal, and the keys are where this test means them to be."""
        near = argument_pools.POOLS["near"]
        own = [key for key in keys + near if self.entry in self.ring.holders(key)]
        if self.is_spread:
            require(len(near) < len(own) < len(keys), "the keys have one owner")
        else:
            same(own, near)
        # The bytes of a HyperLogLog may differ between replicas.
        self.ring.assert_equal([key for key in keys if not key.startswith(b"hyperloglog")])
