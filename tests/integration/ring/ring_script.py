#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""scripts/ring: a ring that starts and stops, and ports that somebody else has."""

import contextlib
import os
import re
import signal
import socket
import subprocess
import sys
import tempfile

import resp_client
import tally
from server_process import claim_ports
from tally import PATIENCE, require, same

SCRIPT = os.path.join(tally.ROOT, "scripts", "ring")


def base_port():
    """The ports for nodes and for HTTP follow from it, and must be this program's too."""
    return claim_ports(offsets=(0, 1000, 2000))


def started(server, port, *shape):
    words = [sys.executable, SCRIPT, "--server", server, "--base-port", str(port), *shape]
    return subprocess.Popen(words, stdout=subprocess.PIPE, text=True)


@contextlib.contextmanager
def first_node(server, *shape, port=None):
    """A client of a ring that serves, and stops afterwards."""
    port = port or base_port()
    ring = started(server, port, *shape)
    said = []
    for line in ring.stdout:
        said.append(line)
        if "Ctrl-C stops them" in line:
            break
    try:
        require("Ctrl-C stops them" in "".join(said), "".join(said))
        with resp_client.Client(port) as client:
            yield client
    finally:
        ring.send_signal(signal.SIGTERM)
        rest = ring.communicate(timeout=PATIENCE)[0]
    same((ring.returncode, rest.splitlines()[-1]), (0, "ring: stopped"), "".join(said))


def ordered(server, port, *words):
    """What add or remove says, and its exit code."""
    process = started(server, port, *words)
    return process.communicate(timeout=PATIENCE)[0], process.returncode


def starts_and_stops(server):
    with first_node(server) as client:
        same(client.must("PING"), b"PONG")
        same(client.must("SET", "k", "v"), b"OK")


def has_the_shape_asked_for(server):
    with first_node(server, "--dcs", "2", "--racks", "2", "--nodes", "2") as client:
        lines = client.must("RING", "DESCRIBE").decode().splitlines()
        halves = ["  0 to 2147483647", "  2147483648 to 4294967295"]
        racks = ["rack rack%d of dc%d" % (rack, dc) for dc in (1, 2) for rack in (1, 2)]
        wanted = [line for rack in racks for line in (rack, *halves)]
        same([re.split("[:,]", line)[0] for line in lines], wanted)
        client.must("CLIENT", "CONSISTENCY", "WRITE", "DC_EACH_SAFE_QUORUM")
        same(client.must("SET", "k", "v"), b"OK")


def keeps_its_changes_with_the_data(server):
    def order(*words):
        return ordered(server, port, *words)

    port = base_port()
    with tempfile.TemporaryDirectory() as data:
        shape = "--racks", "1", "--data", data, "--", "--storage-mode", "durable"
        require("no scripts/ring runs" in order("add", "rack1")[0], "there is no ring yet")
        with first_node(server, *shape, port=port) as client:
            client.must("SET", "k", "v")
            same(order("add", "a:b")[1], 1)
            require("last copy" in order("remove", str(port))[0], "the last node stays")
            same(order("add", "rack1")[1], 0)
        with first_node(server, *shape, port=port):
            same(order("remove", str(port))[1], 0)
            with resp_client.Client(port + 1) as client:
                same(client.must("GET", "k"), b"v")


def grows_from_one_node_with_a_password(server):
    """The second rack gets keys by itself, and another data center by a plan."""
    port = base_port()
    with first_node(server, "--racks", "1", "--", "--requirepass", "a wörd", port=port) as client:
        require(client.call("GET", "k").startswith(b"NOAUTH"), "the password holds")
        client.must("AUTH", "a wörd".encode())
        for rack in ("rack2", "far/rack1", "rack1"):
            said, code = ordered(server, port, "add", rack)
            same(code, 0, said)
        said, code = ordered(server, port, "remove", str(port + 3))
        same(code, 0, said)
        racks = re.findall(r"rack (\w+ of \w+)", client.must("RING", "DESCRIBE").decode())
        same(racks, ["rack1 of dc1", "rack2 of dc1", "rack1 of far"])


def starts_with_a_password_in_a_file(server):
    with tempfile.NamedTemporaryFile("w", suffix=".conf") as file:
        print("requirepass word", file=file, flush=True)
        with first_node(server, "--racks", "1", "--", "--config", file.name) as client:
            same(client.must("AUTH", "word"), b"OK")


def taken_port(server):
    """A node that its user has started outlives the ring."""
    port = base_port()
    with socket.create_server(("127.0.0.1", port + 1001)):
        ring = started(server, port)
        said = ring.communicate(timeout=PATIENCE)[0]
    same(ring.returncode, 1)
    require("port %d is taken: process %d (" % (port + 1001, os.getpid()) in said, said)
    require("to end that: kill %d" % os.getpid() in said, said)


def main():
    options = tally.arguments(__doc__).parse_args()
    count = tally.Tally("ring_script")
    cases = starts_and_stops, has_the_shape_asked_for, keeps_its_changes_with_the_data, taken_port
    cases += grows_from_one_node_with_a_password, starts_with_a_password_in_a_file
    for case in cases:
        count.run(case.__name__, case, options.server)
    count.finish()


if __name__ == "__main__":
    main()
