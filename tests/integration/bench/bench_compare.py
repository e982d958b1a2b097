#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""bench/compare with little data: which rows it prints, against whom, and with which goals.

No case depends on how fast a server is.
"""

import json
import os
import re
import subprocess

import bench_tool
from tally import ROOT, heavy, require, same

FIGURES = ["CPU/request", "requests/s", "p99", "p99.9"]
SMALL = ["--rounds", "1", "--keys", "20000", "--duration", "0.2s", "--rate", "1000"]


def run(*words):
    options = bench_tool.OPTIONS
    command = [os.path.join(ROOT, "bench", "compare"), *SMALL, "--redis", options.reference]
    command += ["--server", options.server, "--bench", options.bench, *words]
    return subprocess.run(command, capture_output=True, text=True, check=False)


def table(only, *words):
    """The figures of each row, by its name."""
    path = os.path.join(bench_tool.FOLDER, "table.json")
    done = run("--only", only, "--json", path, *words)
    same(done.returncode, 0, done.stdout + done.stderr)
    rows = {}
    with open(path, encoding="utf-8") as file:
        for figure in json.load(file):
            rows.setdefault(figure["row"], []).append(figure)
    head = done.stdout.splitlines()[0]
    require(all(side in head for side in next(iter(rows.values()))[0]["sides"]), head)
    return rows


def cpu_goals(rows):
    """Also checks that each row's ratio is the quotient of its figures, and is judged so."""
    for cpu, *_ in rows.values():
        same(cpu["what"], "CPU/request")
        theirs, ours = (float(cpu[side].split()[0]) for side in ("redis", "dyno"))
        require(abs(cpu["ratio"] * theirs / ours - 1) < 0.02, cpu)
        same(cpu["met"], cpu["goal"] and cpu["ratio"] <= cpu["goal"])
    return {name: figures[0]["goal"] for name, figures in rows.items()}


def names_the_peer(figure):
    require(re.fullmatch(r"(Redis|Valkey) \d+\.\d+\.\d+", figure["sides"][0]), figure)


def levels_share_the_peer():
    rows = table("^ring LPUSH")
    goals = {"DC_ONE": 0.9, "DC_QUORUM": 1.3, "DC_PRIMARY": 0.9}
    same(cpu_goals(rows), {f"ring LPUSH {level} P=16": goal for level, goal in goals.items()})
    for figures in rows.values():
        same([each["what"] for each in figures], FIGURES)
        names_the_peer(figures[0])
    same(len({tuple(each["redis"] for each in figures) for figures in rows.values()}), 1)


def the_log_has_its_figures():
    rows = table("^log, node, (latency|SET of 100 bytes)", "--soak", "0.2s")
    same(rows["log, node, SET of 100 bytes"][0]["what"], "CPU/request")
    same([each["what"] for each in rows["log, node, latency"]], FIGURES[2:])


@heavy
def every_command_runs():
    goals = cpu_goals(table("^(ring|extra) .* DC_ONE"))
    same(list(goals.values()), [0.55, 0.8, 0.8, 0.9, 0.9, 0.75] + [None] * 5)


@heavy
def four_nodes_to_a_rack():
    rows = table("^shards, (one|cluster DC_ONE)")
    same(cpu_goals(rows), {"shards, one node asked": 1.5, "shards, cluster DC_ONE": 1.0})
    same(rows["shards, one node asked"][0]["sides"], ["1 to a rack", "4 to a rack"])
    names_the_peer(rows["shards, cluster DC_ONE"][0])


@heavy
def features_through_cluster_clients():
    only = "^shards, cluster (MGET 10 P=16|script P=1$)"
    words = [bench_tool.OPTIONS.reference, "--version"]
    if " v=7.0." in subprocess.run(words, capture_output=True, text=True, check=True).stdout:
        printed = run("--only", only).stdout
        require("left out" in printed and "CPU/request" not in printed, printed)
        return
    rows = table(only)
    same(list(cpu_goals(rows)), ["shards, cluster MGET 10 P=16", "shards, cluster script P=1"])


@heavy
def memory_of_a_counter_of_both_racks():
    (figures,) = table("^replicas: counter of both", "--keys", "100000").values()
    same([each["goal"] for each in figures], [None, None, 1.0])
    more = float(figures[0]["dyno"]) - float(figures[0]["redis"])
    require(more > 32, f"{more} bytes hold no second subtotal")
    names_the_peer(figures[-1])


@heavy
def documents_beside_strings():
    rows = table("^json")
    same([each["goal"] for figures in rows.values() for each in figures].count(1.5), 3)
    for name in "json 200 B, SET", "json 1 MB, SET":
        same(rows[name][0]["sides"], ["string", "document"])
        require(rows[name][1]["met"], rows[name][1])


def features_have_a_mean():
    rows = table("^feature racks, (MULTI of 3|PUBLISH) P=1 follower")
    mean, *worst = rows.pop("feature racks P=1 follower")
    same(list(cpu_goals(rows).values()), [1.8, 1.8])
    for figures in rows.values():
        same([each["what"] for each in figures], [*FIGURES[:3], "resident"])
    first, second = sorted((figures[0]["ratio"] for figures in rows.values()), reverse=True)
    same([each["ratio"] for each in worst], [first, second])
    require(abs(mean["ratio"] ** 2 / (first * second) - 1) < 0.001, mean)


def a_node_joins():
    ((figure,),) = table("^move, small keys").values()
    same(figure["what"], "keys/s")
    require(float(figure["dyno"]) > 0, figure)


def older_build_gets_no_newer_settings():
    older = os.path.join(bench_tool.FOLDER, "older")
    with open(older, "w", encoding="utf-8") as file:
        file.write('#!/bin/sh\ncase "$*" in *dc_primary* | *ring-scope*) exit 2 ;; esac\n')
        file.write(f'exec {os.path.abspath(bench_tool.OPTIONS.server)} "$@"\n')
    os.chmod(older, 0o755)
    rows = table("GET DC_QUORUM", "--older", older)
    same(cpu_goals(rows), {"older GET DC_QUORUM P=16": 1.0})
    same(rows["older GET DC_QUORUM P=16"][0]["sides"], ["older", "dyno"])


def another_program_is_no_peer():
    done = run("--redis", "true")
    same(done.returncode, 2)
    require("expected a server of Redis or Valkey" in done.stderr, done.stderr)


def main():
    bench_tool.read_options(__doc__)
    count = bench_tool.counting("bench_compare")
    for case in (
        levels_share_the_peer,
        the_log_has_its_figures,
        every_command_runs,
        four_nodes_to_a_rack,
        features_through_cluster_clients,
        memory_of_a_counter_of_both_racks,
        documents_beside_strings,
        features_have_a_mean,
        a_node_joins,
        older_build_gets_no_newer_settings,
        another_program_is_no_peer,
    ):
        count.run(case.__name__, case)
    count.finish()


if __name__ == "__main__":
    main()
