#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A cut-over that answers OK has all data of a real Redis, and keeps it."""

import unittest

import local_ring
from live_import import RING, cut_over, follow
from local_ring import DiskRing
from moved_data import (REDIS, Dyno, Redis, RingNode, Server, all_data, await_link, await_offset,
                        await_true, fill, require_same)

DURABLE = "--storage-mode=durable"


class Sentinel(Server):
    def __init__(self, master):
        super().__init__()
        with open(self.path("sentinel.conf"), "w", encoding="ascii") as file:
            file.write("sentinel monitor source 127.0.0.1 %d 1\n" % master.port)

    def words(self):
        place = ["--port", str(self.port), "--bind", "127.0.0.1", "--dir", self.folder]
        return [REDIS, self.path("sentinel.conf"), "--sentinel", *place]


def await_state(node, state):
    await_true(node.info, lambda: node.info().get("import_state") == state)


class RestartTest(unittest.TestCase):
    def test_the_import_goes_on_after_a_restart(self):
        for flags in [DURABLE], []:
            with Redis() as redis, Dyno(*flags) as node:
                follow(node, redis.port)
                node.kill()
                fill(redis, 200)
                self.assertEqual(node.start().info()["role"], "slave")
                await_link(node)
                cut_over(node)
                require_same(all_data(node), all_data(redis))

    def test_a_cut_over_that_cannot_know_says_so(self):
        with Redis() as redis, DiskRing(2, 1, options=RING + [DURABLE]) as ring:
            node = RingNode(ring.nodes[1])
            follow(node, redis.port)
            ring.kill(ring.nodes[1])
            redis.must("SET", "missed", 1)
            redis.kill()
            ring.start(ring.nodes[1])
            ring.await_normal(ring.nodes)
            self.assertRegex(node.call("REPLICAOF", "NO", "ONE"), b"^ERR .*lacks any writes")

    def test_a_configured_source_is_not_followed_after_the_cut_over(self):
        with Redis() as redis, Dyno(DURABLE, "--replicaof", "127.0.0.1 %d" % redis.port) as node:
            await_link(node)
            cut_over(node)
            node.must("SET", "new", 1)
            self.assertEqual(node.stop(), 0)
            self.assertEqual(node.start().info()["role"], "master")
            self.assertEqual(node.must("GET", "new"), b"1")


class SourceTest(unittest.TestCase):
    def test_a_sentinel_does_not_take_the_node_back(self):
        with Redis() as redis, Dyno() as node:
            follow(node, redis.port)
            with Sentinel(redis) as sentinel, node.client() as client:
                # Redis 7 can be told to wait less than its usual seconds.
                sentinel.call("SENTINEL", "DEBUG", "INFO-PERIOD", 200, "PUBLISH-PERIOD", 100)
                await_true("it is known", lambda: b"sentinel-" in node.must("CLIENT", "LIST"))
                cut_over(node)
                client.must("SET", "new", 1)
                await_true(sentinel.log, lambda: b"cmdstat_exec" in client.must("INFO", "all"))
                self.assertEqual(node.info()["role"], "master")
                self.assertEqual(client.must("GET", "new"), b"1")

    def test_a_source_that_restarts_empty_leaves_the_last_copy_alone(self):
        def is_decided():
            return node.info()["import_state"] == "failed" or node.call("GET", "k") != b"1"

        with Redis() as redis, Dyno(DURABLE) as node:
            redis.must("MSET", "k", 1, "other", 2)
            follow(node, redis.port)
            redis.kill()
            redis.start().must("SET", "refilled", 1)
            for _ in "running", "restarted":
                await_true(node.info, is_decided)
                self.assertEqual(node.call("MGET", "k", "refilled"), [b"1", None])
                self.assertIn("this copy is kept", node.info()["import_error"])
                node.kill()
                node.start()
            await_state(node, "failed")
            follow(node, redis.port)
            self.assertEqual(node.must("KEYS", "*"), [b"refilled"])
            # One that comes back with its data is followed.
            redis.must("SAVE")
            redis.kill()
            redis.start().must("SET", "later", 1)
            await_true(node.info, lambda: node.call("GET", "later") == b"1")

    def test_a_failover_at_the_source_is_called_off(self):
        with Redis() as redis, Dyno() as node:
            follow(node, redis.port)
            redis.must("FAILOVER")
            await_true(redis.log, lambda: redis.info()["master_failover_state"] == "no-failover")
            self.assertEqual(redis.info()["role"], "master")
            redis.must("SET", "k", 1)
            await_offset(node, redis)
            cut_over(node)
            self.assertEqual(node.must("GET", "k"), b"1")

    def test_a_source_without_psync_is_copied(self):
        hidden = "--rename-command", "PSYNC", "", "--rename-command", "REPLCONF", ""
        with Redis(*hidden) as redis, Dyno(DURABLE) as node:
            fill(redis)
            node.must("SET", "stranger", 1)
            node.must("REPLICAOF", "127.0.0.1", redis.port)
            await_state(node, "copied")
            self.assertIn("later writes are not followed", node.info()["import_error"])
            redis.must("SET", "later", 1)
            self.assertRegex(node.call("REPLICAOF", "NO", "ONE"), b"^ERR .*have changed")
            node.must("REPLICAOF", "127.0.0.1", redis.port)
            await_state(node, "copied")
            cut_over(node)
            require_same(all_data(node), all_data(redis))

    def test_a_copy_leaves_out_nothing_that_its_user_may_not_read(self):
        with Redis() as redis, Dyno("--masteruser=mover", "--masterauth=p") as node:
            fill(redis, 200)
            redis.must(*"ACL SETUSER mover on >p ~* +@all -psync -select -function".split())
            for command in "FUNCTION", "SELECT":
                node.must("REPLICAOF", "127.0.0.1", redis.port)
                await_true(node.info, lambda: command in node.info().get("import_error", ""))
                self.assertRegex(node.call("REPLICAOF", "NO", "ONE"), b"^ERR .*allow the user")
                redis.must("ACL", "SETUSER", "mover", "+" + command)

    def test_a_node_does_not_copy_itself(self):
        with Dyno() as node:
            node.must("SET", "k", 1)
            node.must("REPLICAOF", "127.0.0.1", node.port)
            await_true(node.info, lambda: node.info().get("import_error"))
            self.assertIn("cannot have replicas", node.info()["import_error"])
            self.assertEqual(node.must("GET", "k"), b"1")

    def test_users_that_stay_behind_are_named(self):
        with Redis() as redis, Dyno() as node:
            for server, name in (redis, "billing"), (redis, "shop"), (node, "shop"):
                server.must("ACL", "SETUSER", name, "on")
            follow(node, redis.port)
            self.assertEqual(node.info().get("import_missing_users"), "1")
            await_true(node.log, lambda: 'users="billing"' in node.log())


if __name__ == "__main__":
    local_ring.main()
