#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""What a node depends on hangs or runs out: its disk, the reader of its log, the name service,
threads, files and processors."""

import contextlib
import os
import pathlib
import tempfile
import threading
import unittest

import local_ring
import resp_client
from local_ring import DiskRing, Ring
from server_process import Started
from slow_disk import preloaded
from tally import PATIENCE

# Each of these libraries misbehaves while the file exists that the variable SWITCH names.
HEAD = """
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <netdb.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#define REAL(name) ((__typeof__(&name))dlsym(RTLD_NEXT, #name))
static int is_on(void) { return getenv("SWITCH") && access(getenv("SWITCH"), F_OK) == 0; }
"""
HANGING_DISK = """
int fdatasync(int file) { while (is_on()) usleep(10000); return 0; }
"""
HANGING_NAME = """
int getaddrinfo(const char* host, const char* port, const struct addrinfo* hints,
                struct addrinfo** found) {
  if (!host || !strstr(host, ".test") || (hints && (hints->ai_flags & AI_NUMERICHOST)))
    return REAL(getaddrinfo)(host, port, hints, found);
  while (!strcmp(host, "rack2.test") && is_on()) usleep(10000);
  return REAL(getaddrinfo)("127.0.0.1", port, hints, found);
}
"""
NO_THREADS = """
int pthread_create(pthread_t* thread, const pthread_attr_t* how, void* (*run)(void*), void* with) {
  return is_on() ? EAGAIN : REAL(pthread_create)(thread, how, run, with);
}
"""


@contextlib.contextmanager
def faulty(source):
    """Gives the switch, and the words that make a command heed it."""
    with tempfile.TemporaryDirectory() as folder, preloaded(HEAD + source, folder):
        switch = pathlib.Path(folder, "switch")
        yield switch, ["env", "SWITCH=%s" % switch]


@contextlib.contextmanager
def single(command=(), options=()):
    """Gives a node whose log is not read on, and a client."""
    listen = ["--client-listen=127.0.0.1:0", "--admin-listen="]
    with Started([*command, *local_ring.SERVER, *listen, *options]) as server:
        with resp_client.Client(server.port, timeout=PATIENCE) as client:
            client.must("PING")
            yield server, client


class EnvironmentTest(unittest.TestCase):
    def test_other_racks_take_over_from_a_disk_that_hangs(self):
        options = ["--storage-mode=durable", "--ring-write-consistency=dc_quorum"]
        with faulty(HANGING_DISK) as (switch, heeding):
            ring = DiskRing(options=options)
            slow = ring.nodes[0]
            slow.command = heeding
            with ring, ring.client(ring.nodes[1]) as client:
                writes = [("SET", "k%d" % i, i) for i in range(60)]

                def is_fenced():
                    client.pipeline(writes[:10])
                    return b"FENCED" in ring.status_line(ring.nodes[1], slow)

                switch.touch()
                ring.await_true("it is fenced", is_fenced)
                ring.await_true("all succeed", lambda: set(client.pipeline(writes)) == {b"OK"})
                with ring.client(slow) as own:
                    own.must("SET", "through it", 1)
                self.assertEqual(ring.figure(slow, "storage_is_stalled"), 1)
                self.assertIn("wait for the disk", ring.log(slow))
                switch.unlink()
                ring.await_normal(ring.nodes)
                self.assertEqual(ring.figure(slow, "storage_is_stalled"), 0)
                ring.assert_equal(["k0", "k59"])

    def test_a_single_node_waits_for_a_disk_that_hangs(self):
        with faulty(HANGING_DISK) as (switch, heeding), tempfile.TemporaryDirectory() as path:
            options = ["--storage-mode=durable", "--storage-fsync=always", "--storage-path=" + path]
            with single(heeding, options) as (_, client):
                switch.touch()
                # Longer than DiskWatch::kHungUs.
                threading.Timer(11, switch.unlink).start()
                client.must("SET", "k", 1)
                self.assertEqual(resp_client.info(client)["storage_is_stalled"], "1")

    def test_a_name_that_hangs_holds_up_no_other(self):
        with faulty(HANGING_NAME) as (switch, heeding):

            def place(node, _):
                node.peer_host, node.listen_host = node.rack + ".test", "127.0.0.1"

            ring = Ring(place=place)
            first, second, third = ring.nodes
            first.command = heeding
            # The name still hangs when the first node is to end.
            with ring:
                switch.touch()
                for node, left in ((third, 2), (second, 1)):
                    ring.kill(node)
                    ring.await_nodes_up(first, left)
                ring.start(second)
                ring.await_nodes_up(first, 2)

    def test_nobody_waits_for_the_reader_of_the_log(self):
        noisy = "for i = 1, 3000 do redis.log(redis.LOG_WARNING, i .. ('x'):rep(500)) end"
        with single() as (server, client):
            client.must("EVAL", noisy, 0)
            lines = 0
            while "were dropped" not in (line := server.process.stdout.readline()):
                lines += "xxx" in line
            self.assertIn('count="%d"' % (3000 - lines), line)
            # Started requires that SIGTERM ends it with 0, although the pipe is full.
            client.must("EVAL", noisy, 0)

    def test_a_long_command_needs_no_new_thread(self):
        with faulty(NO_THREADS) as (switch, heeding), single(heeding) as (_, client):
            switch.touch()
            self.assertEqual(client.call("EVAL", "for i = 1, 1e7 do end return 1", 0), 1)

    def test_clients_leave_files_to_the_threads(self):
        limited = ["prlimit", "--nofile=400:400"]
        if os.geteuid() == 0:  # Root could raise the limit again.
            limited += ["setpriv", "--bounding-set=-sys_resource"]
        with single(limited, ["--server-threads=48"]) as (server, client):
            clients = int(resp_client.info(client, "clients")["maxclients"])
            self.assertLess(clients + len(os.listdir("/proc/%d/fd" % server.process.pid)), 400)

    def test_threads_follow_the_affinity(self):
        core = str(min(os.sched_getaffinity(0)))
        with single(["taskset", "-c", core]) as (server, _):
            self.assertIn('threads="1"', server.said)


if __name__ == "__main__":
    local_ring.main()
