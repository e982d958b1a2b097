#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Transactions, scripts and commands whose keys have several owners, on three racks of two nodes:
their replies, their isolation, and what is left when a process is killed in the middle of one."""

import concurrent.futures
import random
import select
import signal
import threading
import unittest

import local_ring
from held_link import HeldLink
from local_ring import Ring
from resp_client import Closed, blocked_clients
from tally import ALLOWANCE, heavy, until

ACCOUNTS = ["account%d" % i for i in range(8)]
TRANSFER = """
local from, to = redis.call('GET', KEYS[1]), redis.call('GET', KEYS[2])
redis.call('SET', KEYS[1], from - ARGV[1])
redis.call('SET', KEYS[2], to + ARGV[1])"""
# It comes to its second account only after it has written.
UNDECLARED_TRANSFER = """
redis.call('DECRBY', KEYS[1], ARGV[1])
redis.call('INCRBY', 'account' .. ARGV[2], ARGV[1])"""
SCANNED_SUM = """
local cursor, sum = '0', 0
repeat
  local page = redis.call('SCAN', cursor, 'MATCH', 'account*', 'COUNT', 100000)
  cursor = page[1]
  for _, name in ipairs(page[2]) do sum = sum + redis.call('GET', name) end
until cursor == '0'
return sum"""
# The head of the order to commit: docs/internals/peer-protocol.md, Locks.
COMMIT = b"\x02\x2b\0\0\0\x02"


def ring_at(level, seconds=5 * ALLOWANCE, nodes=2, **more):
    flags = ["--ring-%s-consistency=%s" % (side, level) for side in ("read", "write")]
    return Ring(nodes=nodes, options=flags + ["--ring-timeout=%ds" % seconds], **more)


def await_first_rack(ring):
    def judge():
        return all(ring.ring_info(node)["ring_primary"] == "all" for node in ring.nodes[:2])

    ring.await_true("the first rack has the primaries", judge)


def two_keys(ring):
    """One of each node of the first rack."""
    return [ring.keys_of(node, 1)[0] for node in ring.nodes[:2]]


def transaction(client, *commands):
    return client.pipeline([("MULTI",), *commands, ("EXEC",)])[-1]


def total(ring, name):
    return sum(ring.figure(node, name) for node in ring.nodes if node.process.poll() is None)


class Bank:
    """At every node, one client moves money in all ways, and reads all accounts in between."""

    def __init__(self, ring, nodes):
        self.ring = ring
        self.is_over = threading.Event()
        self.rounds = dict.fromkeys(nodes, 0)
        ring.call(nodes[0], "MSET", *[word for name in ACCOUNTS for word in (name, 100)])
        self.pool = concurrent.futures.ThreadPoolExecutor(len(nodes))
        self.clients = [self.pool.submit(self.work, node) for node in nodes]

    def work(self, node):
        draw = random.Random(node.port)
        moves = [self.by_watch, self.by_multi, self.by_script, self.by_undeclared_key]
        sums = [self.sum_by_mget, self.sum_by_multi, self.sum_by_mget, self.sum_by_scan]
        with self.ring.client(node) as client:
            while not self.is_over.is_set():
                draw.choice(moves)(client, *draw.sample(ACCOUNTS, 2), draw.randint(1, 50))
                read = draw.choice(sums)
                found = read(client)
                assert found == 100 * len(ACCOUNTS), "%s is %r" % (read.__name__, found)
                self.rounds[node] += 1

    def by_watch(self, client, source, target, amount):
        client.must("WATCH", source, target)
        has, gets = int(client.must("GET", source)), int(client.must("GET", target))
        reply = transaction(client, ("SET", source, has - amount), ("SET", target, gets + amount))
        assert reply in (None, [b"OK", b"OK"]), reply

    def by_multi(self, client, source, target, amount):
        reply = transaction(client, ("DECRBY", source, amount), ("INCRBY", target, amount))
        assert isinstance(reply, list), reply

    def by_script(self, client, source, target, amount):
        client.must("EVAL", TRANSFER, 2, source, target, amount)

    def by_undeclared_key(self, client, source, target, amount):
        client.must("EVAL", UNDECLARED_TRANSFER, 1, source, amount, ACCOUNTS.index(target))

    def sum_by_mget(self, client):
        return sum(map(int, client.must("MGET", *ACCOUNTS)))

    def sum_by_multi(self, client):
        return sum(map(int, transaction(client, *[("GET", name) for name in ACCOUNTS])))

    def sum_by_scan(self, client):
        return client.must("EVAL_RO", SCANNED_SUM, 0)

    def go_on(self, rounds):
        goals = {node: count + rounds for node, count in self.rounds.items()}

        def judge():
            for client in self.clients:
                assert not client.done(), repr(client.exception())
            return all(self.rounds[node] >= goal for node, goal in goals.items())

        until(judge, "more transfers")

    def __enter__(self):
        return self

    def __exit__(self, kind, *_):
        self.is_over.set()
        self.pool.shutdown()
        for client in self.clients if kind is None else []:
            client.result()


class Transfers(unittest.TestCase):
    def check_sum(self, level, nodes):
        with ring_at(level, nodes=nodes) as ring:
            if level == "dc_primary":
                await_first_rack(ring)
            # On racks of one node, the first such script makes the nodes lock.
            for node in ring.nodes:
                ring.call(node, "EVAL_RO", SCANNED_SUM, 0)
            with Bank(ring, ring.nodes) as bank:
                bank.go_on(40)
            # One leader of all keys takes locks only for scans, which hold up the transfers.
            waits = "ring_lock_waits" if nodes > 1 else "ring_lock_commands_held_up"
            self.assertGreater(total(ring, waits), 0)
            self.assertEqual(total(ring, "ring_cross_owner_unknown"), 0)
            until(lambda: total(ring, "ring_lock_holders") == 0, "all locks are released")
            ring.assert_equal(ACCOUNTS)

    def test_the_sum_never_differs_at_dc_primary(self):
        self.check_sum("dc_primary", 2)

    def test_the_sum_never_differs_at_dc_quorum(self):
        self.check_sum("dc_quorum", 2)

    def test_the_sum_never_differs_at_dc_quorum_on_racks_of_one(self):
        self.check_sum("dc_quorum", 1)

    @heavy
    def test_the_sum_never_differs_while_the_primaries_restart(self):
        with ring_at("dc_primary") as ring, Bank(ring, ring.nodes[2:]) as bank:
            for node in ring.nodes[:2]:
                bank.go_on(10)
                node.process.send_signal(signal.SIGTERM)
                node.process.wait()
                bank.go_on(10)
                ring.start(node)
                ring.await_normal(ring.nodes)
                await_first_rack(ring)
            bank.go_on(10)


class Commands(unittest.TestCase):
    """tests/differential compares the replies of all commands with those of Redis."""

    @classmethod
    def setUpClass(cls):
        cls.ring = cls.enterClassContext(ring_at("dc_primary"))
        await_first_rack(cls.ring)
        cls.a, cls.b = two_keys(cls.ring)
        cls.entry = cls.ring.nodes[3]

    def setUp(self):
        self.client = self.enterContext(self.ring.client(self.entry))
        self.other = self.enterContext(self.ring.client(self.ring.nodes[4]))
        self.client.must("DEL", self.a, self.b)

    def round_trips(self, act):
        before = self.ring.figure(self.entry, "ring_cross_owner_round_trips")
        act()
        return self.ring.figure(self.entry, "ring_cross_owner_round_trips") - before

    def test_round_trips(self):
        client, a, b = self.client, self.a, self.b
        self.assertEqual(self.round_trips(lambda: transaction(client, ("INCR", a), ("INCR", b))), 2)
        self.assertEqual(self.round_trips(lambda: client.must("MGET", a, b)), 1)
        self.assertEqual(self.round_trips(lambda: transaction(client, ("INCR", a), ("GET", a))), 0)
        plain = "local key = KEYS[1] return redis.call('INCR', key)"
        self.assertEqual(self.round_trips(lambda: client.must("EVAL", plain, 1, a)), 0)
        # Only its first run has to show that it keeps to the hash tag.
        tagged = ("EVAL", "return redis.call('INCR', KEYS[1] .. ':n')", 1, "{tag}")
        self.assertGreater(self.round_trips(lambda: client.must(*tagged)), 1)
        self.assertEqual(self.round_trips(lambda: self.assertEqual(client.must(*tagged), 2)), 1)

    def test_a_helper_function_may_be_given_an_undeclared_key(self):
        script = """local function count(name) return redis.call('INCR', name) end
            count(KEYS[1]) if ARGV[1] then return count(ARGV[1]) end"""
        self.client.must("EVAL", script, 1, self.a)
        self.assertEqual(self.client.call("EVAL", script, 1, self.a, self.b), 1)
        script = """local function drop(keys) return redis.call('DEL', unpack(keys)) end
            return drop(ARGV)"""
        self.assertEqual(self.client.call("EVAL", script, 1, self.a, self.b), 1)

    def test_pcall_reaches_another_owner_after_a_run_that_did_not(self):
        tagged = "{%s}n" % self.a
        script = ("EVAL", "return type(redis.pcall('INCR', ARGV[1]))", 1, tagged)
        for key in tagged, self.b:
            self.assertEqual(self.client.must(*script, key), b"number")

    def test_watch(self):
        # The primary of a key watches it itself.
        for node in self.entry, self.ring.nodes[0]:
            with self.ring.client(node) as client:
                for changes in True, False:
                    client.must("WATCH", self.a)
                    if changes:
                        self.other.must("SET", self.a, "theirs")
                    reply = transaction(client, ("SET", self.a, 1), ("SET", self.b, 1))
                    self.assertEqual(reply, None if changes else [b"OK", b"OK"])
                    self.assertEqual(client.must("DEL", self.b), 0 if changes else 1)

    def test_blocking_commands_wait_for_any_owner(self):
        def waits():
            if select.select([self.client.sock], [], [], 0)[0]:
                self.fail((level, command, self.client.read()))
            return total(self.ring, "ring_blocked_here_for_others") > 0

        for level in "dc_one", "dc_primary", "dc_quorum":
            # Another rack may still have an element that was popped before.
            self.ring.await_settled()
            for client in self.client, self.other:
                client.must("CLIENT", "CONSISTENCY", "READ", level)
                client.must("CLIENT", "CONSISTENCY", "WRITE", level)
            for command, pushed, reply in [
                (("BLPOP", self.a, self.b, 0), self.b, [self.b.encode(), b"job"]),
                (("BLMPOP", 0, 2, self.a, self.b, "LEFT"), self.a, [self.a.encode(), [b"job"]]),
                (("BLMOVE", self.a, self.b, "LEFT", "LEFT", 0), self.a, b"job"),
            ]:
                self.client.send(*command)
                until(waits, (level, command))
                self.other.must("RPUSH", pushed, "job")
                self.assertEqual(self.client.read(), reply, level)
            self.assertEqual(self.client.must("LPOP", self.b, 5), [b"job"])
            self.assertIsNone(self.client.must("BRPOPLPUSH", self.a, self.b, 0.01))
            self.assertIn(b"timeout", self.client.call("BLPOP", self.a, self.b, "soon"))

    def test_a_waiting_client_is_served_only_when_the_script_has_ended(self):
        with self.ring.client(self.ring.nodes[0]) as waiter:
            waiter.send("BLPOP", self.a, 0)
            with self.ring.client(self.ring.nodes[0]) as observer:
                until(lambda: blocked_clients(observer) == 1, "it waits")
            script = """redis.call('RPUSH', KEYS[1], 'job') redis.call('SET', KEYS[2], 1)
                return redis.call('LLEN', KEYS[1])"""
            self.assertEqual(self.client.must("EVAL", script, 2, self.a, self.b), 1)
            self.assertEqual(waiter.read(), [self.a.encode(), b"job"])

    def test_functions_select_publish_and_flush(self):
        code = """#!lua name=across
            redis.register_function('across', function(keys, args)
              redis.call('SELECT', 3)
              redis.call('MSET', keys[1], 1, args[1], 2)
              local size = redis.call('DBSIZE')
              redis.call('FLUSHDB')
              return {size, redis.call('DBSIZE'), redis.call('PUBLISH', 'news', 'done')}
            end)"""
        self.client.must("FUNCTION", "LOAD", code)
        self.other.must("SUBSCRIBE", "news")
        self.assertEqual(self.client.must("FCALL", "across", 1, self.a, self.b)[:2], [2, 0])
        self.assertEqual(self.other.read(), [b"message", b"news", b"done"])

    def test_a_script_has_the_rights_of_its_user(self):
        self.client.must("ACL", "SETUSER", "few", "on", "nopass", "+@all", "~" + self.a)
        self.client.must("AUTH", "few", "")
        reply = self.client.call("EVAL", "return redis.call('SET', ARGV[1], 1)", 0, self.b)
        self.assertIn(b"ACL failure in script", reply)
        self.assertEqual(self.other.must("EXISTS", self.b), 0)

    def test_nothing_runs_if_one_owner_is_full(self):
        full = self.ring.nodes[1]
        self.ring.call(full, "CONFIG", "SET", "maxmemory", 1)
        self.addCleanup(self.ring.call, full, "CONFIG", "SET", "maxmemory", 0)
        self.assertIn(b"OOM", transaction(self.client, ("SET", self.a, 1), ("SET", self.b, 1)))
        self.assertTrue(self.client.call("MSET", self.a, 1, self.b, 1).startswith(b"OOM"))
        self.assertEqual(self.client.must("MGET", self.a, self.b), [None, None])
        self.assertEqual(self.client.must("DEL", self.a, self.b), 0)

    def test_the_setting_brings_the_refusal_back(self):
        self.client.must("CONFIG", "SET", "ring.refuse_cross_slot", "yes")
        self.addCleanup(self.client.must, "CONFIG", "SET", "ring.refuse_cross_slot", "no")
        self.assertTrue(self.client.call("RENAME", self.a, self.b).startswith(b"CROSSSLOT"))
        self.assertTrue(
            transaction(self.client, ("GET", self.a), ("GET", self.b)).startswith(b"CROSSSLOT")
        )

    def test_the_log_suggests_a_key_group_once(self):
        keys = ["shop:eu:%d" % i for i in range(20)]
        script = "return redis.call('EXISTS', unpack(KEYS))"
        self.client.pipeline([("EVAL", script, len(keys), *keys)] * 110)
        lines = [line for line in self.ring.log(self.entry).splitlines() if "key_groups" in line]
        self.assertEqual(["shop:*:" in line for line in lines], [True])


class Kills(unittest.TestCase):
    """The link from the coordinator to an owner stands still before a certain request."""

    @classmethod
    def setUpClass(cls):
        def route(dialer, node):
            is_held = (dialer.rack, dialer.token, node.rack) == ("rack2", 0, "rack0")
            return HeldLink(node.peer) if is_held else None

        cls.ring = cls.enterClassContext(ring_at("dc_primary", 2 * ALLOWANCE, route=route))
        cls.coordinator, cls.owners = cls.ring.nodes[4], cls.ring.nodes[:2]
        cls.a, cls.b = two_keys(cls.ring)

    def kill_before(self, bytes_, owners, victim, commands, has_happened=lambda: True):
        """Returns the last reply, if there is one, and what is in the two lists afterwards."""
        ring, a, b = self.ring, self.a, self.b
        await_first_rack(ring)
        links = [ring.links[self.coordinator, owner] for owner in owners]
        with ring.client(self.coordinator) as client, ring.client(ring.nodes[2]) as other:
            other.must("DEL", a, b)
            other.must("RPUSH", a, "job")
            ring.await_settled()
            for link in links:
                link.trap = bytes_
            for command in commands:
                client.send(*command)
            until(lambda: all(link.has_trapped() for link in links), "the request is held")
            until(has_happened, "the other owner has gone on")
            ring.kill(victim)
            for link in links:
                link.trap = None
                link.sever()
            try:
                reply = client.read_all(len(commands))[-1]
            except (Closed, OSError):
                reply = None
            until(lambda: total(ring, "ring_lock_holders") == 0, "the locks have ended")
            lists = [other.must("LRANGE", key, 0, -1) for key in (a, b)]
        ring.start(victim)
        ring.await_normal(ring.nodes)
        return reply, lists

    def multi(self):
        return [("MULTI",), ("LPOP", self.a), ("RPUSH", self.b, "job"), ("EXEC",)]

    def has_popped(self):
        return self.ring.call(self.owners[0], "LLEN", self.a) == 0

    def test_the_coordinator_of_a_multi_before_a_lock(self):
        result = self.kill_before(b"RPUSH", self.owners[1:], self.coordinator, self.multi())
        self.assertEqual(result, (None, [[b"job"], []]))

    def test_the_coordinator_of_a_multi_before_its_commits(self):
        result = self.kill_before(COMMIT, self.owners, self.coordinator, self.multi())
        self.assertEqual(result, (None, [[b"job"], []]))

    def test_the_coordinator_of_a_multi_between_its_commits(self):
        held = self.owners[1:]
        result = self.kill_before(COMMIT, held, self.coordinator, self.multi(), self.has_popped)
        self.assertEqual(result, (None, [[], [b"job"]]))
        self.assertGreater(self.ring.figure(held[0], "ring_cross_owner_resolved"), 0)

    def test_an_owner_of_a_multi_before_its_lock(self):
        result = self.kill_before(b"RPUSH", self.owners[1:], self.owners[1], self.multi())
        self.assertEqual(result, ([b"job", 1], [[], [b"job"]]))

    def test_an_owner_of_a_multi_before_its_commit(self):
        reply, _ = self.kill_before(COMMIT, self.owners[1:], self.owners[1], self.multi())
        self.assertTrue(reply.startswith(b"UNKNOWN"), reply)

    def test_a_moved_element_is_never_lost(self):
        source, target = self.owners
        move = [("LMOVE", self.a, self.b, "LEFT", "RIGHT")]
        for step, owner, victim, error, lists in [
            (b"LINDEX", source, source, b"TRYAGAIN", [[b"job"], []]),
            (b"RPUSH", target, self.coordinator, None, [[b"job"], []]),
            (b"RPUSH", target, target, b"UNKNOWN", [[b"job"], []]),
            (b"LPOP", source, self.coordinator, None, [[b"job"], [b"job"]]),
            (b"LPOP", source, source, b"UNKNOWN", [[b"job"], [b"job"]]),
        ]:
            reply, found = self.kill_before(step, [owner], victim, move)
            self.assertEqual((reply and reply.split()[0], found), (error, lists), step)

    def test_a_script_between_its_writes(self):
        text = "redis.call('RPUSH', KEYS[2], redis.call('LPOP', KEYS[1]))"
        script = [("EVAL", text, 2, self.a, self.b)]
        target = self.owners[1]
        self.assertEqual(self.kill_before(b"RPUSH", [target], self.coordinator, script)[0], None)
        reply, _ = self.kill_before(b"RPUSH", [target], target, script)
        self.assertTrue(reply.startswith(b"UNKNOWN"), reply)


if __name__ == "__main__":
    local_ring.main()
