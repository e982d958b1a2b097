#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A loop that changes hands in the middle of a round owes its other clients the rest of it.

One network thread.  A GET of a large string, which never lets go of the loop, keeps it busy until
the client under test and one with a long command both have sent: so both are in the next round, the
long command has its loop taken over, and what was still to do for the first client is done by
another thread.
"""

import os
import re
import select
import socket
import sys
import time

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))

# pylint: disable=wrong-import-position
import resp_client
import tally
from server_process import ServerProcess
from tally import require, until

ROUNDS = 5
LARGE = 32 << 20


class Round:
    """Four connections to a server with one thread."""

    def __init__(self, server):
        self.busy, self.tested = server.client(), server.client()
        self.long, self.looking = server.client(), server.client()

    def run(self, *words):
        """Send `words` in one round with a command that takes a while, and ahead of it."""
        self.busy.send("GET", "large")
        self.tested.send(*words)
        self.long.send("DEBUG", "SLEEP", "0.05")
        self.busy.read()
        require(self.long.read() == b"OK", "DEBUG SLEEP")


def blocked_is_shown(server):
    """A client that began to wait is listed as waiting, and is served and times out."""
    each = Round(server)
    for _ in range(ROUNDS):
        each.run("BLPOP", "queue", "0")
        until(lambda: resp_client.blocked_clients(each.looking) == 1, "it is listed as blocked")
        each.looking.must("RPUSH", "queue", "a")
        require(each.tested.read() == [b"queue", b"a"], "not served")
        each.run("BLPOP", "queue", "0.1")
        require(each.tested.read() is None, "did not time out")
        require(resp_client.blocked_clients(each.looking) == 0, "still listed as blocked")


def quit_ends(server):
    """QUIT ends a connection that gets no replies."""
    looking = server.client()
    for _ in range(ROUNDS):
        each = Round(server)
        each.tested.must("CLIENT", "SETNAME", "tested")
        each.tested.send("CLIENT", "REPLY", "OFF")
        each.run("QUIT")
        until(
            lambda: b"name=tested" not in bytes(looking.must("CLIENT", "LIST")),
            "QUIT closes the connection",
        )


def replies_in_order(server):
    """A pipeline that was cut anywhere is answered whole and in order."""
    each = Round(server)
    each.looking.must("SET", "counter", "0")
    number = 0
    for _ in range(ROUNDS):
        wire = resp_client.encode(["INCRBY", "counter", "1"]) * 100
        each.busy.send("GET", "large")
        each.tested.send_raw(wire)
        each.long.send("DEBUG", "SLEEP", "0.05")
        each.tested.send_raw(wire)
        replies = each.tested.read_all(200)
        require(replies == list(range(number + 1, number + 201)), "replies: %r" % replies[:5])
        number += 200
        each.busy.read()
        each.long.read()


def waits_for_a_script(server):
    """A client that wants what a long command holds keeps nobody else waiting."""
    each = Round(server)
    for words in (("GET", "held"), ("SET", "held", "1"), ("DEL", "{held}1", "held")):
        each.long.send("EVAL", "while true do end", 1, "held")
        time.sleep(0.05)
        each.tested.send(*words)
        time.sleep(0.05)
        require(each.looking.must("PING") == b"PONG", "another client")
        until(lambda: each.looking.call("SCRIPT", "KILL") == b"OK", "the script goes on")
        require(isinstance(each.long.read(), resp_client.Error), "the script was not killed")
        require(not isinstance(each.tested.read(), resp_client.Error), "what waited was refused")


def kill_script(each):
    until(lambda: each.looking.call("SCRIPT", "KILL") == b"OK", "the script goes on")
    require(isinstance(each.long.read(), resp_client.Error), "the script was not killed")


def leaves_beside_a_script(server):
    """Clients that waited for what a script holds, or watched it, leave without waiting for it."""
    each = Round(server)
    # The second one holds every slot, since it asks for a key that it did not name.
    for text, keys in (("", ["held"]), ("redis.call('GET', 'other')", [])):
        waiting = [server.client() for _ in range(4)]
        for client in waiting:
            client.send("BLPOP", "held", "1")
        watching = [server.client() for _ in range(4)]
        for client in watching:
            client.must("WATCH", "held")

        def have_waited():  # On a busy machine the first may have done so already.
            return len(select.select([client.sock for client in waiting], [], [], 0)[0])

        until(lambda: resp_client.blocked_clients(each.looking) + have_waited() >= 4, "all wait")
        each.long.send("EVAL", text + " while true do end", len(keys), *keys)
        time.sleep(0.05)
        for client in watching:
            client.close()
        require(each.looking.must("PING") == b"PONG", "another client")
        for client in waiting:
            require(client.read() is None, "BLPOP has timed out")
            client.close()
        require(each.looking.must("PING") == b"PONG", "another client")
        kill_script(each)
        each.looking.must("RPUSH", "held", "a")
        require(each.looking.must("LPOP", "held") == b"a", "it was given to who had left")


def serves_beside_a_script(server):
    """A short command whose key leads to another one that a script holds."""
    each = Round(server)
    mover = server.client()
    mover.send("BLMOVE", "source", "held", "LEFT", "RIGHT", 0)
    until(lambda: resp_client.blocked_clients(each.looking) == 1, "it waits")
    each.long.send("EVAL", "while true do end", 1, "held")
    time.sleep(0.05)
    each.tested.send("GET", "source")
    time.sleep(0.05)
    require(each.looking.must("PING") == b"PONG", "another client")
    kill_script(each)
    require(each.tested.read() is None, "GET")
    mover.close()


def waits_for_a_thread(server):
    """A client that has finished sending is served when all spare threads were taken."""
    each = Round(server)
    each.long.send("EVAL", "while true do end", 1, "held")
    crowd = [server.client() for _ in range(40)]
    for client in crowd:
        time.sleep(0.03)
        client.send("EVAL", "return 1", 1, "held")
    each.tested.send("EVAL", "return 7", 1, "free")
    each.tested.sock.shutdown(socket.SHUT_WR)
    time.sleep(0.1)
    kill_script(each)
    require(each.tested.read() == 7, "its script")
    for client in crowd:
        client.close()


def evicts_beside_a_script(server):
    """Room is made elsewhere than where a long command is."""
    each = Round(server)
    each.looking.must("DEL", "large")
    used = int(resp_client.info(each.looking, "memory")["used_memory"])
    each.looking.must("CONFIG", "SET", "maxmemory-policy", "allkeys-lru")
    each.looking.must("CONFIG", "SET", "maxmemory", used + (16 << 20))
    each.tested.pipeline([("SET", "a%d" % i, "x" * 1000) for i in range(20000)])
    each.long.send("EVAL", "while true do end", 1, "held")
    time.sleep(0.05)
    # None of these is in the slot that the script holds.
    each.tested.pipeline([("SET", "{b}%d" % i, "x" * 1000) for i in range(10000)])
    kill_script(each)
    evicted = int(resp_client.info(each.looking, "stats")["evicted_keys"])
    require(evicted > 10000, "%d keys were evicted" % evicted)


def evicts_between_commands(server):
    """One call frees far less than is due, and no further command comes."""
    with server.client() as client:
        client.must("CONFIG", "SET", "maxmemory", 0, "maxmemory-policy", "allkeys-lru")
        client.must("FLUSHALL", "SYNC")
        client.must("EVAL", "for i = 1, 100000 do redis.call('SET', i, ARGV[1]) end", 0, "v" * 100)
        client.must("CONFIG", "SET", "maxmemory", 1)
        # Each of these evicts for half a millisecond, too: some hundred keys.
        for _ in range(40):
            if client.must("DBSIZE") == 0:
                return
            time.sleep(0.25 * tally.ALLOWANCE)
        raise AssertionError("%d keys are left" % client.must("DBSIZE"))


def frees_between_commands(server):
    """Commands that are too short for a takeover replaced values faster than these were freed."""
    with server.client() as client:
        client.must("CONFIG", "SET", "maxmemory", 0)
        client.must("ZADD", "source", *[each for i in range(2000) for each in (i, "m%d" % i)])
        commands = [("ZUNIONSTORE", "copy", 1, "source")] * 3000 + [("INFO", "memory")]
        pending = re.search(rb"lazyfree_pending_objects:(\d+)", client.pipeline(commands)[-1])
        client.must("DEL", "source", "copy")
    require(int(pending[1]) < 300, pending[0])


def expires_between_commands(server):
    """Scripts created keys far faster than these were removed when they had expired."""
    script = "for i = 1, 250 do redis.call('SET', KEYS[1] .. i, 'v', 'PX', 1) end"
    with server.client() as client:
        commands = [("EVAL", script, 1, "{%d}" % i) for i in range(2000)]
        left = client.pipeline([("FLUSHALL",), *commands, ("DBSIZE",)])[-1]
    require(left < 150_000, "%d of 500,000 keys are left" % left)


def swaps_beside_a_flush(server):
    """The flush went on in what had become another database."""
    keys = ["new%d" % i for i in range(200)]
    with server.client() as flusher, server.client() as client:
        client.must("SET", "other", 1)
        flusher.must("SELECT", 1)
        flusher.must("EVAL", "for i = 1, 400000 do redis.call('SET', i, i) end", 0)
        flusher.send("FLUSHDB")
        time.sleep(0.003)
        client.pipeline([("SWAPDB", 0, 1), *[("SET", key, 1) for key in keys]])
        flusher.read_reply()
        require(client.must("EXISTS", *keys) == len(keys), "writes were flushed")
        require(client.must("DBSIZE") % 400_000 == len(keys), "only some keys were flushed")


def main():
    options = tally.arguments(__doc__).parse_args()
    result = tally.Tally("takeover")
    flags = {"server-threads": "1", "client-enable-debug-command": "yes"}
    with ServerProcess(options.server, dyno_options=flags) as server:
        with server.client() as client:
            client.must("SETRANGE", "large", str(LARGE), "x")
        for case in (
            blocked_is_shown,
            quit_ends,
            replies_in_order,
            waits_for_a_script,
            leaves_beside_a_script,
            serves_beside_a_script,
            waits_for_a_thread,
            evicts_beside_a_script,
            evicts_between_commands,
            frees_between_commands,
            expires_between_commands,
            swaps_beside_a_flush,
        ):
            result.run(case.__name__, case, server)
    result.finish()


if __name__ == "__main__":
    main()
