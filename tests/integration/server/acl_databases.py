#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Valkey's rules for the databases of a user. The texts are those of Valkey 9.1."""

import unittest

import local_ring
import resp_client
from local_ring import Ring
from moved_data import Dyno
from tally import until

DENIED = b"NOPERM No permissions to access database"
ALL = ["on", "nopass", "~*", "&*", "+@all"]


class AclDatabasesTest(unittest.TestCase):
    def test_rules_as_they_are_told(self):
        with Dyno() as node:
            for rules, told in (
                ("alldbs", ""), ("db=3,1 DB=05,2", "db=2,5 "), ("resetdbs", "resetdbs "),
                ("db=1 alldbs", ""), ("db=1 reset", ""),
            ):
                node.must("ACL", "SETUSER", "a", "reset", *rules.split())
                self.assertEqual(node.must("ACL", "LIST")[0].decode(),
                                 "user a off sanitize-payload resetchannels %s-@all" % told)
            node.must("ACL", "SETUSER", "a", "db=1", "(db=2 +get)")
            told = node.must("ACL", "GETUSER", "a")
            self.assertEqual(told[10:12] + told[13][0][6:],
                             [b"databases", b"db=1", b"databases", b"db=2"])
            for rule in "db=", "db=1,", "db=,1", "db=1,,2", "db=x", "db+=1":
                self.assertIn(b"Syntax error", node.call("ACL", "SETUSER", "a", rule), rule)
            for rule in "db=-1", "db=99999999999":
                self.assertIn(b"ID is out of range", node.call("ACL", "SETUSER", "a", rule))

    def test_no_command_on_data_runs_in_a_forbidden_database(self):
        with Dyno() as node:
            node.must("ACL", "SETUSER", "a", *ALL, "db=9")
            on_data = {name for category in ("read", "write", "keyspace")
                       for name in node.must("ACL", "CAT", category)}
            on_data |= {b"watch", b"select", b"eval", b"evalsha", b"fcall", b"eval_ro"}
            arities = {row[0]: row[1] for top in node.must("COMMAND") for row in top[9] or [top]}
            for name in sorted(on_data & set(arities)):
                words = name.split(b"|")
                words += [b"1"] * (abs(arities[name]) - len(words))
                if words[-1] != b"help":
                    self.assertIn(b"no permissions to access database",
                                  node.must("ACL", "DRYRUN", "a", *words), name)
            for words in ["PING"], ["SPUBLISH", "c", "m"], ["SELECT", 9], ["SWAPDB", 9, 9]:
                self.assertEqual(node.must("ACL", "DRYRUN", "a", *words), b"OK", words)

    def assert_restricted(self, root, client, key):
        """`client` is in database 0, and may use 1 and 2."""
        root.must("SET", key, "secret")
        for words in ["GET", key], ["MOVE", key, 1], ["COPY", key, key, "DB", 1], ["SELECT", 3]:
            self.assertEqual(client.call(*words), DENIED, words)
        asking = [["MULTI"], ["SELECT", 1], ["EXEC", "IFEQ", key, "secret"]]
        self.assertIn(b"EXECABORT", client.pipeline(asking)[-1])
        replies = client.pipeline([["MULTI"], ["SELECT", 1], ["SET", key, "own"], ["EXEC"]])
        self.assertEqual(replies[-1], [b"OK", b"OK"])
        for words in (
            ["FLUSHALL"],
            ["MOVE", key, 0],
            ["COPY", key, key, "DB", 0],
            ["SWAPDB", 1, 0],
            ["SYNC"],
            ["PSYNC", "?", -1],
        ):
            self.assertEqual(client.call(*words), DENIED, words)
        script = "redis.call('SELECT', ARGV[1]) return redis.call('GET', KEYS[1])"
        self.assertIn(DENIED[7:], client.call("EVAL", script, 1, key, 0))
        self.assertEqual(client.call("COPY", key, key, "DB", 2), 1)
        self.assertEqual(client.call("EVAL", script, 1, key, 2), b"own")
        self.assertEqual(client.pipeline([["MULTI"], ["SELECT", 0], ["DISCARD"]])[1], DENIED)
        # A change of the rules reaches what is queued, and what waits.
        client.pipeline([["MULTI"], ["GET", key]])
        root.must("ACL", "SETUSER", "a", "db=2")
        self.assertIn(b"no permission to access the database", client.call("EXEC")[0])
        self.assertEqual(root.must("GET", key), b"secret")
        client.must("SELECT", 2)
        client.must("FLUSHDB")

    def test_a_rule_restricts(self):
        with Dyno() as node, node.client() as root, node.client() as client:
            root.must("ACL", "SETUSER", "a", *ALL, "db=1,2")
            client.must("AUTH", "a", "")
            self.assert_restricted(root, client, "k")
            self.assertIn(b"database", root.must("ACL", "LOG", 1)[0])
            root.must("SELECT", 2)
            for rule, reply in ("db=2", [b"list", b"x"]), ("db=0", DENIED):
                client.send("BLPOP", "list", 0)
                until(lambda: resp_client.blocked_clients(root) == 1, "it waits")
                root.must("ACL", "SETUSER", "a", rule)
                root.must("RPUSH", "list", "x")
                self.assertEqual(client.read_reply(), reply)

    def test_each_selector_has_its_own(self):
        with Dyno() as node, node.client() as client:
            node.must("ACL", "SETUSER", "a", *ALL, "db=1", "(+get ~* db=0)")
            client.must("AUTH", "a", "")
            self.assertIsNone(client.call("GET", "k"))
            self.assertTrue(client.call("SET", "k", "v").startswith(b"NOPERM"))

    def test_a_rule_restricts_at_the_owner_of_a_key(self):
        with Ring(racks=1, nodes=2) as ring:
            near, far = ring.nodes
            with ring.client(near) as root, ring.client(near) as client:
                root.must("ACL", "SETUSER", "a", *ALL, "db=1,2")
                client.must("AUTH", "a", "")
                self.assert_restricted(root, client, ring.keys_of(far, 1)[0])


if __name__ == "__main__":
    local_ring.main()
