#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""scripts/ring: a ring that starts and stops, and ports that somebody else has."""

import os
import signal
import socket
import subprocess
import sys

import resp_client
import tally
from server_process import claim_ports
from tally import PATIENCE, require, same

SCRIPT = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "scripts", "ring")


def base_port():
    """The ports for nodes and for HTTP follow from it, and must be this program's too."""
    return claim_ports(offsets=(0, 1000, 2000))


def started(server, port):
    words = [sys.executable, SCRIPT, "--server", server, "--base-port", str(port)]
    return subprocess.Popen(words, stdout=subprocess.PIPE, text=True)


def starts_and_stops(server):
    port = base_port()
    ring = started(server, port)
    said = []
    for line in ring.stdout:
        said.append(line)
        if "Ctrl-C stops them" in line:
            break
    try:
        require("Ctrl-C stops them" in "".join(said), "".join(said))
        with resp_client.Client(port) as client:
            same(client.must("SET", "k", "v"), b"OK")
    finally:
        ring.send_signal(signal.SIGTERM)
        rest = ring.communicate(timeout=PATIENCE)[0]
    same((ring.returncode, rest), (0, "ring: stopped\n"), "".join(said))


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
    for case in (starts_and_stops, taken_port):
        count.run(case.__name__, case, options.server)
    count.finish()


if __name__ == "__main__":
    main()
