# SPDX-License-Identifier: Apache-2.0
"""The loads of feature_rows.py, in the placeholders of dyno-bench. A load that removes elements
also adds them, so that its collections keep their size."""

from typing import NamedTuple


class Load(NamedTuple):
    # A request is one of these, drawn evenly. " ; " joins commands that are sent together.
    requests: list[str]
    fill: list[str] = []  # Each runs once for each key number.
    size: int = 32  # Of __data__.
    group: int = 1  # Elements of a collection.
    weight: int = 1  # It gets so many times fewer keys and requests.
    prepare: list[str] = []
    beside: str = ""  # What further clients do meanwhile.
    is_tls: bool = False
    # What the peer does instead. Such a row is not part of the mean.
    instead: "Load | None" = None
    needs_replicas: bool = False


def filled_by(request: str, creation: str, instead: str) -> Load:
    """For a sketch, which must be created. The peer counts exactly."""
    return Load([request], [request], prepare=[creation], instead=Load([instead], [instead]))


STRINGS = ["SET __key__ __data__"]
HASHES = ["HSET h:__group__ f__member__ __data__"]
LISTS = ["RPUSH l:__group__ __data__"]
SETS = ["SADD s:__group__ m__member__"]
ZSETS = ["ZADD z:__group__ __int__ m__member__"]
ENTRIES = ["XADD x:__group__ MAXLEN ~ 1000 * f __data__"]
LARGE = 10_000
DOCUMENT = """'{"id":1,"name":"__data__","visits":1,"tags":["new","sale"]}'"""
DOCUMENTS = ["JSON.SET __key__ $ " + DOCUMENT]
TEXTS = ["SET __key__ " + DOCUMENT]
TAGGED = ["HSET doc:__id__ tag t__group__ body __data__"]
INDEX = ["FT.CREATE i PREFIX 1 doc: SCHEMA tag TAG"]
COUNTER = "local n = redis.call('INCR', KEYS[1]) redis.call('EXPIRE', KEYS[1], 600) return n"
LIMITER = (
    "MULTI ; ZREMRANGEBYRANK r:__id__ 0 -10 ; ZADD r:__id__ __int__ __int__ ; ZCARD r:__id__"
    " ; EXPIRE r:__id__ 600 ; EXEC"
)
TEN_KEYS = " __key__" * 10

