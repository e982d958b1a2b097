# SPDX-License-Identifier: Apache-2.0
"""The rows of bench/compare about what replication costs in memory: a ring of two racks beside a
single node and beside the peer, all with the same data, written at one node unless the row says
otherwise.

For each kind of key: how many bytes one key (with its elements) adds to a server, and to a node of
the ring (the mean of both); accounted (used_memory) and resident, in fresh processes, once all
tombstones are gone. One goal is the difference to the single node that the design allows: 16 bytes
for a key and 9 for each of its elements that was written separately. The other is to need no more
resident memory than the peer.
"""

import socket
import time

from contestant import info, start_node, start_redis
from ring_cost import await_leases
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
    client.close()
    return info(port)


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
        for kind in [kind for kind in KINDS if self.comparison.wanted("replicas: " + kind[0])]:
            try:
                self.row(*kind)
            except OSError as error:
                self.comparison.fail("replicas: " + kind[0], str(error))

    def row(self, kind, elements, commands):
        count = self.arguments.keys // (10 if "10" in kind else 1)
        alone = self.growth(start_node(self.arguments), count, commands)
        # At the default level, one rack would run the commands of both.
        anywhere = ["--ring-read-consistency=dc_one", "--ring-write-consistency=dc_one"]
        racks = start_ring(self.arguments, self.root, RACKS, flags=anywhere)
        ring = self.growth(racks, count, commands)
        peer = self.growth(start_redis(self.arguments), count, commands)
        name, budget = "replicas: " + kind, PER_KEY + PER_ELEMENT * elements
        for i, what in enumerate(("B accounted", "B resident")):
            more = ring[i] - alone[i]
            shown = [f"{each:.1f}" for each in (alone[i], ring[i])]
            self.comparison.report(name, what, *shown, None, None, False, ("alone", "ring"))
            # A counter of several racks keeps a subtotal for each.
            if ELSEWHERE not in commands:
                self.comparison.judge(f"<= {budget} more, {more:+.1f}", more <= budget)
        if peer[1] <= 0:
            raise OSError("the peer has not grown; expected more --keys")
        shown = [f"{each[1]:.1f}" for each in (peer, ring)]
        sides = self.comparison.peer, "ring"
        self.comparison.report(name, "B resident", *shown, ring[1] / peer[1], 1.0, False, sides)

    def growth(self, running, count, commands):
        """By how many bytes per key a node grows, accounted and resident."""
        try:
            if len(running.ports) > 1:
                await_leases(running)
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
