#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The data directories of earlier releases open, and every value in them is as it was.

They are in releases/, each with the replies that its release gave. See write_release_data.py.
"""

import ast
import glob
import itertools
import os
import shutil
import subprocess
import tempfile

import durable_node
import local_ring
import tally
from durable_node import Node
from environment import faulty
from followed_data import must_restore
from ring_mixed import words_of
from server_process import free_port
from tally import require, same, until

RELEASES = os.path.join(os.path.dirname(os.path.abspath(__file__)), "releases")
OPTIONS = ["--databases=256"]
RING_OPTIONS = OPTIONS + ["--storage-mode=durable", "--storage-fsync=always"]
ENDS_AT_SYNC = """
static int syncs;
static void count(void) {
  if (is_on() && __sync_add_and_fetch(&syncs, 1) == atoi(getenv("SYNCS"))) crash();
}
int fsync(int file) { return count(), 0; }
int fdatasync(int file) { return count(), 0; }
"""


def ask(client, words):
    """The reply, sorted if its order is arbitrary."""
    reply = client.must(*words)
    if words[0] == "HGETALL":
        return sorted(zip(reply[::2], reply[1::2]))
    return sorted(reply) if words[0] in ("KEYS", "SMEMBERS", "FUNCTION") else reply


def unpack(archive, directory):
    """Returns the commands, each with its reply."""
    with tempfile.TemporaryDirectory(prefix="dyno-release-") as folder:
        subprocess.run(["tar", "-xf", archive, "-C", folder], check=True)
        shutil.move(folder + "/data", directory)
        with open(folder + "/replies.txt", encoding="ascii") as file:
            return [ast.literal_eval(line) for line in file]


def require_replies(client, replies):
    require(replies, "there is nothing to compare")
    for words, expected in replies:
        got = ask(client, words)
        require(got == expected, "%.100r: got %.300r, expected %.300r" % (words, got, expected))


def require_counts_on(client):
    before = int(client.must("GET", "counter"))
    same(client.must("INCR", "counter"), before + 1)


def single_node_opens(archive):
    node = Node(options=OPTIONS + ["--peer-listen=127.0.0.1:%d" % free_port()])
    replies = unpack(archive, node.path)
    with node:
        with node.client() as client:
            require_replies(client, replies)
            client.must("BGREWRITEAOF")
        node.await_compacted()
        node.crash()
        with node.client() as client:
            require_replies(client, replies)
            require_counts_on(client)


def first_start_is_interrupted(archive):
    """It moves the journal into a log of its own, and is killed before each sync in turn."""
    with faulty(ENDS_AT_SYNC) as (switch, heeding):
        switch.touch()
        for syncs in itertools.count(1, 5 if tally.IS_QUICK else 1):
            node = Node(options=OPTIONS + ["--peer-listen=127.0.0.1:%d" % free_port()])
            replies = unpack(archive, node.path)
            server = list(durable_node.SERVER)
            durable_node.SERVER[:] = [*heeding, "env", "SYNCS=%d" % syncs, *server]
            process = node.launch()
            durable_node.SERVER[:] = server
            until(lambda p=process, n=node: p.poll() or "ready to accept" in n.log(), "it starts")
            has_started = "ready to accept" in node.log()
            process.kill()
            process.wait()
            with node, node.client() as client:
                require_replies(client, replies)
            if has_started:
                return require(syncs > 10, "only %d syncs" % syncs)


class RestoredRing(local_ring.DiskRing):
    """The first node has data. The others start empty once it serves, as after any restore."""

    def start(self, node):
        super().start(node)
        if node is self.nodes[0]:
            self.await_true("it serves", lambda: self.ring_info(node)["ring_state"] == "NORMAL")


def node_fills_its_ring(archive):
    ring = RestoredRing(options=RING_OPTIONS)
    replies = unpack(archive, ring.path(ring.nodes[0]))
    # Functions and indexes are not copied to other nodes.
    of_keys = [each for each in replies if each[0][0] not in ("FUNCTION", "FCALL_RO", "FT._LIST")]
    with ring:
        for node in ring.nodes:
            with ring.client(node) as client:
                require_replies(client, replies if node is ring.nodes[0] else of_keys)
        with ring.client(ring.nodes[0]) as client:
            require_counts_on(client)
        ring.assert_equal(["counter"])


def ring_goes_on_with_its_logs(archive):
    """One of its nodes has missed the last writes."""
    ring = local_ring.DiskRing(options=RING_OPTIONS, base=())
    replies = unpack(archive, ring.directory + "/nodes")
    for node in ring.nodes:
        shutil.move("%s/nodes/%s" % (ring.directory, node.rack), ring.path(node))
    with ring:
        ring.await_true("all are ready", lambda: all(map(ring.is_ready, ring.nodes)))
        for node in ring.nodes:
            with ring.client(node) as client:
                require_replies(client, replies)
        # At dc_one, each node answers from its own copy.
        for node in ring.nodes:
            with ring.client(node) as client:
                client.must("CLIENT", "CONSISTENCY", "READ", "dc_one")
                require_replies(client, replies)
        with ring.client(ring.nodes[0]) as client:
            require_counts_on(client)


def backup_is_restored(archive):
    with Node(options=OPTIONS) as node, node.client() as client:
        replies = unpack(archive, node.root + "/backups")
        must_restore(node.root + "/backups", "latest", node)
        require_replies(client, replies)
        require_counts_on(client)


CASES = {
    "single": single_node_opens,
    "databases": single_node_opens,
    "member": single_node_opens,
    "ring": node_fills_its_ring,
    "logs": ring_goes_on_with_its_logs,
    "backup": backup_is_restored,
}


def main():
    given = tally.arguments(__doc__).parse_args()
    durable_node.SERVER[:] = local_ring.SERVER[:] = words_of(given.server)
    count = tally.Tally("release_data")
    for kind, case in CASES.items():
        for archive in sorted(glob.glob("%s/*-%s.tar.xz" % (RELEASES, kind))):
            count.run(os.path.basename(archive), case, archive)
    count.run("interrupted", first_start_is_interrupted, RELEASES + "/4c0317af-single.tar.xz")
    count.finish()


if __name__ == "__main__":
    main()
