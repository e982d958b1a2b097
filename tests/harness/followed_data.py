# SPDX-License-Identifier: Apache-2.0
"""For the tests of backups and Redis replicas: accounts whose sum tells whether a copy is of one
instant, and the programs that list and restore backups.
"""

import os
import random
import subprocess
import threading

import local_ring
import resp_client
from moved_data import Dyno, RingNode, await_true
from resp_client import Error
from tally import ALLOWANCE, PATIENCE

RING = ["--ring-scope=ring", "--ring-timeout=%d" % (2000 * ALLOWANCE)]
ACCOUNTS = ["account:%d" % number for number in range(200)]
TOTAL = 100 * len(ACCOUNTS)
# Its second key is not declared, so it may have to be undone and begin again.
MOVE = "redis.call('DECRBY', KEYS[1], 3); return redis.call('INCRBY', 'account:' .. ARGV[1], 3)"


def open_accounts(server, ballast=3000):
    with server.client() as client:
        client.pipeline([["SET", name, 100] for name in ACCOUNTS] + [["SET", "token:0", "t"]])
        client.pipeline([["SET", "ballast:%d" % n, "x" * 200] for n in range(ballast)])


def require_one_instant(server):
    commands = [["MULTI"], ["MGET", *ACCOUNTS], ["EXISTS", *("token:%d" % n for n in range(8))]]
    replies = []

    def has_loaded():
        with server.client() as client:
            replies[:] = client.pipeline(commands + [["EXEC"]])
        return not any(isinstance(each, Error) and b"LOADING" in each for each in replies)

    await_true("the copy is loaded", has_loaded)
    balances, tokens = replies[-1]
    assert None not in balances and sum(map(int, balances)) == TOTAL, balances
    assert tokens == 1, "the renamed key is there %d times" % tokens


class Transfers:
    """A client at each of the ports moves amounts and renames a key, also while nodes die."""

    def __init__(self, *ports, scripts=False):
        self.ends, self.done, self.scripts = threading.Event(), 0, scripts
        self.threads = [threading.Thread(target=self._run, args=[port]) for port in ports]

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        self.await_more()
        return self

    def __exit__(self, *_):
        self.ends.set()
        for thread in self.threads:
            thread.join()

    def await_more(self, count=20):
        wanted = self.done + count
        await_true("the transfers go on", lambda: self.done >= wanted)

    def _run(self, port):
        draw = random.Random()
        while not self.ends.wait(0.05):
            try:
                with resp_client.Client(port, timeout=PATIENCE) as client:
                    while not self.ends.wait(0.001):
                        self._transfer(client, draw)
            except (OSError, resp_client.Closed):
                pass

    def _transfer(self, client, draw):
        (giver, taker), amount = draw.sample(ACCOUNTS, 2), draw.randrange(1, 50)
        commands = [["MULTI"], ["DECRBY", giver, amount], ["INCRBY", taker, amount], ["EXEC"],
                    ["RENAME", *("token:%d" % n for n in draw.sample(range(8), 2))]]
        if self.scripts:
            commands.append(["EVAL", MOVE, 1, ACCOUNTS[draw.randrange(4)], draw.randrange(4)])
        self.done += not isinstance(client.pipeline(commands)[3], Error)


def run_program(*words):
    return subprocess.run(local_ring.SERVER + [str(word) for word in words], capture_output=True,
                          text=True, timeout=2 * PATIENCE, check=False)


def restore(folder, time, server, *flags):
    return run_program("--restore", folder, "--time", time, "-p", server.port, *flags)


def must_restore(folder, time, server, *flags):
    done = restore(folder, time, server, *flags)
    assert done.returncode == 0, done.stderr


def restorable(server):
    return int(server.info().get("backup_restorable_time", 0))


def await_backup(server):
    """Returns a second that has all writes so far, and can be restored."""
    second = int(server.must("TIME")[0])
    await_true(server.info, lambda: restorable(server) >= second)
    return restorable(server)


def recorders(ring):
    roles = [node.process.poll() is None and RingNode(node).info()["backup_role"]
             for node in ring.nodes]
    return [number for number, role in enumerate(roles) if role == "recorder"]


def add_ballast(server, keys=3000):
    """A smaller backup gets no incremental one."""
    with server.client() as client:
        client.pipeline([["SET", "ballast:%d" % n, os.urandom(500)] for n in range(keys)])


class OnSmallDisk(Dyno):
    """It has a file system of its own in `mounted`."""

    UNSHARE = ["unshare", "--mount", "--user", "--map-root-user"]
    MOUNT = ["sh", "-c", 'mount -t tmpfs -o size=4m none "$0" && exec "$@"']

    def __init__(self, mounted, *flags, folder=None):
        super().__init__(*flags, folder=folder)
        self.mounted = mounted

    @classmethod
    def is_possible(cls, folder):
        words = cls.UNSHARE + cls.MOUNT + [folder, "true"]
        return subprocess.run(words, capture_output=True, check=False).returncode == 0

    def words(self):
        return self.UNSHARE + self.MOUNT + [self.mounted] + super().words()
