// SPDX-License-Identifier: Apache-2.0
//
// Long strings in scripts: equal ones stay one string, whatever the collector does, and similar
// ones cost no more than others.
#include <doctest/doctest.h>

#include <string>

#include "tests/support/cpu_time.h"
#include "tests/support/engine_client.h"
#include "tests/support/engine_families.h"

namespace dyno::lua_string_hash_test {
namespace {

TEST_CASE("texts that differ in a few bytes cost about as much as unlike ones") {
  EngineClient client(engine_families_and_scripts());
  // Lua itself would hash every eighth byte, and none of these ids.
  for (int id = 100'000; id < 120'000; ++id) {
    client.run({"RPUSH", "texts", std::string(225, '.').replace(9, 6, std::to_string(id))});
  }
  const auto similar = cpu_of([&] {
    const std::string script = R"(
      local seen, count = {}, 0
      for _, text in ipairs(redis.call('LRANGE', KEYS[1], 0, -1)) do seen[text] = true end
      for _ in pairs(seen) do count = count + 1 end
      return count)";
    CHECK(client.run({"EVAL", script, "1", "texts"}) == ":20000\r\n");
  });
  const auto unlike = cpu_of([&] {
    const std::string script = R"(
      local seen = {}
      for id = 1, 20000 do seen[string.rep(string.format('%09d', id), 25)] = true end)";
    CHECK(client.run({"EVAL", script, "0"}) == "$-1\r\n");
  });
  CHECK(similar < 10 * unlike);
}

TEST_CASE("equal texts are one string while the collector frees and revives them") {
  EngineClient client(engine_families_and_scripts());
  // Of every size around that from which all bytes are hashed; made in several ways.
  const std::string script = R"(
    local function text(n) return string.rep('x', 20 + n % 50) .. n end
    local kept = {}
    for round = 1, 40 do
      for n = 1, 3000 do
        local made = text(n)
        if made ~= ('<' .. made):sub(2) then return 'not equal: ' .. n end
        if kept[made] and kept[made] ~= n then return 'confused: ' .. n end
        kept[made] = (n + round) % 7 == 0 and n or nil
      end
      for made, n in pairs(kept) do
        if made ~= text(n) then return 'damaged: ' .. n end
      end
    end
    local decoded = cjson.decode('{"a_name_that_is_longer_than_32_bytes_is": "found"}')
    return decoded.a_name_that_is_longer_than_32_bytes_is)";
  CHECK(client.run({"EVAL", script, "0"}) == bulk_reply("found"));
}

}  // namespace
}  // namespace dyno::lua_string_hash_test
