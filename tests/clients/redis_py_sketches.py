# SPDX-License-Identifier: Apache-2.0
"""The calls of redis-py for cuckoo filters and sketches. Prints how each case ended; argument: the
port."""

import sys

import cases
import redis

R = redis.Redis(port=int(sys.argv[1]), decode_responses=True)
KEYS = ["py-sketch%d" % number for number in range(8)]  # They have several owners.


def cuckoo_filters():
    R.delete(*KEYS)
    cuckoo, (key, copy) = R.cf(), KEYS[:2]
    assert cuckoo.create(key, 100, expansion=2, bucket_size=4, max_iterations=10)
    assert cuckoo.add(key, "a") == 1 and cuckoo.addnx(key, "a") == 0
    assert cuckoo.insert(key, ["b", "c"], nocreate=True) == [1, 1]
    assert cuckoo.insertnx(key, ["c", "d"], capacity=100) == [0, 1]
    assert cuckoo.delete(key, "d") == 1 and cuckoo.count(key, "d") == 0
    info = cuckoo.info(key)
    assert (info.bucketNum, info.insertedNum, info.deletedNum, info.bucketSize) == (32, 3, 1, 4)
    iterator, chunk = R.execute_command("CF.SCANDUMP", key, 0, NEVER_DECODE=True)
    while iterator != 0:
        assert cuckoo.loadchunk(copy, iterator, chunk)
        iterator, chunk = R.execute_command("CF.SCANDUMP", key, iterator, NEVER_DECODE=True)
    assert cuckoo.exists(copy, "c") == 1 and cuckoo.exists(copy, "d") == 0


def count_min_sketches():
    R.delete(*KEYS)
    cms = R.cms()
    assert cms.initbyprob(KEYS[0], 0.001, 0.01)
    for key in KEYS[1:]:
        assert cms.initbydim(key, 2000, 7) and cms.incrby(key, ["a", "b"], [1, 2]) == [1, 2]
    assert cms.merge(KEYS[0], 7, KEYS[1:], [2] * 7)
    assert cms.query(KEYS[0], "a", "b", "c") == [14, 28, 0]
    info = cms.info(KEYS[0])
    assert (info.width, info.depth, info.count) == (2000, 7, 42)


def top_k():
    R.delete(*KEYS)
    top, key = R.topk(), KEYS[0]
    assert top.reserve(key, 2, 50, 4, 0.9)
    assert top.add(key, "a", "b", "a") == [None] * 3 and top.incrby(key, ["c"], [5]) == ["b"]
    assert top.query(key, "a", "b") == [1, 0] and top.list(key) == ["c", "a"]
    assert top.list(key, withcount=True) == ["c", 5, "a", 2]
    info = top.info(key)
    assert (info.k, info.width, info.depth, float(info.decay)) == (2, 50, 4, 0.9)


def t_digests():
    R.delete(*KEYS)
    digest, key = R.tdigest(), KEYS[0]
    for number, source in enumerate(KEYS[1:], 1):
        assert digest.create(source, 50) and digest.add(source, [number, number + 7])
    assert digest.merge(key, 7, *KEYS[1:], compression=200, override=True)
    assert (digest.min(key), digest.max(key)) == (1, 14)
    assert digest.quantile(key, 0.5, 1) == [8, 14] and digest.cdf(key, 7.5) == [0.5]
    assert digest.rank(key, 0, 3) == [-1, 2] and digest.revrank(key, 14) == [0]
    assert digest.byrank(key, 2) == [3] and digest.byrevrank(key, 0) == [14]
    assert digest.trimmed_mean(key, 0, 0.5) == 4
    assert digest.reset(key) and digest.info(key).compression == 200


# Before 4.4, redis-py has the commands of a preview of t-digests.
cases.run(cuckoo_filters, count_min_sketches, top_k, *[t_digests] * (redis.VERSION >= (4, 4)))
