#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A rack counts for a quorum write only if it has what the write has built on (basis.h).

Clients read at dc_one here, and so see what the rack of their node has.
"""

import contextlib
import time
import unittest

import local_ring
from held_link import HeldLink
from local_ring import Ring
from resp_client import blocked_clients, info
from tally import same

OPTIONS = ["--ring-write-consistency=dc_quorum", "--ring-timeout=4s"]


def held_ring():
    return Ring(options=OPTIONS, route=lambda _, node: HeldLink(node.peer))


def keys_of_origin(ring, node, count):
    """Keys whose quorum writes the node runs."""
    found = []
    with ring.client(node) as client:
        for key in ("k%d" % i for i in range(100 * count)):
            lines = client.must("RING", "OWNERS", key).splitlines()
            if any(b":%d" % node.peer in line and b"origin" in line for line in lines):
                found.append(key)
            if len(found) == count:
                return found
    raise AssertionError("the node is the origin of too few keys")


def clients_of_two_threads(ring, node, stack):
    """A new client goes to the thread that has the fewest."""
    first = stack.enter_context(ring.client(node))
    ring.await_true("the others have left", lambda: first.must("CLIENT", "LIST").count(b"\n") == 1)
    return first, stack.enter_context(ring.client(node))


def values_at(ring, nodes, key):
    with contextlib.ExitStack() as stack:
        return [stack.enter_context(ring.client(node)).must("GET", key) for node in nodes]


@contextlib.contextmanager
def late_extension(ring, client, key):
    """The first node removes a deadline. The others hear of it after the block, without the key."""
    writer = ring.nodes[0]
    others = [node for node in ring.nodes if node.rack != writer.rack]
    client.must("CLIENT", "CONSISTENCY", "WRITE", "DC_ONE")
    client.must("SET", key, "v", "PX", 2000)
    client.must("WAIT", len(others), 0)
    for node in others:
        ring.links[writer, node].hold()
    same(client.must("PERSIST", key), 1)
    ring.await_true("it has expired", lambda: not any(values_at(ring, others, key)))
    yield
    for node in others:
        ring.links[writer, node].release()


class BasisTest(unittest.TestCase):
    def cross(self, prepare, first, second, read):
        """Each of two writes has its own name in it, and its stream reaches only one rack. Returns
        what the racks have when the origin has acknowledged both, and died."""
        with held_ring() as ring, contextlib.ExitStack() as stack:
            origin, *others = ring.nodes
            (key,) = keys_of_origin(ring, origin, 1)
            one, two = clients_of_two_threads(ring, origin, stack)
            one.must("EVAL", prepare, 1, key)
            ring.await_settled()
            ring.links[origin, others[0]].trap = b"first"
            ring.links[origin, others[1]].trap = b"second"
            for node in others:
                ring.links[node, origin].delay_seconds = 0.05  # For what it fetches unasked.
            one.must("EVAL", first, 1, key)
            two.must("EVAL", second, 1, key)
            ring.kill(origin)
            readers = [stack.enter_context(ring.client(node)) for node in others]
            return [reader.must("EVAL_RO", read, 1, key) for reader in readers]

    def test_a_field_is_not_left_under_a_deadline_that_another_thread_has_removed(self):
        found = self.cross(
            "redis.call('HSET', KEYS[1], 'old', 1) redis.call('EXPIRE', KEYS[1], 100)",
            "redis.call('HSET', KEYS[1], 'first', 1) redis.call('PERSIST', KEYS[1])",
            "redis.call('HSET', KEYS[1], 'second', 1)",
            "return {redis.call('HLEN', KEYS[1]), redis.call('TTL', KEYS[1])}",
        )
        self.assertIn([3, -1], found)

    def test_a_change_of_a_long_string_that_overtakes_another_is_kept(self):
        found = self.cross(
            "redis.call('SET', KEYS[1], string.rep('.', 5000))",
            "redis.call('APPEND', KEYS[1], 'first')",
            "redis.call('APPEND', KEYS[1], 'second')",
            "return redis.call('GETRANGE', KEYS[1], 5000, -1)",
        )
        self.assertIn(b"firstsecond", found)

    def test_a_pop_after_a_failover_takes_the_one_before_it_along(self):
        with held_ring() as ring:
            origin, aware, behind = ring.nodes
            keys = keys_of_origin(ring, origin, 12)
            with ring.client(origin) as client:
                for key in keys:
                    client.must("RPUSH", key, "a", "b", "c")
                ring.await_settled()
                ring.links[origin, behind].hold()
                for key in keys:
                    self.assertEqual(client.must("LPOP", key), b"a")
            ring.kill(origin)
            ring.await_nodes_up(aware, 2)
            with ring.client(aware) as client, ring.client(behind) as reader:
                for key in keys:
                    self.assertEqual(client.must("LPOP", key), b"b")
                    self.assertEqual(reader.must("LRANGE", key, 0, -1), [b"c"])

    def test_a_key_that_both_other_racks_lack_is_fetched_when_its_writer_returns(self):
        """They asked each other, and then counted for writes of it."""
        with Ring(options=OPTIONS[:1], route=lambda _, node: HeldLink(node.peer)) as ring:
            origin, *others = ring.nodes
            (key,) = keys_of_origin(ring, origin, 1)
            time.sleep(3)  # The repairs after the start would bring the key.
            with ring.client(origin) as client:
                back = [ring.links[node, origin] for node in others]
                with late_extension(ring, client, key):
                    for link in back:
                        link.hold()
                    for node in others:
                        ring.await_nodes_up(node, 2)
                time.sleep(0.5)
                for link in back:
                    link.release()
                client.must("CLIENT", "CONSISTENCY", "WRITE", "DC_QUORUM")
                time.sleep(3)  # Until it has its leases, it compares before it writes.
                ring.await_true("it writes", lambda: client.call("EXPIRE", key, 1000) == 1)
            ring.kill(origin)
            self.assertIn(b"v", values_at(ring, others, key))

    def test_wait_counts_no_rack_that_has_yet_to_fetch_the_key(self):
        with held_ring() as ring:
            writer, *others = ring.nodes
            time.sleep(3)  # The repairs after the start would bring the change in time.
            with ring.client(writer) as client:
                with late_extension(ring, client, "key"):
                    for node in others:
                        ring.links[node, writer].delay_seconds = 0.1
                self.assertEqual(client.must("WAIT", 2, 0), 2)
            ring.kill(writer)
            self.assertEqual(values_at(ring, others, "key"), [b"v", b"v"])

    def test_nor_if_the_write_was_forwarded(self):
        shape = {"nodes": lambda _, rack: 2 if rack == 0 else 1}
        with Ring(route=lambda _, node: HeldLink(node.peer), **shape) as ring:
            writer, forwarder, *others = ring.nodes
            key = "{%s}needle" % ring.keys_of(writer, 1)[0]
            time.sleep(3)  # The repairs after the start would bring the key.
            with ring.client(forwarder) as client:
                with late_extension(ring, client, key):
                    for node in others:
                        ring.links[node, writer].trap = b"needle"
                racks = client.must("WAIT", 2, 3000)
            self.assertLessEqual(racks, values_at(ring, others, key).count(b"v"))
            ring.kill(writer)

    def test_a_waiting_move_is_a_write_of_its_own(self):
        """As part of the push, it would change its destination unseen by other threads."""
        with Ring(options=OPTIONS) as ring:
            origin = ring.nodes[0]
            queue, taken = keys_of_origin(ring, origin, 2)
            with ring.client(origin) as client, ring.client(origin) as worker:
                worker.send("BLMOVE", queue, taken, "LEFT", "LEFT", 0)
                ring.await_true("it waits", lambda: blocked_clients(client) == 1)
                before = int(info(client)["total_commands_processed"])
                client.must("RPUSH", queue, "job")
                self.assertEqual(worker.read_reply(), b"job")
                # The push, the move and INFO.
                self.assertGreaterEqual(int(info(client)["total_commands_processed"]) - before, 3)


if __name__ == "__main__":
    local_ring.main()
