// SPDX-License-Identifier: Apache-2.0
//
// Compaction of large collections: their elements and what replicas keep of them move together, in
// steps between which commands run, and nothing that a client or a replica can see changes.
#include <doctest/doctest.h>

#include <functional>
#include <string>
#include <vector>

#include "engine/maintenance/compactor.h"
#include "engine/memory/memory.h"
#include "engine/memory/span.h"
#include "engine/types/zset/zset.h"
#include "tests/support/replica_node.h"

namespace dyno::compactor_elements_test {
namespace {

using Words = std::vector<std::string>;
// The commands that add an element to a key.
using Add = std::function<std::vector<Words>(const std::string& key, const std::string& element)>;

constexpr int kKeys = 12;  // They share all spans, and only the first is kept.
constexpr int kElements = 12'000;

std::string element(int number) {
  return std::to_string(number * 7919 % 100'003) + std::string(40, 'e');
}

void add(ReplicaNode& node, const Add& commands, int key, int number) {
  for (const Words& words : commands(std::to_string(key), element(number))) {
    REQUIRE(node.run(words)[0] != '-');
  }
  node.written.clear();
  if (key == 0) ++node.client.now_ms;
}

struct Outcome {
  std::string data;
  Digest digest;
  int64_t unused_bytes = 0;
};

// Leaves one key among the holes of others, and then goes on changing it.
Outcome thin_out(const Add& commands, const std::string& remove, bool compacts) {
  ReplicaNode node(1);
  Keyspace& keyspace = node.client.keyspace();
  const SlotIndex slot = keyspace.hash("0").slot();
  node.slots = {slot};
  memory::purge();
  const int64_t unused_before = memory::span_bytes() - memory::small_used_bytes();
  for (int number = 0; number < kElements; ++number) {
    for (int key = 0; key < kKeys; ++key) add(node, commands, key, number);
  }
  for (int key = 1; key < kKeys; ++key) node.run({"DEL", std::to_string(key)});
  node.client.now_ms += 60'000;
  for (int key = 1; key < kKeys; ++key) {
    const SlotIndex other = keyspace.hash(std::to_string(key)).slot();
    while (node.replica.collect(other, node.replica.clock().last(), node.client.now_ms)) {
    }
  }
  keyspace.reclaimer().finish();

  Compactor compactor(keyspace, slot, slot + 1u);
  for (int turn = 0; turn < 2000; ++turn) {
    if (compacts && turn % 5 == 0) Compactor::choose();
    if (compacts) compactor.run(&node.replica);
    add(node, commands, 0, kElements + turn);
    node.run(remove == "LPOP" ? Words{remove, "0"} : Words{remove, "0", element(turn * 5)});
    if (turn % 100 == 0) memory::purge();
  }
  memory::purge();
  const int64_t unused = memory::span_bytes() - memory::small_used_bytes() - unused_before;
  CHECK(node.damaged_slot() == -1);
  const Entry* entry = EntryTable::node(*keyspace.find_word(keyspace.hash("0"), 0, "0"));
  if (entry->type() == Type::kZSet) entry->large<LargeZSet>()->tree.check();
  // Fields that have deadlines are now due.
  node.client.now_ms += 3'600'000;
  const std::string length = node.run({"HLEN", "0"});
  node.client.now_ms -= 3'600'000;
  return {node.describe() + length, node.digest(), unused};
}

void check_compaction(const Add& commands, const std::string& remove) {
  const Outcome left = thin_out(commands, remove, /*compacts=*/false);
  const Outcome compacted = thin_out(commands, remove, /*compacts=*/true);
  CHECK((compacted.data == left.data));
  CHECK(compacted.digest == left.digest);
  // A sanitizer's build has no spans.
  if (left.unused_bytes != 0) CHECK(compacted.unused_bytes < left.unused_bytes / 2);
}

TEST_CASE("fields move, with their deadlines") {
  check_compaction(
      [](const std::string& key, const std::string& field) {
        std::vector<Words> commands{{"HSET", key, field, "value"}};
        if (field[1] < '5') commands.push_back({"HEXPIRE", key, "1800", "FIELDS", "1", field});
        return commands;
      },
      "HDEL");
}

TEST_CASE("counters move") {
  check_compaction(
      [](const std::string& key, const std::string& field) {
        return std::vector<Words>{{"HINCRBY", key, field, "3"}};
      },
      "HDEL");
}

TEST_CASE("members of sets move") {
  check_compaction(
      [](const std::string& key, const std::string& member) {
        return std::vector<Words>{{"SADD", key, member}};
      },
      "SREM");
}

TEST_CASE("members of sorted sets move, with their tree") {
  check_compaction(
      [](const std::string& key, const std::string& member) {
        return std::vector<Words>{{"ZADD", key, member.substr(0, 1), member}};
      },
      "ZREM");
}

TEST_CASE("the nodes of lists move") {
  check_compaction(
      [](const std::string& key, const std::string& item) {
        return std::vector<Words>{{"RPUSH", key, item}};
      },
      "LPOP");
}

}  // namespace
}  // namespace dyno::compactor_elements_test
