#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Scripts that use keys which they do not declare, as a single Redis lets them.

Nobody sees half of their writes, and observers see each command once, although the first run of a
script may have to begin anew.
"""

import os
import sys
import threading

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))

# pylint: disable=wrong-import-position
import tally
from resp_client import Error, blocked_clients, info
from server_process import ServerProcess
from tally import require, until


def same(found, expected, what):
    require(found == expected, "%s: %r instead of %r" % (what, found, expected))


def after_a_write(client, body, *keys):
    """The result of a script that has written when it comes to its undeclared keys."""
    text = "redis.call('INCR', KEYS[1]) " + body
    client.must("SCRIPT", "FLUSH")
    client.must("DEL", "count", *keys)
    replies = [client.must("EVAL", text, 1, "count") for _ in range(2)]
    same(client.must("GET", "count"), b"2", "both runs of: " + body)
    return replies


def clients_wait_for_it(server):
    with server.client() as client, server.client() as worker, server.client() as mover:
        client.must("FLUSHALL")
        worker.send("BLPOP", "queue", 0)
        mover.send("BLMOVE", "source", "target", "LEFT", "LEFT", 0)
        until(lambda: blocked_clients(client) == 2, "the workers wait")
        after_a_write(client, "redis.call('RPUSH', 'queue', 'a')")
        same(worker.read(), [b"queue", b"a"], "BLPOP")
        after_a_write(client, "redis.call('RPUSH', 'source', 'b')")
        same(mover.read(), b"b", "BLMOVE")
        same(client.must("LRANGE", "target", 0, -1), [b"b"], "its destination")


def clients_watch_it(server):
    with server.client() as client, server.client() as other:
        client.must("SET", "watched", "old")
        other.must("WATCH", "watched")
        after_a_write(client, "redis.call('SET', 'watched', 'new')")
        other.must("MULTI")
        other.must("GET", "watched")
        same(other.must("EXEC"), None, "the transaction")


def all_keys(server):
    with server.client() as client:
        client.must("FLUSHALL")
        same(after_a_write(client, "return redis.call('DBSIZE')"), [1, 1], "DBSIZE")
        same(after_a_write(client, "return redis.call('KEYS', '*')"), [[b"count"]] * 2, "KEYS")
        same(after_a_write(client, "return redis.call('RANDOMKEY')"), [b"count"] * 2, "RANDOMKEY")
        client.must("SCRIPT", "FLUSH")
        client.must("MULTI")
        client.must("EVAL", "return redis.call('KEYS', '*')", 0)
        client.must("EVAL", "return redis.call('INCR', 'count')", 0)
        same(client.must("EXEC"), [[b"count"], 3], "a transaction")


def nobody_waits_in_a_circle(server):
    """Others hold the undeclared key, and wait for the one that the script holds."""
    text = """
        redis.call('INCR', KEYS[1])
        local start = os.clock() while os.clock() - start < 0.01 do end
        return redis.call('INCR', ARGV[1]) -- %d"""
    keys = ["key%d" % i for i in range(8)]
    over = threading.Event()

    def disturb():
        with server.client() as client:
            while not over.is_set():
                client.must("EXISTS", *keys)

    threads = [threading.Thread(target=disturb) for _ in range(2)]
    for thread in threads:
        thread.start()
    try:
        with server.client() as client:
            client.must("DEL", *keys)
            for i in range(40):
                reply = client.call("EVAL", text % i, 1, keys[i % 8], keys[(i * 3 + 1) % 8])
                require(not isinstance(reply, Error), "%r" % reply)
    finally:
        over.set()
        for thread in threads:
            thread.join()


def new_ones_do_not_wait_for_each_other(server):
    """Several run for the first time at once, and each needs a key that another has."""
    bodies = ("redis.call('INCR', ARGV[1])", "redis.call('KEYS', '*')")
    text = """
        redis.call('INCR', KEYS[1])
        local start = os.clock() while os.clock() - start < 0.001 do end %s -- %d"""
    together = threading.Barrier(4)
    errors = []

    def run(number):
        with server.client() as client:
            for i in range(40):
                together.wait()
                keys = ["own%d" % number, "own%d" % ((number + 1) % 4)]
                reply = client.call("EVAL", text % (bodies[i % 2], i), 1, *keys)
                if isinstance(reply, Error):
                    errors.append(reply)

    threads = [threading.Thread(target=run, args=(number,)) for number in range(4)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    require(not errors, "%d errors: %r" % (len(errors), errors[:1]))


def seen_once(server):
    """By MONITOR, and in the statistics."""
    with server.client() as client, server.client() as monitor:
        client.must("CONFIG", "RESETSTAT")
        monitor.must("MONITOR")
        text = "redis.call('GET', KEYS[1]) return redis.call('STRLEN', 'undeclared')"
        client.must("EVAL", text, 1, "declared")
        client.must("ECHO", "end")
        names = []
        while not names or names[-1] != b"echo":
            names.append(monitor.read().split(b'"')[1].lower())
        same(names, [b"eval", b"get", b"strlen", b"echo"], "MONITOR")
        stats = info(client, "commandstats")
        for name in ("eval", "get", "strlen"):
            require(stats["cmdstat_" + name].startswith("calls=1,"), name + " is counted twice")


def main():
    options = tally.arguments(__doc__).parse_args()
    result = tally.Tally("undeclared")
    with ServerProcess(options.server, dyno_options={"server-threads": "4"}) as server:
        for case in (
            clients_wait_for_it,
            clients_watch_it,
            all_keys,
            nobody_waits_in_a_circle,
            new_ones_do_not_wait_for_each_other,
            seen_once,
        ):
            result.run(case.__name__, case, server)
    result.finish()


if __name__ == "__main__":
    main()
