#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""More than 16 databases: on a node, on its disk, in RDB files and on a ring."""

import os
import subprocess
import unittest

import local_ring
import resp_client
from durable_node import content
from local_ring import DiskRing
from moved_data import Dyno, download, import_file
from tally import PATIENCE, until

COUNT = "--databases=16384"
# Around each number at which some form of it changes.
USED = (0, 14, 15, 16, 31, 32, 127, 128, 254, 255, 256, 1023, 16383)
OUT_OF_RANGE = b"ERR DB index is out of range"


def fill(client, dbs=USED):
    """The same names have other values in each database."""
    for db in dbs:
        for words in (
            ["SELECT", db], ["SET", "text", "of %d" % db], ["INCRBY", "count", db],
            ["INCR", "count"], ["HSET", "hash", "a", db], ["HSET", "hash", "b", db],
            ["RPUSH", "list", db], ["RPUSH", "list", db], ["SET", "gone", db], ["DEL", "gone"],
            ["SET", "timed" * 40, db, "PXAT", 4_000_000_000_000 + db],
        ):
            client.must(*words)


def data(client):
    found = {}
    for db in USED:
        client.must("SELECT", db)
        found[db] = {key: content(client, key) for key in client.must("KEYS", "*")}
    return {db: keys for db, keys in found.items() if keys}


def in_db(client, db, *words):
    client.must("SELECT", db)
    return client.call(*words)


class NodeTest(unittest.TestCase):
    def test_each_database_has_its_own_keys(self):
        with Dyno(COUNT) as node, node.client() as client:
            fill(client)
            for db in USED:
                self.assertEqual(in_db(client, db, "MGET", "text", "count"),
                                 [b"of %d" % db, b"%d" % (db + 1)])
                self.assertEqual(client.must("DBSIZE"), 5)
            self.assertEqual(resp_client.info(client, "keyspace"),
                             {"db%d" % db: "keys=5,expires=1,avg_ttl=0" for db in USED})
            self.assertEqual(client.call("SELECT", 16384), OUT_OF_RANGE)
            self.assertEqual(in_db(client, 256, "MOVE", "text", 5000), 1)
            client.must("SWAPDB", 5000, 1)
            self.assertEqual(in_db(client, 1, "MGET", "text", "count"), [b"of 256", None])
            self.assertEqual(in_db(client, 5000, "DBSIZE"), 0)
            in_db(client, 16, "FLUSHDB")
            self.assertEqual(set(USED) - set(data(client)), {16})
            client.must("FLUSHALL")
            self.assertEqual((data(client), resp_client.info(client, "keyspace")), ({}, {}))

    def test_clients_wait_watch_and_listen_in_their_own_database(self):
        with Dyno(COUNT, "--notify-keyspace-events=El") as node, node.client() as client:
            with node.client() as waiter, node.client() as watcher, node.client() as listener:
                listener.must("PSUBSCRIBE", "*:rpush")
                in_db(watcher, 300, "WATCH", "k")
                waiter.must("SELECT", 300)
                waiter.send("BLPOP", "k", 0)
                until(lambda: resp_client.blocked_clients(client) == 1, "it waits")
                in_db(client, 300 - 256, "RPUSH", "k", "other")
                self.assertEqual(watcher.pipeline([["MULTI"], ["EXEC"]])[1], [])
                in_db(client, 1000, "RPUSH", "k", "swapped")
                watcher.must("WATCH", "k")
                client.must("SWAPDB", 300, 1000)
                self.assertEqual(waiter.read(), [b"k", b"swapped"])
                self.assertIsNone(watcher.pipeline([["MULTI"], ["EXEC"]])[1])
                self.assertEqual([listener.read()[2], listener.read()[2]],
                                 [b"__keyevent@44__:rpush", b"__keyevent@1000__:rpush"])

    def test_keys_and_flushes_outlast_a_crash(self):
        with Dyno(COUNT, "--appendonly=yes") as node:
            with node.client() as client:
                fill(client)
                client.must("FLUSHALL")
                fill(client, USED[:-1])
                in_db(client, 128, "FLUSHDB")
                before = data(client)
            self.assertEqual(set(USED) - set(before), {128, 16383})
            node.kill()
            with node.start().client() as client:
                self.assertEqual(data(client), before)

    def test_a_directory_gets_another_format_only_with_a_key_beyond_15(self):
        with Dyno(COUNT, "--appendonly=yes") as node:
            for db, number in (15, 1), (16, 4), (0, 4):
                with node.client() as client:
                    client.must("FLUSHALL")
                    in_db(client, db, "SET", "k", "v")
                node.kill()
                done = subprocess.run(node.words() + ["--appendonly=yes", "--ring-rack=other"],
                                      capture_output=True, text=True, timeout=PATIENCE, check=False)
                self.assertIn("of another node (format %d" % number, done.stderr)
                node.start()

    def test_rdb_files_have_them(self):
        with Dyno(COUNT) as node, node.client() as client, Dyno(COUNT) as imported:
            fill(client)
            path = os.path.join(node.folder, "dump.rdb")
            self.assertEqual(download(node, path).returncode, 0)
            self.assertEqual(import_file(imported, path).returncode, 0)
            with Dyno(COUNT, folder=node.folder) as loaded:
                for other in loaded, imported:
                    with other.client() as own:
                        self.assertEqual(data(own), data(client))


class RingTest(unittest.TestCase):
    def test_replicas_get_keys_and_flushes_by_stream_and_by_repair(self):
        options = [COUNT, "--storage-mode=durable", "--ring-write-consistency=dc_quorum",
                   "--ring-read-consistency=dc_quorum"]
        with Dyno(COUNT) as model, DiskRing(nodes=lambda _, rack: 2 if rack == 0 else 1,
                                            options=options) as ring:
            def everywhere(work):
                with model.client() as alone, ring.client(ring.nodes[0]) as client:
                    self.assertEqual(work(client), work(alone))

            def await_equal():
                with model.client() as client:
                    wanted = data(client)
                for node in ring.nodes:
                    with ring.client(node) as client:
                        client.must("CLIENT", "CONSISTENCY", "READ", "dc_one")
                        ring.await_true(node.port, lambda: data(client) == wanted)

            everywhere(fill)
            everywhere(lambda client: client.must("FLUSHALL"))
            everywhere(lambda client: fill(client, USED[:-1]))
            everywhere(lambda client: in_db(client, 256, "FLUSHDB"))
            for key in "text", "count", "hash", "list":
                everywhere(lambda client: in_db(client, 255, "MOVE", key, 256))
                everywhere(lambda client: client.pipeline([
                    ["SELECT", 1023], ["WATCH", key], ["MULTI"], ["COPY", key, "copy", "DB", 16384],
                    ["COPY", key, key + "2", "DB", 128], ["SELECT", 31], ["DEL", key], ["EXEC"]]))
            await_equal()
            last = ring.nodes[-1]
            ring.empty(last)
            ring.start(last)
            ring.await_normal(ring.nodes)
            await_equal()


if __name__ == "__main__":
    local_ring.main()
