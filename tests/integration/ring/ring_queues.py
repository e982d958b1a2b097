#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Workers that wait for several queues of a ring at dc_quorum, as those of Sidekiq and Celery do.

The queues have different origins. Each job must go to one worker, and replies are those of Redis.
"""

import concurrent.futures
import contextlib
import select
import socket
import struct
import time
import unittest

import local_ring
from held_link import HeldLink
from local_ring import Ring
from resp_client import Closed, Error, blocked_clients, encode
from tally import ALLOWANCE, heavy, until

QUORUM = ["--ring-read-consistency=dc_quorum", "--ring-write-consistency=dc_quorum"]
QUEUES = ["q%d" % i for i in range(6)]
OWN, SHARED = ("q0", "q4"), "q5"  # Each has another origin.
JOBS = 100


class QueueTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.ring = cls.enterClassContext(Ring(options=QUORUM))

    def setUp(self):
        self.client = self.enterContext(self.ring.client(self.ring.nodes[0]))
        self.client.must("DEL", *QUEUES)
        self.pool = self.enterContext(concurrent.futures.ThreadPoolExecutor(len(QUEUES)))

    def work(self, number):
        jobs = []
        with self.ring.client(self.ring.nodes[number % 3]) as client:
            while True:
                reply = client.must("BRPOP", OWN[number % 2], SHARED, 0)
                if reply[1] == b"end":
                    return jobs
                jobs.append(int(reply[1]))

    def test_each_job_goes_to_one_worker(self):
        workers = [self.pool.submit(self.work, number) for number in range(4)]
        for job in range(JOBS):
            time.sleep(0.005)  # The workers wait again.
            self.client.must("LPUSH", SHARED, job)
        self.ring.await_true("all is taken", lambda: self.client.must("EXISTS", *QUEUES) == 0)
        self.client.must("LPUSH", SHARED, *["end"] * len(workers))
        jobs = [job for worker in workers for job in worker.result()]
        self.assertEqual(sorted(jobs), list(range(JOBS)))

    def test_a_job_does_not_wake_all_workers(self):
        def pops():
            """With the waits between them, which makes the limit stricter."""
            return sum(self.ring.figure(n, "total_commands_processed") for n in self.ring.nodes)

        request = ("BRPOP", *OWN, SHARED, 0)
        nodes = self.ring.nodes * int(50 / ALLOWANCE)
        clients = [self.enterContext(self.ring.client(node)) for node in nodes]
        workers = {each.sock: each for each in clients}
        for worker in clients:
            worker.send(*request)
        time.sleep(0.2)
        before = pops()
        for job in range(JOBS):
            self.client.must("LPUSH", SHARED, job)
            (worker,) = map(workers.get, select.select(workers, [], [], 10)[0])
            self.assertEqual(int(worker.read_reply()[1]), job)
            worker.send(*request)
            time.sleep(0.005)
        # Besides, each worker asks its queues once a second.
        self.assertLess(pops() - before, JOBS * len(workers) / 3 * ALLOWANCE)
        for worker in clients:
            worker.close()
        time.sleep(0.2)

    def test_a_worker_that_has_gone_is_not_woken_in_place_of_another(self):
        node, request = self.ring.nodes[0], ("BRPOP", *OWN, SHARED, 0)
        until(lambda: blocked_clients(self.client) == 0, "earlier workers have gone")
        with self.ring.client(node) as gone, self.ring.client(node) as worker:
            for count, each in enumerate((gone, worker), 1):
                each.send(*request)
                until(lambda count=count: blocked_clients(self.client) == count, "it waits")
            gone.close()
            until(lambda: blocked_clients(self.client) == 1, "it has gone")
            waits = self.ring.waits()
            with waits.measure():
                self.client.must("LPUSH", SHARED, "job")
                self.assertEqual(worker.read_reply(), [SHARED.encode(), b"job"])
        waits.require_under(0.3, "taking the job")

    def move_jobs(self, number):
        """The reliable queue of Redis's manual.  Gives the waits to finish a job."""
        waits = self.ring.waits()
        with self.ring.client(self.ring.nodes[number % 3]) as client:
            while True:
                job = client.must("BLMOVE", *OWN, "RIGHT", "LEFT", 1)
                if job is None:
                    continue
                with waits.measure():
                    self.assertEqual(client.must("LREM", OWN[1], 1, job), 1)
                if job.startswith(b"end"):
                    return waits

    def test_a_waiting_move_does_not_hold_its_destination(self):
        workers = [self.pool.submit(self.move_jobs, number) for number in range(4)]
        for job in list(range(30)) + ["end%d" % i for i in range(len(workers))]:
            time.sleep(0.02)
            self.client.must("LPUSH", OWN[0], job)
        for worker in workers:
            worker.result().require_under(0.2, "a write of the destination")
        self.assertEqual(self.client.must("EXISTS", *OWN), 0)

    def test_a_worker_that_has_gone_takes_no_job(self):
        for node in self.ring.nodes:
            with self.ring.client(node) as worker:
                worker.send("BRPOP", SHARED, 0)
                time.sleep(0.05)
            time.sleep(0.3)  # Less than the second for which it waits at the origin.
            self.client.must("LPUSH", SHARED, "job")
            time.sleep(0.05)
            self.assertEqual(self.client.must("RPOP", SHARED), b"job")

    def test_a_worker_that_waits_at_another_node_is_listed_and_can_be_unblocked(self):
        unblocked = b"UNBLOCKED client unblocked via CLIENT UNBLOCK"
        with Ring(racks=1, nodes=2) as ring:
            own, other = ring.nodes
            (queue,) = ring.keys_of(other, 1)
            with ring.client(own) as worker, ring.client(own) as client:
                number = worker.must("CLIENT", "ID")
                for how, reply in ("TIMEOUT", None), ("ERROR", unblocked):
                    worker.send("BLPOP", queue, 0)
                    ring.await_true("it is counted", lambda: blocked_clients(client) == 1)
                    self.assertIn(b"flags=b", client.must("CLIENT", "LIST", "ID", number))
                    twice = [("CLIENT", "UNBLOCK", number, each) for each in (how, "ERROR")]
                    self.assertEqual(client.pipeline(twice), [1, 0])
                    self.assertEqual(worker.read_reply(), reply)
                    ring.await_true("it is not", lambda: blocked_clients(client) == 0)
                client.must("RPUSH", queue, "job")
                self.assertEqual(worker.call("BLPOP", queue, 0), [queue.encode(), b"job"])
                worker.send("BLPOP", queue, 0)
                ring.await_true("it waits again", lambda: blocked_clients(client) == 1)
                client.must("CLIENT", "KILL", "ID", number)
                ring.await_true("it has gone", lambda: blocked_clients(client) == 0)

    def test_the_workers_of_a_node_that_has_ended_take_no_jobs(self):
        node = self.ring.nodes[2]
        for queue in QUEUES:
            self.enterContext(self.ring.client(node)).send("BRPOP", queue, 0)
        time.sleep(0.05)
        self.ring.kill(node)
        time.sleep(0.05)
        with self.ring.client(self.ring.nodes[0]) as producer:
            producer.must("CLIENT", "CONSISTENCY", "WRITE", "dc_one")
            producer.pipeline([("LPUSH", queue, "job") for queue in QUEUES])
        self.ring.start(node)
        self.ring.await_normal(self.ring.nodes)
        self.assertEqual(self.client.must("EXISTS", *QUEUES), len(QUEUES))

    def test_a_client_that_has_sent_all_gets_what_is_there(self):
        requests = [("RPUSH", SHARED, "a"), *[("BLPOP", SHARED, 0)] * 2, ("RPUSH", SHARED, "b")]
        with self.ring.client(self.ring.nodes[0]) as client:
            client.send_raw(b"".join(map(encode, requests)))
            client.sock.shutdown(socket.SHUT_WR)
            self.assertEqual(client.read_until_closed()[0], b":1\r\n" + encode((SHARED, "a")))
        self.assertEqual(self.client.must("EXISTS", SHARED), 0)

    def test_the_pipeline_of_a_client_that_has_gone_runs(self):
        with self.ring.client(self.ring.nodes[0]) as client:
            client.send_raw(b"MULTI\r\nRPUSH q0 job\r\nEXEC\r\n" * 20)
        self.ring.await_true("all has run", lambda: self.client.must("LLEN", "q0") == 20)

    def test_workers_get_what_other_racks_have_pushed_at_dc_one(self):
        workers = [self.enterContext(self.ring.client(node)) for node in self.ring.nodes * 2]
        for node in self.ring.nodes:
            for worker in workers:
                worker.send("BRPOP", SHARED, 0)
            time.sleep(0.05)
            with self.ring.client(node) as producer:
                producer.must("CLIENT", "CONSISTENCY", "WRITE", "dc_one")
                producer.must("LPUSH", SHARED, *range(len(workers)))
            jobs = sorted(int(worker.read_reply()[1]) for worker in workers)
            self.assertEqual(jobs, list(range(len(workers))))

    def test_workers_do_not_notice_that_the_origin_restarts(self):
        node = self.ring.nodes[2]
        workers = [self.enterContext(self.ring.client(self.ring.nodes[0])) for _ in QUEUES]
        for worker, queue in zip(workers, QUEUES):
            worker.send("BRPOP", queue, 0)
        time.sleep(0.05)
        node.process.terminate()
        node.process.wait()
        self.ring.start(node)
        self.ring.await_normal(self.ring.nodes)
        for worker, queue in zip(workers, QUEUES):
            self.client.must("LPUSH", queue, "job")
            self.assertEqual(worker.read_reply(), [queue.encode(), b"job"])

    def test_workers_sit_out_a_short_loss_of_the_quorum_but_not_a_long_one(self):
        with Ring(options=QUORUM) as ring:
            own, *others = ring.nodes
            ring.pause(*others)
            ring.await_nodes_up(own, 1)
            ring.call(own, "CONFIG", "SET", "ring.timeout", "300ms")
            self.assertRegex(ring.call(own, "BLPOP", SHARED, 0), b"^NOREPLICAS")
            ring.call(own, "CONFIG", "SET", "ring.timeout", "30s")
            self.assertRegex(ring.call(own, "BLPOP", SHARED, 0.3), b"^NOREPLICAS")
            with ring.client(own) as of_one, ring.client(own) as of_two:
                of_one.send("BLPOP", SHARED, 0)
                of_two.send("BLPOP", *OWN, 0)
                time.sleep(0.2)
                ring.resume(*others)
                ring.await_normal(ring.nodes)
                for worker, queue in (of_one, SHARED), (of_two, OWN[1]):
                    ring.call(own, "RPUSH", queue, "job")
                    self.assertEqual(worker.read_reply(), [queue.encode(), b"job"])

    def test_a_node_that_ends_delivers_what_it_has_popped(self):
        node, count = self.ring.nodes[2], 30_000
        for first in range(0, count, 1000):
            self.client.must("RPUSH", "q0", *range(first, first + 1000))
        popped = []

        def work(*command):
            with contextlib.suppress(OSError, Closed), self.ring.client(node) as worker:
                while True:
                    reply = worker.call(*command)
                    # As it hands over its keys it may refuse a pop, which must then take nothing.
                    if isinstance(reply, Error):
                        self.assertRegex(reply, b"^(TRYAGAIN|NOREPLICAS) ")
                    else:
                        popped.append(reply)

        commands = 3 * [("LPOP", "q0"), ("BLPOP", "q0", 0)]
        workers = [self.pool.submit(work, *command) for command in commands]
        self.ring.await_true("they are at work", lambda: len(popped) > 100)
        node.process.terminate()
        node.process.wait()
        for worker in workers:
            worker.result()
        self.ring.start(node)
        self.ring.await_normal(self.ring.nodes)
        delivered = sum(each is not None for each in popped)
        self.assertEqual(delivered + self.client.must("LLEN", "q0"), count)

    def test_a_node_that_ends_lets_its_clients_read_large_replies(self):
        node, job, count = self.ring.nodes[2], b"j" * 100_000, 200
        self.client.pipeline([("RPUSH", "q0", job)] * count)
        with self.ring.client(node) as worker:
            worker.send_raw(encode(("LPOP", "q0")) * count)
            worker.read_reply()
            node.process.terminate()
            time.sleep(0.7)
            delivered = 1
            with contextlib.suppress(OSError, Closed):
                while delivered < count:
                    delivered += worker.read_reply() == job
        node.process.wait()
        self.ring.start(node)
        self.ring.await_normal(self.ring.nodes)
        self.assertEqual(delivered + self.client.must("LLEN", "q0"), count)

    def test_replies(self):
        count = len(QUEUES)
        push, add = ("RPUSH", "q4", "a", "b"), ("ZADD", "q4", 1, "a", 2, "b")
        for fill, pop, reply in (
            (push, ("BLPOP", *QUEUES, 9), [b"q4", b"a"]),
            (push, ("BLMPOP", 9, count, *QUEUES, "RIGHT", "COUNT", 2), [b"q4", [b"b", b"a"]]),
            (add, ("BZPOPMAX", *QUEUES, 9), [b"q4", b"b", b"2"]),
            (add, ("BZMPOP", 9, count, *QUEUES, "MIN"), [b"q4", [[b"a", b"1"]]]),
        ):
            with self.subTest(pop[0]), self.ring.client(self.ring.nodes[1]) as worker:
                self.client.must(*fill)
                self.assertEqual(worker.must(*pop), reply)
                self.client.must("DEL", "q4")
                worker.send(*pop)
                time.sleep(0.05)
                self.client.must(*fill)
                self.assertEqual(worker.read_reply(), reply)
                self.client.must("DEL", "q4")

    def test_order_time_and_errors(self):
        self.assertIsNone(self.client.must("BRPOP", *QUEUES, 0.05))
        self.assertIsNone(self.client.must("BZPOPMIN", *QUEUES, 0.05))
        for queue in reversed(QUEUES):
            self.client.must("RPUSH", queue, "job")
        taken = [self.client.must("BRPOP", *QUEUES, 1)[0].decode() for _ in QUEUES]
        self.assertEqual(taken, QUEUES)
        self.assertIn(b"syntax", self.client.call("BLMPOP", 1, len(QUEUES), *QUEUES, "UP"))
        self.client.must("SET", "q3", "text")
        self.assertIn(b"WRONGTYPE", self.client.call("BRPOP", *QUEUES, 1))


