# SPDX-License-Identifier: Apache-2.0
"""RQ, as installed from its package, with its default settings. It keeps results in streams.

Prints "ok NAME" or "failed NAME: why" for each case. Arguments: the ports of the producer's and the
workers' nodes.
"""

import math
import sys

import cases
from redis import Redis
from rq import Queue, SimpleWorker, Worker

PRODUCER, *CONSUMERS = [Redis("127.0.0.1", int(port)) for port in sys.argv[1:]]


def work(kind, queue, connection):
    kind([queue.name], connection=connection).work(burst=True, logging_level="CRITICAL")


def results_are_kept():
    queue = Queue("roots", connection=PRODUCER)
    jobs = [queue.enqueue(math.isqrt, n * n) for n in range(20)]
    work(SimpleWorker, queue, CONSUMERS[0])
    assert [job.latest_result().return_value for job in jobs] == list(range(20))
    assert queue.finished_job_registry.count == len(jobs)


def a_failure_is_a_result():
    queue = Queue("failures", connection=PRODUCER)
    job = queue.enqueue(math.isqrt, -1)
    work(Worker, queue, CONSUMERS[-1])
    job.requeue()
    work(Worker, queue, CONSUMERS[0])
    assert [result.type.name for result in job.results()] == ["FAILED", "FAILED"]
    assert "ValueError" in job.latest_result().exc_string


def a_job_waits_for_another():
    queue = Queue("chains", connection=PRODUCER)
    second = queue.enqueue(math.isqrt, 9, depends_on=queue.enqueue(math.isqrt, 4))
    assert second.get_status() == "deferred"
    work(SimpleWorker, queue, CONSUMERS[-1])
    assert second.latest_result().return_value == 3


if __name__ == "__main__":
    cases.run(results_are_kept, a_failure_is_a_result, a_job_waits_for_another)
