#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""RING STATUS, the metrics and the console's page say what has really happened to a ring."""

import os
import re
import shutil
import ssl
import subprocess
import tempfile
import time
import unittest

import browser
import local_ring
from authority import Authority
from changing_ring import ChangingRing, address
from console import data, url_of
from held_link import HeldLink
from metrics import Page
from tally import heavy

NO_BACKUP = "No backup in the last two days"


def figures_of(node):
    overview = data(node.admin, "overview")
    return overview["nodes"][overview["self"]].get("figures", {})


def behind(ring, observer, node):
    """None while the node lacks whole slots, which the status counts instead."""
    found = re.search(rb"behind by (\d+) writes", ring.status_line(observer, node))
    return found and int(found[1])


def setUpModule():
    if not browser.PROGRAM:
        raise unittest.SkipTest("apt-get install chromium")
    ReportTest.page = browser.Browser()
    unittest.addModuleCleanup(ReportTest.page.close)


class ReportTest(unittest.TestCase):
    page = None

    def tearDown(self):
        self.page.open("about:blank")
        self.assertEqual(self.page.complaints, [])


class ProductionRingTest(ReportTest):
    """One ring with the default levels and disks. Only its second node has backup.path."""

    @classmethod
    def setUpClass(cls):
        backups = cls.enterClassContext(tempfile.TemporaryDirectory(prefix="dyno-test-"))

        def place(node, number):
            if number == 1:
                node.command = ["env", "DYNO_BACKUP_PATH=" + backups]

        options = ["--storage-mode=durable", "--maxmemory=500mb", "--ring-timeout=30s"]
        ring = local_ring.DiskRing(base=(), options=options, place=place)
        cls.ring = cls.enterClassContext(ring)

    def setUp(self):
        self.leader, self.second, self.third = self.ring.nodes
        for node in self.ring.nodes:
            if node.process.poll() is not None:
                self.ring.start(node)
        self.ring.await_normal(self.ring.nodes)
        self.ring.await_leader(self.leader, "k")

    def test_backups_are_no_load(self):
        ring, recorder = self.ring, self.second
        clients = [self.enterContext(ring.client(node)) for node in ring.nodes]
        for client in clients:
            client.must("CONFIG", "SET", "slowlog-log-slower-than", 0)
            self.addCleanup(client.must, "CONFIG", "SET", "slowlog-log-slower-than", 10000)
            client.must("SLOWLOG", "RESET")
            client.must("CONFIG", "RESETSTAT")
        forwarded = Page(recorder).one("ring_requests_forwarded_total")
        second = int(time.time()) + 2

        def has_recorded():
            return Page(recorder).one("backup_restorable_timestamp_seconds") >= second

        ring.await_true("it records", has_recorded)
        slow = {row["name"].partition("|")[0] for row in data(recorder.admin, "diagnosis")["slow"]}
        self.assertLessEqual(slow, {"CONFIG", "SLOWLOG"})
        for node in ring.nodes:
            page = Page(node)
            own = page.all("commands_total", cmd="config|resetstat")
            self.assertEqual(page.all("commands_total"), own)
            self.assertEqual(page.one("clients_connected"), 1)
            ring.await_true("one client", lambda node=node: figures_of(node).get("clients") == 1)
        self.assertEqual(Page(recorder).one("ring_requests_forwarded_total"), forwarded)

    def test_backups_at_one_node_make_the_ring_fit_for_production(self):
        self.page.open(url_of(self.leader.admin))
        self.page.await_text("The setup is fit for production", ".review")
        self.page.open(url_of(self.leader.admin, "#/node/2"))
        self.page.await_text("Can be restored up to", "dl")
        self.assertNotIn("No backup", self.page.texts("main")[0])

    def test_pipelines_through_a_follower_count_as_requests(self):
        def count():
            return Page(self.third).one("ring_requests_forwarded_total")

        before = count()
        with self.ring.client(self.third) as client:
            client.pipeline([("SET", "piped%d" % i, i) for i in range(3000)])
        self.ring.await_true("all count", lambda: count() >= before + 3000)
        self.assertLess(count(), before + 3100)

    def test_pipelines_through_a_follower_keep_the_client_of_a_slow_command(self):
        script = "for i = 1, 2e7 do end return redis.call('INCR', KEYS[1])"
        with self.ring.client(self.third) as client:
            client.must("SLOWLOG", "RESET")
            sender = "%s:%d" % client.sock.getsockname()
            client.pipeline([("INCR", "n")] * 20)
            client.pipeline([("INCR", "n"), ("EVAL", script, 1, "n")] + [("INCR", "n")] * 300)
            logged = [item[3][0] for item in client.must("SLOWLOG", "GET", -1)]
        self.assertLess(logged.count(b"INCR"), 20)
        self.assertIn(b"EVAL", logged)

        def is_paired():
            rows = data(self.second.admin, "diagnosis")["slow"]
            runs = [row for row in rows if row["name"] == "EVAL"]
            told = [(row["node"], row.get("through"), row["client"]) for row in runs]
            return told == [(0, 2, sender)]

        self.ring.await_true("the script has its client", is_paired)

    def test_the_leader_of_an_idle_ring_dies(self):
        ring, leader, second, third = self.ring, *self.ring.nodes
        with ring.client(leader) as client:
            for i in range(30):
                client.must("SET", "k", i)
        time.sleep(0.25)  # INFO may be 0.1 s old.
        for node in second, third:  # They trim their logs once all have applied them.
            ring.await_true("idle", lambda node=node: ring.figure(node, "ring_log_bytes") == 0)
        killed_ms = time.time() * 1000
        ring.kill(leader)
        ring.await_leader(second, "k")
        for node in second, third:
            groups = ring.call(node, "RING", "STATUS", "GROUPS").decode()
            self.assertIn("follower %s lag 0" % address(leader), groups)
            self.assertEqual(behind(ring, node, leader), 0)
        with ring.client(second) as client:
            client.pipeline([("SET", "k", i) for i in range(100)])
        ring.await_true("the count goes on", lambda: behind(ring, third, leader) == 100)
        events = data(third.admin, "overview")["events"]
        last = [each for each in events if each["kind"] == "elected"][-1]
        self.assertEqual((last["node"], last["detail"]), (1, "0"))
        self.assertGreater(last["at_ms"], killed_ms)
        self.page.open(url_of(third.admin, "#/events"))
        self.page.await_text(address(second) + " became the leader of the keys from", ".events")

    def test_writes_that_a_dead_node_has_missed_are_counted(self):
        ring, leader, second, dead = self.ring, *self.ring.nodes
        ring.await_true("it has all", lambda: b"log lag" not in ring.status_line(leader, dead))
        ring.kill(dead)
        with ring.client(leader) as client:
            client.pipeline([("SET", "key%d" % i, i) for i in range(5000)])
            for node in leader, second:
                ring.await_true("5000", lambda node=node: behind(ring, node, dead) == 5000)
            self.assertEqual(Page(leader).one("peer_behind_writes", rack=dead.rack), 5000)
            client.must("CLIENT", "CONSISTENCY", "WRITE", "DC_ONE")
            client.pipeline([("SET", "key%d" % i, i) for i in range(1000)])
        self.page.open(url_of(second.admin))
        self.page.await_text("Not yet replicated 6,000 writes for 1 node", ".tile")
        ring.start(dead)
        ring.await_true("it has caught up", lambda: behind(ring, second, dead) == 0)


