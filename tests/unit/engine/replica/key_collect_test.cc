// SPDX-License-Identifier: Apache-2.0
//
// Collection within one large key goes in steps, between which nothing expired may show again.
#include <doctest/doctest.h>

#include <string>
#include <utility>
#include <vector>

#include "tests/support/replica_node.h"

namespace dyno::key_collect_test {
namespace {

TEST_CASE("the expired fields of a large hash go in steps") {
  constexpr int kFields = 10'000;
  ReplicaNode node(1);
  std::string write = "HSET h ";
  SUBCASE("values") {}
  SUBCASE("counters") {
    write = "HINCRBY h ";
  }
  for (int i = 0; i < kFields; ++i) {
    node(write + std::to_string(i) + " 1");
    node("HPEXPIRE h 5 FIELDS 1 " + std::to_string(i));
  }
  node.client.now_ms += 1000;
  for (int i = 0; i < kFields; ++i) node("HDEL h " + std::to_string(i));
  const Replica::Counts& counts = node.replica.counts();
  REQUIRE(counts.element_tombstones == kFields);
  const SlotIndex slot = node.client.keyspace().hash("h").slot();
  const auto collect = [&] {
    return node.replica.collect(slot, first_stamp_of(node.client.now_ms), node.client.now_ms);
  };
  CHECK(collect());
  CHECK(counts.element_tombstones > kFields / 2);
  for (int round = 0; round < 4; ++round) {
    node.client.now_ms += 1000;
    for (int steps = 0; collect(); ++steps) REQUIRE(steps < 10);
  }
  CHECK(counts.records == 0);
}

// Adds so many members to a set and removes them again.
void leave_tombstones(ReplicaNode& node, const std::string& key, int count) {
  for (int first = 0; first < count; first += 1000) {
    std::string rest = " " + key;
    for (int i = first; i < first + 1000; ++i) rest += " " + std::to_string(i);
    node("SADD" + rest);
    node("SREM" + rest);
  }
}

TEST_CASE("the removed members of a large set go in steps") {
  constexpr int kMembers = 100'000;
  ReplicaNode node(1);
  node("SADD s stays");
  leave_tombstones(node, "s", kMembers);
  const Replica::Counts& counts = node.replica.counts();
  REQUIRE(counts.element_tombstones == kMembers);
  const SlotIndex slot = node.client.keyspace().hash("s").slot();
  node.client.now_ms += 1000;
  const Stamp horizon = first_stamp_of(node.client.now_ms);
  node("SREM s stays");
  CHECK(node.replica.collect(slot, horizon, node.client.now_ms));
  CHECK(counts.element_tombstones > kMembers / 2);
  for (int steps = 0; node.replica.collect(slot, horizon, node.client.now_ms); ++steps) {
    REQUIRE(steps < 10);
  }
  CHECK(counts.element_tombstones == 1);
}

TEST_CASE("more counters do not take more steps, so that collection keeps up with removals") {
  ReplicaNode node(1);
  for (int i = 0; i < 400'000; ++i) {
    node("ZINCRBY h 1 " + std::to_string(i));
    node.written.clear();
  }
  const SlotIndex slot = node.client.keyspace().hash("h").slot();
  const Stamp horizon = first_stamp_of(node.client.now_ms - 1000);
  node("ZREM h 0");
  int steps = 0;
  while (node.replica.collect(slot, horizon, node.client.now_ms)) ++steps;
  CHECK(steps > 30);
  CHECK(steps < 100);
}

TEST_CASE("the round of a slot ends although those of its keys began at different times") {
  ReplicaNode node(1);
  const SlotIndex slot = node.client.keyspace().hash("{t}").slot();
  const Stamp horizon = first_stamp_of(node.client.now_ms);
  const auto collect = [&] { return node.replica.collect(slot, horizon, node.client.now_ms); };
  for (const std::string key : {"{t}a", "{t}b"}) {
    node("SADD " + key + " stays");
    leave_tombstones(node, key, 70'000);
    REQUIRE(collect());
  }
  for (int steps = 0; collect(); ++steps) REQUIRE(steps < 10);
  CHECK(node.replica.counts().element_tombstones == 140'000);
}

TEST_CASE("the expiry of many counters is made final in steps, and none shows meanwhile") {
  constexpr int kMembers = 10'000;
  ReplicaNode first(1);
  ReplicaNode second(2);
  first("ZADD z 5 0");
  for (int i = 0; i < kMembers; ++i) first("ZINCRBY z 1 " + std::to_string(i));
  first("PEXPIRE z 500");
  const SlotIndex slot = first.client.keyspace().hash("z").slot();
  // Returns the number of facts.
  const auto pass_on = [](ReplicaNode& from, ReplicaNode& to) {
    size_t facts = 0;
    for (const ReplicaNode::Written& each : std::exchange(from.written, {})) {
      std::vector<Delta> deltas;
      REQUIRE(read_frame(each.frame, &deltas).empty());
      facts += deltas[0].facts.size();
      REQUIRE(to.receive(each.frame).refused.empty());
    }
    return facts;
  };
  (void)pass_on(first, second);
  SUBCASE("by both") {}
  SUBCASE("by one") {
    second.slots.clear();
  }
  size_t told = 0;
  for (int step = 0; step < 30; ++step) {
    second.client.now_ms = first.client.now_ms += 1000;
    for (auto [node, other] : {std::pair(&first, &second), std::pair(&second, &first)}) {
      REQUIRE((*node)("PERSIST z") == ":0\r\n");
      if (node->slots.empty()) continue;
      (void)node->replica.collect(slot, first_stamp_of(node->client.now_ms - 1),
                                  node->client.now_ms);
      const size_t facts = pass_on(*node, *other);
      CHECK(facts < kMembers / 2);
      told += facts;
      REQUIRE((*other)("ZCARD z") == ":0\r\n");
    }
  }
  CHECK(told >= kMembers);
  CHECK(told < kMembers + 10);
  CHECK(first.replica.counts().records == 0);
  second("ZINCRBY z 1 0");
  (void)pass_on(second, first);
  CHECK(first.describe() == second.describe());
}

TEST_CASE("a write after the expiry of many counters shows none of them between its frames") {
  ReplicaNode first(1);
  ReplicaNode second(2);
  const std::string padding(200, 'x');
  for (int i = 0; i < 15'000; ++i) first("ZINCRBY z 1 " + std::to_string(i) + padding);
  first("PEXPIRE z 500");
  for (const auto& each : std::exchange(first.written, {})) (void)second.receive(each.frame);
  second.client.now_ms = first.client.now_ms += 1000;
  first("ZINCRBY z 1 new");
  REQUIRE(first.written.size() > 2);
  for (const auto& each : first.written) {
    CHECK(second("ZCARD z") == ":0\r\n");
    REQUIRE(second.receive(each.frame).refused.empty());
  }
  CHECK(second("ZCARD z") == ":1\r\n");
  CHECK(first.replica.counts().bulk_changes > 0);
}

TEST_CASE("an expiry stays in force while a replica lacks what others have observed") {
  ReplicaNode first(1);
  ReplicaNode second(2);
  ReplicaNode third(3);
  for (int i = 0; i < 10'000; ++i) first("ZINCRBY z 1 " + std::to_string(i));
  first("PEXPIRE z 500");
  second.pull(first);
  third.pull(first);
  first.written.clear();
  for (ReplicaNode* node : {&first, &second, &third}) {
    node->client.now_ms += 1000;
    REQUIRE((*node)("PERSIST z") == ":0\r\n");
  }
  const SlotIndex slot = first.client.keyspace().hash("z").slot();
  const Stamp horizon = first_stamp_of(first.client.now_ms - 1);
  (void)first.replica.collect(slot, horizon, first.client.now_ms);
  REQUIRE(!first.written.empty());
  for (const auto& each : first.written) REQUIRE(second.receive(each.frame).refused.empty());
  for (int step = 0; step < 10; ++step) second.collect(horizon);
  for (const auto& each : second.written) REQUIRE(third.receive(each.frame).refused.empty());
  CHECK(third("ZCARD z") == ":0\r\n");
}

TEST_CASE("a key with counters that had another type does not await collection for ever") {
  ReplicaNode node(1);
  for (const char* command : {"SET k v", "DEL k", "HINCRBY k f 1"}) node(command);
  const ReplicaSlot& slot = node.replica.slot(node.client.keyspace().hash("k").slot());
  const auto collect = [&] {
    for (int round = 0; round < 3; ++round) {
      node.client.now_ms += 1000;
      node.collect(first_stamp_of(node.client.now_ms));
    }
  };
  collect();
  CHECK(slot.awaiting.empty());
  CHECK(node("HINCRBY k f 1") == ":2\r\n");
  node("DEL k");
  collect();
  CHECK(slot.keys().empty());
}

TEST_CASE("keys that are set and deleted by turns do not pile up while nothing is collected") {
  ReplicaNode node(1);
  for (int i = 0; i < 1000; ++i) {
    for (const char* command : {"SET {l}a v", "DEL {l}a", "SET {l}b v", "DEL {l}b"}) node(command);
  }
  const ReplicaSlot& slot = node.replica.slot(node.client.keyspace().hash("l").slot());
  CHECK(slot.awaiting.size() < 20);
  // The first ends the round that has begun.
  for (int round = 0; round < 2; ++round) node.collect(first_stamp_of(node.client.now_ms += 1000));
  CHECK(slot.keys().empty());
}

}  // namespace
}  // namespace dyno::key_collect_test