LOADS = {
    "SET": Load(STRINGS),
    "GET": Load(["GET __key__"], STRINGS),
    "GET 9, SET 1": Load(["GET __key__"] * 9 + STRINGS, STRINGS),
    "SET 4 KB": Load(STRINGS, size=4000, weight=5),
    "GET 4 KB": Load(["GET __key__"], STRINGS, size=4000, weight=5),
    "SET 100 KB": Load(STRINGS, size=100_000, weight=100),
    "GET 100 KB": Load(["GET __key__"], STRINGS, size=100_000, weight=100),
    "INCR": Load(["INCR __key__"]),
    "APPEND": Load(["APPEND __key__ __data__"]),
    "SETBIT": Load(["SETBIT __key__ 1000 1", "SETBIT __key__ 1000 0"]),
    "PFADD": Load(["PFADD p:__group__ __int__"], group=1000),
    "SET, DEL": Load(["SET __key__ __data__", "DEL __key__"], STRINGS),
    "SET EX": Load(["SET __key__ __data__ EX 600"]),
    "SET that expires": Load(["SET __key__ __data__ PX 20"]),
    "EXPIRE": Load(["EXPIRE __key__ 600"], STRINGS),
    "HSET": Load(HASHES, HASHES, group=10),
    "HSET large": Load(HASHES, HASHES, group=LARGE),
    "HINCRBY": Load(["HINCRBY h:__group__ f__member__ 1"], group=10),
    "HGETALL": Load(["HGETALL h:__group__"], HASHES, group=10),
    "HSET, HDEL": Load([*HASHES, "HDEL h:__group__ f__member__"], HASHES, group=10),
    "RPUSH, LPOP": Load([*LISTS, "LPOP l:__group__"], LISTS, group=10),
    "RPUSH, LPOP large": Load([*LISTS, "LPOP l:__group__"], LISTS, group=LARGE),
    "LRANGE 100": Load(["LRANGE l:__group__ 0 99"], LISTS, group=LARGE, weight=5),
    "LMOVE": Load(["LMOVE l:__group__ l:__group__ LEFT RIGHT"], LISTS, group=100),
    "SADD, SREM": Load([*SETS, "SREM s:__group__ m__member__"], SETS, group=10),
    "SADD, SPOP large": Load([*SETS, *SETS, "SPOP s:__group__"], SETS, group=LARGE),
    "SISMEMBER large": Load(["SISMEMBER s:__group__ m__member__"], SETS, group=LARGE),
    "SUNIONSTORE": Load(["SUNIONSTORE {s:__group__}u s:__group__"], SETS, group=10, weight=2),
    "ZADD": Load(ZSETS, ZSETS, group=10),
    "ZADD, ZPOPMIN large": Load([*ZSETS, *ZSETS, "ZPOPMIN z:__group__"], ZSETS, group=LARGE),
    "ZRANGE 10 large": Load(["ZRANGE z:__group__ 0 9"], ZSETS, group=LARGE),
    "XADD": Load(ENTRIES, group=LARGE),
    "XRANGE 10": Load(["XRANGE x:__group__ - + COUNT 10"], ENTRIES, group=LARGE, weight=2),
    "MSET 10": Load(["MSET" + " __key__ __data__" * 10], weight=10),
    "MGET 10": Load(["MGET" + TEN_KEYS], STRINGS, weight=10),
    "MULTI of 3": Load(["MULTI" + " ; SET __key__ __data__" * 3 + " ; EXEC"], weight=5),
    "rate limiter": Load([LIMITER], weight=5),
    "script": Load([f'EVAL "{COUNTER}" 1 __key__'], weight=3),
    "blocking queue": Load(["LPUSH queue __data__"], beside="BRPOP queue 1", weight=10),
    "PUBLISH": Load(["PUBLISH news __data__"], beside="SUBSCRIBE news", weight=3),
    "SCAN": Load(["SCAN 0 COUNT 100"], STRINGS, weight=30),
    "HSCAN large": Load(["HSCAN h:__group__ 0 COUNT 100"], HASHES, group=LARGE, weight=10),
    "SET over TLS": Load(STRINGS, is_tls=True),
    "GET over TLS": Load(["GET __key__"], STRINGS, is_tls=True),
    "JSON.SET to SET": Load(DOCUMENTS, instead=Load(TEXTS)),
    "JSON.GET to GET": Load(["JSON.GET __key__"], DOCUMENTS, instead=Load(["GET __key__"], TEXTS)),
    "CF.ADD, CF.DEL to SADD, SREM": Load(
        ["CF.ADD c m__id__ ; CF.DEL c m__id__"],
        ["CF.ADD c f__id__"],
        prepare=["CF.RESERVE c 1000000"],
        instead=Load(["SADD c m__id__ ; SREM c m__id__"], ["SADD c f__id__"]),
    ),
    "CMS.INCRBY to HINCRBY": filled_by(
        "CMS.INCRBY c m__id__ 1", "CMS.INITBYDIM c 2000 5", "HINCRBY c m__id__ 1"
    ),
    "TOPK.ADD to ZINCRBY": filled_by(
        "TOPK.ADD t m__id__", "TOPK.RESERVE t 50 2000 5 0.9", "ZINCRBY t 1 m__id__"
    ),
    "TDIGEST.ADD to ZADD": filled_by(
        "TDIGEST.ADD t __int__", "TDIGEST.CREATE t", "ZADD t __int__ m__id__"
    ),
    "FT.SEARCH to SMEMBERS": Load(
        ["FT.SEARCH i @tag:{t__group__} NOCONTENT"],
        TAGGED,
        group=10,
        weight=10,
        prepare=INDEX,
        instead=Load(["SMEMBERS s:__group__"], SETS, group=10, weight=10),
    ),
    "TS.ADD to SET": Load(
        ["TS.ADD t:__group__ * __int__ DUPLICATE_POLICY last"], group=10, instead=Load(STRINGS)
    ),
    "SET to WAIT 1": Load(
        STRINGS, instead=Load(["SET __key__ __data__ ; WAIT 1 0"]), needs_replicas=True
    ),
}
