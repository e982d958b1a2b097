# SPDX-License-Identifier: Apache-2.0
"""redis-py with its default settings, under which a pipeline is a transaction.

Prints "ok NAME" or "failed NAME: why" for each case. Arguments: the ports of three nodes.
"""

import sys

import cases
from redis import Redis

NODES = [Redis("127.0.0.1", int(port)) for port in sys.argv[1:]]


def pipelines_queue_jobs_that_run_once():
    count = 60

    def produce(first):
        for n in range(first, count, 2):
            pipeline = NODES[first].pipeline()
            pipeline.hset("py:job:%d" % n, "n", n).rpush("py:waiting", n).incr("py:added")
            assert pipeline.execute()[0] == 1

    def consume(node):
        ran = []
        while (job := node.lmove("py:waiting", "py:active")) is not None:
            name = b"py:job:" + job
            pipeline = node.pipeline().hget(name, "n").delete(name).lrem("py:active", 1, job)
            n, *removed = pipeline.execute()
            assert removed == [1, 1], removed
            ran.append(int(n))
        return ran

    cases.at_once(produce, [0, 1])
    cases.each_once(sum(cases.at_once(consume, NODES[1:]), []), count)
    assert NODES[2].get("py:added") == b"%d" % count
    assert NODES[0].exists("py:waiting", "py:active") == 0


def a_lock_has_one_holder():
    def draw(node):
        drawn = []
        for _ in range(15):
            with node.lock("py:lock"):
                drawn.append(int(node.get("py:next") or 0))
                node.set("py:next", drawn[-1] + 1)
        return drawn

    cases.each_once(sum(cases.at_once(draw, NODES), []), 15 * len(NODES))


def watched_transfers_keep_the_sum():
    accounts = ["py:account:%d" % n for n in range(8)]
    NODES[0].mset(dict.fromkeys(accounts, 100))
    plans = [[(n % 8, (3 * n + 2 * at + 1) % 8) for n in range(at, at + 20)] for at in range(3)]

    def transfer(pipeline, source, target):
        balances = int(pipeline.get(source)), int(pipeline.get(target))
        pipeline.multi()
        pipeline.set(source, balances[0] - 1).set(target, balances[1] + 1)

    def work(at):
        for source, target in plans[at]:
            pair = accounts[source], accounts[target]
            NODES[at].transaction(lambda pipeline: transfer(pipeline, *pair), *pair)
            reader = NODES[at].pipeline()
            for account in accounts:
                reader.get(account)
            total = sum(map(int, reader.execute()))
            assert total == 800, "the sum is %d" % total

    cases.at_once(work, range(3))
    expected = [100] * 8
    for source, target in sum(plans, []):
        expected[source] -= 1
        expected[target] += 1
    found = list(map(int, NODES[1].mget(accounts)))
    assert found == expected, (found, expected)


if __name__ == "__main__":
    cases.run(
        pipelines_queue_jobs_that_run_once, a_lock_has_one_holder, watched_transfers_keep_the_sum
    )
