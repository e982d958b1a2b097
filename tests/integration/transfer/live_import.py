#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""REPLICAOF: single nodes and rings follow a real Redis, and end with its data."""

import contextlib
import json
import os
import socket
import unittest
import urllib.request

import local_ring
import moved_data
from authority import Authority
from held_link import HeldLink
from local_ring import DiskRing, Ring
from moved_data import (LIBRARY, Dyno, Redis, RingNode, WritingLoad, all_data, await_link,
                        await_offset, await_true, fill, require_same)
from server_process import free_port
from tally import ALLOWANCE, PATIENCE

RING = ["--ring-scope=ring", "--ring-timeout=%d" % (2000 * ALLOWANCE)]
DISKLESS = "--repl-diskless-sync", "yes"
ON_DISK = "--repl-diskless-sync", "no"


def follow(node, port):
    assert node.must("REPLICAOF", "127.0.0.1", port) == b"OK"
    await_link(node)


def cut_over(node):
    assert node.must("REPLICAOF", "NO", "ONE") == b"OK"
    assert node.info()["role"] == "master"


@contextlib.contextmanager
def link_to(redis):
    with contextlib.closing(HeldLink(redis.port)) as link:
        yield link


@contextlib.contextmanager
def outage(link):
    link.hold()
    link.sever()
    yield
    link.release()


def overflow_backlog(redis):
    for _ in range(3):
        redis.must("SET", "filler", "x" * 1_000_000)
    redis.must("DEL", "filler")


