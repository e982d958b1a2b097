# SPDX-License-Identifier: Apache-2.0
"""The vector set calls of redis-py. Prints how each case ended; argument: the port."""

import struct
import sys

import cases
import redis
from redis.commands.vectorset.commands import QuantizationOptions


def check(protocol):
    client = redis.Redis(port=int(sys.argv[1]), decode_responses=True, protocol=protocol)
    sets = client.vset()
    client.delete("py", "py-reduced")
    exact = QuantizationOptions.NOQUANT
    assert sets.vadd("py", [1, 0], "east", quantization=exact, attributes={"n": 1}, cas=True) == 1
    assert sets.vadd("py", struct.pack("<2f", 0, 2), "north", quantization=exact, ef=50) == 1
    assert (sets.vcard("py"), sets.vdim("py"), sets.vemb("py", "north")) == (2, 2, [0, 2])
    assert sets.vemb("py", "north", raw=True)["l2"] == 2
    assert sets.vsim("py", [0, 1], with_scores=True) == {"north": 1, "east": 0.5}
    assert sets.vsim("py", "north", filter=".n == 1", filter_ef=10, truth=True) == ["east"]
    assert sets.vsim("py", "east", with_scores=True, with_attribs=True, epsilon=0.1) == {
        "east": {"score": 1, "attributes": {"n": 1}}
    }
    assert sets.vsetattr("py", "north", {"n": 2}) and sets.vgetattr("py", "north") == {"n": 2}
    assert sets.vlinks("py", "east", with_scores=True)[-1] == {"north": 0.5}
    assert sets.vinfo("py")["attributes-count"] == 2
    assert sorted(sets.vrandmember("py", 5)) == sets.vrange("py", "-", "+") == ["east", "north"]
    assert sets.vrem("py", "east") and not sets.vrem("py", "east")
    assert sets.vadd("py-reduced", [1, 2, 3, 4], "a", reduce_dim=2, numlinks=8) == 1
    assert sets.vdim("py-reduced") == 2 and sets.vsim("py-reduced", [1, 2, 3, 4]) == ["a"]


def resp2():
    check(2)


def resp3():
    check(3)


cases.run(resp2, resp3)
