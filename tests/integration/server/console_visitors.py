#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Signing in to the console from another address, and through a reverse proxy with a path prefix;
and what the console says of ports that other addresses reach.
The program runs in a network namespace of its own, which has the other address."""

import base64
import contextlib
import http.client
import http.server
import os
import shutil
import socket
import subprocess
import tempfile
import threading
import unittest

import browser
import local_ring
import network
from server_process import free_port
from tally import PATIENCE, until

OTHER = "10.79.0.1"
PREFIX = "/tools/dyno"
HAPROXY = shutil.which("haproxy", path=os.environ["PATH"] + ":/usr/sbin")
HAPROXY_SETTINGS = """listen console
  mode http
  maxconn 100
  timeout connect 60s
  timeout client 60s
  timeout server 60s
  bind fd@%d
  option forwardfor
  http-request replace-path %s/?(.*) /\\1
  server node 127.0.0.1:%d
"""


class Proxy(http.server.BaseHTTPRequestHandler):
    """Serves the server's `port` below PREFIX, to visitors with its `password` if it has one."""

    def do_GET(self):
        path = self.path.removeprefix(PREFIX)
        if path == self.path:
            return self.send_error(404)
        wanted = "Basic " + base64.b64encode(b"guest:" + self.server.password).decode()
        if self.server.password and self.headers["Authorization"] != wanted:
            return self.answer(401, [("WWW-Authenticate", 'Basic realm="proxy"')], b"")
        headers = {**self.headers, "X-Forwarded-For": self.client_address[0]}
        headers["Host"] = "127.0.0.1:%d" % self.server.port
        node = http.client.HTTPConnection("127.0.0.1", self.server.port, timeout=PATIENCE)
        with contextlib.closing(node):
            node.request("GET", path or "/", headers=headers)
            answer = node.getresponse()
            return self.answer(answer.status, answer.getheaders(), answer.read())

    def answer(self, status, headers, body):
        self.send_response_only(status)
        for name, value in headers:
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


@contextlib.contextmanager
def proxy_to(port, password=b""):
    """Gives the proxy's address."""
    with http.server.ThreadingHTTPServer((OTHER, 0), Proxy) as proxy:
        proxy.port, proxy.password = port, password
        threading.Thread(target=proxy.serve_forever, daemon=True).start()
        try:
            yield "%s:%d" % proxy.server_address
        finally:
            proxy.shutdown()


@contextlib.contextmanager
def haproxy_to(port):
    """Gives its address. It is on loopback, so only its header tells that visitors may not be."""
    with socket.create_server(("127.0.0.1", 0)) as door, tempfile.NamedTemporaryFile("w") as file:
        file.write(HAPROXY_SETTINGS % (door.fileno(), PREFIX, port))
        file.flush()
        with subprocess.Popen([HAPROXY, "-db", "-f", file.name], pass_fds=[door.fileno()]) as proxy:
            try:
                yield "%s:%d" % door.getsockname()
            finally:
                proxy.kill()


