# SPDX-License-Identifier: Apache-2.0
"""Rows C21 to C42 of the bad-input catalogue: keys, patterns, blocking, dumps, every command."""

import time

from bad_protocol import until_blocked
from bad_row import HIGH, LOW, MIB, NOT_FLOAT, NOT_INT, SYNTAX, WRONG_TYPE, expect, row
from resp_client import Error
from tally import ALLOWANCE, require, same
from waits import Waits

ROWS = []


def rows(name, **bounds):
    return row(ROWS, name, **bounds)


@rows("C21")
def scan_arguments(scene):
    client = scene.client()
    for cursor in ("abc", "18446744073709551616", "1x", " 1"):
        expect(client, ["SCAN", cursor], b"-invalid cursor")
    for words in (["COUNT", "0"], ["COUNT", "-1"]):
        expect(client, ["SCAN", "0"] + words, SYNTAX)
    expect(client, ["SCAN", "0", "COUNT", "9223372036854775808"], NOT_INT)
    for cursor in ("18446744073709551615", "1", "12345"):
        reply = client.must("SCAN", cursor)
        require(len(reply) == 2, "SCAN %s answered %r" % (cursor, reply))
    keys = {b"key:%d" % number for number in range(2000)}
    client.pipeline([["SET", key, "v"] for key in keys])
    same(client.call("SCAN", "0", "MATCH", b"x" * 524288, "COUNT", "100000")[1], [])
    client.call("SCAN", "0", "TYPE", "weird")
    seen, cursor, steps = set(), b"0", 0
    while True:
        cursor, part = client.must("SCAN", cursor, "COUNT", "10")
        seen.update(part)
        steps += 1
        client.pipeline([["SET", "new:%d:%d" % (steps, n), "v"] for n in range(20)])
        client.must("DEL", "new:%d:1" % steps)
        if cursor == b"0":
            break
        require(steps < 20000, "SCAN does not end while keys are added")
    require(keys <= seen, "SCAN missed %d keys that were there all the time" % len(keys - seen))


@rows("C22")
def glob_patterns(scene):
    client = scene.client()
    client.must("SET", b"a" * 5000, "v")
    for pattern in (b"a*" * 1000 + b"b", b"*?" * 1000 + b"z", b"[a-z]*" * 500 + b"!",
            b"a*?" * 1000):
        began = scene.server.cpu_seconds()
        client.call("KEYS", pattern)
        client.call("SCAN", "0", "MATCH", pattern, "COUNT", "1000")
        spent = scene.server.cpu_seconds() - began
        require(spent < 10 * ALLOWANCE, "%r took %.1f s of CPU" % (pattern[:12], spent))
    for pattern in ("[", "[^", "[a", "[a-", "\\", "a\\", "[\\", "[]", "[^]", "*[", "["):
        require(isinstance(client.call("KEYS", pattern), list), "KEYS %r" % pattern)
    same(client.call("KEYS", b"x" * (2 * MIB)), [])
    listener = scene.client()
    listener.must("PSUBSCRIBE", b"a*" * 1000 + b"b")
    listener.must("PSUBSCRIBE", b"*?" * 1000 + b"z")
    began = scene.server.cpu_seconds()
    same(client.must("PUBLISH", b"a" * 5000, "v"), 0)
    spent = scene.server.cpu_seconds() - began
    require(spent < 10 * ALLOWANCE, "PUBLISH past two patterns took %.1f s of CPU" % spent)


@rows("C23")
def sort_limits(scene):
    client = scene.client()
    client.must("RPUSH", "l", "3", "1", "2")
    same(client.call("SORT", "l", "LIMIT", "-1", HIGH), [b"1", b"2", b"3"])
    same(client.call("SORT", "l", "LIMIT", "9223372036854775806", "3"), [])
    same(client.call("SORT", "l", "LIMIT", "1", HIGH), [b"2", b"3"])
    same(len(client.must("SORT", "l", "BY", "*->*")), 3)
    same(len(client.must("SORT", "l", *["GET", "#"] * 10000)), 30000)
    same(client.call("SORT", "l", "DESC", "STORE", "l"), 3)
    same(client.call("LRANGE", "l", "0", "-1"), [b"3", b"2", b"1"])
    expect(client, ["SORT", "l", "LIMIT", "a", "b"], NOT_INT)


