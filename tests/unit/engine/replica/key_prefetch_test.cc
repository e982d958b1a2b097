// SPDX-License-Identifier: Apache-2.0
//
// Prefetching follows pointers in records of all forms, and leaves data and locks as they were.
#include "engine/replica/key_prefetch.h"

#include <doctest/doctest.h>

#include <mutex>
#include <string>
#include <vector>

#include "tests/support/replica_node.h"

namespace dyno::key_prefetch_test {
namespace {

// Runs the command with each number below `count` in place of every #.
void repeat(ReplicaNode& node, const std::string& command, int count) {
  for (int i = 0; i < count; ++i) {
    std::string line;
    for (const char each : command) line += each == '#' ? std::to_string(i) : std::string(1, each);
    REQUIRE(node(line)[0] != '-');
  }
}

SlotIndex slot_of_key(ReplicaNode& node, const std::string& name) {
  return node.client.keyspace().hash(name).slot();
}

}  // namespace

TEST_CASE("a brief record shows the tables that it points to, whatever lies between them") {
  ReplicaNode node(1);
  repeat(node, "HSET both plain# 1", 100);
  repeat(node, "HINCRBY both counted# 1", 200);
  repeat(node, "HEXPIRE both 1000 FIELDS 1 plain#", 3);
  repeat(node, "ZINCRBY counters 1 member#", 300);
  repeat(node, "ZINCRBY few 1 member#", 1);
  repeat(node, "SADD stamps member#", 100);
  node.collect(node.replica.clock().last());
  const auto tables_of = [&](const std::string& name) {
    const uint64_t word = node.replica.word_of(slot_of_key(node, name), 0, name);
    REQUIRE(ReplicaSlot::is_brief(word));
    return ReplicaSlot::brief(word)->prefetch_stamps();
  };
  const RecordTables both = tables_of("both");
  REQUIRE((both.stamps != nullptr && both.counters != nullptr));
  CHECK(both.type == Type::kHash);
  CHECK(both.stamps->size() == 99);
  CHECK(both.counters->size() == 200);
  const RecordTables counters = tables_of("counters");
  REQUIRE((counters.stamps == nullptr && counters.counters != nullptr));
  CHECK(counters.counters->size() == 300);
  const RecordTables stamps = tables_of("stamps");
  REQUIRE((stamps.stamps != nullptr && stamps.counters == nullptr));
  CHECK(stamps.stamps->size() == 99);
  CHECK(tables_of("few").empty());
}

TEST_CASE("prefetching releases the locks that it took, and no other") {
  ReplicaNode node(1);
  // Fewer records are taken to be in the cache.
  repeat(node, "HINCRBY filler# field 1", 1100);
  repeat(node, "ZINCRBY {a}scores 1 member#", 300);
  repeat(node, "SADD {a}set member#", 100);
  repeat(node, "SREM {a}set member#", 50);
  repeat(node, "RPUSH list item#", 300);
  repeat(node, "HSET taken field# 1", 100);
  const std::vector<std::string> names{"{a}scores", "taken", "list", "{a}set", "absent", "filler7"};
  std::vector<Digest> before;
  for (const std::string& name : names)
    before.push_back(node.replica.digest(slot_of_key(node, name)));
  {
    const std::lock_guard taken(node.client.keyspace().slot(slot_of_key(node, "taken")).lock);
    KeyPrefetch prefetch(node.replica);
    for (const std::string& name : names) {
      prefetch.add(0, name, node.client.keyspace().hash(name), "member7");
    }
    prefetch.finish();
    for (const std::string& name : names) {
      CAPTURE(name);
      const SlotLock& lock = node.client.keyspace().slot(slot_of_key(node, name)).lock;
      CHECK(lock.is_locked() == (name == "taken"));
    }
  }
  for (size_t i = 0; i < names.size(); ++i) {
    CHECK(node.replica.recomputed_digest(slot_of_key(node, names[i])) == before[i]);
  }
}

}  // namespace dyno::key_prefetch_test
