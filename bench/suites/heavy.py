#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""What one heavy client does to the others: on three racks of one node with one thread, at the
default level, and on a primary of Redis or Valkey with two replicas.

Each case of heavy_cases.py runs on fresh processes, at a usual size and at ten times that, in
memory and durable. Meanwhile a client at each node writes other keys, once a millisecond. The table
shows their longest wait and their errors, the elections, how long the heavy client took, the CPU of
all processes until they rest, and by how much the resident memory of one has peaked.

  bench/suites/heavy.py --redis valkey-server
  bench/suites/heavy.py --only flush --modes memory --factors 10

It fails if a case causes an election, or an error for the others.
"""

import argparse
import contextlib
import multiprocessing
import os
import re
import sys
import time
from collections.abc import Iterator
from multiprocessing.synchronize import Event
from typing import Any, NamedTuple

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path.append(os.path.join(ROOT, "tests", "harness"))

from contestant import Contestant, info  # noqa: E402
from cpu_meter import CpuMeter  # noqa: E402
from heavy_cases import CASES, Case, connect  # noqa: E402
from peer_servers import await_replicas, group, peer_name  # noqa: E402
from resp_client import Error  # noqa: E402
from ring_rows import primary_of, start_ring  # noqa: E402

OTHER_KEYS = 64


class Result(NamedTuple):
    wait_ms: float
    errors: int
    elections: int
    own_ms: float
    cpu_ms: float
    peak_mb: float
    failure: str  # Of the heavy client.


def write_others(port: int, stop: Event, figures: Any) -> None:
    """`figures` are shared: the longest wait, the errors and the writes."""
    with connect(port) as client:
        while not stop.is_set():
            began = time.monotonic()
            reply = client.call("SET", "other:%d:%d" % (port, figures[2] % OTHER_KEYS), "value")
            figures[0] = max(figures[0], time.monotonic() - began)
            figures[1] += isinstance(reply, Error)
            figures[2] += 1
            time.sleep(0.001)


@contextlib.contextmanager
def other_clients(ports: list[int]) -> Iterator[list[Any]]:
    stop = multiprocessing.Event()
    figures = [multiprocessing.Array("d", 3) for _ in ports]
    clients = [
        multiprocessing.Process(target=write_others, args=(port, stop, its))
        for port, its in zip(ports, figures)
    ]
    for client in clients:
        client.start()
    try:
        yield figures
    finally:
        stop.set()
        for client, its in zip(clients, figures):
            client.join()
            its[1] += client.exitcode != 0


def resident_mb(pid: int, field: str) -> float:
    with open(f"/proc/{pid}/status", encoding="ascii") as status:
        return next(int(line.split()[1]) for line in status if line.startswith(field)) / 1000


def reset_peak(pid: int) -> float:
    with open(f"/proc/{pid}/clear_refs", "w", encoding="ascii") as file:
        file.write("5")
    return resident_mb(pid, "VmRSS")


def elections(servers: Contestant) -> int:
    return sum(int(info(port).get("ring_elections_won", 0)) for port in servers.ports)


def measure(servers: Contestant, ports: list[int], case: Case, size: int) -> Result:
    """`ports` are those that take writes."""
    meter = CpuMeter(servers)
    steps = case.run(ports, size)
    next(steps)
    meter.await_rest()
    elected = elections(servers)
    before = [reset_peak(pid) for pid in servers.pids]
    failure = ""
    with other_clients(ports) as figures:
        time.sleep(0.2)
        meter = CpuMeter(servers)

        def run() -> float:
            nonlocal failure
            began = time.monotonic()
            try:
                next(steps, None)
            except (AssertionError, OSError) as error:
                failure = str(error)[-70:]
            return time.monotonic() - began

        cpu_us, own = meter.measure(run)
    return Result(
        wait_ms=max(each[0] for each in figures) * 1000,
        errors=int(sum(each[1] for each in figures)),
        elections=elections(servers) - elected,
        own_ms=own * 1000,
        cpu_ms=cpu_us / 1000,
        peak_mb=max(resident_mb(pid, "VmHWM") - mb for pid, mb in zip(servers.pids, before)),
        failure=failure,
    )


def measure_ring(arguments: argparse.Namespace, mode: str, case: Case, size: int) -> Result:
    flags = ["--server-threads=1", "--memory-maxmemory=" + arguments.maxmemory]
    flags += ["--storage-mode=durable", "--storage-fsync=everysec"] if mode == "durable" else []
    with start_ring(arguments, ROOT, flags=flags) as ring:
        leader = primary_of(ring)
        ports = [leader] + [port for port in ring.ports if port != leader]
        return measure(ring, ports, case, size)


def measure_peer(arguments: argparse.Namespace, mode: str, case: Case, size: int) -> Result:
    flags = ["--maxmemory", arguments.maxmemory]
    flags += ["--appendonly", "yes"] if mode == "durable" else []
    with group(arguments) as add:
        peer = add(*flags)
        for _ in range(2):
            peer = add(*flags, "--replicaof", "127.0.0.1", str(peer.ports[0]))
        await_replicas(peer, 2)
        return measure(peer, peer.ports[:1], case, size)


def read_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--server", default=os.path.join(ROOT, "build", "dyno-server"))
    parser.add_argument("--redis", help="the peer: a valkey-server or redis-server")
    parser.add_argument("--only", default="", help="a regular expression for the names of cases")
    parser.add_argument("--modes", nargs="+", choices=["memory", "durable"], metavar="MODE")
    parser.add_argument("--factors", nargs="+", type=int, default=[1, 10], help="of the usual size")
    parser.add_argument("--maxmemory", default="1gb", help="of each process")
    parser.add_argument("--dyno-flags", default="")
    return parser.parse_args()


def main() -> int:
    arguments = read_arguments()
    sides = {"Dyno": measure_ring}
    if arguments.redis:
        sides[peer_name(arguments.redis) or arguments.redis] = measure_peer
    heads = "wait ms", "errors", "elections", "own ms", "CPU ms", "peak MB"
    print(" " * 64 + "".join(f"{head:>10}" for head in heads))
    harmful = 0
    for name, case in CASES.items():
        if not re.search(arguments.only, name):
            continue
        for mode in arguments.modes or ["memory", "durable"]:
            for size in (case.size * factor for factor in arguments.factors):
                for side, measure_side in sides.items():
                    result = measure_side(arguments, mode, case, size)
                    harmful += side == "Dyno" and bool(result.errors or result.elections)
                    row = f"{name:<24}{f'{size:,} {case.unit}':<19}{mode:<8}{side:<13}"
                    figures = "".join(f"{figure:>10.0f}" for figure in result[:-1])
                    print(f"{row}{figures}  {result.failure}".rstrip(), flush=True)
    print(f"heavy: {harmful} cases caused an election, or an error for others")
    return int(harmful != 0)


if __name__ == "__main__":
    sys.exit(main())
