#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Scripts that mean harm, or take long: they end with an error, and others are served meanwhile."""

import os
import sys
import threading
import time

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))

# pylint: disable=wrong-import-position
import tally
from resp_client import Error
from server_process import ServerProcess
from tally import ALLOWANCE, PATIENCE, heavy, require, same, until
from waits import Waits

ENDLESS = "while true do end"

# Passes thousands of arguments to a coroutine when there is no memory left for its stack.
RESUME_WITHOUT_MEMORY = """
    local new, wrapped = coroutine.create(function() end), coroutine.wrap(function() end)
    local arguments, kept, count = {}, {}, 0
    for i = 1, 7000 do arguments[i], kept[i] = i, false end
    local function fill(size)
        local text = ('x'):rep(size)
        while true do count = count + 1 kept[count] = text .. count end
    end
    local function go(...)
        select('#', 1, 1, 1, 1, 1, 1, 1, 1, ...)
        pcall(fill, 1e6) pcall(fill, 1e4)
        %s
    end
    go(unpack(arguments))"""
REPEATED = "local t, s = {}, ('x'):rep(1e6) for i = 1, 300 do t[i] = s end "

# Each gets an error with these words, and the next script runs.
HARMFUL = [
    ("return string.rep('x', 2^30)", b"not enough memory"),
    ("local t = {} while true do t[#t + 1] = ('x'):rep(2^20) .. #t end", b"not enough memory"),
    ("local s = 'x' while true do s = s .. s end", b"not enough memory"),
    ("local function f() return f() + 1 end return f()", b"stack overflow"),
    ("local function f() return pcall(f) end f()", None),
    ("local function f() return coroutine.wrap(f)() end return f()", b"overflow"),
    ("local t = setmetatable({}, {}) getmetatable(t).__index = t return t.x", b"loop"),
    ("return string.find(string.rep('a', 2^20), string.rep('a?', 2^19))", b"pattern too long"),
    ("return string.gfind('a', string.rep('a?', 2^19))()", b"pattern too long"),
    ("return string.gsub(string.rep('a', 4000), string.rep('a?', 4000), '')", None),
    ("return unpack({}, -2, 2147483646)", b"too many results"),
    ("return unpack({}, 1, 1e8)", b"too many results"),
    ("return loadstring(string.rep('(', 1e6))()", b"nil value"),
    ("local t = ('x'):rep(200) for i = 1, 40 do t = {t, t} end return t", b"too long"),
    ("return redis.call(unpack({}, 1, 7000))", b"must be strings or integers"),
    ("error({})", b"unknown error"),
    ("error(setmetatable({}, {__index = error}))", b"unknown error"),
    ("error()", b"nil"),
    ("return string.format('%99999d', 1)", b"invalid format"),
    ("return ('x'):rep(-1)", None),
    ("return table.concat({}, 'x', 1, 2^31)", None),
    ("return coroutine.yield(1)", b"attempt to yield"),
    ("xpcall(function() error('x') end, function() error('y') end)", None),
    ("setmetatable(_G, nil)", b"protected"),
    (RESUME_WITHOUT_MEMORY % "coroutine.resume(new, ...)", b"not enough memory"),
    (RESUME_WITHOUT_MEMORY % "wrapped(...)", b"not enough memory"),
    (REPEATED + "return redis.call('RPUSH', 'list', unpack(t))", b"more bytes"),
]


def require_end(client, text, words):
    """The script ends; with an error that has these words, if any are given."""
    reply = client.call("EVAL", text, 0)
    right = words is None or (isinstance(reply, Error) and words in reply)
    require(right, "%s: %.200r" % (text, reply))


def harm_ends(server):
    with server.client() as client:
        for text, words in HARMFUL:
            require_end(client, text, words)
            require(client.must("EVAL", "return ARGV[1]", 0, "fine") == b"fine", text)
        reply = client.call("EVAL", "local t = {} t[1] = t return t", 0)
        while isinstance(reply, list):
            reply = reply[0]
        require(b"stack limit" in reply, "a table in itself: %r" % reply)


