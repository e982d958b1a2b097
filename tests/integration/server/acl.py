#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Users and what they may do, on one node and on a ring.

Texts are those of Redis 7.2; the categories of commands are compared with redis-server.
"""

import hashlib
import os
import shutil
import socket
import subprocess
import tempfile
import unittest

import local_ring
import resp_client
from local_ring import Ring
from resp_client import Error
from server_process import ServerProcess
from tally import PATIENCE, until

NO_KEY = b"NOPERM No permissions to access a key"
NO_PATTERN = b"ERR %s option of SORT denied due to insufficient ACL permissions."
NO_CHANNEL = b"NOPERM No permissions to access a channel"


def no_command(user, command):
    return b"NOPERM User %s has no permissions to run the '%s' command" % (
        user.encode(),
        command.encode(),
    )


def sha256(text):
    return hashlib.sha256(text.encode()).hexdigest()


class AclTest(unittest.TestCase):
    def serve_users(self, text):
        """A server that reads this file of users, and where the file is."""
        directory = tempfile.mkdtemp(prefix="dyno-acl-")
        self.addCleanup(shutil.rmtree, directory)
        path = os.path.join(directory, "users.acl")
        with open(path, "w", encoding="utf-8") as file:
            file.write(text)
        return self.serve({"client-acl-file": path}), path

    def serve(self, options=None):
        server = ServerProcess(local_ring.SERVER[0], options)
        server.start()
        self.addCleanup(server.stop)
        return server

    def client(self, server, *login):
        client = server.client()
        self.addCleanup(client.close)
        if login:
            client.must("AUTH", *login)
        return client

    def assert_closed(self, client):
        """By the server, which may still answer what comes meanwhile."""
        self.assertTrue(client.read_until_closed(timeout=PATIENCE)[1])

    def assert_refused(self, reply, text):
        self.assertIsInstance(reply, Error)
        self.assertEqual(bytes(reply), text)

    def test_rules_as_they_are_told(self):
        root = self.client(self.serve())
        default = b"user default on nopass sanitize-payload ~* &* +@all"
        self.assertEqual(root.must("ACL", "LIST"), [default])
        for rules, told in (
            ([], "off sanitize-payload resetchannels -@all"),
            (["skip-sanitize-payload"], "off skip-sanitize-payload resetchannels -@all"),
            (["reset", "on", ">pw"], "on sanitize-payload #%s resetchannels -@all" % sha256("pw")),
            (["~a*", "%R~b", "%RW~c", "&n.*"], None),
            (["+GET", "+config|get", "-get", "+@read", "-@dangerous"], None),
            (["(+set ~x)", "(+del", "~y)"], None),
        ):
            root.must("ACL", "SETUSER", "u", *rules)
            if told:
                self.assertEqual(root.must("ACL", "LIST")[1], b"user u " + told.encode())
        rest = "~a* %%R~b ~c resetchannels &n.* -@all +config|get -get +@read -@dangerous %s" % (
            "(~x resetchannels -@all +set) (~y resetchannels -@all +del)"
        )
        line = "user u on sanitize-payload #%s %s" % (sha256("pw"), rest)
        self.assertEqual(root.must("ACL", "LIST")[1], line.encode())
        # What is told makes the same user again.
        root.must("ACL", "SETUSER", "twin", *line.split()[2:])
        self.assertEqual(root.must("ACL", "LIST")[1], line.replace("user u", "user twin").encode())
        told = root.must("ACL", "GETUSER", "u")
        told = dict(zip(told[::2], told[1::2]))
        self.assertEqual(told[b"keys"], b"~a* %R~b ~c")
        self.assertEqual(told[b"selectors"][0][1], b"-@all +set")
        self.assertIsNone(root.call("ACL", "GETUSER", "nobody"))

    def test_rules_for_commands_that_do_not_exist(self):
        """Users of Redis are taken over, and keep what their rules say."""
        redis = ServerProcess("redis-server")
        redis.start()
        self.addCleanup(redis.stop)
        names = [name.decode() for name in self.client(redis).must("COMMAND", "LIST")]
        names += ["client|no-touch", "client|setinfo", "cluster|myshardid", "waitaof"]  # 7.2
        server, path = self.serve_users("user ann on nopass ~* +@all -function -xadd +psync\n")
        root = self.client(server)
        for name in names:
            root.must("ACL", "SETUSER", "u", "+" + name)
            root.must("ACL", "SETUSER", "u", "-" + name.upper())
        told = b"user ann on nopass sanitize-payload ~* resetchannels +@all -function -xadd +psync"
        self.assertEqual(root.must("ACL", "LIST")[0], told)
        root.must("ACL", "SETUSER", "ann", "-xgroup|create", "-xgroup")
        root.must("ACL", "SAVE")
        with open(path, encoding="utf-8") as file:
            self.assertIn(told.decode() + " -xgroup\n", file.read())
        self.client(server, "ann", "").must("SET", "k", "1")

    def test_help_needs_permission(self):
        server = self.serve()
        self.client(server).must("ACL", "SETUSER", "u", "on", "nopass", "+client|help")
        client = self.client(server, "u", "")
        client.must("CLIENT", "HELP")
        self.assert_refused(client.call("CONFIG", "HELP"), no_command("u", "config|help"))

    def test_bad_rules(self):
        root = self.client(self.serve())
        before = "Error in ACL SETUSER modifier '%s': %s"
        for rule, why in (
            ("foo", "Syntax error"),
            ("%R", "Syntax error"),
            ("%~x", "Syntax error"),
            ("%RX~x", "Syntax error"),
            ("~x +@all", "Syntax error"),
            ("&x\t&y", "Syntax error"),
            ("+foo", "Unknown command or category name in ACL"),
            ("+@foo", "Unknown command or category name in ACL"),
            ("+xgroup|foo", "Unknown command or category name in ACL"),
            ("+config|foo", "Unknown command or category name in ACL"),
            ("+foo|bar", "Unknown command or category name in ACL"),
            ("-select|0", "Unknown command or category name in ACL"),
            ("+select|", "Syntax error"),
            ("+config|get|port", "Allowing first-arg of a subcommand is not supported"),
            ("<no", "The password you are trying to remove from the user does not exist"),
            (
                "#zz",
                "The password hash must be exactly 64 characters and contain only lowercase "
                "hexadecimal characters",
            ),
        ):
            reply = root.call("ACL", "SETUSER", "u", "on", rule)
            self.assert_refused(reply, b"ERR " + (before % (rule, why)).encode())
        for words in (["("], ["(", "+get"], ["(+get"]):
            told = "ERR Unmatched parenthesis in acl selector starting at '%s'." % words[0]
            self.assert_refused(root.call("ACL", "SETUSER", "u", *words), told.encode())
        self.assertEqual(root.must("ACL", "USERS"), [b"default"])
        self.assertIn(b"resetkeys", root.call("ACL", "SETUSER", "u", "allkeys", "~x"))
        self.assertIn(b"can't contain spaces", root.call("ACL", "SETUSER", "a b", "on"))
        self.assertIn(b"cannot be removed", root.call("ACL", "DELUSER", "default"))
        self.assertEqual(root.call("ACL", "SETUSER", "u", "~" * 100000), b"OK")

    def test_what_a_user_may_do(self):
        server = self.serve()
        root = self.client(server)
        root.must("MSET", "r", "1", "w", "2", "k", "3", "x", "4")
        rules = ["on", ">pw", "%R~r", "%W~w", "~k", "&c1*", "+@all", "-flushall", "-config|set"]
        root.must("ACL", "SETUSER", "bob", *rules)
        self.assertIn(b"WRONGPASS", root.call("AUTH", "bob", "no"))
        bob = self.client(server, "bob", "pw")
        self.assertEqual(bob.must("ACL", "WHOAMI"), b"bob")
        self.assertIn(b" user=bob ", bob.must("CLIENT", "INFO"))
        for words, want in (
            (["GET", "r"], b"1"),
            (["SET", "w", "5"], b"OK"),
            (["INCR", "k"], 4),
            (["EXISTS", "w"], 1),
            (["COPY", "r", "w"], 0),
            (["CONFIG", "GET", "nothing"], []),
            (["PUBLISH", "c12", "m"], 0),
            (["EVAL", "return redis.call('GET', KEYS[1])", 1, "k"], b"4"),
        ):
            self.assertEqual(bob.must(*words), want, words)
        for words, want in (
            (["GET", "x"], NO_KEY),
            (["GET", "w"], NO_KEY),
            (["SET", "r", "5"], NO_KEY),
            (["SET", "w", "5", "GET"], NO_KEY),
            (["INCR", "w"], NO_KEY),
            (["MGET", "r", "x"], NO_KEY),
            (["COPY", "w", "r"], NO_KEY),
            (["SORT", "k", "BY", "x*"], NO_PATTERN % b"BY"),
            (["SORT", "k", "BY", "none", "GET", "x*"], NO_PATTERN % b"GET"),
            (["SORT_RO", "k", "GET", "#"], NO_PATTERN % b"GET"),
            (["EVAL", "return 1", 1, "x"], NO_KEY),
            (["FLUSHALL"], no_command("bob", "flushall")),
            (["CONFIG", "SET", "maxclients", "9"], no_command("bob", "config|set")),
            (["PUBLISH", "d", "m"], NO_CHANNEL),
            (["SUBSCRIBE", "c1", "d"], NO_CHANNEL),
            (["PSUBSCRIBE", "c11*"], NO_CHANNEL),
        ):
            self.assert_refused(bob.call(*words), want)
        script = "return redis.call('CONFIG', 'SET', 'maxclients', '9')"
        self.assertIsInstance(bob.call("EVAL", script, 0), Error)
        root.must("ACL", "SETUSER", "bob", "-del")
        inside = bob.call("EVAL", "return redis.call('DEL', KEYS[1])", 1, "k")
        failure = b"ERR ACL failure in script: User bob has no permissions to run the 'del' command"
        self.assertTrue(inside.startswith(failure), inside)
        bob.must("MULTI")
        self.assert_refused(bob.call("GET", "x"), NO_KEY)
        self.assertIn(b"EXECABORT", bob.call("EXEC"))

        root.must("ACL", "SETUSER", "reader", "on", "nopass", "%R~*", "+@all")
        self.assertEqual(self.client(server, "reader", "").must("SORT", "l", "BY", "x*"), [])

        # Everybody else's keys, and the log of it all.
        self.assertEqual(root.must("MGET", "r", "x"), [b"1", b"4"])
        entry = root.must("ACL", "LOG", 1)[0]
        entry = dict(zip(entry[::2], entry[1::2]))
        self.assertEqual(entry[b"context"], b"multi")
        self.assertEqual(entry[b"object"], b"x")
        self.assertEqual(entry[b"username"], b"bob")
        self.assertIn(b" cmd=get ", entry[b"client-info"])
        entries = [dict(zip(each[::2], each[1::2])) for each in root.must("ACL", "LOG", 99)]
        reasons = {each[b"reason"] for each in entries}
        self.assertEqual(reasons, {b"auth", b"command", b"key", b"channel"})
        bob.must("CLIENT", "SETNAME", "x" * 100000)
        self.assert_refused(bob.call("GET", "x"), NO_KEY)
        self.assertLess(len(repr(root.must("ACL", "LOG", 1))), 10000)
        root.must("ACL", "LOG", "RESET")
        self.assertEqual(root.must("ACL", "LOG"), [])
        dry = root.must("ACL", "DRYRUN", "bob", "GET", "x")
        self.assertEqual(dry, b"User bob has no permissions to access the 'x' key")
        self.assertEqual(root.must("ACL", "DRYRUN", "bob", "GET", "r"), b"OK")
        unknown = root.call("ACL", "DRYRUN", "bob", "CONFIG", "FOO")
        self.assert_refused(unknown, b"ERR Command 'CONFIG' not found")

    def test_first_arguments(self):
        server = self.serve()
        root = self.client(server)
        root.must("ACL", "SETUSER", "u", "on", "nopass", "+@all", "-select", "+select|0")
        root.must("ACL", "SETUSER", "u", "+select|1", "+select|0")
        user = self.client(server, "u", "")
        for number, allowed in ((0, True), (1, True), (2, False)):
            reply = user.call("SELECT", number)
            if allowed:
                self.assertEqual(reply, b"OK")
            else:
                self.assert_refused(reply, no_command("u", "select"))
        told = root.must("ACL", "LIST")[1]
        self.assertIn(b"+@all -select +select|1 +select|0", told)
        root.must("ACL", "SETUSER", "u", "-select")
        self.assert_refused(user.call("SELECT", "0"), no_command("u", "select"))

    def test_a_restore_blesses_only_for_who_may_bless(self):
        server = self.serve()
        root = self.client(server)
        root.must("ACL", "SETUSER", "mover", "on", "nopass", "~*", "+@all", "-bless")
        root.must("SET", "k", "v")
        restore = "RESTORE", "copy", 0, root.must("DUMP", "k"), "REPLACE"
        mover = self.client(server, "mover", "any")
        self.assertEqual(mover.must(*restore), b"OK")
        self.assert_refused(mover.call(*restore, "BLESSED"), no_command("mover", "restore"))
        root.must("ACL", "SETUSER", "mover", "+bless|set")
        self.assertEqual(mover.must(*restore, "BLESSED"), b"OK")

    def test_dangerous_commands(self):
        """Among them are all by which a user could be allowed more."""
        server = self.serve()
        root = self.client(server)
        rules = ["on", "nopass", "allkeys", "allchannels", "+@all", "-@dangerous"]
        root.must("ACL", "SETUSER", "bob", *rules)
        bob = self.client(server, "bob", "")
        for words, command in (
            (["ACL", "SETUSER", "bob", "+@all"], "acl|setuser"),
            (["ACL", "DELUSER", "bob"], "acl|deluser"),
            (["CONFIG", "SET", "requirepass", "x"], "config|set"),
            (["RING", "DRAIN"], "ring|drain"),
        ):
            self.assert_refused(bob.call(*words), no_command("bob", command))
        self.assertEqual(bob.must("ACL", "WHOAMI"), b"bob")

    def test_changes_hold_at_once(self):
        server = self.serve()
        root = self.client(server)
        root.must("ACL", "SETUSER", "bob", "on", "nopass", "allkeys", "allchannels", "+@all")
        bob = self.client(server, "bob", "whatever")
        bob.must("SET", "k", "1")
        for words in (["MULTI"], ["SET", "k", "2"], ["GET", "k"]):
            bob.must(*words)
        root.must("ACL", "SETUSER", "bob", "-set")
        refused, got = bob.must("EXEC")
        self.assertIn(b"no longer allowed for the following reason: no permission to exec", refused)
        self.assertEqual(got, b"1")
        self.assert_refused(bob.call("SET", "k", "1"), no_command("bob", "set"))
        bob.send("BLPOP", "queue", 0)
        until(lambda: resp_client.blocked_clients(root) == 1, "bob waits")
        root.must("ACL", "SETUSER", "bob", "resetkeys")
        self.assertEqual(root.must("RPUSH", "queue", "1"), 1)
        self.assert_refused(bob.read_reply(), NO_KEY)
        self.assertEqual(root.must("LLEN", "queue"), 1)
        bob.must("SUBSCRIBE", "news")
        root.must("ACL", "SETUSER", "bob", "resetchannels")
        self.assert_closed(bob)
        bob = self.client(server, "bob", "whatever")
        root.must("ACL", "DELUSER", "bob")
        self.assert_closed(bob)
        self.assertIn(b"WRONGPASS", root.call("AUTH", "bob", "whatever"))
        root.must("ACL", "SETUSER", "eve", "on", "nopass", "allkeys", "+@all")
        eve = self.client(server, "eve", "")
        for words in (["MULTI"], ["ACL", "DELUSER", "eve"], ["SET", "k", "3"]):
            eve.must(*words)
        self.assertIsInstance(eve.must("EXEC")[1], Error)
        self.assertEqual(root.must("GET", "k"), b"1")

        # Of the default user, too, who is anybody.
        root.must("ACL", "SETUSER", "root", "on", ">pw", "allkeys", "+@all")
        anybody = self.client(server)
        root.must("AUTH", "root", "pw")
        root.must("ACL", "SETUSER", "default", "-@all", "+ping")
        self.assert_refused(anybody.call("GET", "k"), no_command("default", "get"))
        anybody.must("PING")
        root.must("ACL", "SETUSER", "default", "off")
        self.assertIn(b"NOAUTH", self.client(server).call("PING"))

    def test_listeners(self):
        """Who listens to what it may not hear any more is closed, and nobody else."""
        text = "user ann on nopass &a &b +@all (&c* +psubscribe)\n"
        server, path = self.serve_users(text)
        root = self.client(server)
        a, b, c = (self.client(server, "ann", "") for _ in range(3))
        a.must("SUBSCRIBE", "a")
        b.must("SUBSCRIBE", "b")
        c.must("PSUBSCRIBE", "c*")
        root.must("ACL", "SETUSER", "ann", "clearselectors")
        self.assert_closed(c)
        b.must("PING")
        with open(path, "w", encoding="utf-8") as file:
            file.write("user ann on nopass &a +@all\n")
        root.must("ACL", "LOAD")
        self.assert_closed(b)
        a.must("PING")

    def test_file(self):
        text = "# People\nuser ann on >pw ~* +@all\n\nuser bob on nopass ~b +get\n"
        server, path = self.serve_users(text)
        ann, bob = self.client(server, "ann", "pw"), self.client(server, "bob", "")
        self.assert_refused(bob.call("GET", "a"), NO_KEY)
        ann.must("ACL", "SETUSER", "bob", "~a")
        ann.must("ACL", "SAVE")
        with open(path, encoding="utf-8") as file:
            saved = file.read()
        line = "user ann on sanitize-payload #%s ~* resetchannels +@all\n" % sha256("pw")
        self.assertIn(line, saved)
        self.assertIn("user bob on nopass sanitize-payload ~b ~a resetchannels -@all +get\n", saved)
        with open(path, "w", encoding="utf-8") as file:
            file.write("user ann on >pw ~* +@all\nuser bob on +foo\n")
        refused = ann.call("ACL", "LOAD")
        self.assertIn(b"users.acl:2: ", refused)
        self.assertIn(b"Unknown command", refused)
        bob.must("GET", "a")
        with open(path, "w", encoding="utf-8") as file:
            file.write("user ann on >pw ~* +@all\n")
        ann.must("ACL", "LOAD")
        self.assert_closed(bob)
        self.assertEqual(ann.must("ACL", "USERS"), [b"ann", b"default"])
        # Whatever is saved can be read again.
        ann.must("ACL", "SETUSER", "large", "~" + "x" * (1 << 20))
        ann.must("ACL", "SAVE")
        ann.must("ACL", "LOAD")

    def test_a_refused_config_set_leaves_the_password(self):
        server = self.serve()
        root = self.client(server)
        root.must("ACL", "SETUSER", "default", ">secret")
        refused = root.call("CONFIG", "SET", "requirepass", "new", "maxclients", 4000000000)
        self.assertIn(b"maxclients", refused)
        self.assertIn(b"NOAUTH", self.client(server).call("GET", "k"))
        self.client(server, "secret")

    def test_a_password_that_the_file_overrules_is_reported(self):
        _, path = self.serve_users("")
        options = {"client-acl-file": path, "client-requirepass": "secret"}
        for rule, is_overruled in (("nopass", True), (">old", True), (">secret", False)):
            with open(path, "w", encoding="utf-8") as file:
                file.write(f"user default on {rule} ~* +@all\n")
            server = ServerProcess(local_ring.SERVER[0], options)
            server.password = rule[1:]
            server.start()
            self.addCleanup(server.stop)
            self.assertEqual("client.requirepass has no effect" in server.log(), is_overruled, rule)

    def test_the_check_of_the_configuration_reads_the_file(self):
        _, path = self.serve_users("user x on +get\n")
        check = [local_ring.SERVER[0], "--check-config", "--client-acl-file", path]
        self.assertEqual(subprocess.run(check, capture_output=True, check=False).returncode, 0)
        with open(path, "a", encoding="utf-8") as file:
            file.write("user y on +bogus\n")
        done = subprocess.run(check, capture_output=True, text=True, check=False)
        self.assertEqual((done.returncode, done.stdout), (2, ""))
        self.assertIn(path + ":2: ", done.stderr)

    def test_saving_keeps_a_symbolic_link(self):
        server, path = self.serve_users("")
        os.rename(path, path + ".real")
        os.symlink(path + ".real", path)
        self.client(server).must("ACL", "SAVE")
        self.assertTrue(os.path.islink(path))
        self.assertGreater(os.path.getsize(path), 0)

    def test_the_slow_log_shows_no_passwords(self):
        root = self.client(self.serve({"latency-slowlog-log-slower-than": "0us"}))
        root.call("ACL", "DRYRUN", "default", "AUTH", "secret")
        root.call("CONFIG", "SET", "tls-key-file-pass", "secret")
        logged = str(root.must("SLOWLOG", "GET"))
        self.assertIn("redacted", logged)
        self.assertNotIn("secret", logged)

    def test_what_is_saved_can_be_loaded(self):
        root = self.client(self.serve_users("user default on nopass ~* &* +@all\n")[0])
        for rule in ("(~f(x) +get)", "+eval|return 1"):
            self.assertIn(b"Syntax error", root.call("ACL", "SETUSER", "u", rule))
        root.must("ACL", "SETUSER", "u", "%R~*", "%W~log:*", "%W~*")
        before = root.must("ACL", "LIST")
        root.must("ACL", "SAVE")
        root.must("ACL", "LOAD")
        self.assertEqual(root.must("ACL", "LIST"), before)

    def test_categories_and_tips_are_those_of_redis(self):
        def told(client):
            found = {}

            def look(rows):
                for row in rows:
                    found[row[0]] = [sorted(row[6]), sorted(row[7])]
                    look(row[9])

            look(client.must("COMMAND"))
            return found

        redis = ServerProcess("redis-server")
        redis.start()
        self.addCleanup(redis.stop)
        wanted = told(self.client(redis))
        if redis.version() < (7, 2):  # Which corrected these.
            wanted[b"msetnx"][1] = []
            for name in (b"scan", b"randomkey"):
                wanted[name][1] = sorted({*wanted[name][1], b"response_policy:special"})
            for name in (b"acl|deluser", b"acl|save", b"acl|setuser", b"client|setname",
                         b"config|resetstat", b"config|rewrite"):
                wanted[name][1] = wanted[b"config|set"][1]
            wanted[b"latency|reset"][1] = [b"request_policy:all_nodes", b"response_policy:agg_sum"]
            wanted[b"waitaof"] = wanted[b"wait"]
        for name, own in told(self.client(self.serve())).items():
            # Containers say nothing of their own, and are never asked about.
            containers = b"object pubsub script function module xgroup xinfo".split()
            if name in wanted and name not in containers:
                self.assertEqual(own, wanted[name], name)

    def test_a_stranger_who_reads_nothing_is_shown_out(self):
        server = self.serve()
        self.client(server).must("CONFIG", "SET", "requirepass", "x")
        with socket.create_connection(("127.0.0.1", server.port), timeout=20) as stranger:
            with self.assertRaises(OSError):
                for _ in range(100_000):
                    stranger.sendall(b"HELLO\r\n" * 50)

    def test_on_a_ring(self):
        """Whoever runs the command, the node that got it has let it in."""
        with Ring(racks=2, nodes=2) as ring:
            node = ring.nodes[0]
            with ring.client(node) as root, ring.client(node) as bob:
                root.must("ACL", "SETUSER", "bob", "on", "nopass", "~s*", "+eval", "+get", "+multi")
                root.must("ACL", "SETUSER", "bob", "+exec", "+evalsha")
                bob.must("AUTH", "bob", "")
                keys = ["s%d" % i for i in range(12)]  # Of both nodes of the rack.
                for key in keys:
                    self.assertIsNone(bob.must("GET", key))
                    self.assert_refused(bob.call("GET", "x" + key), NO_KEY)
                    self.assert_refused(bob.call("SET", key, "1"), no_command("bob", "set"))
                    writes = ["EVAL", "return redis.call('SET', KEYS[1], 1)", 1, key]
                    self.assertIn(b"ACL failure in script: User bob", bob.call(*writes))
                    bob.must("MULTI")
                    bob.must(*writes)
                    self.assertIn(b"ACL failure in script", bob.must("EXEC")[0])
                    self.assertIsNone(root.must("GET", key))
                    bob.must("MULTI")
                    bob.must("GET", key)
                    root.must("ACL", "SETUSER", "bob", "-get")
                    self.assertIn(b"no longer allowed", bob.must("EXEC")[0])
                    root.must("ACL", "SETUSER", "bob", "+get")
                    bob.must("MULTI")
                    bob.must("GET", key)
                    self.assertEqual(bob.must("EXEC"), [None])
                far = next(key for key in keys if node not in ring.holders(key))
                for words in (["MULTI"], ["GET", far], ["AUTH", "default", ""]):
                    bob.must(*words)
                self.assertIn(b"the user cannot change", bob.must("EXEC")[1])
                for words in (["MULTI"], ["EVAL", "return 1", 1, far]):
                    bob.must(*words)
                root.must("ACL", "SETUSER", "bob", "-eval")
                self.assertIn(b"no longer allowed", bob.call("EXEC"))
                with ring.client(ring.nodes[1]) as owner:
                    self.assertIn("lua", str(owner.must("ACL", "LOG")))
                root.must("ACL", "SETUSER", "bob", "+blpop")
                bob.send("GET", far)
                bob.send("BLPOP", far, 0)
                self.assertIsNone(bob.read_reply())
                root.must("ACL", "SETUSER", "bob", "-blpop")
                self.assert_refused(bob.read_reply(), no_command("bob", "blpop"))


if __name__ == "__main__":
    local_ring.main()
