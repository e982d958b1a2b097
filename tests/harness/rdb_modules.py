# SPDX-License-Identifier: Apache-2.0
"""What Redis' modules write into RDB files and payloads. An item that is a str ends with a zero."""

import base64
import struct


def length(number):
    number %= 1 << 64
    if number < 1 << 14:
        return bytes([number]) if number < 64 else struct.pack(">H", 0x4000 | number)
    if number < 1 << 32:
        return struct.pack(">BI", 0x80, number)
    return struct.pack(">BQ", 0x81, number)


def module_items(name, version, items):
    number = int.from_bytes(base64.urlsafe_b64decode(name + "AAA")[:8], "big")
    data = length(number | version)
    for item in items:
        if isinstance(item, str):
            item = item.encode() + b"\0"
        if isinstance(item, bytes):
            data += b"\x05" + length(len(item)) + item
        elif isinstance(item, float):
            data += b"\x04" + struct.pack("<d", item)
        else:
            data += b"\x02" + length(item)
    return data + b"\0"


def module_data(name, version, *items):
    """A record of a file that belongs to no key."""
    return b"\xf7" + module_items(name, version, items)


def module_payload(name, version, *items):
    """For RESTORE."""
    data = b"\x07" + module_items(name, version, items) + b"\x09\0"
    checksum = 0
    for byte in data:
        checksum ^= byte
        for _ in range(8):
            checksum = checksum >> 1 ^ (0x95AC9329AC4BC9B5 if checksum & 1 else 0)
    return data + struct.pack("<Q", checksum)