class LateFollowersTest(ReportTest):
    @heavy
    def test_writes_are_counted_beyond_what_the_log_keeps(self):
        with local_ring.Ring(base=(), options=["--ring-timeout=30s"]) as ring:
            leader, second, dead = ring.nodes
            ring.await_leader(leader, "k")
            ring.kill(dead)
            with ring.client(leader) as client:
                client.pipeline([("SET", "k", bytes(100_000))] * 1000, chunk=20)
            ring.await_true("all count", lambda: behind(ring, second, dead) == 1000)
            self.assertLess(ring.figure(leader, "ring_log_bytes"), 80_000_000)

    def test_the_leaders_latency_has_the_wait_and_names_it(self):
        def route(dialer, node):
            return HeldLink(node.peer) if dialer.rack == "rack0" else None

        with local_ring.Ring(base=(), options=["--ring-timeout=30s"], route=route) as ring:
            leader = ring.nodes[0]
            ring.await_leader(leader, "k")
            for link in ring.links.values():
                link.delay_seconds = 0.05  # Each way.
            self.page.open(url_of(leader.admin, "#/slow"))
            with ring.client(leader) as client:

                def is_shown():
                    client.pipeline([("SET", "k", "v")] * 3)
                    findings = " ".join(self.page.texts(".findings"))
                    is_named = "waits for its followers to confirm writes" in findings
                    return is_named and figures_of(leader).get("p99_us", 0) >= 100_000

                ring.await_true("it is shown", is_shown)
            page = Page(leader)
            calls = page.one("commands_total", cmd="set")
            self.assertEqual(page.one("command_seconds_count", cmd="set"), calls)
            self.assertGreater(page.one("command_seconds_sum", cmd="set"), 0.09 * calls)


