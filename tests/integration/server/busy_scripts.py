#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Who waits for a script and who gets BUSY, and scripts with the flag no-writes during a pause."""

import time

import tally
from resp_client import Error
from server_process import ServerProcess
from tally import require, same, until

BUSY = b"BUSY Redis is busy running a script. You can only call %s KILL or SHUTDOWN NOSAVE."
# The message shows that it holds its keys.
ENDLESS = "redis.call('PUBLISH', 'begun', '') while true do end"
READ = "return redis.call('GET', KEYS[1])"
LIBRARY = """#!lua name=library
redis.register_function('endless', function() %s end)
redis.register_function('write', function(keys) return redis.call('INCR', keys[1]) end)
redis.register_function{function_name = 'read', flags = {'no-writes'},
                        callback = function(keys) return redis.call('GET', keys[1]) end}"""


def begin(server, *command):
    """The client that runs the command, once its script has begun."""
    with server.client() as listener:
        listener.must("SUBSCRIBE", "begun")
        client = server.client()
        client.send(*command)
        listener.read()
    return client


def require_killed(client):
    reply = client.read()
    require(isinstance(reply, Error) and b"killed" in reply, "%r" % reply)


def those_who_need_its_keys_get_busy(server):
    busy, client = BUSY % b"SCRIPT", server.client()
    client.must("CONFIG", "SET", "lua-time-limit", 100)
    client.must("MSET", "held", 1, "free", 1)
    script = begin(server, "EVAL", ENDLESS, 1, "held")
    for command in ("GET held", "MSET free 2 held 2", "KEYS *", "FLUSHALL", "EVAL return 1 held"):
        same(client.call(*command.split()), busy, command)
    replies = client.pipeline([["MULTI"], ["INCR", "free"], ["INCR", "held"], ["EXEC"]])
    same(replies[-1], b"EXECABORT Transaction discarded because of: " + busy)
    same(client.must("INCR", "free"), 2)
    same(client.must("EVAL", READ, 1, "free"), b"2")
    same(client.must("SCRIPT", "KILL"), b"OK")
    require_killed(script)
    same(client.must("MGET", "held", "free"), [b"1", b"2"])
    same(sorted(client.must("KEYS", "*")), [b"free", b"held"])


def a_crowd_waits_until_there_is_a_threshold(server):
    """There are more clients than threads."""
    client = server.client()
    client.must("CONFIG", "SET", "busy-reply-threshold", 0)
    client.must("FUNCTION", "LOAD", LIBRARY % ENDLESS)
    script = begin(server, "FCALL", "endless", 1, "held")
    crowd = [server.client() for _ in range(80)]
    for each in crowd:
        each.send("GET", "held")
    time.sleep(0.3)
    require(b"errorstat_BUSY" not in client.must("INFO", "errorstats"), "somebody has got BUSY")
    client.must("CONFIG", "SET", "busy-reply-threshold", 1)
    same({each.read() for each in crowd}, {BUSY % b"FUNCTION"})
    client.must("FUNCTION", "KILL")
    require_killed(script)


def undeclared_keys_are_busy_too(server):
    client = server.client()
    client.must("CONFIG", "SET", "busy-reply-threshold", 1)
    late = "redis.call('PUBLISH', 'late', '') for i = 1, 5e6 do end redis.call('GET', 'other') "
    script = begin(server, "EVAL", late + ENDLESS, 1, "held")
    same(client.call("GET", "other"), BUSY % b"SCRIPT")
    client.must("SCRIPT", "KILL")
    require_killed(script)
    same(client.must("GET", "other"), None)


def scripts_without_writes_run_in_a_pause(server):
    client, writer = server.client(), server.client()
    text = "#!lua flags=no-writes\n" + READ
    name = client.must("SCRIPT", "LOAD", text)
    client.must("FUNCTION", "LOAD", LIBRARY % ENDLESS)
    client.must("SET", "k", 1)
    client.must("CLIENT", "PAUSE", 3_600_000, "WRITE")
    writer.send("FCALL", "write", 1, "k")
    reads = [["EVAL", text, 1, "k"], ["EVALSHA", name, 1, "k"], ["FCALL", "read", 1, "k"]]
    same(client.pipeline(reads), [b"1"] * 3)
    same(client.pipeline([["MULTI"], *reads, ["EXEC"]])[-1], [b"1"] * 3)
    time.sleep(0.1)
    same(client.must("GET", "k"), b"1")
    client.must("CLIENT", "UNPAUSE")
    until(lambda: client.must("GET", "k") == b"2", "the write runs")


def main():
    options = tally.arguments(__doc__).parse_args()
    result = tally.Tally("busy_scripts")
    for case in (
        those_who_need_its_keys_get_busy,
        a_crowd_waits_until_there_is_a_threshold,
        undeclared_keys_are_busy_too,
        scripts_without_writes_run_in_a_pause,
    ):
        with ServerProcess(options.server) as server:
            result.run(case.__name__, case, server)
    result.finish()


if __name__ == "__main__":
    main()