def kill_until_dead(client):
    """A script is long only after a second."""
    for _ in range(int(100 * ALLOWANCE)):
        reply = client.call("SCRIPT", "KILL")
        if not (isinstance(reply, Error) and reply.startswith(b"NOTBUSY")):
            return reply
        time.sleep(0.1)
    return reply


def endless_is_killed(server):
    """Whatever it catches, as long as it has written nothing; others go on meanwhile."""
    texts = [
        ENDLESS,
        "while true do pcall(function() while true do end end) end",
        "while true do coroutine.wrap(function() while true do end end)() end",
        "while true do pcall(coroutine.wrap(function() while true do end end)) end",
        "while true do redis.call('GET', KEYS[1]) end",
        "local function f() for i = 1, 9 do coroutine.resume(coroutine.create(f)) end end f()",
        "local function f() for i = 1, 9 do pcall(coroutine.wrap(f)) end end f()",
        "return pcall(pcall, function() while true do end end)",
        "local function f() while true do end end xpcall(f, f)",
    ]
    for text in texts:
        waits_around(server, text).require_under(2 * ALLOWANCE, text)


def waits_around(server, text):
    """Of another client while the script runs, and for its end after the kill."""
    waits = Waits(server.process.pid)
    with server.client() as looking, server.client() as client:
        client.must("SET", "held", "x", "PX", 200)
        client.send("EVAL", text, 1, "held")
        until = time.monotonic() + 0.8
        while time.monotonic() < until:
            with waits.measure():
                looking.must("SET", "free", "x", "PX", 1)
        require(kill_until_dead(looking) == b"OK", text)
        with waits.measure():
            reply = client.read()
        require(isinstance(reply, Error) and b"SCRIPT KILL" in reply, "%r" % reply)
        client.must("SET", "held", "y")
    return waits


def many_wait_for_a_script(server):
    """However many clients want the key of an endless script: others are served, one of them kills
    it, and nothing else does."""
    with server.client() as looking:
        looking.must("DEL", "k")
        clients = [server.client() for _ in range(120)]
        clients[0].send("EVAL", ENDLESS, 1, "k")
        time.sleep(0.2)
        for client in clients[1:]:
            client.send("GET", "k")
        until = time.monotonic() + 2
        while time.monotonic() < until:
            looking.must("SET", "free", "x")
        require(kill_until_dead(looking) == b"OK", "it was ended before")
        require(isinstance(clients[0].read(), Error), "it is ended")
        for client in clients[1:]:
            require(client.read() is None, "the others go on")
            client.close()
        clients[0].close()


def large_replies_are_refused(server):
    with server.client() as client:
        client.must("SET", "v", "x" * (1 << 20))
        text = "local t = {'MGET'} for i = 2, 300 do t[i] = 'v' end return #redis.call(unpack(t))"
        reply = client.call("EVAL", text, 1, "v")
        require(isinstance(reply, Error) and b"more bytes" in reply, "%.200r" % reply)
        require(client.must("EVAL", "return #redis.call('GET', 'v')", 1, "v") == 1 << 20, "fine")


def errors_count_once(server):
    with server.client() as client:
        client.must("SET", "text", "x")
        for text in (
            "redis.call('INCR', 'text')",
            "return redis.pcall('INCR', 'text')",
            "redis.pcall('NOSUCH')",
            "redis.call('NOSUCH')",
            "error('own')",
        ):
            client.must("CONFIG", "RESETSTAT")
            client.call("EVAL", text, 1, "text")
            said = bytes(client.must("INFO", "errorstats", "stats"))
            require(b"ERR:count=1\r" in said and b"total_error_replies:1\r" in said, text)


def log_lines_are_cut(server):
    with server.client() as client:
        client.must("EVAL", REPEATED + "redis.log(redis.LOG_WARNING, unpack(t))", 0)
    require(len(server.log()) < 100_000, "the log has it all")


