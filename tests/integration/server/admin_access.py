#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Who may do what over HTTP: the read-only port, the password, the log, and HEAD and OPTIONS."""

import base64
import collections
import socket
import subprocess
import unittest

import local_ring
from local_ring import Ring
from server_process import free_port
from tally import PATIENCE

HEALTH = ["/", "/ping", "/healthz", "/readyz"]
READING = HEALTH + ["/info", "/metrics", "/ring", "/ring.json", "/cluster_describe", "/help"]
READING += ["/get_consistency", "/state/get_state", "/state/get_state?x=1"]
CHANGING = ["/state/standby", "/state/writes_only", "/set_consistency/read/dc_quorum"]
CHANGED = "changed through the admin port"

Answer = collections.namedtuple("Answer", "status head body caller")


def ask(port, method, path, *headers):
    """In HTTP/1.0 and without a host, as HAProxy checks."""
    with socket.create_connection(("127.0.0.1", port), PATIENCE) as link:
        link.sendall("\r\n".join(["%s %s HTTP/1.0" % (method, path), *headers, "", ""]).encode())
        with link.makefile("rb") as answer:
            head, _, body = answer.read().decode().partition("\r\n\r\n")
        return Answer(int(head.split()[1]), head, body, "%s:%d" % link.getsockname())


def basic(pair):
    return "Authorization: Basic " + base64.b64encode(pair.encode()).decode()


class AdminAccessTest(unittest.TestCase):
    def setUp(self):
        self.monitor = free_port()

        def place(node, number):
            if number == 0:
                node.command = ["env", "DYNO_MONITOR_LISTEN=127.0.0.1:%d" % self.monitor]

        self.ring = self.enterContext(Ring(racks=2, place=place))
        self.node = self.ring.nodes[0]
        self.ring.await_true("ready", lambda: ask(self.monitor, "GET", "/readyz").status == 200)

    def assert_unchanged(self):
        self.assertNotIn(CHANGED, self.ring.log(self.node))
        self.assertEqual(ask(self.monitor, "GET", "/state/get_state").body, "State: NORMAL\n")
        self.assertNotIn("quorum", ask(self.monitor, "GET", "/get_consistency").body.lower())

    def test_the_monitoring_port_shows_all_and_changes_nothing(self):
        for path in READING:
            self.assertEqual(ask(self.monitor, "GET", path).status, 200, path)
        console = ask(self.monitor, "GET", "/", "Accept: text/html")
        self.assertIn("Content-Security-Policy", console.head)
        self.assertIn("<html", console.body)
        self.assertNotIn("standby", ask(self.monitor, "GET", "/help").body)
        self.ring.call(self.node, "CONFIG", "SET", "admin-password", "sesame")
        for path in CHANGING:
            for method in ("GET", "POST", "HEAD", "OPTIONS"):
                self.assertEqual(ask(self.monitor, method, path, basic(":sesame")).status, 403)
        self.assert_unchanged()
        self.assertNotIn("monitoring port", self.ring.log(self.ring.nodes[1]))

    def test_head_and_options_have_the_status_of_get_and_change_nothing(self):
        for port in (self.node.admin, self.monitor):
            for path in HEALTH:
                head, options = ask(port, "HEAD", path), ask(port, "OPTIONS", path)
                self.assertEqual((head.status, head.body, options.status), (200, "", 200), path)
                self.assertIn("Allow: GET, HEAD, OPTIONS", options.head)
            self.assertEqual(ask(port, "HEAD", "/readyz").head, ask(port, "GET", "/readyz").head)
            self.assertEqual(ask(port, "OPTIONS", "*").status, 200)
            self.assertEqual(ask(port, "DELETE", "/readyz").status, 405)
        for path in CHANGING:
            for method in ("HEAD", "OPTIONS", "PUT"):
                self.assertEqual(ask(self.node.admin, method, path).status, 405)
        self.assert_unchanged()
        self.ring.set_state(self.node, "standby")
        for port in (self.node.admin, self.monitor):
            for method in ("HEAD", "OPTIONS"):
                self.assertEqual(ask(port, method, "/readyz").status, 503)
                self.assertEqual(ask(port, method, "/healthz").status, 200)

    def test_changes_need_the_password_once_there_is_one(self):
        port = self.node.admin
        self.ring.call(self.node, "CONFIG", "SET", "admin-password", "open: sesame")
        wrong = [basic("a:open"), basic("open: sesame"), basic(":"), "Authorization: Basic ="]
        wrong += ["Authorization: Bearer open: sesame!", "Authorization:", "Accept: */*"]
        for path in CHANGING:
            for header in wrong:
                answer = ask(port, "GET", path, header)
                self.assertEqual(answer.status, 401, header)
                self.assertIn("WWW-Authenticate: Basic", answer.head)
                self.assertRegex(self.ring.log(self.node), "refused.*" + answer.caller)
            from_page = ask(port, "GET", path, basic(":open: sesame"), "Origin: null")
            self.assertEqual(from_page.status, 403)
        self.assert_unchanged()
        for path in READING:
            self.assertEqual(ask(port, "GET", path).status, 200, path)
        right = [basic(user + ":open: sesame") for user in ("", "a", "ab")]
        for header in right + ["authorization: bearer open: sesame"]:
            self.assertEqual(ask(port, "POST", "/state/standby", header).status, 200, header)
        self.ring.await_true("standby", lambda: ask(port, "GET", "/readyz").status == 503)
        self.assertNotIn("sesame", self.ring.log(self.node) + ask(port, "GET", "/info").body)

    def test_every_change_is_logged_with_its_caller(self):
        self.assertEqual(ask(self.node.admin, "GET", "/state/asleep").status, 400)
        self.assert_unchanged()
        for path in CHANGING:
            answer = ask(self.node.admin, "GET", path)
            self.assertEqual(answer.status, 200)
            self.assertRegex(self.ring.log(self.node), ".*".join((CHANGED, path, answer.caller)))


class AddressTest(unittest.TestCase):
    def check(self, *words):
        words = local_ring.SERVER + ["--check-config", *words]
        return subprocess.run(words, capture_output=True, text=True, check=False)

    def test_an_open_admin_port_is_a_finding(self):
        for words, is_found in (
            (["--admin-listen=*:22222"], True),
            (["--admin-listen=[::]:22222", "--requirepass=x"], True),
            (["--admin-listen=[::1]:22222"], False),
            (["--admin-listen=", "--monitor-listen=*:9121"], False),
            ([], False),
        ):
            done = self.check(*words)
            self.assertEqual(done.returncode, 0)
            self.assertEqual("An open port: admin.listen" in done.stderr, is_found, words)

    def test_a_monitoring_port_that_cannot_be_opened_stops_the_start(self):
        self.assertIn("such as 127.0.0.1:9121", self.check("--monitor-listen=9121").stderr)
        with socket.create_server(("127.0.0.1", 0)) as taken:
            words = ["--client-listen=127.0.0.1:0", "--admin-listen=", "--storage-mode=off"]
            words.append("--monitor-listen=%s:%d" % taken.getsockname())
            done = subprocess.run(
                local_ring.SERVER + words, capture_output=True, timeout=PATIENCE, check=False
            )
        self.assertEqual(done.returncode, 1)
        self.assertIn(b"monitor.listen: cannot listen", done.stderr)


if __name__ == "__main__":
    local_ring.main()