@rows("C24")
def crafted_hyperloglogs(scene):
    client = scene.client()
    corrupt = (b"-INVALIDOBJ", b"-WRONGTYPE")
    head = b"HYLL%c\x00\x00\x00" + b"\x00" * 7 + b"\x80"
    bodies = [
        b"HYLL",
        b"HYLL" + b"\x00" * 11,
        head % 2,
        head % 0,
        head % 0 + b"x" * 100,
        head % 255 + b"\x00" * 12288,
        head % 1 + b"\x7f\xff\x7f\xff",
        head % 1 + b"\x7f\xff" * 5000,
        head % 1 + b"\x7f",
        head % 1 + b"\x80" * 20000,
        head % 1 + b"\x00" * 10,
        head % 1 + b"\xff" * 16385,
        head % 1,
    ]
    client.must("PFADD", "good", "a", "b")
    for body in bodies:
        client.must("SET", "h", body)
        expect(client, ["PFCOUNT", "h"], *corrupt)
        for words in (["PFADD", "h", "x", "y", "z"], ["PFMERGE", "out", "good", "h"]):
            reply = client.call(*words)
            require(
                isinstance(reply, Error) or reply in (0, 1, b"OK"), "%r answered %r" % (words,
                    reply)
            )
        client.call("PFCOUNT", "good", "h")
        same(client.call("PFCOUNT", "good"), 2)
    generator = __import__("random").Random(7)
    for _ in range(300):
        body = bytearray(head % generator.choice((0, 1)))
        body += generator.randbytes(generator.choice((0, 1, 2, 30, 3000, 12288)))
        client.must("SET", "h", bytes(body))
        for words in (["PFCOUNT", "h"], ["PFADD", "h", "q"], ["PFMERGE", "m", "h"], ["PFCOUNT",
                "m", "h"]):
            client.call(*words)
        client.must("DEL", "m")


@rows("C25")
def geo_limits(scene):
    client = scene.client()
    for lon, lat in (("181", "1"), ("1", "90"), ("-180.0001", "1"), ("1", "85.06")):
        expect(client, ["GEOADD", "g", lon, lat, "m"], b"-invalid longitude,latitude pair")
    for lon, lat in (("nan", "1"), ("1", "nan"), ("x", "1")):
        expect(client, ["GEOADD", "g", lon, lat, "m"], NOT_FLOAT, b"-invalid longitude")
    client.must("GEOADD", "g", "1", "1", "m", "2", "2", "n")
    base = ["GEOSEARCH", "g", "FROMLONLAT", "1", "1"]
    expect(client, base + ["BYRADIUS", "-1", "m"], b"-radius cannot be negative")
    expect(client, base + ["BYRADIUS", "nan", "m"], b"-need numeric radius", b"-negative")
    expect(client, base + ["BYBOX", "-1", "1", "m"], b"-height or width cannot be negative")
    expect(client, base + ["BYBOX", "nan", "nan", "m"], b"-need numeric")
    expect(client, base + ["BYRADIUS", "1", "m", "COUNT", "-1"], b"-COUNT must be > 0")
    expect(client, base + ["BYRADIUS", "1", "m", "COUNT", "0"], b"-COUNT must be > 0")
    require(isinstance(client.call(*base, "BYRADIUS", "1e308", "km"), list), "a huge radius")
    require(isinstance(client.call(*base, "BYBOX", "1e308", "1e308", "km"), list), "a huge box")
    same(client.call("GEOSEARCHSTORE", "g", "g", "FROMMEMBER", "m", "BYRADIUS", "1", "m"), 1)
    same(client.call("ZRANGE", "g", "0", "-1"), [b"m"])


