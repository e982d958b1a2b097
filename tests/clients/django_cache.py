# SPDX-License-Identifier: Apache-2.0
"""Django's cache with its default settings, through its own backend where it has one (since 4.0),
and through django-redis.

Prints "ok NAME" or "failed NAME: why" for each case. Arguments: the ports of three nodes.
"""

import sys

import cases
import django
from django.conf import settings
from django.core.cache import caches

ALIASES = []  # Of the caches at the three nodes: "PORT/DATABASE".
BACKENDS = ["django_redis.cache.RedisCache"]
if django.VERSION >= (4, 0):
    BACKENDS.append("django.core.cache.backends.redis.RedisCache")


def many_keys_at_once():
    writer, reader, remover = (caches[alias] for alias in ALIASES)
    pages = {"page:%d" % n: {"n": n} for n in range(50)}
    writer.set_many(pages)
    assert reader.get_many([*pages, "missing"]) == pages
    remover.delete_many(list(pages)[10:])
    assert writer.get_many(pages) == dict(list(pages.items())[:10])


def incr_draws_each_number_once():
    caches[ALIASES[0]].set("visits", -1)
    drawn = cases.at_once(lambda alias: [caches[alias].incr("visits") for _ in range(40)], ALIASES)
    cases.each_once(sum(drawn, []), 40 * len(ALIASES))


def add_gives_each_job_to_one():
    def claim(alias):
        return [n for n in range(40) if caches[alias].add("claim:%d" % n, alias)]

    cases.each_once(sum(cases.at_once(claim, ALIASES), []), 40)


def main():
    settings.configure()
    for number, backend in enumerate(BACKENDS):
        ALIASES[:] = ["%s/%d" % (port, number) for port in sys.argv[1:]]
        for alias in ALIASES:
            settings.CACHES[alias] = {"BACKEND": backend, "LOCATION": "redis://127.0.0.1:" + alias}
        cases.run(many_keys_at_once, incr_draws_each_number_once, add_gives_each_job_to_one)


if __name__ == "__main__":
    main()
