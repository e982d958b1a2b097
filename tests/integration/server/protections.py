#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""What protects a node: its directives, CONFIG REWRITE, the audit log and the review of a setup."""

import contextlib
import json
import os
import re
import shutil
import subprocess
import urllib.error
import urllib.request

import drop_in
import network
import tally
from audit_lines import audit_lines, audited
from local_ring import SECRET, WITH_SECRET
from resp_client import Client
from server_process import free_port
from tally import PATIENCE, require, same, until

# An address of the test's own network namespace, by which it calls as another machine would.
OUTSIDE = "10.76.0.1"
NO_NAMESPACE = []  # Why there is none.


@contextlib.contextmanager
def serving(folder, *words, password=None):
    port = free_port()
    own = ["--client-listen", "127.0.0.1:%d" % port, "--admin-listen", "", "--server-threads", 1]
    process = folder.launch(*words[:1], *own, *words[1:])
    folder.await_process(process, lambda: "ready to accept" in folder.said(process))
    with Client(port) as client:
        client.port, client.log = port, lambda: folder.said(process)
        if password:
            until(lambda: client.call("AUTH", password) == b"OK", "the password is accepted")
        yield client
    process.kill()
    process.wait()


def contains(reply, text):
    require(text in reply, "expected %r in %r" % (text, reply))


def is_accepted(client, *credentials):
    with Client(client.port) as other:
        return other.call("AUTH", *credentials) == b"OK"


def renamed_commands_have_only_their_new_names(folder):
    conf = 'rename-command FLUSHALL ""\nrename-command config b840=\nrename-command FAILOVER ""\n'
    with serving(folder, folder.write("redis.conf", conf)) as client:
        unknown = b"ERR unknown command 'flushall', with args beginning with: 'SYNC' "
        same(client.call("flushall", "SYNC"), unknown)
        contains(client.call("CONFIG", "GET", "port"), b"unknown command")
        same(client.call("B840=", "SET", "slowlog-log-slower-than", 0, "masterauth", "its"), b"OK")
        require("its" not in str(client.call("SLOWLOG", "GET")), "the password is hidden")
        contains(client.pipeline([("MULTI",), ("FLUSHALL",), ("EXEC",)])[2], b"EXECABORT")
        contains(client.call("EVAL", "redis.call('flushall')", 0), b"Unknown Redis command")
        same(client.call("COMMAND", "INFO", "flushall", "config|get"), [None, None])
        same(client.call("COMMAND", "LIST", "FILTERBY", "PATTERN", "flush*"), [b"flushdb"])
    for line, expected in (
        ('FLUSHAL ""', "expected the name of a command; got 'FLUSHAL'"),
        ("FLUSHALL get", "that no other command has"),
        ("FLUSHALL", "redis.conf:1: rename-command: expected a command and its new name"),
    ):
        done = folder.run(folder.write("redis.conf", "rename-command " + line), "--check-config")
        same(done.returncode, 2)
        contains(done.stderr, expected)


def config_get_shows_no_way_around_the_rules(folder):
    conf = "rename-command FLUSHALL hush\n"
    with serving(folder, folder.write("redis.conf", conf)) as client:
        for name in "peer-secret", "peer-previous-secret":
            client.must("CONFIG", "SET", name, "hush" * 4)
        for name in "*", "*.*", "PEER-SECRET", "peer.previous_secret", "rename-commands":
            shown = str(client.must("CONFIG", "GET", name, "port"))
            contains(shown, str(client.port))
            require("hush" not in shown, "CONFIG GET %s shows no secret" % name)


def protected_configs_need_their_directive(folder):
    for conf, is_allowed in ("", False), ("no", False), ("local", True), ("yes", True):
        name = folder.write("redis.conf", "enable-protected-configs " + conf if conf else "save ''")
        with serving(folder, name) as client:
            reply = client.call("CONFIG", "SET", "dbfilename", "other.rdb")
            contains(reply, b"OK" if is_allowed else b"can't set protected config")
            contains(client.call("CONFIG", "SET", "enable-protected-configs", "yes"), b"immutable")