@unittest.skipUnless(browser.PROGRAM, "apt-get install chromium")
class VisitorTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        if NO_NAMESPACE:
            raise unittest.SkipTest(NO_NAMESPACE)
        subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
        subprocess.run(["ip", "address", "add", OTHER + "/32", "dev", "lo"], check=True)
        cls.page = browser.Browser()
        cls.addClassCleanup(cls.page.close)

    def setUp(self):
        self.admin, self.monitor = free_port(), free_port()
        options = ["--admin-listen=0.0.0.0:%d" % self.admin]
        options += ["--monitor-listen=%s:%d" % (OTHER, self.monitor)]
        ring = self.enterContext(local_ring.Ring(racks=1, options=options))
        self.client = self.enterContext(ring.client(ring.nodes[0]))
        self.client.must("MSET", "open:1", "v", "closed:1", "v")
        self.client.must("ACL", "SETUSER", "app", "on", ">pw", "~open:*", "+@read")
        self.addCleanup(self.page.open, "about:blank")

    def tearDown(self):
        complaints, self.page.complaints = self.page.complaints, []
        # Chromium wants an icon for the JSON behind the footer's link, at times while the console's
        # policy still holds.
        self.assertEqual([each for each in complaints if "/favicon.ico" not in str(each)], [])

    def names(self):
        return [name for name in ("open:1", "closed:1") if name in self.page.texts("main")[0]]

    def sign_in(self, user, password, answer):
        for name, value in (("user", user), ("password", password)):
            self.page.run("document.querySelector('[name=%s]').value = '%s'" % (name, value))
        self.page.click(".solid")
        self.page.await_text(answer, "main")

    def check_visit(self, url):
        """Without a password, the visitor sees no names, although one of this machine would."""
        page = self.page
        page.open(url + "#/slow")
        page.await_text("name hidden", "tr")
        self.assertEqual(self.names(), [])
        self.sign_in("app", "wrong", "Wrong user or password")
        self.assertEqual(self.names(), [])
        self.sign_in("app", "pw", "Signed in as app")
        self.assertEqual(self.names(), ["open:1"])
        page.click("[data-action=sign_out]")
        page.await_text("Sign in as a user", "main")
        self.assertEqual(self.names(), [])
        self.client.must("CONFIG", "SET", "admin-password", "sesame")
        self.sign_in("", "sesame", "Signed in as admin")
        self.assertEqual(self.names(), ["open:1", "closed:1"])
        self.client.must("CONFIG", "SET", "admin-password", "")
        page.await_text("name hidden", "tr")
        page.click(".brand")
        page.await_text("Requests per second", ".chart")
        self.assertEqual(page.texts(".failure"), [""])

    def test_from_this_machine(self):
        self.page.open("http://127.0.0.1:%d/#/slow" % self.admin)
        self.page.await_text("closed:1", "tr")

    def test_from_another_address(self):
        for port in self.admin, self.monitor:
            self.check_visit("http://%s:%d/" % (OTHER, port))

    def test_behind_a_proxy(self):
        with proxy_to(self.admin) as proxy:
            for end in "/", "":
                self.check_visit("http://" + proxy + PREFIX + end)
                self.page.click("footer a")
                self.page.await_text('"ring_state"')

    @unittest.skipUnless(HAPROXY, "apt-get install haproxy")
    def test_behind_haproxy(self):
        with haproxy_to(self.admin) as proxy:
            self.check_visit("http://" + proxy + PREFIX + "/")

    def test_open_ports_are_findings_at_the_nodes_that_have_them(self):
        def place(node, number):
            if number == 1:
                node.host = OTHER
                node.command = ["env", "DYNO_PEER_ALLOW_UNAUTHENTICATED=yes"]

        def findings():
            return [each for each in self.page.texts(".review li") if "An open port" in each]

        self.page.open("http://127.0.0.1:%d/" % self.admin)
        self.page.await_text("An open port: admin.listen is beyond loopback", ".review")
        self.assertEqual(len(findings()), 1)
        options = ["--protected-mode=no"] + local_ring.WITH_SECRET
        with local_ring.Ring(racks=2, place=place, options=options) as ring:
            closed, opened = ring.nodes
            at = " At 127.0.0.1:%d." % opened.peer
            self.page.open("http://127.0.0.1:%d/" % closed.admin)
            self.page.await_text("Set client.requirepass." + at, ".review")
            self.page.await_text("Set peer.allow_unauthenticated = false." + at, ".review")
            self.assertEqual(len(findings()), 2)
            ring.call(opened, "CONFIG", "SET", "requirepass", "secret")
            until(lambda: len(findings()) == 1, "the port for clients is closed")
            self.assertIn("peer.listen", findings()[0])

    def test_behind_a_proxy_with_a_password_of_its_own(self):
        with proxy_to(self.admin, b"door") as proxy:
            self.page.open("http://guest:door@" + proxy + PREFIX + "/")
            self.page.await_text("The node is normal", "h1")
            self.check_visit("http://" + proxy + PREFIX + "/")


if __name__ == "__main__":
    NO_NAMESPACE = network.enter()
    local_ring.main()