@rows("C26", rss_mib=256)
def lcs_of_long_strings(scene):
    client = scene.client()
    size = 8 * MIB
    client.must("SET", "a", b"a" * size)
    client.must("SET", "b", b"b" * size)
    before = scene.server.reset_peak_rss()
    expect(client, ["LCS", "a", "b"], b"-memory", b"-too long")
    grown = scene.server.peak_rss() - before
    require(grown < 64 * MIB * ALLOWANCE, "%d MiB were taken before refusing" % (grown // MIB))
    client.must("MSET", "a", "ohmytext", "b", "mynewtext")
    expect(client, ["LCS", "a", "b", "IDX", "MINMATCHLEN", LOW], *[client.must("LCS", "a", "b",
        "IDX")])
    expect(client, ["LCS", "a", "b", "LEN", "IDX"], b"-If you want both the length and indexes")


@rows("C27")
def dangerous_commands(scene):
    client = scene.client()
    for words in (
        ["MODULE", "LOAD", "/tmp/evil.so"],
        ["DEBUG", "SEGFAULT"],
        ["DEBUG", "SLEEP", "1000000000"],
        ["MIGRATE", "127.0.0.1", "1", "k", "0", "10000000000000000000"],
        ["CLUSTER", "RESET"],
        ["CONFIG", "SET", "dir", "/etc"],
        ["CONFIG", "SET", "dbfilename", "../../x"],
        ["SHUTDOWN", "NOSAVE", "SAVE"],
        ["SLAVEOF", "127.0.0.1", "x"],
    ):
        waits = Waits(scene.server.process.pid)
        with waits.measure():
            reply = client.call(*words)
        require(isinstance(reply, Error), "%r answered %r" % (words, reply))
        waits.require_under(10, repr(words))
    same(client.call("PING"), b"PONG")


@rows("C28")
def config_values(scene):
    client = scene.client()
    for name, value in (
        ("maxmemory", "-1"),
        ("maxmemory", "1qb"),
        ("maxmemory", "abcgb"),
        ("maxmemory", "abc"),
        ("maxmemory-policy", "nope"),
        ("client-output-buffer-limit", "garbage"),
        ("client-output-buffer-limit", "normal 1 2"),
        ("client-output-buffer-limit", "nosuch 0 0 0"),
        ("proto-max-bulk-len", "9223372036854775808"),
        ("proto-max-bulk-len", "-1"),
        ("proto-max-bulk-len", "513mb"),
        ("maxclients", "0"),
        ("maxclients", "-5"),
        ("timeout", "-1"),
        ("databases", "17"),
        ("port", "abc"),
        ("nosuchname", "1"),
    ):
        reply = client.call("CONFIG", "SET", name, value)
        require(isinstance(reply, Error), "CONFIG SET %s %s answered %r" % (name, value, reply))
    if not scene.is_redis:  # Redis 7.0 lets these wrap around.
        for value in ("99999999999999999999gb", "18446744073709551616"):
            expect(client, ["CONFIG", "SET", "maxmemory", value],
                b"-argument must be a memory value")
    same(client.must("CONFIG", "GET", "maxmemory"), [b"maxmemory", b"0"])
    same(client.call("SET", "k", "v"), b"OK")


CRC_POLYNOMIAL = 0x95AC9329AC4BC9B5
CRC_TABLE = []
for _byte in range(256):
    _crc = _byte
    for _ in range(8):
        _crc = (_crc >> 1) ^ (CRC_POLYNOMIAL if _crc & 1 else 0)
    CRC_TABLE.append(_crc)


def signed(body):
    """A dump payload with a checksum that fits (CRC-64/Jones)."""
    crc = 0
    for byte in body:
        crc = CRC_TABLE[(crc ^ byte) & 255] ^ (crc >> 8)
    return bytes(body) + crc.to_bytes(8, "little")


@rows("C29", kept_mib=4)
def crafted_dumps(scene):
    client = scene.client()
    if scene.is_redis:
        client.must("CONFIG", "SET", "sanitize-dump-payload", "yes")
    bad = (b"-DUMP payload version or checksum are wrong", b"-Bad data format")
    client.must("SET", "string", "x" * 100)
    client.must("SET", "number", "12345")
    client.must("RPUSH", "list", *["e%d" % n for n in range(50)], "7", "70000")
    client.must("SADD", "ints", "1", "2", "70000")
    client.must("SADD", "set", "a", "b", "c")
    client.must("HSET", "hash", "f", "v", "g", "1")
    client.must("ZADD", "zset", "1", "a", "2.5", "b", "inf", "c")
    keys = ["string", "number", "list", "ints", "set", "hash", "zset"]
    first = client.call("DUMP", "string")
    if isinstance(first, Error):
        raise AssertionError("DUMP answered %r" % first)
    dumps = {key: client.must("DUMP", key) for key in keys}
    for key, dump in dumps.items():
        same(signed(dump[:-8]), dump, "the checksum of " + key)
        same(client.call("RESTORE", "copy", "0", dump, "REPLACE"), b"OK", key)
        if key in ("string", "number", "list", "ints"):
            same(client.call("DUMP", "copy"), dump, key)
        for cut in range(0, len(dump), 7):
            expect(client, ["RESTORE", "bad", "0", dump[:cut]], *bad)
        flipped = bytearray(dump)
        flipped[len(dump) // 2] ^= 1
        expect(client, ["RESTORE", "bad", "0", bytes(flipped)], *bad)
        expect(client, ["RESTORE", "bad", "-1", dump], b"-Invalid TTL value, must be >= 0")
        expect(client, ["RESTORE", "copy", "0", dump], b"-BUSYKEY")
    generator = __import__("random").Random(11)
    readers = ("GET", "HGETALL", "SMEMBERS", "LLEN", "ZCARD")
    for dump in dumps.values():
        body = dump[:-8]
        for _ in range(400 if scene.long else 150):
            crafted = bytearray(body)
            for _ in range(generator.randint(1, 3)):
                crafted[generator.randrange(len(crafted) - 2)] = generator.randrange(256)
            reply = client.call("RESTORE", "fuzz", "0", signed(bytes(crafted)), "REPLACE")
            if reply == b"OK":
                for reader in readers:
                    client.call(reader, "fuzz")
                client.call("LRANGE", "fuzz", "0", "-1")
                client.call("ZRANGE", "fuzz", "0", "-1", "WITHSCORES")
                client.call("DUMP", "fuzz")
                client.call("DEL", "fuzz")
            else:
                require(b"Bad data format" in reply or b"checksum" in reply, repr(reply))
    for kind in (255, 250, 128, 6, 7):
        expect(client, ["RESTORE", "bad", "0", signed(bytes([kind]) + b"\x01a\x0a\x00")], *bad)


def rdb_length(number):
    return b"\x80" + number.to_bytes(4, "big")


@rows("C29")
def a_dump_that_repeats_a_field(scene):
    """LZF makes 26 MB of it; each field that was kept took 24 times as much."""
    client = scene.client()
    if scene.is_redis:
        client.must("CONFIG", "SET", "sanitize-dump-payload", "yes")
    copies = 100_000
    size = 9 + 264 * copies
    head = size.to_bytes(4, "little") + b"\xff\xff" + b"\x01\x01"
    packed = b"\x07" + head + b"\xe0\xff\x01" * copies + b"\x00\xff"
    body = b"\x10\xc3" + rdb_length(len(packed)) + rdb_length(size) + packed + b"\x0a\x00"
    before = scene.server.reset_peak_rss()
    expect(client, ["RESTORE", "bad", "0", signed(body)], b"-Bad data format")
    grown = scene.server.peak_rss() - before
    require(grown < 100 * MIB * ALLOWANCE, "it took %d MiB" % (grown // MIB))


def colliding_names(count):
    """Names with one value of libstdc++'s std::hash, a MurmurHash2 with a known seed."""
    factor, end = 0xC6A4A7935BD1E995, 1 << 64

    def mix(word, by):
        word = word * by % end
        return (word ^ word >> 47) * by % end

    start, inverse = 0xC70F6907 ^ 16 * factor % end, pow(factor, -1, end)
    seconds = (mix((start ^ mix(i, factor)) * factor % end, inverse) for i in range(count))
    return [i.to_bytes(8, "little") + each.to_bytes(8, "little") for i, each in enumerate(seconds)]


@rows("C29", kept_mib=16)
def names_that_collide(scene):
    """Each of these took seconds."""
    names = colliding_names(40_000)
    body = b"\x02" + rdb_length(len(names)) + b"".join(b"\x10" + name for name in names)
    client, listener = scene.client(), scene.client()
    restore = ["RESTORE", "set", "0", signed(body + b"\x0a\x00")]
    began = scene.server.cpu_seconds()
    client.must(*restore)
    client.must("SADD", "other", *names[1:], "a", "b")
    same(client.must("ZDIFF", 2, "other", "set"), [b"a", b"b"])
    listener.send("SUBSCRIBE", *names)
    listener.read_all(len(names))
    took = scene.server.cpu_seconds() - began
    require(took < 2 * ALLOWANCE, "it took %.1f s of CPU" % took)


@rows("C32")
def transactions(scene):
    client, other = scene.client(), scene.client()
    replies = client.pipeline([["SET", "k", "v", "PX", "1000"], ["WATCH", "k"], ["EXISTS", "k"]])
    require(replies[-1] == 1, "the key has expired before WATCH")
    time.sleep(1.05)
    client.must("MULTI")
    client.must("PING")
    same(client.call("EXEC"), None)
    client.must("SET", "k", "v")
    client.must("WATCH", "k")
    other.must("FLUSHALL")
    client.must("MULTI")
    client.must("SET", "never", "1")
    same(client.call("EXEC"), None)
    client.must("MULTI")
    expect(client, ["MULTI"], b"-MULTI calls can not be nested")
    expect(client, ["WATCH", "k"], b"-WATCH inside MULTI is not allowed")
    client.must("SET", "half", "1")
    expect(client, ["SET", "half"], b"-wrong number of arguments")
    expect(client, ["EXEC"], b"-EXECABORT Transaction discarded because of previous errors.")
    same(client.call("EXISTS", "half", "never"), 0)
    expect(client, ["EXEC"], b"-EXEC without MULTI")
    expect(client, ["DISCARD"], b"-DISCARD without MULTI")


@rows("C33", rss_mib=160)
def blocked_crowds(scene):
    client = scene.client()
    expect(client, ["BLPOP", "q", "-1"], b"-timeout is negative")
    expect(client, ["BLPOP", "q", "nan"], b"-timeout is not a float or out of range")
    expect(client, ["BLPOP", "q", "abc"], b"-timeout is not a float or out of range")
    expect(client, ["BLPOP", "q", "1e308"], b"-out of range", b"-timeout is negative")
    same(client.call("BLPOP", "q", "0.0000001"), None)
    count = 2000 if scene.long else 300
    crowd = [scene.client() for _ in range(count)]
    for number, waiting in enumerate(crowd):
        waiting.send("BLPOP", "q", "0")
        if number < 20:
            until_blocked(client, number + 1)
    until_blocked(client, count)
    client.must("DEL", "q")
    client.must("SET", "q", "string")
    client.must("DEL", "q")
    client.must("RPUSH", "other", "first")
    client.must("RENAME", "other", "q")
    same(crowd[0].read(), [b"q", b"first"], "the first to wait")
    for number in range(1, 10):
        client.must("RPUSH", "q", str(number))
        same(crowd[number].read(), [b"q", b"%d" % number], "by arrival")
    client.must("FLUSHALL")
    for waiting in crowd[10:20]:
        waiting.close()
    until_blocked(client, count - 20)
    client.must("RPUSH", "q", *[str(number) for number in range(20, count)])
    served = [int(crowd[number].read()[1]) for number in range(20, count)]
    same(sorted(served), list(range(20, count)), "lost or doubled")
    same(client.call("EXISTS", "q"), 0)


@rows("C35")
def onto_itself(scene):
    client = scene.client()
    client.must("SET", "k", "v")
    same(client.call("RENAME", "k", "k"), b"OK")
    same(client.call("RENAMENX", "k", "k"), 0)
    expect(client, ["COPY", "k", "k"], b"-source and destination objects are the same")
    expect(client, ["RENAME", "none", "none"], b"-no such key")
    client.must("SADD", "s", "a")
    same(client.call("SMOVE", "s", "s", "a"), 1)
    same(client.call("SMEMBERS", "s"), [b"a"])
    client.must("ZADD", "z", "1", "a", "2", "b")
    same(client.call("ZUNIONSTORE", "z", "2", "z", "z"), 2)
    same(client.call("ZSCORE", "z", "b"), b"4")
    client.must("RPUSH", "l", "a")
    same(client.call("LMOVE", "l", "l", "LEFT", "RIGHT"), b"a")
    same(client.call("LRANGE", "l", "0", "-1"), [b"a"])
    same(client.call("SINTERSTORE", "s", "s", "none"), 0)
    same(client.call("EXISTS", "s"), 0)
    expect(client, ["GETDEL", "l"], WRONG_TYPE)
    same(client.call("EXISTS", "l"), 1)


@rows("C36")
def databases(scene):
    client = scene.client()
    for number in ("2147483648", "16", "-1"):
        expect(client, ["SELECT", number], b"-out of range", b"-invalid DB index")
    for number in ("x", "", " 1", "9223372036854775808"):
        expect(client, ["SELECT", number], b"-invalid DB index", NOT_INT)
    expect(client, ["SWAPDB", "0", "16"], b"-out of range")
    expect(client, ["SWAPDB", "x", "0"], b"-invalid first DB index")
    client.must("SET", "k", "v")
    expect(client, ["MOVE", "k", "16"], b"-out of range")
    expect(client, ["MOVE", "k", "0"], b"-source and destination objects are the same")
    same(client.call("GET", "k"), b"v")


@rows("C37", rss_mib=160)
def odd_keys(scene):
    client = scene.client()
    large = b"k" * (16 * MIB)
    for key in (b"", b"\x00", b"\xff\xfe\xc0", b"\r\n", b"$1\r\nx\r\n", b"{", b"}", b"{}", b"%s",
            large):
        same(client.call("SET", key, "v"), b"OK", repr(key[:10]))
        same(client.call("GET", key), b"v", repr(key[:10]))
        same(client.call("RENAME", key, key + b"2"), b"OK", repr(key[:10]))
        same(client.call("DEL", key + b"2"), 1, repr(key[:10]))
    client.must("SET", "a\r\nmaxmemory:0", "v")
    info = client.must("INFO")
    require(b"a\r\nmaxmemory" not in info, "a key shows up in INFO")


@rows("C38")
def chosen_keys(scene):
    """Who knows where keys lie can choose thousands that lie together: only the server knows."""
    keys = [b"key:%d" % number for number in range(100)]
    orders = set()
    for _ in range(2):
        with scene.fresh_server() as server, server.client() as client:
            client.pipeline([["SET", key, "v"] for key in keys])
            orders.add(tuple(client.must("KEYS", "*")))
    same(len(orders), 2)


@rows("C39", rss_mib=400)
def large_deletes(scene):
    client, other = scene.client(), scene.client()
    count = 2000000 if scene.long else 300000
    for start in range(0, count, 10000):
        client.must("SADD", "big", *["member:%d" % n for n in range(start, start + 10000)])
    same(len(client.must("SMEMBERS", "big")), count)
    client.send("UNLINK", "big")
    waits = Waits(scene.server.process.pid)
    for _ in range(200):
        with waits.measure():
            other.must("PING")
    same(client.read(), 1)
    waits.require_under(ALLOWANCE, "another client's PING")


NEVER = {
    b"shutdown", b"monitor", b"subscribe", b"psubscribe", b"ssubscribe", b"sync", b"psync",
        b"debug",
    b"replicaof", b"slaveof", b"failover", b"quit", b"reset", b"client", b"config", b"flushall",
    b"flushdb", b"swapdb", b"hello", b"select", b"auth", b"save", b"bgsave", b"bgrewriteaof",
    b"script", b"eval", b"evalsha", b"eval_ro", b"evalsha_ro", b"fcall", b"fcall_ro", b"function",
    b"multi", b"exec", b"discard", b"acl", b"cluster", b"migrate", b"module", b"ring", b"wait",
    b"waitaof", b"pfdebug", b"pfselftest", b"replconf", b"restore-asking", b"asking", b"latency",
    b"slowlog", b"command", b"unsubscribe", b"punsubscribe", b"sunsubscribe", b"role", b"lastsave",
    b"readonly", b"readwrite", b"info", b"time", b"dbsize", b"memory", b"randomkey", b"watch",
    b"unwatch", b"echo", b"ping", b"keys",
}  # fmt: skip

BLOCKING = {b"blpop", b"brpop", b"blmove", b"brpoplpush", b"blmpop", b"bzpopmin", b"bzpopmax",
    b"bzmpop",
            b"xread", b"xreadgroup"}  # fmt: skip


@rows("C41", kept_mib=8)
def every_command(scene):
    client = scene.client()
    fills = [["SET", "string", "1"], ["RPUSH", "list", "x"], ["SADD", "set", "x"]]
    fills += [["ZADD", "zset", "1", "x"], ["HSET", "hash", "x", "1"], ["DEL", "none"]]
    table = client.must("COMMAND")
    require(len(table) > 100, "COMMAND lists %d commands" % len(table))
    wrong = b"wrong number of arguments for '"
    for entry in table:
        name, arity = bytes(entry[0]), entry[1]
        if name in NEVER:
            continue
        for count in range(0, 10):
            words = [name] + [b"x"] * count
            fits = len(words) == arity if arity > 0 else len(words) >= -arity
            if fits and name in BLOCKING:
                continue
            reply = client.call(*words)
            if not fits:
                require(
                    isinstance(reply, Error) and wrong in reply,
                    "%s with %d arguments answered %r" % (name, count, reply),
                )
        least = abs(arity)
        if name in BLOCKING or len(entry) < 4 or entry[3] != 1:
            continue
        for fill in fills:
            key, commands = fill[1], []
            for value in (b"x", b"1", b"", LOW.encode(), HIGH.encode()):
                if value == HIGH.encode() and name in (b"setbit", b"setrange"):
                    continue
                words = [name, key] + [value] * max(0, least - 2)
                commands += [["DEL", key], fill, words]
            client.pipeline(commands)
    same(client.call("ECHO", "still here"), b"still here")


@rows("C42")
def long_waits(scene):
    client = scene.client()
    expect(client, ["WAIT", "0", "-1"], b"-timeout is negative")
    expect(client, ["WAIT", "x", "1"], NOT_INT, b"-out of range")
    same(client.call("WAIT", "0", "0"), 0)
    client.must("SET", "k", "v")
    expect(client, ["OBJECT", "FREQ", "k"], b"-An LFU maxmemory policy is not selected", 0, 1, 5)
    expect(client, ["CLIENT", "PAUSE", "9223372036854775808"], b"-timeout is not an integer")
    expect(client, ["CLIENT", "PAUSE", "-1"], b"-timeout is negative")
    expect(client, ["CLIENT", "PAUSE", HIGH], b"-out of range", b"OK")
    client.must("CLIENT", "UNPAUSE")
    same(client.call("SET", "k", "w"), b"OK")
