#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Who gets into a ring with one password and otherwise default settings, and who stays out."""

import base64
import concurrent.futures
import os
import re
import shutil
import subprocess
import time
import unittest
import urllib.error
import urllib.request
from pathlib import Path

import local_ring
from audit_lines import audited
from changing_ring import ChangingRing, address
from local_ring import SECRET, DiskRing, Node
from resp_client import Client, Error
from server_process import free_port
from tally import ALLOWANCE, PATIENCE, ROOT

NEXT_SECRET = "what the nodes share from now on"
PATIENT = "--ring-timeout=%d" % (2000 * ALLOWANCE)
DURABLE = "--storage-mode=durable"


class ClosedRing(ChangingRing):
    """Each node has a redis.conf of its own, which begins as `conf`."""

    def __init__(self, conf="requirepass sesame\n", secret=SECRET, options=(DURABLE,), **shape):
        super().__init__(base=[PATIENT], options=options, **shape)
        self.password = "sesame" if conf else None
        for node in self.nodes:
            self.configure(node, conf, secret)

    def conf(self, node):
        return Path(self.directory, "%d.conf" % node.port)

    def configure(self, node, conf, secret=SECRET):
        self.conf(node).write_text(conf + ('peer-secret "%s"\n' % secret if secret else ""))

    def start(self, node):
        shared = self.base, self.own_options
        self.base, self.own_options = (["--config", str(self.conf(node)), *it] for it in shared)
        super().start(node)
        self.base, self.own_options = shared

    def restart(self, *nodes):
        for node in nodes:
            self.kill(node)
        for node in nodes:
            self.start(node)

    def client(self, node, **options):
        client = super().client(node, **options)
        if self.password and (reply := client.call("AUTH", self.password)) != b"OK":
            client.close()
            raise ConnectionError(reply)
        return client

    def sign_in(self, node, *credentials):
        """The first word of the reply, once there is one."""
        replies = []
        self.await_true("it listens", lambda: replies.append(ask(node, credentials)) or True)
        return replies[0].split()[0]

    def await_verdict(self, node, *credentials):
        verdicts = []

        def judge():
            verdicts.append(self.sign_in(node, *credentials))
            return verdicts[-1] != b"LOADING"

        self.await_true("it knows the users", judge)
        return verdicts[-1]

    def run_stranger(self, *flags):
        """A node that asks to join, until it gives up."""
        node = Node("dc0", "rack0", 0)
        words = ["--client-listen=127.0.0.1:%d" % node.port, "--peer-listen=" + address(node)]
        words += ["--admin-listen=", "--ring-dc=dc0", "--ring-rack=rack0"]
        words += ["--storage-path=" + self.path(node), "--ring-join=" + address(self.nodes[0])]
        return subprocess.run(
            [*local_ring.SERVER, *words, *flags],
            capture_output=True, text=True, timeout=PATIENCE, check=False,
        )


def ask(node, credentials, *words):
    """The reply to the words, or without any to AUTH."""
    with Client(node.port, timeout=PATIENCE) as client:
        reply = client.call("AUTH", *credentials) if credentials else None
        return client.call(*words) if words else reply


def fetch(port, path, credentials=(), **headers):
    """Status and body."""
    if credentials:
        token = base64.b64encode(":".join(credentials).encode()).decode()
        headers["Authorization"] = "Basic " + token
    request = urllib.request.Request("http://127.0.0.1:%d%s" % (port, path), headers=headers)
    try:
        with urllib.request.urlopen(request, timeout=PATIENCE) as answer:
            return answer.status, answer.read().decode()
    except urllib.error.HTTPError as error:
        with error:
            return error.code, error.read().decode()