class ChangeOfOwnerTest(unittest.TestCase):
    def test_a_worker_does_not_wait_long_at_a_node_that_hangs(self):
        with Ring(racks=3, nodes=2, options=QUORUM) as ring:
            queues = ring.keys_of(ring.nodes[1], 8)
            with ring.client(ring.nodes[0]) as worker, ring.client(ring.nodes[0]) as client:
                worker.send("BLPOP", *queues, 0)
                time.sleep(0.5)
                ring.pause(ring.nodes[1])
                time.sleep(2)
                client.must("RPUSH", queues[1], "job")
                began = time.monotonic()
                reply = worker.read_reply()
                # Its node cannot know whether the leader that hangs has taken a job for it.
                if isinstance(reply, Error):
                    self.assertRegex(reply, b"^UNKNOWN ")
                    reply = worker.must("BLPOP", *queues, 0)
                self.assertEqual(reply[1], b"job")
                self.assertLess(time.monotonic() - began, 4)

    def test_a_worker_that_goes_after_the_owner_is_back_takes_no_job(self):
        with Ring(racks=2, nodes=2) as ring, ring.client(ring.nodes[0]) as client:
            near, owner = ring.nodes[:2]
            (key,) = ring.keys_of(owner, 1)

            def set_state(state):
                ring.set_state(owner, state)
                shown = state.upper().encode()
                ring.await_true(state, lambda: ring.status_line(near, owner).startswith(shown))

            set_state("standby")
            worker = ring.client(near)
            worker.send("BLPOP", key, 0)  # It waits in the other rack.
            time.sleep(0.05)
            set_state("normal")
            worker.close()
            time.sleep(0.1)
            client.must("RPUSH", key, "job")
            time.sleep(0.2)
            self.assertEqual(client.must("LPOP", key), b"job")

    def test_a_worker_that_was_told_of_a_timeout_takes_no_job(self):
        """Its request reaches the owner just before that."""
        with Ring(racks=1, nodes=2) as ring, ring.client(ring.nodes[0]) as client:
            owner = ring.nodes[1]
            (key,) = ring.keys_of(owner, 1)
            ring.pause(owner)
            client.send("BLPOP", key, 0)
            time.sleep(2.6)
            ring.resume(owner)
            if not select.select([client.sock], [], [], 1)[0]:
                self.skipTest("the owner has answered in time")
            self.assertIsInstance(client.read(), Error)
            ring.await_true("it is pushed", lambda: client.call("RPUSH", key, "job") == 1)
            time.sleep(0.2)
            self.assertEqual(client.must("LLEN", key), 1)

    def test_a_worker_that_goes_while_its_link_is_full_takes_no_job(self):
        def route(dialer, node):
            return HeldLink(node.peer) if dialer.token == 0 else None

        options = ["--server-threads=1", "--ring-timeout=20s"]
        with Ring(racks=1, nodes=2, options=options, route=route) as ring:
            near, owner = ring.nodes
            queue, large = ring.keys_of(owner, 2)
            with ring.client(near) as reader, ring.client(owner) as producer:
                producer.must("SETRANGE", large, 30 << 20, "x")
                ring.links[near, owner].hold(forth=False)
                reader.send("GET", large)
                time.sleep(0.1)
                with ring.client(near) as worker:
                    worker.send("BRPOP", queue, 0)
                    time.sleep(0.1)
                time.sleep(0.2)
                producer.must("RPUSH", queue, "job")
                ring.links[near, owner].release()
                reader.read_reply()
                time.sleep(0.2)
                self.assertEqual(producer.must("LPOP", queue), b"job")

    def test_a_worker_that_goes_while_one_queue_is_slow_takes_no_job_of_the_next(self):
        with Ring(options=QUORUM) as ring, ring.client(ring.nodes[0]) as client:
            queues = (*OWN, SHARED)
            client.must("CLIENT", "CONSISTENCY", "WRITE", "dc_one")
            time.sleep(1)
            ring.pause(ring.nodes[2])
            workers = [ring.client(ring.nodes[0]) for _ in queues]
            for worker in workers:
                worker.send("BLPOP", *queues * 2, 0)
            time.sleep(0.05)
            for worker in workers:
                worker.sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
                worker.close()
            time.sleep(0.05)
            client.pipeline([("RPUSH", queue, "job") for queue in queues])
            ring.resume(ring.nodes[2])
            time.sleep(0.3)
            # The pop that was on its way to the slow node cannot be stopped.
            self.assertGreaterEqual(client.must("EXISTS", *queues), 2)

    def test_a_worker_that_goes_while_a_lease_runs_out_takes_no_job(self):
        with Ring(options=QUORUM) as ring, ring.client(ring.nodes[0]) as client:
            time.sleep(1)  # The origins have their leases.
            workers = [ring.client(ring.nodes[0]) for _ in QUEUES]
            ring.kill(ring.nodes[2])
            time.sleep(0.05)
            for worker, queue in zip(workers, QUEUES):
                worker.send("BLPOP", queue, 0)
            time.sleep(0.05)
            for worker in workers:
                worker.close()
            time.sleep(0.05)
            client.must("CLIENT", "CONSISTENCY", "WRITE", "dc_one")
            client.pipeline([("RPUSH", queue, "job") for queue in QUEUES])
            time.sleep(1)
            self.assertEqual(client.must("EXISTS", *QUEUES), len(QUEUES))

    def test_a_worker_that_goes_while_a_replica_is_slow_takes_no_job(self):
        """Its pop ran when the replica had answered the comparison, however late."""
        queues = ["q0", "q1", "q2", "q4", "q6", "q8"]  # The slow node runs none of their writes.
        with Ring(options=QUORUM) as ring, ring.client(ring.nodes[0]) as client:
            own, slow, dead = ring.nodes
            ring.kill(dead)
            ring.await_nodes_up(own, 2)
            client.pipeline([("LPOP", queue) for queue in queues])
            client.must("CLIENT", "CONSISTENCY", "WRITE", "dc_one")
            ring.pause(slow)
            for queue in queues:
                with ring.client(own) as worker:
                    worker.send("BLPOP", queue, 0)
            time.sleep(0.35)
            client.pipeline([("RPUSH", queue, "job") for queue in queues])
            ring.resume(slow)
            time.sleep(1)
            self.assertEqual(client.must("EXISTS", *queues), len(queues))