class SingleNodeTest(unittest.TestCase):
    def test_it_follows_as_a_replica_does(self):
        with Redis(*ON_DISK) as redis, Dyno() as node:
            fill(redis)
            node.must("SET", "stranger", 1)
            with WritingLoad(redis) as load:
                follow(node, redis.port)
                load.await_rounds(100)
                self.assertRegex(node.call("SET", "k", 1), b"^READONLY")
                role = [b"slave", b"127.0.0.1", redis.port, b"connected"]
                self.assertEqual(node.must("ROLE")[:4], role)
                self.assertRegex(node.must("REPLICAOF", "127.0.0.1", redis.port), b"Already")
            with redis.client() as client:
                client.must("SWAPDB", 0, 1)
                self.assertEqual(client.must("WAIT", 1, int(PATIENCE * 1000)), 1)
            require_same(all_data(node), all_data(redis))
            self.assertEqual(node.info()["master_replid"], redis.info()["master_replid"])
            fill(redis, seed=3)
            cut_over(node)
            require_same(all_data(node), all_data(redis))
            node.must("SET", "k", 1)

    def test_only_the_source_expires_keys_until_the_cut_over(self):
        with Redis(*DISKLESS) as redis, Dyno() as node, link_to(redis) as link:
            follow(node, link.port)
            has_fields = redis.knows("HPEXPIRE")
            with redis.client() as client:
                client.pipeline([["MULTI"], ["SET", "kept", 1, "PX", 1500], ["HSET", "h", "f", 1]]
                                + [["HPEXPIRE", "h", 1500, "FIELDS", 1, "f"]] * has_fields
                                + [["SET", "gone", 1, "PX", 1500], ["EXEC"]])
                await_offset(node, redis)
                with outage(link):
                    if client.must("PERSIST", "kept") != 1:
                        self.skipTest("the machine is too busy")
                    client.call("HPERSIST", "h", "FIELDS", 1, "f")
                    await_true("its time is up", lambda: node.must("PTTL", "gone") == 0)
                    # Redis keeps a key through the millisecond in which PTTL is 0.
                    await_true("the source expires it", lambda: client.must("GET", "gone") is None)
                client.must("SET", "later", 1, "PX", 1500)
            await_offset(node, redis)
            self.assertEqual(node.must("MGET", "kept", "gone"), [b"1", None])
            self.assertEqual(node.must("HGETALL", "h"), redis.must("HGETALL", "h"))
            self.assertEqual(node.info()["import_full_syncs"], "1")
            cut_over(node)
            await_true("it expires", lambda: node.must("EXISTS", "later") == 0)

    def test_password_and_tls(self):
        with Authority("source") as authority, Authority("other") as other:
            (cert, key), port = authority.issue("redis"), moved_data.free_port()
            flags = ["--tls-port", port, "--tls-cert-file", cert, "--tls-key-file", key]
            flags += ["--tls-ca-cert-file", authority.cert, "--tls-auth-clients", "no"]
            with Redis(*flags, "--requirepass", "open", password="open") as redis:
                fill(redis, 300)
                redis.must(*"ACL SETUSER mover on >secret +psync +replconf +ping".split())
                flags = ["--replicaof", "127.0.0.1 %d" % port, "--tls-replication", "yes"]
                flags += ["--masteruser", "mover", "--masterauth", "wrong", "--requirepass", "own"]
                with Dyno(*flags, "--import-tls-ca-file", other.cert, password="own") as node:
                    await_true(node.info, lambda: "verify" in node.info()["import_error"])
                    node.must("CONFIG", "SET", "import-tls-ca-file", authority.cert)
                    await_true(node.info, lambda: "WRONGPASS" in node.info()["import_error"])
                    node.must("CONFIG", "SET", "masterauth", "secret")
                    await_link(node)
                    fill(redis, 300, seed=4)
                    cut_over(node)
                    require_same(all_data(node), all_data(redis))

    def test_a_source_that_is_too_large_fails_the_import(self):
        monitor = "127.0.0.1:%d" % free_port()
        flags = ["--maxmemory", "8mb", "--dbfilename=dump.rdb", "--monitor-listen", monitor]
        with Redis() as redis, Dyno(*flags) as node:
            node.must("SET", "old", 1)
            node.must("SAVE")
            with redis.client() as client:
                client.pipeline([["SET", "big%d" % i, os.urandom(200_000)] for i in range(100)])
            node.must("REPLICAOF", "127.0.0.1", redis.port)
            await_true(node.info, lambda: node.info()["import_state"] == "failed")
            self.assertRegex(node.info()["import_error"], 'key "big\\d+" of database 0 .*OOM')
            with urllib.request.urlopen("http://%s/info" % monitor, timeout=PATIENCE) as page:
                shown = json.load(page)["import_error"]
            self.assertEqual(shown, "see INFO replication, or the log")
            self.assertRegex(node.call("GET", "big1"), b"^LOADING")
            self.assertRegex(node.call("SYNC"), b"^LOADING")
            self.assertRegex(node.call("REPLICAOF", "NO", "ONE"), b"^ERR .*incomplete.*OOM")
            node.must("CONFIG", "SET", "maxmemory", 0)
            node.must("SAVE")
            with open(node.path("dump.rdb.previous"), "rb") as file:
                self.assertIn(b"\x03old", file.read())
            follow(node, redis.port)
            self.assertEqual(node.must("DBSIZE"), 100)

    def test_a_source_that_dies_in_its_snapshot_or_sends_a_module_command(self):
        def serve(listener, data):
            with listener.accept()[0] as link:
                while b"PSYNC" not in link.recv(4096):
                    link.sendall(b"+OK\r\n")
                link.sendall(b"+FULLRESYNC " + b"a" * 40 + b" 0\r\n" + data)
                link.shutdown(socket.SHUT_WR)
                while link.recv(4096):
                    pass

        def error():
            return node.info()["import_error"]

        empty = b"$18\r\nREDIS0009\xff" + bytes(8)
        commands = b"*2\r\n$7\r\nRG.DUMP\r\n$3\r\ndoc\r\n*2\r\n$4\r\nINCR\r\n$1\r\nn\r\n"
        with socket.create_server(("127.0.0.1", 0)) as listener, Dyno() as node:
            listener.settimeout(PATIENCE)
            start = "REPLICAOF", "127.0.0.1", listener.getsockname()[1]
            node.must(*start)
            serve(listener, b"$900\r\nREDIS0009\x00\x01a\x011\x00\x04half\x20abc")
            await_true(error, lambda: 'offset 21, in key "half"' in error())
            self.assertRegex(node.call("REPLICAOF", "NO", "ONE"), b"^ERR .*incomplete")
            node.must(*start)
            serve(listener, empty + commands)
            await_true(error, lambda: '"RG.DUMP" "doc"' in error())
            node.must("CONFIG", "SET", "import-skip-unknown", "yes")
            node.must(*start)
            serve(listener, empty + commands)
            self.assertEqual(node.must("KEYS", "*"), [b"n"])
            self.assertIn("left out: the command", node.log())

    def test_a_cut_over_without_the_source_is_an_error_that_ends_the_import(self):
        def require_error(message):
            self.assertRegex(node.call("REPLICAOF", "NO", "ONE"), message)
            self.assertEqual(node.info()["role"], "master")
            node.must("SET", "own", 1)

        with Redis() as redis, Dyno() as node, link_to(redis) as link:
            redis.must("SET", "k", 1)
            with outage(link):
                node.must("REPLICAOF", "127.0.0.1", link.port)
                require_error(b"^ERR .*nothing was imported")
            follow(node, link.port)
            link.hold()
            redis.must("SET", "k", 2)
            require_error(b"^ERR .*lacks any writes")
            self.assertEqual(node.must("GET", "k"), b"1")
            follow(node, redis.port)
            redis.kill()
            require_error(b"^ERR .*lacks any writes")
            self.assertEqual(node.must("GET", "k"), b"2")

    def test_keys_expire_after_a_crash_during_the_import(self):
        with Redis() as redis, Dyno("--storage-mode=durable") as node:
            follow(node, redis.port)
            redis.must("SET", "lasting", 1, "EX", 5000)
            redis.must("SET", "brief", 1, "PX", 1000)
            await_offset(node, redis)
            node.must("WAITAOF", 1, 0, 0)
            node.kill()
            redis.kill()
            self.assertRegex(node.start().call("REPLICAOF", "NO", "ONE"), b"^ERR .*lacks any")
            await_true("it expires", lambda: node.must("KEYS", "*") == [b"lasting"])
            await_true("the ledger goes", lambda: not os.path.exists(node.path("import")))


