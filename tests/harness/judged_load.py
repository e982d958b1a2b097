# SPDX-License-Identifier: Apache-2.0
"""Clients at every node of a ring that contend for registers, counters, locks, queues, stream
groups and accounts, and record their history.

Keys are replaced as time passes, and the old ones are used now and then: a write that was lost
stays hidden in a key that is written again at once.
"""

import collections
import contextlib
import itertools
import random
import threading
import time

import resp_client
from history import Call, RecordedClient, now_us

KINDS = ("register", "counter", "lock", "queue", "stream", "accounts")
KEYS_OF_A_KIND = 2
GENERATION_SECONDS = 3
CLIENTS_AT_A_NODE = 2
TRANSFER = """return {redis.call('INCRBY', KEYS[1], ARGV[1]),
                      redis.call('INCRBY', KEYS[2], ARGV[2]),
                      redis.call('SET', KEYS[3], ARGV[3], 'GET')}"""


def accounts_of(key):
    return ["{%s}%s" % (key, name) for name in ("from", "to", "last")]


def read_group(key, *options):
    return ["XREADGROUP", "GROUP", "g", "c", "COUNT", 1, *options, "STREAMS", key, ">"]


def create_group(key):
    return ["XGROUP", "CREATE", key, "g", 0, "MKSTREAM"]


def read_of(key):
    """All that a key has; of a stream, the next entry."""
    kind = key.partition(":")[0]
    if kind == "accounts":
        names = accounts_of(key)
        return Call(key, [["GET", name] for name in names], [["MGET", *names]])
    others = {"queue": ["LRANGE", key, 0, -1], "stream": read_group(key)}
    return Call(key, [others.get(kind, ["GET", key])])


class Chooser:
    """The calls of one client. Each value that it writes is unique."""

    def __init__(self, name, seed):
        self.dice = random.Random("%s %s" % (name, seed))
        self.values = ("%s.%d" % (name, number) for number in itertools.count())
        self.pushed = "none"
        self.owed = collections.deque()

    def note(self, call):
        """What a reply obliges it to: to unlock, to acknowledge, to create a group."""
        words, key = call.commands[0], call.key
        if call.reply.startswith(b"-NOGROUP"):
            self.owed.append(Call(key, [create_group(key)]))
        elif words[0] == "XREADGROUP" and call.reply.startswith(b"*1"):
            self.owed.append(Call(key, [["XACK", key, "g", call.value()[0][1][0][0]]]))
        elif key.startswith("lock") and words[0] == "SET" and call.reply != b"$-1\r\n":
            self.owed.append(Call(key, [[self.dice.choice(["DEL", "GETDEL"]), key]]))

    def call_at(self, key):
        if self.dice.random() < 0.25:
            return read_of(key)
        chosen = getattr(self, key.partition(":")[0])(key, next(self.values))
        return chosen if isinstance(chosen, Call) else Call(key, [chosen])

    def register(self, key, value):
        options = self.dice.choice([[], [], ["GET"], ["GET"], ["NX", "GET"], None])
        return ["GETDEL", key] if options is None else ["SET", key, value, *options]

    def counter(self, key, _):
        return self.dice.choice([["INCR", key], ["INCR", key], ["INCRBY", key, 1000]])

    def lock(self, key, value):
        return ["SET", key, value, "NX"]

    def queue(self, key, value):
        if self.dice.random() < 0.45:
            self.pushed = value
            return ["LPUSH", key, value]
        rare = [["LREM", key, 1, self.pushed], ["LTRIM", key, 0, 3]]
        rare.append(["LINSERT", key, "BEFORE", self.pushed, value])
        return self.dice.choice(3 * [["RPOP", key]] + 2 * [["BRPOP", key, "0.03"]] + rare)

    def stream(self, key, value):
        add = ["XADD", key, *self.dice.choice([[], ["MAXLEN", 5]]), "*", "f", value]
        return self.dice.choice(5 * [add] + [read_group(key), read_group(key, "BLOCK", 30)])

    def accounts(self, key, value):
        names, amount = accounts_of(key), self.dice.randrange(1, 10)
        commands = [["INCRBY", names[0], -amount], ["INCRBY", names[1], amount]]
        commands.append(["SET", names[2], value, "GET"])
        script = ["EVAL", TRANSFER, 3, *names, -amount, amount, value]
        return Call(key, commands, self.dice.choice([[script], [["MULTI"], *commands, ["EXEC"]]]))


class Load:
    def __init__(self, ring, seed, pause_seconds):
        self.ring, self.seed, self.pause_seconds = ring, seed, pause_seconds
        self.history = []
        self.began = time.monotonic()
        self.stopping = threading.Event()
        self.threads = []
        self.served_us = {}  # By client: when the last of its calls began that was done.

    def __enter__(self):
        self.add(*self.ring.nodes)
        return self

    def __exit__(self, *_):
        self.stopping.set()
        for thread in self.threads:
            thread.join()

    def add(self, *nodes):
        for node in CLIENTS_AT_A_NODE * nodes:
            name = "c%d" % len(self.threads)
            self.served_us[node, name] = 0
            self.threads.append(threading.Thread(target=self._work, args=(node, name), daemon=True))
            self.threads[-1].start()

    def await_served(self, nodes):
        """Until each client of these nodes has had a new call done."""
        since = now_us()
        clients = [client for client in self.served_us if client[0] in nodes]
        self.ring.await_true(
            "clients are served", lambda: all(self.served_us[each] > since for each in clients)
        )

    def keys(self):
        return sorted({call.key for call in self.history})

    def read_everything(self):
        """So that the history shows what has become of the last writes."""
        with RecordedClient(self.ring, self.ring.nodes[0], self.history) as client:
            unread = self.keys()
            while unread:
                calls = [read_of(key) for key in unread]
                client.run(*calls)
                failed = [call.error() for call in calls if call.outcome != "done"]
                assert not failed, "a healthy ring answers %s" % failed[0]
                streams = [call for call in calls if call.key.startswith("stream")]
                unread = [call.key for call in streams if call.reply.startswith(b"*1")]

    def _key(self, dice):
        number = dice.randrange(KEYS_OF_A_KIND)
        age = (time.monotonic() - self.began) / GENERATION_SECONDS
        generation = int(age + number / KEYS_OF_A_KIND)
        if dice.random() < 0.1:
            generation = dice.randint(max(0, generation - 10), generation)
        return "%s:%d:%d" % (dice.choice(KINDS), number, generation)

    def _next_calls(self, chooser):
        if chooser.owed:
            return [chooser.owed.popleft()]
        dice = chooser.dice
        keys = [self._key(dice), self._key(dice)]
        depth = dice.randint(2, 6) if dice.random() < 0.2 else 1
        return [chooser.call_at(dice.choice(keys)) for _ in range(depth)]

    def _work(self, node, name):
        chooser = Chooser(name, self.seed)
        while node in self.ring.nodes and not self.stopping.wait(0.02):
            # A timeout is not among them: a client that gets no answer fails the test.
            with contextlib.suppress(ConnectionError, resp_client.Closed):
                with RecordedClient(self.ring, node, self.history) as client:
                    while not self.stopping.wait(chooser.dice.random() * 2 * self.pause_seconds):
                        calls = self._next_calls(chooser)
                        client.run(*calls)
                        for call in calls:
                            if call.outcome == "done":
                                chooser.note(call)
                                self.served_us[node, name] = call.begin
