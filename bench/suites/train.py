#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs each load of feature_loads.py for a moment in each setup, for scripts/optimize. Servers that
were built to count what they do write their counts when they end."""

import argparse
import os

from contestant import Contestant, run_load
from feature_loads import LOADS, Load
from feature_rows import SETUPS, beside, filling_of, flags_of, start_setup

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
KEYS = 10_000
UNPIPELINED = "SET", "GET", "MULTI of 3"
# These also run at dc_one.
WEAKER = "SET", "GET", "INCR", "HSET", "HINCRBY", "RPUSH, LPOP", "ZADD"


def run(arguments: argparse.Namespace, servers: Contestant, load: Load, *flags: str) -> None:
    words = [*flags_of(load, KEYS), "--prepare", "FLUSHALL", *filling_of(load), *flags]
    words += ["--duration", "200ms", "--warmup", "0s"]
    with beside(arguments, servers.ports[0], load.beside):
        if run_load(arguments, servers.ports, words) is None:
            raise SystemExit(f"train: the load has failed: {load.requests[0]}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", help="of dyno-server and dyno-bench")
    folder = parser.parse_args().folder
    server, bench = (os.path.join(folder, name) for name in ("dyno-server", "dyno-bench"))
    arguments = argparse.Namespace(server=server, bench=bench, dyno_flags="", verbose=False)
    for title, setup in SETUPS.items():
        print("train:", title, flush=True)
        with start_setup(arguments, ROOT, setup, []) as servers:
            for name in UNPIPELINED:
                run(arguments, servers, LOADS[name])
            for name in WEAKER if title == "racks" else ():
                levels = "--read-level", "dc_one", "--write-level", "dc_one"
                run(arguments, servers, LOADS[name], "-P", "16", *levels)
            for load in LOADS.values():
                if not load.is_tls:
                    run(arguments, servers, load, "-P", "16")


if __name__ == "__main__":
    main()
