#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Processes that join a running ring, what they store of it, and how they are refused."""

import glob
import os
import shutil
import signal
import socket
import subprocess
import unittest
import urllib.error
import urllib.request

import local_ring
import membership_file
import resp_client
from authority import Authority
from local_ring import Node, Ring
from server_process import free_port, pure_cache
from tally import PATIENCE, heavy

KEYS = ["key:%d" % number for number in range(600)]
DURABLE = ["--storage-mode=durable"]


class GrowingRing(Ring):
    """A node with `own_options` has those and its addresses, and nothing of ring.seeds. Nodes in
    memory share one directory."""

    def __init__(self, storage=(), **options):
        super().__init__(**options)
        self.storage = list(storage)
        self.founders = list(self.nodes)
        self.own_options = {}

    def path(self, node):
        return "%s/data%s" % (self.directory, node.port if self.storage else "")

    def seeds(self, dialer):
        return [node.seed(node.peer) for node in self.founders]

    def start(self, node):
        storage = self.storage + ["--storage-path=" + self.path(node)]
        if node not in self.own_options:
            shared, self.options = self.options, self.options + storage
            super().start(node)
            self.options = shared
            return
        words = node.command + local_ring.SERVER + storage + ["--server-threads=2"]
        words += ["--client-listen=127.0.0.1:%d" % node.port]
        words += ["--admin-listen=127.0.0.1:%d" % node.admin]
        words += self.own_options[node]
        if not self.storage:
            words += pure_cache(words)
        with open(self.log_path(node), "ab") as log:
            node.process = subprocess.Popen(words, stdout=log, stderr=log, cwd=self.directory)

    def newcomer(self, *options, rack="rack0", dc="dc0", contacts=None):
        """A node that is ready to be started."""
        node = Node(dc, rack, 0)
        ports = contacts or [self.nodes[0].peer]
        self.own_options[node] = [
            "--ring-join=" + ",".join("127.0.0.1:%d" % port for port in ports),
            "--peer-listen=127.0.0.1:%d" % node.peer,
            "--ring-dc=" + dc,
            "--ring-rack=" + rack,
            *options,
        ]
        return node

    def add(self, node):
        self.nodes.append(node)
        self.start(node)
        return node

    def join(self, *options, **place):
        node = self.add(self.newcomer(*options, **place))
        self.await_stable()
        return node

    def refusal(self, node, code=2):
        """Starts a process that is to end by itself, and returns its log."""
        self.start(node)
        try:
            ended = node.process.wait(PATIENCE)
        finally:
            self.kill(node)
        node.process = None
        if ended != code:
            raise AssertionError("it ended with %d:\n%s" % (ended, self.log(node)))
        return self.log(node)

    def readiness(self, node, path="/readyz"):
        try:
            with urllib.request.urlopen("http://127.0.0.1:%d%s" % (node.admin, path)) as page:
                return page.status, page.read().decode().strip()
        except urllib.error.HTTPError as error:
            return error.code, error.read().decode().strip()

    def await_stable(self):
        """All nodes have their ranges, in the same epoch."""

        def judge():
            for node in self.nodes:
                assert node.process.poll() is None, "a node has ended"
            if any(self.readiness(node)[0] != 200 for node in self.nodes):
                return False
            found = [self.ring_info(node) for node in self.nodes]
            seen = {(each["ring_epoch"], each["ring_phase"]) for each in found}
            return len(seen) == 1 and seen.pop()[1] == "STABLE"

        self.await_true("the ring is stable", judge)
        self.await_normal(self.nodes)

    def stop(self, node):
        node.process.send_signal(signal.SIGTERM)
        assert node.process.wait(PATIENCE) == 0

    def restart_all(self):
        for node in self.nodes:
            self.stop(node)
        for node in reversed(self.nodes):
            self.start(node)
        self.await_stable()

    def leave(self, node):
        with self.client(node) as client:
            client.must("RING", "LEAVE")
        self.await_true("it has left", lambda: "may be stopped" in self.log(node))

    def write(self, node, value):
        with self.client(node) as client:
            assert set(client.pipeline([("SET", key, value) for key in KEYS])) == {b"OK"}
        self.await_settled()

    def values(self, node):
        with self.client(node) as client:
            return set(client.pipeline([("GET", key) for key in KEYS]))

    def share(self, node):
        return float(self.status_line(node, node).split(b"owns ")[1].split(b"%")[0])

    def setting(self, node, name):
        return self.call(node, "CONFIG", "GET", name)[1].decode()

    def own_keys(self, node):
        """How many keys the node has in its memory, whether it owns them or not."""
        with urllib.request.urlopen("http://127.0.0.1:%d/metrics" % node.admin) as page:
            lines = page.read().decode().splitlines()
        return sum(int(line.split()[-1]) for line in lines if line.startswith("dyno_keys{"))