def names_of_keys_stay_out_of_the_log(folder):
    conf = "save 3600 1\nstorage-mode off\n"
    with serving(folder, folder.write("redis.conf", conf)) as client:
        client.must("SELECT", 9)
        client.must("SET", 'card "4711"', "v")
        client.must("SAVE")
    for hides in "no", "yes":
        name = folder.write("redis.conf", conf + "databases 2\nhide-user-data-from-log " + hides)
        said = folder.run(name, "--port", free_port(), "--bind", "127.0.0.1").stderr
        contains(said, "of database 9")
        same("4711" in said, hides == "no", said)


def a_rewrite_keeps_the_users(folder):
    folder.write("users.acl", "user default on nopass ~* &* +@all\nuser gone on >its +@all\n")
    for name, text in (
        ("lines.conf", "user default on nopass ~* &* +@all\nuser gone on >its +@all\n"),
        ("plain.conf", "user gone on >its +@all\n"),
        ("file.conf", "aclfile users.acl\n"),
        ("dyno.toml", "[client]\n"),
    ):
        with serving(folder, folder.write(name, text)) as client:
            client.must("ACL", "DELUSER", "gone")
            client.must("ACL", "SETUSER", 'n"ew', "on", ">a b", "~k'*", "+get", "(~o* +set)")
            client.must("CONFIG", "SET", "requirepass", "first")
            client.must("CONFIG", "REWRITE")
            client.must("ACL", "SETUSER", "default", "resetpass", ">sesame")
            client.must("CONFIG", "REWRITE")
            users = client.must("ACL", "LIST")
        with serving(folder, name, password="sesame") as client:
            same(client.must("ACL", "LIST"), users, name)
            require(is_accepted(client, 'n"ew', "a b") and not is_accepted(client, "first"), name)
    same(os.stat(folder.path("dyno.toml.acl")).st_mode & 0o777, 0o600)


def a_rewrite_fails_if_a_restart_would_undo_it(folder):
    folder.write("users.conf", "user gone on >its\n")
    name = folder.write("redis.conf", "include users.conf\n")
    with serving(folder, name, "--requirepass", "first", password="first") as client:
        client.must("CONFIG", "SET", "requirepass", "second")
        contains(client.call("CONFIG", "REWRITE"), b"would bring the former client.requirepass")
        client.must("CONFIG", "SET", "requirepass", "first")
        client.must("ACL", "DELUSER", "gone")
        contains(client.call("CONFIG", "REWRITE"), b"users.conf:1")


def a_founder_takes_the_password_of_its_file(folder):
    def conf(password, more=""):
        text = '[client]\nrequirepass = "%s"\n[storage]\nmode = "durable"\n' % password
        return folder.write("dyno.toml", text + more)

    with serving(folder, conf("first"), password="first") as client:
        create = "RING", "CREATE", "127.0.0.1:%d" % free_port()
        contains(client.call(*create), b"peer.secret: expected")
        client.must("CONFIG", "SET", "peer-secret", SECRET)
        client.must(*create)
        client.must("ACL", "SETUSER", "default", "-keys")
        outcomes = [line[4] for line in audited(client.log()) if line[2] == "RING CREATE"]
        same(outcomes, ["failed", "ok"])
    done = folder.run(conf("second"))
    same(done.returncode, 2)
    contains(done.stderr, "peer.secret: expected")
    folder.write("secret", "\ufeff%s \r\n" % SECRET)
    name = conf("second", '[peer]\nsecret_file = "secret"\n')
    with serving(folder, name, password="second") as it:
        require(not is_accepted(it, "first"), "the former password is refused")
        contains(it.call("KEYS", "*"), b"NOPERM")