@heavy
def compiled_scripts_leave_room(server):
    with server.client() as client:
        for i in range(20):
            client.must("SCRIPT", "LOAD", "local a --%d\n" % i + "a = function() end " * 200_000)
        same(client.call("EVAL", "return #('x'):rep(2^23)", 0), 2**23)
        client.must("SCRIPT", "FLUSH")


def deep_recursion_has_its_stack(command):
    """By default that of threads follows the limit, and is only 2 MiB where there is none."""
    text = """
        local function nest(depth)
            if depth == 0 then return #cmsgpack.unpack(('\\145'):rep(7900) .. '\\1') end
            return (('a'):gsub('a', function() return nest(depth - 1) end))
        end
        return nest(195)"""
    small = "sh -c 'ulimit -s 1024; exec \"$0\" \"$@\"' " + os.path.abspath(command)
    with ServerProcess(small) as server, server.client() as client:
        same(client.call("EVAL", text, 0), b"1")


def library(name, body, before=""):
    text = "#!lua name=%s\n%s redis.register_function('%s', function() %s end)"
    return text % (name, before, name, body)


def endless_function_is_shown_and_killed(server):
    with server.client() as client, server.client() as other:
        client.must("FUNCTION", "LOAD", library("spin", ENDLESS))
        client.send("FCALL", "SPIN", 0)
        until(lambda: other.must("FUNCTION", "STATS")[1], "it is shown")
        other.must("FUNCTION", "FLUSH")
        shown = other.must("FUNCTION", "STATS")[1]
        same(shown[:5], [b"name", b"spin", b"command", [b"FCALL", b"SPIN", b"0"], b"duration_ms"])
        other.must("FUNCTION", "KILL")
        require(b"killed by user" in client.read(), "it was not killed")
        same(other.must("FUNCTION", "STATS")[1], None)


def libraries_are_bounded(server):
    hoard = "local s = ('x'):rep(2^20) while true do kept[#kept + 1] = s .. #kept end"
    with server.client() as client:
        client.must("FUNCTION", "LOAD", library("hoard", hoard, "local kept = {}"))
        require(b"not enough memory" in client.call("FCALL", "hoard", 0), "it got all it wanted")
        same(client.call("EVAL", "return #('x'):rep(2^23)", 0), 2**23)
        for count, padding in ((256, ""), (16, " " * 10**6)):
            client.must("FUNCTION", "FLUSH")
            for i in range(count):
                client.must("FUNCTION", "LOAD", library("f%d" % i, padding))
            refusal = client.call("FUNCTION", "LOAD", library("more", padding))
            same(refusal, b"ERR No room for more libraries")
            client.must("FUNCTION", "LOAD", "REPLACE", library("f0", padding))


def writer_is_not_killed(server):
    text = "redis.call('SET', KEYS[1], 1) local a = os.clock() while os.clock() - a < 3 do end"
    with server.client() as looking, server.client() as client:
        client.send("EVAL", text, 1, "k")
        require(kill_until_dead(looking).startswith(b"UNKILLABLE"), "it was killed")
        require(client.read() is None, "it did not end well")
        require(client.must("GET", "k") == b"1", "what it wrote is gone")


def server_ends(server):
    """Nobody has to kill a script for that."""
    with server.client() as client:
        client.send("EVAL", ENDLESS, 0)
        time.sleep(0.3)
        server.process.terminate()
        require(server.process.wait(PATIENCE) == 0, "the process ended badly")


