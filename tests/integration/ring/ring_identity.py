#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""No process serves as a ring that it is not a member of, and no ring takes in another's data."""

import contextlib
import shutil
import socket
import unittest

import local_ring
import resp_client
from audit_lines import audited
from authority import Authority
from local_ring import WITH_SECRET, DiskRing
from moved_data import RingNode, download
from ring_join import DURABLE, KEYS, GrowingRing, SingleNode
from tally import PATIENCE


class FounderTest(unittest.TestCase):
    def test_a_founder_with_a_new_disk_does_not_go_on_alone(self):
        with SingleNode(storage=DURABLE) as ring:
            founder = ring.first
            self.assertEqual(ring.create(), b"OK")
            member = ring.join()
            ring.write(founder, "kept")
            ring.stop(founder)
            ring.stop(member)
            ring.start(member)
            shutil.rmtree(ring.path(founder))
            remedy = ["--ring-join", "127.0.0.1:%d" % member.peer]
            remedy += ["--peer-listen", "127.0.0.1:%d" % founder.peer]
            self.assertIn(" ".join(remedy), ring.refusal(founder))
            self.assertEqual(ring.refusal(founder).count("ready to accept"), 2)
            shutil.rmtree(ring.path(founder))
            ring.own_options[founder] = remedy
            ring.start(founder)
            ring.await_stable()
            self.assertEqual(ring.share(founder), 50)

    def test_a_node_with_data_is_not_recalled(self):
        with SingleNode(storage=DURABLE) as ring:
            ring.stop(ring.first)
            ring.__enter__()
            reply = ring.call(ring.first, "RING", "RECALL", "127.0.0.1:1", "127.0.0.1:2")
            self.assertIn(b"has started with data", reply)

    def test_the_only_seed_finds_its_ring_again(self):
        with GrowingRing(racks=1, storage=DURABLE) as ring:
            founder = ring.nodes[0]
            member = ring.join()
            ring.write(founder, "kept")
            kept = [key for key in KEYS[:40] if member in ring.holders(key)]
            ring.kill(founder)
            shutil.rmtree(ring.path(founder))
            ring.start(founder)
            ring.await_stable()
            self.assertEqual(set(ring.call(founder, "MGET", *kept)), {b"kept"})


def listen_at(port):
    listener = socket.create_server(("127.0.0.1", port))
    listener.settimeout(PATIENCE)
    return listener


def accept(listener):
    link = listener.accept()[0]
    link.settimeout(PATIENCE)
    return link


def read_message(link):
    """A whole message of the peer protocol; its kind is at 8."""
    head = link.recv(20, socket.MSG_WAITALL)
    return head + link.recv(int.from_bytes(head[:4], "little"), socket.MSG_WAITALL)


class FounderWithPassword(SingleNode):
    def __init__(self, *options):
        self.shared = ["--client-requirepass=sesame", *options]
        super().__init__(*self.shared, storage=DURABLE)

    def client(self, node, **options):
        client = super().client(node, **options)
        if (reply := client.call("AUTH", "sesame")) != b"OK":
            client.close()
            raise ConnectionError(reply)
        return client

    def lose_founder(self):
        """Returns the member that is left."""
        assert self.create() == b"OK"
        member = self.join(*self.shared)
        self.write(self.first, "kept")
        self.stop(self.first)
        shutil.rmtree(self.path(self.first))
        return member


class StandInTest(unittest.TestCase):
    """Something else answers at the addresses of a node that is down."""

    def test_a_proof_that_is_passed_on_is_refused(self):
        refusal, proof = 3, 71
        with GrowingRing(racks=2, options=WITH_SECRET) as ring:
            dialer, down = ring.nodes
            ring.kill(down)
            with listen_at(down.peer) as listener, accept(listener) as link:
                with socket.create_connection(("127.0.0.1", dialer.peer), PATIENCE) as back:
                    back.sendall(read_message(link))
                    link.sendall(read_message(back))
                    passed_on = read_message(link)
                    self.assertEqual(passed_on[8], proof)
                    back.sendall(passed_on)
                    self.assertEqual(read_message(back)[8], refusal)

    def test_it_gets_no_password(self):
        with FounderWithPassword(*WITH_SECRET) as ring:
            ring.lose_founder()
            heard = b""
            with listen_at(ring.first.port) as listener, accept(listener) as link:
                for reply in b"-NOAUTH\r\n", b"-CHALLENGE 0\r\n", b"-WRONGPASS\r\n":
                    heard += link.recv(65536)
                    link.sendall(reply)
            self.assertIn(b"RECALL", heard)
            self.assertNotIn(b"sesame", heard)
            self.assertNotIn(local_ring.SECRET.encode(), heard)

    def check_recall(self, ours, *strangers):
        with FounderWithPassword(*ours) as ring:
            founder = ring.first
            ring.lose_founder()
            denied = ("sign_in", "", "RING RECALL-PROVEN", [], "denied")
            for options in strangers:
                ring.own_options[founder] = ["--client-requirepass=sesame", *options]
                before = audited(ring.log(founder)).count(denied)
                ring.start(founder)
                ring.await_true(
                    "it refuses", lambda n=before: audited(ring.log(founder)).count(denied) > n
                )
                ring.stop(founder)
                shutil.rmtree(ring.path(founder))
            ring.own_options[founder] = ring.shared
            self.assertIn("--ring-join 127.0.0.1:", ring.refusal(founder))

    def test_a_founder_is_recalled_only_by_its_secret(self):
        self.check_recall(WITH_SECRET, ["--peer-secret=that of another ring"], [])

    def test_a_founder_is_recalled_only_by_a_certificate_of_its_ring(self):
        def tls(authority, cluster):
            cert, key = authority.issue(cluster, "dyno://" + cluster)
            files = {"cert": cert, "key": key, "ca": authority.cert}
            flags = ["--peer-tls-%s-file=%s" % each for each in files.items()]
            return ["--ring-cluster=" + cluster, "--peer-encrypt=all", *flags]

        with Authority("ours") as ours, Authority("theirs") as theirs:
            self.check_recall(tls(ours, "shop"), tls(theirs, "shop"), tls(ours, "bank"))


