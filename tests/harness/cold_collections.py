# SPDX-License-Identifier: Apache-2.0
"""Large values that leave memory and come back while clients use them and others in their slot.

For spill.py and durable_cold.py: clients must see the same wherever a node keeps its values.
"""

import random
import threading
import time

import resp_client
from tally import require, same

COUNT = 100000
TEXT_BYTES = 3 << 20
BATCH = 1000


class Collections:
    """One of each type, in one slot, and what is in them."""

    def __init__(self, client):
        numbers = range(COUNT)
        self.fields = {b"field%d" % i: b"value%d" % i for i in numbers}
        self.members = {b"member%d" % i for i in numbers}
        self.scores = {b"member%d" % i: i % 1000 for i in numbers}
        self.items = [b"item%d" % i for i in numbers]
        scored = ((score, name) for name, score in self.scores.items())
        pairs = {
            ("HSET", "hash{large}"): [each for pair in self.fields.items() for each in pair],
            ("SADD", "set{large}"): list(self.members),
            ("ZADD", "zset{large}"): [each for pair in scored for each in pair],
            ("RPUSH", "list{large}"): self.items,
        }
        self.text = bytearray(random.Random(2).randbytes(TEXT_BYTES))
        client.must("SET", "string{large}", bytes(self.text))
        for command, words in pairs.items():
            for begin in range(0, len(words), 2 * BATCH):
                client.must(*command, *words[begin : begin + 2 * BATCH])

    def change(self, client, turn):
        """A write to each, after a look at what was there."""
        field, place = b"field%d" % (turn * 7919 % COUNT), turn * 7919 % COUNT
        same(client.must("HGET", "hash{large}", field), self.fields[field])
        self.fields[field] = b"changed%d" % turn
        same(client.must("HSET", "hash{large}", field, self.fields[field]), 0)
        same(client.must("SADD", "set{large}", "member1", "new%d" % turn), 1)
        self.members.add(b"new%d" % turn)
        same(client.must("ZADD", "zset{large}", 2000 + turn, "new%d" % turn), 1)
        self.scores[b"new%d" % turn] = 2000 + turn
        same(client.must("LINDEX", "list{large}", place), self.items[place])
        self.items.append(b"new%d" % turn)
        same(client.must("RPUSH", "list{large}", "new%d" % turn), len(self.items))
        start, new = turn * 700_001 % TEXT_BYTES, b"changed%d" % turn
        found = client.must("GETRANGE", "string{large}", start, start + 99)
        same(found, bytes(self.text[start : start + 100]))
        self.text[start : start + len(new)] = new
        same(client.must("SETRANGE", "string{large}", start, new), TEXT_BYTES)

    def check(self, client):
        found = client.must("HGETALL", "hash{large}")
        found = {field: value for field, value in zip(found[::2], found[1::2])}
        own = {field: value for field, value in found.items() if not field.startswith(b"user")}
        require(own == self.fields, "the hash is another one: %d fields" % len(own))
        found = client.must("SMEMBERS", "set{large}")
        require(len(found) == len(self.members) and set(found) == self.members, "the set differs")
        found = client.must("ZRANGE", "zset{large}", 0, -1, "WITHSCORES")
        scores = {member: int(score) for member, score in zip(found[::2], found[1::2])}
        require(scores == self.scores, "the sorted set differs")
        require(found[1::2] == sorted(found[1::2], key=int), "the sorted set is out of order")
        require(client.must("LRANGE", "list{large}", 0, -1) == self.items, "the list differs")
        require(client.must("GET", "string{large}") == bytes(self.text), "the string differs")


class Users:
    """Clients that use the slot, and one of its collections now and then, until told to stop."""

    def __init__(self, node):
        self.node = node
        self.stop = threading.Event()
        self.errors = []
        self.worst_ms = 0.0
        self.threads = [threading.Thread(target=self.run, args=(each,))
                        for each in (self.count, self.write)]  # fmt: skip

    def __enter__(self):
        for each in self.threads:
            each.start()
        return self

    def __exit__(self, *_):
        self.stop.set()
        for each in self.threads:
            each.join()

    def run(self, work):
        try:
            with self.node.client() as client:
                work(client)
        except Exception as error:  # pylint: disable=broad-except
            self.errors.append("%s: %r" % (work.__name__, error))

    def count(self, client):
        """Another key of the slot, whose value never leaves."""
        number = 0
        while not self.stop.is_set():
            number += 1
            same(client.must("INCR", "count{large}"), number)
            # Writes may have to wait for room.
            began = time.perf_counter()
            same(client.must("GET", "count{large}"), b"%d" % number)
            self.worst_ms = max(self.worst_ms, (time.perf_counter() - began) * 1000)
            time.sleep(0.001)

    def write(self, client):
        """The hash itself: at times while it is on its way."""
        draw = random.Random(3)
        written = {}
        while not self.stop.is_set():
            name = "user%d" % draw.randrange(50)
            same(client.must("HGET", "hash{large}", name), written.get(name))
            written[name] = b"%d" % draw.randrange(1000)
            client.must("HSET", "hash{large}", name, written[name])
            self.stop.wait(draw.random() * 3)


def leave_and_return(node, write_more, rounds=4):
    """write_more(client) writes more than memory holds, to other keys."""
    with node.client() as client:
        collections = Collections(client)
        read = 0
        with Users(node) as users:
            for turn in range(rounds):
                time.sleep(1.1)  # The clock by which keys are judged has seconds.
                write_more(client)
                before = int(node.info()["storage_values_read"])
                collections.change(client, turn)
                read += int(node.info()["storage_values_read"]) - before
        same(users.errors, [])
        print("  the longest that another key of the slot took: %.1f ms" % users.worst_ms)
        require(read >= 2 * rounds, "collections had left memory only %d times" % read)
        collections.check(client)
        keys = client.must("DBSIZE")
        write_more(client)
        same(client.must("DBSIZE"), keys)
        same(client.must("DEL", "hash{large}", "set{large}"), 2)
        same(client.must("RENAME", "zset{large}", "renamed{large}"), b"OK")
        same(client.must("ZCARD", "renamed{large}"), len(collections.scores))
        same(client.must("LLEN", "list{large}"), len(collections.items))
        figures = resp_client.info(client, "persistence")
        same(int(figures["storage_values_not_read"]), 0)
