#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Popular libraries, unmodified and with their default settings, on a ring of three racks without
key groups. Producers and consumers use different nodes, and every job must run exactly once.

With --server redis-server, the same programs run against one such server: that checks the test.
"""

import os

import local_ring
import programs
import tally
from clients import library
from server_process import ServerProcess

# The rings that are tried unless options say otherwise.
NODES_PER_RACK = 2
LEVELS = ["dc_primary", "dc_quorum"]

LIBRARIES = {
    "redis-py": lambda ports: programs.python("redis_py_jobs.py", "redis", ports),
    "node-redis": lambda ports: programs.node("node_redis_jobs.mjs", ports),
    "django": lambda ports: programs.python("django_cache.py", "django_redis", ports),
    "bull": lambda ports: programs.node("bull.mjs", ports),
    "celery": lambda ports: programs.python("celery_jobs.py", "celery", ports),
    "sidekiq": lambda ports: programs.ruby("sidekiq_jobs.rb", "sidekiq", ports),
}
HEAVY = "celery", "sidekiq"


def run_all(result, place, ports, only):
    for name in [only] if only else LIBRARIES:
        run = tally.heavy(LIBRARIES[name]) if name in HEAVY and not only else LIBRARIES[name]
        stopwatch = tally.Stopwatch()
        library(result, "%s on %s" % (name, place), lambda: run(ports))
        stopwatch.tell_if_slow(name)


def run_on_ring(result, nodes, level, only):
    flags = ["--ring-%s-consistency=%s" % (side, level) for side in ("read", "write")]
    with local_ring.Ring(nodes=nodes, options=flags + ["--ring-scope=ring"]) as ring:
        # A node of each rack, and not all with the same tokens.
        ports = [ring.nodes[rack * nodes + rack % nodes].port for rack in range(3)]
        run_all(result, "3 racks of %d at %s" % (nodes, level), ports, only)


def main():
    parser = tally.arguments(__doc__)
    parser.add_argument("--nodes", type=int, default=NODES_PER_RACK, help="in each rack")
    parser.add_argument("--level", choices=["dc_one", "dc_primary", "dc_quorum"])
    parser.add_argument("--only", choices=LIBRARIES, help="one library, also a heavy one")
    options = parser.parse_args()
    result = tally.Tally("frameworks")
    alone = ServerProcess(options.server)
    if alone.is_redis:
        with alone:
            run_all(result, "redis-server", [alone.port] * 3, options.only)
    else:
        local_ring.SERVER[:] = [os.path.abspath(options.server)]
        for level in [options.level] if options.level else LEVELS:
            run_on_ring(result, options.nodes, level, options.only)
    result.finish()


if __name__ == "__main__":
    main()
