#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Scripts on a ring of real processes: they run at the owner of their keys, as any command does.

What they write reaches the other racks, and a script that never ends does not stop a node.
"""

import time
import unittest

import local_ring
from local_ring import Ring
from resp_client import Error, encode, info

ADD = "return redis.call('INCRBY', KEYS[1], ARGV[1])"
RELEASE = """
if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end
return 0"""
LIBRARY = """#!lua name=steps
redis.register_function('step', function(keys) return redis.call('INCRBY', keys[1], %d) end)
redis.register_function{function_name = 'may_get', flags = {'no-writes'},
                        callback = function(keys) return redis.acl_check_cmd('GET', keys[1]) end}"""
KEYS = ["s%d" % i for i in range(20)]  # Of all nodes of a rack.


class ScriptsTest(unittest.TestCase):
    def test_they_run_at_the_owner(self):
        with Ring(racks=2, nodes=2) as ring:
            a, b = ring.client(ring.nodes[0]), ring.client(ring.nodes[1])
            with a, b:
                sums = a.pipeline([("EVAL", ADD, 1, key, 5) for key in KEYS])
                self.assertEqual(sums, [5] * len(KEYS))
                # The owners of some have never seen this one.
                name = b.must("SCRIPT", "LOAD", ADD + " -- by name")
                sums = b.pipeline([("EVALSHA", name, 1, key, 2) for key in KEYS])
                self.assertEqual(sums, [7] * len(KEYS))
                for key in KEYS:
                    b.must("MULTI")
                    b.must("EVALSHA", name, 1, key, 1)
                    b.must("EVAL_RO", "return redis.call('GET', KEYS[1])", 1, key)
                    self.assertEqual(b.must("EXEC"), [8, b"8"])
                self.assertEqual(a.must("EVAL", "return 'anywhere'", 0), b"anywhere")
                # Another node may have it.
                a.must("CONFIG", "SET", "ring.refuse_cross_slot", "yes")
                refused = a.call("EVAL", "return redis.call('GET', 'not given')", 1, KEYS[0])
                self.assertIn(b"non declared key", refused)
                refused = [a.call("EVAL", ADD, 2, key, "other", 1) for key in KEYS]
                errors = [each for each in refused if each != 9]
                self.assertTrue(errors, "two keys that one node does not own")
                self.assertTrue(all(each.startswith(b"CROSSSLOT") for each in errors), errors)
                self.check_functions(a, b, ring.keys_of(ring.nodes[1], 1)[0])
                ring.assert_equal(KEYS)

    def test_those_without_writes_use_the_read_level(self):
        read = "return redis.call('GET', KEYS[1])"
        with Ring(racks=2, nodes=2) as ring, ring.client(ring.nodes[0]) as client:
            client.must("FUNCTION", "LOAD", LIBRARY % 1)
            client.pipeline([("SET", key, 1) for key in KEYS])
            client.must("RING", "CONSISTENCY", "WRITE", "DC_QUORUM")
            for node in ring.nodes[2:]:
                ring.kill(node)
            for node in ring.nodes[:2]:
                ring.await_nodes_up(node, 2)
            name = client.must("SCRIPT", "LOAD", "#!lua flags=no-writes\n" + read)
            client.must(*"ACL SETUSER ann on nopass ~* +evalsha +fcall +eval +get".split())
            client.must("AUTH", "ann", "any")
            for key in KEYS:
                self.assertEqual(client.call("EVALSHA", name, 1, key), b"1")
                self.assertEqual(client.call("FCALL", "may_get", 1, key), 1)
            self.assertIsInstance(client.call("EVAL", read, 1, KEYS[0]), Error)

    def check_functions(self, a, b, far):
        """The library of the client's node counts, whichever the owner has."""

        def replies(client, command, function):
            return set(client.pipeline([(command, function, 1, key) for key in KEYS]))

        a.must("DEL", *KEYS)
        a.must("FUNCTION", "LOAD", LIBRARY % 1)
        self.assertEqual(replies(a, "FCALL", "step"), {1})
        for function in ("step", "step\n" + LIBRARY % 5):
            self.assertEqual(replies(b, "FCALL", function), {b"ERR Function not found"})
        b.must("FUNCTION", "LOAD", LIBRARY % 10)
        a.must("FUNCTION", "LOAD", "REPLACE", LIBRARY % 2)
        self.assertEqual(replies(b, "FCALL", "step"), {11})
        for key in KEYS:
            self.assertEqual(a.pipeline([["MULTI"], ["FCALL", "step", 1, key], ["EXEC"]])[2], [13])
        a.must("CLIENT", "CONSISTENCY", "WRITE", "DC_QUORUM")
        self.assertEqual(replies(a, "FCALL", "step"), {15})
        for family in ("FUNCTION", "SCRIPT"):
            flush = [["MULTI"], ["DEL", far], [family, "FLUSH"], ["EXEC"]]
            self.assertIn(b"is for this node", a.pipeline(flush)[3])
        self.assertEqual(replies(b, "FCALL_RO", "may_get"), {1})
        b.must("ACL", "SETUSER", "bob", "on", "nopass", "~*", "+fcall_ro")
        b.must("AUTH", "bob", "")
        self.assertEqual(replies(b, "FCALL_RO", "may_get"), {None})

    def test_a_node_with_all_keys_lets_them_use_any(self):
        write = "return redis.call('SET', ARGV[1], ARGV[2])"
        read = "return redis.call('GET', ARGV[1])"
        with Ring() as ring:
            with ring.client(ring.nodes[0]) as client:
                for key in KEYS:
                    self.assertEqual(client.must("EVAL", write, 0, key, "v"), b"OK")
                    self.assertEqual(client.must("EVAL", read, 1, "other", key), b"v")
                client.must("MULTI")
                client.must("EVAL", write, 1, "other", KEYS[0], "w")
                self.assertEqual(client.must("EXEC"), [b"OK"])
                ring.assert_equal(KEYS)
                # Other nodes would have to know of it.
                client.must("CONFIG", "SET", "ring.refuse_cross_slot", "yes")
                for what in ("READ", "WRITE"):
                    client.must("CLIENT", "CONSISTENCY", what, "DC_QUORUM")
                    for text in (write, read):
                        refused = client.call("EVAL", text, 0, KEYS[0], "x")
                        self.assertIn(b"non declared key", refused)
                        refused = client.call("EVAL", text, 1, "other", KEYS[0], "x")
                        self.assertIn(b"non declared key", refused)
                    client.must("CLIENT", "CONSISTENCY", what, "DEFAULT")
                client.must("EVAL", "return redis.call('FLUSHALL')", 0)
                self.assertEqual(client.must("DBSIZE"), 0)
                ring.assert_equal(KEYS)

    def test_locks_at_a_quorum(self):
        with Ring() as ring:
            a, b = ring.client(ring.nodes[0]), ring.client(ring.nodes[1])
            with a, b:
                for client in (a, b):
                    client.must("CLIENT", "CONSISTENCY", "WRITE", "DC_QUORUM")
                for key in KEYS:
                    self.assertEqual(a.must("SET", key, "a", "NX", "PX", 60000), b"OK")
                    self.assertIsNone(b.must("SET", key, "b", "NX", "PX", 60000))
                    self.assertEqual(b.must("EVAL", RELEASE, 1, key, "b"), 0)
                    self.assertEqual(b.must("EVAL", RELEASE, 1, key, "a"), 1)
                    self.assertEqual(b.must("SET", key, "b", "NX", "PX", 60000), b"OK")
                ring.assert_equal(KEYS)

    def test_they_reach_undeclared_keys_through_a_node_that_is_drained(self):
        move = "redis.call('DECR', KEYS[1]) return redis.call('INCR', ARGV[1])"
        with Ring() as ring, ring.client(ring.nodes[0]) as client:
            client.must("RING", "DRAIN")
            state = lambda: ring.ring_info(ring.nodes[0])["ring_state"]
            ring.await_true("it leaves", lambda: state() == "LEAVING")
            self.assertEqual(client.call("EVAL", move, 1, "from", "to"), 1)
            script = ("EVAL", move, 1, "from", "to")
            for i in range(20):
                self.assertEqual(client.pipeline([("SET", "to", i), script]), [b"OK", i + 1])
            client.must("RPUSH", "names", "to")
            sort = [("MULTI",), ("SORT", "names", "BY", "*", "GET", "*"), ("EXEC",)]
            self.assertEqual(client.pipeline(sort)[-1], [[b"20"]])

    def test_those_without_keys_reach_all_in_every_state_of_the_node(self):
        add, get = "return redis.call('INCR', ARGV[1])", "return redis.call('GET', ARGV[1])"
        with Ring() as ring, ring.client(ring.nodes[0]) as client:
            for state in ("standby", "writes_only"):
                ring.set_state(ring.nodes[0], state)
                calls = [("SET", state, 1), ("EVAL", add, 0, state), ("EVAL", add, 1, "k", state)]
                calls += [("MULTI",), ("EVAL", add, 0, state), ("EXEC",)]
                self.assertEqual(client.pipeline(calls), [b"OK", 2, 3, b"OK", b"QUEUED", [4]])
                ring.assert_equal([state])
                self.assertEqual(client.call("EVAL_RO", get, 0, state), b"4")

    def test_those_without_keys_are_told_to_try_again_while_no_node_serves(self):
        get = "return redis.call('GET', 'k')"
        with Ring() as ring, ring.client(ring.nodes[0]) as client:
            for node in ring.nodes:
                ring.set_state(node, "standby")
            ring.await_true("seen", lambda: client.must("RING", "STATUS").count(b"STANDBY") == 3)
            calls = [("EVAL", get, 0), ("MULTI",), ("EVAL", get, 0), ("EXEC",)]
            for reply in client.pipeline(calls)[::3]:
                self.assertRegex(reply, b"^CLUSTERDOWN")

    def test_a_call_with_too_few_keys_leaves_the_script_to_the_next(self):
        with Ring(racks=1, nodes=2) as ring, ring.client(ring.nodes[0]) as client:
            far, name = ring.keys_of(ring.nodes[1], 1)[0], client.must("SCRIPT", "LOAD", "return 7")
            calls = [("EVALSHA", name, 2, far), ("EVALSHA", name, 1, far)]
            self.assertEqual(client.pipeline([("MULTI",), *calls, ("EXEC",)])[-1][1], 7)

    def test_a_node_that_ends_passes_on_what_a_running_one_writes(self):
        slow = """redis.call('SET', KEYS[1], 'begun')
                  local stop = redis.call('TIME')[1] + 2
                  while tonumber(redis.call('TIME')[1]) < stop do end
                  return redis.call('SET', KEYS[1], 'done')"""
        with Ring(racks=2) as ring, ring.client(ring.nodes[0]) as client:
            client.send("EVAL", slow, 1, "k")
            time.sleep(0.3)
            ring.nodes[0].process.terminate()
            self.assertEqual(client.read_reply(), b"OK")
            ring.nodes[0].process.wait()
            with ring.client(ring.nodes[1]) as other:
                self.assertEqual(other.must("GET", "k"), b"done")

    def test_a_node_that_ends_finishes_a_group_that_it_has_begun(self):
        slow = """local function ms() local t = redis.call('TIME') return t[1]*1e3 + t[2]/1e3 end
                  local stop = ms() + 50
                  while ms() < stop do end
                  return redis.call('INCR', KEYS[1])"""
        with Ring(racks=2, nodes=2) as ring, ring.client(ring.nodes[0]) as client:
            key = next(key for key in KEYS if ring.nodes[1] in ring.holders(key))
            client.send_raw(encode(("INCR", key)) + encode(("EVAL", slow, 1, key)) * 15)
            time.sleep(0.1)
            ring.nodes[1].process.terminate()
            self.assertEqual(client.read_all(16), list(range(1, 17)))

    def test_their_limit_follows_the_timeout(self):
        with Ring(racks=2, options=["--ring-timeout=60s"]) as ring:
            with ring.client(ring.nodes[0]) as client:
                client.must("CONFIG", "SET", "ring-timeout", "300ms")
                began = time.monotonic()
                self.assertIn(b"ring.timeout", client.call("EVAL", "while true do end", 0))
                self.assertLess(time.monotonic() - began, 30)

    def test_their_errors_are_counted_under_short_and_plain_names(self):
        with Ring(racks=2) as ring, ring.client(ring.nodes[0]) as client:
            for word in (b"A" * 100000, b"B:\xff"):
                client.call("EVAL", "return redis.error_reply(ARGV[1])", 0, word + b" text")
            names = set(info(client, "errorstats"))
            self.assertEqual(names, {"errorstat_ERR", "errorstat_B__"})

    def test_endless_ones_end(self):
        with Ring(racks=2, nodes=2) as ring:
            with ring.client(ring.nodes[0]) as client:
                for key in KEYS[:4]:
                    reply = client.call("EVAL", "while true do end", 1, key)
                    self.assertIsInstance(reply, Error)
                for key in KEYS:
                    ring.await_true(
                        "its slot is free",
                        lambda key=key: client.call("SET", key, "after") == b"OK",
                    )
                ring.assert_equal(KEYS)


if __name__ == "__main__":
    local_ring.main()
