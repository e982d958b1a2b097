#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Bad input: the rows of the catalogue that concern one node.

Each row is one case with its id: R1 ... for the protocol in bad_protocol.py, C1 ... for commands in
bad_commands.py and bad_keys.py.  Around every row: the server lives on, another client is answered
within a bound, and after the row's data is flushed the memory is back within a bound.  Rows on
which Redis 7.0 is known to do worse than what we ask are skipped when the server is a redis-server.
"""

import os
import re
import sys
import time

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, HERE)

# pylint: disable=wrong-import-position
import bad_commands
import bad_keys
import bad_protocol
import resp_client
import tally
from bad_row import MIB
from server_process import ServerProcess
from tally import ALLOWANCE, PATIENCE, require
from waits import Waits

LEFT_OUT = {
    "R25": "pubsub.py has it",
    "C29 (streams)": "streams.py has it",
    "C30": "tests/golden/scripts.txt has undeclared keys and what else a script is refused",
    "C31": "tests/integration/server/scripts.py",
    "C34": "slots and CROSSSLOT belong to the ring",
    "C40": "acl.py has it",
    "R30 (socket path)": "a matter of the configuration's own tests",
}


class Scene:
    """What a row gets: the server, and how to make connections to it."""

    def __init__(self, server, long):
        self.server = server
        self.long = long
        self.is_redis = server.is_redis
        self.opened = []

    def client(self, resp=2, timeout=PATIENCE):
        client = self.server.client(resp=resp, timeout=timeout)
        self.opened.append(client)
        return client

    def fresh_server(self, **options):
        """Another server for rows that need their own settings."""
        command = " ".join(self.server.words)
        return ServerProcess(command, **options)

    def close(self):
        for client in self.opened:
            client.close()
        self.opened = []


def used_memory(client, server):
    """The allocated bytes as the server counts them, else its resident bytes."""
    found = re.search(rb"\r\nused_memory:(\d+)", client.call("INFO", "memory"))
    return int(found.group(1)) if found else server.rss()


def run_row(row, server, long):
    """One row with everything that has to hold around it."""
    scene = Scene(server, long)
    bystander = server.client()
    bystander.must("FLUSHALL")  # A row that has failed leaves its keys.
    before, rss_before = used_memory(bystander, server), server.rss()
    try:
        row.function(scene)
        waits = Waits(server.process.pid)
        with waits.measure():
            bystander.must("SET", "bystander", row.id)
            require(bystander.must("GET", "bystander") == row.id.encode(), "another client's key")
        waits.require_under(5 * ALLOWANCE, "another client's write and read")
    finally:
        scene.close()
    require(server.alive(), "the server ended")
    bystander.must("FLUSHALL")
    allowed = row.rss_mib * MIB * ALLOWANCE
    # Freed pages return to the system within about a second.
    for _ in range(200):
        grown = used_memory(bystander, server) - before
        rss = server.rss() - rss_before
        if grown <= row.kept_mib * MIB and rss <= allowed:
            break
        time.sleep(0.1)
    require(grown <= row.kept_mib * MIB, "%.1f MiB more are in use afterwards" % (grown / MIB))
    require(rss <= allowed, "%.0f MiB more are resident afterwards" % (rss / MIB))
    bystander.close()


def main():
    parser = tally.arguments(__doc__)
    parser.add_argument("rows", nargs="*", help="ids; default: all")
    options = parser.parse_args()
    result = tally.Tally("bad_input")
    rows = bad_protocol.ROWS + bad_commands.ROWS + bad_keys.ROWS
    if options.rows:
        rows = [row for row in rows if row.id in options.rows]
    server = ServerProcess(options.server)
    server.start()
    for row in rows:
        if server.is_redis and row.redis_worse:
            result.skip(row.id, "Redis 7.0: " + row.redis_worse)
            continue
        result.run(row.id, run_row, row, server, options.long)
        if not server.alive():
            print(server.log()[-4000:])
            server.stop(quiet=True)
            server.start()
            continue
        try:
            with server.client() as client:
                client.must("FLUSHALL")
        except (OSError, AssertionError, resp_client.Closed) as error:
            result.fail(row.id, "the server does not answer after it: %s" % error)
            server.kill()
            server.start()
    result.run("the server ends well", server.stop)
    if not options.rows:
        for name, why in LEFT_OUT.items():
            print("left out %s: %s" % (name, why))
    result.finish()


if __name__ == "__main__":
    main()
