#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Streams on one node: payloads to and from Redis, damaged ones, users, memory, and the disk.

The replies of the commands are in tests/golden/stream.txt and in the differential test.
"""

import random
import struct

import durable_node
import resp_client
import stream_replies
import tally
from durable_node import Node
from resp_client import Error
from server_process import ServerProcess
from tally import require, same, until

CRC_POLYNOMIAL = 0x95AC9329AC4BC9B5
# Around the sizes at which a listpack changes its encoding.
VALUES = [b"", b"0", b"127", b"128", b"-4096", b"4096", b"-32769", b"8388608", b"2147483648", b"01"]
VALUES += [b"v" * size for size in (63, 64, 125, 126, 4095, 4096, 16377, 16378, 16379)]

# DUMP of Redis 8.8 after: XADD s 1-1 a b; XGROUP CREATE s g 0; XREADGROUP GROUP g c STREAMS s >;
# XADD s IDMP p1 i1 * a b; XNACK s g FAIL IDS 1 1-1.
OF_REDIS_8 = (
    b"\x1b\x01\x10\x00\x00\x00\x00\x00\x00\x00\x01\x00\x00\x00\x00\x00\x00\x00\x0111\x00\x00\x00"
    b"\x0f\x00\x02\x01\x00\x01\x01\x01\x81a\x02\x00\x01\x02\x01\x00\x01\x00\x01\x81b\x02\x04\x01"
    b"\x02\x01\xf4\xeaa\xfc\xe0\xa2\x01\x00\x00\t\xdf\xff\x02\x81b\x02\x04\x01\xff\x02\x81\x00\x00"
    b"\x01\xa2\xe0\xfca\xeb\x00\x01\x01\x00\x00\x02\x01\x01g\x01\x01\x01\x01\x00\x00\x00\x00\x00"
    b"\x00\x00\x01\x00\x00\x00\x00\x00\x00\x00\x01\x00\x00\x00\x00\x00\x00\x00\x00\x01\x01\x01c"
    b"\xc4a\xfc\xe0\xa2\x01\x00\x00\xc4a\xfc\xe0\xa2\x01\x00\x00\x00\x01\x00\x00\x00\x00\x00\x00"
    b"\x00\x01\x00\x00\x00\x00\x00\x00\x00\x01@d@d\x01\x02p1\x01\x02i1\x81\x00\x00\x01\xa2\xe0"
    b"\xfca\xeb\x00\x01\x00\x0e\x00r\x9d\x90\x1ap\x06\xdd\xd7"
)


def sealed(body):
    """A payload of the body, which ends with its version."""
    crc = 0
    for byte in body:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (CRC_POLYNOMIAL if crc & 1 else 0)
    return body + struct.pack("<Q", crc)


def fill(client, key, count, values=VALUES):
    """Entries of several shapes, some deleted, and groups in the middle of their work."""
    adds = []
    for n in range(count):
        fields = ["f", values[n % len(values)]] + (["other", n] if n % 7 == 3 else [])
        adds.append(["XADD", key, "%d-%d" % (1 + n // 3, n % 3 * 1000), *fields])
    client.pipeline(adds)
    client.must("XDEL", key, "1-1000", "3-0")
    client.must("XGROUP", "CREATE", key, "idle", "$")
    client.must("XGROUP", "CREATE", key, "g", "0")
    client.must("XREADGROUP", "GROUP", "g", "ann", "COUNT", 4, "STREAMS", key, ">")
    client.must("XREADGROUP", "GROUP", "g", "bob", "COUNT", 3, "STREAMS", key, ">")
    client.must("XACK", key, "g", "1-0")
    client.must("XDEL", key, "2-0")


def state(client, key):
    full = client.must("XINFO", "STREAM", key, "FULL", "COUNT", 0)
    return stream_replies.described(full, {b"lag"})


def payloads_go_both_ways(options):
    with ServerProcess(options.server) as dyno, ServerProcess(options.reference) as redis:
        ours, theirs = dyno.client(), redis.client()
        theirs.must("CONFIG", "SET", "sanitize-dump-payload", "yes")
        for name, source, target in (("to", ours, theirs), ("from", theirs, ours)):
            fill(source, name, 500)
            source.must("XGROUP", "CREATE", name + ":empty", "g", "5-5", "MKSTREAM")
            for key in (name, name + ":empty"):
                target.must("RESTORE", key, 0, source.must("DUMP", key))
                same(state(target, key), state(source, key), key)


def a_payload_of_redis_8_is_read(options):
    with ServerProcess(options.server) as server:
        client = server.client()
        client.must("RESTORE", "s", 0, OF_REDIS_8)
        same(client.must("XLEN", "s"), 2)
        same(client.must("XPENDING", "s", "g", "-", "+", 9), [[b"1-1", b"", -1, 1]])
        same(client.must("DUMP", "s"), OF_REDIS_8)
        same(client.must("XAUTOCLAIM", "s", "g", "ann", 0, "-", "JUSTID"), [b"0-0", [b"1-1"], []])


def a_waiting_consumer_claims_what_becomes_idle(options):
    with ServerProcess(options.server) as server:
        client, waiting = server.client(), server.client()
        client.must("XADD", "s", 1, "f", "v")
        client.must("XGROUP", "CREATE", "s", "g", 0)
        client.must(*"XREADGROUP GROUP g ann STREAMS s >".split())
        same(client.must(*"XREADGROUP GROUP g bob BLOCK 1 CLAIM 999999 STREAMS s >".split()), None)
        read = "XREADGROUP GROUP g bob BLOCK 0 CLAIM 200 STREAMS s >".split()
        first, second, last = waiting.pipeline([read, read, ["PING"]])
        for deliveries, [[_, [entry]]] in enumerate((first, second), 1):
            same((entry[0], entry[2] >= 200, entry[3]), (b"1-0", True, deliveries))
        same(last, b"PONG")


def producers_and_releases_survive_a_crash(options):
    with Node() as node:
        with node.client() as client:
            client.must("XGROUP", "CREATE", "s", "g", 0, "MKSTREAM")
            client.must("XCFGSET", "s", "IDMP-DURATION", 86400)
            added = client.must("XADD", "s", "IDMP", "p", "m", "*", "f", "v")
            client.must("XNACK", "s", "g", "FAIL", "IDS", 1, added, "FORCE")
            before = client.must("XINFO", "STREAM", "s", "FULL")
        node.kill()
        node.start()
        with node.client() as client:
            same(client.must("XINFO", "STREAM", "s", "FULL"), before)
            same(client.must("XADD", "s", "IDMP", "p", "m", "*", "f", "v"), added)


def damaged_payloads_change_nothing(options):
    """Each byte is changed or is the last, with the right checksum. What is taken must work."""
    with Node() as node:
        client = node.client()
        fill(client, "s", 12, VALUES[:10])
        body = client.must("DUMP", "s")[:-8]
        draw = random.Random(1)
        refused = 0
        for at in range(len(body) - 2):
            changed = body[:at] + bytes([body[at] ^ 1 << draw.randrange(8)]) + body[at + 1 :]
            for damaged in (changed, body[:at] + body[-2:]):
                client.must("SET", "k", "before")
                reply = client.call("RESTORE", "k", 0, sealed(damaged), "REPLACE")
                if isinstance(reply, Error):
                    same((reply, client.must("GET", "k")), (b"ERR Bad data format", b"before"))
                    refused += 1
                    continue
                client.must("RESTORE", "copy", 0, client.must("DUMP", "k"), "REPLACE")
                same(state(client, "copy"), state(client, "k"))
        require(len(body) < refused < 2 * len(body) - 50, "%d were refused" % refused)


def users_need_the_category_and_all_keys(options):
    with ServerProcess(options.server) as server:
        client = server.client()
        client.must("ACL", "SETUSER", "ann", "on", "nopass", "~own*", "%R~log", "+@stream")
        client.must("AUTH", "ann", "any")
        client.must("XGROUP", "CREATE", "own", "g", 0, "MKSTREAM")
        same(client.must("XREAD", "STREAMS", "own", "log", 0, 0), None)
        for refused in ("XREAD STREAMS own other 0 0", "XADD log * f v", "XINFO STREAM other"):
            require(client.call(*refused.split()).startswith(b"NOPERM"), refused)


def streams_expire_and_are_evicted(options):
    limits = {"maxmemory": "24mb", "maxmemory-policy": "allkeys-lru"}
    with ServerProcess(options.server, limits) as server:
        client = server.client()
        client.pipeline([["XADD", "brief", "*", "f", "v"], ["PEXPIRE", "brief", 20]])
        until(lambda: client.must("DBSIZE") == 0, "the stream expires")
        client.pipeline([["XADD", "first", "*", "f", "v" * 4000]] * 100)
        usage = client.must("MEMORY", "USAGE", "first")
        require(400_000 < usage < 450_000, "MEMORY USAGE is %d" % usage)
        client.pipeline([["XADD", "s%d" % (n // 100), "*", "f", "v" * 4000] for n in range(10000)])
        require(10 < client.must("DBSIZE") < 70, "%d streams are left" % client.must("DBSIZE"))


def streams_survive_a_crash(options):
    with Node() as node:
        with node.client() as client:
            fill(client, "s", 40_000, VALUES[:12])
            client.must("XTRIM", "s", "MAXLEN", 39_000)
            client.must("COPY", "s", "copy")
            before = state(client, "s")
        for _ in range(2):
            node.crash()
            with node.client() as client:
                same([state(client, key) == before for key in ("s", "copy")], [True, True])
        with node.client() as client:
            read = client.must("XREADGROUP", "GROUP", "g", "ann", "COUNT", 1, "STREAMS", "s", ">")
            same(read[0][1], before[b"entries"][:1])


def streams_leave_memory(mode):
    """Many short streams go as a whole, and one that is larger than memory in pages."""
    with Node("everysec", ["--maxmemory", "24mb"], mode=mode) as node, node.client() as client:
        value = b"v" * 1000
        client.pipeline([["XADD", "long", n, "f", value] for n in range(1, 30_001)])
        client.must("XGROUP", "CREATE", "long", "g", 0)
        for n in range(300):
            fill(client, "s%d" % n, 100, [value])
        until(lambda: int(node.info()["storage_pages_written"]) > 100, "pages are written")
        expected = stream_replies.described(client.must("XINFO", "STREAM", "s299"))
        for n in range(0, 300, 10):
            same(stream_replies.described(client.must("XINFO", "STREAM", "s%d" % n)), expected)
        for first in range(1, 30_001, 1000):
            read = client.must(*"XREADGROUP GROUP g c COUNT 1000 STREAMS long >".split())
            entries = [[b"%d-0" % n, [b"f", value]] for n in range(first, first + 1000)]
            same(read[0][1] == entries, True)
        same(client.must("XTRIM", "long", "MAXLEN", 10), 29_990)
        same(resp_client.info(client, "stats")["evicted_keys"], "0")


def main():
    options = tally.arguments(__doc__).parse_args()
    durable_node.SERVER[:] = ServerProcess(options.server).words
    result = tally.Tally("streams")
    for case in (
        payloads_go_both_ways,
        a_payload_of_redis_8_is_read,
        a_waiting_consumer_claims_what_becomes_idle,
        producers_and_releases_survive_a_crash,
        damaged_payloads_change_nothing,
        users_need_the_category_and_all_keys,
        streams_expire_and_are_evicted,
        streams_survive_a_crash,
    ):
        result.run(case.__name__, case, options)
    for mode in ("spill", "durable"):
        result.run("streams_leave_memory " + mode, streams_leave_memory, mode)
    result.finish()


if __name__ == "__main__":
    main()
