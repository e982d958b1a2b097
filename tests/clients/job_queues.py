#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Bull, BullMQ and RQ, unmodified, with producers and workers on connections of their own: to one
node, to three racks of one node, and to three racks of two nodes with key groups.

What is not installed on this machine is skipped, and counted so.
"""

import os

import local_ring
import programs
import tally
from clients import library
from server_process import ServerProcess


def run_all(result, place, ports):
    """The ports are those of the producer's node and of two workers' nodes."""
    library(result, "Bull on " + place, lambda: programs.node("bull.mjs", ports))
    library(result, "BullMQ on " + place, lambda: programs.node("bullmq.mjs", ports))
    library(result, "RQ on " + place, lambda: programs.python("rq_jobs.py", "rq", ports))


def main():
    options = tally.arguments(__doc__).parse_args()
    result = tally.Tally("job_queues")
    with ServerProcess(options.server) as server:
        run_all(result, "one node", [server.port] * 3)
    local_ring.SERVER[:] = [os.path.abspath(options.server)]
    levels = ["--ring-%s-consistency=dc_primary" % side for side in ("read", "write")]
    with local_ring.Ring(options=levels) as ring:
        run_all(result, "a ring at dc_primary", [each.port for each in ring.nodes])
    for level in "dc_primary", "dc_quorum":
        flags = ["--ring-%s-consistency=%s" % (side, level) for side in ("read", "write")]
        with local_ring.Ring(nodes=2, options=flags + ["--ring-key-groups=bull:*:,rq:"]) as ring:
            ports = [ring.nodes[index].port for index in (0, 3, 4)]
            run_all(result, "a sharded ring at " + level, ports)
    result.finish()


if __name__ == "__main__":
    main()
