# SPDX-License-Identifier: Apache-2.0
"""The file `membership` of a ring whose history would take too long to play.

src/config/member_record.cc and ring/core/document.h have the format.
"""

import struct

from impostor import sized, xxh3
from local_ring import Node

ACTIVE, DEPARTED = 1, 5
RACKS_MAX, NODES_MAX = 255, 1024


def listed(items: list[bytes]) -> bytes:
    return struct.pack("<I", len(items)) + b"".join(items)


def member(name: str, rack: int, port: int, role: int, tokens: list[int]) -> bytes:
    starts = listed([struct.pack("<I", token) for token in tokens])
    place = sized(name.encode()) + bytes([rack]) + sized(b"127.0.0.1")
    return place + struct.pack("<HB", port, role) + starts + starts + listed([])


def without_free_numbers(founders: list[Node], own: Node) -> bytes:
    """Each founder is a rack of one data center. Departed members have all other numbers."""
    racks = [sized(node.rack.encode()) + struct.pack("<H?", 0, False) for node in founders]
    members = [
        member(node.rack, number, node.peer, ACTIVE, node.tokens())
        for number, node in enumerate(founders, 1)
    ]
    former = range(len(racks) + 1, RACKS_MAX + 1)
    racks += [sized(b"r%d" % number) + struct.pack("<H?", 1, False) for number in former]
    for number in range(len(members), NODES_MAX):
        members.append(member("n%d" % number, former[number % len(former)], 1, DEPARTED, []))
    ring_id, founding, epoch = 1, 1, 1
    document = struct.pack("<QQI", ring_id, founding, epoch) + listed([])
    document += listed([sized(own.dc.encode()), sized(b"old")]) + listed(racks) + listed(members)
    document += struct.pack("<B?II", 0, False, 0, 0)
    record = b"dyno membership 1\n" + struct.pack("<H", founders.index(own)) + sized(document)
    record += listed([]) + sized(b"") + listed([]) + struct.pack("<?", False)
    return record + struct.pack("<Q", xxh3(record, len(record)))
