# SPDX-License-Identifier: Apache-2.0
"""Celery with its default settings, and Redis as broker and for results. Workers import this file.

Prints "ok NAME" or "failed NAME: why" for each case. Arguments: the ports of three nodes.
"""

import contextlib
import os
import re
import subprocess
import sys
import tempfile

import cases
from celery import Celery, chord
from redis import Redis

PATIENCE = 90


def app_at(port):
    url = "redis://127.0.0.1:" + port
    made = Celery("celery_jobs", broker=url, backend=url)

    @made.task(name="double", shared=False)
    def double(ledger, n):
        with open(ledger, "a", encoding="ascii") as file:
            file.write("%d\n" % n)
        return 2 * n

    @made.task(name="total", shared=False)
    def total(numbers):
        return sum(numbers)

    return made


@contextlib.contextmanager
def worker_at(number, port):
    """Fails if the worker has logged an error: it survives most of them."""
    words = [sys.executable, "-m", "celery", "-A", "celery_jobs", "worker", "-n", "w%d" % number]
    words += ["--concurrency", "2"]  # The default depends on the machine.
    place = {"cwd": os.path.dirname(os.path.abspath(__file__)), "env": {**os.environ, "PORT": port}}
    with tempfile.TemporaryFile("w+") as log:
        process = subprocess.Popen(words, stdout=log, stderr=log, **place)
        try:
            yield
        finally:
            process.terminate()
            process.wait()
            log.seek(0)
            errors = re.findall(r"(?:ERROR|CRITICAL)/.*|.*ResponseError.*", log.read())
            assert not errors, errors[:3]


def each_job_of_two_producers_runs_once():
    ports, count = sys.argv[1:], 120
    producers = [app_at(port) for port in ports[:2]]
    with tempfile.NamedTemporaryFile("r") as ledger:
        with worker_at(1, ports[1]), worker_at(2, ports[2]):
            doubles = [producer.tasks["double"] for producer in producers]
            results = [doubles[n % 2].delay(ledger.name, n) for n in range(100)]
            assert [each.get(PATIENCE) for each in results] == list(range(0, 200, 2))
            parts = [doubles[0].s(ledger.name, n) for n in range(100, count)]
            total = chord(parts, app=producers[0])(producers[0].tasks["total"].s())
            assert total.get(PATIENCE) == 2 * sum(range(100, count))
        cases.each_once(list(map(int, ledger)), count)
    assert Redis("127.0.0.1", int(ports[0])).exists("celery", "unacked", "unacked_index") == 0


if __name__ == "__main__":
    cases.run(each_job_of_two_producers_runs_once)
else:
    app = app_at(os.environ["PORT"])
