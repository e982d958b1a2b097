// SPDX-License-Identifier: Apache-2.0
// The named tests of `-t`: those of redis-benchmark with its exact commands, and one for each other
// hot command of the five types. A row has a command, the replies it expects, and how its data is
// loaded.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

namespace dyno::bench {

struct TestRow {
  std::string_view name;
  std::string_view command;
  uint16_t expect;          // bits of Expect
  std::string_view load;    // empty: nothing to load
  uint64_t load_items;      // 0: the whole keyspace
  uint64_t group;           // elements per collection, for __group__ and __member__
  std::string_view before;  // run once before the load, "" for none
  std::string_view family;  // string, hash, list, set, zset, json, key, server
};

std::span<const TestRow> test_catalog();
/// Ignores case; nullptr when there is no such test.
const TestRow* find_test(std::string_view name);

}  // namespace dyno::bench