def increments_are_atomic(server):
    text = "local n = redis.call('GET', KEYS[1]) or 0 return redis.call('SET', KEYS[1], n + 1)"

    def run():
        with server.client() as client:
            client.pipeline([("EVAL", text, 1, "sum")] * 2000)

    threads = [threading.Thread(target=run) for _ in range(4)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    with server.client() as client:
        require(client.must("GET", "sum") == b"8000", "increments are lost")


def other_keys_are_used(server):
    """As in Redis; also by a script that used only its own so far, and has written. Nobody sees
    half of it."""
    text = """
        redis.call('INCR', KEYS[1])
        if ARGV[1] ~= '' then redis.call('INCR', ARGV[1]) end
        return redis.call('MGET', 'one', 'two')"""
    errors = []

    def run(script):
        with server.client() as client:
            for _ in range(300):
                one, two = client.must("EVAL", script, 1, "one", "two")
                if one != two:
                    errors.append((one, two))

    def disturb():
        with server.client() as client:
            client.pipeline([("MSET", "three", i, "two%d" % i, i) for i in range(5000)])

    with server.client() as client:
        for i in range(10):
            script = text + " -- %d" % i
            client.must("DEL", "one", "two")
            client.must("EVAL", "redis.call('INCR', KEYS[1])", 1, "one")
            client.must("EVAL", "redis.call('INCR', 'two')", 0)
            threads = [threading.Thread(target=run, args=(script,)) for _ in range(2)]
            threads.append(threading.Thread(target=disturb))
            for thread in threads:
                thread.start()
            for thread in threads:
                thread.join()
            require(not errors, "%r" % errors[:3])
            require(client.must("MGET", "one", "two") == [b"601", b"601"], "some are lost")
        require(len(client.must("EVAL", "return redis.call('KEYS', 'o*')", 0)) == 1, "KEYS")


def milliseconds(time_reply):
    return int(time_reply[0]) * 1000 + int(time_reply[1]) // 1000


def deadlines_begin_with_their_command(server):
    """Not with the pipeline, nor before the command has its key: locks would be too short."""
    slow = ("EVAL", "local a = os.clock() while os.clock() - a < 0.001 do end", 0)
    lock = ("SET", "lock", "v", "PX", 100)
    with server.client() as client:
        replies = client.pipeline([slow] * 28 + [("TIME",), lock, ("PEXPIRETIME", "lock")])
        left = replies[-1] - milliseconds(replies[-3])
        require(left >= 100, "the lock had %d ms left" % left)
        replies = client.pipeline([slow] * 28 + [("TIME",), ("BLPOP", "none", 0.1), ("TIME",)])
        took = milliseconds(replies[-1]) - milliseconds(replies[-3])
        require(took >= 100, "BLPOP waited for %d ms" % took)
    text = "local a = os.clock() while os.clock() - a < 0.3 do end return redis.call('TIME')"
    with server.client() as client, server.client() as other:
        client.send("EVAL", text, 1, "lock")
        time.sleep(0.1)
        deadline = other.pipeline([lock, ("PEXPIRETIME", "lock")])[1]
        left = deadline - milliseconds(client.read())
        require(left >= 100, "the lock had %d ms left when the key was free" % left)


def a_long_concatenation_leaves_no_buffer(program):
    with ServerProcess(program) as server, server.client() as client:
        client.must("EVAL", "return #(ARGV[1] .. 'x')", 0, bytes(20_000_000))
        used = int(client.must("INFO", "memory").split(b"used_memory_lua:")[1].split()[0])
        require(used < 1_000_000, "Lua keeps %d bytes" % used)


def main():
    options = tally.arguments(__doc__).parse_args()
    result = tally.Tally("scripts")
    with ServerProcess(options.server) as server:
        # Who waits for a script keeps waiting, however slow the machine is; see busy_scripts.py.
        server.client().must("CONFIG", "SET", "busy-reply-threshold", 0)
        for case in (
            increments_are_atomic,
            deadlines_begin_with_their_command,
            other_keys_are_used,
            harm_ends,
            large_replies_are_refused,
            errors_count_once,
            log_lines_are_cut,
            compiled_scripts_leave_room,
            endless_is_killed,
            endless_function_is_shown_and_killed,
            libraries_are_bounded,
            many_wait_for_a_script,
            writer_is_not_killed,
            server_ends,
        ):
            result.run(case.__name__, case, server)
    result.run("deep recursion", deep_recursion_has_its_stack, options.server)
    result.run("concatenation", a_long_concatenation_leaves_no_buffer, options.server)
    result.finish()


if __name__ == "__main__":
    main()
