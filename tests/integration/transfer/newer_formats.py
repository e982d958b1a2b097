#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The files, payloads and replication streams of Redis 8.12 and Valkey 9.2, and of later versions.

Redis 8.12.2 and Valkey 9.2.2 have written the files in samples/. The other bytes are made here.
"""

import os
import socket
import struct

import local_ring
from moved_data import Dyno, await_true, import_file
from old_encodings import LATE_MS, listpack, payload, string
from rdb_files import FileTest, rdb, read, string_key
from resp_client import encode
from server_process import status_kb
from tally import PATIENCE

SAMPLES = os.path.join(os.path.dirname(os.path.abspath(__file__)), "samples")
REDIS, VALKEY = b"REDIS0017", b"VALKEY081"
OF_FILE, OF_STREAM = 1, 2
NAMES = b"\x02\x01a\x02bb"
PACKED_NAMES = listpack(b"\x81a", b"\x82bb")
VALUES = b"\xc0\x07\x01y"
PACKED_VALUES = listpack(b"\x05", b"\x07", b"\x81y")  # The ID of the template comes first.
TEMPLATE = b"\xf2\x05" + NAMES
COMPACT_HASH = [b"a", b"7", b"bb", b"y"]


def sample(name):
    return read(os.path.join(SAMPLES, name + ".rdb"))


def lz4(*blocks, kind=OF_FILE):
    """A frame of blocks that are stored as they are. That of a stream has no end."""
    frame = b"\x04\x22\x4d\x18\x40\x40\xc0"
    frame += b"".join(struct.pack("<I", len(block) | 1 << 31) + block for block in blocks)
    return b"VCS\x01\x01\x00" + bytes([kind]) + frame + bytes(4 if kind == OF_FILE else 0)


def zstd(*blocks):
    """A frame of blocks as they are, or for a number of so many zeros."""
    frame = b"\x28\xb5\x2f\xfd\x00\x58"
    for block in blocks:
        head, body = (block << 3 | 2, b"\0") if isinstance(block, int) else (len(block) << 3, block)
        frame += head.to_bytes(3, "little") + body
    return b"VCS\x01\x02\x00\x01" + frame + b"\x01\0\0"


def aux(name, value):
    return b"\xfa" + string(name) + string(value)


class FormatTest(FileTest):
    def nodes_with(self, data, skips=False):
        """One that has started on the file, and one that has imported it."""
        path = self.write(data)
        flag = "--import-skip-unknown=" + ("yes" if skips else "no")
        with Dyno(flag, folder=self.folder) as node:
            yield node, node.log()
        with Dyno() as node:
            done = import_file(node, path, *["--skip-unknown"] * skips)
            self.assertEqual(done.returncode, 0, done.stderr)
            yield node, done.stderr

    def require_refusals(self, *cases):
        with Dyno() as node:
            for data, message in cases:
                with self.subTest(message):
                    done = import_file(node, self.write(data))
                    self.assertRegex(done.stderr, message)
                    self.assertEqual((done.returncode, node.must("DBSIZE")), (1, 0))


class FilesTest(FormatTest):
    def test_the_types_that_all_have(self):
        for name in "redis-8.12-plain", "valkey-9.2-plain", "valkey-9.2-lz4":
            for node, _ in self.nodes_with(sample(name)):
                for command, reply in (
                    ("DBSIZE", 8),
                    ("MGET greeting session", [b"hello", b"abc"]),
                    ("PEXPIRETIME session", LATE_MS),
                    ("HMGET user name age", [b"Ann", b"30"]),
                    ("HPEXPIRETIME user FIELDS 2 name age", [-1, LATE_MS]),
                    ("LRANGE queue 0 -1", [b"a", b"b", b"c"]),
                    ("SMISMEMBER tags x y", [1, 1]),
                    ("ZRANGE board 0 -1 WITHSCORES", [b"a", b"1", b"b", b"2"]),
                    ("XRANGE events - +", [[b"1-1", [b"k", b"v"]]]),
                    ("XPENDING events g", [1, b"1-1", b"1-1", [[b"c", b"1"]]]),
                    ("PFCOUNT seen", 2),
                ):
                    self.assertEqual(node.must(*command.split()), reply, (name, command))

    def test_the_newer_types_of_redis(self):
        for node, _ in self.nodes_with(sample("redis-8.12-new-types")):
            self.assertEqual(node.must("DBSIZE"), 7)
            self.assertEqual(node.must("ARSCAN", "array", 0, 2**9), [[5, b"five"]])
            self.assertEqual(node.must("ARGET", "array", 10**6), b"far")
            self.assertEqual(node.must("BITRANGEINTARRAY", "bitmap", 0, -1), [7, 4 * 10**9])
            self.assertEqual(node.must("VCARD", "vectors"), 2)
            self.assertEqual(node.must("HMGET", "user:2", "name", "town"), [b"b", b"y"])
            ends = node.must("SEXPIRETIME", "members", "MEMBERS", 2, "a", "b")
            self.assertEqual(ends, [-1, 4102444800])
            self.assertEqual(node.must("BLESS", "GET", "kept"), [b"NO-EVICT"])

    def test_types_that_dyno_lacks_are_named(self):
        path_hash = b"\x17\x01p\x01\x02/a\x01\x01f\x01v"
        data = rdb(path_hash, string_key(b"k", b"v"), header=VALKEY)
        for node, told in self.nodes_with(data, skips=True):
            self.assertEqual(node.must("KEYS", "*"), [b"k"])
            self.assertIn("path hash", told)

    def test_compact_hashes(self):
        of_payloads = [b"\x1d\x00" + PACKED_NAMES + PACKED_VALUES, b"\x1f\x01" + NAMES + VALUES,
                       b"\x1d\x01" + NAMES + PACKED_VALUES, b"\x1f\x00" + PACKED_NAMES + VALUES]
        objects = of_payloads + [b"\x1e" + PACKED_VALUES, b"\x20\x05" + VALUES]
        keys = [each[:1] + string(b"h%d" % n) + each[1:] for n, each in enumerate(objects)]
        for node, _ in self.nodes_with(rdb(TEMPLATE, *keys, header=REDIS)):
            for n, each in enumerate(of_payloads):
                node.must("RESTORE", "restored%d" % n, 0, payload(each, 17))
            self.assertEqual(node.must("DBSIZE"), 10)
            for key in node.must("KEYS", "*"):
                self.assertEqual(node.must("HGETALL", key), COMPACT_HASH, key)

    def test_sets_whose_members_have_or_had_ttls(self):
        packed = b"\x22\x01p" + bytes(8) + listpack(b"\x81a", b"\x00", b"\x81b", b"\x00")
        large = b"\x23\x01l" + bytes(8) + b"\x02\x00\x01a\x00\x01b"
        for node, _ in self.nodes_with(rdb(packed, large, header=REDIS)):
            for key in "pl":
                self.assertEqual(sorted(node.must("SMEMBERS", key)), [b"a", b"b"])
        timed = b"\x23\x01l" + struct.pack("<Q", LATE_MS) + b"\x01\x01\x01a"
        for node, _ in self.nodes_with(rdb(timed, header=REDIS)):
            self.assertEqual(node.must("SPEXPIRETIME", "l", "MEMBERS", 1, "a"), [LATE_MS])

    def test_writes_inside_a_snapshot_of_valkey(self):
        items = [string_key(b"n", b"1"), b"\xf2" + encode(["INCR", "n"]), b"\xfe\x01",
                 b"\xf2" + encode(["RPUSH", "l", "x" * 600_000]), string_key(b"k", b"v")]
        for node, _ in self.nodes_with(rdb(*items, header=VALKEY)):
            with node.client() as client:
                self.assertEqual(client.must("MGET", "n", "k"), [b"2", None])
                client.must("SELECT", 1)
                self.assertEqual(client.must("LPOP", "l") + client.must("GET", "k"),
                                 b"x" * 600_000 + b"v")

    def test_a_value_that_spans_many_compressed_blocks(self):
        head = VALKEY + b"\0\x01k\x80" + struct.pack(">I", 2_000_000)
        for node, _ in self.nodes_with(zstd(head, *[100_000] * 20, b"\xff", 8) + b"trailing"):
            self.assertEqual(node.must("GET", "k"), bytes(2_000_000))

    def test_a_later_version_is_read_up_to_what_is_new(self):
        key = string_key(b"k", b"v")
        for header in b"REDIS0018", b"VALKEY082":
            for node, _ in self.nodes_with(rdb(key, header=header)):
                self.assertEqual(node.must("GET", "k"), b"v")
        self.require_refusals(
            (rdb(key, b"\x28\x03new", header=b"REDIS0018"), '"new".*type 40.*version 18.*up to 17'),
            (rdb(key, b"\xf0", header=b"REDIS0018"), "opcode 240 is unknown"),
            # In Redis, this type is a hash.
            (rdb(b"\x18\x03new" + bytes(9), header=b"VALKEY082"), '"new".*type 24.*up to 81'),
        )

    def test_damaged_files(self):
        whole = rdb(string_key(b"k", b"v"), header=VALKEY)
        self.require_refusals(
            (b"VCS\x01\x07\x00\x01" + whole, "expected Valkey's header"),
            (lz4(whole, kind=OF_STREAM), "expected Valkey's header of an RDB file"),
            (lz4(whole)[:-1], "ends early"),
            (lz4(whole[:-9]), "ends early"),
            (lz4(whole, b"more"), "expected the end of the compressed data"),
            (lz4(lz4(whole)), "expected an RDB file"),
            (lz4(VALKEY + b"\0\x01k\x80\xf0\0\0\0"), 'key "k".*ends early'),
            (rdb(b"\x1e\x01h" + PACKED_VALUES, header=REDIS), '"h".*lacks the fields'),
            (rdb(TEMPLATE, TEMPLATE, header=REDIS), "comes twice"),
            (rdb(b"\xf2\x00\x81" + b"\x7f" * 8, header=REDIS), "damaged"),
            (rdb(b"\xf2PING\r\n", header=VALKEY), "expected a command"),
        )

    def test_no_damage_of_a_compressed_file_goes_unnoticed(self):
        sound = sample("valkey-9.2-lz4")
        places = range(3, len(sound), 29)
        flipped = [sound[:at] + bytes([sound[at] ^ 4]) + sound[at + 1:] for at in places]
        self.require_refusals(*[(data, "at offset") for data in flipped],
                              *[(sound[:at], "ends early") for at in places])


class PayloadsTest(FormatTest):
    def test_versions_and_checksums(self):
        with Dyno() as node:
            for version in 15, 17, 18, 81, 82:
                node.must("RESTORE", version, 0, payload(b"\0\x01v", version))
            # So Redis passes on HIMPORT SET.
            node.must("RESTORE", "h", 0, b"\x1f\x01" + NAMES + VALUES + b"\x11\0" + bytes(8))
            self.assertEqual(node.must("HGETALL", "h"), COMPACT_HASH)
            timed_hash = b"\x18" + bytes(8) + b"\x01\x00\x01f\x01v"
            node.must("RESTORE", "timed", 0, payload(timed_hash, 17))
            self.assertRegex(node.call("RESTORE", "k", 0, payload(timed_hash, 82)), b"version")

    def test_damaged_compact_hashes(self):
        with Dyno() as node:
            before = status_kb(node.process, "VmHWM:")
            for damaged in (
                b"\x1f\x01" + NAMES + VALUES[:2], b"\x1f\x01" + NAMES + VALUES + b"\x01z",
                b"\x1f\x01\x02\x01a\x01a" + VALUES, b"\x1f\x02" + NAMES + VALUES, b"\x1f\x01\x00",
                b"\x1f\x01\x81" + b"\x7f" * 8, b"\x1e" + PACKED_VALUES, b"\x20\x05" + VALUES,
                b"\x1d\x01" + NAMES + listpack(b"\x05", b"\x07"),
                b"\x1d\x01" + NAMES + listpack(*[b"\x07"] * 4),
            ):
                reply = node.call("RESTORE", "k", 0, payload(damaged, 17))
                self.assertEqual(reply, b"ERR Bad data format", damaged)
            self.assertLess(status_kb(node.process, "VmHWM:") - before, 50_000)


class StreamsTest(FormatTest):
    def setUp(self):
        super().setUp()
        self.listener = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        self.listener.settimeout(PATIENCE)
        self.node = self.enterContext(Dyno())
        self.node.must("REPLICAOF", *self.listener.getsockname())

    def accept(self, answer):
        """Plays the source up to its answer to PSYNC. Returns the link, and what it has heard."""
        link, heard = self.enterContext(self.listener.accept()[0]), b""
        link.settimeout(PATIENCE)
        while b"PSYNC" not in (heard := heard + link.recv(4096)):
            link.sendall(b"+OK\r\n")
        link.sendall(answer)
        return link, heard

    def resync(self, snapshot, following=b""):
        head = b"+FULLRESYNC " + b"a" * 40 + b" 100\r\n$EOF:" + b"e" * 40 + b"\r\n"
        return self.accept(head + snapshot + b"e" * 40 + following)

    def await_offset(self, offset):
        await_true(self.node.info, lambda: self.node.info().get("slave_repl_offset") == str(offset))

    def test_offsets_count_the_bytes_before_their_compression(self):
        step = encode(["APPEND", "greeting", "!" * 50_000])
        link, heard = self.resync(sample("valkey-9.2-lz4"))
        self.assertIn(b"capa\r\n$3\r\nlz4\r\n", heard)
        self.await_offset(100)
        stream = lz4(step[:20], step[20:], *[step] * 19, kind=OF_STREAM)
        for piece in stream[:2], stream[2:9], stream[9:]:
            link.sendall(piece)
        self.await_offset(100 + 20 * len(step))
        link.close()
        _, heard = self.accept(b"+CONTINUE\r\n" + lz4(step, kind=OF_STREAM))
        self.assertTrue(heard.endswith(b"\r\n%d\r\n" % (101 + 20 * len(step))), heard)
        self.await_offset(100 + 21 * len(step))
        self.assertEqual(self.node.must("STRLEN", "greeting"), 5 + 21 * 50_000)

    def test_a_damaged_stream_ends_the_import(self):
        self.resync(rdb(header=VALKEY), lz4(kind=OF_STREAM) + b"\xff" * 8)
        await_true(self.node.info, lambda: self.node.info()["import_state"] == "failed")
        self.assertRegex(self.node.info()["import_error"], "offset 100: the compressed.*damaged")

    def test_a_snapshot_that_includes_writes_ends_at_its_own_offset(self):
        step = encode(["INCR", "n"])
        self.resync(rdb(b"\xf2" + step, aux(b"repl-offset", b"500"), header=VALKEY), step)
        self.await_offset(500 + len(step))
        self.assertEqual(self.node.must("GET", "n"), b"2")

    def test_the_writes_of_redis_8(self):
        compact = b"\x1d\x00" + PACKED_NAMES + PACKED_VALUES + b"\x11\0" + bytes(8)
        lines = ["HPEXPIREAT h %d FIELDS 1 a LT" % LATE_MS, "BLESS SET h NO-EVICT",
                 "LMOVEM queue done LEFT LEFT EXACTLY 2 OBO", "ZMOVE board best MAX"]
        stream = encode(["RESTORE", "h", 0, compact]) + b"".join(encode(x.split()) for x in lines)
        self.resync(sample("redis-8.12-plain"), stream)
        self.await_offset(100 + len(stream))
        self.assertEqual(self.node.must("HPEXPIRETIME", "h", "FIELDS", 2, "a", "bb"), [LATE_MS, -1])
        self.assertEqual(self.node.must("BLESS", "GET", "h"), [b"NO-EVICT"])
        self.assertEqual(self.node.must("LRANGE", "done", 0, -1), [b"b", b"a"])
        self.assertEqual(self.node.must("ZRANGE", "best", 0, -1), [b"b"])


class SettingsTest(FormatTest):
    USERS = """user ann on nopass resetchannels +ping role=readers,writers
