#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Unmodified libraries count, in their Sentinel and cluster modes, while their node is killed,
paused and restarted. DYNO_TEST_PYTHON names an interpreter with another version of redis-py."""

import os
import shutil
import subprocess
import tempfile
import threading
import time
import unittest

import clients
import local_ring
from local_ring import DiskRing
from resp_client import Error
from tally import Skip, heavy, until

DURABLE = ["--storage-mode=durable"]


class Counter:
    """A program that prints the counts of one key."""

    def __init__(self, key, words, environment=None):
        self.key = key
        self.counts = []  # With the time of each.
        self.errors = tempfile.TemporaryFile("a+")
        self.process = subprocess.Popen(
            words,
            stdout=subprocess.PIPE,
            stderr=self.errors,
            env={**os.environ, **(environment or {})},
        )
        self.reader = threading.Thread(target=self.read)
        self.reader.start()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.stop()
        self.errors.close()

    def __str__(self):
        self.errors.seek(0)
        return "%s, whose last errors were: %s" % (self.key, self.errors.read()[-1000:])

    def read(self):
        with self.process.stdout as lines:
            for line in lines:
                self.counts.append((int(line), time.monotonic()))

    def stop(self):
        self.process.kill()
        self.process.wait()
        self.reader.join()

    def longest_gap(self, since):
        times = [since] + [at for _, at in self.counts if at > since]
        return max(later - earlier for earlier, later in zip(times, times[1:]))


def libraries(mode, ports):
    ports = [str(port) for port in ports]
    python = os.environ.get("DYNO_TEST_PYTHON") or clients.redis_py()[0]
    modules = {"CLIENT_MODULES": clients.npm_modules()}
    program = os.path.join(clients.PROGRAMS, "counting")
    yield Counter("redis-py", [python, program + ".py", mode, "redis-py", *ports])
    for name in ("ioredis", "node-redis"):
        yield Counter(name, ["node", program + ".mjs", name, mode, name, *ports], modules)


def sidekiq(ports):
    if not shutil.which("sidekiq"):
        raise Skip("ruby-sidekiq is not installed")
    words = ["sidekiq", "-c", "1", "-r", os.path.join(clients.PROGRAMS, "counting.rb")]
    yield Counter("sidekiq", words, {"KEY": "sidekiq", "PORTS": " ".join(map(str, ports))})


class FailoverTest(unittest.TestCase):
    def survive(self, ring, programs, faults):
        """The faults hit the first node, which leads whenever it is up. It stays away after a
        single one."""
        counters = [self.enterContext(counter) for counter in programs]
        first = ring.nodes[0]

        def go_on(what, since=None):
            goals = {counter: len(counter.counts) + 20 for counter in counters}
            for counter, goal in goals.items():
                until(lambda: len(counter.counts) >= goal, counter)
            if since:
                gaps = ("%s %.1f s" % (each.key, each.longest_gap(since)) for each in counters)
                print("longest gap %s: %s" % (what, ", ".join(gaps)))

        go_on("at first")
        for fault in faults:
            began = time.monotonic()
            if fault == "pause":
                ring.pause(first)
            else:
                getattr(first.process, fault)()
                first.process.wait()
            go_on("after " + fault, began)
            if len(faults) == 1:
                break
            ring.resume(first) if fault == "pause" else ring.start(first)
            ring.await_normal(ring.nodes)
            ring.await_leader(first, "redis-py")
            go_on("with the node back")
            self.send_back(ring)
            go_on("at the first node")
        for counter in counters:
            self.assertIsNone(counter.process.poll(), counter.key)
            counter.stop()
            counts = [count for count, _ in counter.counts]
            self.assertEqual(counts, sorted(set(counts)), counter.key)
            self.assertGreaterEqual(int(self.read(ring, counter.key)), counts[-1])

    @staticmethod
    def send_back(ring):
        """Sentinel clients that hear no events would stay, and miss the next fault."""
        for node in ring.nodes[1:]:
            with ring.client(node) as client:
                client.must("CLIENT", "KILL", "TYPE", "normal", "LADDR", "127.0.0.1:%d" % node.port)

    @staticmethod
    def read(ring, key):
        replies = []

        def has_count():
            with ring.client(ring.nodes[1]) as client:
                replies.extend(client.pipeline([("READONLY",), ("GET", key)])[1:])
            return not isinstance(replies[-1], Error)

        ring.await_true(["a count", replies], has_count)
        return replies[-1]

    def ring(self, *options):
        ring = self.enterContext(DiskRing(base=DURABLE, options=options))
        ring.await_leader(ring.nodes[0], "redis-py")
        return ring, [node.port for node in ring.nodes]

    def test_sentinel_clients_survive_a_kill(self):
        ring, ports = self.ring()
        self.survive(ring, libraries("sentinel", ports), ["kill"])

    def test_cluster_clients_survive_a_kill(self):
        ring, ports = self.ring("--ring-redis-cluster=yes")
        self.survive(ring, libraries("cluster", ports), ["kill"])

    @heavy
    def test_sentinel_clients_survive_all_faults(self):
        ring, ports = self.ring()
        self.survive(ring, libraries("sentinel", ports), ["kill", "pause", "terminate"])

    @heavy
    def test_cluster_clients_survive_all_faults(self):
        ring, ports = self.ring("--ring-redis-cluster=yes")
        self.survive(ring, libraries("cluster", ports), ["kill", "pause", "terminate"])

    @heavy
    def test_sidekiq(self):
        ring, ports = self.ring()
        self.survive(ring, sidekiq(ports), ["kill", "pause", "terminate"])


if __name__ == "__main__":
    local_ring.main()