class SingleNode(GrowingRing):
    """One process without any setting of a ring."""

    def __init__(self, *options, storage=()):
        super().__init__(racks=1, storage=storage)
        self.first = self.nodes[0]
        self.first.dc, self.first.rack = "dc1", "rack1"
        self.own_options[self.first] = list(options)

    def __enter__(self):
        self.start(self.first)
        self.await_true("it serves", lambda: self.call(self.first, "PING") == b"PONG")
        return self

    def create(self):
        return self.call(self.first, "RING", "CREATE", "127.0.0.1:%d" % self.first.peer)

    def join(self, *options, rack="rack1"):
        return super().join(*options, rack=rack, dc="dc1")


def disk_bytes(folder):
    return sum(os.path.getsize(path) for path in glob.glob(folder + "/**/*.sst", recursive=True))


class Case(unittest.TestCase):
    def assert_everywhere(self, ring, value):
        for node in ring.nodes:
            self.assertEqual(ring.values(node), {value})

    def await_cleaned(self, ring, copies):
        def judge():
            return sum(map(ring.own_keys, ring.nodes)) == copies * len(KEYS)

        ring.await_true("former owners have erased their keys", judge)


class JoinTest(Case):
    def test_several_nodes_join_with_the_settings_of_the_ring(self):
        options = ["--ring-cluster=shop", "--hash-seed=7", "--ring-key-groups=job:*:"]
        options += ["--ring-scope=ring", "--ring-write-consistency=dc_quorum"]
        with GrowingRing(racks=2, options=options) as ring:
            first = ring.nodes[0]
            ring.write(first, "old")
            ring.call(first, "ACL", "SETUSER", "clerk", "on")
            contacts = [free_port(), first.peer]
            added = [
                ring.add(ring.newcomer(rack=rack, contacts=contacts))
                for rack in ("rack0", "rack0", "rack1")
            ]
            ring.await_stable()
            self.assertEqual([round(ring.share(node)) for node in ring.nodes], [33, 50, 33, 33, 50])
            self.assert_everywhere(ring, b"old")
            self.await_cleaned(ring, copies=2)
            self.assertIn("Connection refused", ring.log(added[0]))
            self.assertIn("the change of the ring is complete", ring.log(first))
            self.assertIn(b"clerk", ring.call(added[2], "ACL", "USERS"))

            # One that joined comes back first, while none of its contacts is up.
            for node in ring.nodes:
                ring.stop(node)
            ring.start(added[0])
            ring.await_true("it knows the ring", lambda: ring.ring_info(added[0]))
            self.assertEqual(ring.ring_info(added[0])["ring_nodes"], "5")
            for node in set(ring.nodes) - {added[0]}:
                ring.start(node)
            ring.await_stable()
            self.assertEqual([round(ring.share(node)) for node in ring.nodes], [33, 50, 33, 33, 50])
            names = "ring.cluster", "ring.hash_seed", "ring.key_groups", "ring.write_consistency"
            taken = [ring.setting(added[2], name) for name in names]
            self.assertEqual(taken, ["shop", "7", "job:*:", "dc_quorum"])
            ring.write(added[2], "new")
            self.assert_everywhere(ring, b"new")

    def test_a_dead_member_is_replaced_by_name_or_address(self):
        with GrowingRing(racks=2) as ring:
            first, dead = ring.nodes
            ring.write(first, "kept")
            ring.kill(dead)
            ring.own_options[dead] = ring.own_options[ring.newcomer(rack="rack1")]
            ring.own_options[dead] += ["--peer-listen=127.0.0.1:%d" % dead.peer]
            ring.start(dead)
            ring.await_stable()
            self.assertEqual(ring.ring_info(dead)["ring_epoch"], "0")
            self.assertEqual(ring.own_keys(dead), len(KEYS))

            named = ring.join("--ring-node=west")
            ring.kill(named)
            ring.nodes.remove(named)
            for path in glob.glob(ring.path(named) + "/membership-west"):
                os.remove(path)
            successor = ring.join("--ring-node=west")
            self.assertEqual(ring.ring_info(first)["ring_nodes"], "3")
            self.assertEqual(ring.share(successor), 50)
            self.assert_everywhere(ring, b"kept")

    def test_a_node_waits_for_its_contact_and_can_be_stopped_meanwhile(self):
        with GrowingRing(racks=1) as ring:
            first = ring.nodes[0]
            ring.stop(first)
            stopped, waiting = ring.newcomer(), ring.newcomer("--ring-tokens=none")
            for node in stopped, waiting:
                ring.add(node)
                ring.await_true("it says why", lambda n=node: "keeps trying" in ring.log(n))
            self.assertEqual(ring.readiness(waiting, "/healthz"), (200, "ok"))
            self.assertEqual(ring.readiness(waiting), (503, "LOADING, asking to join the ring"))
            ring.stop(stopped)
            ring.nodes.remove(stopped)
            ring.start(first)
            ring.await_stable()
            self.assertEqual(ring.ring_info(waiting)["ring_role"], "spare")
            ring.write(waiting, "forwarded")
            self.assertEqual(ring.own_keys(first), len(KEYS))
            far = ring.add(ring.newcomer(dc="far"))
            ring.await_true(
                "a spare without keys nearby is not ready",
                lambda: ring.readiness(far) == (503, "NORMAL, has no ranges yet"),
            )

    def test_refusals_leave_the_ring_as_it_is(self):
        with GrowingRing(racks=1, options=["--ring-cluster=shop"]) as ring:
            first = ring.nodes[0]
            for option, reason in (
                ("--ring-cluster=other", "ring.cluster: expected the ring's 'shop'"),
                ("--ring-redis-cluster=yes", "ring.redis_cluster: expected the ring's 'no'"),
                ("--ring-scope=ring", "ring.scope: expected the ring's 'node'"),
                ("--ring-tokens=0", "ring.tokens: expected auto or none"),
                ("--ring-join=127.0.0.1", "ring.join: expected host:port"),
                ("--ring-rack=RACK0", "expected the spelling that the ring has"),
                ("--ring-node=a b", "ring.node: expected"),
            ):
                self.assertIn(reason, ring.refusal(ring.newcomer(option)))
            taken = ring.newcomer("--client-listen=127.0.0.1:%d" % first.port)
            self.assertIn("cannot listen", ring.refusal(taken, code=1))
            taken = ring.newcomer("--admin-listen=127.0.0.1:%d" % first.admin)
            self.assertIn("admin.listen: cannot listen", ring.refusal(taken, code=1))
            homeless = ring.newcomer("--storage-path=%s/below" % ring.log_path(first))
            self.assertIn("cannot store the node's membership", ring.refusal(homeless, code=1))
            hidden = ring.newcomer()
            ring.own_options[hidden][:2] = ["--ring-join=contact.invalid:%d" % first.peer]
            self.assertIn("peer.listen: expected an address", ring.refusal(hidden, code=1))
            found = ring.ring_info(first)
            self.assertEqual((found["ring_epoch"], found["ring_nodes"]), ("0", "1"))

    def test_a_damaged_membership_is_refused(self):
        with GrowingRing(racks=2) as ring:
            node = ring.join()
            ring.stop(node)
            (path,) = glob.glob("%s/membership-*%d" % (ring.path(node), node.peer))
            ring.own_options[node].append("--ring-rack=rack1")
            self.assertIn("ring.rack: expected 'rack0'", ring.refusal(node))
            ring.own_options[node].pop()
            with open(path, "r+b") as file:
                file.seek(40)
                file.write(b"\xff\xff")
            self.assertIn("the node's membership is damaged", ring.refusal(node))
            os.remove(path)
            ring.start(node)
            ring.await_stable()
            self.assertEqual(ring.share(node), 50)

    def test_a_request_to_join_obeys_the_rules_of_tls(self):
        with Authority("ours") as authority:

            def tls(name, *uris):
                cert, key = authority.issue(name, *uris)
                files = {"cert": cert, "key": key, "ca": authority.cert}
                return ["--peer-tls-%s-file=%s" % each for each in files.items()]

            options = ["--ring-cluster=shop", "--peer-encrypt=all", *tls("all", "dyno://shop")]
            with GrowingRing(racks=2, options=options) as ring:
                self.assertIn("demands encryption", ring.refusal(ring.newcomer()))
                elsewhere = ring.newcomer(*tls("elsewhere", "dyno://shop/dc0/rack1"))
                self.assertIn("does not name dyno://shop/dc0/rack0", ring.refusal(elsewhere))
                self.assertEqual(ring.ring_info(ring.nodes[0])["ring_epoch"], "0")
                ring.write(ring.nodes[0], "secret")
                ring.join("--peer-encrypt=all", *tls("here", "dyno://shop/dc0/rack0"))
                self.assert_everywhere(ring, b"secret")