class RingTest(unittest.TestCase):
    def test_into_three_racks_of_two_nodes_and_out_again(self):
        options = RING + ["--rdb-format", moved_data.portable_format()]
        with Redis(*DISKLESS) as redis, Ring(3, 2, options=options) as ring, link_to(redis) as link:
            node = RingNode(ring.nodes[3])
            fill(redis)
            redis.must("CONFIG", "SET", "repl-backlog-size", "64mb")
            with WritingLoad(redis) as load:
                follow(node, link.port)
                load.await_rounds(100)
                with outage(link):
                    load.await_rounds(20)
                await_true(node.info, lambda: node.info()["import_partial_syncs"] == "1")
                load.await_rounds(100)
            self.assertEqual(node.info()["import_full_syncs"], "1")
            cut_over(node)
            expected = all_data(redis)
            for rack in range(3):
                require_same(all_data(RingNode(ring.nodes[2 * rack])), expected)
            path = os.path.join(ring.directory, "ring.rdb")
            done = moved_data.download(RingNode(ring.nodes[4]), path)
            self.assertEqual(done.returncode, 0, done.stderr)
            require_same(moved_data.data_of_file(path), expected)
            with Ring(1, 3, options=RING + ["--ring-cluster=other"]) as other:
                done = moved_data.import_file(RingNode(other.nodes[0]), path)
                self.assertEqual(done.returncode, 0, done.stderr)
                require_same(all_data(RingNode(other.nodes[1])), expected)

    def test_each_of_two_sources_replaces_only_its_own_data(self):
        with contextlib.ExitStack() as stack:
            sources = [stack.enter_context(Redis("--repl-backlog-size", "16kb")) for _ in range(2)]
            ring = stack.enter_context(DiskRing(1, 2, options=RING))
            link = stack.enter_context(link_to(sources[0]))
            nodes = [RingNode(node) for node in ring.nodes]

            def require_both():
                for node, source in zip(nodes, sources):
                    if node.info()["role"] == "slave":
                        await_offset(node, source)
                require_same(all_data(nodes[0]), all_data(sources[0]) | all_data(sources[1]))

            ports = link.port, sources[1].port
            for node, source, port, prefix in zip(nodes, sources, ports, "ab"):
                fill(source, 400, prefix)
                follow(node, port)
            with outage(link):
                sources[0].must("FLUSHDB")
                sources[0].call("FUNCTION", "FLUSH")
                overflow_backlog(sources[0])
            await_true(nodes[0].info, lambda: nodes[0].info()["import_full_syncs"] == "2")
            require_both()
            sources[1].must("FLUSHALL")
            sources[1].call("FUNCTION", "LOAD", "REPLACE", LIBRARY % ("blib", "banswer", 43))
            fill(sources[1], 100, "b", seed=5)
            sources[0].must("SWAPDB", 0, 1)
            sources[1].must("FLUSHDB")
            require_both()
            # After a trial, the real import removes what the source has deleted in between.
            cut_over(nodes[1])
            fill(sources[1], 400, "b", seed=6)
            follow(nodes[1], sources[1].port)
            sources[1].must("SET", "brief", 1, "PX", 1000)
            for node in nodes:
                cut_over(node)
            await_true("it expires", lambda: nodes[0].must("EXISTS", "brief") == 0)
            require_both()

    def test_a_failed_primary_brings_a_new_snapshot(self):
        with Redis() as redis, Ring(2, 1, options=RING) as ring:
            node = RingNode(ring.nodes[1])
            with WritingLoad(redis) as load:
                follow(node, redis.port)
                load.await_rounds(30)
                ring.kill(ring.nodes[0])
                await_true(node.info, lambda: int(node.info()["import_full_syncs"]) > 1)
                ring.start(ring.nodes[0])
                ring.await_normal(ring.nodes)
            await_offset(node, redis)
            cut_over(node)
            require_same(all_data(node), all_data(redis))

    def test_a_ring_for_clients_of_redis_cluster(self):
        options = RING + ["--ring-redis-cluster=yes", "--ring-redirect=yes"]
        with Redis() as redis, Ring(2, 2, options=options) as ring:
            with redis.client() as client:
                client.pipeline([["SET", "k%d" % i, i] for i in range(300)])
            node = RingNode(ring.nodes[0])
            follow(node, redis.port)
            second = RingNode(ring.nodes[3])
            second.must("REPLICAOF", "127.0.0.1", redis.port)
            await_true(second.info, lambda: "another node" in second.info()["import_error"])
            self.assertRegex(second.call("REPLICAOF", "NO", "ONE"), b"^ERR .*nothing was imported")
            redis.must("INCR", "k2")
            redis.must("RENAME", "k1", "renamed")
            cut_over(node)
            path = os.path.join(ring.directory, "ring.rdb")
            self.assertEqual(moved_data.download(node, path).returncode, 0)
            require_same(moved_data.data_of_file(path), all_data(redis))


if __name__ == "__main__":
    local_ring.main()
