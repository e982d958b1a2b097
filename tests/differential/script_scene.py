# SPDX-License-Identifier: Apache-2.0
"""Scripts and commands on keys of several owners, alone and in transactions."""

from command_grammar import of

LISTS = ["moved%d" % i for i in range(6)]
SCRIPTS = [
    "return {redis.call('RPUSH', KEYS[1], ARGV[1]), redis.call('LPUSH', KEYS[2], ARGV[1])}",
    "return redis.call('LMOVE', KEYS[1], KEYS[2], 'LEFT', 'RIGHT')",
    "return redis.call('LMPOP', 2, KEYS[1], KEYS[2], 'RIGHT')",
    "return redis.pcall('RENAME', KEYS[1], KEYS[2])",
    "return redis.pcall('MSETNX', KEYS[1], 1, KEYS[2])",
    "redis.setresp(3) return redis.call('MGET', KEYS[1], KEYS[2])",
    "return redis.call('RPUSH', 'moved' .. redis.call('RPUSH', KEYS[1], ARGV[1]) % 6, 1)",
    "return redis.call('SORT', KEYS[1], 'GET', '#', 'GET', 'moved*', 'STORE', KEYS[2])",
    "local found = redis.call('KEYS', 'moved*') table.sort(found) return found",
    """local cursor, lengths = '0', 0
    repeat
      local page = redis.call('SCAN', cursor, 'MATCH', 'moved*', 'COUNT', 100000)
      cursor = page[1]
      for _, name in ipairs(page[2]) do lengths = lengths + redis.call('LLEN', name) end
    until cursor == '0'
    return lengths""",
]
COMMANDS = [("RPOPLPUSH",), ("RENAME",), ("RENAMENX",), ("COPY",), ("DEL",), ("EXISTS",)]


def scene(random):
    def one():
        keys = random.choices(LISTS, k=2)
        if random.random() < 0.3:
            return of(*random.choice(COMMANDS), *keys)
        return of("EVAL", random.choice(SCRIPTS), "2", *keys, str(random.randrange(6)))

    unit = [of("RPUSH", name, "1", "2") for name in LISTS[:4]] + [one() for _ in range(8)]
    queued = [one() for _ in range(4)]
    execute = of("EXEC")
    execute.mode = queued
    unit += [of("MULTI"), *queued, execute]
    return unit + [of("LRANGE", name, "0", "-1") for name in LISTS] + [of("DEL", *LISTS)]
