#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""What goes on when a leader fails at a chosen moment, and what operators see of leaders."""

import contextlib
import re
import time
import unittest
import urllib.request

import local_ring
from held_link import HeldLink
from resp_client import Closed


class LedRing(local_ring.Ring):
    """Nothing is set but the timeout, and the test may hold each link."""

    def __init__(self, nodes=1):
        super().__init__(
            nodes=nodes,
            base=(),
            options=["--ring-timeout=10s"],
            route=lambda _, node: HeldLink(node.peer),
        )

    def hold(self, nodes, others):
        for a in nodes:
            for b in others:
                self.links[a, b].hold()
                self.links[b, a].hold()

    def release(self):
        for link in self.links.values():
            link.release()

    def await_leader_among(self, nodes):
        self.await_true("one", lambda: any(self.figure(each, "ring_groups_led") for each in nodes))

    def metrics(self, node):
        with urllib.request.urlopen("http://127.0.0.1:%d/metrics" % node.admin) as page:
            return page.read().decode()


@contextlib.contextmanager
def led_ring(nodes=1):
    with LedRing(nodes) as ring:
        for leader in ring.nodes[:nodes]:
            ring.await_leader(leader, ring.keys_of(leader, 1)[0])
        ring.await_true("all are ready", lambda: all(map(ring.is_ready, ring.nodes)))
        yield ring, *ring.nodes


class ForwardedWriteTest(unittest.TestCase):
    def test_one_that_was_committed_gets_its_reply_from_the_next_leader(self):
        with led_ring() as (ring, leader, second, third), ring.client(third) as client:
            self.assertEqual(client.call("INCR", "k"), 1)
            ring.links[third, leader].hold(forth=False)
            client.send("INCRBY", "k", 10)
            ring.await_true("it is committed", lambda: ring.call(second, "GET", "k") == b"11")
            ring.kill(leader)
            self.assertEqual(client.read_reply(), 11)
            self.assertEqual(client.call("GET", "k"), b"11")

    def test_one_that_a_hanging_leader_has_not_run_runs_once(self):
        with led_ring() as (ring, leader, second, third):
            # The one becomes the leader itself, and the other sends it there.
            with ring.client(second) as near, ring.client(third) as far:
                ring.pause(leader)
                near.send("INCR", "a")
                far.send("INCR", "b")
                self.assertEqual([near.read_reply(), far.read_reply()], [1, 1])
            ring.resume(leader)
            ring.await_normal(ring.nodes)
            ring.await_leader(leader, "k")
            self.assertEqual(ring.call(leader, "MGET", "a", "b"), [b"1", b"1"])

    def test_a_slow_script_and_a_repair_cause_no_election(self):
        script = """local function now() local t = redis.call('TIME') return t[1] + t[2] / 1e6 end
                    local began = now() while now() - began < 1 do end
                    return redis.call('INCR', KEYS[1])"""
        with led_ring() as (ring, leader, second, _):
            won = [ring.figure(node, "ring_elections_won") for node in ring.nodes]
            # A connection for each thread.
            with ring.client(second) as one, ring.client(second) as other:
                one.send("EVAL", script, 1, "k")
                time.sleep(0.1)
                for node in ring.nodes:
                    ring.call(node, "RING", "REPAIR")
                self.assertEqual(one.read_reply(), 1)
                self.assertEqual(other.call("EVAL", script, 1, "k"), 2)
            self.assertEqual([ring.figure(node, "ring_elections_won") for node in ring.nodes], won)

    def test_replies_count_towards_the_size_of_the_log(self):
        script = "redis.call('INCR', KEYS[1]) return string.rep('x', 15000)"
        with led_ring() as (ring, leader, second, third), ring.client(second) as client:
            ring.kill(third)
            for _ in range(200):
                client.must("EVAL", script, 1, "k")
            ring.await_true("they do", lambda: ring.figure(leader, "ring_log_bytes") > 3_000_000)


