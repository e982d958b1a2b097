#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The console at the admin port: who may load it, what a browser lets it do, and what it shows of a
single node and of a ring, as chromium draws it."""

import html
import json
import os
import re
import shutil
import subprocess
import unittest
import urllib.request

import local_ring
from server_process import ServerProcess, free_port

BROWSER = shutil.which("chromium") or shutil.which("google-chrome")
# A rack may be called so: names hold no quotes, colons and blanks, but all else.
EVIL = "<img/src=x/onerror=alert(1)>"


def get(node, path, accept=None):
    """Headers and text of an answer."""
    url = "http://127.0.0.1:%d%s" % (node.admin, path)
    request = urllib.request.Request(url, headers={"Accept": accept} if accept else {})
    with urllib.request.urlopen(request, timeout=local_ring.PATIENCE) as answer:
        return answer.headers, answer.read().decode()


def name_evil(node, number):
    if number == 1:
        node.rack = EVIL


class ConsoleTest(unittest.TestCase):
    def look(self, directory, port):
        """The page after some seconds of the browser's time, which pass in a moment, as its
        elements and as its text."""
        if BROWSER is None:
            self.skipTest("chromium is not installed (apt-get install chromium)")
        done = subprocess.run(
            [BROWSER, "--headless", "--no-sandbox", "--disable-gpu", "--enable-logging=stderr"]
            + ["--user-data-dir=" + os.path.join(directory, "profile")]
            + ["--virtual-time-budget=5000", "--dump-dom", "http://127.0.0.1:%d/" % port],
            capture_output=True,
            text=True,
            check=True,
            timeout=2 * local_ring.PATIENCE,
        )
        # Errors of the script, and what the policy forbade.
        self.assertEqual([line for line in done.stderr.splitlines() if "CONSOLE" in line], [])
        body = re.sub(r"(?s).*<body.*?>|<script>.*", "", done.stdout)
        return body, html.unescape(re.sub(r"<.*?>", " ", body))

    def test_who_gets_it(self):
        with local_ring.Ring(racks=1) as ring:
            node = ring.nodes[0]
            for accept in (None, "*/*", "application/json"):
                headers, text = get(node, "/", accept)
                self.assertEqual(headers["Content-Type"], "application/json")
                self.assertEqual(json.loads(text)["ring_state"], "NORMAL")
            headers, page = get(node, "/", "text/html,application/xhtml+xml,*/*;q=0.8")
            self.assertEqual(headers["Content-Type"], "text/html; charset=utf-8")
            self.assertEqual(headers["Cache-Control"], "no-store")
            self.assertIn("default-src 'none'", headers["Content-Security-Policy"])
            self.assertNotIn("unsafe", headers["Content-Security-Policy"])
            self.assertEqual(re.findall(r"https?://(?!www.w3.org/2000/svg)|@import", page), [])
            self.assertEqual(get(node, "/info", "text/html")[0]["Content-Type"], "application/json")

    def test_a_ring(self):
        with local_ring.Ring(racks=3, place=name_evil) as ring:
            first, evil, third = ring.nodes
            ring.kill(third)
            ring.await_nodes_up(first, 2)
            with ring.client(first) as client:
                client.must("SET", "missed", "by the third")
            ring.await_true(
                "the write is kept for the third",
                lambda: ring.ring_info(first)["ring_hint_writes"] == "1",
            )
            rows = []

            def are_states_told():
                rows[:] = json.loads(get(first, "/ring.json")[1])
                states = [row["state"] for row in rows]
                return states == ["NORMAL", "NORMAL", "DOWN"] and rows[2]["behind_writes"] > 0

            ring.await_true("the states are told", are_states_told)
            by_port = {int(row["address"].rsplit(":", 1)[1]): row for row in rows}
            self.assertEqual(by_port[evil.peer]["rack"], EVIL)
            self.assertEqual(by_port[third.peer]["behind_writes"], 1)
            self.assertEqual(by_port[third.peer]["owns_percent"], 100)
            self.assertTrue(by_port[first.peer]["is_this_node"])
            body, text = self.look(ring.directory, first.admin)
            self.assertIn("127.0.0.1:%d" % first.port, text)
            self.assertIn("%d (dc0, rack2): DOWN, it does not answer" % third.peer, text)
            # Beside a browser, the two others may miss each other for a moment.
            others = re.findall(r'class="state">(?!NORMAL<)', body.partition("nodes normal")[2])
            self.assertIn(len(others), (1, 2))
            self.assertIn("%d of 3 nodes normal" % (3 - len(others)), text)
            self.assertNotIn("<img", body)
            self.assertIn(html.escape(EVIL, quote=False), body)

    def test_alone(self):
        port = free_port()
        options = {"admin-listen": "127.0.0.1:%d" % port}
        with ServerProcess(local_ring.SERVER[0], dyno_options=options) as server:
            body, text = self.look(server.directory, port)
            self.assertIn("READY", text)
            self.assertIn("Requests per second", text)
            for word in ("Cluster", "replicated", "/ring", 'class="warning'):
                self.assertNotIn(word, body)


if __name__ == "__main__":
    local_ring.main()
