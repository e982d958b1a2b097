#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""With default settings, whatever runs as one in Redis is applied whole or not at all, on three
racks of two nodes, whichever node is killed.

    tests/run ring_atomic Kills.test_two_hundred_kills
"""

import collections
import concurrent.futures
import contextlib
import itertools
import random
import threading
import time
import unittest

import local_ring
from judged_ring import JudgedRing
from resp_client import Closed, Error, encode, info
from ring_leaders import led_ring
from tally import ALLOWANCE, PATIENCE, heavy, until

ACCOUNTS = ["account%d" % i for i in range(8)]
LISTS = ["list%d" % i for i in range(4)]
ITEMS = [b"%d" % i for i in range(40)]
TRANSFER = """
redis.call('DECRBY', KEYS[1], ARGV[2]) redis.call('SADD', KEYS[3], ARGV[1])
redis.call('INCRBY', KEYS[2], ARGV[2]) redis.call('SADD', KEYS[4], ARGV[1])"""
# It comes to its second account only after it has written.
UNDECLARED_TRANSFER = """
redis.call('DECRBY', KEYS[1], ARGV[2]) redis.call('SADD', '{' .. KEYS[1] .. '}ids', ARGV[1])
redis.call('INCRBY', ARGV[3], ARGV[2]) redis.call('SADD', '{' .. ARGV[3] .. '}ids', ARGV[1])"""
SPIN = """local function now() local t = redis.call('TIME') return t[1] + t[2] / 1e6 end
local function spin(seconds) local began = now() while now() - began < seconds do end end
"""


def ids_of(account):
    return "{%s}ids" % account


def transaction(client, *commands):
    return client.pipeline([("MULTI",), *commands, ("EXEC",)])[-1]


def total(ring, name):
    return sum(ring.figure(node, name) for node in ring.nodes if node.process.poll() is None)


class Bank:
    """A client at each node moves money and items in all ways, and looks for halves of both."""

    def __init__(self, ring):
        self.ring = ring
        self.is_over = threading.Event()
        self.numbers = itertools.count()
        self.transfers = {}  # By number: source, target, amount, and the reply's first word.
        self.rounds = collections.Counter()
        self.longest_wait = 0
        ring.call(ring.nodes[0], "MSET", *[word for name in ACCOUNTS for word in (name, 0)])
        ring.call(ring.nodes[0], "RPUSH", LISTS[0], *ITEMS)
        self.pool = concurrent.futures.ThreadPoolExecutor(len(ring.nodes))
        self.clients = [self.pool.submit(self.work, node) for node in ring.nodes]

    def work(self, node):
        dice = random.Random(node.port)
        while not self.is_over.is_set():
            with contextlib.suppress(OSError, Closed), self.ring.client(node) as client:
                while not self.is_over.is_set():
                    began = time.monotonic()
                    act = dice.choice([self.transfer] * 3 + [self.move, self.look])
                    is_done = act(client, dice)
                    self.longest_wait = max(self.longest_wait, time.monotonic() - began)
                    self.rounds[node] += is_done
                    time.sleep(0.005 if is_done else 0.05)
            time.sleep(0.05)

    def transfer(self, client, dice):
        number, amount = next(self.numbers), dice.randint(1, 50)
        source, target = dice.sample(ACCOUNTS, 2)
        marks = [("SADD", ids_of(source), number), ("SADD", ids_of(target), number)]
        self.transfers[number] = [source, target, amount, b"UNKNOWN"]
        way = dice.choice(["multi", "watch", "script", "undeclared"])
        if way == "multi":
            changes = ("DECRBY", source, amount), ("INCRBY", target, amount)
            reply = transaction(client, *changes, *marks)
        elif way == "watch":
            reply = self.by_watch(client, source, target, amount, marks)
        elif way == "script":
            keys = source, target, ids_of(source), ids_of(target)
            reply = client.call("EVAL", TRANSFER, 4, *keys, number, amount) or []
        else:
            words = "EVAL", UNDECLARED_TRANSFER, 1, source, number, amount, target
            reply = client.call(*words) or []
        outcome = b"done" if isinstance(reply, list) else (reply or b"changed").split()[0]
        self.transfers[number][3] = outcome
        return outcome == b"done"

    def by_watch(self, client, source, target, amount, marks):
        read = client.pipeline([("WATCH", source, target), ("GET", source), ("GET", target)])
        if any(isinstance(reply, Error) for reply in read):
            client.must("UNWATCH")
            return None
        sets = ("SET", source, int(read[1]) - amount), ("SET", target, int(read[2]) + amount)
        return transaction(client, *sets, *marks)

    def move(self, client, dice):
        source, target = dice.sample(LISTS, 2)
        blocks = ["BLMOVE", source, target, "LEFT", "RIGHT", 0.01]
        words = dice.choice([blocks, ["RPOPLPUSH", source, target]])
        return not isinstance(client.call(*words), Error)

    def look(self, client, _):
        balances = client.call("MGET", *ACCOUNTS)
        lengths = transaction(client, *[("LLEN", name) for name in LISTS])
        if isinstance(balances, list):
            assert sum(map(int, balances)) == 0, balances
        if isinstance(lengths, list):
            assert sum(lengths) == len(ITEMS), lengths
        return isinstance(balances, list)

    def go_on(self, nodes, rounds=3):
        goals = {node: self.rounds[node] + rounds for node in nodes}

        def judge():
            for client in self.clients:
                assert not client.done(), repr(client.exception())
            return all(self.rounds[node] >= goal for node, goal in goals.items())

        until(judge, "more transfers")

    def close(self):
        self.is_over.set()
        self.pool.shutdown()


def check_books(test, ring, bank):
    for name in "ring_lock_holders", "ring_open_transactions":
        until(lambda name=name: total(ring, name) == 0, "no " + name)
    with ring.client(ring.nodes[0]) as client:
        ids = {name: set(map(int, client.must("SMEMBERS", ids_of(name)))) for name in ACCOUNTS}
        balances = dict.fromkeys(ACCOUNTS, 0)
        for number, (source, target, amount, outcome) in bank.transfers.items():
            is_applied = number in ids[source]
            test.assertEqual(number in ids[target], is_applied, (number, outcome))
            if outcome != b"UNKNOWN":
                test.assertEqual(is_applied, outcome == b"done", (number, outcome))
            balances[source] -= amount * is_applied
            balances[target] += amount * is_applied
        found = map(int, client.must("MGET", *ACCOUNTS))
        test.assertEqual(list(found), list(balances.values()))
        items = [item for name in LISTS for item in client.must("LRANGE", name, 0, -1)]
        test.assertEqual(sorted(items), sorted(ITEMS))
    ring.assert_equal(ACCOUNTS + LISTS + list(map(ids_of, ACCOUNTS)))


class Kills(unittest.TestCase):
    def suffer(self, kills, mode):
        dice = random.Random(kills)
        with JudgedRing(nodes=2, mode=mode) as ring:
            ring.await_ready()
            with contextlib.closing(Bank(ring)) as bank:
                for kill in range(kills):
                    bank.go_on(ring.nodes)
                    victims = [dice.choice([ring.leader(dice.choice(ACCOUNTS)), *ring.nodes[2:3]])]
                    if mode == "durable" and kill % 10 == 1:
                        victims = ring.nodes
                    ring.kill_at_once(victims)
                    bank.go_on(ring.others(victims))
                    for node in victims:
                        ring.start(node)
                    ring.await_ready()
                bank.go_on(ring.nodes)
            for client in bank.clients:
                client.result()
            outcomes = collections.Counter(each[3].decode() for each in bank.transfers.values())
            print("%d kills: %s; longest wait %.2f s" % (kills, dict(outcomes), bank.longest_wait))
            if mode != "durable":
                self.assertLess(bank.longest_wait, 2 * ALLOWANCE)
            check_books(self, ring, bank)

    def test_in_memory(self):
        self.suffer(3, "off")

    def test_durable(self):
        self.suffer(3, "durable")

    @heavy
    def test_two_hundred_kills(self):
        self.suffer(100, "off")
        self.suffer(100, "durable")


class Scripts(unittest.TestCase):
    options = ()
    shape = {"nodes": 2}

    @classmethod
    def setUpClass(cls):
        timeout = "--ring-timeout=%ds" % (4 * ALLOWANCE)
        cls.ring = local_ring.Ring(base=(), options=[timeout, *cls.options], **cls.shape)
        cls.enterClassContext(cls.ring)
        cls.ring.await_true("all are ready", lambda: all(map(cls.ring.is_ready, cls.ring.nodes)))
        cls.a, cls.b = (cls.ring.keys_of(node, 1)[0] for node in cls.ring.nodes[:2])

    def setUp(self):
        self.client = self.enterContext(self.ring.client(self.ring.nodes[-1]))
        self.client.must("DEL", self.a, self.b)

    def test_one_that_has_kept_to_its_tag_goes_on_at_another_owner(self):
        script = """local drawn = math.random(1000000000)
            redis.call('SELECT', 1) local first = redis.call('INCRBY', KEYS[1], drawn)
            redis.call('SET', ARGV[1], drawn) return {drawn, first, redis.call('DEL', KEYS[1])}"""
        tagged = "{%s}n" % self.a
        for other in tagged + "x", tagged + "x", self.b, self.b:
            drawn, first, deleted = self.client.must("EVAL", script, 1, tagged, other)
            self.assertEqual([first, deleted], [drawn, 1])
            found = transaction(self.client, ("SELECT", 1), ("GET", other), ("SELECT", 0))
            self.assertEqual(found[1], b"%d" % drawn)

    def test_so_does_one_inside_multi(self):
        tagged = "{%s}m" % self.a
        text = "redis.call('INCR', KEYS[1]) return redis.call('INCR', ARGV[1])"
        script = "EVAL", text, 1, tagged
        self.client.must(*script, tagged + "x")
        self.assertEqual(transaction(self.client, (*script, self.b)), [1])
        self.assertEqual(self.client.must("GET", tagged), b"2")

    def test_and_one_that_adds_to_its_keys(self):
        script = "redis.call('INCR', KEYS[1]) KEYS[2] = ARGV[1] return redis.call('INCR', KEYS[2])"
        self.assertEqual(self.client.must("EVAL", script, 1, self.a, self.b), 1)

    def test_a_group_reads_nothing_if_one_id_is_wrong(self):
        for key in self.a, self.b:
            self.client.must("XADD", key, "1-1", "f", "v")
            self.client.must("XGROUP", "CREATE", key, "g", 0)
        read = "XREADGROUP", "GROUP", "g", "c", "STREAMS", self.a, self.b, ">", "wrong"
        self.assertRegex(transaction(self.client, read)[0], b"^ERR Invalid stream ID")
        self.assertEqual(self.client.must("XPENDING", self.a, "g")[0], 0)


class ScriptsWithoutLogs(Scripts):
    shape = {"nodes": 2, "racks": 1}


class Undone(unittest.TestCase):
    def test_scripts_in_a_deadlock_both_run_once(self):
        script = SPIN + """redis.call('RPUSH', KEYS[1], ARGV[2]) redis.call('INCR', KEYS[1] .. 'n')
            redis.call('PUBLISH', 'news', ARGV[2]) spin(0.1)
            return redis.call('RPUSH', ARGV[1], ARGV[2])"""
        with JudgedRing(nodes=2) as ring, contextlib.ExitStack() as stack:
            ring.await_ready()
            a, b = ("{%s}" % ring.keys_of(node, 1)[0] for node in ring.nodes[:2])
            one, other, listener = (stack.enter_context(ring.client(n)) for n in ring.nodes[3:])
            one.must("RPUSH", a, *range(1000))
            listener.must("SUBSCRIBE", "news")
            rounds = 0
            # They must both have written before either comes to its second key.
            while total(ring, "ring_cross_owner_restarts") == 0:
                rounds += 1
                self.assertLess(rounds, 50)
                one.send("EVAL", script, 1, a, b, "one")
                other.send("EVAL", script, 1, b, a, "other")
                self.assertEqual([type(one.read_reply()), type(other.read_reply())], [int, int])
            order = one.must("LRANGE", a, 1000, -1)
            self.assertEqual(sorted(order), [b"one"] * rounds + [b"other"] * rounds)
            self.assertEqual(one.must("LRANGE", b, 0, -1), order)
            self.assertEqual(one.must("MGET", a + "n", b + "n"), [b"%d" % rounds] * 2)
            self.assertEqual(sorted(listener.read()[2] for _ in order), sorted(order))
            self.assertEqual(listener.call("PING"), [b"pong", b""])
            ring.assert_equal([a, b, a + "n", b + "n"])

    def test_a_script_whose_node_is_killed_leaves_no_trace(self):
        script = SPIN + """redis.call('APPEND', KEYS[1], 'more') redis.call('DEL', KEYS[2])
            redis.call('SET', KEYS[3], 'new') spin(100)"""
        ring = JudgedRing(nodes=2, mode="durable")
        entry, other = ring.nodes[-1], ring.nodes[-2]
        # A slow machine takes longer than the default to store or to return the large values.
        for node in ring.others([entry]):
            node.command = ["env", "DYNO_RING_TIMEOUT=%ds" % PATIENCE]
        with ring:
            ring.await_ready()
            (a, new), (b,) = ring.keys_of(ring.nodes[0], 2), ring.keys_of(ring.nodes[1], 1)
            large = b"x" * (20 << 20)
            for key in a, b:
                self.assertEqual(ring.call(other, "SET", key, large), b"OK")
            before = ring.figure(entry, "ring_cross_owner_round_trips")
            with ring.client(entry) as client:
                client.send("EVAL", script, 3, a, b, new)
                until(
                    lambda: ring.figure(entry, "ring_cross_owner_round_trips") >= before + 4,
                    "it has written",
                )
                ring.kill(entry)
            until(lambda: ring.call(other, "STRLEN", a) == len(large), "the lock has ended")
            self.assertEqual(ring.call(other, "MGET", a, b, new), [large, large, None])
            ring.start(entry)
            ring.await_ready()
            ring.kill_at_once(ring.nodes)
            for node in ring.nodes:
                ring.start(node)
            ring.await_ready()
            self.assertEqual(ring.call(other, "MGET", a, b, new), [large, large, None])

    def test_a_flush_is_undone_with_its_script_or_commits_with_it(self):
        script = SPIN + """redis.call('FLUSHALL') redis.call('SET', KEYS[1], 'new')
            redis.call('SET', KEYS[2], 'new') spin(tonumber(ARGV[1]))"""
        with JudgedRing(nodes=2, mode="durable") as ring:
            ring.await_ready()
            keys = ring.keys_of(ring.nodes[0], 20) + ring.keys_of(ring.nodes[1], 20)
            entry, other = ring.nodes[-1], ring.nodes[-2]
            ring.call(other, "MSET", *[word for key in keys for word in (key, "old")])
            before = ring.figure(entry, "ring_cross_owner_round_trips")
            with ring.client(entry) as client:
                client.send("EVAL", script, 2, keys[0], keys[-1], 100)
                until(
                    lambda: ring.figure(entry, "ring_cross_owner_round_trips") >= before + 7,
                    "it has flushed and written",
                )
                ring.kill(entry)
            until(lambda: isinstance(ring.call(other, "MGET", *keys), list), "the locks have ended")
            self.assertEqual(ring.call(other, "MGET", *keys), [b"old"] * 40)
            ring.start(entry)
            ring.await_ready()
            for expected in [b"old"] * 40, [b"new"] + [None] * 38 + [b"new"]:
                ring.kill_at_once(ring.nodes)
                for node in ring.nodes:
                    ring.start(node)
                ring.await_ready()
                self.assertEqual(ring.call(other, "MGET", *keys), expected)
                self.assertIsNone(ring.call(entry, "EVAL", script, 2, keys[0], keys[-1], 0))
            self.assertEqual(ring.call(other, "DBSIZE"), 2)

    def test_no_key_expires_in_the_middle_of_a_script(self):
        script = SPIN + """redis.call('INCR', KEYS[2])
            if redis.call('EXISTS', KEYS[1]) == 0 then return redis.call('SET', KEYS[1], 'anew') end
            spin(0.6) return redis.call('INCR', KEYS[1])"""
        with JudgedRing(nodes=2) as ring, ring.client(ring.nodes[3]) as client:
            ring.await_ready()
            a, b = (ring.keys_of(node, 1)[0] for node in ring.nodes[:2])
            client.must("SET", a, 5, "PX", 500)
            client.must("EVAL", script, 2, a, b)
            self.assertEqual(client.must("MGET", a, b), [b"anew", b"1"])

    def test_nor_does_a_field_that_it_has_used(self):
        script = SPIN + """redis.call('INCR', KEYS[2])
            local before = redis.call(unpack(ARGV)) spin(0.4)
            return {before, redis.call(unpack(ARGV))}"""
        with JudgedRing(nodes=2) as ring, ring.client(ring.nodes[3]) as client:
            ring.await_ready()
            a, b = (ring.keys_of(node, 1)[0] for node in ring.nodes[:2])
            for read, answer, restarts in [
                (("HGET", a, "stays"), b"1", 0),
                (("EXISTS", a), 1, 0),
                (("HGET", a, "goes"), None, 1),
                (("HLEN", a), 1, 1),
            ]:
                before = total(ring, "ring_cross_owner_restarts")
                client.must("HSET", a, "stays", 1, "goes", 2)
                client.must("HPEXPIRE", a, 300, "FIELDS", 1, "goes")
                self.assertEqual(client.must("EVAL", script, 2, a, b, *read), [answer] * 2)
                self.assertLessEqual(total(ring, "ring_cross_owner_restarts") - before, restarts)
            self.assertEqual(client.must("GET", b), b"4")

    def test_walks_show_nothing_of_a_script_that_is_undone(self):
        # DBSIZE has its client's node run it, step by step.
        script = SPIN + """redis.call('DBSIZE') redis.call('DEL', 'old')
            redis.call('MSET', 'new', 1, 'newer', 1) spin(100)"""
        with JudgedRing() as ring, concurrent.futures.ThreadPoolExecutor() as pool:
            ring.await_ready()
            leader, entry = ring.leader("old"), ring.nodes[-1]
            ring.call(leader, "MSET", "old", 1, "other", 1)

            def scan():
                names, cursor = [], None
                with ring.client(leader) as client:
                    while cursor != b"0":
                        cursor, page = client.must("SCAN", cursor or 0)
                        names += page
                return names

            with ring.client(entry) as client:
                client.send("EVAL", script, 0)
                until(lambda: b"keys=3," in ring.call(leader, "INFO", "keyspace"), "it has written")
                walks = [pool.submit(scan), pool.submit(ring.call, leader, "KEYS", "*")]
                drawn = [pool.submit(ring.call, leader, "RANDOMKEY") for _ in range(3)]
                time.sleep(0.3)
                ring.kill(entry)
            for walk in walks:
                self.assertEqual(sorted(walk.result()), [b"old", b"other"])
            self.assertLessEqual({each.result() for each in drawn}, {b"old", b"other"})

    def test_a_pipeline_sees_no_part_although_its_first_read_is_late(self):
        with led_ring(nodes=2) as (ring, *_):
            a, b = (ring.keys_of(node, 1)[0] for node in ring.nodes[:2])
            writer = ring.nodes[2]

            def hits():
                with ring.client(ring.nodes[1]) as own:
                    return int(info(own, "stats")["keyspace_hits"])

            # The second key is read at the client's node, or at another.
            for entry, first in itertools.product(
                [ring.nodes[1], ring.nodes[5]], [("GET", a), ("INCRBY", a, 0)]
            ):
                ring.call(writer, "MSET", a, 1, b, 1)
                # With a way to another replica, the leader would move there.
                links = [ring.links[entry, node] for node in ring.holders(a)]
                with self.subTest(first=first[0], entry=entry.port), ring.client(entry) as client:
                    before = hits()
                    for link in links:
                        link.hold(back=False)
                    client.send_raw(encode(first) + encode(("GET", b)) + encode(("PING",)))
                    until(lambda n=before: hits() > n, "b")
                    self.assertEqual(ring.call(writer, "MSET", a, 2, b, 2), b"OK")
                    for link in links:
                        link.release()
                    seen, *rest = client.read_all(3)
                    self.assertEqual([int(seen), *rest], [2, b"2", b"PONG"])

    def test_a_pipeline_reads_nothing_twice_because_of_its_own_writes(self):
        with JudgedRing(nodes=2) as ring, ring.client(ring.nodes[3]) as client:
            ring.await_ready()
            (a, near), (b,) = ring.keys_of(ring.nodes[0], 2), ring.keys_of(ring.nodes[1], 1)
            self.assertEqual(client.pipeline([("GET", a), ("GET", b)]), [None, None])
            before = total(ring, "ring_cross_owner_commands")
            for number in range(20):
                keys = ["{%s}%d" % (key, number) for key in (a, near)]
                replies = client.pipeline([("MSET", keys[0], 1, keys[1], 1), ("GET", b)])
                self.assertEqual(replies, [b"OK", None])
                time.sleep(0.05)
            self.assertLess(total(ring, "ring_cross_owner_commands") - before, 10)

    def test_two_gets_never_see_a_part(self):
        with JudgedRing(nodes=2) as ring, concurrent.futures.ThreadPoolExecutor() as pool:
            ring.await_ready()
            a, b = (ring.keys_of(node, 1)[0] for node in ring.nodes[:2])
            ring.call(ring.nodes[0], "MSET", a, 0, b, 0)

            def write():
                with ring.client(ring.nodes[2]) as client:
                    for number in range(1, 300):
                        client.must("MSET", a, number, b, number)

            writer = pool.submit(write)
            seen = []
            with ring.client(ring.nodes[3]) as client:
                while not writer.done():
                    seen += [int(client.must("GET", key)) for key in (a, b)]
                    replies = client.pipeline([("GET", a), ("MGET", b, a), ("GET", b)] * 8)
                    for reply in replies:
                        seen += map(int, reply) if isinstance(reply, list) else [int(reply)]
            writer.result()
            self.assertEqual(seen, sorted(seen))

    def test_one_leader_of_two_groups_decides_in_one_of_them(self):
        with JudgedRing() as ring:
            ring.await_ready()
            ring.join(ring.nodes[2].rack)
            ring.await_changed()
            ring.await_ready()
            leader = ring.nodes[0]
            until(lambda: ring.figure(leader, "ring_groups_led") == 2, "it leads both")
            a, b = (ring.keys_of(node, 1)[0] for node in ring.nodes[2:])
            with ring.client(leader) as client:
                client.must("SET", a, "v")
                client.must("RENAME", a, b)
                self.assertEqual(ring.figure(leader, "ring_cross_owner_commands"), 1)
                self.assertEqual(client.must("MGET", a, b), [None, b"v"])
            ring.assert_equal([a, b])


if __name__ == "__main__":
    local_ring.main()
