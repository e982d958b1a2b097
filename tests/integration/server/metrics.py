#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The page /metrics: its format, its figures, and the names that the documents give."""

import os
import re
import tempfile
import time
import unittest
import urllib.request

import local_ring
import resp_client
from local_ring import Ring
from tally import PATIENCE, ROOT

DOCS = os.path.join(ROOT, "docs")
LABEL = r'[a-z_]+="[^"\\]*"'
SAMPLE = re.compile(r"(\w+)(?:\{(%s(?:,%s)*)\})? (-?[0-9][0-9.e+-]*)" % (LABEL, LABEL))


class Page:
    """Refuses what Prometheus would: bad lines, and series that come twice."""

    def __init__(self, node):
        url = "http://127.0.0.1:%d/metrics" % node.admin
        with urllib.request.urlopen(url, timeout=PATIENCE) as page:
            lines = page.read().decode("ascii").splitlines()
        self.samples = {}
        for line in lines:
            if not line.startswith("# "):
                name, labels, value = SAMPLE.fullmatch(line).groups()
                series = name, frozenset(re.findall(r'(\w+)="([^"]*)"', labels or ""))
                assert series not in self.samples, line
                self.samples[series] = float(value)
        self.names = {name for name, _ in self.samples}
        self.names |= {line.split()[2] for line in lines if line.startswith("# TYPE ")}

    def all(self, name, **labels):
        return [
            value
            for (its_name, its_labels), value in self.samples.items()
            if its_name == "dyno_" + name and set(labels.items()) <= its_labels
        ]

    def one(self, name, **labels):
        (value,) = self.all(name, **labels)
        return value


class MetricsTest(unittest.TestCase):
    def page_once(self, node, holds):
        """The figures of the ring are some tenths of a second old."""
        end = time.monotonic() + PATIENCE
        while not holds(page := Page(node)):
            self.assertLess(time.monotonic(), end)
            time.sleep(0.05)
        return page

    def test_commands_and_errors(self):
        options = ["--client-enable-debug-command=yes"]
        with Ring(racks=1, options=options) as ring, ring.client(ring.nodes[0]) as client:
            client.pipeline([["SET", "k", "v"], ["INCR", "k"], ["INCR", "n"], ["INCR"]])
            client.must("DEBUG", "SLEEP", "0.02")
            for word in ("%22", '"', "\\"):
                client.call("EVAL_RO", "return {err = ARGV[1] .. ' no'}", 0, word)
            page = Page(ring.nodes[0])
            counts = ("commands_total", "commands_failed_total", "commands_rejected_total")
            self.assertEqual([page.one(name, cmd="incr") for name in counts], [2, 1, 1])
            slept = {"cmd": "debug|sleep"}
            self.assertEqual(page.one("command_seconds_bucket", **slept, le="0.016777216"), 0)
            self.assertEqual(page.one("command_seconds_bucket", **slept, le="+Inf"), 1)
            took = page.one("command_seconds_sum", **slept)
            bounds = [2**power / 1e9 for power in range(10, 31, 2)] + [float("inf")]
            self.assertEqual(
                page.all("command_seconds_bucket", **slept), [took < each for each in bounds]
            )
            for word in ("%2522", "%22", "%5C"):
                self.assertEqual(page.one("errors_total", err=word), 1)
            self.assertEqual(page.one("errors_total", err="OOM"), 0)

    def test_waits_for_the_ring_and_a_peer_that_is_away(self):
        with Ring(options=["--ring-timeout=300ms"]) as ring, ring.client(ring.nodes[1]) as client:
            node, others = ring.nodes[1], ring.nodes[::2]
            ring.await_leader(others[0], "key")
            client.must("SET", "local", 1)
            client.must("CLIENT", "CONSISTENCY", "READ", "DC_QUORUM")
            client.must("CLIENT", "CONSISTENCY", "WRITE", "DC_QUORUM")
            client.pipeline([["GET", "key%d" % i] for i in range(100)])
            reads = {"op": "read", "level": "dc_quorum"}
            page = self.page_once(node, lambda p: p.one("ring_request_seconds_count", **reads) > 99)
            self.assertEqual(sum(page.all("ring_request_seconds_count")), 100)
            self.assertEqual(page.all("peer_up"), [1, 1])

            ring.pause(*others)
            self.assertNotEqual(client.call("SET", "key", 1), b"OK")
            writes = {"op": "write", "level": "dc_quorum"}
            page = self.page_once(node, lambda p: p.one("ring_request_seconds_count", **writes) > 0)
            self.assertGreater(page.one("ring_request_seconds_sum", **writes), 0.14)
            self.assertEqual(page.one("ring_request_seconds_bucket", le="0.131072", **writes), 0)

            ring.resume(others[0])
            client.must("CLIENT", "CONSISTENCY", "WRITE", "DC_ONE")
            client.must("SET", "missed", 1)
            page = self.page_once(
                node,
                lambda p: p.all("peer_up") == [1, 0]
                and [count > 0 for count in p.all("peer_behind_writes")] == [False, True],
            )
            self.assertGreater(page.one("peer_behind_bytes", rack="rack2"), 0)

    def test_a_number_of_info_is_one_series(self):
        with Ring(racks=1) as ring, ring.client(ring.nodes[0]) as client:
            client.must("SET", "key", 1, "EX", 1000)
            info = resp_client.info(client)
            page = Page(ring.nodes[0])
        fields = {name for name, value in info.items() if re.fullmatch(r"-?\d+", value)}
        with open(os.path.join(ROOT, "src/admin/info_metrics.cc"), encoding="utf-8") as text:
            typed = dict(re.findall(r'\{"(\w+)", "(\w+)",', text.read()))
        for field in fields - {"used_memory_rss"}:
            if re.search(r"_(s|sec|ms|us|bits|days)(_|$)", field) and field not in typed:
                self.assertNotIn("dyno_" + field, page.names)
                continue
            series = {"dyno_" + field, "dyno_" + typed.get(field, field)} & page.names
            self.assertEqual(series, {"dyno_" + typed.get(field, field)})
        self.assertNotIn("dyno_used_memory_rss", page.names)
        self.assertEqual([page.one("db0_expires"), page.one("keys", db="0")], [1, 1])
        self.assertEqual(page.all("db0_keys"), [])
        self.assertEqual(page.one("build_info", version=info["dyno_version"]), 1)

    def test_the_documents_name_metrics_that_exist(self):
        with tempfile.TemporaryDirectory() as path:
            options = ["--storage-mode=durable", "--storage-path=" + path]
            options.append("--backup-path=" + os.path.join(path, "missing"))
            with Ring(racks=1, options=options) as ring, ring.client(ring.nodes[0]) as client:
                client.must("SET", "key", 1)
                names = Page(ring.nodes[0]).names
        for document in ("operating/monitoring.md", "alerts.yml", "grafana.json"):
            with open(os.path.join(DOCS, document), encoding="utf-8") as text:
                named = set(re.findall(r"\bdyno_\w+", text.read()))
            self.assertGreater(len(named), 10)
            self.assertEqual(named - names, set())


if __name__ == "__main__":
    local_ring.main()
