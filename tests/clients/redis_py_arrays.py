# SPDX-License-Identifier: Apache-2.0
"""Arrays and bitmaps through redis-py, which up to 7.4 has no methods for arrays. Prints how each
case ended; argument: the port of a server with bitmap-default-roaring."""

import sys

import cases
import redis

R = redis.Redis(port=int(sys.argv[1]), decode_responses=True)


def arrays():
    pipeline = R.pipeline().delete("py")
    for line in "ARSET py 5 a 2", "ARINSERT py 40", "ARGETRANGE py 4 6", "AROP py 0 9 SUM":
        pipeline.execute_command(*line.split())
    assert pipeline.execute()[1:] == [2, 0, [None, "a", "2"], "42"]
    assert list(R.scan_iter(match="py*", _type="array")) == ["py"]


def bitmaps():
    R.delete("py-bits")
    assert R.setbit("py-bits", 2**32 - 1, 1) == 0 and R.type("py-bits") == "bitmap"
    assert R.bitfield("py-bits").set("u8", 4090, 255).incrby("u8", 4090, 2).execute() == [0, 1]
    assert R.bitop("XOR", "py-copy", "py-bits", "py-none") == 2**29
    assert (R.bitcount("py-copy"), R.bitpos("py-copy", 1), R.getbit("py-copy", 0)) == (2, 4097, 0)
    assert R.memory_usage("py-copy") < 1000


cases.run(arrays, bitmaps)