class ChangingRingTest(ReportTest):
    def test_counts_only_grow_and_a_node_that_has_left_says_so(self):
        with ChangingRing(base=()) as ring:
            first, second, third = ring.founders
            ring.await_leader(first, "k")
            for state, leader in ("standby", second), ("normal", first):
                ring.set_state(first, state)
                ring.await_leader(leader, "k")

            def counts():
                page = Page(first)
                won = page.one("ring_elections_won_total")
                return [page.one("group_elections_total", group="0"), won]

            before = counts()
            [joiner] = ring.join(third.rack)
            ring.await_changed()
            ring.await_true("both have grown", lambda: all(map(float.__gt__, counts(), before)))
            ring.leave(joiner)
            self.page.open(url_of(joiner.admin))
            self.page.await_text("This node has left the ring", "h1")
            self.assertNotIn("nodes are normal", self.page.texts("body")[0])

            self.page.open(url_of(first.admin))
            self.page.await_text(NO_BACKUP, ".review")
            words = ["redis-cli", "-p", str(second.port), "--rdb", ring.directory + "/all.rdb"]
            subprocess.run(words, check=True, capture_output=True)
            ring.await_true("it counts", lambda: NO_BACKUP not in self.page.texts(".review")[0])


class OneNodeTest(ReportTest):
    def test_certificates_say_when_they_expire(self):
        def end_of(path):
            words = ["openssl", "x509", "-noout", "-enddate", "-in", path]
            text = subprocess.run(words, check=True, capture_output=True, text=True).stdout
            return ssl.cert_time_to_seconds(text.strip().partition("=")[2])

        def ends():
            page, name = Page(node), "certificate_expiry_timestamp_seconds"
            self.assertEqual(len(page.all(name)), len(settings))
            return [page.one(name, setting=setting) for setting in settings]

        settings = "client.tls_cert_file", "peer.tls_cert_file", "peer.tls_ca_file"
        with Authority("ca") as authority:
            short, long = authority.issue("short", days=1), authority.issue("long", days=90)
            options = ["--client-tls-listen=127.0.0.1:0", "--peer-tls-ca-file=" + authority.cert]
            for section, (cert, key) in ("client", short), ("peer", long):
                options += ["--%s-tls-cert-file=%s" % (section, cert)]
                options += ["--%s-tls-key-file=%s" % (section, key)]
            with local_ring.Ring(racks=1, options=options) as ring:
                node = ring.nodes[0]
                self.assertEqual(ends(), list(map(end_of, (short[0], long[0], authority.cert))))
                self.page.open(url_of(node.admin))
                self.page.await_text("in client.tls_cert_file that expires in 24 h", ".findings")
                self.assertNotIn("peer.tls_cert_file", self.page.texts("main")[0])

                # An intermediate certificate may be the first to expire.
                chain = authority.path("chain.pem")
                with open(chain, "wb") as joined:
                    for path in long[0], authority.cert:
                        with open(path, "rb") as part:
                            shutil.copyfileobj(part, joined)
                renewed = "tls-cert-file", chain, "tls-key-file", long[1]
                self.assertEqual(ring.call(node, "CONFIG", "SET", *renewed), b"OK")
                self.assertEqual(ends()[0], end_of(authority.cert))

    def test_a_full_disk_is_an_alarm_until_there_is_room(self):
        folder = self.enterContext(tempfile.TemporaryDirectory(prefix="dyno-test-"))
        small = ["unshare", "--mount", "--user", "--map-root-user", "sh", "-c"]
        small += ['mount -t tmpfs -o size=64m none "$0" && exec "$@"', folder]
        if subprocess.run(small + ["true"], capture_output=True, check=False).returncode != 0:
            self.skipTest("no mounts of one's own")

        def place(node, _):
            node.command = small

        options = ["--storage-mode=durable", "--storage-path=%s/data" % folder]
        with local_ring.Ring(racks=1, options=options, place=place) as ring:
            node = ring.nodes[0]
            ballast = "/proc/%d/root%s/ballast" % (node.process.pid, folder)
            with open(ballast, "wb", buffering=0) as file, self.assertRaises(OSError):
                while file.write(bytes(1 << 20)):
                    pass

            def is_failing():
                return Page(node).one("storage_failing_since_timestamp_seconds") > 0

            with ring.client(node) as writer:
                writer.send("SET", "key", os.urandom(8 << 20))
                ring.await_true("it fails", is_failing)
                self.page.open(url_of(node.admin))
                self.page.await_text("has not written to its disk for", ".findings .bad")
                self.page.await_text("No space left on device", ".findings .bad")
                self.assertIn("(!)", self.page.run("document.title"))
                os.remove(ballast)
                ring.await_true("it writes", lambda: not is_failing())
                ring.await_true("no alarm", lambda: not self.page.texts(".findings .bad"))


if __name__ == "__main__":
    local_ring.main()
