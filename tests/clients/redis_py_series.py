# SPDX-License-Identifier: Apache-2.0
"""The time series calls of redis-py. Prints how each case ended; argument: the port."""

import sys

import cases
import redis

R = redis.Redis(port=int(sys.argv[1]), decode_responses=True)
T = R.ts()


def samples():
    assert T.create("py", retention_msecs=1000, labels={"room": "a"}, duplicate_policy="max")
    assert T.add("py", 1, 0.5) == 1 and T.madd([("py", 1, 2), ("py", 12, 4)]) == [1, 12]
    assert T.incrby("py", 3, timestamp=13) == 13 and T.decrby("py", 0.25, timestamp=25) == 25
    assert T.get("py") == (25, 6.75) and T.revrange("py", 0, 12, count=1) == [(12, 4)]
    averages = T.range("py", "-", "+", aggregation_type="avg", bucket_size_msec=10)
    assert averages == [(0, 2), (10, 5.5), (20, 6.75)]
    assert T.delete("py", 0, 12) == 2 and T.alter("py", retention_msecs=10)
    info = T.info("py")
    assert (info.total_samples, info.retention_msecs, info.labels) == (1, 10, {"room": "a"})


def rules():
    assert T.create("py-raw") and T.create("py-max")
    assert T.createrule("py-raw", "py-max", "max", 10)
    T.madd([("py-raw", time, time) for time in (1, 2, 11)])
    assert T.range("py-max", 0, 99) == [(0, 2)] and T.info("py-max").source_key == "py-raw"
    assert T.deleterule("py-raw", "py-max") and not T.info("py-raw").rules


def labels():
    keys = ["py%d" % number for number in range(8)]
    for key in keys:
        T.add(key, 1, 2, labels={"by": "py"})
    assert T.queryindex(["by=py"]) == keys
    assert T.mget(["by=py"], with_labels=True)[0] == {"py0": [{"by": "py"}, 1, 2]}
    assert T.mrevrange(0, 9, ["by=py"])[7] == {"py7": [{}, [(1, 2)]]}
    assert T.mrange(0, 9, ["by=py"], groupby="by", reduce="sum") == [{"by=py": [{}, [(1, 16)]]}]


cases.run(samples, rules, labels)