class DeposedLeaderTest(unittest.TestCase):
    def test_a_deadline_that_was_extended_just_before_a_crash_stays_extended(self):
        with led_ring() as (ring, leader, *followers), ring.client(leader) as client:
            client.must("SET", "k", "v", "PX", 1000)
            deadline = time.monotonic() + 1
            time.sleep(0.7)
            # The followers store the entry, and never hear that it is committed.
            for node in followers:
                ring.links[leader, node].hold(forth=False)
            client.send("PERSIST", "k")
            time.sleep(0.1)
            ring.kill(leader)
            if time.monotonic() > deadline:
                self.skipTest("the machine is too slow")
            ring.await_leader(followers[0], "k")
            self.assertEqual(ring.call(followers[1], "GET", "k"), b"v")

    def test_what_is_undone_is_never_published(self):
        script = "redis.call('SET', KEYS[1], ARGV[1]) return redis.call('PUBLISH', 'news', ARGV[1])"
        with led_ring() as (ring, leader, *followers):
            ring.call(leader, "CONFIG", "SET", "notify-keyspace-events", "E$")
            with ring.client(leader) as listener, ring.client(leader) as client:
                listener.must("PSUBSCRIBE", "*")
                ring.hold([leader], followers)
                client.send("EVAL", script, 1, "undone", "first")
                ring.await_leader_among(followers)
                ring.release()
                self.assertRegex(client.read_reply(), b"^TRYAGAIN|^NOREPLICAS")
                ring.await_normal(ring.nodes)
                ring.await_leader(leader, "k")
                # A long cut closes the listener, which must have had no message before.
                try:
                    self.assertEqual(listener.call("PING"), [b"pong", b""])
                except (Closed, ConnectionError):
                    listener = self.enterContext(ring.client(leader))
                    listener.must("PSUBSCRIBE", "*")
                self.assertEqual(client.call("EVAL", script, 1, "kept", "second"), 1)
                self.assertEqual([listener.read()[3] for _ in range(2)], [b"kept", b"second"])
                self.assertEqual(client.call("EXISTS", "undone"), 0)

    def test_a_leader_whose_lease_runs_out_does_not_flush(self):
        with led_ring() as (ring, leader, *followers), ring.client(leader) as client:
            client.must("SET", "k", "v")
            ring.hold([leader], followers)
            time.sleep(0.25)
            self.assertRegex(client.call("FLUSHALL"), b"^TRYAGAIN|^NOREPLICAS")
            ring.release()
            ring.await_normal(ring.nodes)
            ring.await_settled()
            ring.await_leader(leader, "k")
            self.assertEqual(client.call("GET", "k"), b"v")

    def test_a_flush_that_was_not_committed_is_undone(self):
        with led_ring() as (ring, leader, *followers), ring.client(leader) as client:
            client.must("SET", "flushed", "v")
            client.must("FLUSHALL")
            client.must("MSET", "k", "v", "other", "v")
            client.must("INCRBY", "n", 5)
            ring.hold([leader], followers)
            # By itself, it would first wait for the other racks, beyond the lease.
            client.send_raw(b"MULTI\r\nFLUSHALL\r\nEXEC\r\n")
            self.assertEqual([client.read_reply(), client.read_reply()], [b"OK", b"QUEUED"])
            ring.await_leader_among(followers)
            self.assertEqual(ring.call(followers[0], "INCR", "n"), 6)
            ring.release()
            self.assertRegex(client.read_reply(), b"^UNKNOWN|^TRYAGAIN|^NOREPLICAS")
            ring.await_normal(ring.nodes)
            ring.await_leader(leader, "k")
            ring.await_settled()
            self.assertEqual(client.call("MGET", "flushed", "k", "n"), [None, b"v", b"6"])
            ring.assert_equal(["flushed", "k", "other", "n"])


class OperatorTest(unittest.TestCase):
    def test_leaders_lag_and_elections_are_shown(self):
        with led_ring() as (ring, leader, second, third):

            def groups(node):
                return ring.call(node, "RING", "STATUS", "GROUPS").decode()

            def elections(node):
                return int(re.search(r"elections (\d+)", groups(node))[1])

            self.assertRegex(ring.status_line(second, leader), rb"leads 1 group, elected \d+ s ago")
            self.assertRegex(
                groups(second),
                r"^dc0 token 0 leader \S+:%d elected \d+ s ago, elections \d+"
                r"(, follower \S+ lag \d+){2}$" % ring.peer_port(second, leader),
            )
            self.assertRegex(ring.call(leader, "RING", "STATUS", "NODES"), b"^ERR syntax")
            self.assertIn('dyno_group_is_leader{dc="dc0",group="0"} 1', ring.metrics(leader))
            self.assertEqual(ring.ring_info(leader)["ring_groups_led"], "1")

            ring.pause(third)
            for _ in range(5):
                ring.call(leader, "INCR", "k")
            lags = re.compile(rb"log lag [5-9]")
            ring.await_true("it lags", lambda: lags.search(ring.status_line(second, third)))
            self.assertRegex(ring.metrics(leader), r"dyno_group_follower_lag_entries\S+ [5-9]")
            ring.resume(third)

            before = elections(third)
            ring.kill(leader)
            ring.await_leader(second, "k")
            self.assertGreater(elections(third), before)

            ring.kill(second)
            lacks = 'dyno_group_lacks_leader{dc="dc0",group="0"} 1'
            ring.await_true("it has no leader", lambda: lacks in ring.metrics(third))
            self.assertIn("leader none", groups(third))
            self.assertEqual(ring.ring_info(third)["ring_groups_without_leader"], "1")


if __name__ == "__main__":
    local_ring.main(at_once=2)
