#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""What a node depends on hangs or runs out: its disk, the reader of its log, the name service,
threads, memory, files and processors."""

import contextlib
import os
import pathlib
import re
import socket
import subprocess
import tempfile
import threading
import time
import unittest

import durable_node
import local_ring
import resp_client
from local_ring import DiskRing, Ring
from ring_spill import ColdRing
from server_process import Started, free_port
from slow_disk import preloaded
from tally import PATIENCE, until

LISTEN = ["--client-listen=127.0.0.1:0", "--admin-listen=", "--storage-mode=off"]
NOISY = "for i = 1, 3000 do redis.log(redis.LOG_WARNING, i .. ('x'):rep(500)) end"
# Each of these libraries misbehaves while the file exists that the variable SWITCH names.
HEAD = """
#define _GNU_SOURCE
#include <dirent.h>
#include <dlfcn.h>
#include <errno.h>
#include <netdb.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/syscall.h>
#include <unistd.h>
#define REAL(name) ((__typeof__(&name))dlsym(RTLD_NEXT, #name))
static int is_on(void) { return getenv("SWITCH") && access(getenv("SWITCH"), F_OK) == 0; }
static int is_on_once(void) { return is_on() && unlink(getenv("SWITCH")) == 0; }
/* Not by _exit(), where the thread sanitizer looks for threads that were not joined. */
static void crash(void) { syscall(SYS_exit_group, 9); }
"""
HANGING_DISK = """
int fdatasync(int file) { while (is_on()) usleep(10000); return 0; }
"""
# The name of rack2 hangs, and that of rack0 is not found.
BAD_NAMES = """
int getaddrinfo(const char* host, const char* port, const struct addrinfo* hints,
                struct addrinfo** found) {
  if (!host || !strstr(host, ".test") || (hints && (hints->ai_flags & AI_NUMERICHOST)))
    return REAL(getaddrinfo)(host, port, hints, found);
  while (!strcmp(host, "rack2.test") && is_on()) usleep(10000);
  if (!strcmp(host, "rack0.test") && is_on()) return EAI_AGAIN;
  return REAL(getaddrinfo)("127.0.0.1", port, hints, found);
}
"""
HANGING_READS = """
ssize_t pread(int file, void* to, size_t size, off_t at) {
  while (is_on()) usleep(10000);
  return REAL(pread)(file, to, size, at);
}
ssize_t pread64(int file, void* to, size_t size, off_t at) { return pread(file, to, size, at); }
"""
FAILING_READS = """
ssize_t pread(int file, void* to, size_t size, off_t at) {
  return is_on() ? (errno = EIO, -1) : REAL(pread)(file, to, size, at);
}
ssize_t pread64(int file, void* to, size_t size, off_t at) { return pread(file, to, size, at); }
"""
ONE_FAILING_READ = """
ssize_t pread(int file, void* to, size_t size, off_t at) {
  static int count;
  char thread[16];
  pthread_getname_np(pthread_self(), thread, sizeof thread);
  const int fails = !strcmp(thread, "warm_up") && ++count == 5 && is_on_once();
  return fails ? (errno = EIO, -1) : REAL(pread)(file, to, size, at);
}
ssize_t pread64(int file, void* to, size_t size, off_t at) { return pread(file, to, size, at); }
"""
ONE_FAILING_SYNC = """
int fdatasync(int file) { return is_on_once() ? (errno = EIO, -1) : REAL(fdatasync)(file); }
"""
FAILING_FOLDERS = """
struct dirent* readdir(DIR* folder) {
  struct dirent* next = REAL(readdir)(folder);
  const int error = errno;
  errno = !next && is_on() ? EIO : error;
  return next;
}
"""
# Only those of the network threads, which are not edge-triggered.
NO_WATCHES = """
int epoll_ctl(int set, int what, int file, struct epoll_event* how) {
  const int fails = what == EPOLL_CTL_ADD && how->events == EPOLLIN && is_on();
  return fails ? (errno = ENOSPC, -1) : REAL(epoll_ctl)(set, what, file, how);
}
"""
# The folder of data that was set aside cannot be made again.
NO_NEW_FOLDER = """
int mkdir(const char* path, unsigned mode) {
  const int fails = is_on() && !strcmp(strrchr(path, '/'), "/db") && access(path, F_OK) != 0;
  return fails ? (errno = ENOSPC, -1) : REAL(mkdir)(path, mode);
}
"""
TEN_THREADS = """
int pthread_create(pthread_t* thread, const pthread_attr_t* how, void* (*run)(void*), void* with) {
  static int count;
  return is_on() && ++count > 10 ? EAGAIN : REAL(pthread_create)(thread, how, run, with);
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
    with Started([*command, *local_ring.SERVER, *LISTEN, *options]) as server:
        with resp_client.Client(server.port, timeout=PATIENCE) as client:
            client.must("PING")
            yield server, client


@contextlib.contextmanager
def paged_list(command=()):
    """As single(), with a list of which most is on disk."""
    with tempfile.TemporaryDirectory() as path:
        options = ["--storage-mode=spill", "--storage-path=" + path, "--memory-maxmemory=24mb"]
        with single(command, options) as (server, client):
            for _ in range(200):
                client.must("RPUSH", "list", *[os.urandom(2000) for _ in range(200)])
            yield server, client


@contextlib.contextmanager
def durable(source, fsync):
    """Gives the switch of faulty(), and a node that can be restarted."""
    with faulty(source) as (switch, heeding):
        durable_node.SERVER[:] = [*heeding, *local_ring.SERVER]
        with durable_node.Node(fsync) as node:
            yield switch, node


def is_stalled(client):
    return resp_client.info(client)["storage_is_stalled"] == "1"


def by_name(node, _):
    node.peer_host, node.listen_host = node.rack + ".test", "127.0.0.1"


def first_runs(command):
    """For Ring's `place`."""

    def place(node, _):
        node.command = command if node.rack == "rack0" else []

    return place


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
                self.assertTrue(is_stalled(client))

    def test_a_shutdown_syncs_and_survives_one_failure(self):
        for fsync in "everysec", "no":
            with self.subTest(fsync), durable(ONE_FAILING_SYNC, fsync) as (switch, node):
                with node.client() as client:
                    client.must("SET", "k", 1)
                    time.sleep(0.1)  # The first write is synced at once, the next a while later.
                    client.must("SET", "k", 2)
                switch.touch()
                node.shut_down()
                self.assertIn("the disk takes writes again", node.log())
                node.start()
                with node.client() as client:
                    self.assertEqual(client.must("GET", "k"), b"2")

    def test_one_failed_read_does_not_end_a_node_that_starts(self):
        values = {"{one}%d" % i: os.urandom(2000) for i in range(1000)}
        with durable(ONE_FAILING_READ, "no") as (switch, node):
            with node.client() as client:
                client.pipeline([("SET", *each) for each in values.items()] + [("BGREWRITEAOF",)])
            node.await_compacted()
            switch.touch()
            node.crash()
            with node.client() as client:
                self.assertTrue(client.must("MGET", *values) == list(values.values()))
            node.await_true("it says so", lambda: "all data is read" in node.log())
            self.assertRegex(node.log(), '(?s)is tried again.* keys="1000"')

    def test_a_page_that_hangs_stalls_the_disk(self):
        with faulty(HANGING_READS) as (switch, heeding), paged_list(heeding) as (server, client):
            switch.touch()
            with resp_client.Client(server.port) as reader:
                reader.send("LINDEX", "list", 10000)
                try:
                    until(lambda: is_stalled(client), "a stall")
                finally:
                    switch.unlink()

    def test_a_script_that_holds_up_a_page_stalls_no_disk(self):
        wait = """local function now() return tonumber(redis.call('TIME')[1]) end
                  local began = now() while now() < began + 5 do end"""
        with paged_list() as (server, client), resp_client.Client(server.port) as reader:
            reader.send("LPOS", "list", "absent")
            until(lambda: resp_client.info(client)["storage_pages_read"] != "0", "a read")
            client.must("EVAL", wait, 1, "{list}other")
            self.assertFalse(is_stalled(client))

    def test_a_name_that_hangs_holds_up_no_other(self):
        with faulty(BAD_NAMES) as (switch, heeding):
            ring = Ring(place=by_name)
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

    def test_a_node_that_finds_nobody_says_why(self):
        with faulty(BAD_NAMES) as (switch, heeding), Ring(place=by_name) as ring:
            for node in ring.nodes:
                ring.kill(node)
            lone = ring.nodes[1]
            lone.command = heeding
            self.assertNotIn("no other replica", ring.log(lone))
            switch.touch()
            ring.start(lone)
            ring.await_true("it warns", lambda: "no other replica" in ring.log(lone))
            self.assertRegex(ring.log(lone), "warning.*no link.*rack0.test")

    def test_nobody_waits_for_the_reader_of_the_log(self):
        with single() as (server, client):
            client.must("EVAL", NOISY, 0)
            lines = 0
            while "were dropped" not in (line := server.process.stdout.readline()):
                lines += "xxx" in line
            self.assertIn('count="%d"' % (3000 - lines), line)
            # Started requires that SIGTERM ends it with 0, although the pipe is full.
            client.must("EVAL", NOISY, 0)

    def test_nobody_waits_for_a_terminal(self):
        """Unlike a pipe, it says that it is ready while it has room for only part of a line."""
        screen, terminal = os.openpty()
        words = [*local_ring.SERVER, *LISTEN]
        with open(screen, "rb", 0) as shown, open(terminal, "wb", 0) as out:
            with subprocess.Popen(words, stdout=out, stderr=out) as server:
                try:
                    while not (port := re.search(rb"127.0.0.1:(\d+)", shown.readline())):
                        pass
                    client = resp_client.Client(int(port[1]))
                    client.must("EVAL", NOISY, 0)
                    server.terminate()
                    self.assertEqual(server.wait(PATIENCE), 0)
                finally:
                    server.kill()

    def test_a_long_command_needs_no_new_thread(self):
        with faulty(NO_THREADS) as (switch, heeding), single(heeding) as (_, client):
            switch.touch()
            self.assertEqual(client.call("EVAL", "for i = 1, 1e7 do end return 1", 0), 1)

    def test_a_durable_node_needs_no_new_thread(self):
        with faulty(NO_THREADS) as (switch, heeding), tempfile.TemporaryDirectory() as path:
            options = ["--storage-mode=durable", "--storage-path=" + path]
            with single(heeding, options) as (_, client):
                client.must("SET", "k", 1)
                switch.touch()
                self.assertEqual(client.call("WAITAOF", 1, 0, 0), [1, 0])
                self.assertIn(b"refuses a thread", client.call("BGSAVE"))
                self.assertEqual(resp_client.info(client)["rdb_last_bgsave_status"], "err")
                switch.unlink()
                client.must("BGSAVE")

    def test_a_flush_of_values_on_disk_needs_few_threads(self):
        with faulty(TEN_THREADS) as (switch, heeding), tempfile.TemporaryDirectory() as path:
            options = ["--storage-mode=spill", "--storage-path=" + path]
            with single(heeding, options) as (_, client):
                switch.touch()
                for _ in range(2):
                    client.must("CONFIG", "SET", "maxmemory", 0)
                    client.must("FLUSHALL")
                    client.must("SET", "k", "v" * 1000)
                    client.must("CONFIG", "SET", "maxmemory", 1)
                    until(lambda: resp_client.info(client)["storage_cold_keys"] == "1", "it leaves")

    def test_a_socket_that_cannot_be_watched_is_closed(self):
        with faulty(NO_WATCHES) as (switch, heeding), Ring(2, place=first_runs(heeding)) as ring:
            node, other = ring.nodes
            ring.kill(other)
            with ring.client(node) as client:
                client.must("PING")
                switch.touch()
                ring.start(other)
                with self.assertRaises((OSError, resp_client.Closed)), ring.client(node) as late:
                    late.call("PING")
                until(lambda: resp_client.info(client)["connected_clients"] == "1", "it is closed")
                time.sleep(0.5)  # The nodes dial each other.
                switch.unlink()
            ring.await_normal(ring.nodes)

    def test_a_folder_that_cannot_be_listed_is_not_damaged(self):
        with faulty(FAILING_FOLDERS) as (switch, heeding), tempfile.TemporaryDirectory() as path:
            options = ["--storage-mode=durable", "--storage-path=" + path]
            with single(options=options) as (_, client):
                client.must("SET", "k", 1)
            switch.touch()
            words = [*heeding, *local_ring.SERVER, *LISTEN, *options]
            done = subprocess.run(words, capture_output=True, timeout=PATIENCE, check=False)
            self.assertEqual(done.returncode, 1)
            self.assertIn(b"cannot be listed", done.stderr)

    def test_a_donor_whose_disk_fails_for_a_moment_keeps_the_last_copy(self):
        count = 100
        with faulty(FAILING_READS) as (switch, heeding):
            with ColdRing("spill", racks=2, place=first_runs(heeding)) as ring:
                donor, empty = ring.nodes
                ring.write_cold(donor, [os.urandom(100_000) for _ in range(count)])
                ring.kill(empty)
                switch.touch()
                ring.start(empty)
                until(lambda: ring.figure(donor, "storage_values_not_read") > 0, "reads fail")
                time.sleep(2)
                switch.unlink()
                ring.await_normal(ring.nodes)
                with ring.client(empty) as client:
                    self.assertEqual(client.must("DBSIZE"), count)

    def test_a_node_that_ends_while_it_sets_its_data_aside_is_no_new_one(self):
        with faulty(NO_NEW_FOLDER) as (switch, heeding):
            with ColdRing("durable", racks=2, place=first_runs(heeding)) as ring:
                node = ring.nodes[0]
                ring.kill(node)
                os.remove(ring.path(node) + "/db/CURRENT")
                switch.touch()
                ring.start(node)
                self.assertEqual(node.process.wait(PATIENCE), 1)
                switch.unlink()
                ring.start(node)
                ring.await_normal(ring.nodes)
                self.assertIn("this node has lost writes", ring.log(node))

    def test_a_start_without_threads_says_so(self):
        with faulty(NO_THREADS) as (switch, heeding):
            switch.touch()
            words = [*heeding, *local_ring.SERVER, *LISTEN]
            done = subprocess.run(words, capture_output=True, timeout=PATIENCE, check=False)
            self.assertEqual(done.returncode, 1)
            self.assertIn(b"refuses a thread", done.stderr)

    def test_the_end_for_lack_of_memory_says_so(self):
        limited = ["prlimit", "--as=%d" % (3 << 30), "--core=0"]
        server = Started([*limited, *local_ring.SERVER, *LISTEN])
        with self.assertRaises((OSError, resp_client.Closed)):
            for i in range(8):
                server.call("SETRANGE", i, 500 << 20, "x")
        self.assertIn("out of memory", server.process.communicate(timeout=PATIENCE)[0])

    def test_a_limit_of_addresses_leaves_room_for_large_values(self):
        with single(["prlimit", "--as=%d" % (4400 << 20), "--core=0"]) as (_, client):
            for i in range(40):
                client.must("SETRANGE", i, 10 << 20, "x")

    def test_both_versions_of_ip_share_a_port(self):
        try:
            socket.create_server(("::1", 0), family=socket.AF_INET6).close()
        except OSError:
            self.skipTest("no IPv6")
        port = free_port()
        with single(options=["--client-listen=[::]:%d 127.0.0.1:%d" % (port, port)]):
            with resp_client.Client(port, host="::1") as client:
                client.must("PING")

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
