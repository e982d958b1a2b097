# SPDX-License-Identifier: Apache-2.0
"""A ring of real processes on 127.0.0.1, for the tests of rings.

Every node has free ports of its own and writes a log, which is shown when a test fails.  A node's
list of seeds may have other addresses for its peers (see HeldLink): nodes of a ring compare
everything but addresses.  `place` is called with a node and its number, and may give the node
addresses and a network of its own (see network.py).
"""

import argparse
import concurrent.futures
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import unittest
import urllib.request

import resp_client
from durable_node import is_orderly_end
from server_process import free_port, pure_cache
from tally import PATIENCE, Stopwatch, Tally, forget_thread_errors, raise_thread_error
from waits import Waits

SERVER = []
TOKENS = 1 << 32
SECRET = "what the nodes of a test share"
WITH_SECRET = ["--peer-secret=" + SECRET]
FEW_HINTS = ["--ring-hint-limit=1mb", "--ring-hint-disk-limit=512kb"]
# Any node then runs a command on its own copy, which is how tests look at single replicas.
EACH_ALONE = ["--ring-read-consistency=dc_one", "--ring-write-consistency=dc_one"]
EACH_ALONE += ["--ring-scope=node"]


class Node:
    def __init__(self, dc, rack, token):
        self.dc, self.rack, self.token = dc, rack, token
        self.later_tokens = []
        self.port, self.peer = free_port(), free_port()
        self.admin = free_port()
        self.host = self.peer_host = "127.0.0.1"
        self.listen_host = None  # For peers, if that is not the host that they dial.
        self.command = []  # What runs the server where it is to be.
        self.process = None

    def tokens(self):
        return [self.token] + self.later_tokens

    def seed(self, port):
        """Its entries in a list of seeds, one for each token."""
        place = "%s:%d:%s:%s" % (self.peer_host, port, self.rack, self.dc)
        return ",".join("%s:%d" % (place, token) for token in self.tokens())


