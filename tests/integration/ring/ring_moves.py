#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""LMOVEM, ZMOVE and their kin, SUNIONCARD, SDIFFCARD and the budgets of XREAD: one node answers as
a plain model does, and a ring and paged values answer as one node does."""

import contextlib
import random
import unittest

import local_ring
from local_ring import Ring
from moved_data import Dyno, await_true
from resp_client import Client, Error, blocked_clients
from tally import ALLOWANCE

RING = ["--ring-timeout=%d" % (2000 * ALLOWANCE)]
ENDS = "LEFT", "RIGHT"
MEMBERS = ["a", "b", "c", "d", "7", "NX", "x" * 70]


def list_move(draw, keys):
    count = [draw.choice(["COUNT", "EXACTLY"]), draw.randint(1, 5), draw.choice(["OBO", "BULK"])]
    words = ["LMOVEM", draw.choice(keys), draw.choice(keys), draw.choice(ENDS), draw.choice(ENDS)]
    return words + count * (draw.random() < 0.9)


def scored_move(draw, keys):
    two, count = draw.choices(keys, k=2), ["COUNT", draw.randint(1, 4)] * (draw.random() < 0.6)
    named = draw.choices(MEMBERS, k=3)
    return draw.choice([
        ["ZMOVE", *two, draw.choice(["MIN", "MAX"]), *count],
        ["ZMOVE", *two, "BYSCORE", draw.randint(-3, 2), draw.choice([1, 3, "inf"]), *count],
        ["ZMOVEMEMBER", *two, "MEMBERS", 3, *named, *draw.choice([[], ["NX"], ["XX"]])],
    ])


class Model:
    def __init__(self, lists, zsets):
        self.lists, self.zsets = {key: [] for key in lists}, {key: {} for key in zsets}

    def lmovem(self, source, target, start, end, how="COUNT", count=1, order="OBO"):
        source, target = self.lists[source], self.lists[target]
        if not source or (how == "EXACTLY" and len(source) < count):
            return None
        taken = [source.pop(0 if start == "LEFT" else -1) for _ in range(min(count, len(source)))]
        if (end == "LEFT") if order == "OBO" else (start == "RIGHT"):
            taken.reverse()
        at = 0 if end == "LEFT" else len(target)
        target[at:at] = taken
        return [each.encode() for each in taken]

    def zmove(self, source, target, how, *options):
        scores = self.zsets[source]
        members = sorted(scores, key=lambda member: (scores[member], member), reverse=how == "MAX")
        if how == "BYSCORE":
            members = [each for each in members if options[0] <= scores[each] <= float(options[1])]
        count = options[-1] if "COUNT" in options else None if how == "BYSCORE" else 1
        return self.move(source, target, members[:count])

    def zmovemember(self, source, target, _, count, *rest):
        unwanted = {"NX": True, "XX": False}.get(rest[-1]) if len(rest) > count else None
        members = [each for each in dict.fromkeys(rest[:count])
                   if each in self.zsets[source] and (each in self.zsets[target]) != unwanted]
        return self.move(source, target, members)

    def move(self, source, target, members):
        if source == target or not members:
            return None
        self.zsets[target].update({each: self.zsets[source].pop(each) for each in members})
        return [[each.encode(), b"%g" % self.zsets[target][each]] for each in members]


class SingleNodeTest(unittest.TestCase):
    def test_against_a_model(self):
        draw, model = random.Random(1), Model("abc", "xyz")
        with Dyno() as node, node.client() as client:
            for step in range(1500):
                key, member = draw.choice("xyz"), draw.choice(MEMBERS)
                score = draw.randint(-6, 6) / 2
                model.zsets[key][member] = score
                client.must("ZADD", key, score, member)
                if step % 100 == 0:
                    model.lists["a"].append(str(step))
                    client.must("RPUSH", "a", step)
                for words in list_move(draw, "abc"), scored_move(draw, "xyz"):
                    expected = getattr(model, words[0].lower())(*words[1:])
                    self.assertEqual(client.must(*words), expected, words)
            for key, elements in model.lists.items():
                self.assertEqual(client.must("LRANGE", key, 0, -1), [x.encode() for x in elements])

    def test_paged_values(self):
        draw, filler = random.Random(2), "v" * 1000
        lists, zsets = ["l", "m"], ["y", "z"]
        flags = "--storage-mode=spill", "--maxmemory=16mb"
        with Dyno(*flags) as paged, Dyno() as plain, paged.client() as one, plain.client() as other:
            def same(*words):
                self.assertEqual(one.must(*words), other.must(*words), words[:8])

            def await_paged(count):
                await_true(paged.info, lambda: int(paged.info()["storage_paged_keys"]) >= count)

            for first in range(0, 12_000, 200):
                names = ["%d%s" % (n, filler) for n in range(first, first + 200)]
                pairs = [word for n, name in enumerate(names, first) for word in (n, name)]
                for key in lists:
                    same("RPUSH", key, *names)
                for key in zsets:
                    same("ZADD", key, *pairs)
            await_paged(4)
            for _ in range(40):
                at = draw.randrange(12_000)
                same(*list_move(draw, lists))
                same(*scored_move(draw, zsets))
                same("ZMOVE", *draw.sample(zsets, 2), "BYSCORE", at, at + 2)
                same("ZMOVEMEMBER", *draw.sample(zsets, 2), "MEMBERS", 1, str(at // 2) + filler)
            for node in paged, plain:
                with node.client() as waiter, node.client() as client:
                    for at in range(500, 12_000, 1000):
                        member = b"%d%s" % (at, filler.encode())
                        waiter.send("BZMOVE", "new", "z", "MIN", 0)
                        await_true("it waits", lambda: blocked_clients(client) == 1)
                        client.must("ZADD", "new", -at, member)
                        self.assertEqual(waiter.read(), [[member, b"%d" % -at]])
            for first in range(0, 13_000, 1000):
                for key in lists:
                    same("LRANGE", key, first, first + 999)
                for key in zsets:
                    same("ZRANGE", key, first, first + 999, "WITHSCORES")


class RingTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        stack = contextlib.ExitStack()
        cls.addClassCleanup(stack.close)
        cls.ring = stack.enter_context(Ring(2, 2, options=RING))
        cls.single = stack.enter_context(Dyno())
        near, far = (cls.ring.keys_of(node, 40) for node in cls.ring.nodes[:2])
        cls.names = iter(zip(near[::2], far[::2], far[1::2]))

    def client(self, level="dc_primary", **options):
        client = self.enterContext(self.ring.client(self.ring.nodes[0], **options))
        for side in "READ", "WRITE":
            client.must("CLIENT", "CONSISTENCY", side, level)
        return client

    def test_it_answers_as_one_node_does(self):
        for seed, (level, resp) in enumerate([("dc_one", 2), ("dc_quorum", 3)]):
            draw, client = random.Random(seed), self.client(level, resp=resp)
            single = self.enterContext(Client(self.single.port, resp=resp))
            lists, zsets, sets, streams = (list(next(self.names)) for _ in range(4))
            commands = [["XGROUP", "CREATE", key, "g", 0, "MKSTREAM"] for key in streams]
            commands += [["RPUSH", lists[0], *range(9)], ["ZADD", zsets[0], "inf", "last"]]
            for step in range(1, 60):
                budget = draw.choice([["MAXCOUNT", 2], ["MAXSIZE", draw.randint(1, 150)],
                                      ["COUNT", 2, "MAXCOUNT", 3, "MAXSIZE", 200]])
                read = [*budget, "STREAMS", *draw.sample(streams, 3)]
                new_or_pending = draw.choices([">", ">", step // 2], k=3)
                commands += [
                    ["ZADD", draw.choice(zsets), draw.random() * 6 - 3, draw.choice(MEMBERS)],
                    list_move(draw, lists), scored_move(draw, zsets),
                    list_move(draw, lists + zsets), scored_move(draw, zsets + lists[:1]),
                    ["SADD", draw.choice(sets), draw.randrange(30)],
                    [draw.choice(["SUNIONCARD", "SDIFFCARD"]), 3, *sets, "LIMIT", step % 9],
                    *[["XADD", key, step, "f", step] for key in draw.sample(streams, 2)],
                    ["XREAD", *read, *[step - 1] * 3],
                    ["XREADGROUP", "GROUP", "g", "c", *read, *new_or_pending],
                ]
            commands += [["MULTI"], list_move(draw, lists), scored_move(draw, zsets), ["EXEC"]]
            commands += [["LRANGE", key, 0, -1] for key in lists]
            commands += [["ZRANGE", key, 0, -1, "WITHSCORES"] for key in zsets]
            for words in commands:
                self.assertEqual(client.call(*words), single.call(*words), (level, words))
            self.ring.assert_equal(lists + zsets)

    def test_clients_wait_for_enough_elements(self):
        for level in "dc_one", "dc_quorum":
            first, second, client = self.client(level), self.client(level), self.client(level)
            near, source, far = next(self.names)
            for target in near, far:
                first.send("BLMOVEM", source, target, "LEFT", "RIGHT", 0, "EXACTLY", 3, "BULK")
                second.send("BLMOVEM", source, target, "LEFT", "RIGHT", 0, "COUNT", 9, "BULK")
                await_true("both wait", lambda: blocked_clients(client) == 2)
                client.must("RPUSH", source, "a", "b")
                self.assertEqual(second.read(), [b"a", b"b"])
                for element in "cde":
                    client.must("RPUSH", source, element)
                self.assertEqual(first.read(), [b"c", b"d", b"e"])
                client.must("RPUSH", source, "f")
                words = "BLMOVEM", source, target, "LEFT", "LEFT", 0.1, "EXACTLY", 2, "OBO"
                self.assertIsNone(client.must(*words))
                self.assertEqual(client.must("LPOP", source), b"f")
                self.assertEqual(client.must("LLEN", target), 5)
                self.ring.await_settled()

    def test_clients_wait_for_members(self):
        for level in "dc_one", "dc_quorum":
            waiter, client = self.client(level), self.client(level)
            near, source, far = next(self.names)
            for target in near, far:
                waiter.send("BZMOVE", source, target, "MAX", 0, "COUNT", 5)
                await_true("it waits", lambda: blocked_clients(client) == 1)
                client.must("ZADD", source, 1, "a", 2.5, "b")
                self.assertEqual(waiter.read(), [[b"b", b"2.5"], [b"a", b"1"]])
                self.assertEqual(client.must("ZRANGE", target, 0, -1), [b"a", b"b"])
                self.assertIsNone(client.must("BZMOVE", source, target, "MIN", 0.01, "COUNT", 5))
                self.assertIsInstance(client.call("BZMOVE", source, target, "MID", 0), Error)
                self.ring.await_settled()
            self.assertIsNone(client.must("BZMOVE", source, source, "MIN", 0))


if __name__ == "__main__":
    local_ring.main()
