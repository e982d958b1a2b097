#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Several clients take random turns on two keys and two databases, here and at redis-server.

differential.py has one connection, and so misses what a client's watch or wait makes of the
commands of another.  The reference tells who is blocked; all others must get its replies.
"""

import contextlib
import random
import re

import tally
from resp_client import encode
from server_process import ServerProcess
from tally import same

SEEDS, STEPS, CLIENTS = 150, 40, 3
CHOICES = {"K": "ab", "N": "01", "I": ["#%d" % i for i in range(CLIENTS)]}
# Commands that a comma joins are sent at once.  Only the last may block.
TURNS = """
    SELECT N; SWAPDB 0 1; SWAPDB 0 1; FLUSHDB; MOVE K N; COPY K K DB N REPLACE; RENAME K K; DEL K;
    RPUSH K x; RPUSH K y z; LPOP K; LRANGE K 0 -1; EXPIREAT K 1; PERSIST K; KEYS a*;
    BLPOP K 0; BRPOP K 0; BLMOVE K K LEFT RIGHT 0;
    WATCH K; WATCH K K; WATCH K; UNWATCH; RESET; MULTI, EXEC; MULTI, EXEC;
    MULTI, RPUSH K m, DEL K, EXEC; CLIENT UNBLOCK I ERROR; CLIENT UNBLOCK I, RPUSH K u""".split(";")


class Side:
    """The clients of one server."""

    def __init__(self, server, stack):
        self.onlooker, *self.clients = (stack.enter_context(server.client())
                                        for _ in range(1 + CLIENTS))
        self.ids = [client.must("CLIENT", "ID") for client in self.clients]
        self.onlooker.must("FLUSHALL")

    def begin(self, number, commands):
        """Returns the replies to all but the last, when that has run, too."""
        ids = dict(zip(CHOICES["I"], self.ids))
        requests = [[ids.get(word, word) for word in words] for words in [["PING"], *commands]]
        self.clients[number].send_raw(b"".join(map(encode, requests)))
        return [self.clients[number].read_reply() for _ in commands]

    def blocked(self):
        found = re.findall(rb"(?m)^id=(\d+) .* flags=\w*b", self.onlooker.must("CLIENT", "LIST"))
        return {number for number, each in enumerate(self.ids) if b"%d" % each in found}


def play(seed, server, reference):
    rng, story, waiting = random.Random(seed), [], set()
    with contextlib.ExitStack() as stack:
        ours, theirs = Side(server, stack), Side(reference, stack)
        while len(story) < STEPS and len(waiting) < CLIENTS:
            number = rng.choice(sorted(set(range(CLIENTS)) - waiting))
            commands = [[rng.choice(CHOICES.get(word, [word])) for word in command.split()]
                        for command in rng.choice(TURNS).split(",")]
            story.append("%d: %s" % (number, ", ".join(map(" ".join, commands))))
            told = "; ".join(story)
            same(ours.begin(number, commands), theirs.begin(number, commands), told)
            asked, waiting = waiting | {number}, theirs.blocked()
            for each in asked - waiting:
                same(ours.clients[each].read_reply(), theirs.clients[each].read_reply(), told)
        # One that is killed must not take what is pushed right afterwards.
        ends = [side.onlooker.pipeline([*[("CLIENT", "KILL", "ID", each) for each in side.ids],
                                        ("RPUSH", "a", "last"), ("LRANGE", "a", 0, -1)])
                for side in (ours, theirs)]
        same(*ends, told + "; all are killed")


def main():
    options = tally.arguments(__doc__).parse_args()
    result = tally.Tally("interleavings")
    with ServerProcess(options.server) as server, ServerProcess(options.reference) as reference:
        for seed in range(SEEDS):
            result.run("seed %d" % seed, play, seed, server, reference)
    result.finish()


if __name__ == "__main__":
    main()
