#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Key specifications and COMMAND GETKEYSANDFLAGS are those of the reference, for all commands that
both servers have. Only the notes, which are prose, are left out."""

import tally
from resp_client import Error
from server_process import ServerProcess
from tally import require, same

# For commands whose keys or flags depend on options.
LINES = """
    SET k v GET; SET k v NX EX 1; BITFIELD k; BITFIELD k GET u8 0 OVERFLOW SAT; BITFIELD k GET u8;
    BITFIELD k GET u8 0 SET u8 0 1; BITFIELD k INCRBY u8 0 1; SORT k STORE to; SORT_RO k BY w*;
    GEORADIUS k 0 0 1 m STORE to; GEORADIUSBYMEMBER k a 1 m STOREDIST to; PFMERGE to a b;
    MIGRATE host 1 k 0 1; XREAD COUNT 1 STREAMS a b 0 0; XREADGROUP GROUP g c STREAMS a b > >;
    ZUNIONSTORE to 2 a b; BITOP AND to a b; MSET a 1 b 2; DEL a b c; BLPOP a b 0; EVAL s 2 a b"""


def commands_of(client):
    """By name: the arity and the key specifications."""
    found = {}

    def look(rows):
        for row in rows:
            specs = [dict(zip(spec[::2], spec[1::2])) for spec in row[8]]
            for spec in specs:
                spec.pop(b"notes", None)
            found[row[0]] = (row[1], specs)
            look(row[9])

    look(client.must("COMMAND"))
    return found


def compare(ours, theirs, is_old):
    own, wanted = commands_of(ours), commands_of(theirs)
    if is_old:  # 7.0 says that SINTERSTORE does not replace its destination.
        wanted[b"sinterstore"] = wanted[b"sunionstore"]
    del wanted[b"exec"]  # Its conditions, which only Valkey has, name keys.
    names = sorted(own.keys() & wanted.keys())
    same({name: own[name][1] for name in names if own[name][1] != wanted[name][1]}, {})
    lines = [line.split() for line in LINES.split(";")]
    for name in names:
        arity, specs = wanted[name]
        words = name.decode().split("|")
        # Each argument is fit for a key and for a number of keys.
        if specs and not (is_old and name == b"sinterstore") and b"xread" not in name:
            lines.append(words + ["1"] * (max(abs(arity), 4 * (arity < 0)) - len(words)))
    with_keys = 0
    for line in lines:
        reply = theirs.call("COMMAND", "GETKEYSANDFLAGS", *line)
        same(ours.call("COMMAND", "GETKEYSANDFLAGS", *line), reply, " ".join(line))
        with_keys += not isinstance(reply, Error)
    require(with_keys > 150, "only %d command lines have keys" % with_keys)


def none_is_missing(ours):
    rows = ours.must("COMMAND")
    rows += [sub for row in rows for sub in row[9]]
    same([row[0] for row in rows if (row[3] != 0 or b"movablekeys" in row[2]) and not row[8]], [])


def main():
    options = tally.arguments(__doc__).parse_args()
    result = tally.Tally("key_specs")
    with ServerProcess(options.server) as dyno, ServerProcess(options.reference) as redis:
        result.run("compare", compare, dyno.client(), redis.client(), redis.version() < (7, 2))
        result.run("none_is_missing", none_is_missing, dyno.client())
    result.finish()


if __name__ == "__main__":
    main()
