# SPDX-License-Identifier: Apache-2.0
"""For the tests of imports and exports: a real Redis, writes of all kinds, and a comparison of
all that two servers hold. DYNO_TEST_REDIS names another program than the redis-server in PATH.
"""

import functools
import os
import random
import signal
import subprocess
import tempfile
import threading
import time

import local_ring
import resp_client
from resp_client import Error, info
from server_process import free_port, pure_cache
from tally import PATIENCE

REDIS = os.environ.get("DYNO_TEST_REDIS", "redis-server")
DATABASES = (0, 1, 9)
LIBRARY = "#!lua name=%s\nredis.register_function('%s', function() return %d end)"


def await_true(what, judge):
    deadline = time.monotonic() + PATIENCE
    while not judge():
        if time.monotonic() > deadline:
            raise AssertionError("not in time: %s" % (what() if callable(what) else what))
        time.sleep(0.02)


class Server:
    """A process that can be started again on its directory and port."""

    def __init__(self, *flags, folder=None, password=None):
        self.own_folder = None if folder else tempfile.TemporaryDirectory(prefix="dyno-test-")
        self.folder = folder or self.own_folder.name
        self.flags, self.password, self.port = [str(flag) for flag in flags], password, free_port()
        self.log_file = tempfile.NamedTemporaryFile(prefix="dyno-log-")
        self.process = None

    def __enter__(self):
        return self.start()

    def __exit__(self, kind, *_):
        crashed = self.process.poll() not in (None, 0, 1, -signal.SIGKILL)
        self.kill()
        if kind is not None or crashed:
            print(self.log()[-3000:])
        self.log_file.close()
        if self.own_folder:
            self.own_folder.cleanup()
        assert not crashed, "it has ended with %d" % self.process.returncode

    def words(self):
        raise NotImplementedError

    def launch(self):
        log = self.log_file
        self.process = subprocess.Popen(self.words() + self.flags, stdout=log, stderr=log)

    def start(self):
        def serves():
            assert self.process.poll() is None, self.log()
            try:
                return self.call("PING") == b"PONG"
            except (OSError, resp_client.Closed):
                return False

        self.launch()
        await_true(self.log, serves)
        return self

    def stop(self):
        self.process.terminate()
        return self.process.wait(PATIENCE)

    def kill(self):
        self.process.kill()
        self.process.wait()

    def log(self):
        with open(self.log_file.name, encoding="utf-8", errors="replace") as file:
            return file.read()

    def path(self, name):
        return os.path.join(self.folder, name)

    def client(self):
        client = resp_client.Client(self.port, timeout=PATIENCE)
        if self.password:
            client.must("AUTH", self.password)
        return client

    def call(self, *words):
        with self.client() as client:
            return client.call(*words)

    def must(self, *words):
        with self.client() as client:
            return client.must(*words)

    def info(self):
        with self.client() as client:
            return info(client)


class Redis(Server):
    def words(self):
        words = [REDIS, "--port", str(self.port), "--bind", "127.0.0.1", "--dir", self.folder]
        return words + ["--save", "", "--repl-diskless-sync-delay", "0"]

    def knows(self, command):
        return self.must("COMMAND", "INFO", command) != [None]


class PlainDyno(Server):
    def words(self):
        words = ["--client-listen=127.0.0.1:%d" % self.port, "--admin-listen=", "--dir"]
        return local_ring.SERVER + words + [self.folder, "--server-threads=2"]


class Dyno(PlainDyno):
    """A pure cache, unless its flags say otherwise."""

    def words(self):
        return super().words() + pure_cache(self.flags)


class RingNode(Server):
    """A node of a local_ring.Ring, for the functions here."""

    def __init__(self, node):  # pylint: disable=super-init-not-called
        self.port, self.password = node.port, None


def tool(name):
    return os.path.join(os.path.dirname(REDIS), name)


def download(server, path):
    words = [tool("redis-cli"), "-p", str(server.port), "--rdb", path]
    return subprocess.run(words, capture_output=True, text=True, timeout=PATIENCE, check=False)


def import_file(server, path, *flags):
    words = local_ring.SERVER + ["--import", path, "-p", str(server.port), *flags]
    return subprocess.run(words, capture_output=True, text=True, timeout=2 * PATIENCE, check=False)


