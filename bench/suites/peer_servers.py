# SPDX-License-Identifier: Apache-2.0
"""The peer of bench/compare, Redis or Valkey: its name, its tools, and its forms with replicas."""

import argparse
import contextlib
import os
import re
import shutil
import subprocess
import tempfile
from collections.abc import Callable, Iterator

from contestant import Contestant, await_infos, free_port, start_redis

Infos = list[dict[str, str]]


def peer_name(program: str) -> str | None:
    """Such as "Valkey 9.1.0"; None for another program."""
    done = subprocess.run([program, "--version"], capture_output=True, text=True, check=False)
    found = re.match(r"(Redis|Valkey) server v=(\S+)", done.stdout)
    return " ".join(found.groups()) if found else None


def run_tool(arguments: argparse.Namespace, kind: str, *words: str) -> None:
    """Runs the "cli" or the "benchmark" that is in the peer's folder."""
    folder, server = os.path.split(shutil.which(arguments.redis) or arguments.redis)
    tool = os.path.join(folder, ("valkey-" if "valkey" in server else "redis-") + kind)
    done = subprocess.run([tool, *words], capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise OSError(f"{tool} has failed: {(done.stdout + done.stderr)[-300:]}")


@contextlib.contextmanager
def group(arguments: argparse.Namespace) -> Iterator[Callable[..., Contestant]]:
    """Gives a function that starts a further process with its flags, and returns all so far."""
    members: list[Contestant] = []
    with contextlib.ExitStack() as stack:

        def add(*flags: str) -> Contestant:
            folder = stack.enter_context(tempfile.TemporaryDirectory())
            common = ["--dir", folder, "--repl-diskless-sync-delay", "0"]
            members.append(start_redis(arguments, *common, *flags))
            # Asked to stop, a primary would wait for its replicas.
            stack.callback(members[-1].kill)
            pids, ports = [each.pids[0] for each in members], [each.ports[0] for each in members]
            return Contestant(members[0].process, pids, ports)

        yield add


def await_replicas(peer: Contestant, count: int) -> None:
    def are_in_sync(infos: Infos) -> bool:
        online = sum("state=online" in value for each in infos for value in each.values())
        return online == sum(each.get("master_link_status") == "up" for each in infos) == count

    await_infos(peer, are_in_sync, "the replicas of the peer")


@contextlib.contextmanager
def start_replicated(
    arguments: argparse.Namespace, replicas: int, *flags: str
) -> Iterator[Contestant]:
    """A primary, which has the first port, and its replicas. Each is started with the flags."""
    with group(arguments) as add:
        peer = add(*flags)
        for _ in range(replicas):
            peer = add(*flags, "--replicaof", "127.0.0.1", str(peer.ports[0]))
        await_replicas(peer, replicas)
        yield peer


@contextlib.contextmanager
def start_cluster(arguments: argparse.Namespace, shards: int, copies: int) -> Iterator[Contestant]:
    with group(arguments) as add:
        for _ in range(shards * copies):
            peer = add("--cluster-enabled", "yes", "--cluster-port", str(free_port()))
        nodes = [f"127.0.0.1:{port}" for port in peer.ports]
        shape = ["--cluster-replicas", str(copies - 1), "--cluster-yes"]
        run_tool(arguments, "cli", "--cluster", "create", *nodes, *shape)
        await_replicas(peer, shards * (copies - 1))
        await_infos(peer, lambda infos: all(map(serves, infos)), "the cluster", "CLUSTER INFO")
        yield peer


def serves(cluster_info: dict[str, str]) -> bool:
    return cluster_info["cluster_state"] == "ok"
