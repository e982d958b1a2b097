# SPDX-License-Identifier: Apache-2.0
"""Records what clients send and are told, for the checker in tests/linearizability."""

import dataclasses
import itertools
import subprocess
import time

import resp_client
from ring_writer import NOT_APPLIED, UNKNOWN

# A request whose node has died may be on its way to another, which has ring.timeout to run it.
ORPHAN_US = 3_000_000
_connections = itertools.count(1)


def now_us():
    return time.monotonic_ns() // 1000


@dataclasses.dataclass
class Call:
    """`commands` are what it means to the checker; `sent`, if other words are to be sent for it."""

    key: str
    commands: list
    sent: list = None
    node: object = None
    connection: int = 0
    begin: int = 0
    end: int = 0
    outcome: str = "unknown"
    reply: bytes = b""  # Empty: the connection was lost.

    def value(self):
        return resp_client.parse(self.reply)[0]

    def error(self):
        return self.reply[1:-2].decode() if self.reply else "connection lost"

    def record(self):
        end = self.end if self.reply else self.end + ORPHAN_US
        head = [self.key, self.outcome, self.begin, end, self.connection, self.reply]
        fields = resp_client.encode(head).partition(b"\r\n")[2]
        commands = b"".join(map(resp_client.encode, self.commands))
        return b"*%d\r\n" % (len(head) + len(self.commands)) + fields + commands


def outcome_of(reply):
    """Any other error counts as a result, which the checker has to find right."""
    if reply.startswith(b"-") and reply[1:].startswith(NOT_APPLIED + (b"EXECABORT",)):
        return "refused"
    return "unknown" if reply.startswith(b"-") and reply[1:].startswith(UNKNOWN) else "done"


class RecordedClient:
    """One connection, whose calls are appended to `history`."""

    def __init__(self, ring, node, history):
        self.client = ring.client(node)
        self.node, self.history = node, history
        self.number = next(_connections)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.client.close()

    def run(self, *calls):
        """As one pipeline. Raises ConnectionError or Closed if the connection is lost."""
        for call in calls:
            call.node, call.connection, call.begin = self.node, self.number, now_us()
            call.sent = call.sent or call.commands
        try:
            requests = (words for call in calls for words in call.sent)
            self.client.send_raw(b"".join(map(resp_client.encode, requests)))
            for call in calls:
                call.reply = [self._read() for _ in call.sent][-1]
                call.end, call.outcome = now_us(), outcome_of(call.reply)
        finally:
            for call in calls:
                call.end = call.end or now_us()
            self.history.extend(calls)

    def call(self, key, *words):
        call = Call(key, [words])
        self.run(call)
        return call

    def _read(self):
        buffer = self.client.buf
        _, end = resp_client.parse(buffer, 0, self.client.fill)
        reply = bytes(buffer[:end])
        del buffer[:end]
        return reply


def verdict_on(history, judge, path):
    """What the program `judge` says; its first word is the verdict."""
    with open(path, "wb") as file:
        file.writelines(call.record() for call in history)
    done = subprocess.run([judge, path], stdout=subprocess.PIPE, check=False)
    assert done.returncode in (0, 1), "%s ended with %d" % (judge, done.returncode)
    return done.stdout.decode(errors="replace")
