# SPDX-License-Identifier: Apache-2.0
"""The rows of bench/compare about keys of several owners: three racks of two nodes at the default
level, beside a primary of the peer with two replicas. Fifty clients of one node each send a
request, and then all read their replies.

owners, MSET    Of 20 random keys.
owners, MULTI   Of three SETs of random keys.
owners, LMOVE   LPUSH, LMOVE and LREM on one pair of lists, which have different owners.
"""

import argparse
import contextlib
import itertools
import os
import random
import sys
from collections.abc import Callable
from functools import partial
from typing import Any

from contestant import Contestant, ask_text
from cpu_meter import CpuMeter
from peer_servers import start_replicated
from ring_cost import CPU, Figures, RingCost
from ring_rows import RACKS, start_ring

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../tests/harness"))

from resp_client import Client, Error, encode  # noqa: E402

CLIENTS, KEYS, REQUESTS = 50, 100_000, 15_000
# Given the number of the round and of the client, and the two lists: the commands of a request.
Load = Callable[[int, int, list[str]], list[list[str]]]


def any_key() -> str:
    return "key:%d" % random.randrange(KEYS)


def mset(*_: object) -> list[list[str]]:
    return [["MSET"] + [word for _ in range(20) for word in (any_key(), "value")]]


def multi(*_: object) -> list[list[str]]:
    return [["MULTI"], *(["SET", any_key(), "value"] for _ in range(3)), ["EXEC"]]


def queue(round_: int, client: int, lists: list[str]) -> list[list[str]]:
    job = "job:%d" % client
    move = ["LMOVE", *lists, "RIGHT", "LEFT"]
    steps = ["LPUSH", lists[0], job], move, ["LREM", lists[1], "1", job]
    return [steps[(round_ + client) % 3]]


LOADS: dict[str, tuple[Load, float]] = {"MSET": (mset, 3), "MULTI": (multi, 3), "LMOVE": (queue, 5)}


def send_load(port: int, load: Load, lists: list[str]) -> None:
    with contextlib.ExitStack() as stack:
        clients = [stack.enter_context(Client(port)) for _ in range(CLIENTS)]
        for round_ in range(REQUESTS // CLIENTS):
            requests = [load(round_, number, lists) for number in range(CLIENTS)]
            for client, commands in zip(clients, requests):
                client.send_raw(b"".join(map(encode, commands)))
            for client, commands in zip(clients, requests):
                if isinstance(reply := client.read_all(len(commands))[-1], Error):
                    raise OSError(f"a request has failed: {reply!r}")


def measure(servers: Contestant, port: int, load: Load, lists: list[str]) -> Figures:
    cpu_us, _ = CpuMeter(servers).measure(partial(send_load, port, load, lists))
    return {CPU: cpu_us / REQUESTS}


class OwnerRows:
    def __init__(self, comparison: Any, root: str) -> None:
        self.root = root
        self.arguments: argparse.Namespace = comparison.arguments
        self.cost = RingCost(comparison)

    def run(self) -> None:
        for name, (load, goal) in LOADS.items():
            row = f"owners, {name}", partial(self.ring, load), goal
            self.cost.compare(partial(self.peer, load), [row])

    def peer(self, load: Load) -> Figures:
        with start_replicated(self.arguments, RACKS - 1) as peer:
            return measure(peer, peer.ports[0], load, ["waiting", "active"])

    def ring(self, load: Load) -> Figures:
        with start_ring(self.arguments, self.root, nodes=2) as ring:
            port = ring.ports[0]
            owners = ask_text(port, "RING OWNERS waiting")
            names = ("active:%d" % number for number in itertools.count())
            other = next(name for name in names if ask_text(port, "RING OWNERS " + name) != owners)
            return measure(ring, port, load, ["waiting", other])
