# SPDX-License-Identifier: Apache-2.0
"""Clients that keep copies of values (CLIENT TRACKING) while others change the keys."""

import random
import threading
import time

from resp_client import Error, encode
from tally import require, until

KEYS = ["key%d" % i for i in range(40)]


class Cache:
    """A client that reads through its copies, as libraries with a client-side cache do."""

    def __init__(self, client, *options):
        self.client = client
        self.copies = {}
        client.must("CLIENT", "TRACKING", "ON", *options)

    def hear(self):
        for push in self.client.pushes:
            require(push[0] == b"invalidate", push)
            for key in self.copies.copy() if push[1] is None else push[1]:
                self.copies.pop(key, None)
        self.client.pushes.clear()

    def catch_up(self):
        self.client.must("PING")
        self.hear()

    def close(self):
        self.client.close()

    def read(self, keys):
        """Reads those of the keys of which it has no copy, in one pipeline."""
        self.hear()
        missing = [key.encode() for key in keys if key.encode() not in self.copies]
        self.client.send_raw(b"".join(encode(["GET", key]) for key in missing))
        for key in missing:
            value = self.client.read_reply()
            if isinstance(value, Error):
                continue
            # Messages before the reply concern older values.
            self.hear()
            self.copies[key] = value
        return len(missing)


class RedirectedCache(Cache):
    """Hears by a second connection, in RESP2."""

    def __init__(self, client, listener, *options):
        self.listener = listener
        self.target = listener.must("CLIENT", "ID")
        listener.must("SUBSCRIBE", "__redis__:invalidate")
        super().__init__(client, "REDIRECT", self.target, *options)

    def hear(self):
        self.listener.send("PING")
        while (message := self.listener.read())[0] != b"pong":
            self.client.pushes.append([b"invalidate", message[2]])
        super().hear()

    def close(self):
        self.listener.close()
        super().close()

    def read(self, keys):
        self.hear()
        missing = [key.encode() for key in keys if key.encode() not in self.copies]
        for key, value in zip(missing, self.client.pipeline([["GET", key] for key in missing])):
            if not isinstance(value, Error):
                self.copies[key] = value
        return len(missing)


def change(client, draw):
    key, other = draw.sample(KEYS, 2)
    tag = "{same}%d" % draw.randrange(5)
    commands = [
        ["SET", key, draw.random()],
        ["SET", key, draw.random(), "PX", draw.randrange(1, 100)],
        ["DEL", key],
        ["APPEND", key, "x"],
        ["MSET", key, "a", other, draw.random()],
        ["PEXPIRE", key, draw.randrange(1, 100)],
        ["EVAL", "return redis.call('SET', KEYS[1], ARGV[1])", 1, key, draw.random()],
        ["COPY", tag, tag + "2", "REPLACE"],
        ["GETDEL", key],
    ]
    if draw.randrange(300) == 0:
        commands = [["FLUSHALL"]]
    client.call(*draw.choice(commands))


def stay_current(reading, writing, judging, seconds=3):
    """Copies are right once nobody writes any more. `reading` are caches, which are closed in the
    end, the others functions that connect. Returns the share of reads that needed the server."""
    over = threading.Event()
    failures = []

    def write(connect, seed):
        draw = random.Random(seed)
        with connect() as client:
            while not over.is_set():
                change(client, draw)
                time.sleep(draw.choice((0, 0, 0.001)))

    reads, asked = [0], [0]

    def read(cache, seed):
        draw = random.Random(seed)
        try:
            while not over.is_set():
                keys = draw.sample(KEYS, draw.randrange(1, 8))
                reads[0] += len(keys)
                asked[0] += cache.read(keys)
        except Exception as error:  # pylint: disable=broad-except
            failures.append(error)

    threads = [threading.Thread(target=write, args=(each, i)) for i, each in enumerate(writing)]
    threads += [threading.Thread(target=read, args=(each, i)) for i, each in enumerate(reading)]
    for thread in threads:
        thread.start()
    time.sleep(seconds)
    over.set()
    for thread in threads:
        thread.join()
    require(not failures, failures)
    with judging() as client:
        await_current(reading, client)
    for cache in reading:
        cache.close()
    return asked[0] / max(reads[0], 1)


def await_current(reading, client):
    stale = []

    def are_current():
        stale.clear()
        for cache in reading:
            cache.catch_up()
            # Deadlines of the last writes pass meanwhile.
            values = {key: client.must("GET", key) for key in cache.copies}
            stale.extend((k, v, values[k]) for k, v in cache.copies.items() if v != values[k])
        return not stale

    until(are_current, ["no outdated copies", stale])
