#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""What only old versions of Redis and release candidates have written, in files and payloads."""

import struct

import local_ring
from moved_data import Dyno, import_file
from rdb_files import FileTest, rdb

LATE_MS = 4_102_444_800_000
CODE = b"redis.register_function('seven', function() return 7 end)"


def string(text):
    return b"\x80" + struct.pack(">I", len(text)) + text


def payload(data, version):
    data += struct.pack("<H", version)
    crc = 0
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x95AC9329AC4BC9B5 if crc & 1 else 0)
    return data + struct.pack("<Q", crc)


def listpack(*items):
    body = b"".join(item + bytes([len(item)]) for item in items) + b"\xff"
    return string(struct.pack("<IH", 6 + len(body), len(items)) + body)


# The second value has a long size, and two unused bytes.
ZIPMAP = string(b"\x02\x01f\x01\x00v\x01g\xfe" + struct.pack("<I", 300)
                + b"\x02" + b"w" * 302 + b"\xff")
FIELDS = b"\x02\x81" + struct.pack(">Q", LATE_MS) + b"\x01f\x01v\x00\x01g\x01w"
PACKED_FIELDS = listpack(b"\x81f", b"\x81v", b"\xf4" + struct.pack("<q", LATE_MS),
                         b"\x81g", b"\x81w", b"\x00")
# Type, body, version; the fields and their deadlines.
HASHES = (
    (b"\x09", ZIPMAP, 3, [b"v", b"w" * 300], [-1, -1]),
    (b"\x16", FIELDS, 12, [b"v", b"w"], [LATE_MS, -1]),
    (b"\x17", PACKED_FIELDS, 12, [b"v", b"w"], [LATE_MS, -1]),
)


def library(about):
    return b"\xf6" + string(b"old") + string(b"LUA") + about + string(CODE)


class OldEncodingsTest(FileTest):
    def nodes_with(self, data):
        """One that has started on the file, and one that has imported it."""
        path = self.write(data)
        with Dyno(folder=self.folder) as node:
            yield node
        with Dyno() as node:
            done = import_file(node, path)
            self.assertEqual(done.returncode, 0, done.stderr)
            yield node

    def test_hashes(self):
        for kind, body, version, values, deadlines in HASHES:
            data = rdb(kind + b"\x01h" + body, header=b"REDIS%04d" % version)
            for node in self.nodes_with(data if version >= 5 else data[:-8]):  # No checksum yet.
                node.must("RESTORE", "restored", 0, payload(kind + body, version))
                for key in "h", "restored":
                    self.assertEqual(node.must("HMGET", key, "f", "g"), values)
                    told = node.must("HPEXPIRETIME", key, "FIELDS", 2, "f", "g")
                    self.assertEqual(told, deadlines)

    def test_a_damaged_zipmap_is_refused(self):
        with Dyno() as node:
            for blob in (b"\x02\x01f\x01\x00v\xff", b"\x01\x01f\x01\x09v\xff", b"\x01\x01f\xff",
                         b"\x02\x01f\x01\x00v\x01f\x01\x00v\xff", b"\x01\x01f\x01\x00v\xff\x00"):
                reply = node.call("RESTORE", "k", 0, payload(b"\x09" + string(blob), 3))
                self.assertEqual(reply, b"ERR Bad data format", blob)

    def test_libraries(self):
        for node in self.nodes_with(rdb(library(b"\x01" + string(b"about")), header=b"REDIS0010")):
            self.assertEqual(node.must("FCALL", "seven", 0), 7)
            node.must("FUNCTION", "FLUSH")
            cut = payload(library(b"\x00")[:-1], 10)
            self.assertIn(b"ERR", node.call("FUNCTION", "RESTORE", cut))
            node.must("FUNCTION", "RESTORE", payload(library(b"\x00"), 10))
            self.assertEqual(node.must("FCALL", "seven", 0), 7)

    def test_empty_collections_are_left_out(self):
        ziplist = b"\x0b" + struct.pack("<IIH", 11, 10, 0) + b"\xff"
        items = [b"\x0a\x01a" + ziplist, b"\x0e\x01b\x01" + ziplist, b"\x0d\x01c" + ziplist,
                 b"\x12\x01d\x01\x02\x07\x07\0\0\0\0\0\xff", b"\x00\x01e\x00"]
        for node in self.nodes_with(rdb(*items, header=b"REDIS0010")):
            self.assertEqual(node.must("KEYS", "*"), [b"e"])


if __name__ == "__main__":
    local_ring.main()