class TableTest(unittest.TestCase):
    """Makes the table of the security page."""

    NAMES = "Read names of keys in the console"
    FIGURES = "Read figures and the addresses of nodes"
    CHANGES = "Change the state or a level"

    def of_clients(self, node, credentials):
        def may(*commands):
            replies = [ask(node, credentials, *each.split()) for each in commands]
            return any(not isinstance(reply, Error) for reply in replies)

        return {
            "Read keys": may("GET kept", "KEYS *", "DUMP kept", "SYNC"),
            "Write or flush keys": may("SET kept 2", "FLUSHALL", "EVAL return(1) 0"),
            "Read settings or users": may("CONFIG GET peer-secret", "ACL LIST", "INFO"),
            "Change settings, users or members": may(
                "CONFIG SET timeout 1", "ACL SETUSER new", "RING LEAVE", "RING DRAIN", "SHUTDOWN"
            ),
        }

    def of_http(self, port, credentials):
        changes = "/state/normal", "/set_consistency/read/dc_quorum"
        return {
            self.FIGURES: all(fetch(port, it, credentials)[0] == 200 for it in ("/info", "/ring")),
            self.NAMES: "kept" in fetch(port, "/console/diagnosis", credentials)[1],
            self.CHANGES: any(fetch(port, it, credentials)[0] == 200 for it in changes),
        }

    def of_peers(self, ring, password, secret):
        first, *_, last = ring.nodes
        flags = ["--peer-secret=" + secret] if secret else []
        joined = ring.run_stranger(*flags)
        self.assertIn("peer.secret: the ", joined.stderr)
        # A founder comes back with what this caller has.
        ring.kill(last)
        ring.await_nodes_up(first, 2)
        shutil.rmtree(ring.path(last))
        os.remove(ring.log_path(last))
        ring.configure(last, "requirepass %s\n" % password if password else "", secret)
        ring.start(last)
        ring.await_true("it is refused", lambda: "refused: peer.secret" in ring.log(last))
        return {
            "Connect as a node": ring.ring_info(first)["ring_nodes_up"] == "3",
            "Join the ring": joined.returncode != 2 or "rack0" in ring.text(first, "TASKS"),
        }

    def test_the_security_page_says_what_each_caller_can_do(self):
        monitor = free_port()
        ring = ClosedRing("requirepass former\n", "what the nodes used to share")
        ring.password, node = "former", ring.nodes[0]
        node.command = ["env", "DYNO_MONITOR_LISTEN=127.0.0.1:%d" % monitor]
        self.enterContext(ring)
        with ring.client(node) as client:
            client.must("SET", "kept", 1)
            client.must("ACL", "SETUSER", "reader", "on", ">what a reader knows", "~*", "+@read")
            client.must("ACL", "SETUSER", "gone", "on", ">its", "~*", "+@all")
            client.must("ACL", "DELUSER", "gone")
            client.must("CONFIG", "SET", "requirepass", "sesame")
        ring.password, owner = "sesame", ("default", "sesame")
        ring.set_everywhere("peer-secret", SECRET)
        ring.await_true("the console has found the key", lambda: all(
            self.of_http(node.admin, owner).values()))  # fmt: skip
        self.assertEqual(list(self.of_http(monitor, owner).values()), [True, True, False])

        rows = {}
        for callers, password, secret in (
            ([()], "", ""),
            ([("default", "former"), ("gone", "its")], "former", "what the nodes used to share"),
            ([("reader", "what a reader knows")], "", "what a reader knows"),
        ):
            for port, results in (
                ("client", [self.of_clients(node, each) for each in callers]),
                ("peer", [self.of_peers(ring, password, secret)]),
                ("admin", [self.of_http(node.admin, each) for each in callers]),
                ("monitor", [self.of_http(monitor, each) for each in callers]),
            ):
                for request in results[0]:
                    row = rows.setdefault((port, request), ["`%s.listen`" % port, request])
                    row.append("yes" if any(each[request] for each in results) else "no")
        page = Path(ROOT, "docs/operating/security.md").read_text(encoding="utf-8")
        shown = re.findall(r"^\| (`\w+\.listen` .*) \|$", page, re.MULTILINE)
        self.assertEqual([" | ".join(row) for row in rows.values()], shown)
        self.assertIn("peer.secret: the ", ring.log(node))
        self.assertIn(("sign_in", "", "peer link", [], "denied"), audited(ring.log(node)))


