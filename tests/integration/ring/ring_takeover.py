#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Long commands that were forwarded, or wait for a quorum, hold up no other client and no node.

Each node has one network thread. The long command is a script that runs until SCRIPT KILL, or for
a given time, so that "meanwhile" needs no stopwatch.
"""

import contextlib
import itertools
import time
import unittest

import local_ring
from local_ring import Ring
from resp_client import encode
from tally import heavy

OPTIONS = ["--server-threads=1", "--ring-timeout=60s"]
ENDLESS = "while true do end"
SLOW = """local function ms() local t = redis.call('TIME') return t[1]*1e3 + t[2]/1e3 end
          redis.call('RPUSH', KEYS[1], 'begun')
          local stop = ms() + ARGV[1]
          while ms() < stop do end
          return redis.call('RPUSH', KEYS[1], 'done')"""


def await_long_ones(ring, node, count):
    ring.await_true(
        "%d commands run beside the loop" % count,
        lambda: int(ring.ring_info(node)["ring_long_commands"]) >= count,
    )


def kill_scripts(ring, node):
    with ring.client(node) as client:
        ring.await_true("the script ends", lambda: client.call("SCRIPT", "KILL") == b"OK")


class TakeoverTest(unittest.TestCase):
    def test_others_are_served_while_a_forwarded_script_runs(self):
        with Ring(racks=2, nodes=2, options=OPTIONS) as ring:
            near, owner, _, replica = ring.nodes
            taken, free = ring.keys_of(owner, 2)
            with ring.client(near) as slow, ring.client(near) as other:
                slow.send("EVAL", ENDLESS, 1, taken)
                await_long_ones(ring, owner, 1)
                with ring.client(owner) as own, ring.client(replica) as far:
                    # The owner cannot merge this yet.
                    far.must("SET", taken, "meanwhile")
                    for i in range(20):
                        self.assertEqual(other.must("INCR", free), 2 * i + 1)
                        self.assertEqual(own.must("INCR", free), 2 * i + 2)
                        time.sleep(0.02)
                    self.assertEqual(ring.ring_info(near)["ring_nodes_up"], "4")
                kill_scripts(ring, owner)
                self.assertIn(b"killed", slow.read_reply())
                ring.assert_equal([taken, free])
                self.assertEqual(other.must("GET", taken), b"meanwhile")

    def test_at_the_default_level_a_script_delays_only_those_who_need_its_keys(self):
        reads = "redis.call('GET', KEYS[1]) redis.call('GET', 'un' .. 'named') " + ENDLESS
        with Ring(options=OPTIONS, base=[]) as ring:
            leader, near, far = ring.nodes
            ring.await_leader(leader, "taken")
            for entry in leader, near:
                with ring.client(entry) as slow, ring.client(far) as reader:
                    slow.send("EVAL", reads, 1, "taken")
                    await_long_ones(ring, leader, 1)
                    reader.send("GET", "taken")
                    # Behind a forwarded script, it waits without a thread.
                    await_long_ones(ring, leader, 2 if entry is leader else 1)
                    for node in ring.nodes:
                        self.assertEqual(ring.call(node, "SET", "free", node.port), b"OK")
                    kill_scripts(ring, leader)
                    self.assertIn(b"killed", slow.read_reply())
                    self.assertIsNone(reader.read_reply())
                ring.await_true("it ends", lambda: not ring.figure(leader, "ring_long_commands"))

    def test_nor_does_it_delay_those_whose_requests_are_forwarded_together_with_theirs(self):
        undeclared = "redis.call('GET', 'ta' .. 'ken') " + ENDLESS
        with Ring(options=OPTIONS, base=[]) as ring:
            leader, near, far = ring.nodes
            ring.await_leader(leader, "taken")
            scripts = (ENDLESS, 1, "taken"), (undeclared, 1, "own")
            for entry, script in itertools.product((leader, near), scripts):
                ring.call(leader, "DEL", "taken", "free")
                slow, needy, other = map(ring.client, (entry, far, far))
                with slow, needy, other:
                    self.assertEqual((needy.call("PING"), other.call("PING")), (b"PONG", b"PONG"))
                    slow.send("EVAL", *script)
                    await_long_ones(ring, leader, 1)
                    # So that it reads both requests in one turn.
                    ring.pause(far)
                    needy.send("INCR", "taken")
                    other.send("INCR", "free")
                    ring.resume(far)
                    self.assertEqual(other.read_reply(), 1)
                    kill_scripts(ring, leader)
                    self.assertIn(b"killed", slow.read_reply())
                    self.assertEqual(needy.read_reply(), 1)
                ring.await_true("it ends", lambda: not ring.figure(leader, "ring_long_commands"))

    def test_a_script_that_outlasts_its_timeout_comes_before_later_writes(self):
        late = SLOW.replace("return redis.call('RPUSH', KEYS[1]", "redis.call('SET', 'la' .. 'te'")
        with Ring(options=["--server-threads=1", "--ring-timeout=500ms"], base=[]) as ring:
            leader, near, _ = ring.nodes
            ring.await_leader(leader, "list")
            slow = self.enterContext(ring.client(near))
            slow.send("EVAL", late, 1, "list", 1500)
            await_long_ones(ring, leader, 1)
            time.sleep(0.5)  # From now on, a failed link would make its outcome unknown.
            self.assertEqual(ring.call(leader, "SET", "late", "later"), b"OK")
            self.assertEqual(ring.call(leader, "LLEN", "list"), 1)
            self.assertEqual(ring.call(leader, "GET", "late"), b"later")

    def test_so_does_one_that_waits_for_another_script_meanwhile(self):
        late = """redis.call('SET', KEYS[1], 1) redis.call('LLEN', ARGV[1])
                  redis.call('SET', ARGV[2], 1)"""
        with Ring(options=["--server-threads=1", "--ring-timeout=500ms"], base=[]) as ring:
            leader, near, _ = ring.nodes
            ring.await_leader(leader, "list")
            with ring.client(leader) as holder:
                holder.send("EVAL", SLOW, 1, "list", 2000)
                await_long_ones(ring, leader, 1)
                self.enterContext(ring.client(near)).send("EVAL", late, 1, "own", "list", "late")
                await_long_ones(ring, leader, 2)
                time.sleep(0.5)
                self.assertEqual(ring.call(leader, "SET", "late", "later"), b"OK")
                holder.read_reply()
            self.assertEqual(ring.call(leader, "MGET", "own", "late")[1], b"later")

    def test_a_script_sees_nothing_of_a_transaction_that_has_locked_its_undeclared_key(self):
        with Ring(options=OPTIONS, base=[]) as ring:
            leader, near, _ = ring.nodes
            ring.await_leader(leader, "x")
            ring.call(near, "FT.CREATE", "i", "PREFIX", 1, "doc", "SCHEMA", "a", "TAG")
            steps = [("FT.SEARCH", "i", "*"), ("SET", "x", "half"), ("EVAL", SLOW, 1, "list", 500)]
            steps = [("MULTI",), *steps, ("GET", "x"), ("SET", "x", "final"), ("EXEC",)]
            with ring.client(near) as client:
                client.send_raw(b"".join(map(encode, steps)))
                while True:
                    seen = ring.call(leader, "EVAL", "return redis.call('GET', 'x' .. '')", 0)
                    if seen is not None:
                        break
                self.assertEqual(seen, b"final")
                self.assertEqual(client.read_all(len(steps))[-1][3], b"half")

    def test_a_flush_makes_room_at_once_and_is_one_push_at_a_follower(self):
        with Ring(options=OPTIONS, base=[]) as ring:
            leader, follower, _ = ring.nodes
            ring.await_leader(leader, "x")
            with ring.client(leader) as client, ring.client(follower, resp=3) as tracking:
                client.pipeline([("SET", i, "v" * 500) for i in range(30_000)])
                ring.await_true("it has all", lambda: tracking.call("DBSIZE") == 30_000)
                tracking.must("CLIENT", "TRACKING", "ON", "BCAST")
                client.must("CONFIG", "SET", "maxmemory", "12mb")
                self.assertRegex(client.call("SET", "x", 1), b"^OOM")
                replies = client.pipeline([("FLUSHALL", "ASYNC"), ("SET", "x", 1)])
                self.assertEqual(replies, [b"OK", b"OK"])
                ring.await_true("it has flushed", lambda: tracking.call("DBSIZE") == 1)
                self.assertIn([b"invalidate", None], tracking.pushes)
                self.assertLess(len(tracking.pushes), 10)

    @heavy
    def test_followers_hear_the_others_while_they_merge_one_large_entry(self):
        with Ring(options=OPTIONS, base=[]) as ring:
            leader, follower, _ = ring.nodes
            ring.await_leader(leader, "large")
            with ring.client(leader) as client, ring.client(follower) as other:
                for first in range(0, 1_000_000, 5000):
                    members = range(first, first + 5000)
                    client.must("ZADD", "large", *[w for i in members for w in (i, "member%d" % i)])
                client.must("ZREMRANGEBYRANK", "large", 1, -1)
                other.must("CLIENT", "CONSISTENCY", "READ", "DC_ONE")
                while other.must("ZCARD", "large") != 1:
                    other.must("SET", "free", 1)
                self.assertEqual(other.call("SET", "free", 2), b"OK")

    def test_at_a_quorum_later_commands_for_its_key_keep_their_order(self):
        with Ring(options=OPTIONS) as ring, ring.client(ring.nodes[0]) as client:
            client.must("CLIENT", "CONSISTENCY", "WRITE", "DC_QUORUM")
            pushes = [("RPUSH", "list", i) for i in range(100)]
            client.send_raw(b"".join(map(encode, [("EVAL", SLOW, 1, "list", 700)] + pushes)))
            ring.await_true(
                "a node answers while it runs the script",
                lambda: any(ring.ring_info(n)["ring_long_commands"] != "0" for n in ring.nodes),
            )
            self.assertEqual(client.read_all(101), list(range(2, 103)))
            ring.assert_equal(["list"])

    def test_a_group_goes_on_after_each_long_command(self):
        with Ring(racks=2, nodes=2, options=OPTIONS) as ring:
            keys = ring.keys_of(ring.nodes[1], 3)
            with ring.client(ring.nodes[0]) as client:
                for transaction in (False, True):
                    client.must("DEL", *keys)
                    commands = [("EVAL", SLOW, 1, key, 20) for _ in range(3) for key in keys]
                    if transaction:
                        replies = client.pipeline([["MULTI"]] + commands + [["EXEC"]])[-1]
                    else:
                        replies = client.pipeline(commands)
                    self.assertEqual(replies, [2] * 3 + [4] * 3 + [6] * 3)
                    ring.assert_equal(keys)

    def test_a_worker_that_leaves_before_it_could_block_takes_nothing(self):
        with Ring(racks=1, nodes=2, options=OPTIONS) as ring:
            near, owner = ring.nodes
            (queue,) = ring.keys_of(owner, 1)
            with ring.client(owner) as slow, ring.client(near) as stays:
                slow.send("EVAL", ENDLESS, 1, queue)
                await_long_ones(ring, owner, 1)
                with ring.client(near) as leaves:
                    leaves.send("BLPOP", queue, 0)
                    await_long_ones(ring, owner, 2)
                stays.send("BLPOP", queue, 0)
                kill_scripts(ring, owner)
                self.assertIn(b"killed", slow.read_reply())
                await_rest(ring, owner)
                slow.must("RPUSH", queue, "job")
                self.assertEqual(stays.read_reply(), [queue.encode(), b"job"])

    def test_more_commands_wait_for_a_script_than_there_are_threads(self):
        with Ring(racks=1, nodes=2, options=OPTIONS) as ring, contextlib.ExitStack() as stack:
            near, owner = ring.nodes
            keys = ring.keys_of(owner, 41)
            free = keys.pop()
            slow = stack.enter_context(ring.client(owner))
            slow.send("EVAL", ENDLESS, len(keys), *keys)
            await_long_ones(ring, owner, 1)
            clients = [stack.enter_context(ring.client(near)) for _ in keys]
            for client, key in zip(clients, keys):
                client.send("INCR", key)
                # Those that arrive together would share one thread.
                time.sleep(0.01)
            await_long_ones(ring, owner, 3)
            with ring.client(near) as other:
                self.assertEqual(other.must("INCR", free), 1)
            kill_scripts(ring, owner)
            self.assertIn(b"killed", slow.read_reply())
            self.assertEqual([client.read_reply() for client in clients], [1] * len(keys))

    def test_a_node_answers_between_scripts_that_are_each_just_long(self):
        with Ring(racks=1, nodes=2, options=OPTIONS) as ring:
            near, owner = ring.nodes
            keys = ring.keys_of(owner, 300)
            with ring.client(near) as slow, ring.client(owner) as own:
                slow.send_raw(b"".join(encode(("EVAL", SLOW, 1, key, 7)) for key in keys))
                counts = [0]
                while counts[-1] < len(keys):
                    counts.append(own.must("EXISTS", *keys))
                steps = [later - earlier for earlier, later in zip(counts, counts[1:])]
                self.assertLess(max(steps), len(keys) / 3)
                self.assertEqual(slow.read_all(len(keys)), [2] * len(keys))


def await_rest(ring, node):
    def judge():
        found = ring.ring_info(node)
        return found["ring_long_commands"] == found["ring_requests_await_disk"] == "0"

    ring.await_true("no command is under way", judge)


if __name__ == "__main__":
    local_ring.main()
