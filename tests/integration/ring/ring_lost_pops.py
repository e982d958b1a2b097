#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""What a blocking command takes reaches its client or returns to its key, although the links
between the client's node and the leader fail."""

import time
import unittest

import local_ring
from resp_client import info
from ring_leaders import led_ring
from tally import heavy, until

LARGE = b"x" * 50_000  # More than the log keeps of other replies.
STREAM = "XREADGROUP", "GROUP", "g", "c", "BLOCK", 0, "STREAMS", "stream", ">"


class LostPops(unittest.TestCase):
    def setUp(self):
        self.ring, self.leader, self.second, self.third = self.enterContext(led_ring())
        self.producer = self.enterContext(self.ring.client(self.leader))

    def set_default_timeout(self):
        self.producer.must("CONFIG", "SET", "ring.timeout", "2s")

    def start_workers(self, commands):
        workers = [self.enterContext(self.ring.client(self.third)) for _ in commands]
        for worker, command in zip(workers, commands):
            worker.send(*command)
        figure = self.leader, "ring_blocked_here_for_others"
        until(lambda: self.ring.figure(*figure) == len(commands), "they wait")
        return workers

    def leave(self, workers):
        for worker in workers:
            worker.close()
        self.ring.call(self.third, "PING")  # Gives the node a turn to notice.

    def test_workers_at_a_node_that_is_cut_off_get_their_jobs(self):
        self.set_default_timeout()
        workers = self.start_workers(5 * [("BLPOP", "jobs", 0)])
        for worker in workers:
            worker.send("BLPOP", "jobs", 0)
        self.ring.hold([self.third], [self.leader, self.second])
        self.producer.must("RPUSH", "jobs", *range(10))
        time.sleep(3.2)
        self.ring.release()
        replies = sorted((worker.read_reply() for worker in 2 * workers), key=repr)
        self.assertEqual(replies, [[b"jobs", b"%d" % job] for job in range(10)])
        self.assertEqual(self.producer.must("LLEN", "jobs"), 0)

    def test_replies_that_a_broken_link_has_lost_are_given_once(self):
        self.producer.must("XGROUP", "CREATE", "stream", "g", "$", "MKSTREAM")
        cases = [
            (("BRPOP", "list", 0), [b"list", LARGE]),
            (("BLMOVE", "from", "to", "LEFT", "LEFT", 0), b"a"),
            (("BZPOPMIN", "zset", 0), [b"zset", b"a", b"1"]),
            (STREAM, [[b"stream", [[b"1-1", [b"f", b"v"]]]]]),
            (("BLPOP", "later", 0), [b"later", b"a"]),
        ]
        workers = self.start_workers([command for command, _ in cases])
        link = self.ring.links[self.third, self.leader]
        link.hold(forth=False)
        self.producer.must("RPUSH", "list", "b", LARGE)
        self.producer.must("RPUSH", "from", "a", "b")
        self.producer.must("ZADD", "zset", 1, "a", 2, "b")
        self.producer.must("XADD", "stream", "1-1", "f", "v")
        link.sever()
        link.release()
        self.producer.must("RPUSH", "later", "a", "b")
        for worker, (command, expected) in zip(workers, cases):
            self.assertEqual(worker.read_reply(), expected, command)
        for key in "list", "from", "later":
            self.assertEqual(self.producer.must("LRANGE", key, 0, -1), [b"b"])
        self.assertEqual(self.producer.must("ZRANGE", "zset", 0, -1), [b"b"])

    def test_what_is_taken_for_a_worker_that_has_gone_returns(self):
        lists = {
            "left": ("BLPOP", "left", 0),
            "right": ("BRPOP", "right", 0),
            "lefts": ("BLMPOP", 0, 1, "lefts", "LEFT", "COUNT", 2),
            "rights": ("BLMPOP", 0, 1, "rights", "RIGHT", "COUNT", 2),
        }
        zsets = {"max": ("BZPOPMAX", "max", 0), "mins": ("BZMPOP", 0, 1, "mins", "MIN", "COUNT", 2)}
        workers = self.start_workers([*lists.values(), *zsets.values()])
        self.ring.links[self.third, self.leader].hold()
        self.leave(workers)
        self.producer.pipeline([("RPUSH", key, "a", "b", "c") for key in lists])
        self.producer.pipeline([("ZADD", key, 1, "a", 2.5, "b", "inf", "c") for key in zsets])
        self.ring.release()
        reads = [("LRANGE", key, 0, -1) for key in lists]
        reads += [("ZRANGE", key, 0, -1, "WITHSCORES") for key in zsets]
        expected = 4 * [[b"a", b"b", b"c"]] + 2 * [[b"a", b"1", b"b", b"2.5", b"c", b"inf"]]
        until(lambda: self.producer.pipeline(reads) == expected, "all is back", 10)

    def test_a_move_that_arrives_long_after_its_worker_has_gone_takes_nothing(self):
        worker = self.enterContext(self.ring.client(self.third))
        self.ring.links[self.third, self.leader].hold(back=False)
        worker.send("BLMOVE", "from", "to", "LEFT", "LEFT", 0)
        with self.ring.client(self.third) as client:
            until(lambda: info(client, "clients")["blocked_clients"] == "1", "it is on its way")
            self.leave([worker])
            time.sleep(0.4)
            self.producer.must("RPUSH", "from", "job")
            self.ring.release()
            until(lambda: info(client, "clients")["blocked_clients"] == "0", "it has ended")
        self.assertEqual(self.producer.must("LRANGE", "from", 0, -1), [b"job"])

    @heavy
    def test_a_job_returns_if_its_worker_has_had_an_error(self):
        self.set_default_timeout()
        (worker,) = self.start_workers([("BLPOP", "jobs", 2)])
        self.ring.hold([self.third], [self.leader, self.second])
        self.producer.must("RPUSH", "jobs", "job")
        self.assertRegex(worker.read_reply(), b"^UNKNOWN")
        self.ring.release()
        until(lambda: self.producer.must("LRANGE", "jobs", 0, -1) == [b"job"], "it is back", 10)

    def test_large_jobs_reach_their_workers_although_the_leader_dies(self):
        self.set_default_timeout()
        jobs = [LARGE, 2 * LARGE, b"y" * (17 << 20)]  # The last is more than a message holds.
        workers = self.start_workers(2 * [("BLPOP", "jobs", 0)] + [("BLPOP", "huge", 0)])
        self.ring.hold([self.third], [self.leader, self.second])
        self.producer.must("RPUSH", "jobs", *jobs[:2])
        self.producer.must("RPUSH", "huge", jobs[2])
        self.ring.kill(self.leader)
        self.ring.links[self.third, self.leader].sever()
        self.ring.release()
        replies = [worker.read_reply() for worker in workers]
        self.assertEqual([each for each in replies if not isinstance(each, list)], [])
        self.assertTrue(sorted(job for _, job in replies) == jobs)
        self.assertEqual(workers[0].must("EXISTS", "jobs", "huge"), 0)

    @heavy
    def test_the_next_leader_tells_a_node_that_was_cut_off(self):
        self.set_default_timeout()
        (worker,) = self.start_workers([("BLPOP", "jobs", 0)])
        self.ring.hold([self.third], [self.leader, self.second])
        self.producer.must("RPUSH", "jobs", "first", "second")
        self.ring.kill(self.leader)
        self.ring.links[self.third, self.leader].sever()
        time.sleep(3.2)
        self.ring.release()
        self.assertEqual(worker.read_reply(), [b"jobs", b"first"])
        self.assertEqual(worker.must("LRANGE", "jobs", 0, -1), [b"second"])

    @heavy
    def test_a_worker_at_a_leader_that_is_deposed_gets_what_it_has_taken(self):
        self.set_default_timeout()
        self.producer.must("RPUSH", "jobs", "first", "second")
        for follower in self.second, self.third:
            self.ring.links[self.leader, follower].hold(forth=False)
            self.ring.links[follower, self.leader].hold()
        self.producer.send("BLPOP", "jobs", 0)
        self.ring.await_leader_among([self.second, self.third])
        time.sleep(3.2)
        self.ring.release()
        self.assertEqual(self.producer.read_reply(), [b"jobs", b"first"])
        self.ring.await_normal(self.ring.nodes)
        self.assertEqual(self.producer.must("LRANGE", "jobs", 0, -1), [b"second"])


if __name__ == "__main__":
    local_ring.main(at_once=2)