def the_audit_log_has_a_line_for_each_act(folder):
    odd = 'é\u2028😀"\\},\x1b[2J'
    flags = ["--log-audit-file=audit.log", "--requirepass=sesame", "--storage-mode=durable"]
    library = "#!lua name=mine\nredis.register_function('f', function() return 'VALUE' end)"
    with serving(folder, *flags, password="sesame") as client:
        client.must("SET", "k", "VALUE")
        payload = client.must("DUMP", "k")
        me, name = "default", "admin-password"
        acts = [
            (("AUTH", "a\nb", "HIDDEN"), ("sign_in", "a\nb", "AUTH", [], "denied")),
            (("HELLO", 3, "AUTH", b"\xff", "HIDDEN"), ("sign_in", "\ufffd", "AUTH", [], "denied")),
            (("ACL", "SETUSER", odd, "on", ">HIDDEN"), ("users", me, "ACL SETUSER", [odd], "ok")),
            (("ACL", "SETUSER", "x", "HIDDEN"), ("users", me, "ACL SETUSER", ["x"], "failed")),
            (("CONFIG", "SET", name, "HIDDEN"), ("settings", me, "CONFIG SET", [name], "ok")),
            (("FUNCTION", "LOAD", library), ("functions", me, "FUNCTION LOAD", ["mine"], "ok")),
            (("RESTORE", "r", 0, payload), ("restore", me, "RESTORE", ["r"], "ok")),
            (("RING", "SNAPSHOT", "s"), ("export", me, "RING SNAPSHOT", ["s"], "ok")),
            (("EVAL", "redis.call('flushdb')", 0), ("flush", me, "FLUSHDB", ["0"], "ok")),
            (("AUTH", odd, "HIDDEN"), None),
            (("FLUSHALL",), ("flush", odd, "FLUSHALL", [], "denied")),
            (("AUTH", "sesame"), None),
        ]
        for words, _ in acts:
            client.call(*words)
        text = folder.read("audit.log")
        same(audited(text), [line for _, line in acts if line])
        require(text.isascii() and not re.search("HIDDEN|VALUE|sesame", text), text)
        for line in audit_lines(text):
            same(line["from"], "%s:%d" % client.sock.getsockname())
            require(re.fullmatch(r"\d{4}-\d\d-\d\dT[\d:.]{12}Z", line["time"]), line)

        os.rename(folder.path("audit.log"), folder.path("audit.log.1"))
        client.pipeline([("AUTH", "wrong")] * 300)
        words = ["redis-cli", "-p", str(client.port), "-a", "sesame", "--rdb", "copy.rdb"]
        subprocess.run(words, cwd=folder.root, capture_output=True, check=True)
        until(lambda: "RDB download" in folder.read("audit.log"), "the export has ended")
        client.must("REPLICAOF", "127.0.0.1", free_port())
        until(lambda: '"failed"' in folder.read("audit.log"), "the import has failed")
        lines = [(line[0], line[2], line[4]) for line in audited(folder.read("audit.log"))]
        same(lines.count(("sign_in", "AUTH", "denied")), 300)
        same(set(lines[300:]), {
            ("export", "SYNC", "begun"), ("export", "RDB download", "ok"),
            ("import", "REPLICAOF", "begun"), ("import", "live import", "begun"),
            ("import", "live import", "failed")})  # fmt: skip
    shutil.copytree(folder.path("data/snapshots/s"), folder.path("restored"))
    for expected in [("restore", "", "start from a snapshot", ["restored"], "ok")], []:
        with serving(folder, "--storage-mode=durable", "--storage-path=restored") as client:
            same(audited(client.log()), expected)
    contains(folder.run("--log-audit-file=none/audit.log").stderr, "log.audit_file: cannot write")


def findings_of(folder, *flags):
    done = folder.run("--check-config", *flags)
    same((done.returncode, done.stdout), (0, "configuration ok\n"), done.stderr)
    return re.findall("^review: (.*)", done.stderr, re.MULTILINE)


