#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Rings with default settings behave as one Redis that does not fail: clients at every node record
their history under faults, and the checker of tests/linearizability judges it.

    tests/run ring_linearizable --judge build/tests/linearizability/judge_history
    tests/run ring_linearizable --judge ... --seconds 600 --seed 7 RandomFaultsTest

--pause is the mean of the seconds between a client's calls. With --keep FOLDER, the history and the
logs of a case that fails stay there. Cuts need what network.py needs, and are skipped without it.
"""

import argparse
import collections
import contextlib
import functools
import os
import random
import shutil
import sys
import time
import unittest

import local_ring
import network
from history import RecordedClient, now_us, verdict_on
from judged_load import Load, accounts_of
from judged_ring import Clocks, JudgedRing
from tally import ALLOWANCE, Skip, heavy, raise_thread_error

GIVEN = argparse.Namespace()
PROBE = "counter:probe"
BEYOND_LEASE_SECONDS = 0.7
BEYOND_TIMEOUT_SECONDS = 2.5
# Leases allow for a tenth between two clocks.
DRIFTS = (-40, 40, 0)
HOUR_MS = 3_600_000


@functools.cache
def the_network():
    if GIVEN.why_no_network:
        raise Skip("no network namespaces: " + GIVEN.why_no_network)
    return network.Network()


def both_ways(some, others):
    return one_way(some, others) + one_way(others, some)


def one_way(senders, receivers):
    return [(sender, receiver) for sender in senders for receiver in receivers]


class JudgedTest(unittest.TestCase):
    """Each fault begins and ends with a ring whose nodes are all ready."""

    ring = load = clocks = None

    @contextlib.contextmanager
    def judged(self, verdict="linearizable", drifts=None, pause=None, **shape):
        with contextlib.ExitStack() as stack:
            self.ring = JudgedRing(**shape)
            self.clocks = drifts and Clocks(stack, self.ring.nodes, drifts)
            stack.enter_context(self.ring)
            stack.push(self.keep_evidence)
            self.ring.await_ready()
            self.load = Load(self.ring, GIVEN.seed, pause or GIVEN.pause)
            with self.load:
                self.load.await_served(self.ring.nodes)
                yield
                self.recover()
            raise_thread_error()
            self.load.read_everything()
            path = os.path.join(self.ring.directory, "history")
            said = verdict_on(self.load.history, GIVEN.judge, path)
            self.tell(said.partition("\n")[0])
            failed = (call.error() for call in self.load.history if call.outcome != "done")
            for error, count in collections.Counter(failed).most_common():
                self.tell("%6d %s" % (count, error))
            self.assertEqual(said.partition(":")[0], verdict, said)
            self.assert_replicas_equal()

    def keep_evidence(self, kind, *_):
        if kind and GIVEN.keep:
            folder = os.path.join(GIVEN.keep, os.path.basename(self.ring.directory))
            shutil.copytree(self.ring.directory, folder, ignore=shutil.ignore_patterns("data*"))
            self.tell("kept in " + folder)

    def tell(self, text):
        print("%s: %s" % (self.id().rpartition(".")[2], text), flush=True)

    def assert_replicas_equal(self):
        """The history has only what leaders knew."""
        names = []
        for key in self.load.keys():
            names += accounts_of(key) if key.startswith("accounts") else [key]
        reads = {"queue": ("LRANGE", 0, -1), "stream": ("XRANGE", "-", "+")}
        commands = []
        for name in names:
            command, *rest = reads.get(name.partition(":")[0], ["GET"])
            commands.append([command, name, *rest])
        differing = []

        def are_equal():
            copies = []
            for node in self.ring.nodes:
                with self.ring.client(node) as client:
                    client.must("CLIENT", "CONSISTENCY", "READ", "DC_ONE")
                    copies.append(client.pipeline(commands))
            rows = zip(names, *copies)
            differing[:] = [row for row in rows if any(each != row[1] for each in row[2:])][:3]
            return not differing

        self.ring.await_true(["equal replicas", differing], are_equal)

    def recover(self):
        self.ring.await_ready()
        self.load.await_served(self.ring.nodes)

    def leader(self):
        return self.ring.leader(PROBE)

    def follower(self):
        leader = self.leader()
        return next(node for node in self.ring.holders(PROBE) if node is not leader)

    def await_write(self, node):
        """Returns when it was done."""
        with RecordedClient(self.ring, node, self.load.history) as client:
            self.ring.await_true(
                "a write is done", lambda: client.call(PROBE, "INCR", PROBE).outcome == "done"
            )
        return now_us()

    @contextlib.contextmanager
    def no_request_fails(self, but_at=()):
        began = now_us()
        yield
        self.load.await_served(self.ring.others(but_at))
        failed = [
            (call.begin, call.end, call.node.port, call.sent, call.error())
            for call in list(self.load.history)
            if call.begin > began and call.outcome != "done" and call.node not in but_at
        ]
        self.assertEqual(failed[:5], [], "%d requests have failed" % len(failed))

    def crash(self, nodes):
        """Returns the seconds until a write was done at another node."""
        others = self.ring.others(nodes)
        began = now_us()
        self.ring.kill_at_once(nodes)
        seconds = None
        if others:
            seconds = (self.await_write(others[-1]) - began) / 1e6
            self.load.await_served(others)
        for node in nodes:
            self.ring.start(node)
        self.recover()
        return seconds

    def hang(self, nodes, seconds=BEYOND_LEASE_SECONDS):
        self.ring.pause(*nodes)
        try:
            time.sleep(seconds)
            self.await_write(self.ring.others(nodes)[-1])
        finally:
            self.ring.resume(*nodes)
        self.recover()

    def restart(self, node):
        with self.no_request_fails(but_at=[node]):
            self.ring.terminate(node)
            self.load.await_served(self.ring.others([node]))
            self.ring.start(node)
            self.recover()

    def cut(self, fault, served, seconds=BEYOND_LEASE_SECONDS):
        """`served` has a majority, and reaches it."""
        with fault:
            time.sleep(seconds)
            self.await_write(served)
        self.recover()

    def isolate(self, nodes, seconds=BEYOND_LEASE_SECONDS):
        others = self.ring.others(nodes)
        self.cut(self.ring.packets_lost(both_ways(nodes, others)), others[-1], seconds)

    def cut_one_way(self, lost, nodes, is_outward, seconds=BEYOND_LEASE_SECONDS):
        others = self.ring.others(nodes)
        ways = one_way(nodes, others) if is_outward else one_way(others, nodes)
        self.cut(lost(ways), others[-1], seconds)

    def cut_one_link(self, seconds=BEYOND_LEASE_SECONDS):
        """The third rack reaches both."""
        ends = self.ring.rack_of(self.leader()), self.ring.rack_of(self.follower())
        third = self.ring.others(ends[0] + ends[1])
        self.cut(self.ring.packets_lost(both_ways(*ends)), third[0], seconds)

    def jump(self, node, ms):
        """Its time of day is wrong while the leader changes."""
        self.clocks.step(node, ms)
        self.hang([self.leader()])
        self.clocks.step(node, 0)

    def grow(self, *racks):
        with self.no_request_fails():
            added = self.ring.join(*racks)
            self.ring.await_true("it has ranges", lambda: all(map(self.ring.is_ready, added)))
            self.ring.await_changed()
        self.load.add(*added)
        self.recover()
        return added

    def shrink(self, nodes):
        with self.no_request_fails(but_at=nodes):
            self.ring.leave(*nodes)
            self.ring.stop(*nodes)
            self.recover()


class CrashTest(JudgedTest):
    def test_writes_resume_within_a_second_of_a_leaders_crash(self):
        with self.judged():
            seconds = []
            for _ in range(2):
                leader = self.leader()
                with self.no_request_fails(but_at=[leader]):
                    seconds.append(self.crash([leader]))
            self.tell("writes resumed after %s s" % ", ".join("%.2f" % each for each in seconds))
            self.assertLess(max(seconds), ALLOWANCE)

    def test_a_durable_rack_crashes_and_hangs(self):
        with self.judged(nodes=2, mode="durable"):
            self.crash(self.ring.rack_of(self.leader()))
            self.hang(self.ring.rack_of(self.leader()))

    def test_all_processes_of_a_durable_ring_are_killed_at_once(self):
        with self.judged(mode="durable", pause=0.001):
            for _ in range(3):
                self.crash(self.ring.nodes)

    @heavy
    def test_each_node_of_six_crashes_and_hangs(self):
        with self.judged(nodes=2):
            for node in self.ring.nodes:
                self.crash([node])
                self.hang([node], BEYOND_TIMEOUT_SECONDS)

    def test_clocks_drift_and_jump(self):
        with self.judged(drifts=DRIFTS):
            self.jump(self.leader(), HOUR_MS)
            self.jump(self.follower(), -HOUR_MS)

    def test_the_same_load_is_not_linearizable_at_dc_one(self):
        levels = ["--ring-read-consistency=dc_one", "--ring-write-consistency=dc_one"]
        with self.judged("violated", pause=0.0005, options=levels):
            # It then runs what its clients have sent before it has the writes of the others.
            for node in self.ring.nodes:
                self.hang([node], 0.3)


class OperatorTest(JudgedTest):
    def roll(self):
        self.restart(self.leader())
        for node in reversed(self.ring.nodes):
            self.restart(node)

    def test_a_rolling_restart_fails_no_request(self):
        with self.judged():
            self.roll()

    @heavy
    def test_a_rolling_restart_of_six_durable_nodes_fails_no_request(self):
        with self.judged(nodes=2, mode="durable"):
            self.roll()

    def test_a_join_and_a_leave_fail_no_request(self):
        with self.judged():
            self.shrink(self.grow(self.leader().rack))

    @heavy
    def test_durable_nodes_are_exchanged_and_no_request_fails(self):
        with self.judged(mode="durable"):
            founders = list(self.ring.nodes)
            self.grow(*(node.rack for node in founders))
            self.shrink(founders)


class CutTest(JudgedTest):
    def test_a_side_without_a_majority_refuses_and_is_not_ready(self):
        with self.judged(network=the_network()):
            ring, alone = self.ring, self.leader()
            others = ring.others([alone])
            with ring.packets_lost(both_ways([alone], others)):
                began = now_us()
                # A write that is sent to the silent leader waits for ring.timeout.
                ring.await_true(
                    "another leads", lambda: ring.leader_known_to(others[0], PROBE) in others
                )
                resumed = (self.await_write(others[0]) - began) / 1e6
                self.tell("writes resumed after %.2f s" % resumed)
                ring.await_true("it is not ready", lambda: not ring.is_ready(alone))
                noticed = (now_us() - began) / 1e6
                self.tell("/readyz failed after %.2f s" % noticed)
                self.assertLess(noticed, 4 * ALLOWANCE)
                with RecordedClient(ring, alone, self.load.history) as client:
                    write, read = (client.call(PROBE, name, PROBE) for name in ("INCR", "GET"))
                self.assertRegex(write.error(), "^NOREPLICAS ")
                self.assertRegex(read.error(), "^CLUSTERDOWN quorum unavailable, 1 of 2 ")
                self.assertLess((read.end - write.begin) / 1e6, 0.25 * ALLOWANCE)
                self.assertTrue(all(map(ring.is_ready, others)))

    def test_packets_are_lost_one_way(self):
        with self.judged(network=the_network(), mode="durable"):
            for is_outward in (True, False):
                self.cut_one_way(self.ring.packets_lost, [self.leader()], is_outward)

    def test_a_leader_that_nobody_can_dial_hands_over(self):
        with self.judged(network=the_network()):
            self.cut_one_way(self.ring.dialing_lost, [self.leader()], is_outward=False)

    @heavy
    def test_racks_of_two_are_cut_in_every_way(self):
        with self.judged(network=the_network(), nodes=2, drifts=DRIFTS):
            for seconds in (BEYOND_LEASE_SECONDS, BEYOND_TIMEOUT_SECONDS):
                self.isolate(self.ring.rack_of(self.leader()), seconds)
                self.cut_one_link(seconds)
                for lost in (self.ring.packets_lost, self.ring.dialing_lost):
                    for is_outward in (True, False):
                        self.cut_one_way(lost, [self.leader()], is_outward, seconds)


class RandomFaultsTest(JudgedTest):
    """One fault after another, for --seconds in each case."""

    def storm(self, dice, may_kill, may_cut):
        """Short faults that overlap, and so also hit a majority, and nodes that are recovering."""
        ring = self.ring
        for _ in range(8):
            with contextlib.ExitStack() as stack:
                for node in dice.sample(ring.nodes, dice.randint(1, len(ring.nodes) - 1)):
                    kind = dice.choice(["pause"] + may_kill * ["kill"] + may_cut * ["cut"])
                    if kind == "kill":
                        ring.kill(node)
                        stack.callback(ring.start, node)
                    elif kind == "pause":
                        ring.pause(node)
                        stack.callback(ring.resume, node)
                    else:
                        stack.enter_context(ring.packets_lost(one_way([node], ring.others([node]))))
                    time.sleep(dice.random() * 0.3)
            time.sleep(dice.random() * 0.7)
        self.recover()

    def crash_in_a_move(self, dice, node):
        """Of another node than the one that leaves, or joins beside it."""
        ring = self.ring
        victim = dice.choice(ring.others(ring.rack_of(node)))
        is_leaving = len(ring.rack_of(node)) > 1
        if is_leaving:
            ring.text(node, "LEAVE")
        else:
            self.load.add(*ring.join(node.rack))
        time.sleep(dice.random() * 1.5)
        ring.kill(victim)
        time.sleep(dice.random() * 1.5)
        ring.start(victim)
        if is_leaving:
            ring.await_left([node])
            ring.stop(node)
        self.recover()
        ring.await_changed()

    def faults(self, dice, mode, has_network):
        ring = self.ring
        node = dice.choice([self.leader(), dice.choice(ring.nodes)])
        nodes = dice.choice([[node], ring.rack_of(node)])
        seconds = dice.choice([0.2, 0.5, 1, 3]) * dice.uniform(0.7, 1.3)
        faults = {
            "crash": lambda: self.crash(nodes),
            "hang": lambda: self.hang(nodes, seconds),
            "restart": lambda: self.restart(node),
            "storm": lambda: self.storm(dice, mode == "durable", has_network),
        }
        if mode == "durable":
            faults["crash of all"] = lambda: self.crash(ring.nodes)
        if not has_network:
            is_large = len(ring.rack_of(node)) > 1
            faults["move"] = lambda: self.shrink([node]) if is_large else self.grow(node.rack)
            return faults | {"crash in a move": lambda: self.crash_in_a_move(dice, node)}
        is_outward = dice.random() < 0.5
        return faults | {
            "isolation": lambda: self.isolate(nodes, seconds),
            "one link": lambda: self.cut_one_link(seconds),
            "packets": lambda: self.cut_one_way(ring.packets_lost, nodes, is_outward, seconds),
            "dialing": lambda: self.cut_one_way(ring.dialing_lost, nodes, is_outward, seconds),
            "jump": lambda: self.jump(node, dice.choice([-1, 1]) * dice.choice([300, HOUR_MS])),
        }

    def suffer(self, mode, nodes=1, has_network=True):
        dice = random.Random("%s %d" % (self.id(), GIVEN.seed))
        shape = {"network": the_network(), "drifts": DRIFTS} if has_network else {}
        with self.judged(mode=mode, nodes=nodes, **shape):
            until = time.monotonic() + GIVEN.seconds
            while time.monotonic() < until:
                name, fault = dice.choice(list(self.faults(dice, mode, has_network).items()))
                self.tell("%s at %d, %s" % (name, now_us(), time.strftime("%T")))
                fault()
                time.sleep(dice.random())

    @heavy
    def test_three_in_memory(self):
        self.suffer("off")

    @heavy
    def test_three_durable(self):
        self.suffer("durable")

    @heavy
    def test_six_in_memory(self):
        self.suffer("off", nodes=2)

    @heavy
    def test_six_durable(self):
        self.suffer("durable", nodes=2)

    @heavy
    def test_changing_members_in_memory(self):
        self.suffer("off", has_network=False)

    @heavy
    def test_changing_durable_members(self):
        self.suffer("durable", has_network=False)


if __name__ == "__main__":
    GIVEN.why_no_network = network.enter()
    if not GIVEN.why_no_network:
        the_network()  # Its loopback device is down until then.
    parser = argparse.ArgumentParser(add_help=False, allow_abbrev=False)
    parser.add_argument("--judge", default="build/tests/linearizability/judge_history")
    parser.add_argument("--seconds", type=float, default=30)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--pause", type=float, default=0.01)
    parser.add_argument("--keep")
    _, sys.argv[1:] = parser.parse_known_args(namespace=GIVEN)
    local_ring.main()
