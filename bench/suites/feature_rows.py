# SPDX-License-Identifier: Apache-2.0
"""The rows of bench/compare about every feature at the default level (feature_loads.py).

Each load gets fresh processes in each of five setups, and runs with and without a pipeline. A ring
is asked at the first rack, which leads, and at the last. The peer waits for no replica. Memory is
what the process that is asked first has gained, and p99 is without a pipeline, at --rate divided by
the load's weight. Each setup ends with the geometric mean of its ratios of CPU, and its worst rows.

  bench/compare --only '^feature racks,.* P=16 leader'
"""

import argparse
import contextlib
import os
import socket
import statistics
import subprocess
import sys
import tempfile
import threading
from collections import defaultdict
from collections.abc import Iterator
from functools import partial
from typing import Any, NamedTuple

from contestant import Contestant, free_port, info, start_node
from cpu_meter import CpuMeter
from feature_loads import LOADS, Load
from peer_servers import await_replicas, group
from ring_cost import CPU, P99, RATE, RESIDENT, Figures, RingCost
from ring_rows import RACKS, start_ring

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../tests/harness"))

from resp_client import Client  # noqa: E402


class Setup(NamedTuple):
    nodes: int  # To a rack; 0: a single node.
    is_durable: bool
    goal: float  # Of the mean. That of a row is twice as high.


class Case(NamedTuple):
    pipeline: int
    entry: str


SETUPS = {
    "node": Setup(0, False, 0.5),
    "durable node": Setup(0, True, 0.75),
    "racks": Setup(1, False, 0.9),
    "durable racks": Setup(1, True, 0.9),
    "racks of two": Setup(2, False, 1.4),
}
PIPELINES = 16, 1
LEADER, FOLLOWER = "leader", "follower"
SUBSCRIBERS, WORST = 4, 3
Measured = dict[Case, Figures]


@contextlib.contextmanager
def start_setup(
    arguments: argparse.Namespace, root: str, setup: Setup, flags: list[str]
) -> Iterator[Contestant]:
    if setup.is_durable:  # As the peer is set up.
        flags = ["--storage-mode=durable", "--storage-fsync=everysec", *flags]
    with tempfile.TemporaryDirectory() as folder:
        if setup.nodes:
            servers = start_ring(arguments, root, nodes=setup.nodes, flags=flags)
        else:
            servers = start_node(arguments, "--storage-path=" + folder, *flags)
        with servers:
            yield servers


