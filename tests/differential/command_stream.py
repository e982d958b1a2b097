# SPDX-License-Identifier: Apache-2.0
"""Endless random commands in units that belong together.

A unit is a list of commands that must reach the server on one connection without others between:
a transaction, or a random reply with the full reading that it is checked against.
"""

import argument_pools
import command_families
import command_grammar
import command_scenes
import reply_comparison
import ring_side
import script_scene
from command_grammar import Command, of

FULL_READ = {
    "HGETALL": lambda key: Command([command_grammar.bulk(b"HGETALL"), key], "pairs"),
    "SMEMBERS": lambda key: Command([command_grammar.bulk(b"SMEMBERS"), key], "unordered"),
    "ZRANGE": lambda key: Command(
        [command_grammar.bulk(word) for word in (b"ZRANGE",)]
        + [key]
        + [command_grammar.bulk(word) for word in (b"0", b"-1", b"WITHSCORES")],
        "exact",
    ),
    "KEYS": lambda key: of("KEYS", "*", mode="unordered"),
}

# Redis' SORT refuses sound numbers when an earlier command has parsed one beyond all doubles and
# left its ERANGE behind; this resets it.  (A denormal score in the same listpack leaves one, too:
# no pool of scores has any.)
CLEAR_ERRNO = of("ZADD", "never", "XX", "0", "x")

STRAY = (
    [of("EXEC")],
    [of("DISCARD")],
    [of("MULTI"), of("MULTI"), of("DISCARD")],
    [of("MULTI"), of("WATCH", "string0"), of("EXEC")],
    [of("MULTI"), of("DISCARD"), of("EXEC")],
    [of("MULTI"), of("EXEC")],
    [of("MULTI", "x")],
    [of("WATCH")],
    [of("UNWATCH")],
    [of("MULTI"), of("GET"), of("SET", "string1", "never"), of("EXEC")],
    [of("MULTI"), of("NOSUCH", "a"), of("DISCARD")],
)


class CommandStream:
    """All commands of one run, from its seed."""

    def __init__(self, seed, families, is_ring=False):
        self.is_ring = is_ring
        self.transactions = "transaction" in families
        scenes = command_scenes.SCENES | (command_scenes.RING_SCENES if is_ring else {})
        scenes = scenes.values() if "scenes" in families else []
        families = [name for name in families if name not in ("transaction", "scenes")]
        self.grammar = command_grammar.Grammar(seed, families)
        for name in families:
            self.grammar.add_family(name, command_families.FAMILIES[name])
        self.scenes = [
            [self.grammar.compile(part, {}) for part in text.split("\n\n")] for text in scenes
        ]
        self.rand = self.grammar.rand
        self.keys = [command_grammar.raw(key) for key in self.grammar.all_keys]

    def is_left_out(self, command, is_queued=False):
        return self.is_ring and ring_side.is_left_out(command, is_queued)

    def one(self):
        """A command without an option that only Valkey has, which an odd argument might be."""
        while True:
            command = self.grammar.one()
            has_third = command.name in (b"MOVE", b"SISMEMBER") and len(command.parts) > 3
            has_xx = b"RANGE" in command.name and command_grammar.bulk(b"XX") in command.parts[4:]
            if not has_third and not (has_xx and command.name.startswith(b"Z")):
                return command

    def unit(self):
        chance = self.rand()
        if self.scenes and (0.01 <= chance < 0.016 or not self.grammar.sources):
            return self.scene()
        if self.is_ring and self.scenes and 0.016 <= chance < 0.022:
            return [CLEAR_ERRNO] + script_scene.scene(self.grammar.random)
        if self.transactions and chance < 0.01:
            return self.transaction()
        if chance > 0.995:
            command = self.one()
            words = [command_grammar.bulk(b"COMMAND"), command_grammar.bulk(b"GETKEYS")]
            return [Command(words + command.parts, "exact")]
        command = self.one()
        if self.is_left_out(command):
            return []
        if command.name in (b"SORT", b"SORT_RO"):
            return [CLEAR_ERRNO, command]
        mode = command.mode
        if mode == "exact" or ":" not in mode and mode != "spop":
            return [command]
        key = command.parts[1] if len(command.parts) > 1 else b""
        if mode == "spop":
            command.mode = "popped"
            tail = [Command([command_grammar.bulk(b"SCARD"), key], "exact")]
            tail.append(Command([command_grammar.bulk(b"DEL"), key], "exact"))
            return [FULL_READ["SMEMBERS"](key), command] + tail
        if mode.startswith("lex:"):
            return self.same_score(command, int(mode[4:]))
        command.mode = "subset"
        return [command, FULL_READ[mode.partition(":")[2]](key)]

    def scene(self):
        first, choices, last = self.grammar.random.choice(self.scenes)
        unit = [CLEAR_ERRNO]
        for emit, mode in first + self.grammar.random.choices(choices, k=10) + last:
            parts = []
            emit(parts)
            unit.append(Command(parts, mode))
        return [command for command in unit if not self.is_left_out(command)]

    def same_score(self, command, where):
        """The command after its source key became a sorted set of one score."""
        command.mode = "exact"
        key = command.parts[where] if len(command.parts) > where else b"$1\r\nx\r\n"
        choices = argument_pools.SAME_SCORE
        members = choices[int(self.rand() * len(choices))]
        fill = of("ZADD", "", *[word for member in members for word in ("5", member)])
        fill.parts[1] = key
        return [Command([command_grammar.bulk(b"DEL"), key], "exact"), fill, command]

    def transaction(self):
        rand = self.rand
        if rand() < 0.3:
            return list(STRAY[int(rand() * len(STRAY))])
        unit = []
        if rand() < 0.4:
            watched = self.grammar.all_keys[int(rand() * len(self.grammar.all_keys))]
            unit.append(Command([command_grammar.bulk(b"WATCH"), watched], "exact"))
            if rand() < 0.5:
                touch = b"DEL" if rand() < 0.5 else b"PERSIST"
                unit.append(Command([command_grammar.bulk(touch), watched], "exact"))
        queued = []
        for _ in range(1 + int(rand() * 6)):
            command = self.one()
            if ":" in command.mode or command.mode == "spop" or self.is_left_out(command, True):
                continue
            is_rank = command.name in (b"ZRANK", b"ZREVRANK") and len(command.parts) == 4
            if is_rank and "zrank-withscore" in reply_comparison.seen:
                continue  # 7.0 refuses to queue it, 7.2 takes the third argument for an option.
            if command.name in (b"SORT", b"SORT_RO"):
                queued.append(CLEAR_ERRNO)
            queued.append(command)
        unit.append(of("MULTI"))
        unit += [Command(command.parts, "exact") for command in queued]
        if rand() < 0.05:
            return unit + [of("DISCARD")]
        execute = of("EXEC")
        execute.mode = queued
        return unit + [execute]
