#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Rings of real processes on 127.0.0.1: replication, failover, quorums, forwarding, refilling.

At the end of each test, all replicas must be equal, by content and by version.
"""

import json
import os
import random
import re
import signal
import socket
import threading
import time
import unittest
import urllib.error
import urllib.request

import local_ring
import resp_client
from local_ring import Ring
from tally import ALLOWANCE, PATIENCE, until


class RingTest(unittest.TestCase):
    def test_three_racks_replicate(self):
        with Ring() as ring:
            a, b, c = (ring.client(node) for node in ring.nodes)
            with a, b, c:
                a.must("SET", "s", "one")
                a.must("RPUSH", "l", "1", "2", "3")
                a.must("HSET", "h", "f", "v", "g", "w")
                b.must("SADD", "set", "x", "y", "z")
                b.must("ZADD", "z", "1", "one", "2", "two")
                for each in (a, b, c):
                    for _ in range(10):
                        each.must("INCR", "counter")
                a.must("SET", "gone", "x")
                a.must("DEL", "gone")
                a.must("SET", "short", "x", "PX", 100)
                ring.assert_equal(["s", "l", "h", "set", "z", "counter", "gone"])
                for each in (a, b, c):
                    self.assertEqual(each.must("GET", "s"), b"one")
                    self.assertEqual(each.must("LRANGE", "l", 0, -1), [b"1", b"2", b"3"])
                    self.assertEqual(each.must("GET", "counter"), b"30")
                    self.assertEqual(each.must("EXISTS", "gone"), 0)
                time.sleep(0.2)
                for each in (a, b, c):
                    self.assertIsNone(each.must("GET", "short"))
                b.must("FLUSHALL")
                ring.await_settled()
                for each in (a, b, c):
                    self.assertEqual(each.must("DBSIZE"), 0)
                self.assertIn(b"SWAPDB", a.call("SWAPDB", 0, 1))
                a.send("CLIENT", "REPLY", "SKIP")
                a.send("SWAPDB", 0, 1)
                self.assertEqual(a.must("ECHO", "next"), b"next")
                status = a.must("RING", "STATUS").decode()
                self.assertEqual(status.count("NORMAL"), 3)
                self.assertIn("rack2", a.must("RING", "DESCRIBE").decode())

    def test_killed_node_is_filled(self):
        with Ring() as ring:
            stopping = threading.Event()
            written = []
            errors = []

            def write():
                with ring.client(ring.nodes[0]) as client:
                    i = 0
                    while not stopping.is_set():
                        batch = []
                        for _ in range(50):
                            batch.append(("SET", "k%d" % (i % 3000), "v%d" % i))
                            batch.append(("INCR", "count%d" % (i % 10)))
                            i += 1
                        for reply in client.pipeline(batch):
                            if isinstance(reply, resp_client.Error):
                                errors.append(reply)
                        time.sleep(0.002)
                    written.append(i)

            writer = threading.Thread(target=write)
            writer.start()
            time.sleep(0.5)
            ring.kill(ring.nodes[2])
            ring.await_true(
                "the death is noticed",
                lambda: ring.ring_info(ring.nodes[0])["ring_nodes_up"] == "2",
            )
            time.sleep(0.3)
            ring.start(ring.nodes[2])
            ring.await_normal(ring.nodes)
            time.sleep(0.3)
            stopping.set()
            writer.join()
            self.assertEqual(errors, [])
            keys = ["k%d" % i for i in range(0, 3000, 37)] + ["count%d" % i for i in range(10)]
            ring.assert_equal(keys)
            sizes = []
            for node in ring.nodes:
                with ring.client(node) as client:
                    sizes.append(client.must("DBSIZE"))
                    total = sum(int(client.must("GET", "count%d" % i)) for i in range(10))
                    self.assertEqual(total, written[0])
            self.assertEqual(len(set(sizes)), 1, sizes)

    def test_several_tokens(self):
        """The nodes of a rack take turns, at other tokens in each rack, and none begins at 0."""

        def place(node, number):
            step = local_ring.TOKENS // (6 if node.rack == "rack0" else 10)
            tokens = range(step // 2 + number % 2 * step, local_ring.TOKENS, 2 * step)
            node.token, *node.later_tokens = tokens

        with Ring(racks=2, nodes=2, place=place) as ring:
            keys = ["k%d" % i for i in range(100)]
            ranges = set()
            for key in keys:
                said = ring.call(ring.nodes[3], "RING", "OWNERS", key)
                token = int(re.match(rb"token (\d+)", said)[1])
                owners = []
                for rack in (ring.nodes[:2], ring.nodes[2:]):
                    starts = {start: node for node in rack for start in node.tokens()}
                    start = max((each for each in starts if each <= token), default=max(starts))
                    owners.append(starts[start])
                    ranges.add((starts[start], start))
                self.assertEqual(ring.holders(key), owners, key)
            self.assertEqual(len(ranges), 16)
            for writer in ring.nodes:
                value = b"%d" % writer.port
                with ring.client(writer) as client:
                    client.pipeline([("SET", key, value) for key in keys])
                    self.assertEqual(client.must("WAIT", 1, 0), 1)
                for reader in ring.nodes:
                    self.assertEqual(ring.call(reader, "MGET", *keys), [value] * len(keys))
                    self.assertEqual(ring.call(reader, "DBSIZE"), len(keys))
            ring.assert_equal(keys)

    def test_rack_of_two_nodes(self):
        # A value of many megabytes takes nodes that are sanitized, or kept from running, seconds.
        with Ring(racks=2, nodes=2, options=["--ring-timeout", "%ds" % (10 * ALLOWANCE)]) as ring:
            with ring.client(ring.nodes[0]) as client, ring.client(ring.nodes[1]) as other:
                self.check_pipelines(client)
                self.check_several_keys(client)
                self.check_large_values(client)
                self.check_whole_rack(client, other)
                self.check_transactions(client, other)
                self.check_blocking(client, other)
                self.check_last_requests(ring.nodes[0])
                ring.assert_equal(["p%d" % i for i in range(50)])

    def check_pipelines(self, client):
        batch = []
        for i in range(300):
            batch += [("SET", "p%d" % i, i), ("INCR", "p%d" % i), ("GET", "p%d" % i), ("PING",)]
        replies = client.pipeline(batch)
        for i in range(300):
            number = b"%d" % (i + 1)
            self.assertEqual(replies[4 * i : 4 * i + 4], [b"OK", i + 1, number, b"PONG"])
        client.must("CLIENT", "CONSISTENCY", "READ", "DC_QUORUM")
        batch = [words for i in range(100) for words in (("GET", "p%d" % i), ("SET", "p%d" % i, 0))]
        self.assertEqual(client.pipeline(batch)[::2], [b"%d" % (i + 1) for i in range(100)])
        client.pipeline([("SET", "p%d" % i, i + 1) for i in range(100)])
        client.must("CLIENT", "CONSISTENCY", "READ", "DEFAULT")
        client.must("SELECT", 3)
        client.must("SET", "p1", "other")
        self.assertEqual(client.must("GET", "p1"), b"other")
        client.must("DEL", "p1")
        client.must("SELECT", 0)
        self.assertEqual(client.must("GET", "p1"), b"2")

    def check_several_keys(self, client):
        keys = ["m%d" % i for i in range(40)]
        pairs = [word for i, key in enumerate(keys) for word in (key, "v%d" % i)]
        self.assertEqual(client.must("MSET", *pairs), b"OK")
        self.assertEqual(
            client.must("MGET", *keys, "missing"), [b"v%d" % i for i in range(40)] + [None]
        )
        self.assertEqual(client.must("EXISTS", *keys), 40)
        self.assertEqual(client.must("DEL", *keys[:30]), 30)
        self.assertEqual(client.must("UNLINK", *keys), 10)
        for i in range(4):
            self.assertEqual(client.must("PFMERGE", "d%d" % i, "a", "b", "c", "e"), b"OK")
        self.assertEqual(client.must("SADD", "{t}a", "1"), 1)
        self.assertEqual(client.must("SUNIONSTORE", "{t}d", "{t}a", "{t}b"), 1)

    def check_large_values(self, client):
        value = random.Random(1).randbytes(20 << 20)  # Messages have at most 16 MiB.
        for i in range(3):
            name = "large%d" % i
            client.must("SET", name, value)
            # At once as a rule; another replica answers, earlier state too, when one is too slow.
            until(lambda name=name: client.must("STRLEN", name) == len(value), name + " is there")
        until(lambda: client.must("GET", "large1") == value, "large1 is what was written")

    def check_whole_rack(self, client, other):
        client.must("FLUSHALL")
        for i in range(200):
            client.must("SET", "w%d" % i, i)
        for each in (client, other):
            self.assertEqual(each.must("DBSIZE"), 200)
            self.assertEqual(len(each.must("KEYS", "w*")), 200)
            found, cursor = [], b"0"
            while True:
                cursor, keys = each.must("SCAN", cursor, "COUNT", 20)
                found += keys
                if cursor == b"0":
                    break
            self.assertEqual(sorted(found), sorted(b"w%d" % i for i in range(200)))
            self.assertTrue(each.must("RANDOMKEY").startswith(b"w"))

    def check_transactions(self, client, other):
        for i in range(8):  # Some of these keys belong to either node.
            key = "tx%d" % i
            client.must("MULTI")
            client.must("INCR", key)
            client.must("INCR", key)
            self.assertEqual(client.must("EXEC"), [1, 2])
            client.must("WATCH", key)
            client.must("MULTI")
            client.must("INCR", key)
            self.assertEqual(client.must("EXEC"), [3])
            client.must("WATCH", key)
            other.must("SET", key, "9")
            client.must("MULTI")
            client.must("INCR", key)
            self.assertIsNone(client.must("EXEC"))
            self.assertEqual(client.must("GET", key), b"9")
            selecting = [("MULTI",), ("SELECT", 1), ("SET", key, "one"), ("EXEC",), ("GET", key)]
            self.assertEqual(client.pipeline(selecting)[3:], [[b"OK", b"OK"], b"one"])
            self.assertEqual(client.pipeline([("SELECT", 0), ("GET", key)]), [b"OK", b"9"])
            beyond = ("SELECT", 1 << 31)
            replies = client.pipeline([beyond, ("MULTI",), ("GET", key), beyond, ("EXEC",)])
            self.assertEqual(replies[-1], [b"9", replies[0]])
        ends = []
        for i in range(8):
            client.pipeline([("MULTI",), ("GET", "tx%d" % i), ("CONFIG", "SET", "timeout", 0)])
            ends.append(client.call("EXEC"))
        self.assertIn([b"9", b"OK"], ends)
        self.assertTrue(any(end[:9] == b"EXECABORT" for end in ends), ends)
        client.must("MULTI")
        for i in range(8):
            client.must("INCR", "tx%d" % i)
        self.assertEqual(client.call("EXEC"), [10] * 8)
        self.assertEqual(client.must("PING"), b"PONG")

    def check_blocking(self, client, other):
        for i in range(6):
            client.send("BLPOP", "b%d" % i, 60)
            time.sleep(0.05)
            other.must("RPUSH", "b%d" % i, "x")
            self.assertEqual(client.read_reply(), [b"b%d" % i, b"x"])
            self.assertIsNone(client.must("BLPOP", "b%d" % i, "0.1"))
        # Who waits for ever, or nearly so, waits for longer than a request may.
        timeout = client.must("CONFIG", "GET", "ring-timeout")[1]
        client.must("CONFIG", "SET", "ring-timeout", "100")
        for i in range(4):
            client.send("BLPOP", "b%d" % i, "10000000000")
            time.sleep(0.3)
            other.must("RPUSH", "b%d" % i, "x")
            self.assertEqual(client.read_reply(), [b"b%d" % i, b"x"])
        client.must("CONFIG", "SET", "ring-timeout", timeout)

    def check_last_requests(self, node):
        """Who says that it sends no more gets its replies, wherever they come from."""
        for i in range(20):
            with socket.create_connection(("127.0.0.1", node.port), timeout=20) as link:
                requests = [("SET", "last%d" % i, i), ("PING",), ("GET", "last%d" % i)]
                link.sendall(b"".join(map(resp_client.encode, requests)))
                link.shutdown(socket.SHUT_WR)
                said = b""
                while part := link.recv(1000):
                    said += part
            self.assertEqual(said, b"+OK\r\n+PONG\r\n$%d\r\n%d\r\n" % (len(str(i)), i))

    def test_owner_away(self):
        with Ring(racks=2, nodes=2) as ring:
            with ring.client(ring.nodes[0]) as client:
                for i in range(100):
                    client.must("SET", "k%d" % i, i)
                ring.await_settled()
                ring.kill(ring.nodes[1])
                ring.await_true(
                    "the death is noticed",
                    lambda: ring.ring_info(ring.nodes[0])["ring_nodes_up"] == "3",
                )
                for i in range(100):
                    self.assertEqual(client.must("GET", "k%d" % i), b"%d" % i)
                    client.must("SET", "k%d" % i, i + 1)
                ring.start(ring.nodes[1])
                ring.await_normal(ring.nodes)
                ring.assert_equal(["k%d" % i for i in range(0, 100, 9)])

    def test_quorums(self):
        with Ring() as ring:
            a, b = ring.client(ring.nodes[0]), ring.client(ring.nodes[1])
            with a, b:
                for level in ("dc_quorum", "dc_safe_quorum", "dc_each_safe_quorum"):
                    for node in ring.nodes:
                        with ring.client(node) as client:
                            client.must("CONFIG", "SET", "write_consistency", level)
                            client.must("CONFIG", "SET", "read_consistency", level)
                    batch = []
                    for i in range(100):
                        batch += [("SET", "q%d" % i, level), ("GET", "q%d" % i)]
                    replies = a.pipeline(batch)
                    self.assertEqual(replies, [b"OK", level.encode()] * 100)
                    self.check_mixed_replies(a)
                    for i in range(20):
                        a.must("SET", "now", i)
                        self.assertEqual(b.must("GET", "now"), b"%d" % i)
                        self.assertEqual(b.must("INCR", "n" + level), 2 * i + 1)
                        self.assertEqual(a.must("INCR", "n" + level), 2 * i + 2)
                ring.kill(ring.nodes[1])
                ring.await_true(
                    "the death is noticed",
                    lambda: ring.ring_info(ring.nodes[0])["ring_nodes_up"] == "2",
                )
                a.must("SET", "two of three", "1")
                self.assertEqual(a.must("GET", "two of three"), b"1")
                ring.kill(ring.nodes[2])
                ring.await_true(
                    "the death is noticed",
                    lambda: ring.ring_info(ring.nodes[0])["ring_nodes_up"] == "1",
                )
                refused = a.call("SET", "one of three", "1")
                self.assertIsInstance(refused, resp_client.Error)
                self.assertIsInstance(a.call("GET", "q1"), resp_client.Error)
                a.must("CLIENT", "CONSISTENCY", "READ", "DC_ONE")
                self.assertIsNone(a.must("GET", "one of three"))
                self.assertEqual(a.must("GET", "two of three"), b"1")
                a.must("RESET")  # Takes the level back, too.
                self.assertIsInstance(a.call("GET", "two of three"), resp_client.Error)

    def check_mixed_replies(self, client):
        """Replies of all shapes, which may have travelled together, find their requests."""
        setup, batch, expected = [], [], []
        for i in range(60):
            setup += [("DEL", "s%d" % i, "l%d" % i)]
            batch += [("SET", "s%d" % i, "a\r\nb%d" % i), ("RPUSH", "l%d" % i, "x", "", i)]
            expected += [b"OK", 3]
        client.pipeline(setup)
        self.assertEqual(client.pipeline(batch), expected)
        batch, expected = [], []
        for i in range(60):
            batch += [("GET", "s%d" % i), ("LRANGE", "l%d" % i, 0, -1), ("GET", "none%d" % i)]
            expected += [b"a\r\nb%d" % i, [b"x", b"", b"%d" % i], None]
        self.assertEqual(client.pipeline(batch), expected)
        replies = client.pipeline([("INCR", "%s%d" % ("sl"[i % 2], i)) for i in range(60)])
        for i, reply in enumerate(replies):
            self.assertIsInstance(reply, resp_client.Error)
            self.assertIn("WRONGTYPE" if i % 2 else "not an integer", str(reply))

    def test_two_data_centers(self):
        with Ring(racks=2, dcs=2, options=["--ring-failover=all"]) as ring:
            clients = [ring.client(node) for node in ring.nodes]
            near, far = clients[0], clients[2]
            for client in clients:
                client.must("CLIENT", "CONSISTENCY", "WRITE", "DC_EACH_SAFE_QUORUM")
                client.must("CLIENT", "CONSISTENCY", "READ", "DC_EACH_SAFE_QUORUM")
            for i in range(20):
                near.must("SET", "k", i)
                self.assertEqual(far.must("GET", "k"), b"%d" % i)
                self.assertEqual(far.must("INCR", "k"), i + 1)
            for client in clients:
                client.must("CLIENT", "CONSISTENCY", "WRITE", "DC_ONE")
                client.must("CLIENT", "CONSISTENCY", "READ", "DC_ONE")
                client.must("INCRBY", "sum", 5)
            ring.assert_equal(["k", "sum"])
            self.assertEqual(near.must("GET", "sum"), b"20")
            self.assertIsInstance(
                near.call("CLIENT", "CONSISTENCY", "READ", "DC_MANY"), resp_client.Error
            )
            for client in clients:
                client.close()

    def test_clean_end_loses_nothing(self):
        with Ring(racks=2) as ring:
            with ring.client(ring.nodes[0]) as client:
                client.pipeline([("SET", "k%d" % i, i) for i in range(20000)])
                ring.nodes[0].process.send_signal(signal.SIGTERM)
            self.assertEqual(ring.nodes[0].process.wait(PATIENCE), 0)
            with ring.client(ring.nodes[1]) as client:
                self.assertEqual(client.must("DBSIZE"), 20000)
                client.must("SET", "late", "x")
            # Nobody is there who could get this one.
            ring.nodes[1].process.send_signal(signal.SIGTERM)
            self.assertEqual(ring.nodes[1].process.wait(PATIENCE), 0)
            self.assertIn("has not acknowledged all writes", ring.log(ring.nodes[1]))

    def test_a_hangup_does_not_end_a_node(self):
        with Ring(racks=2) as ring, ring.client(ring.nodes[0]) as client:
            ring.nodes[0].process.send_signal(signal.SIGHUP)
            self.assertEqual(client.must("PING"), b"PONG")

    def test_a_node_that_ends_is_healthy_but_not_ready(self):
        with Ring(racks=2) as ring:
            node = ring.nodes[0]
            address = "http://127.0.0.1:%d/" % node.admin
            ring.pause(ring.nodes[1])
            with ring.client(node) as client:
                client.must("SET", "unacknowledged", 1)
            node.process.send_signal(signal.SIGTERM)
            while b"LEAVING" not in urllib.request.urlopen(address + "state/get_state").read():
                time.sleep(0.01)
            urllib.request.urlopen(address + "healthz").close()
            for path in ("state/normal", "readyz"):
                with self.assertRaisesRegex(urllib.error.HTTPError, "503"):
                    urllib.request.urlopen(address + path)
            self.assertEqual(node.process.wait(PATIENCE), 0)
            ring.resume(ring.nodes[1])

    def test_lost_writes_are_counted_and_logged(self):
        def write(ring, node):
            with ring.client(node) as client:
                end = time.monotonic() + 1.5
                while time.monotonic() < end:
                    client.pipeline([("SET", "contested", n) for n in range(50)])

        with Ring(racks=2, options=["--ring-log-conflicts=yes"]) as ring:
            writers = [threading.Thread(target=write, args=(ring, node)) for node in ring.nodes]
            for writer in writers:
                writer.start()
            for writer in writers:
                writer.join()
            ring.assert_equal(["contested"])
            lost = 0
            for node in ring.nodes:
                with ring.client(node) as client:
                    info = client.must("INFO", "ring").decode()
                lost += int(re.search(r"ring_conflicts_string:(\d+)", info).group(1))
            self.assertGreater(lost, 0)
            lines = [
                line
                for node in ring.nodes
                for line in ring.log(node).splitlines()
                if "a write lost to a concurrent one" in line
            ]
            self.assertGreater(len(lines), 0)
            self.assertLessEqual(len(lines), lost)
            self.assertIn("contested", lines[0])
            self.assertIn("string", lines[0])

    def test_long_commands_and_writes(self):
        """A loop that changes hands keeps what its thread had written."""
        with Ring(racks=2, options=["--server-threads=1"]) as ring:
            with ring.client(ring.nodes[0]) as client, ring.client(ring.nodes[0]) as other:
                client.pipeline([("SET", "long%d" % i, i) for i in range(60000)])
                for i in range(10):
                    batch = [("SET", "w%d" % (100 * i + j), i) for j in range(50)]
                    client.send_raw(b"".join(map(resp_client.encode, batch)))
                    client.send("KEYS", "*")
                    for j in range(50, 100):
                        other.must("SET", "w%d" % (100 * i + j), i)
                    client.read_all(51)
                sizes = []
                ring.await_settled()
                for node in ring.nodes:
                    with ring.client(node) as each:
                        sizes.append(each.must("DBSIZE"))
                self.assertEqual(sizes, [61000, 61000])

    def test_replies_of_others_during_a_long_command(self):
        """They come when the loop has changed hands and their client is still with its command."""
        keys = ["k%d" % i for i in range(8)]  # Of both nodes.
        commands = [("INCR", key) for key in keys] + [("DEBUG", "SLEEP", "0.05"), ("PING",)]
        options = ["--server-threads=1", "--client-enable-debug-command=yes"]
        with Ring(racks=1, nodes=2, options=options) as ring:
            with ring.client(ring.nodes[0]) as client, ring.client(ring.nodes[0]) as other:
                for i in range(1, 11):
                    client.send_raw(b"".join(map(resp_client.encode, commands)))
                    other.must("PING")
                    replies = client.read_all(len(commands))
                    self.assertEqual(replies, [i] * len(keys) + [b"OK", b"PONG"])

    def test_a_node_is_ready_only_when_the_others_count_on_it(self):
        """A rolling restart ended the next node before that, and the third found no quorum."""
        with Ring(racks=2) as ring:
            node, other = ring.nodes
            for _ in range(3):
                ring.set_state(node, "standby")
                until(lambda: b"STANDBY" in ring.status_line(other, node), "the other knows it")
                time.sleep(0.15)
                self.ask(node, "/state/normal")
                until(lambda: b" 200 " in self.ask(node, "/readyz")[0], "it is ready")
                self.assertIn(b"NORMAL", ring.status_line(other, node))

    def ask(self, node, path, head=""):
        """Head and body of what the admin port answers."""
        with socket.create_connection(("127.0.0.1", node.admin), timeout=PATIENCE) as link:
            link.sendall(f"GET {path} HTTP/1.1\r\nHost: localhost\r\n{head}\r\n".encode())
            text = b""
            while part := link.recv(65536):
                text += part
            return text.split(b"\r\n\r\n", 1)

    def test_admin_port(self):
        with Ring(racks=1) as ring:
            node = ring.nodes[0]
            self.assertTrue(self.ask(node, "/ping")[0].startswith(b"HTTP/1.1 200"))
            until(lambda: b" 200 " in self.ask(node, "/readyz")[0], "it is ready")
            self.assertEqual(self.ask(node, "/readyz")[1], b"NORMAL\n")
            self.assertEqual(json.loads(self.ask(node, "/info")[1])["ring_state"], "NORMAL")
            described = json.loads(self.ask(node, "/cluster_describe")[1])
            self.assertEqual(described["dcs"][0]["racks"][0]["servers"][0]["port"], node.peer)
            with ring.client(node) as client:
                client.must("SET", "key", "value", "EX", "100")
            metrics = self.ask(node, "/metrics")[1]
            for line in (b"ring_nodes 1", b'keys{db="0"} 1', b"db0_expires 1"):
                self.assertIn(b"\ndyno_" + line + b"\n", metrics)
            self.assertEqual(self.ask(node, "/set_consistency/read/dc_quorum")[1], b"OK\n")
            self.assertIn(b"Read Consistency: DC_QUORUM", self.ask(node, "/get_consistency")[1])
            for path in self.ask(node, "/help")[1].decode().split():
                if "<" not in path:
                    self.assertTrue(self.ask(node, path)[0].startswith(b"HTTP/1.1 200"), path)
            for path in ("/set_consistency/read/many", "/state/", "/state/down"):
                self.assertTrue(self.ask(node, path)[0].startswith(b"HTTP/1.1 400"), path)
            for path in ("/set_consistency/read/dc_one", "/state/standby"):
                for header in ("Origin: http://evil\r\n", "User-Agent: Mozilla/5.0\r\n"):
                    cross = self.ask(node, path, header)[0]
                    self.assertTrue(cross.startswith(b"HTTP/1.1 403"), path)
            self.assertTrue(self.ask(node, "/nothing")[0].startswith(b"HTTP/1.1 404"))
            with socket.create_connection(("127.0.0.1", node.admin), timeout=PATIENCE) as link:
                link.sendall(b"x" * 20000)
                try:
                    self.assertEqual(link.recv(100), b"")
                except ConnectionResetError:
                    pass

    def test_pages_are_json_whatever_a_rack_is_called(self):
        def name(node, _):
            node.rack = os.fsdecode("é".encode() + b"\xff")

        with Ring(racks=1, place=name) as ring:
            for path in ("/info", "/ring.json", "/cluster_describe"):
                page = json.loads(self.ask(ring.nodes[0], path)[1])
                self.assertIn("é\ufffd", str(page), path)

    def test_states_that_an_operator_wishes(self):
        with Ring(racks=2, options=["--server-threads=1"]) as ring:
            node, other = ring.nodes

            def become(path, state):
                self.assertEqual(self.ask(node, "/state/" + path)[1], b"OK\n")
                ring.await_true(
                    "it is so",
                    lambda: self.ask(node, "/state/get_state")[1] == b"State: %s\n" % state,
                )
                ring.await_true(
                    "the other knows it",
                    lambda: state in ring.status_line(other, node).split(),
                )

            def here():
                info = ring.ring_info(other)
                return int(info["ring_facts_applied"])

            with ring.client(node) as client, ring.client(other) as near:
                client.must("SET", "k", "old")
                ring.await_settled()
                become("standby", b"STANDBY")
                self.assertTrue(self.ask(node, "/readyz")[0].startswith(b"HTTP/1.1 503"))
                # Its flush would be a write that it began.
                self.assertTrue(client.call("FLUSHALL").startswith(b"CLUSTERDOWN"))
                self.assertEqual(client.must("DBSIZE"), 1)
                client.must("SET", "k", "by the other")
                self.assertEqual(client.must("GET", "k"), b"by the other")
                self.assertEqual(near.must("GET", "k"), b"by the other")
                ring.pause(other)  # Nobody is left to ask.
                ring.await_nodes_up(node, 1)
                self.assertTrue(client.call("GET", "k").startswith(b"CLUSTERDOWN"))
                self.assertEqual(self.ask(node, "/state/writes_only")[1], b"OK\n")
                ring.await_true(
                    "it takes writes", lambda: client.call("SET", "k", "blind") == b"OK"
                )
                self.assertTrue(client.call("GET", "k").startswith(b"CLUSTERDOWN"))
                ring.resume(other)
                become("resuming", b"WRITES_ONLY")
                ring.await_settled()
                applied = here()
                client.must("SET", "k", "here")
                ring.await_true("the write began here", lambda: here() > applied)
                self.assertEqual(client.must("GET", "k"), b"here")
                become("normal", b"NORMAL")
                client.must("RING", "DRAIN")
                ring.await_true(
                    "the other knows it", lambda: b"LEAVING" in ring.status_line(other, node)
                )
                self.assertIn(b"LEAVING", self.ask(node, "/state/get_state")[1])
                client.must("SET", "k", "forwarded")
                become("normal", b"NORMAL")
                ring.assert_equal(["k"])

    def test_a_node_twice(self):
        """Who comes second is refused while the first one is there, and has the place then."""
        with Ring(racks=2, options=["--server-threads=1"]) as ring:
            node, other = ring.nodes
            first = local_ring.Node(node.dc, node.rack, node.token)
            first.process, first.port = node.process, node.port
            node.port, node.admin = local_ring.free_port(), local_ring.free_port()
            node.peer = local_ring.free_port()
            ring.start(node)  # As the same node, at another address, which the other is not told.
            try:
                ring.await_true(
                    "the second one knows",
                    lambda: ring.ring_info(node)["ring_state"] == "LEAVING",
                )
                with ring.client(node) as client:
                    refused = client.call("SET", "k", "lost")
                    self.assertTrue(refused.startswith((b"CLUSTERDOWN", b"TRYAGAIN")), refused)
                for each in (first, other):
                    self.assertEqual(ring.ring_info(each)["ring_nodes_normal"], "2")
                with ring.client(first) as client:
                    client.must("SET", "k", "v")
            finally:
                first.process.send_signal(signal.SIGTERM)
                self.assertEqual(first.process.wait(PATIENCE), 0)
            ring.await_normal(ring.nodes)
            with ring.client(node) as client:
                self.assertEqual(client.must("GET", "k"), b"v")

    def test_peer_port_refuses_others(self):
        with Ring(racks=2) as ring:
            node = ring.nodes[0]
            rng = random.Random(1)
            before = int(ring.ring_info(node)["ring_links_closed"])
            for payload in (
                b"*1\r\n$4\r\nPING\r\n" * 10,
                b"GET / HTTP/1.1\r\nHost: x\r\n\r\n",
                b"\xff" * 64,
                rng.randbytes(4096),
                b"\x00" * 40,
            ):
                with socket.create_connection(("127.0.0.1", node.peer), timeout=PATIENCE) as link:
                    link.sendall(payload)
                    try:
                        while link.recv(4096):
                            pass
                    except OSError:
                        pass
            ring.await_true(
                "five links are counted",
                lambda: int(ring.ring_info(node)["ring_links_closed"]) >= before + 5,
            )
            with ring.client(node) as client:
                client.must("SET", "still", "here")
            ring.assert_equal(["still"])


if __name__ == "__main__":
    local_ring.main()
