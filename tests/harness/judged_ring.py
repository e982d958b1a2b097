# SPDX-License-Identifier: Apache-2.0
"""Rings with default settings, whose clocks can be set and whose links can be cut."""

import contextlib
import itertools
import os
import struct
import subprocess
import tempfile
import time
import urllib.error
import urllib.request

import local_ring
from changing_ring import ChangingRing
from slow_disk import preloaded
from tally import PATIENCE

# The file that CLOCK_FILE names has the milliseconds to add to the time of day, and by how many
# thousandths the clock of leases has been fast since which of its nanoseconds.
CLOCK = """
#include <fcntl.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>
static volatile struct { long step_ms, drift, since_ns; }* fault;
__attribute__((constructor)) static void begin(void) {
  const char* path = getenv("CLOCK_FILE");
  if (path) fault = mmap(0, sizeof *fault, PROT_READ, MAP_SHARED, open(path, O_RDONLY), 0);
}
int clock_gettime(clockid_t id, struct timespec* now) {
  int result = syscall(SYS_clock_gettime, id, now);
  if (!fault) return result;
  long ns = now->tv_sec * 1000000000 + now->tv_nsec;
  if (id == CLOCK_REALTIME) ns += fault->step_ms * 1000000;
  if (id == CLOCK_BOOTTIME) ns += (ns - fault->since_ns) * fault->drift / 1000;
  *now = (struct timespec){ns / 1000000000, ns % 1000000000};
  return result;
}
"""
NOBODYS_DEVICE = "02:00:00:00:00:01"
_places = itertools.count()


class JudgedRing(ChangingRing):
    """Three racks. With `network`, each node has a namespace of its own, and none can join."""

    def __init__(self, nodes=1, mode="off", network=None, options=()):
        def place(node, _):
            if network:
                network.place(node, next(_places))

        own = ["--storage-mode=" + mode, *options]
        own += ["--client-protected-mode=no"] if network else []
        super().__init__(own_options=own, nodes=nodes, place=place, base=[])

    def start(self, node):
        shared = self.options
        self.options = shared + ["--admin-listen=%s:%d" % (node.host, node.admin)]
        super().start(node)
        self.options = shared

    def rack_of(self, node):
        return [each for each in self.nodes if each.rack == node.rack]

    def others(self, nodes):
        return [node for node in self.nodes if node not in nodes]

    def leader_known_to(self, observer, key):
        lines = self.text(observer, "OWNERS", key).splitlines()
        line = next((line for line in lines if line.endswith(" leader")), "")
        return next((node for node in self.nodes if ":%d " % node.peer in line), None)

    def leader(self, key):
        """As soon as all nodes name the same."""
        named = set()

        def agree():
            named.clear()
            named.update(self.leader_known_to(observer, key) for observer in self.nodes)
            return len(named) == 1 and None not in named

        self.await_true("all name one leader", agree)
        return named.pop()

    def is_ready(self, node):
        url = "http://%s:%d/readyz" % (node.host, node.admin)
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        try:
            opener.open(url, timeout=PATIENCE).close()
        except urllib.error.HTTPError as error:
            assert error.code == 503, error
            return False
        return True

    def await_ready(self):
        """What an operator waits for between two steps."""
        self.await_normal(self.nodes)
        self.await_true("all are ready", lambda: all(map(self.is_ready, self.nodes)))

    def kill_at_once(self, nodes):
        self.pause(*nodes)
        for node in nodes:
            self.kill(node)

    def terminate(self, node):
        node.process.terminate()
        code = local_ring.ended(node.process)
        assert code == 0, "%r: %s" % (code, self.log(node)[-2000:])

    @contextlib.contextmanager
    def packets_lost(self, ways):
        """For each (sender, receiver). Nobody is told."""
        way = "dev peers lladdr %s nud permanent" % NOBODYS_DEVICE
        for sender, receiver in ways:
            _ip(sender, "neighbour replace %s %s" % (receiver.peer_host, way))
        try:
            yield
        finally:
            for sender, receiver in ways:
                _ip(sender, "neighbour delete %s dev peers" % receiver.peer_host)

    @contextlib.contextmanager
    def dialing_lost(self, ways):
        """The connections that the first of each pair opens to the second; the others work."""
        rules = [
            (dialer, "to %s ipproto tcp dport %d blackhole" % (dialed.peer_host, dialed.peer))
            for dialer, dialed in ways
        ]
        for dialer, rule in rules:
            _ip(dialer, "rule add " + rule)
        try:
            yield
        finally:
            for dialer, rule in rules:
                _ip(dialer, "rule delete " + rule)


def _ip(node, words):
    subprocess.run(node.command + ["ip"] + words.split(), check=True)


class Clocks:
    """Those of nodes that have not started yet. `drifts` are thousandths, for one after another."""

    def __init__(self, stack, nodes, drifts):
        self.folder = stack.enter_context(tempfile.TemporaryDirectory(prefix="dyno-clocks-"))
        stack.enter_context(preloaded(CLOCK, self.folder))
        for node, drift in zip(nodes, itertools.cycle(drifts)):
            with open(self._path(node), "wb") as file:
                file.write(struct.pack("qqq", 0, drift, time.clock_gettime_ns(time.CLOCK_BOOTTIME)))
            node.command = node.command + ["env", "CLOCK_FILE=" + self._path(node)]

    def step(self, node, ms):
        with open(self._path(node), "r+b") as file:
            file.write(struct.pack("q", ms))

    def _path(self, node):
        return os.path.join(self.folder, str(node.port))