class DepartedWorkerTest(unittest.TestCase):
    """A pop that was held up took a job that was pushed long after its worker had gone."""

    def check_job_stays(self, worker, producer, queue, release):
        worker.close()
        time.sleep(0.3)
        producer.must("LPUSH", queue, "job")
        release()
        time.sleep(0.3)
        self.assertEqual(producer.must("RPOP", queue), b"job")

    @heavy
    def test_by_a_slow_leader_of_another_key(self):
        def route(dialer, node):
            is_slow = (dialer.rack, dialer.token, node.rack, node.token) == ("rack2", 0, "rack0", 0)
            return HeldLink(node.peer) if is_slow else None

        ring = Ring(nodes=2, options=QUORUM, route=route)
        with ring, ring.client(ring.nodes[2]) as producer:
            (slow,), (queue,) = (ring.keys_of(node, 1) for node in ring.nodes[:2])
            ring.await_leader(ring.nodes[0], slow)
            (link,) = ring.links.values()
            with self.subTest("another queue"), ring.client(ring.nodes[4]) as worker:
                worker.send("BRPOP", slow, queue, 0)
                time.sleep(0.95)  # It asks all queues once a second.
                link.hold()
                time.sleep(0.1)
                self.check_job_stays(worker, producer, queue, link.release)
            with self.subTest("an earlier write"), ring.client(ring.nodes[4]) as worker:
                link.hold()
                worker.send_raw(encode(("SET", slow, 1)) + encode(("BRPOP", queue, 0)))
                self.check_job_stays(worker, producer, queue, link.release)

    @heavy
    def test_by_a_script_at_the_owner(self):
        script = "local ends = os.clock() + 0.8 while os.clock() < ends do end"
        with Ring(racks=1, nodes=2, options=["--server-threads=1"]) as ring:
            own, owner = ring.nodes
            locked, queue = ring.keys_of(owner, 2)
            slow, worker, producer = map(self.enterContext, map(ring.client, (own, own, owner)))
            slow.send("EVAL", script, 1, locked)
            time.sleep(0.1)
            worker.send("BLPOP", locked, queue, 0)
            time.sleep(0.05)
            self.check_job_stays(worker, producer, queue, slow.read_reply)


if __name__ == "__main__":
    local_ring.main()