class TrialTest(unittest.TestCase):
    def require_kept_out(self, ring, trial):
        """The trial is flushed later than the ring is written."""
        node = ring.nodes[0]
        ring.call(node, "SET", "real", 1)
        ring.await_settled()
        trial.call(trial.nodes[0], "FLUSHALL")
        trial.call(trial.nodes[0], "SET", "tried", 1)
        trial.call(trial.nodes[0], "WAITAOF", 1, 0, 0)
        trial.kill(trial.nodes[0])
        ring.empty(node)
        shutil.copytree(trial.path(trial.nodes[0]), ring.path(node))
        ring.start(node)

        def has_ended():
            self.assertEqual(ring.call(ring.nodes[1], "KEYS", "*"), [b"real"])
            return node.process.poll() is not None

        ring.await_true("it gives up", has_ended)
        self.assertEqual(node.process.returncode, 2)
        self.assertIn("a node of another ring, as by", ring.log(node))
        ring.empty(node)
        ring.start(node)
        ring.await_normal(ring.nodes)
        self.assertEqual(ring.call(node, "KEYS", "*"), [b"real"])

    def test_the_directory_of_a_trial_is_refused(self):
        with DiskRing(options=DURABLE) as trial, DiskRing(options=DURABLE) as ring:
            self.require_kept_out(ring, trial)

    def test_so_is_that_of_a_node_that_was_tried_alone(self):
        trial = DiskRing(options=DURABLE)
        self.addCleanup(trial.__exit__, None)
        first = trial.nodes[0]
        trial.start(first)
        with DiskRing(options=DURABLE) as ring:
            trial.await_true("it serves", lambda: trial.call(first, "PING") == b"PONG")
            self.require_kept_out(ring, trial)

    def test_the_data_of_a_single_node_is_kept_from_the_flush_of_a_trial(self):
        single = DiskRing(racks=1, options=DURABLE)
        single.seeds = lambda _: []
        self.addCleanup(single.__exit__, None)
        (alone,) = single.nodes
        single.start(alone)
        single.await_true("it serves", lambda: single.call(alone, "SET", "real", 1) == b"OK")
        single.kill(alone)
        with DiskRing(options=DURABLE) as ring:
            node, *tried = ring.nodes
            ring.call(tried[0], "FLUSHALL")
            ring.await_settled()
            ring.empty(node)
            shutil.copytree(single.path(alone), ring.path(node))
            for attempt in range(2):
                ring.start(node)

                def has_ended():
                    with contextlib.suppress(OSError, resp_client.Closed):
                        self.assertNotEqual(ring.call(node, "KEYS", "*"), [])
                    return node.process.poll() is not None

                ring.await_true("it gives up", has_ended)
                self.assertEqual(node.process.returncode, 2)
                self.assertIn("could remove the data of a single node", ring.log(node))
                for each in tried:
                    ring.kill(each) if attempt == 0 else ring.empty(each)
                for each in tried:
                    ring.start(each)
            ring.start(node)
            ring.await_normal(ring.nodes)
            ring.await_true("all have it", lambda: ring.call(tried[0], "GET", "real") == b"1")


class AbsenceTest(unittest.TestCase):
    def test_a_removed_node_acknowledges_nothing_when_it_resumes(self):
        with GrowingRing(racks=3, storage=DURABLE) as ring:
            first, node = ring.nodes[0], ring.join()
            keys = ring.keys_of(node, 8)
            clients = [self.enterContext(ring.client(node)) for _ in keys]
            for client in clients:
                client.must("CLIENT", "CONSISTENCY", "WRITE", "dc_one")
            ring.pause(node)
            ring.await_nodes_up(first, 3)
            with ring.client(first) as client:
                plan = client.must("RING", "PLAN", "REMOVE", "127.0.0.1:%d" % node.peer)
                client.must("RING", "COMMIT", plan.split()[-1])
            ring.await_true("it is gone", lambda: ring.ring_info(first)["ring_nodes"] == "3")
            for client, key in zip(clients, keys):
                client.send("SET", key, 1)
            ring.resume(node)
            self.assertEqual(node.process.wait(PATIENCE), 2)
            node.process = None
            for client in clients:
                self.assertRaises((resp_client.Closed, OSError), client.read)

    def test_a_node_that_is_cut_off_exports_nothing(self):
        with DiskRing() as ring:
            first, *others = ring.nodes
            ring.pause(*others)
            ring.await_nodes_up(first, 1)
            done = download(RingNode(first), ring.directory + "/part.rdb")
            self.assertNotEqual(done.returncode, 0)
            self.assertIn("could lack writes of other racks", done.stderr)


if __name__ == "__main__":
    local_ring.main(at_once=3)
