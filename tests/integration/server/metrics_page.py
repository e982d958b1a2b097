#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""docs/reference/metrics.md is what /metrics of a running ring's leader says."""

import os
import pathlib
import re
import tempfile
import urllib.request

import local_ring
import tally
from authority import Authority

PAGE = pathlib.Path(tally.ROOT) / "docs" / "reference" / "metrics.md"
HEAD = """# Metrics

This page is generated from `/metrics` of a running node; do not edit it.
[Monitoring](../operating/monitoring.md) shows how to collect the metrics, and which to alert on.

Each node reports its own figures. A name that ends in `_total` is a counter, a histogram is marked
as one, and all others are gauges. Labels are in braces. The metrics of tasks have the label `task`.

A node also passes on the other numbers of [`INFO`](info-fields.md) without a type, as in
`dyno_uptime_in_seconds`. It leaves out those in units that Prometheus discourages, such as `ms`.
"""
# A metric is in the first section whose pattern matches its name.
SECTIONS = {
    "Clients and commands": "dyno_(client|connection|command|error|user|auth|network_.*bytes|pub)",
    "Keys and memory": "dyno_(key|memory)",
    "Disk": "dyno_storage",
    "Backups and Redis replicas": "dyno_(backup|export|follower)",
    "Other nodes": "dyno_peer",
    "Leaders": "dyno_(group|ring_(groups|elections|read_leases|log))",
    "The ring": "dyno_(ring|task)",
    "The node": "",
}
FAMILY = re.compile(r"^# HELP (\w+) (.*)\n# TYPE \w+ (\w+)\n((?:[^#].*\n)*)", re.MULTILINE)


def metrics_of(node):
    url = f"http://127.0.0.1:{node.admin}/metrics"
    with urllib.request.urlopen(url, timeout=tally.PATIENCE) as page:
        return page.read().decode("ascii")


def metrics_of_a_leader():
    """Labels show only on samples, and only a leader has those of its followers."""
    with tempfile.TemporaryDirectory() as backups, Authority("ca") as authority:
        cert, key = authority.issue("node")
        options = ["--storage-mode=durable", "--backup-path=" + backups]
        options += ["--client-tls-listen=127.0.0.1:0", "--client-tls-cert-file=" + cert]
        options += ["--client-tls-key-file=" + key]
        with local_ring.DiskRing(base=(), options=options) as ring:
            first, metrics = ring.nodes[0], ""
            with ring.client(first) as client:
                client.must("PING")

            def leads():
                nonlocal metrics
                metrics = metrics_of(first)
                return "dyno_group_follower_lag_entries{" in metrics

            tally.until(leads, "the first node leads")
            return metrics


def row(name, help_text, kind, samples):
    tally.same(kind == "counter", name.endswith("_total"), f"whether {name} is a counter")
    labels = [label for label in dict.fromkeys(re.findall(r'(\w+)="', samples)) if label != "le"]
    # Whether a task is running at this moment is chance.
    braces = "{%s}" % ",".join(labels) if labels and not name.startswith("dyno_task_") else ""
    return f"| `{name}{braces}` | {'Histogram. ' if kind == 'histogram' else ''}{help_text} |"


def page_of(metrics):
    rows = {title: [] for title in SECTIONS}
    for name, help_text, kind, samples in FAMILY.findall(metrics):
        if kind != "untyped":
            title = next(title for title, names in SECTIONS.items() if re.match(names, name))
            rows[title].append(row(name, help_text, kind, samples))
    lines = [HEAD]
    for title, its_rows in rows.items():
        lines += [f"## {title}", "", "| Metric | Meaning |", "|---|---|", *its_rows, ""]
    return "\n".join(lines)


def page_is_current(options):
    made = page_of(metrics_of_a_leader())
    if options.rewrite:
        PAGE.write_text(made, encoding="utf-8")
    tally.require(
        PAGE.read_text(encoding="utf-8") == made,
        f"{PAGE.name} is out of date: run tests/run metrics_page --server SERVER --rewrite",
    )


def main():
    parser = tally.arguments(__doc__)
    parser.add_argument("--rewrite", action="store_true", help="write the page")
    options = parser.parse_args()
    local_ring.SERVER.append(os.path.abspath(options.server))
    results = tally.Tally("metrics_page")
    results.run("page_is_current", page_is_current, options)
    results.finish()


if __name__ == "__main__":
    main()
