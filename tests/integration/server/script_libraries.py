#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Lua's libraries cmsgpack, struct and bit: the same results and errors as in redis-server, and an
error for input that means harm."""

import os
import random
import shutil
import sys
import time

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))

# pylint: disable=wrong-import-position
import tally
from resp_client import Error
from scripts import require_end
from server_process import ServerProcess
from tally import ALLOWANCE, require, same
from waits import Waits

# Returns what it gets as text that tells everything: types, nil, all digits.
SHOWN = """
local function show(value)
  if type(value) == 'number' then return string.format('%.17g', value) end
  if type(value) ~= 'table' then return type(value) .. ' ' .. tostring(value) end
  local shown = {}
  for key, element in pairs(value) do shown[#shown + 1] = show(key) .. '=' .. show(element) end
  table.sort(shown)  -- Tables as keys are in the order of their addresses.
  return '{' .. table.concat(shown, ', ') .. '}'
end
local function show_all(...)
  local shown = {}
  for i = 1, select('#', ...) do shown[i] = show((select(i, ...))) end
  return shown
end
return show_all("""

PACKED = """
nil | true | false | '' | 'text' | 12 | '12' | 0.5 | 0.1 | -0.0 | 1e300 | 1e-300
1/0 | -1/0 | 0/0 | 2^24 + 0.5 | 2^53 | 2^63 | -2^63 | 2^64 | 1e15 + 0.5
127 | 128 | 255 | 256 | 65535 | 65536 | 2^32 - 1 | 2^32
-1 | -32 | -33 | -128 | -129 | -32768 | -32769 | -2^31 | -2^31 - 1
('x'):rep(31) | ('x'):rep(32) | ('x'):rep(255) | ('x'):rep(256) | ('x'):rep(65536)
{} | {1, 2, 3} | {{}, {{}}} | {a = 1} | {1, 2, nil, 4} | {nil, 2} | {[1.5] = 1} | {[0] = 1, 2}
{[2^31] = 1} | {[-1] = 1} | {['1'] = 1} | {[{}] = {}} | {tostring} | tostring | KEYS | ARGV
{1, 2, 3, a = 4} | {[true] = false} | {{1, {2, {3, {x = {4}}}}}} | 1, 'a', {}, nil, 2 | nil, nil
(function() local t = {} for i = 1, 15 do t[i] = i end return t end)()
(function() local t = {} for i = 1, 16 do t[i] = i end return t end)()
(function() local t = {} for i = 1, 65536 do t[i] = 1 end return t end)()
(function() local t = {} for i = 1, 16 do t['k' .. i] = i end return t end)()
(function() local t = {} t[1] = t return t end)()
(function() local t = {} t.a = t return t end)()
"""

OTHERS = r"""
cmsgpack.pack() | cmsgpack.unpack() | cmsgpack.unpack({}) | cmsgpack.unpack('')
cmsgpack.unpack(12)
cmsgpack.unpack('\1\2\3') | cmsgpack.unpack('\193') | cmsgpack.unpack('\196\1a')
cmsgpack.unpack('\199\1\1a') | cmsgpack.unpack('\212\1a') | cmsgpack.unpack('\217\1a')
cmsgpack.unpack('\204') | cmsgpack.unpack('\217\5a') | cmsgpack.unpack('\218\1')
cmsgpack.unpack('\129\192\1') | cmsgpack.unpack('\129\203\127\248\0\0\0\0\0\0\1')
cmsgpack.unpack('\147\1\192\2') | cmsgpack.unpack('\130\1\192\1\2')
cmsgpack.unpack('\207\255\255\255\255\255\255\255\255') | cmsgpack.unpack('\206\255\255\255\255')
cmsgpack.unpack('\221\255\255\255\255') | cmsgpack.unpack('\223\255\255\255\255\1\1')
cmsgpack.unpack(('\1'):rep(9000)) | #cmsgpack.unpack(('\145'):rep(900) .. '\1')
cmsgpack.unpack_one('') | cmsgpack.unpack_one('\1') | cmsgpack.unpack_one('\1\2\3')
cmsgpack.unpack_one('\1\2\3', 1) | cmsgpack.unpack_one('\1\2\3', 2)
cmsgpack.unpack_one('\1\2', 2) | cmsgpack.unpack_one('\1\2\3', 4)
cmsgpack.unpack_one('\1\2\3', -1) | cmsgpack.unpack_one()
cmsgpack.unpack_one('\1', 'x') | cmsgpack.unpack_one('\146\1')
cmsgpack.unpack_limit('\1\2\3') | cmsgpack.unpack_limit('\1\2\3', 2)
cmsgpack.unpack_limit('\1', 5) | cmsgpack.unpack_limit('\1\2\3', 0)
cmsgpack.unpack_limit('\1\2\3', 0, 1)
cmsgpack.unpack_limit('\1\2\3', -1) | cmsgpack.unpack_limit('\1\2\3', 2, 1)
cmsgpack.unpack_limit('\1\2\3', '1', '1') | cmsgpack.unpack_limit('\1\2\3', 1.9, 0.9)
pcall(cmsgpack.unpack, '\193') | pcall(struct.pack, 'i') | pcall(bit.band, {})

struct.pack() | struct.pack('') | struct.pack('xxx') | struct.pack('i') | struct.pack('ii', 1)
struct.pack('i', 'x') | struct.pack('i', '7') | struct.pack('z', 1) | struct.pack('i33', 1)
struct.pack('i99999999999', 1) | struct.pack('!3i', 1) | struct.pack('!0i', 1)
struct.pack('i0', 1)
struct.pack('i16', -1) | struct.pack('>i16', -1) | struct.pack('>I3', 2^24 + 5)
struct.pack('L', 2^64) | struct.pack('L', 2^63) | struct.pack('l', -2^64) | struct.pack('l', 0/0)
struct.pack('bB', 300.7, -1.9) | struct.pack('fd', 1e300, 1/0) | struct.pack('>f<d', 0.1, 0.1)
struct.pack('s', 'a\0b') | struct.pack('s', 5) | struct.pack('c0', '') | struct.pack('c2', 'abc')
struct.pack('c4', 'abc') | struct.pack('c', '') | struct.pack('c2147483647', 'x')
struct.pack('!bi3bi3', 1, 2, 3, 4) | struct.pack('!4bi5bi7', 1, 2, 3, 4)
struct.pack('!64 bi32', 1, 2) | struct.pack('!bc0i', 1, 'ab', 2) | struct.pack('!8 b!2i!d', 1, 2, 3)
struct.pack('Bc0', #'text', 'text') | struct.pack('HLTlh', 1, 2, 3, 4, 5)
struct.unpack() | struct.unpack('i') | struct.unpack('i', {}) | struct.unpack('', 'abc')
struct.unpack('b', '\255') | struct.unpack('B', '\255') | struct.unpack('i3', '\254\255\255')
struct.unpack('>i3', '\255\255\254') | struct.unpack('i0', 'a')
struct.unpack('I', '\255\255\255\255')
struct.unpack('i16', struct.pack('i16', -2)) | struct.unpack('>i32', struct.pack('>i32', 200))
struct.unpack('L', ('\255'):rep(8)) | struct.unpack('l', ('\255'):rep(8))
struct.unpack('T', ('\255'):rep(8)) | struct.unpack('z', 'a') | struct.unpack('i33', 'a')
struct.unpack('fd', struct.pack('fd', 0.1, 0.1))
struct.unpack('>fd', struct.pack('>fd', 0.1, 0.1))
struct.unpack('s', 'abc') | struct.unpack('s', 'ab\0c') | struct.unpack('xs', 'ab\0c')
struct.unpack('ss', 'ab\0c\0') | struct.unpack('c2', 'abc') | struct.unpack('c4', 'abc')
struct.unpack('c0', '12') | struct.unpack('Bc0', '\3abc') | struct.unpack('Bc0', '\4abc')
struct.unpack('bc0', '\255abc') | struct.unpack('sc0', '2\0abc') | struct.unpack('sc0', 'x\0abc')
struct.unpack('BBc0c0', '\1\2abcd') | struct.unpack('dc0', struct.pack('d', 0/0))
struct.unpack('dc0', struct.pack('dc0', 2.5, 'ab')) | struct.unpack('dc0', struct.pack('d', -0.5))
struct.unpack('s', 'abc', 0) | struct.unpack('s', 'abc', -1) | struct.unpack('s', 'abc', 5)
struct.unpack('', 'abc', 5) | struct.unpack(' ', 'abc', 5) | struct.unpack('b', 'abc', 2)
struct.unpack('b', 'abc', 'x') | struct.unpack(('b'):rep(9000), ('b'):rep(9000))
struct.unpack('!8bd', struct.pack('!8bd', 1, 2)) | struct.unpack('c2147483647', 'x')
struct.size() | struct.size('') | struct.size('bhilLTfdxc5i3') | struct.size('!bd')
struct.size('s') | struct.size('c0') | struct.size('%') | struct.size('!3') | struct.size('i64')
struct.size('c2147483647c2147483647') | struct.size('c2147483648') | struct.size('> ! < b')

bit.tobit(2^40 + 5.5) | bit.tobit('0x10') | bit.tobit(2^31) | bit.tobit(-2.5) | bit.tobit(1e300)
bit.tobit() | bit.tobit(nil) | bit.bnot(5) | bit.bswap(0x12345678) | bit.band() | bit.band(7)
bit.band(7, 14, 28) | bit.bor(1, 2, 4, 2^31) | bit.bxor(-1, 5) | bit.band(1, 'x', 'y')
bit.lshift(1, 31) | bit.lshift(1, 32) | bit.lshift(1, -1) | bit.lshift(1) | bit.rshift(-256, 8)
bit.arshift(-256, 8) | bit.rol(0x12345678, 12) | bit.ror(0x12345678, 12) | bit.rol(5, 0)
bit.tohex(1) | bit.tohex(-1) | bit.tohex(-1, 4) | bit.tohex(-1, -4) | bit.tohex(1, 0)
bit.tohex(255, 100) | bit.tohex(255, -100) | bit.tohex(1, nil) | bit.tohex({})
"""

TABLE_OF_TABLES = "local t = {} for i = 1, 1000 do t[i] = t end "
# Many places without keys, which take long to look through.
HOLLOW = """
local t = {} for i = 1, 2^20 do t['k' .. i] = 1 end for k in pairs(t) do t[k] = nil end
local a = {} for i = 1, 4e5 do a[i] = t end """

# Each gets an error with these words, or none, and the next script runs.
HARMFUL = [
    (TABLE_OF_TABLES + "return cmsgpack.pack(t)", b"not enough memory"),
    ("local s = ('x'):rep(2^26) return cmsgpack.pack(s, s, s, s)", b"not enough memory"),
    ("local s = ('x'):rep(2^26) return struct.pack('ssss', s, s, s, s)", b"not enough memory"),
    ("return cmsgpack.unpack(('\\144'):rep(2^24))", b"too many return values"),
    ("return cmsgpack.unpack('\\221\\255\\255\\255\\255' .. ('\\144'):rep(2^24))", b"memory"),
    ("return cmsgpack.unpack(('\\145'):rep(2^24))", b"too many return values"),
    ("return cmsgpack.unpack(('\\129'):rep(2^24))", b"too many return values"),
    ("return cmsgpack.unpack(('\\221\\255\\255\\255\\255'):rep(2^20))", b"too many return values"),
    ("return cmsgpack.unpack(('\\219\\255\\255\\255\\255'):rep(2^20))", b"Missing bytes"),
    ("return cmsgpack.unpack_limit('\\1\\2', 2^31 - 1, 2^31 - 1)", b"greater than input length"),
    ("return struct.unpack(('s'):rep(2^20), ('\\0'):rep(2^20))", b"too many results"),
    ("return struct.unpack('dc0', struct.pack('d', 2^63))", b"data string too short"),
    ("return struct.unpack('!8 bd', ('x'):rep(20), -2^62)", b"data string too short"),
    ("return struct.size(('c2147483647'):rep(1e5))", None),
    ("return #struct.pack(('x'):rep(2^24))", None),
    ("return bit.tohex(-1, -2^31)", None),
    ("return bit.tohex(-1, 2^31)", None),
    ("cmsgpack.pack = nil", None),
    ("getmetatable(struct).__index.pack = nil", b"index"),
    ("bit = nil", b"readonly"),
]


def expressions(text):
    return [each.strip() for line in text.splitlines() for each in line.split("|") if each.strip()]


def random_value(dice, nesting=0):
    """A Lua expression."""
    kind = dice.randrange(8 if nesting < 4 else 5)
    if kind == 0:
        return dice.choice(["true", "false", "0/0", "1/0"])
    if kind == 1:
        return "%d" % (dice.choice([1, -1]) * dice.getrandbits(dice.randrange(1, 53)))
    if kind == 2:
        return repr(dice.uniform(-1, 1) * 10 ** dice.randrange(-20, 20))
    if kind == 3:
        return "%d / 8" % dice.randrange(-1000, 1000)
    if kind == 4:
        return "('%s'):rep(%d)" % (chr(dice.randrange(97, 123)), dice.choice([0, 1, 31, 40, 300]))
    values = [random_value(dice, nesting + 1) for _ in range(dice.choice([0, 1, 3, 17]))]
    if kind == 5:
        values = ["k%d = %s" % pair for pair in enumerate(values)]
    return "{" + ", ".join(values) + "}"


def random_format(dice):
    """A format of struct and as many numbers."""
    options = [dice.choice("bBhHlLTfdxi") for _ in range(dice.randrange(1, 8))]
    options = [o + str(dice.randrange(1, 9)) if o == "i" else o for o in options]
    numbers = [str(dice.randrange(-(2**40), 2**40)) for o in options if o != "x"]
    changes = ["", "", " ", "<", ">", "!", "!2", "!4"]
    text = "".join(dice.choice(changes) + option for option in options)
    return "'%s'" % text, ", ".join(numbers or ["1"])


def damaged(dice, packed):
    """Some bytes that are others, or missing, as a Lua string."""
    packed = bytearray(packed)
    for _ in range(dice.randrange(3)):
        packed[dice.randrange(len(packed))] = dice.randrange(256)
    if dice.randrange(3) == 0:
        del packed[dice.randrange(len(packed)) :]
    return "'" + "".join("\\%03d" % byte for byte in packed) + "'"


def all_same(clients, texts):
    """What both servers reply."""
    commands = [("EVAL", SHOWN + text + ")", 0) for text in texts]
    replies, expected = [client.pipeline(commands) for client in clients]
    for text, one, other in zip(texts, replies, expected):
        same(one, other, text[:200])
    return replies


def chosen_are_the_same(clients):
    all_same(clients, ["cmsgpack.pack(%s)" % each for each in expressions(PACKED)])
    all_same(clients, ["cmsgpack.unpack(cmsgpack.pack(%s))" % e for e in expressions(PACKED)])
    all_same(clients, expressions(OTHERS))


def random_ones_are_the_same(clients, count):
    dice = random.Random(7)
    values = [random_value(dice) for _ in range(count)]
    packed = [client.pipeline([("EVAL", "return cmsgpack.pack(%s)" % value, 0) for value in values])
              for client in clients]
    same(packed[0], packed[1])
    short = [each for each in packed[0] if 0 < len(each) < 2000]
    all_same(clients, ["cmsgpack.unpack(%s)" % damaged(dice, each) for each in short])
    formats = [random_format(dice) for _ in range(count)]
    all_same(clients, ["struct.pack(%s, %s)" % pair for pair in formats])
    texts = ["struct.unpack(%s, struct.pack(%s, %s))" % (f, f, n) for f, n in formats]
    all_same(clients, texts + ["struct.size(%s)" % pair[0] for pair in formats])


def harm_ends(server):
    with server.client() as client:
        for text, words in HARMFUL:
            require_end(client, text, words)
            after = "return {cmsgpack.pack(1), struct.pack('b', 2), bit.tohex(3, 1)}"
            same(client.must("EVAL", after, 0), [b"\1", b"\2", b"3"], text)


def long_calls_are_killed(server):
    for call in ("cmsgpack.pack(a)", "cjson.encode(a)"):
        end_of_killed(server, call).require_under(2 * ALLOWANCE, call)


def end_of_killed(server, call):
    """The wait for it after its kill."""
    with server.client() as looking, server.client() as client:
        client.send("EVAL", HOLLOW + "return #" + call, 0)
        time.sleep(2 * ALLOWANCE)  # The tables are made by then.
        tally.until(lambda: looking.call("SCRIPT", "KILL") == b"OK", "nothing to kill")
        waits = Waits(server.process.pid)
        with waits.measure():
            reply = client.read()
        require(isinstance(reply, Error) and b"SCRIPT KILL" in reply, "%s: %r" % (call, reply))
    return waits


def main():
    options = tally.arguments(__doc__).parse_args()
    result = tally.Tally("script_libraries")
    with ServerProcess(options.server) as server:
        result.run("harm_ends", harm_ends, server)
        result.run("long_calls_are_killed", long_calls_are_killed, server)
        if shutil.which(options.reference.split()[0]) is None:
            result.skip("the same as in Redis", "there is no " + options.reference)
            result.finish()
        with ServerProcess(options.reference) as reference:
            with server.client() as one, reference.client() as other:
                clients = (one, other)
                result.run("chosen_are_the_same", chosen_are_the_same, clients)
                count = 20000 if options.long else 1000
                result.run("random_ones_are_the_same", random_ones_are_the_same, clients, count)
    result.finish()


if __name__ == "__main__":
    main()
