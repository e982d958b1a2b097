#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Bull, BullMQ and RQ, unmodified, with producers and workers on connections of their own: to one
node, to three racks of one node, and to three racks of two nodes with key groups. BullMQ and
Sidekiq also run on three racks of two nodes with default settings, whose leaders are killed.

What is not installed on this machine is skipped, and counted so.
"""

import concurrent.futures
import itertools
import os

import local_ring
import programs
import tally
from clients import library
from judged_ring import JudgedRing
from server_process import ServerProcess


def run_all(result, place, ports):
    """The ports are those of the producer's node and of two workers' nodes."""
    library(result, "Bull on " + place, lambda: programs.node("bull.mjs", ports))
    library(result, "BullMQ on " + place, lambda: programs.node("bullmq.mjs", ports))
    library(result, "RQ on " + place, lambda: programs.python("rq_jobs.py", "rq", ports))


@tally.heavy
def under_kills(program):
    """The clients use the last two racks, and the nodes of the first are killed in turn."""
    with JudgedRing(nodes=2) as ring, concurrent.futures.ThreadPoolExecutor() as pool:
        ring.await_ready()
        cases = pool.submit(program, [ring.nodes[index].port for index in (2, 3, 5)])
        for kills in itertools.count():
            if concurrent.futures.wait([cases], timeout=1).done:
                print("%d kills" % kills)
                return cases.result()
            victim = ring.nodes[kills % 2]
            ring.kill(victim)
            ring.await_nodes_up(ring.nodes[-1], len(ring.nodes) - 1)
            ring.start(victim)
            ring.await_ready()


def main():
    options = tally.arguments(__doc__).parse_args()
    result = tally.Tally("job_queues")
    with ServerProcess(options.server) as server:
        run_all(result, "one node", [server.port] * 3)
    local_ring.SERVER[:] = [os.path.abspath(options.server)]
    levels = ["--ring-%s-consistency=dc_primary" % side for side in ("read", "write")]
    with local_ring.Ring(base=[], options=levels) as ring:
        run_all(result, "a ring at dc_primary", [each.port for each in ring.nodes])
    for level in "dc_primary", "dc_quorum":
        flags = ["--ring-%s-consistency=%s" % (side, level) for side in ("read", "write")]
        flags.append("--ring-key-groups=bull:*:,rq:")
        with local_ring.Ring(nodes=2, base=[], options=flags) as ring:
            ports = [ring.nodes[index].port for index in (0, 3, 4)]
            run_all(result, "a sharded ring at " + level, ports)
    for name, program in {
        "BullMQ": lambda ports: programs.node("bullmq_flows.mjs", ports),
        "Sidekiq": lambda ports: programs.ruby("sidekiq_jobs.rb", "sidekiq", ports),
    }.items():
        library(result, name + " under kills", lambda program=program: under_kills(program))
    result.finish()


if __name__ == "__main__":
    main()