class DurableTest(Case):
    def test_a_flush_neither_takes_moved_keys_nor_lets_old_ones_return(self):
        with GrowingRing(racks=1, storage=DURABLE) as ring:
            first = ring.nodes[0]
            with ring.client(first) as client:
                client.pipeline([("SET", "flushed:%d" % i, i) for i in range(300)])
                client.must("FLUSHALL")
            ring.write(first, "kept")
            second = ring.join()
            self.await_cleaned(ring, copies=1)
            ring.leave(second)
            self.assertEqual(ring.readiness(second), (503, "NORMAL, has left the ring"))
            self.assert_everywhere(ring, b"kept")
            ring.stop(second)
            ring.nodes.remove(second)
            ring.restart_all()
            self.assertEqual(ring.call(first, "DBSIZE"), len(KEYS))

            ring.call(first, "DEL", KEYS[0])
            ring.add(second)
            ring.await_stable()
            self.assertIn("joins anew", ring.log(second))
            self.assertEqual(ring.share(second), 50)
            self.assertEqual(ring.call(second, "DBSIZE"), len(KEYS) - 1)

    def test_a_node_without_a_storage_mode_is_durable(self):
        own_path = ["--storage-fsync=everysec"]  # Any option gives each node a directory.
        with GrowingRing(racks=1, storage=own_path, options=DURABLE) as ring:
            first = ring.nodes[0]
            crowding = ring.newcomer("--storage-path=" + ring.path(first))
            self.assertIn("a storage.path for each node", ring.refusal(crowding, code=1))
            self.assertEqual(ring.ring_info(first)["ring_epoch"], "0")
            ring.write(first, "kept")
            second = ring.join()
            self.await_cleaned(ring, copies=1)
            ring.restart_all()
            self.assert_everywhere(ring, b"kept")
            self.assertEqual(ring.setting(second, "storage.mode"), "durable")
            self.assertEqual(ring.setting(ring.join("--storage-mode=off"), "storage.mode"), "off")

    def test_one_node_grows_to_three_racks_by_starting_two(self):
        with GrowingRing(racks=1) as ring:
            ring.write(ring.nodes[0], "kept")
            added = [ring.add(ring.newcomer(rack=rack)) for rack in ("rack1", "rack2")]
            ring.await_stable()
            self.assertEqual([ring.share(node) for node in added], [100, 100])
            self.assertEqual([ring.own_keys(node) for node in added], [len(KEYS)] * 2)

    def test_new_members_take_the_numbers_of_departed_ones(self):
        ring = GrowingRing(racks=3, storage=DURABLE)
        for node in ring.nodes:
            os.makedirs(ring.path(node))
            with open(ring.path(node) + "/membership", "wb") as file:
                file.write(membership_file.without_free_numbers(ring.nodes, node))
        with ring:
            first, _, removed = ring.founders
            ring.write(first, "old")
            ring.kill(removed)
            ring.nodes.remove(removed)
            words = "RING", "PLAN", "REMOVE", "127.0.0.1:%d" % removed.peer
            ring.await_true("it is down", lambda: b"COMMIT" in ring.call(first, *words))
            ring.call(first, "RING", "COMMIT", ring.call(first, *words).split()[-1])
            ring.await_true("gone", lambda: b"rack2" not in ring.call(first, "RING", "STATUS"))
            ring.await_stable()
            ring.write(first, "new")
            heir = ring.join(rack="new")
            self.assertIn(b"rack new of dc0, number 3", ring.call(first, "RING", "DESCRIBE"))
            self.assertEqual(ring.own_keys(heir), len(KEYS))
            self.assertEqual(ring.share(ring.join(rack="rack0")), 50)

            # It has the number of the heir, whose place is free.
            ring.stop(heir)
            self.assertIn("no member of its ring any more", ring.refusal(removed))
            ring.start(heir)
            ring.await_stable()
            self.assert_everywhere(ring, b"new")

    def test_a_mistyped_place_is_corrected_by_a_restart(self):
        with GrowingRing(racks=3, storage=DURABLE) as ring:
            first = ring.nodes[0]
            ring.write(first, "kept")
            node = ring.join(rack="rakc0")
            advice = "RING PLAN ADD RACK dc0:rakc0 makes it a replica"
            self.assertIn("spare, " + advice, ring.status_line(first, node).decode())
            self.assertIn(advice, ring.log(node))
            ring.stop(node)
            node.rack = "rack0"
            ring.own_options[node].append("--ring-rack=rack0")
            ring.start(node)
            ring.await_stable()
            self.assertEqual(ring.share(node), 50)
            self.assertNotIn(b"rakc0", ring.call(first, "RING", "STATUS"))
            self.assert_everywhere(ring, b"kept")

    def test_a_former_owner_frees_its_disk_and_tells_its_clients(self):
        with GrowingRing(racks=1, storage=DURABLE) as ring:
            first = ring.nodes[0]
            with ring.client(first) as client:
                client.pipeline([("SET", key, os.urandom(8000)) for key in KEYS])
                client.must("SAVE")
            shutil.rmtree(ring.path(first) + "/snapshots")
            with ring.client(first) as watcher, ring.client(first, resp=3) as cache:
                cache.must("CLIENT", "TRACKING", "ON")
                cache.pipeline([("STRLEN", key) for key in KEYS])
                watcher.must("WATCH", *KEYS)
                second = ring.join()
                self.await_cleaned(ring, copies=1)
                (moved,) = [key for key in KEYS[:40] if second in ring.holders(key)][:1]
                ring.call(second, "SET", moved, "changed")
                watcher.must("MULTI")
                watcher.must("SET", moved, "blind")
                watcher.call("EXEC")
                self.assertEqual(ring.call(first, "GET", moved), b"changed")
                self.assertIn(b"invalidate", cache.read())
            ring.await_true(
                "the files have shrunk",
                lambda: 0 < disk_bytes(ring.path(first) + "/db") < 8000 * len(KEYS) * 0.65,
            )

    def test_a_directory_belongs_to_one_member(self):
        with GrowingRing(racks=2, storage=DURABLE) as ring, SingleNode(storage=DURABLE) as single:
            single.call(single.first, "SET", "stray", "1")
            single.stop(single.first)
            stray = ring.newcomer()
            shutil.copytree(single.path(single.first), ring.path(stray))
            self.assertIn("has data, and is no member", ring.refusal(stray))

            ring.write(ring.nodes[0], "kept")
            node = ring.join()
            for each in ring.nodes:
                ring.stop(each)
            first = ring.nodes[0]
            os.rename(ring.path(first) + "/db", ring.path(first) + "/aside")
            shutil.copytree(ring.path(node) + "/db", ring.path(first) + "/db")
            self.assertIn("it is of another member", ring.refusal(first, code=1))
            shutil.rmtree(ring.path(first) + "/db")
            os.rename(ring.path(first) + "/aside", ring.path(first) + "/db")

            # It keeps its directory and its name, and gets another address.
            node.peer = free_port()
            ring.own_options[node].append("--peer-listen=127.0.0.1:%d" % node.peer)
            for each in ring.nodes:
                ring.start(each)
            ring.await_stable()
            self.assert_everywhere(ring, b"kept")

    def test_an_older_snapshot_lacks_the_ranges_gained_since(self):
        with GrowingRing(racks=2, storage=DURABLE) as ring:
            first = ring.nodes[0]
            ring.write(first, "kept")
            second = ring.join()
            self.await_cleaned(ring, copies=2)
            ring.call(first, "SAVE")
            backup = ring.directory + "/backup"
            shutil.copytree(ring.path(first) + "/snapshots/saved", backup)
            ring.leave(second)
            ring.stop(second)
            ring.nodes.remove(second)

            for restored in "/db", "":
                ring.stop(first)
                shutil.rmtree(ring.path(first) + restored)
                shutil.copytree(backup + restored, ring.path(first) + restored)
                ring.start(first)
                ring.await_stable()
                self.assertEqual(ring.own_keys(first), len(KEYS))
                self.assert_everywhere(ring, b"kept")

    def test_a_node_that_was_removed_ends(self):
        with GrowingRing(racks=3, storage=DURABLE) as ring:
            first = ring.nodes[0]
            node = ring.join()
            ring.kill(node)
            ring.nodes.remove(node)
            ring.await_nodes_up(first, 3)
            with ring.client(first) as client:
                plan = client.must("RING", "PLAN", "REMOVE", "127.0.0.1:%d" % node.peer)
                client.must("RING", "COMMIT", plan.split()[-1])
            ring.await_true("it is gone", lambda: ring.ring_info(first)["ring_nodes"] == "3")
            self.assertIn("no member of its ring any more", ring.refusal(node))
            self.assertIn("its membership is in", ring.refusal(node))

    def test_a_node_of_another_ring_is_refused(self):
        with GrowingRing(racks=1, storage=DURABLE) as ring:
            with GrowingRing(racks=1, storage=DURABLE) as other:
                ours, theirs = ring.join(), other.join()
                other.stop(theirs)
                ring.stop(ours)
                shutil.rmtree(ring.path(ours))
                shutil.copytree(other.path(theirs), ring.path(ours))
            ring.start(ours)
            first = ring.nodes[0]
            ring.await_true("the reason", lambda: "a node of another ring" in ring.log(first))
            ring.await_true("it is down", lambda: ring.ring_info(first)["ring_nodes_up"] == "1")