role readers ~r:* resetchannels alldbs -@all +get (~also resetchannels -@all +get)
role writers ~w:* resetchannels -@all +set +arset -@timeseries
role unused ~* +@all
user bob on nopass role=unused role=readers
"""

    def require_roles(self, node):
        for allowed, commands in (
            (True, ["ann PING", "ann GET r:1", "ann GET also", "ann SET w:1 v", "bob GET r:1"]),
            (False, ["ann GET w:1", "ann SET r:1 v", "ann DEL w:1", "bob SET w:1 v"]),
        ):
            for command in commands:
                reply = node.must("ACL", "DRYRUN", *command.split())
                self.assertEqual(reply == b"OK", allowed, (command, reply))

    def test_roles_in_an_acl_file(self):
        path = self.write(self.USERS.encode(), "users.acl")
        with Dyno("--aclfile", path) as node:
            self.require_roles(node)
            node.must("ACL", "SAVE")
            node.must("ACL", "LOAD")
            self.require_roles(node)
            for text, message in (
                (b"user ann role=none", b":1: role 'none' is not defined"),
                (b"role r +get\nrole r +set", b":2: role 'r' was defined before"),
                (b"role r >secret", b":1: role 'r': expected only rules for commands"),
                (b"role r +nosuch", b":1: .*Unknown command"),
                (b"role r (+get", b":1: role 'r': a selector lacks"),
                (b"role r +@all\nuser ann role=r (+get", b":2: Unmatched parenthesis"),
            ):
                self.write(text, "users.acl")
                self.assertRegex(node.call("ACL", "LOAD"), message)
            self.require_roles(node)

    def test_roles_and_newer_directives_in_a_configuration(self):
        text = "rdbcompression lz4\nrepl-compression lz4\nhash-min-template-entries 2\n"
        text += self.USERS
        with Dyno("--include", self.write(text.encode(), "valkey.conf")) as node:
            self.require_roles(node)

    def test_the_announced_version(self):
        script = "return {redis.REDIS_VERSION, redis.REDIS_VERSION_NUM}"
        for flags, text, number in (
            ([], "8.12.0", 0x080C00),
            (["--redis-version=7.2.4"], "7.2.4", 0x070204),
        ):
            with Dyno(*flags) as node:
                self.assertEqual(node.info()["redis_version"], text)
                self.assertEqual(node.must("HELLO")[3], text.encode())
                self.assertEqual(node.must("EVAL", script, 0), [text.encode(), number])


if __name__ == "__main__":
    local_ring.main()