class SecretTest(unittest.TestCase):
    def test_it_changes_under_load_and_cuts_off_who_has_only_the_old_one(self):
        with ClosedRing(options=()) as ring, concurrent.futures.ThreadPoolExecutor() as pool:
            *kept, last = ring.nodes
            is_over = []

            def count(node):
                with ring.client(node) as client:
                    counts = []
                    while not is_over:
                        counts.append(client.must("INCR", "counter%d" % node.port))
                    return counts

            marks = [len(ring.log(node)) for node in ring.nodes]
            loads = [pool.submit(count, node) for node in ring.nodes]
            try:
                for pairs in (
                    ("peer-secret", NEXT_SECRET, "peer-previous-secret", SECRET),
                    ("peer-previous-secret", ""),
                ):
                    for node in ring.nodes:
                        self.assertEqual(ring.call(node, "CONFIG", "SET", *pairs), b"OK")
                time.sleep(4.5)  # Longer than a link outlives its secret.
            finally:
                is_over.append(True)
            for load in loads:
                self.assertEqual(load.result(), list(range(1, len(load.result()) + 1)))
            for node, mark in zip(ring.nodes, marks):
                self.assertNotIn("refused", ring.log(node)[mark:])
                self.assertNotIn(NEXT_SECRET, ring.log(node))
            for node in kept:
                ring.call(node, "CONFIG", "SET", "peer-secret", "a third one, which one lacks")
            ring.await_nodes_up(last, 1)
            ring.await_nodes_up(kept[0], 2)

    def test_a_ring_gets_no_password_before_it_has_one(self):
        with ClosedRing(conf="", secret="", racks=2, options=()) as ring:
            first, second = ring.nodes
            for words in "CONFIG SET requirepass x", "ACL SETUSER default >x":
                self.assertIn(b"peer.secret: expected", ring.call(first, *words.split()))
            self.assertIn(b"at least 16", ring.call(first, "CONFIG", "SET", "peer-secret", "short"))
            self.assertIn("is dialed has none", ring.run_stranger("--peer-secret=" + SECRET).stderr)
            ring.configure(second, "peer-allow-unauthenticated yes\n")
            ring.restart(second)
            ring.await_normal(ring.nodes)
            ring.set_everywhere("peer-secret", SECRET)
            ring.set_everywhere("peer-allow-unauthenticated", "no")
            self.assertIn("dials has none", ring.run_stranger().stderr)
            self.assertEqual(ring.call(first, "CONFIG", "SET", "requirepass", "sesame"), b"OK")
            ring.password = "sesame"
            refusal = ring.call(first, "CONFIG", "SET", "peer-secret", "")
            self.assertIn(b"peer.secret: expected", refusal)

    def test_a_node_that_joins_without_the_password_asks_for_it(self):
        with ClosedRing(racks=1) as ring:
            node = Node("dc0", "rack0", 0)
            ring.configure(node, "")
            ring.nodes.append(node)
            ring.start(node)
            ring.await_normal(ring.nodes)
            self.assertIn(b"NOAUTH", ask(node, (), "GET", "k"))
            actions = [line[2] for line in audited(ring.log(ring.nodes[0])) if line[0] == "members"]
            self.assertIn("a node has joined", actions[0])


class RevocationTest(unittest.TestCase):
    def test_a_user_who_was_deleted_meanwhile_never_gets_in(self):
        with ClosedRing("requirepass sesame\nuser filed on >its ~* +@all\n") as ring:
            *others, node = ring.nodes
            ring.call(node, "ACL", "SETUSER", "made", "on", ">its", "~*", "+@all")
            ring.kill(node)
            ring.await_nodes_up(others[0], 2)
            self.assertEqual(ring.call(others[0], "ACL", "DELUSER", "filed", "made"), 2)
            ring.pause(*others)
            ring.start(node)
            for user in "filed", "made":
                self.assertEqual(ring.sign_in(node, user, "its"), b"LOADING")
                self.assertIn(fetch(node.admin, "/state/standby", (user, "its"))[0], (401, 503))
            ring.resume(*others)
            for user in "filed", "made":
                self.assertEqual(ring.await_verdict(node, user, "its"), b"WRONGPASS")
            ring.await_normal(ring.nodes)

            for each in ring.nodes:
                ring.kill(each)
            ring.base.append("--ring-trust-own-users=yes")
            ring.start(node)
            self.assertEqual(ring.await_verdict(node, "sesame"), b"OK")
            self.assertEqual(ring.sign_in(node, "filed", "its"), b"WRONGPASS")

    def check_edits(self, ring):
        first, second, third = ring.nodes

        def accepted(*credentials):
            return {ring.await_verdict(node, *credentials) for node in ring.nodes} == {b"OK"}

        def refused(*credentials):
            return {ring.await_verdict(node, *credentials) for node in ring.nodes} == {b"WRONGPASS"}

        ring.configure(first, "requirepass second\nuser b on >its\n")
        ring.password = "second"
        ring.restart(first)
        ring.await_normal(ring.nodes)
        self.assertTrue(refused("sesame") and refused("a", "its") and accepted("b", "its"))

        # Files that are as they were, or as a command has written them, change nothing.
        with ring.client(third) as client:
            client.must("CONFIG", "REWRITE")
            client.must("ACL", "DELUSER", "b")
            client.must("CONFIG", "SET", "requirepass", "third")
        ring.password = "third"
        ring.configure(first, "")  # Nor does a password that is forgotten.
        for node in ring.nodes:
            ring.restart(node)
            ring.await_normal(ring.nodes)
        self.assertTrue(refused("sesame") and refused("second") and refused("b", "its"))
        self.assertTrue(refused("a", "its") and accepted("third"))
        self.assertIn("another password than", ring.log(second))

    def test_an_edit_that_waited_for_a_restart_revives_nothing(self):
        with ClosedRing(racks=2) as ring:
            first, second = ring.nodes
            with ring.client(first) as client:
                client.must("CONFIG", "SET", "requirepass", "leaked")
                client.must("ACL", "SETUSER", "left", "on", ">its")
                client.must("ACL", "SETUSER", "open", "on", "nopass")
                ring.configure(first, "requirepass leaked\nuser open on nopass\n")
                time.sleep(0.01)  # Files and changes are dated in milliseconds.
                client.must("CONFIG", "SET", "requirepass", "third")
                client.must("ACL", "DELUSER", "left", "open")
            # A mount or a copy gives old content a new date.
            ring.configure(second, "requirepass leaked\nuser left on >its\n")
            ring.password = "third"
            for node in ring.nodes:
                ring.restart(node)
                for credentials in ("leaked",), ("left", "its"), ("open", ""):
                    self.assertEqual(ring.await_verdict(node, *credentials), b"WRONGPASS")
                ring.await_normal(ring.nodes)
                self.assertEqual(ring.log(node).count("would undo a later change"), 2)

    def test_edits_of_a_file_hold_for_a_durable_ring(self):
        with ClosedRing("requirepass sesame\nuser a on >its\n") as ring:
            self.check_edits(ring)

    def test_edits_of_a_file_hold_for_a_ring_in_memory(self):
        conf = "requirepass sesame\nuser a on >its\n"
        with ClosedRing(conf, options=["--storage-mode=off"]) as ring:
            self.check_edits(ring)


