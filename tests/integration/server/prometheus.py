#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The metrics, the alerts and the Grafana dashboard, as a real Prometheus and promtool see them."""

import contextlib
import json
import math
import os
import re
import shutil
import subprocess
import unittest
import urllib.error
import urllib.parse
import urllib.request

import local_ring
from server_process import free_port
from tally import PATIENCE, ROOT

ALERTS = os.path.join(ROOT, "docs", "alerts.yml")
DASHBOARD = os.path.join(ROOT, "docs", "grafana.json")
VARIABLES = {"$job": "dyno", "$instance": ".*", "$__rate_interval": "1m"}


def promtool(*words, text=None):
    """Its exit code, and what it says."""
    done = subprocess.run(["promtool", *words], input=text, capture_output=True, check=False)
    return done.returncode, (done.stdout + done.stderr).decode()


def filled(query):
    return re.sub(r"\$\w+", lambda name: VARIABLES[name[0]], query)


@contextlib.contextmanager
def scraping(ring):
    """Runs a Prometheus for the ring, and gives a function that asks its API."""
    address = "127.0.0.1:%d" % free_port()
    targets = ["127.0.0.1:%d" % node.admin for node in ring.nodes]
    settings = {
        "global": {"scrape_interval": "1s", "evaluation_interval": "1s"},
        "rule_files": [ALERTS],
        "scrape_configs": [{"job_name": "dyno", "static_configs": [{"targets": targets}]}],
    }
    path = os.path.join(ring.directory, "prometheus.yml")
    with open(path, "w", encoding="utf-8") as file:
        json.dump(settings, file)
    words = ["prometheus", "--config.file=" + path, "--web.listen-address=" + address]
    words += ["--storage.tsdb.path=" + os.path.join(ring.directory, "tsdb"), "--log.level=error"]

    def ask(what, **params):
        url = "http://%s/api/v1/%s?%s" % (address, what, urllib.parse.urlencode(params))
        try:
            with urllib.request.urlopen(url, timeout=PATIENCE) as answer:
                return json.load(answer)["data"]
        except urllib.error.HTTPError as error:
            if error.code == 503:  # It is still starting.
                raise
            raise AssertionError((params, error.read())) from error

    with subprocess.Popen(words) as process:
        try:
            yield ask
        finally:
            process.kill()


@unittest.skipUnless(shutil.which("promtool"), "apt-get install prometheus")
class PrometheusTest(unittest.TestCase):
    def test_the_alerts_fire_when_they_should(self):
        cases = os.path.join(os.path.dirname(os.path.abspath(__file__)), "alerts_test.yml")
        code, said = promtool("test", "rules", cases)
        self.assertEqual(code, 0, said)

    def test_a_ring_under_load(self):
        with open(DASHBOARD, encoding="utf-8") as file:
            dashboard = json.load(file)
        parts = [target for panel in dashboard["panels"] for target in panel.get("targets", [])]
        queries = [filled(part["expr"]) for part in parts + dashboard["annotations"]["list"]]
        self.assertGreater(len(queries), 30)
        options = ["--storage-mode=durable"]
        with local_ring.DiskRing(racks=2, nodes=2, options=options) as ring, scraping(ring) as ask:
            first, dead = ring.nodes[0], ring.nodes[-1]

            def value(query):
                return [float(row["value"][1]) for row in ask("query", query=query)["result"]]

            def is_answered():
                with ring.client(first) as client:
                    for command in (["SET", "v"], ["GET"], ["INCR"]):
                        client.pipeline([[command[0], i] + command[1:] for i in range(50)])
                while queries and any(map(math.isfinite, value(queries[-1]))):
                    queries.pop()
                return not queries

            # A repair that waits for a dead node is a task that lasts.
            ring.kill(dead)
            ring.call(ring.nodes[1], "RING", "REPAIR")
            ring.await_true(queries, is_answered)

            ring.await_true("all are scraped", lambda: value("sum(up)") == [3])
            for variable in dashboard["templating"]["list"][1:]:
                series, label = re.findall(r"^label_values\((.*), (\w+)\)$", variable["query"])[0]
                self.assertTrue(ask("label/%s/values" % label, **{"match[]": filled(series)}))
            keys = next(panel for panel in dashboard["panels"] if panel["title"] == "Keys")
            ring.await_true("keys", lambda: value(filled(keys["targets"][0]["expr"])) == [50])

            def alerts():
                rules = ask("rules")["groups"][0]["rules"]
                self.assertEqual([rule for rule in rules if rule["health"] == "err"], [])
                return {rule["name"] for rule in rules if rule.get("alerts")}

            ring.await_true("alerts", lambda: alerts() >= {"DynoDown", "DynoPeerNotNormal"})
            self.assertEqual(alerts() & {"DynoBackupOld", "DynoMemoryNearLimit"}, set())
            for node in ring.nodes[:2]:
                with urllib.request.urlopen("http://127.0.0.1:%d/metrics" % node.admin) as page:
                    self.assertEqual(promtool("check", "metrics", text=page.read()), (0, ""))


if __name__ == "__main__":
    local_ring.main()