def flags_of(load: Load, keys: int) -> list[str]:
    flags = ["-d", str(load.size), "--group", str(load.group)]
    # Fifty pipelines of large values take a disk some seconds.
    flags += ["-r", str(max(keys // load.weight, 1)), "--timeout", "60s"]
    for request in load.requests:
        first, *others = request.split(" ; ")
        flags += ["--command", first, *(word for each in others for word in ("--then", each))]
    return flags + (["--tls", "--insecure"] if load.is_tls else [])


def filling_of(load: Load) -> list[str]:
    flags = [word for each in load.fill for word in ("--load-command", each)]
    flags += [word for each in load.prepare for word in ("--prepare", each)]
    return [*flags, "--load"] if load.fill else []


def drain(link: socket.socket) -> None:
    while link.recv(1 << 20):
        pass


@contextlib.contextmanager
def beside(arguments: argparse.Namespace, port: int, command: str) -> Iterator[None]:
    with contextlib.ExitStack() as stack:
        if command.startswith("SUBSCRIBE"):
            for _ in range(SUBSCRIBERS):
                link = stack.enter_context(socket.create_connection(("127.0.0.1", port)))
                link.sendall(command.encode() + b"\r\n")
                link.recv(1024)
                thread = threading.Thread(target=drain, args=(link,))
                thread.start()
                stack.callback(thread.join)
                stack.callback(link.shutdown, socket.SHUT_RDWR)
        elif command:
            words = [arguments.bench, "-q", "--no-info", "-p", str(port)]
            words += ["--command", command, "--duration", "1h"]
            workers = stack.enter_context(subprocess.Popen(words, stdout=subprocess.DEVNULL))
            stack.callback(workers.kill)
        yield


def tls_port_of(port: int) -> int:
    with Client(port) as client:
        return int(client.must("CONFIG", "GET", "tls-port")[1])


def resident_mb(port: int) -> float:
    return int(info(port)["used_memory_rss"]) / 1e6


class FeatureRows:
    def __init__(self, comparison: Any, root: str) -> None:
        self.comparison, self.root = comparison, root
        self.arguments: argparse.Namespace = comparison.arguments
        self.cost = RingCost(comparison)

    def run(self) -> None:
        for title, setup in SETUPS.items():
            ratios: dict[Case, dict[str, float]] = defaultdict(dict)
            for name, load in LOADS.items():
                if load.needs_replicas and setup.nodes == 0:
                    continue
                for case, ratio in self.compare(f"feature {title}, {name}", setup, load).items():
                    if load.instead is None:
                        ratios[case][name] = ratio
            for case, of_loads in ratios.items():
                self.sum_up(self.row_name(f"feature {title}", setup, case), of_loads, setup.goal)

    @staticmethod
    def row_name(head: str, setup: Setup, case: Case) -> str:
        return f"{head} P={case.pipeline}" + (f" {case.entry}" if setup.nodes else "")

    def compare(self, head: str, setup: Setup, load: Load) -> dict[Case, float]:
        """Prints the rows that are wanted, and returns their ratios of CPU."""
        entries = [LEADER, FOLLOWER] if setup.nodes else [LEADER]
        names = {
            Case(pipeline, entry): self.row_name(head, setup, Case(pipeline, entry))
            for entry in entries
            for pipeline in PIPELINES
        }
        cases = [case for case, name in names.items() if self.comparison.wanted(name)]
        if not cases:
            return {}
        of_peer = list(dict.fromkeys(Case(case.pipeline, LEADER) for case in cases))
        try:
            rounds = [
                (self.peer(setup, load.instead or load, of_peer), self.dyno(setup, load, cases))
                for _ in range(self.arguments.ring_rounds)
            ]
        except OSError as error:
            self.comparison.fail(head, str(error))
            return {}
        ratios = {}
        for case in cases:
            theirs = [peer[Case(case.pipeline, LEADER)] for peer, _ in rounds]
            ours = [dyno[case] for _, dyno in rounds]
            goal = None if load.instead else 2 * setup.goal
            ratios[case] = self.cost.report(names[case], goal, (theirs, ours))
        return ratios

    def sum_up(self, name: str, ratios: dict[str, float], goal: float) -> None:
        mean = statistics.geometric_mean(ratios.values())
        self.comparison.report(name, f"mean of {len(ratios)}", "", "", mean, goal, False)
        for load in sorted(ratios, key=ratios.__getitem__, reverse=True)[:WORST]:
            self.comparison.report(name, "worst: " + load, "", "", ratios[load], None, False)

    def certificate(self) -> tuple[str, str]:
        """Its file, and that of its key."""
        files = [os.path.join(self.comparison.folder, name) for name in ("cert.pem", "key.pem")]
        if not os.path.exists(files[0]):
            words = ["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=a"]
            words += ["-out", files[0], "-keyout", files[1]]
            subprocess.run(words, capture_output=True, check=True)
        return files[0], files[1]

    def peer(self, setup: Setup, load: Load, cases: list[Case]) -> Measured:
        flags = ["--appendonly", "yes"] if setup.is_durable else []
        tls = []
        if load.is_tls:
            cert, key = self.certificate()
            tls = ["--tls-port", str(tls_port := free_port()), "--tls-auth-clients", "no"]
            tls += ["--tls-cert-file", cert, "--tls-key-file", key]
        with group(self.arguments) as add:
            peer = add(*flags, *tls)
            replicas = RACKS - 1 if setup.nodes else 0
            for _ in range(replicas):
                peer = add(*flags, "--replicaof", "127.0.0.1", str(peer.ports[0]))
            await_replicas(peer, replicas)
            return self.measure(peer, {LEADER: tls_port if tls else peer.ports[0]}, load, cases)

    def dyno(self, setup: Setup, load: Load, cases: list[Case]) -> Measured:
        flags = []
        if load.is_tls:
            cert, key = self.certificate()
            flags += ["--client-tls-listen=127.0.0.1:0", "--client-tls-auth-clients=no"]
            flags += ["--client-tls-cert-file=" + cert, "--client-tls-key-file=" + key]
        with start_setup(self.arguments, self.root, setup, flags) as servers:
            ports = {LEADER: servers.ports[0], FOLLOWER: servers.ports[-1]}
            if load.is_tls:
                ports = {entry: tls_port_of(port) for entry, port in ports.items()}
            return self.measure(servers, ports, load, cases)

    def measure(
        self, servers: Contestant, ports: dict[str, int], load: Load, cases: list[Case]
    ) -> Measured:
        flags = flags_of(load, self.cost.keys)
        meter = CpuMeter(servers)
        empty_mb = resident_mb(servers.ports[0])
        if load.fill:
            self.cost.run(ports[LEADER], [*flags, *filling_of(load), "-n", "1"])
            meter.await_rest()
        measured: Measured = {}
        for seed, case in enumerate(cases):
            port = ports[case.entry]
            requests = self.cost.requests_at(case.pipeline) // load.weight + 1
            words = [*flags, "--seed", str(seed + 1), "--warmup", "0s"]
            count = ["-P", str(case.pipeline), "-n", str(requests)]
            with beside(self.arguments, port, load.beside):
                cpu_us, run = meter.measure(partial(self.cost.run, port, words + count))
                figures = {CPU: cpu_us / run["requests"], RATE: run["throughput"]}
                if case.pipeline == 1:
                    words += ["--rate", str(self.arguments.rate // load.weight + 1)]
                    words += ["--duration", self.arguments.ring_duration]
                    figures[P99] = self.cost.run(port, words)["intended_us"]["p99"] / 1e3
                    meter.await_rest()
            if not measured:
                figures[RESIDENT] = max(resident_mb(servers.ports[0]) - empty_mb, 0.1)
            measured[case] = figures
        return measured