class AdminTest(unittest.TestCase):
    def test_changes_need_a_user_who_may_make_them(self):
        with ClosedRing(racks=1, options=["--admin-hosts=*.example.com"]) as ring:
            (node,) = ring.nodes
            ring.call(node, "ACL", "SETUSER", "ops", "on", ">its", "+ring|drain")
            state, level = "/state/normal", "/set_consistency/write/dc_one"
            for credentials, expected in (
                ((), [401, 401]),
                (("ops", "wrong"), [401, 401]),
                (("ops", "its"), [200, 403]),
                (("default", "sesame"), [200, 200]),
            ):
                got = [fetch(node.admin, path, credentials)[0] for path in (state, level)]
                self.assertEqual(got, expected, credentials)
            for line in (
                ("state", "", state, [], "denied"),
                ("sign_in", "ops", state, [], "denied"),
                ("state", "ops", state, [], "ok"),
                ("settings", "ops", level, [], "denied"),
                ("settings", "default", level, [], "ok"),
            ):
                self.assertEqual(audited(ring.log(node)).count(line), 1, line)
            for host in "localhost", "[::1]:1", "10.0.0.1", "node", "a.svc", "DB.example.com.:1":
                self.assertEqual(fetch(node.admin, "/info", Host=host)[0], 200, host)
            for host in "rebound.example", "127.0.0.1.example:1", "example.com.example":
                got = [fetch(node.admin, it, Host=host) for it in ("/info", "/console/overview")]
                self.assertEqual([status for status, _ in got], [403, 403], host)
                self.assertIn("admin.hosts", got[0][1])
                self.assertEqual(fetch(node.admin, "/readyz", Host=host)[0], 200)


class CommandsTest(unittest.TestCase):
    def test_what_other_nodes_run_is_renamed_and_audited_at_the_node_of_the_client(self):
        options = [PATIENT, "--client-rename-commands=FLUSHDB=wipe,SET=put,KEYS="]
        with DiskRing(racks=2, nodes=2, base=options) as ring:
            first = ring.nodes[0]
            with ring.client(first) as client:
                keys = ["k%d" % i for i in range(20)]
                sent = [("put", key, 1) for key in keys] + [("KEYS", "*"), ("MGET", *keys)]
                *written, unknown, values = client.pipeline(sent)
                self.assertEqual((set(written), set(values)), ({b"OK"}, {b"1"}))
                self.assertIn(b"unknown command 'KEYS'", unknown)
                payload = client.must("DUMP", "k0")
                for key in keys:
                    client.call("RESTORE", key, 0, payload)
                client.must("wipe")
                self.assertEqual(client.must("DBSIZE"), 0)
                client.must("CLIENT", "CONSISTENCY", "WRITE", "dc_primary")
                client.must("EVAL", "return redis.call('FLUSHALL')", 0)
                self.assertEqual(client.pipeline([("MULTI",), ("wipe",), ("EXEC",)])[2], [b"OK"])
                client.call("RING", "COMMIT", "nothing")
                client.must("RING", "CONSISTENCY", "READ", "dc_one")
            expected = [("restore", "default", "RESTORE", [key], "failed") for key in keys]
            expected += [
                ("flush", "default", "FLUSHDB", ["0"], "ok"),
                ("flush", "default", "FLUSHALL", [], "ok"),
                ("flush", "default", "FLUSHDB", ["0"], "ok"),
                ("members", "default", "RING COMMIT", ["nothing"], "failed"),
                ("settings", "default", "RING CONSISTENCY", ["READ", "dc_one"], "ok"),
            ]
            self.assertEqual(audited(ring.log(first)), expected)
            self.assertEqual([audited(ring.log(node)) for node in ring.nodes[1:]], [[]] * 3)


if __name__ == "__main__":
    local_ring.main(at_once=3)
