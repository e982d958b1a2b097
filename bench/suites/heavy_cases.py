# SPDX-License-Identifier: Apache-2.0
"""What the heavy client of bench/suites/heavy.py does. Each case gets the ports, the leader's or
primary's first, and a size. It prepares its data, and yields when the measured part begins."""

import time
from collections.abc import Callable, Iterator
from typing import NamedTuple

from resp_client import Client, Error

Steps = Iterator[None]
BATCH = 5000
TIMEOUT_SECONDS = 300
SPIN = " for _ = 1, ARGV[1] * 1e6 do end"


class Case(NamedTuple):
    run: Callable[[list[int], int], Steps]
    size: int  # The usual one.
    unit: str


def connect(port: int) -> Client:
    return Client(port, timeout=TIMEOUT_SECONDS)


def feed(client: Client, command: str, count: int) -> None:
    """Sends the command for each number, which replaces its #. Replies must have one line."""
    for first in range(0, count, BATCH):
        numbers = range(first, min(first + BATCH, count))
        client.send_raw("".join(command.replace("#", str(i)) + "\r\n" for i in numbers).encode())
        while client.buf.count(b"\n") < len(numbers):
            client.fill()
        if b"-" in client.buf:
            raise OSError(f"{command}: {bytes(client.buf[client.buf.index(b'-'):][:80])!r}")
        client.buf.clear()


def after(fill: str, *commands: str) -> Callable[[list[int], int], Steps]:
    def run(ports: list[int], size: int) -> Steps:
        with connect(ports[0]) as client:
            feed(client, fill, size)
            yield
            for command in commands:
                client.must(*command.split())

    return run


def expiry(ports: list[int], size: int) -> Steps:
    with connect(ports[0]) as client:
        feed(client, "HINCRBY big field:# 1", size)
        yield
        client.must("PEXPIRE", "big", "50")
        time.sleep(0.1)
        client.must("HINCRBY", "big", "again", "1")


def flush_beside_others(ports: list[int], size: int) -> Steps:
    with connect(ports[0]) as client:
        client.must("SELECT", "1")
        feed(client, "SET key:# value", size)
        yield
        client.must("FLUSHDB", "ASYNC")


def many_keys(ports: list[int], size: int) -> Steps:
    with connect(ports[0]) as client:
        feed(client, "SET key:# value", size)
        keys = ["key:%d" % i for i in range(size)]
        yield
        client.must("UNLINK", *keys)


def script(text: str, port: int, is_read: bool = False) -> Callable[[list[int], int], Steps]:
    def run(ports: list[int], size: int) -> Steps:
        with connect(ports[port]) as client, connect(ports[-1]) as reader:
            yield
            client.send("EVAL", text + SPIN, "1", "slow", str(size))
            if is_read:
                time.sleep(0.02)
                reader.must("GET", "slow")
            if isinstance(reply := client.read(), Error):
                raise OSError(f"the script has failed: {reply!r}")

    return run


def late_reader(ports: list[int], size: int) -> Steps:
    value = b"v" * 100_000
    with connect(ports[-1]) as client:
        client.must("SET", "large", value)
        yield
        client.send_raw(b"GET large\r\n" * size)
        time.sleep(1)
        if any(client.read() != value for _ in range(size)):
            raise OSError("the late reader lacks a reply")


def large_values(count: int, port: int) -> Callable[[list[int], int], Steps]:
    def run(ports: list[int], size: int) -> Steps:
        value = bytes(range(256)) * (size * 4)
        with connect(ports[port]) as client:
            yield
            for _ in range(count):
                client.must("SET", "large", value)

    return run


def messages(ports: list[int], size: int) -> Steps:
    with connect(ports[0]) as client, connect(ports[-1]) as listener:
        listener.call("SUBSCRIBE", "news")
        yield
        feed(client, "PUBLISH news " + "m" * 1000, size)


WRITES = "redis.call('SET', KEYS[1], 1)"
UNDECLARED = "redis.call('SET', 'un' .. 'named', 1)"
CASES = {
    "unlink counters": Case(after("HINCRBY big field:# 1", "UNLINK big"), 100_000, "fields"),
    "unlink scores": Case(after("ZADD big # member:#", "UNLINK big"), 100_000, "members"),
    "unlink list": Case(after("RPUSH big element:#", "UNLINK big"), 100_000, "elements"),
    "expire counters": Case(expiry, 100_000, "fields"),
    "trim": Case(after("ZADD big # member:#", "ZREMRANGEBYRANK big 1 -1"), 100_000, "members"),
    "unlink keys": Case(many_keys, 50_000, "keys"),
    "flush": Case(after("SET key:# value", "FLUSHALL ASYNC"), 200_000, "keys"),
    "flush hashes": Case(after("HSET key:# field value", "FLUSHALL ASYNC"), 200_000, "keys"),
    "flush counters": Case(after("INCR key:#", "FLUSHALL ASYNC"), 200_000, "keys"),
    "flush one database": Case(flush_beside_others, 200_000, "keys"),
    "rename": Case(after("SADD big member:#", "RENAME big other"), 100_000, "members"),
    "script, forwarded": Case(script(WRITES, -1), 20, "M loops"),
    "script, undeclared key": Case(script(UNDECLARED, 0), 20, "M loops"),
    "script, read elsewhere": Case(script(WRITES, 0, is_read=True), 20, "M loops"),
    "late reader": Case(late_reader, 500, "GETs"),
    "large values": Case(large_values(50, 0), 1000, "KB"),
    "huge value, forwarded": Case(large_values(1, -1), 10_000, "KB"),
    "messages": Case(messages, 10_000, "of 1 KB"),
}
