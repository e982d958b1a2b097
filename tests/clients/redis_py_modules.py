# SPDX-License-Identifier: Apache-2.0
"""The JSON and Bloom calls of redis-py. Prints how each case ended; argument: the port."""

import sys

import cases
import redis

R = redis.Redis(port=int(sys.argv[1]), decode_responses=True)
J = R.json()


def detection():
    assert {module["name"] for module in R.module_list()} >= {"ReJSON", "bf", "search"}
    assert {module["name"] for module in R.info("modules")["modules"]} >= {"ReJSON", "bf", "search"}
    assert R.command()["json.set"]["first_key_pos"] == 1


def documents():
    document = {"name": "Zoë", "n": 1, "on": True, "tags": ["a"], "o": {"n": 2.5}}
    assert J.set("py", "$", document) and J.set("py", "$", 1, nx=True) is None
    assert J.get("py") == document and J.get("py", "$..n") == [1, 2.5]
    assert J.get("py", ".n", ".on") == {".n": 1, ".on": True}
    assert J.type("py", "$.n") == ["integer"] and J.objlen("py") == 5
    assert J.objkeys("py", ".o") == ["n"]
    assert J.numincrby("py", "$..n", 2) == [3, 4.5] and J.toggle("py", ".on") is False
    assert J.strappend("py", "!", ".name") == 5 and J.strlen("py", "$.name") == [5]
    assert J.resp("py", ".tags") == ["[", "a"] and J.debug("MEMORY", "py") > 0
    assert J.clear("py", "$.o") == 1 and J.delete("py", "$.o") == 1
    assert J.forget("py") == 1 and J.get("py") is None


def arrays():
    J.set("py", "$", [1])
    assert J.arrappend("py", ".", 2, "three") == 3 and J.arrinsert("py", ".", 0, 0) == 4
    assert J.arrindex("py", ".", 2) == 2 and J.arrpop("py") == "three"
    assert J.arrtrim("py", ".", 1, 2) == 2 and J.arrlen("py") == 2 and J.get("py") == [1, 2]


def several_keys():
    keys = ["py%d" % number for number in range(12)]
    pipeline = J.pipeline()
    for number, key in enumerate(keys):
        pipeline.set(key, "$", {"n": number})
    assert all(pipeline.execute())
    assert J.mget([*keys, "none"], ".n") == [*range(12), None]


def filters():
    bloom = R.bf()
    R.delete("py-filter", "py-copy")
    assert bloom.create("py-filter", 0.001, 10, expansion=4)
    assert bloom.add("py-filter", "a") == 1 and bloom.madd("py-filter", "a", "b") == [0, 1]
    assert bloom.insert("py-filter", list(range(20)), noCreate=True) == [1] * 20
    info = bloom.info("py-filter")
    assert (info.capacity, info.filterNum, info.insertedNum) == (50, 2, 22)
    iterator, chunk = R.execute_command("BF.SCANDUMP", "py-filter", 0, NEVER_DECODE=True)
    while iterator != 0:
        assert bloom.loadchunk("py-copy", iterator, chunk)
        iterator, chunk = R.execute_command("BF.SCANDUMP", "py-filter", iterator, NEVER_DECODE=True)
    assert bloom.mexists("py-copy", "a", 19, "c") == [1, 1, 0] and bloom.exists("py-copy", "b")


cases.run(detection, documents, arrays, several_keys, filters)
