#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A ring behind HAProxy, with the configuration of the compose file and the manual."""

import os
import shutil
import subprocess
import threading
import unittest

import local_ring
import resp_client
from local_ring import DiskRing
from server_process import free_port
from tally import PATIENCE, ROOT, Skip, heavy, until


class Counting(threading.Thread):
    """Has no timeout to speak of. When its connection ends, it sends the request again."""

    def __init__(self, port, key):
        super().__init__()
        self.port, self.key = port, key
        self.replies = []
        self.is_over = False
        self.start()

    def run(self):
        while not self.is_over:
            try:
                with resp_client.Client(self.port, timeout=2 * PATIENCE) as client:
                    while not self.is_over:
                        self.replies.append(client.call("INCR", self.key))
            except (OSError, resp_client.Closed):
                continue

    def end(self):
        self.is_over = True
        self.join()


class BalancerTest(unittest.TestCase):
    def setUp(self):
        self.ring = None
        self.clients = []

    def begin(self):
        program = shutil.which("haproxy", path=os.environ["PATH"] + ":/usr/sbin")
        if not program:
            raise Skip("haproxy is not installed")
        self.ring = ring = self.enterContext(DiskRing(base=["--storage-mode=durable"]))
        port = free_port()
        with open(ROOT + "/packaging/container/haproxy.cfg", encoding="ascii") as file:
            text = file.read().replace("bind :6379", "bind 127.0.0.1:%d" % port)
        for number, node in enumerate(ring.nodes, 1):
            there = "127.0.0.1:%d port %d" % (node.port, node.admin)
            text = text.replace("node%d:6379 port 9121" % number, there)
        path = os.path.join(ring.directory, "haproxy.cfg")
        with open(path, "w", encoding="ascii") as file:
            file.write(text.replace("maxconn 10000", "maxconn 100"))
        until(lambda: all(map(ring.is_ready, ring.nodes)), "all nodes are ready")
        balancer = self.enterContext(subprocess.Popen([program, "-q", "-db", "-f", path]))
        self.addCleanup(balancer.kill)
        self.clients = [Counting(port, "count%d" % number) for number in range(4)]
        for client in self.clients:
            self.addCleanup(client.end)
        self.go_on()

    def go_on(self):
        for client in self.clients:
            goal = len(client.replies) + 50
            until(lambda: len(client.replies) > goal, "the client goes on")

    @heavy
    def test_a_rolling_restart_fails_no_request(self):
        self.begin()
        ring = self.ring
        for node in ring.nodes * 2:
            node.process.terminate()
            node.process.wait()
            self.go_on()
            ring.start(node)
            until(lambda: ring.is_ready(node), "it is ready")
            self.go_on()
        for client in self.clients:
            client.end()
            self.assertEqual([each for each in client.replies if not isinstance(each, int)], [])
            self.assertEqual(client.replies[-1], len(client.replies), "each was applied once")

    @heavy
    def test_clients_leave_a_node_that_hangs(self):
        self.begin()
        self.ring.pause(self.ring.nodes[0])
        self.go_on()
        for client in self.clients:
            client.end()
            self.assertEqual(client.replies, sorted(set(client.replies)))


if __name__ == "__main__":
    local_ring.main()
