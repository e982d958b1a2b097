#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A rack counts for a write only if it has what the write has built on.

Clients read at dc_one here, and so see what the rack of their node has.
"""

# Known limits:
# - The rack counts without the key if its node restarts first, or if a thread already lacks about
#   100,000 keys of the writer. For WAIT it also counts while the writer is down, and just after a
#   link returns. Only repair then delivers the key.
# - KEYS, SCAN and DBSIZE do not wait for such a key.

import contextlib
import time
import unittest

import local_ring
from held_link import HeldLink
from local_ring import Ring
from tally import same

OPTIONS = ["--ring-write-consistency=dc_quorum", "--ring-timeout=4s"]


def held_ring():
    return Ring(options=OPTIONS, route=lambda _, node: HeldLink(node.peer))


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


class LackingTest(unittest.TestCase):
    def test_a_pop_after_a_failover_takes_the_one_before_it_along(self):
        with held_ring() as ring:
            origin, aware, behind = ring.nodes
            keys = ["k%d" % i for i in range(12)]
            ring.await_leader(origin, keys[0])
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
                ring.await_true("it has them", lambda: reader.must("LLEN", keys[-1]) == 1)
                for key in keys:
                    self.assertEqual(reader.must("LRANGE", key, 0, -1), [b"c"])

    def test_a_key_that_both_other_racks_lack_is_fetched_when_its_writer_returns(self):
        """They asked each other, and then counted for writes of it."""
        with Ring(options=OPTIONS[:1], route=lambda _, node: HeldLink(node.peer)) as ring:
            origin, *others = ring.nodes
            key = "key"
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
                ring.await_leader(origin, key)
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


if __name__ == "__main__":
    local_ring.main()
