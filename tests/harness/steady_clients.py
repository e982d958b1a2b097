# SPDX-License-Identifier: Apache-2.0
"""Clients that go on using a ring while it changes, and fail at the first reply that is not what a
single Redis would give. Each function is one client: it does a round whenever it is resumed."""

import concurrent.futures
import itertools
import threading
import time

import resp_client
from tally import require, same, until

STABLE_DB, FLUSHED_DB = 1, 2
STABLE_KEYS = [b"stable:%d" % i for i in range(600)]
MEMBERS = [b"member:%d" % i for i in range(600)]
PAUSE_SECONDS = 0.01


def fill(client):
    """What `counts` and `scans` expect."""
    client.must("SADD", "members", *MEMBERS)
    client.must("SELECT", STABLE_DB)
    client.must("MSET", *[word for name in STABLE_KEYS for word in (name, "v")])
    client.must("SELECT", 0)


def pipelines(client, name):
    """Commands on one key keep their order, also between those on several."""
    keys = ["%s:%d" % (name, i) for i in range(8)]
    for turn in itertools.count():
        commands = [("INCR", key) for key in keys for _ in range(3)]
        pairs = [word for key in keys for word in (key + "x", turn)]
        commands += [("MGET", *keys), ("MSET", *pairs)]
        commands += [("EXISTS", *[key + "x" for key in keys]), ("GET", keys[-1] + "x")]
        expected = [3 * turn + step for _ in keys for step in (1, 2, 3)]
        expected += [[b"%d" % (3 * turn + 3)] * len(keys), b"OK", len(keys), b"%d" % turn]
        same(client.pipeline(commands), expected)
        yield


def scripts(client, name):
    """With a key that they do not declare."""
    text = "redis.call('INCR', KEYS[1]) return redis.call('INCR', ARGV[1] .. ARGV[2])"
    for turn in itertools.count():
        same(client.must("EVAL", text, 1, name, name + ":other", turn % 8), turn // 8 + 1)
        yield


def pops(client, pusher, name):
    """Each element arrives once, at a client that already waits."""
    queues = ["%s:%d" % (name, i) for i in range(6)]
    for turn in itertools.count():
        queue = queues[turn % len(queues)]
        client.send("BLPOP", *(queues if turn % 7 < 3 else [queue]), 0)
        yield
        pusher.must("RPUSH", queue, turn)
        same(client.read(), [queue.encode(), b"%d" % turn])


def streams(client, adder, name):
    """A reader and a consumer each get every entry once."""
    names = ["%s:%d" % (name, i) for i in range(5)]
    last = {stream: adder.must("XADD", stream, "*", "turn", "none") for stream in names}
    for stream in names:
        adder.must("XGROUP", "CREATE", stream, "group", "$")
    for turn in itertools.count():
        stream = names[turn % len(names)]
        plain = ("XREAD", "BLOCK", 0, "STREAMS", stream, last[stream])
        grouped = ("XREADGROUP", "GROUP", "group", "me", "BLOCK", 0, "STREAMS", stream, ">")
        first, second = (plain, grouped) if turn % 2 else (grouped, plain)
        client.send(*first)
        yield
        last[stream] = adder.must("XADD", stream, "*", "turn", turn)
        expected = [[stream.encode(), [[last[stream], [b"turn", b"%d" % turn]]]]]
        same(client.read(), expected)
        same(client.must(*second), expected)


def counts(client, with_info):
    """Each key counts once."""
    client.must("SELECT", STABLE_DB)
    while True:
        same(client.must("DBSIZE"), len(STABLE_KEYS), "DBSIZE")
        same(sorted(client.must("KEYS", "stable:1*")), sorted(k for k in STABLE_KEYS if k[7] == 49))
        require(client.must("RANDOMKEY") in STABLE_KEYS, "a random key")
        if with_info:
            line = resp_client.info(client, "keyspace")["db%d" % STABLE_DB]
            same(line.partition(",")[0], "keys=%d" % len(STABLE_KEYS), "INFO")
        for _ in range(5):
            yield


def scans(client):
    """No key and no member is left out."""
    kinds = [(STABLE_DB, ["SCAN"], STABLE_KEYS), (0, ["SSCAN", "members"], MEMBERS)]
    for db, command, expected in itertools.cycle(kinds):
        client.must("SELECT", db)
        cursor, found = None, set()
        while cursor != b"0":
            cursor, page = client.must(*command, cursor or 0, "COUNT", 20)
            found.update(page)
            yield
        same(len(set(expected) ^ found), 0, command[0])


def flushes(client):
    """A flush removes what was written before it, and nothing else."""
    client.must("SELECT", FLUSHED_DB)
    keys = ["flushed:%d" % i for i in range(30)]
    while True:
        same(client.pipeline([("SET", key, "v") for key in keys]), [b"OK"] * len(keys))
        for _ in range(5):
            yield
        same(client.must("EXISTS", *keys), len(keys), "before the flush")
        client.must("FLUSHDB")
        same(client.must("EXISTS", *keys), 0, "after the flush")


class SteadyClients:
    """Runs each on a thread of its own, until the end of the `with`."""

    def __init__(self, *clients):
        self.is_over = threading.Event()
        self.rounds = [0] * len(clients)
        self.pool = concurrent.futures.ThreadPoolExecutor(len(clients))
        self.results = [self.pool.submit(self.work, *each) for each in enumerate(clients)]

    def work(self, number, client):
        for _ in client:
            self.rounds[number] += 1
            if self.is_over.is_set():
                return
            time.sleep(PAUSE_SECONDS)

    def go_on(self, rounds=15):
        goals = [count + rounds for count in self.rounds]

        def judge():
            for result in self.results:
                if result.done():
                    result.result()
            return all(count >= goal for count, goal in zip(self.rounds, goals))

        until(judge, "all clients go on")

    def __enter__(self):
        return self

    def __exit__(self, kind, *_):
        self.is_over.set()
        self.pool.shutdown()
        for result in self.results if kind is None else []:
            result.result()