class Ring:
    """Nodes of `racks` racks in each of `dcs` data centers.

    `nodes` is their number in each rack, or a function of the numbers of data center and rack.
    `route`, given a node that dials and the one dialed, may start a HeldLink between them, or not.
    `options` override `base`.
    """

    patience = PATIENCE

    def __init__(
        self,
        racks=3,
        nodes=1,
        dcs=1,
        options=(),
        route=lambda *_: None,
        place=lambda *_: None,
        base=EACH_ALONE,
    ):
        self.base = list(base)
        self.options = list(options)
        self.directory = tempfile.mkdtemp(prefix="dyno-ring-")
        count = nodes if callable(nodes) else lambda *_: nodes
        self.nodes = [
            Node("dc%d" % dc, "rack%d" % rack, TOKENS // count(dc, rack) * node)
            for dc in range(dcs)
            for rack in range(racks)
            for node in range(count(dc, rack))
        ]
        for number, node in enumerate(self.nodes):
            place(node, number)
        self.links = {}
        for dialer in self.nodes:
            for node in self.nodes:
                link = route(dialer, node) if dialer is not node else None
                if link:
                    self.links[dialer, node] = link

    def __enter__(self):
        try:
            for node in self.nodes:
                self.start(node)
            self.await_normal(self.nodes)
        except BaseException:
            self.__exit__(*sys.exc_info())
            raise
        return self

    def __exit__(self, kind, *_):
        codes = []
        for node in self.nodes:
            if node.process and node.process.poll() is None:
                node.process.send_signal(signal.SIGCONT)
                node.process.send_signal(signal.SIGTERM)
        for node in self.nodes:
            if node.process and (code := ended(node.process)) not in (0, -signal.SIGKILL):
                if not is_orderly_end(code, self.log(node)):
                    codes.append(code)
        for link in self.links.values():
            link.close()
        if kind is not None:
            for node in self.nodes:
                print("---- %s %s %d" % (node.dc, node.rack, node.token))
                print(self.log(node)[-3000:])
        shutil.rmtree(self.directory, ignore_errors=True)
        if kind is None and codes:
            raise AssertionError("nodes ended with %r" % codes)

    def log_path(self, node):
        return os.path.join(self.directory, "%d.log" % node.port)

    def log(self, node):
        with open(self.log_path(node), encoding="utf-8", errors="replace") as file:
            return file.read()

    def start(self, node):
        words = node.command + SERVER
        words += [
            "--client-listen=%s:%d" % (node.host, node.port),
            "--peer-listen=%s:%d" % (node.listen_host or node.peer_host, node.peer),
            "--admin-listen=127.0.0.1:%d" % node.admin,
            "--ring-dc=" + node.dc,
            "--ring-rack=" + node.rack,
            "--ring-tokens=" + ",".join(map(str, node.tokens())),
            "--ring-seeds=" + ",".join(self.seeds(node)),
            "--server-threads=2",
            "--log-level=verbose",
        ]
        words += self.base + self.options
        with open(self.log_path(node), "ab") as log:
            node.process = subprocess.Popen(
                words + pure_cache(words), stdout=log, stderr=log, cwd=self.directory
            )

    def peer_port(self, observer, node):
        """The port at which one node looks for another."""
        link = self.links.get((observer, node))
        return link.port if link else node.peer

    def seeds(self, dialer):
        return [node.seed(self.peer_port(dialer, node)) for node in self.nodes]

    def kill(self, node):
        node.process.kill()
        node.process.wait()

    def pause(self, *nodes):
        for node in nodes:
            node.process.send_signal(signal.SIGSTOP)
        # On a busy machine threads go on until one of them has taken the signal.
        for node in nodes:
            while not is_stopped(node.process.pid):
                time.sleep(0.001)

    def resume(self, *nodes):
        for node in nodes:
            node.process.send_signal(signal.SIGCONT)

    def await_nodes_up(self, observer, count):
        self.await_true(
            "%d nodes are up" % count,
            lambda: self.ring_info(observer)["ring_nodes_up"] == str(count),
        )

    def client(self, node, **options):
        return resp_client.Client(node.port, host=node.host, timeout=PATIENCE, **options)

    def ring_info(self, node):
        with self.client(node) as client:
            return resp_client.info(client, "ring")

    def set_state(self, node, state):
        """As an operator does; returns when the node has the state."""
        urllib.request.urlopen("http://127.0.0.1:%d/state/%s" % (node.admin, state)).close()
        self.await_true(state, lambda: self.ring_info(node)["ring_state"] == state.upper())

    def give_up(self, observer, gone):
        """RING FORGET for each, as soon as the observer has noticed that it is away."""
        for node in gone:
            words = "RING", "FORGET", self.status_line(observer, node).split()[3], "FORCE"
            self.await_true("it may", lambda words=words: b"ERR" not in self.call(observer, *words))

    def status_line(self, observer, node):
        """What one node says of another in RING STATUS."""
        with self.client(observer) as client:
            lines = client.must("RING", "STATUS").splitlines()
        place = b":%d " % self.peer_port(observer, node)
        return next(line for line in lines if place in line)

    def waits(self):
        """For requests that any of the nodes may have a part in."""
        return Waits(*(node.process.pid for node in self.nodes))

    def await_true(self, what, judge):
        deadline = time.monotonic() + self.patience
        while True:
            try:
                if judge():
                    return
            except (OSError, resp_client.Closed):
                pass
            if time.monotonic() > deadline:
                states = []
                for node in self.nodes:
                    try:
                        with self.client(node) as client:
                            states.append(client.call("RING", "STATUS"))
                            states.append(client.call("RING", "TASKS"))
                            states.append(client.call("RING", "TASKS", "DEBUG"))
                    except (OSError, resp_client.Closed):
                        states.append("away")
                raise AssertionError("not in time: %s\n%s" % (what, "\n".join(map(str, states))))
            time.sleep(0.05)

    def await_normal(self, nodes):
        time.sleep(0.15)  # INFO may be 0.1 s old.

        def judge():
            for node in nodes:
                found = self.ring_info(node)
                if found["ring_state"] != "NORMAL" or found["ring_links_missing"] != "0":
                    return False
                if int(found["ring_nodes_normal"]) != len(
                    [each for each in self.nodes if each.process.poll() is None]
                ):
                    return False
            return not any(self.figure(node, "loading") for node in nodes)

        self.await_true("all nodes are NORMAL and see each other", judge)

    def await_settled(self):
        """Until nothing is on its way between the nodes."""
        time.sleep(0.25)  # INFO may be 0.1 s old.

        def judge():
            return all(
                self.ring_info(node)["ring_hint_writes"] == "0"
                and self.ring_info(node)["ring_hint_slots"] == "0"
                for node in self.nodes
            )

        self.await_true("all writes are acknowledged", judge)

    def holders(self, key):
        """The owners of a key, as the first node knows them."""
        first = self.nodes[0]
        with self.client(first) as client:
            text = client.must("RING", "OWNERS", key).decode()
        return [node for node in self.nodes if ":%d" % self.peer_port(first, node) in text]

    def await_leader(self, leader, key):
        """Until all nodes of its data center take it for the key's leader."""

        def knows(node):
            return b":%d leader" % self.peer_port(node, leader) in self.call(node, *words)

        words = "RING", "OWNERS", key
        near = [node for node in self.nodes if node.dc == leader.dc and node.process.poll() is None]
        self.await_true("%s leads" % leader.rack, lambda: all(map(knows, near)))

    def is_ready(self, node):
        try:
            urllib.request.urlopen("http://127.0.0.1:%d/readyz" % node.admin).close()
        except OSError:
            return False
        return True

    def figure(self, node, name):
        """A number of the node's INFO."""
        with self.client(node) as client:
            return int(resp_client.info(client)[name])

    def call(self, node, *words):
        with self.client(node) as client:
            return client.call(*words)

    def keys_of(self, node, count):
        """The first of the keys k0, k1, ... that the node owns."""
        names = ("k%d" % i for i in range(10 * count + 50))
        found = (name for name in names if node in self.holders(name))
        return [next(found) for _ in range(count)]

    def assert_equal(self, keys):
        """The replicas are equal, or soon will be: a node that was killed may have written what
        nobody heard of, which the others pull when it is back."""
        self.await_settled()
        for key in keys:
            seen = {}  # Shown when they stay different.

            def are_equal(key=key, seen=seen):
                for node in self.holders(key):
                    with self.client(node) as own:
                        seen[node.port] = (content(own, key), own.must("RING", "VERSION", key))
                return len({repr(each) for each in seen.values()}) == 1

            self.await_true(["equal replicas of", key, seen], are_equal)


class DiskRing(Ring):
    """Each node has a directory of its own, which outlives its processes."""

    def path(self, node):
        return "%s/data%d" % (self.directory, node.port)

    def start(self, node):
        shared = self.options
        self.options = shared + ["--storage-path=" + self.path(node)]
        super().start(node)
        self.options = shared

    def empty(self, node):
        self.kill(node)
        shutil.rmtree(self.path(node))


def ended(process):
    """The exit code of a process that was told to end; of one that has to be killed, None."""
    try:
        return process.wait(PATIENCE)
    except subprocess.TimeoutExpired:
        process.kill()
        process.wait()
        return None


def is_stopped(pid):
    """All threads of the process are."""
    states = set()
    for task in os.listdir("/proc/%d/task" % pid):
        try:
            with open("/proc/%d/task/%s/stat" % (pid, task), encoding="ascii") as file:
                states.add(file.read().rsplit(")", 1)[1].split()[0])
        except OSError:  # The thread has just ended.
            return False
    return not states & {"R", "S", "D"}


def content(client, key):
    kind = client.must("TYPE", key)
    if kind == b"string":
        return client.must("GET", key)
    if kind == b"list":
        return client.must("LRANGE", key, 0, -1)
    if kind == b"set":
        return sorted(client.must("SMEMBERS", key))
    if kind == b"hash":
        flat = client.must("HGETALL", key)
        return sorted(zip(flat[::2], flat[1::2]))
    if kind == b"zset":
        return client.must("ZRANGE", key, 0, -1, "WITHSCORES")
    if kind == b"stream":
        groups = client.must("XINFO", "GROUPS", key)
        pending = [client.must("XPENDING", key, group[1]) for group in groups]
        return client.must("XRANGE", key, "-", "+"), groups, pending
    return None


class Result(unittest.TextTestResult):
    """Fails a test in which a thread has ended with an exception."""

    passed = 0

    def startTest(self, test):
        forget_thread_errors()
        self.stopwatch = Stopwatch()
        super().startTest(test)

    def stopTest(self, test):
        self.stopwatch.tell_if_slow(test.id().partition(".")[2])
        super().stopTest(test)

    def addSuccess(self, test):
        try:
            raise_thread_error()
        except Exception:  # pylint: disable=broad-except
            return self.addError(test, sys.exc_info())
        self.passed += 1
        return super().addSuccess(test)


class Runner(unittest.TextTestRunner):
    resultclass = Result

    def run(self, test):
        """Ends with the line that scripts/count_tests reads."""
        result = super().run(test)
        failed = len(result.failures) + len(result.errors)
        print("%d passed, %d failed, %d skipped" % (result.passed, failed, len(result.skipped)))
        return result


def run_apart(count, at_once):
    """Runs each test of the calling script in a process of its own, several at once."""
    suites = unittest.defaultTestLoader.loadTestsFromModule(sys.modules["__main__"])
    names = [test.id().partition(".")[2] for suite in suites for test in suite]

    def run(name):
        words = [sys.executable] + sys.argv + [name]
        return subprocess.run(words, capture_output=True, text=True, check=False)

    with concurrent.futures.ThreadPoolExecutor(at_once) as pool:
        for name, done in zip(names, pool.map(run, names)):
            if done.returncode != 0:
                count.fail(name, done.stdout + done.stderr)
            elif done.stdout.endswith(" 0 skipped\n"):
                count.ok()
            else:
                count.skip(name, done.stderr)


def main(at_once=1):
    """Runs the tests of the calling script on the server that it was given. `at_once` is for tests
    that mostly wait, and applies unless some are chosen."""
    parser = argparse.ArgumentParser()
    parser.add_argument("--server", default="build/dyno-server")
    given, rest = parser.parse_known_args()
    if at_once > 1 and not rest:
        count = Tally(os.path.basename(sys.argv[0]))
        run_apart(count, at_once)
        count.finish()
    SERVER.append(os.path.abspath(given.server))
    unittest.main(module="__main__", argv=[sys.argv[0]] + rest, testRunner=Runner)
