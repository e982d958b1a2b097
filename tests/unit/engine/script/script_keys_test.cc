// SPDX-License-Identifier: Apache-2.0
//
// What the text of a script tells about its keys.
#include "engine/script/script_keys.h"

#include <doctest/doctest.h>

#include "tests/support/engine_client.h"
#include "tests/support/engine_families.h"

namespace dyno::script_keys_test {
namespace {

void expect(ScriptKeys expected, std::initializer_list<std::string_view> texts) {
  static const auto commands = table_of(engine_families_and_scripts());
  for (const std::string_view text : texts) {
    CAPTURE(text);
    CHECK(examine_script(text, *commands) == expected);
  }
}

TEST_CASE("keys that plainly come from KEYS") {
  expect(
      ScriptKeys::kDeclared,
      {"return 1", "return redis.call('SET', KEYS[1], 'a' .. ARGV[1], 'PX', ARGV[2])",
       "local a, b = KEYS[1], KEYS[#KEYS]\nlocal n = 1\nredis.pcall(\"rename\", a, b)",
       "local key = KEYS[1] if redis.call('get', key) == ARGV[1] then redis.call('del', key) end",
       "for _, key in ipairs(KEYS) do redis.call('DEL', key) end",
       "local call = redis.call call('DEL', unpack(KEYS)) call('GET', KEYS[1])",
       "-- redis.call('GET', 'a')\n--[[ redis.call('KEYS') ]] return [[redis.call('GET', 'a')]]",
       "redis.register_function('f', function(keys, args) redis.call('GET', keys[1]) end)"});
}

TEST_CASE("keys that the text hides") {
  expect(ScriptKeys::kOpaque,
         {"local function get(name) return redis.call('GET', name) end return get(KEYS[1])",
          "return redis.call(ARGV[1], KEYS[1])", "return pcall(redis.call, 'GET', KEYS[1])"});
}

TEST_CASE("keys from elsewhere") {
  expect(
      ScriptKeys::kComputed,
      {"redis.call('GET', 'name')", "redis.call('GET', KEYS[1] .. ':x')",
       "redis.call('MSET', KEYS[1], 1, ARGV[1], 2)", "redis.call('MSET', KEYS[1], unpack(ARGV))",
       "local key = KEYS[1] key = ARGV[1] redis.call('GET', key)",
       "local key = KEYS[1] or ARGV[1] redis.call('GET', key)",
       "local id = redis.call('LPOP', KEYS[1]) redis.call('GET', id)", "redis.call(unpack(ARGV))",
       "local function get(name) redis.call('GET', name) end get(KEYS[1] .. 'x')"});
  expect(ScriptKeys::kUndeclared, {"redis.pcall('GET', ARGV[1])"});
  expect(ScriptKeys::kWide, {"redis.call('scan', 0)", "redis.call('SORT', KEYS[1], 'BY', 'w*')"});
}

TEST_CASE("keys are followed into helper functions") {
  expect(ScriptKeys::kComputed,
         {"local function get(name) redis.call('GET', name) end get(KEYS[1]) get(ARGV[1])",
          "local get = function(n, name) redis.call('GET', name) end get(1, 'total')",
          "local function f(a) redis.call('GET', a) end local function g(b) f(b) end g(ARGV[1])",
          "local function drop(keys) redis.call('DEL', unpack(keys)) end drop(ARGV)"});
  expect(ScriptKeys::kOpaque,
         {"local function set(name, to) redis.call('SET', name, to) end set(KEYS[1], ARGV[1])"});
  expect(ScriptKeys::kDeclared,
         {"local function drop(keys) redis.call('DEL', unpack(keys)) end drop(KEYS)"});
}

TEST_CASE("KEYS may be changed") {
  expect(ScriptKeys::kComputed,
         {"KEYS[2] = ARGV[1] redis.call('INCR', KEYS[2])",
          "KEYS[1], x = ARGV[1], 1 local key = KEYS[1] redis.call('INCR', key)",
          "table.insert(KEYS, ARGV[1]) redis.call('DEL', unpack(KEYS))",
          "local all = KEYS all[1] = ARGV[1] redis.call('DEL', KEYS[1])",
          "local function add(to) to[1] = 'k' end add(KEYS) redis.call('DEL', KEYS[1])",
          "local function f(keys) redis.call('DEL', keys[1]) end pcall(f, ARGV)",
          "pcall(function(keys) redis.call('DEL', keys[1]) end, ARGV)",
          "redis.register_function('f', function(a, keys) redis.call('GET', keys[1]) end)"});
  expect(ScriptKeys::kOpaque, {"_G['KEYS'][1] = ARGV[1] redis.call('DEL', KEYS[1])"});
  expect(ScriptKeys::kDeclared,
         {"local function f(keys, args) redis.call('DEL', keys[1]) end "
          "redis.register_function('f', f) redis.register_function{callback = f}",
          "local keys = KEYS return {redis.call('GET', keys[1]), KEYS[2], #KEYS}"});
}

TEST_CASE("any piece of a script can be examined") {
  const std::string_view text =
      "#!lua\nlocal a, b = KEYS[1], 'x\\'' for k, v in pairs(KEYS) do redis.call('ZUNION', 2, a, "
      "[=[b]=]) end --[[ c ]] function f(x) redis.call('XREAD', 'STREAMS', x) redis.call() end";
  const auto commands = table_of(engine_families_and_scripts());
  for (size_t cut = 0; cut < text.size(); ++cut) {
    CHECK(examine_script(text.substr(0, cut), *commands) != ScriptKeys::kUnexamined);
    CHECK(examine_script(text.substr(cut), *commands) != ScriptKeys::kUnexamined);
  }
}

TEST_CASE("runs show whether a script keeps to its keys") {
  const Script script("", "name", 0);
  script.keys_used = ScriptKeys::kComputed;
  CHECK_FALSE(keeps_to_keys(script, /*is_tagged=*/true));
  note_run(script, /*has_left_keys=*/false, /*was_wide=*/false);
  CHECK(keeps_to_keys(script, /*is_tagged=*/true));
  CHECK_FALSE(keeps_to_keys(script, /*is_tagged=*/false));
  note_run(script, /*has_left_keys=*/true, /*was_wide=*/false);
  note_run(script, /*has_left_keys=*/false, /*was_wide=*/false);
  CHECK_FALSE(keeps_to_keys(script, /*is_tagged=*/true));
}

}  // namespace
}  // namespace dyno::script_keys_test