class CreateTest(Case):
    COLLECTIONS = {
        "hash": ("HSET", "a", 1, "b", 2),
        "list": ("RPUSH", "a", "b", "c"),
        "set": ("SADD", "a", "b"),
        "zset": ("ZADD", 1, "a", 2, "b"),
        "stream": ("XADD", "1-1", "a", "b"),
        "count": ("INCRBY", 41),
    }

    def contents(self, ring, node):
        with ring.client(node) as client:
            names = ["%s:%d" % (kind, i) for kind in self.COLLECTIONS for i in range(8)]
            return [local_ring.content(client, name) for name in names]

    def grow(self, ring):
        first = ring.first
        with ring.client(first) as client, ring.client(first) as blocked:
            client.pipeline([("SET", key, "alone") for key in KEYS])
            for kind, (command, *words) in self.COLLECTIONS.items():
                client.pipeline([(command, "%s:%d" % (kind, i), *words) for i in range(8)])
            client.must("ACL", "SETUSER", "clerk", "on")
            before = self.contents(ring, first)
            blocked.send("BLPOP", "queue", 0)
            ring.await_true("it blocks", lambda: resp_client.blocked_clients(client) == 1)
            client.send_raw(
                resp_client.encode(["RING", "CREATE", "127.0.0.1:%d" % first.peer])
                + resp_client.encode(["INCR", "behind"])
            )
            self.assertEqual(client.read_all(2), [b"OK", 1])
            self.assertIn(b"already", ring.create())
            second = ring.join()
            self.assertEqual(client.must("INCR", "behind"), 2)
            ring.call(second, "RPUSH", "queue", "job")
            self.assertEqual(blocked.read(), [b"queue", b"job"])
        self.assertEqual(ring.share(second), 50)
        self.assert_everywhere(ring, b"alone")
        self.assertEqual(self.contents(ring, second), before)
        self.assertEqual([ring.call(second, "INCR", "count:%d" % i) for i in range(8)], [42] * 8)
        self.assertIn(b"clerk", ring.call(second, "ACL", "USERS"))
        ring.restart_all()
        self.assertEqual(ring.share(first), 50)
        for node in ring.nodes:
            self.assertEqual(ring.setting(node, "ring.write_consistency"), "dc_quorum")
            self.assertEqual(ring.setting(node, "ring.scope"), "ring")

    def test_a_single_node_in_memory_becomes_a_ring(self):
        with SingleNode() as ring:
            self.grow(ring)
            ring.write(ring.first, "again")
            self.assert_everywhere(ring, b"again")

    def test_a_durable_single_node_becomes_a_ring(self):
        with SingleNode(storage=DURABLE) as ring:
            self.grow(ring)
            self.assert_everywhere(ring, b"alone")

    @heavy
    def test_values_on_disk_get_stamps_and_move(self):
        spill = ["--storage-mode=spill"]
        with SingleNode("--maxmemory=24mb", storage=spill) as ring:
            first = ring.first
            fields = [("HSET", "large:%d" % (i % 4), i, "%0500d" % i) for i in range(40000)]
            with ring.client(first) as client:
                client.pipeline([("SET", key, key * 6000) for key in KEYS] + fields, chunk=50)
            ring.await_true("values are on disk", lambda: ring.figure(first, "storage_cold_keys"))
            self.assertEqual(ring.create(), b"OK")
            second = ring.join()
            with ring.client(second) as client:
                for key in KEYS:
                    self.assertTrue(client.must("GET", key) == (key * 6000).encode(), key)
                lengths = [client.must("HLEN", "large:%d" % i) for i in range(4)]
                self.assertEqual(lengths, [10000] * 4)
            ring.await_true(
                "the keys are erased",
                lambda: sum(map(ring.own_keys, ring.nodes)) == len(KEYS) + 4,
            )
            self.assertLessEqual(ring.figure(first, "storage_cold_keys"), ring.own_keys(first))

    def test_a_node_that_joins_takes_the_settings_that_it_lacks(self):
        with SingleNode("--maxmemory-policy=allkeys-lru", "--hz=20") as ring:
            ring.call(ring.first, "CONFIG", "SET", "notify-keyspace-events", "xE")
            self.assertEqual(ring.create(), b"OK")
            second = ring.join("--hz=30", "--ring-read-consistency=dc_one")
            self.assertIn("configured with another level", ring.log(second))
            names = "maxmemory-policy", "notify-keyspace-events", "hz"
            for _ in "joined", "restarted":
                found = [ring.setting(second, name) for name in names]
                self.assertEqual(found, ["allkeys-lru", "xE", "30"])
                ring.restart_all()

    def test_a_refused_creation_changes_nothing(self):
        with SingleNode("--ring-write-consistency=dc_primary", "--ring-scope=node") as ring:
            first = ring.first
            for address, reason in (
                ("8101", b"expected host:port"),
                ("127.0.0.1:0", b"expected host:port"),
                ("127.0.0.1:%d" % first.port, b"expected another port"),
                ("127.0.0.1:%d" % first.admin, b"expected another port"),
            ):
                self.assertIn(reason, ring.call(first, "RING", "CREATE", address))
            with socket.create_server(("127.0.0.1", first.peer)):
                self.assertIn(b"cannot listen", ring.create())
            ring.call(first, "SWAPDB", 0, 1)
            self.assertIn(b"SWAPDB", ring.create())
            ring.call(first, "SWAPDB", 0, 1)
            self.assertIn(b"alone", ring.call(first, "RING", "STATUS"))
            self.assertEqual(glob.glob(ring.path(first) + "/membership*"), [])
            self.assertEqual(ring.setting(first, "ring.hash_seed"), "0")
            self.assertEqual(ring.create(), b"OK")
            names = "ring.read_consistency", "ring.write_consistency", "ring.scope"
            found = [ring.setting(first, name) for name in names]
            self.assertEqual(found, ["dc_quorum", "dc_primary", "node"])


if __name__ == "__main__":
    local_ring.main(at_once=3)
