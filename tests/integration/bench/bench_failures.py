#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""dyno-bench when servers fail: one that is killed, and one that misbehaves on purpose.

The load must go on or stop as asked, count every failure by kind, never hang and never crash; and
verify mode must catch a server that loses writes, and no other. Every run is bounded to seconds.
"""

import shutil

import bench_tool
from bench_faulty_server import NOTHING, FaultyServer, OutageServer
from bench_tool import bench, measured
from server_process import ServerProcess, free_port
from tally import ALLOWANCE, require, same


def errors_of(run):
    return {entry["kind"]: entry for entry in run["errors"]}



def fails_over():
    command = bench_tool.OPTIONS.reference
    with ServerProcess(command) as stays, ServerProcess(command) as dies:
        (run,) = measured(
            *("-e", "127.0.0.1:%d,dc=a,rack=r1" % stays.port),
            *("-e", "127.0.0.1:%d,dc=a,rack=r2" % dies.port),
            *("--rate", 2000, "--duration", "4s", "--warmup", "0.25s", "-c", 10),
            *("--at", "1s:exec:kill -9 %d" % dies.process.pid),
        )
        same(run["failovers"] >= 5, True)
        first, second = run["endpoints"]
        same((second["dc"], second["rack"]), ("a", "r2"))
        require(first["requests"] > second["requests"] * 1.5, "the survivor took over")
        series = run["series"]
        require(series[0]["endpoints"][1][0] > 0, "both were used at first")
        require(series[3]["endpoints"][1][0] == 0, "none of the dead one's in the last second")
        # Of 8,000 that are due; without the clients of the dead one it would be 5,000.
        require(run["requests"] > 6000, "and the rate is back: %s" % series)
        same(len(run["events"]), 1)
        dies.process.wait()
        dies.process.returncode = 0


def sleep_shows_in_intended_latency():
    with FaultyServer("sleep", after=500) as server:
        (run,) = measured(
            "-p", server.port, "--rate", 1000, "--duration", "3s", "--warmup", "0s", "-c", 8
        )
    intended, service = run["intended_us"], run["service_us"]
    # A second of 1000/s was meant to start while the server slept: a third of all requests waited,
    # 0.5 s on average. The service time sees only the few that were under way.
    require(intended["max"] >= 900_000, "intended max %s" % intended)
    require(intended["p90"] >= 500_000, "intended p90 %s" % intended)
    require(intended["p75"] >= 150_000, "intended p75 %s" % intended)
    require(service["p90"] < 200_000, "service p90 %s" % service)
    require(run["requests"] + run["not_sent"] + run["unanswered"] >= 2950, "none is left out")


def what_is_open_at_the_end():
    """Counts in the last second, and what was never sent for no operation."""
    with FaultyServer("stall", after=4) as server:
        (run,) = measured(
            *("-p", server.port, "--rate", 500, "--duration", "1s", "--warmup", "0s", "-c", 4),
            *("--timeout", "10s"),
        )
    same([point["at_s"] for point in run["series"]], [0])
    require(run["unanswered"] > 0 and run["not_sent"] > 0, "the server did answer")
    known = sum(each["intended_us"]["count"] for each in run["operations"])
    same(run["intended_us"]["count"], known + run["not_sent"])


def fault_is_counted(fault, kind, shown, closed_loop):
    with FaultyServer(fault, after=20) as server:
        flags = ["-p", server.port, "--duration", "1.5s", "--timeout", "0.5s", "-c", 4]
        flags += ["--warmup", "0s"]
        flags += [] if closed_loop else ["--rate", 500]
        (run,) = measured(*flags, code=None)
        require(server.faults > 0, "the fault showed")
    found = errors_of(run)
    require(kind in found, "%s in %s" % (kind, found))
    require(found[kind]["count"] > 0 and shown in found[kind]["first"], str(found[kind]))


def stops_at_the_first_error():
    with FaultyServer("error", after=300) as server:
        (run,) = measured("-p", server.port, "--on-error", "stop", "--duration", "3h", code=3)
    require("error" in run["stopped"], run["stopped"])


def compare_tells_of_a_server_that_answers_nothing():
    with FaultyServer("stall", after=0) as server:
        target = "mute=127.0.0.1:%d" % server.port
        flags = ["--rounds", 1, "--duration", "0.5s", "--timeout", "0.2s", "--warmup", "0s"]
        done = bench("compare", "--target", target, *flags, code=3)
    require("not one request was answered" in done.stderr, done.stderr)


def requests_against_a_dead_server_end():
    with FaultyServer("close", after=50) as server:
        done = bench(
            *("-p", server.port, "-n", 1000, "--timeout", "0.3s", "-c", 2, "--progress", "none"),
            code=None,
        )
        require("no answer for" in done.stdout, done.stdout)


# Verify mode.

VERIFY = ("--verify", "--duration", "%.1fs" % (1.5 * min(ALLOWANCE, 3)), "-r", 600, "-c", 6)
# One client, so that each run sends the same requests in the same order.
COUNTED = ("--verify", "-n", 3000, "-r", 6, "-c", 1, "-P", 8, "--ratio", "1:0")


def findings(run):
    return {name: entry["count"] for name, entry in run["verify"]["findings"].items()}


def kinds_found(run):
    return {name for name, count in findings(run).items() if count > 0}


def verify_passes(port):
    flags = ("--verify", "-n", 6000, "-r", 600, "-c", 6, "-P", 4, "--threads", 2)
    (run,) = measured("-p", port, *flags)
    same(sum(findings(run).values()), 0)
    verify = run["verify"]
    require(verify["reads_checked"] > 500 and verify["writes_acknowledged"] > 500, "it did work")
    require(verify["read_back"] > 400, "read back %d" % verify["read_back"])
    same(run["errors"], [])
    (run,) = measured("-p", port, "--verify", "-n", 100)
    same(run["settings"]["keys"], "10000 uniform")


def verify_catches(fault, name):
    with FaultyServer(fault, after=300) as server:
        # As with COUNTED, each run sends the same.
        flags = ("--verify", "-n", 6000, "-r", 600, "-c", 1, "-P", 8)
        (run,) = measured("-p", server.port, *flags, code=None)
    require(server.faults > 0, "the fault showed")
    require(findings(run)[name] > 0, "%s in %s" % (name, findings(run)))
    require(run["verify"]["findings"][name]["first"], "they are listed")


def verify_accepts_unknown_outcomes():
    # Connections break now and then: what was under way may or may not have happened.
    with FaultyServer("", after=0) as server:
        # Not while all is read back.
        server.misbehave = lambda _: (
            None if server.requests % 20 == 0 and server.requests < 400 else NOTHING
        )
        (run,) = measured("-p", server.port, *VERIFY)
    require(run["verify"]["writes_unknown"] > 0, "some outcomes were unknown")
    same(sum(findings(run).values()), 0)


def verify_tells_refusals_from_losses():
    with FaultyServer("", after=0) as server:
        # Lists are read as a whole only when all is read back.
        server.misbehave = lambda verb: b"-LOADING soon\r\n" if verb == b"LRANGE" else NOTHING
        (run,) = measured("-p", server.port, *VERIFY, code=1)
    same(sum(findings(run).values()), 0)
    (refused,) = run["verify"]["not_read_back"]
    require("the first: LOADING soon" in refused, refused)


def verify_reads_back_again():
    errors = [b"-TRYAGAIN soon\r\n"] * 2
    with FaultyServer("", after=0) as server:
        server.misbehave = lambda verb: errors.pop() if verb == b"LRANGE" and errors else NOTHING
        (run,) = measured("-p", server.port, *VERIFY)
    same((errors, run["verify"]["not_read_back"]), ([], []))


def after_outage(error, kind, code, *flags, failing=range(100, 1000), **how):
    """A run in which each cell has many writes that fail, and then many that do not."""
    with OutageServer(error, failing, last=3000, **how) as server:
        (run,) = measured("-p", server.port, *COUNTED, "--verify-types", kind, *flags, code=code)
    return run


def verify_sees_losses_after_an_outage(kind):
    lose_all = OutageServer.lose_all
    run = after_outage("UNKNOWN", kind, 1, "--verify-deletes", 0, finally_do=lose_all)
    same(kinds_found(run), {"lost writes"})
    for error in ("OOM", "MISCONF", "LOADING", "NOREPLICAS", "CLUSTERDOWN", "TRYAGAIN"):
        run = after_outage(error, kind, 1, finally_do=lose_all)
        same(kinds_found(run), {"lost writes"})
        same((run["verify"]["writes_refused"], run["verify"]["writes_unknown"]), (900, 0))
    # Any of the unknown deletes may have come last.
    same(kinds_found(after_outage("UNKNOWN", kind, 0, finally_do=lose_all)), {"undecided values"})


def verify_raises_no_false_alarm(kind):
    # The second has more series of failures than a cell remembers.
    for failing in (range(100, 1000), range(1, 3001, 2)):
        for error, applies in (("OOM", False), ("UNKNOWN", False), ("UNKNOWN", True)):
            run = after_outage(error, kind, 0, "--ratio", "3:1", failing=failing, applies=applies)
            same(kinds_found(run), set())
        after_outage("UNKNOWN", kind, 0, failing=failing, finally_do=OutageServer.run_held)


def verify_sees_refused_writes_applied():
    for kind in ("string", "list", "counter"):
        run = after_outage("OOM", kind, 1, "--verify-deletes", 0, finally_do=OutageServer.run_held)
        same(kinds_found(run), {"wrong counters" if kind == "counter" else "corrupt values"})


def verify_sees_what_no_delete_explains():
    run = after_outage("UNKNOWN", "list", 1, finally_do=OutageServer.lose_last_elements)
    same(kinds_found(run), {"lost writes"})


def verify_tells_what_it_has_forgotten():
    with OutageServer("UNKNOWN", range(1, 3001, 2)) as server:
        flags = ("--verify-types", "list", "--verify-deletes", 0)
        text = bench("-p", server.port, *COUNTED, *flags).stdout
    require("undecided values" in text and "nothing lost" not in text, text)


def verify_allows_stale_increments():
    flags = (*COUNTED, "--verify-types", "counter")
    with FaultyServer("lag", after=0) as server:
        text = bench("-p", server.port, *flags, "--allow-stale").stdout
        require("allowed: " in text and "nothing lost" in text and "FAILED" not in text, text)
        (run,) = measured("-p", server.port, *flags, "--allow-stale")
        same((run["verify"]["failed"], kinds_found(run)), (False, {"stale increments"}))
        measured("-p", server.port, *flags, code=1)
    for fault in ("lose increments", "count twice"):
        with FaultyServer(fault, after=0) as server:
            (run,) = measured("-p", server.port, *flags, "--allow-stale", code=1)
        require("wrong counters" in kinds_found(run), str(findings(run)))


def verify_sees_disagreement():
    command = bench_tool.OPTIONS.reference
    with ServerProcess(command) as one, ServerProcess(command) as two:
        flags = ("-e", "127.0.0.1:%d" % one.port, "-e", "127.0.0.1:%d" % two.port)
        (run,) = measured(*flags, *VERIFY, code=1)
        require(findings(run)["disagreements"] > 0, str(findings(run)))
        require(findings(run)["lost writes"] > 0, str(findings(run)))


def verify_names_endpoints_that_are_gone():
    with ServerProcess(bench_tool.OPTIONS.reference) as one:
        flags = ("-e", "127.0.0.1:%d" % one.port, "-e", "127.0.0.1:%d" % free_port())
        (run,) = measured(*flags, *VERIFY, code=1)
        same(len(run["verify"]["not_read_back"]), 1)
        same(sum(findings(run).values()), 0)
        measured(*flags, *VERIFY, "--allow-down", code=0)


def faulty_cases(count):
    for case in (sleep_shows_in_intended_latency, what_is_open_at_the_end):
        count.run(case.__name__, case)
    for fault, kind, shown in (
        ("close", "closed", "closed by the server"),
        ("stall", "timeout", "no answer within the timeout"),
        ("garbage", "garbage", "HTTP/1.1 400"),
        ("error", "OOM", "OOM command not allowed"),
        ("wrong type", "wrong type", "GET was answered with another type"),
        ("half", "timeout", "no answer"),
        ("extra", "garbage", "nothing asked for"),
    ):
        for closed_loop in (True, False):
            name = "%s is counted, %s loop" % (fault, "closed" if closed_loop else "open")
            count.run(name, fault_is_counted, fault, kind, shown, closed_loop)
    count.run("stops_at_the_first_error", stops_at_the_first_error)
    count.run("requests_against_a_dead_server_end", requests_against_a_dead_server_end)
    count.run("compare_tells_of_a_mute_server", compare_tells_of_a_server_that_answers_nothing)
    with FaultyServer() as honest:
        count.run("verify_passes an honest server", verify_passes, honest.port)
    for fault, name in (
        ("lose writes", "lost writes"),
        ("forget deletes", "resurrections"),
        ("corrupt", "corrupt values"),
        ("count twice", "wrong counters"),
    ):
        count.run("verify catches: " + fault, verify_catches, fault, name)
    count.run("verify_accepts_unknown_outcomes", verify_accepts_unknown_outcomes)
    count.run("verify_tells_refusals_from_losses", verify_tells_refusals_from_losses)
    count.run("verify_allows_stale_increments", verify_allows_stale_increments)
    for kind in ("string", "set", "list"):
        count.run("verify_sees_losses " + kind, verify_sees_losses_after_an_outage, kind)
    for kind in ("string", "hash", "set", "zset", "counter", "list"):
        count.run("verify_raises_no_false_alarm " + kind, verify_raises_no_false_alarm, kind)
    for case in (
        verify_reads_back_again,
        verify_sees_refused_writes_applied,
        verify_sees_what_no_delete_explains,
        verify_tells_what_it_has_forgotten,
    ):
        count.run(case.__name__, case)


def main():
    bench_tool.read_options(__doc__)
    count = bench_tool.counting("bench_failures")
    faulty_cases(count)
    count.run("fails_over", fails_over)
    for case in (verify_sees_disagreement, verify_names_endpoints_that_are_gone):
        count.run(case.__name__, case)
    for name, command in (
        ("redis-server", bench_tool.OPTIONS.reference),
        ("Dyno", bench_tool.OPTIONS.server),
    ):
        if shutil.which(command.split()[0]) is None:
            count.skip("verify_passes " + name, command + " is not there")
            continue
        with ServerProcess(command) as server:
            count.run("verify_passes " + name, verify_passes, server.port)
    count.finish()


if __name__ == "__main__":
    main()