def await_link(node, status="up"):
    await_true(node.info, lambda: node.info().get("master_link_status") == status)


def await_offset(node, source):
    offset = int(source.info()["master_repl_offset"])

    def has_it():
        found = node.info()
        assert found["import_state"] != "failed", found["import_error"]
        return found["master_link_status"] == "up" and int(found["slave_repl_offset"]) >= offset

    await_true(node.info, has_it)


def random_writes(draw, prefix):
    """One command, or a few that belong together. Redis refuses some, such as those it lacks."""

    def key(kind):
        return "%s%s:%d" % (prefix, kind, draw.randrange(12))

    word = draw.choice(["a", "b", "c", "7", "-12", "x" * 70, "\0\r\n", str(draw.random())])
    number, ttl = draw.randrange(1000), draw.randrange(5000, 9000)
    kind = draw.choice("slhezx")
    stream, fields = key("x"), ["FIELDS", 1, word]
    single = [
        ["SET", key("s"), word * number], ["SET", key("s"), word, "EX", ttl], ["DEL", key(kind)],
        ["SETEX", key("s"), ttl, word], ["APPEND", key("s"), word], ["INCRBY", key("n"), number],
        ["INCRBYFLOAT", key("f"), 0.25], ["SETBIT", key("s"), number, 1], ["PERSIST", key(kind)],
        ["MSET", key("s"), word, key("s"), number], ["MSETNX", key("s"), word, key("s"), number],
        ["GETEX", key("s"), "EX", ttl], ["GETDEL", key("s")], ["EXPIRE", key(kind), ttl],
        ["BITOP", "XOR", key("s"), key("s"), key("s")], ["UNLINK", key("s"), key("l")],
        ["RPUSH", key("l"), word, number, *range(number // 8)], ["LPOP", key("l")],
        ["LMOVE", key("l"), key("l"), "LEFT", "RIGHT"], ["RPOPLPUSH", key("l"), key("l")],
        ["LTRIM", key("l"), 1, 200], ["SORT", key("e"), "ALPHA", "STORE", key("l")],
        ["HSET", key("h"), word, number, number, word], ["HDEL", key("h"), word],
        ["HINCRBY", key("h"), "count", 3], ["HEXPIRE", key("h"), ttl, *fields],
        ["HSETEX", key("h"), "EX", ttl, *fields, number], ["HPERSIST", key("h"), *fields],
        ["HGETEX", key("h"), "EX", ttl, *fields],
        ["MSETEX", 2, key("s"), 1, key("s"), 2, "EX", ttl],
        ["SADD", key("e"), word, *range(number // 5)], ["SPOP", key("e"), 2],
        ["SMOVE", key("e"), key("e"), 3], ["SUNIONSTORE", key("e"), key("e"), key("e")],
        ["ZADD", key("z"), number / 4, word[:30], number, number], ["ZPOPMIN", key("z")],
        ["ZUNIONSTORE", key("z"), 2, key("z"), key("z"), "AGGREGATE", "MAX"],
        ["ZRANGESTORE", key("z"), key("z"), 0, 5], ["GEOADD", key("g"), 13.3, 38.1, word],
        ["PFADD", key("p"), number], ["PFMERGE", key("p"), key("p")], ["PFCOUNT", key("p")],
        ["RENAME", key(kind), key(kind)], ["RENAMENX", key(kind), key(kind)],
        ["COPY", key(kind), key(kind), "DB", draw.choice(DATABASES), "REPLACE"],
        ["MOVE", key(kind), draw.choice(DATABASES)], ["SELECT", draw.choice(DATABASES)],
        ["XADD", stream, "MAXLEN", "~", 20, "LIMIT", 500, "*", word, number],
        ["XTRIM", stream, "MAXLEN", 15], ["PUBLISH", "news", word],
        ["EVAL", "redis.call('INCR', KEYS[1]); redis.call('SADD', KEYS[2], ARGV[1])", 2, key("n"),
         key("e"), word],
    ]
    several = [
        [["MULTI"], ["INCR", key("n")], ["RPUSH", key("l"), word], ["DEL", key("s")], ["EXEC"]],
        [["XADD", stream, "*", "n", number], ["XGROUP", "CREATE", stream, "g", 0],
         ["XREADGROUP", "GROUP", "g", word, "COUNT", 2, "STREAMS", stream, ">"]],
    ]
    return draw.choice(several) if draw.random() < 0.15 else [draw.choice(single)]


def write(client, draw, count, prefix=""):
    client.pipeline([words for _ in range(count) for words in random_writes(draw, prefix)])


def fill(redis, count=1500, prefix="", seed=1):
    with redis.client() as client:
        write(client, random.Random(seed), count, prefix)
        client.call("FUNCTION", "LOAD", LIBRARY % (prefix + "lib", prefix + "answer", 42))


class WritingLoad:
    def __init__(self, redis):
        self.redis, self.ends, self.rounds = redis, threading.Event(), 0
        self.thread = threading.Thread(target=self._run)

    def __enter__(self):
        self.thread.start()
        return self

    def __exit__(self, *_):
        self.ends.set()
        self.thread.join()

    def _run(self):
        draw = random.Random(2)
        with self.redis.client() as client:
            while not self.ends.wait(0.01):
                write(client, draw, 10)
                self.rounds += 1

    def await_rounds(self, count):
        wanted = self.rounds + count
        await_true("the load goes on", lambda: self.rounds >= wanted)


def value_of(client, key, kind):
    if kind == b"stream":
        # Redis 6 does not count the entries that a group has read.
        fields = 8 if portable_format() == "redis6" else 12
        groups = [group[:fields] for group in client.must("XINFO", "GROUPS", key)]
        pending = [client.must("XPENDING", key, group[1], "-", "+", 10**6) for group in groups]
        owed = [[(id_, owner, count) for id_, owner, _, count in each] for each in pending]
        return client.must("XRANGE", key, "-", "+"), groups, owed
    value = local_ring.content(client, key)
    if kind == b"zset":
        return list(zip(value[::2], map(float, value[1::2])))
    if kind == b"string" and value.startswith(b"HYLL"):
        return client.call("PFCOUNT", key, key)
    if kind == b"hash":
        names = [name for name, _ in value]
        times = client.call("HPEXPIRETIME", key, "FIELDS", len(names), *names)
        return value, [-1] * len(names) if isinstance(times, Error) else times
    return value


def deadline_of(client, key):
    """Exact, except from Redis 6."""
    at_ms = client.call("PEXPIRETIME", key)
    if not isinstance(at_ms, Error):
        return at_ms
    ttl = client.must("PTTL", key)
    return ttl if ttl < 0 else time.time() * 1000 + ttl


def all_data(server, databases=DATABASES):
    """Values and deadlines by database and key, and the code of the libraries."""
    found = {}
    with server.client() as client:
        for db in databases:
            client.must("SELECT", db)
            for key in client.must("KEYS", "*"):
                kind = client.must("TYPE", key)
                found[db, key] = (kind, value_of(client, key, kind)), deadline_of(client, key)
        libraries = client.call("FUNCTION", "LIST", "WITHCODE")
        for library in [] if isinstance(libraries, Error) else libraries:
            found["library", library[1]] = library[-1], -1
    return found


def require_same(found, expected):
    assert expected, "there is nothing to compare"
    assert found.keys() == expected.keys(), "differing keys: %r" % (found.keys() ^ expected.keys())
    for name, (value, at_ms) in expected.items():
        its_value, its_ms = found[name]
        assert its_value == value, "%r: %.900r, expected %.900r" % (name, its_value, value)
        # Redis 6 also passes times to live to its replicas, not deadlines.
        slack = 0 if isinstance(at_ms, int) and isinstance(its_ms, int) else PATIENCE * 1000
        assert abs(its_ms - at_ms) <= slack, "%r expires at %r, not %r" % (name, its_ms, at_ms)


@functools.cache
def portable_format():
    """The value of rdb.format for the server that is the reference."""
    version = subprocess.run([REDIS, "--version"], capture_output=True, text=True, check=True)
    if "Valkey" in version.stdout:
        return "valkey9"
    return "redis6" if "v=6" in version.stdout else "auto"


def data_of_file(path):
    """As Redis loads it, once redis-check-rdb has accepted it."""
    done = subprocess.run([tool("redis-check-rdb"), path], capture_output=True, check=False)
    assert done.returncode == 0, done.stdout
    folder, name = os.path.split(path)
    with Redis("--dbfilename", name, folder=folder) as redis:
        return all_data(redis)
