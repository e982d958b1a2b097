#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A type that plugs in (tests/toy) in real processes: rings, restarts, files and older nodes.

--server is the program with the toy, and DYNO_WITHOUT_TOY names one without it.
"""

import os
import shutil
import tempfile
import unittest

import local_ring
from local_ring import DiskRing, Ring
from server_process import Started
from tally import until

WITHOUT = os.environ.get("DYNO_WITHOUT_TOY", "")
DURABLE = ["--storage-mode=durable", "--storage-fsync=always"]


class MixedRing(DiskRing):
    """Its last node lacks the toy until `is_upgraded` is set."""

    is_upgraded = False

    def start(self, node):
        server = list(local_ring.SERVER)
        if node is self.nodes[-1] and not self.is_upgraded:
            local_ring.SERVER[:] = [WITHOUT]
        super().start(node)
        local_ring.SERVER[:] = server


def await_board(ring, key, cells):
    for node in ring.nodes:
        ring.await_true([key, cells], lambda node=node: ring.call(node, "TOY.ALL", key) == cells)


def await_new(ring, key):
    """The first key of a type waits until its node has met all others."""
    ring.await_true("a board", lambda: ring.call(ring.nodes[0], "TOY.NEW", key) == b"OK")


class ToyType(unittest.TestCase):
    def test_it_runs_at_the_default_level_and_is_described(self):
        with Ring(base=[]) as ring:
            await_new(ring, "b")
            for number, node in enumerate(ring.nodes):
                self.assertEqual(ring.call(node, "TOY.SET", "b", "c%d" % number, number), b"OK")
            with ring.client(ring.nodes[1]) as client:
                self.assertEqual(client.must("TOY.ALL", "b"), b"c0=0;c1=1;c2=2;")
                self.assertEqual(client.must("TYPE", "b"), b"dyno-toy0")
                self.assertIn(b"toy.set", client.must("ACL", "CAT", "toy"))
                self.assertIn(b"toy", client.must("COMMAND", "DOCS", "toy.set")[1])
                client.must("ACL", "SETUSER", "u", "on", "nopass", "+@toy", "%R~b")
                self.assertEqual(client.must("ACL", "DRYRUN", "u", "TOY.ALL", "b"), b"OK")
                self.assertIn(b"'b' key", client.must("ACL", "DRYRUN", "u", "TOY.NEW", "b"))

    def test_it_is_repaired_and_survives_restarts(self):
        with DiskRing(options=DURABLE) as ring:
            first, last = ring.nodes[0], ring.nodes[-1]
            await_new(ring, "b")
            for cell in "xyz":
                ring.call(first, "TOY.SET", "b", cell, cell * 2)
            ring.call(first, "TOY.DEL", "b", "y")
            await_board(ring, "b", b"x=xx;z=zz;")
            ring.kill(last)
            shutil.rmtree(ring.path(last))
            ring.start(last)
            ring.await_normal(ring.nodes)
            await_board(ring, "b", b"x=xx;z=zz;")
            for node in ring.nodes:
                ring.kill(node)
            for node in ring.nodes:
                ring.start(node)
            ring.await_normal(ring.nodes)
            await_board(ring, "b", b"x=xx;z=zz;")
            self.assertEqual(len({ring.call(n, "RING", "VERSION", "b") for n in ring.nodes}), 1)

    def test_it_is_exported_and_loaded(self):
        with tempfile.TemporaryDirectory() as folder:
            words = local_ring.SERVER + ["--client-listen=127.0.0.1:0", "--admin-listen="]
            words += ["--storage-path=" + folder, "--rdb-filename=toy.rdb"]
            with Started(words) as saving:
                saving.call("TOY.NEW", "b")
                saving.call("TOY.SET", "b", "x", "1")
                self.assertEqual(saving.call("SAVE"), b"OK")
            with Started(words) as loaded:
                until(lambda: loaded.call("TOY.ALL", "b") == b"x=1;", "the board is loaded")

    def test_a_release_without_it_keeps_it_out_and_refuses_its_directory(self):
        with MixedRing(options=DURABLE) as ring:
            first, last = ring.nodes[0], ring.nodes[-1]
            refusal = b"ERR Boards need a release that knows them on all nodes of the ring: upgrade"
            ring.await_true("refused", lambda: refusal in ring.call(first, "TOY.NEW", "b"))
            ring.kill(last)
            ring.is_upgraded = True
            ring.start(last)
            ring.await_normal(ring.nodes)
            await_new(ring, "b")
            await_board(ring, "b", b"")
            last.process.terminate()
            last.process.wait()
            ring.is_upgraded = False
            ring.start(last)
            self.assertNotEqual(last.process.wait(ring.patience), 0)
            self.assertIn("format 5 (with dyno-toy0;", ring.log(last))
            last.process = None


if __name__ == "__main__":
    local_ring.main()