def a_setup_is_reviewed(folder):
    def ring(racks):
        seeds = ["127.0.0.1:%d:rack%d:dc1:0" % (8101 + i, i + 1) for i in range(racks)]
        return "--ring-seeds=" + ",".join(seeds)

    good = [ring(3), "--storage-mode=durable", "--rdb-save=3600 1", "--maxmemory=1gb", *WITH_SECRET]
    same(findings_of(folder, *good), [])
    for flag, finding in (
        (ring(2), "Fewer than three racks"),
        ("--storage-mode=off", "No disk"),
        ("--rdb-save=", "No backup"),
        ("--ring-write-consistency=dc_primary", "An unsafe level"),
        ("--maxmemory=0", "No memory limit"),
        ("--client-listen=*:6379", "An open port: clients"),
        ("--peer-allow-unauthenticated=yes", "An open port: whoever reaches peer.listen"),
    ):
        (found,) = findings_of(folder, *good, flag)
        require(found.startswith(finding), found)
    for flag in "--peer-listen=*:8101", "--requirepass=x":
        done = folder.run("--check-config", ring(3), flag)
        same(done.returncode, 2)
        contains(done.stderr, "peer.secret: expected")

    monitor = "127.0.0.1:%d" % free_port()

    def shown():
        with urllib.request.urlopen("http://%s/console/overview" % monitor) as page:
            data = json.load(page)
        figures = data["nodes"][0].get("figures", {})
        return [text for name, text in data["review"].items() if name in figures]

    with serving(folder, "--storage-mode=durable", "--monitor-listen=" + monitor) as client:
        for count in 3, 2:
            expected = findings_of(folder, "--storage-mode=durable")
            same(len(expected), count)
            until(lambda it=expected: shown() == it, "the console has the same findings")
            client.must("SAVE")


def other_machines_get_nothing_from_a_dynomite_yml(folder):
    if NO_NAMESPACE[0]:
        raise tally.Skip(NO_NAMESPACE[0])
    name = folder.write(
        "dynomite.yml", "pool:\n  tokens: '1'\n  listen: 0.0.0.0:8102\n  dyn_listen: 0.0.0.0:8101\n"
    )
    contains(folder.run(name).stderr, "since the peer port is open beyond loopback")

    def status(host, path, **headers):
        request = urllib.request.Request("http://%s:22222%s" % (host, path), headers=headers)
        try:
            with urllib.request.urlopen(request, timeout=PATIENCE) as page:
                return page.status
        except urllib.error.HTTPError as error:
            return error.code

    process = folder.launch(name, *WITH_SECRET)
    folder.await_process(process, lambda: status(OUTSIDE, "/readyz") == 200)
    with Client(8102, host=OUTSIDE) as client:
        contains(client.read_reply(), b"DENIED")
    same(status(OUTSIDE, "/cluster_describe"), 200)
    for path in "/state/normal", "/set_consistency/read/dc_one":
        same([status(OUTSIDE, path), status(OUTSIDE, path, Host="localhost")], [401, 401])
        same(status("127.0.0.1", path), 200)
    with Client(8102) as client:
        client.must("CONFIG", "SET", "admin-password", "sesame")
    same(status(OUTSIDE, "/state/normal", Authorization="Bearer sesame"), 200)


CASES = [
    renamed_commands_have_only_their_new_names,
    config_get_shows_no_way_around_the_rules,
    protected_configs_need_their_directive,
    names_of_keys_stay_out_of_the_log,
    a_rewrite_keeps_the_users,
    a_rewrite_fails_if_a_restart_would_undo_it,
    a_founder_takes_the_password_of_its_file,
    the_audit_log_has_a_line_for_each_act,
    a_setup_is_reviewed,
    other_machines_get_nothing_from_a_dynomite_yml,
]

if __name__ == "__main__":
    NO_NAMESPACE.append(network.enter())
    if not NO_NAMESPACE[0]:
        subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
        subprocess.run(["ip", "address", "add", OUTSIDE + "/32", "dev", "lo"], check=True)
    drop_in.run_cases("protections", __doc__, CASES)
