# SPDX-License-Identifier: Apache-2.0
"""Takes out of the replies of stream commands what may differ between two right servers."""

from resp_client import Map

# Times, the layout in memory, and what Redis 8 shows even where it was never used.
ALWAYS = {
    b"idle", b"inactive", b"seen-time", b"active-time", b"radix-tree-keys", b"radix-tree-nodes",
    b"idmp-duration", b"idmp-maxsize", b"pids-tracked", b"iids-tracked", b"iids-added",
    b"iids-duplicates", b"nacked-count",
}  # fmt: skip
COUNTS = {b"entries-read", b"lag"}
HEADS = (b"length", b"name")


def without_times(pending):
    """The rows of pending entries end with a time and a count."""
    if not isinstance(pending, list):
        return pending
    return [row[:-2] + row[-1:] if isinstance(row, list) else row for row in pending]


def is_description(reply):
    return isinstance(reply, Map) or (isinstance(reply, list) and reply[:1] and reply[0] in HEADS)


def described(reply, ignored=frozenset(), has_idle_consumers=True):
    """A reply of XINFO, with dicts. Without `has_idle_consumers`, those are left out that have no
    pending entries."""
    if not isinstance(reply, list):
        return reply
    if not is_description(reply):
        rows = [described(row, ignored, has_idle_consumers) for row in reply]
        return [row for row in rows if has_idle_consumers or not is_idle_consumer(row)]
    fields = {}
    for name, value in reply if isinstance(reply, Map) else zip(reply[::2], reply[1::2]):
        is_consumer_count = name == b"consumers" and isinstance(value, int)
        if name in ALWAYS or name in ignored or (is_consumer_count and not has_idle_consumers):
            continue
        if name == b"pending":
            value = without_times(value)
        elif name in (b"groups", b"consumers"):
            value = described(value, ignored, has_idle_consumers)
        fields[name] = value
    return fields


def is_idle_consumer(row):
    return isinstance(row, dict) and b"last-delivered-id" not in row and not row[b"pending"]
