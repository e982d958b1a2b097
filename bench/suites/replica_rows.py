# SPDX-License-Identifier: Apache-2.0
"""The rows of bench/compare about what replication costs in memory: a single node and a ring of two
racks, both with the same data, written at one node unless the row says otherwise.

For each kind of key: how many bytes one key (with its elements) adds to the single node, and to a
node of the ring (the mean of both); accounted (used_memory) and resident, in fresh processes, once
all tombstones are gone. The goal is the difference that the design allows: 16 bytes for a key and 9
for each of its elements that was written separately.
"""

import socket
import time

from contestant import start_node
from ring_rows import start_ring

RACKS = 2
PER_KEY, PER_ELEMENT = 16, 9
BATCH = 500
SETTLE_SECONDS = 60
VALUE = "v" * 32
HASH = "HSET {key} " + " ".join(f"f{i} {VALUE}" for i in range(10))
ELSEWHERE = None  # The commands after it go to the other rack.
# Kind, how many elements of a key are written separately, the commands for one key.
KINDS = [
    ("string", 0, ["SET {key} " + VALUE]),
    ("string with a deadline", 0, ["SET {key} " + VALUE + " EX 100000"]),
    ("string, then EXPIRE", 0, ["SET {key} " + VALUE, "EXPIRE {key} 100000"]),
    ("counter", 0, ["INCR {key}"]),
    ("counter on a string", 0, ["SET {key} 1000", "INCRBY {key} 5"]),
    ("counter of a rate limiter", 0, ["INCR {key}", "EXPIRE {key} 100000", "INCR {key}"]),
    ("counter of both racks", 0, ["INCR {key}", ELSEWHERE, "INCR {key}"]),
    ("hash of 10 at once", 0, [HASH]),
    ("hash of 10, then EXPIRE", 0, [HASH, "EXPIRE {key} 100000"]),
    ("set of 2 one by one", 2, ["SADD {key} one", "SADD {key} two"]),
    ("hash of 10 one by one", 10, [f"HSET {{key}} f{i} {VALUE}" for i in range(10)]),
    ("set of 10 one by one", 10, [f"SADD {{key}} member:{i:08}" for i in range(10)]),
    ("zset of 10 one by one", 10, [f"ZADD {{key}} {i} member:{i:08}" for i in range(10)]),
    ("hash of 10 incremented", 10, [f"HINCRBY {{key}} f{i} 1" for i in range(10)]),
    ("zset of 10 incremented", 10, [f"ZINCRBY {{key}} {i} member:{i:08}" for i in range(10)]),
    ("list of 10 at once", 0, ["RPUSH {key}" + f" {VALUE}" * 10]),
    ("list of 10 one by one", 10, [f"RPUSH {{key}} {VALUE}"] * 10),
]


class Loader:
    """A client that writes in batches, counts the replies and raises on an error."""

    def __init__(self, port):
        self.socket = socket.create_connection(("127.0.0.1", port), timeout=60)

    def close(self):
        self.socket.close()

    def run(self, lines):
        self.socket.sendall(b"".join(line.encode() + b"\r\n" for line in lines))
        replies = b""
        while replies.count(b"\r\n") < len(lines):
            part = self.socket.recv(1 << 16)
            if not part:
                raise OSError("the server closed the connection")
            replies += part
        if b"-" in replies[:1] + b"".join(replies.split(b"\r\n-")[1:]):
            raise OSError("refused: %r" % replies[:100])

    def ask(self, line):
        """A command whose reply is one bulk string."""
        self.socket.sendall(line.encode() + b"\r\n")
        reply = b""
        while b"\r\n" not in reply:
            reply += self.socket.recv(1 << 16)
        head, _, text = reply.partition(b"\r\n")
        while len(text) < int(head[1:]) + 2:
            text += self.socket.recv(1 << 16)
        return text.decode()

    def load(self, count, command):
        for first in range(0, count, BATCH):
            keys = range(first, min(count, first + BATCH))
            self.run([command.format(key="key:%012d" % i) for i in keys])


def load(ports, count, commands):
    """Sends the first command for all keys, then the second for all keys, and so on."""
    port = ports[0]
    for command in commands:
        if command is ELSEWHERE:
            port = ports[-1]
            continue
        client = Loader(port)
        client.load(count, command)
        client.close()


def purged_info(port):
    client = Loader(port)
    client.run(["MEMORY PURGE"])
    lines = dict(line.split(":", 1) for line in client.ask("INFO").splitlines() if ":" in line)
    client.close()
    return lines


def await_lease(port):
    """In its first seconds a process counts as an actor of its own, like a further rack."""
    deadline = time.monotonic() + SETTLE_SECONDS
    while purged_info(port)["ring_counts_as_rack"] == "0":
        if time.monotonic() > deadline:
            raise OSError("the node does not count as its rack")
        time.sleep(0.2)


def figures(port):
    """The numbers of INFO that matter here."""
    lines = purged_info(port)
    names = ("used_memory", "used_memory_rss", "ring_tombstones")
    keys = lines.get("db0", "keys=0").split(",")[0].split("=")[1]
    return {name: int(lines.get(name, 0)) for name in names} | {"keys": int(keys)}


class ReplicaRows:
    def __init__(self, comparison, root):
        self.comparison, self.root = comparison, root
        self.arguments = comparison.arguments

    def run(self):
        kinds = [kind for kind in KINDS if self.comparison.wanted("replicas: " + kind[0])]
        if kinds:
            print(f"{'':<34} {'':<15} {'alone':>11} {'ring':>11}", flush=True)
        for kind in kinds:
            try:
                self.row(*kind)
            except OSError as error:
                self.comparison.fail("replicas: " + kind[0], str(error))

    def row(self, kind, elements, commands):
        count = self.arguments.keys // (10 if "10" in kind else 1)
        alone = self.growth(start_node(self.arguments), count, commands)
        ring = self.growth(start_ring(self.arguments, self.root, RACKS), count, commands)
        budget = PER_KEY + PER_ELEMENT * elements
        for i, what in enumerate(("B accounted", "B resident")):
            more = ring[i] - alone[i]
            shown = [f"{each:.1f}" for each in (alone[i], ring[i])]
            self.comparison.report("replicas: " + kind, what, *shown, None, None, False)
            self.comparison.judge(f"<= {budget} more, {more:+.1f}", more <= budget)

    def growth(self, running, count, commands):
        """By how many bytes per key a node grows, accounted and resident."""
        try:
            if len(running.ports) > 1:
                for port in running.ports:
                    await_lease(port)
            before = [figures(port) for port in running.ports]
            load(running.ports, count, commands)
            deadline = time.monotonic() + SETTLE_SECONDS
            after = [figures(port) for port in running.ports]
            while any(each["keys"] < count or each["ring_tombstones"] > 0 for each in after):
                if time.monotonic() > deadline:
                    raise OSError("the ring did not settle: %s" % after)
                time.sleep(1)
                after = [figures(port) for port in running.ports]
            time.sleep(2)
            after = [figures(port) for port in running.ports]
        finally:
            running.stop()
        return [
            sum(a[name] - b[name] for a, b in zip(after, before)) / len(after) / count
            for name in ("used_memory", "used_memory_rss")
        ]
