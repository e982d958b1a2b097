// SPDX-License-Identifier: Apache-2.0
//
// The memory cost of replication: the bytes that keys take on a node with replicas, less those that
// the same keys take without. bench/compare shows the same for processes, and resident memory, too.
#include <doctest/doctest.h>

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "engine/base/fixed_draws.h"
#include "engine/memory/memory.h"
#include "protocol/check.h"
#include "tests/support/replica_node.h"

namespace dyno::replica_memory_test {
namespace {

// A hundredth of two million keys, in a hundredth of the slots, written as slowly as all would be.
constexpr int kKeys = 20'000;
constexpr int kTags = 164;
constexpr int kKeysPerStep = 50;
constexpr int kMsPerStep = 100;
constexpr uint32_t kIncarnation = kIncarnationMax / 2;  // As large as those of real processes.

// A sanitizer's build has none, and counts other sizes.
bool has_spans() {
  const auto node = std::make_unique<ReplicaNode>(uint8_t{1});
  DYNO_CHECK(node->run({"SET", "k", "v"})[0] == '+');
  return memory::span_bytes() != 0;
}

// Runs the commands for each key, all keys' first ones first; of `commands` the word KEY is the
// key, and COLLECT drops all tombstones. Returns the bytes that a key takes.
double bytes_per_key(ReplicaNode& node, int keys, const std::vector<std::string>& commands) {
  const int64_t before = memory::used_bytes();
  for (const std::string& command : commands) {
    if (command == "COLLECT") {
      node.collect(node.replica.clock().last());
      continue;
    }
    std::vector<std::string> words;
    REQUIRE(split_words(command, &words));
    for (int i = 0; i < keys; ++i) {
      if (i % kKeysPerStep == 0) node.client.now_ms += kMsPerStep;
      words[1] = "{" + std::to_string(1000 + i % kTags) + "}" + std::to_string(100'000 + i);
      if (words[0] == "EVICT") {
        node.evict(words[1]);
      } else {
        DYNO_CHECK(node.run(words)[0] != '-');
      }
      node.written.clear();
    }
  }
  return static_cast<double>(memory::used_bytes() - before) / keys;
}

double cost_per_key(int keys, const std::vector<std::string>& commands,
                    uint32_t incarnation = kIncarnation) {
  fix_element_seed(1);
  auto node = std::make_unique<ReplicaNode>(uint8_t{1}, incarnation);
  const double with = bytes_per_key(*node, keys, commands);
  node = std::make_unique<ReplicaNode>(uint8_t{1});
  node->client.executor().set_recorder(nullptr);
  return with - bytes_per_key(*node, keys, commands);
}

std::vector<std::string> one_by_one(const std::string& command, int count = 10) {
  std::vector<std::string> commands;
  for (int i = 0; i < count; ++i) {
    std::string each = command;
    each.replace(each.find('#'), 1, std::to_string(i));
    commands.push_back(each);
  }
  return commands;
}

}  // namespace

TEST_CASE("strings take sixteen bytes more, with their deadlines or without") {
  CHECK(cost_per_key(kKeys, {"SET KEY 12345678901234567890123456789012"}) <= 16);
  CHECK(cost_per_key(kKeys, {"SET KEY 12345678901234567890123456789012 EX 1000"}) <= 16);
  CHECK(cost_per_key(kKeys, {"SET KEY value", "SET KEY value PX 100000"}) <= 16);
}

TEST_CASE("a deadline that SET has given costs no byte of its own") {
  CHECK(cost_per_key(kKeys, {"SET KEY value EX 1000"}) <=
        cost_per_key(kKeys, {"SET KEY value"}) + 0.25);
}

TEST_CASE("strings whose deadline was set or removed later take sixteen bytes more, too") {
  CHECK(cost_per_key(kKeys, {"SET KEY value", "EXPIRE KEY 100000"}) <= 16);
  CHECK(cost_per_key(kKeys, {"SET KEY value EX 1000", "PERSIST KEY"}) <= 16);
}

TEST_CASE("so do small collections that one command made") {
  CHECK(cost_per_key(kKeys, {"SADD KEY member"}) <= 16);
  CHECK(cost_per_key(kKeys, {"HSET KEY a 1 b 2 c 3 d 4 e 5 f 6 g 7 h 8 i 9 j 10"}) <= 16);
  CHECK(cost_per_key(kKeys, {"ZADD KEY 1 a 2 b 3 c"}) <= 16);
  CHECK(cost_per_key(kKeys, {"RPUSH KEY a b c d e f g h i j"}) <= 16);
  CHECK(cost_per_key(kKeys, {"LPUSH KEY a b c"}) <= 16);
  CHECK(cost_per_key(kKeys, {"HSET KEY a 1 b 2", "EXPIRE KEY 100000"}) <= 16 + 2);
}

TEST_CASE("so do keys whose whole value was written again") {
  CHECK(cost_per_key(kKeys, {"HSET KEY a 1", "HSET KEY a 2"}) <= 16 + 2);
  CHECK(cost_per_key(kKeys, {"HSET KEY a 1 b 2", "HSET KEY a 3 b 4"}) <= 16 + 2);
  CHECK(cost_per_key(kKeys, {"SET KEY value", "APPEND KEY more"}) <= 16 + 2);
}

TEST_CASE("a key that was removed takes some dozen bytes until all know of it") {
  ReplicaNode node(uint8_t{1});
  CHECK(bytes_per_key(node, kKeys, {"SET KEY value", "DEL KEY"}) <= 64);
}

TEST_CASE("a key that is made anew after its eviction takes some dozen bytes more") {
  for (const char* command : {"INCR KEY", "HSET KEY field value", "RPUSH KEY value"}) {
    CAPTURE(std::string(command));
    ReplicaNode fresh(1, kIncarnation);
    ReplicaNode node(1, kIncarnation);
    CHECK(bytes_per_key(node, kKeys, {command, "EVICT KEY", command}) <=
          bytes_per_key(fresh, kKeys, {command}) + 80);
  }
}

TEST_CASE("counters of one writer take a few bytes more than strings") {
  if (!has_spans()) return;
  CHECK(cost_per_key(kKeys, {"INCR KEY"}) <= 16);
  CHECK(cost_per_key(kKeys, {"INCR KEY", "INCRBY KEY 100"}) <= 16);
  CHECK(cost_per_key(kKeys, {"SET KEY 100", "INCR KEY"}) <= 16);
  CHECK(cost_per_key(kKeys, {"INCR KEY", "EXPIRE KEY 100"}) <= 16);
  CHECK(cost_per_key(kKeys, {"INCR KEY", "EXPIRE KEY 100", "INCR KEY"}) <= 18.5);
  CHECK(cost_per_key(kKeys, {"INCRBY KEY 1000000", "DECR KEY", "INCRBYFLOAT KEY 2"}) <= 18);
}

// The lower bounds see to it that the records are brief: a full one, or a map, comes from the
// process allocator, whose bytes are not counted here.
TEST_CASE("a few fields and scores that were incremented take their names and some bytes more") {
  if (!has_spans()) return;
  const auto check_cost = [](std::vector<std::string> commands, int least, int most) {
    CAPTURE(commands.back());
    commands.emplace_back("COLLECT");
    const double cost = cost_per_key(kKeys / 4, commands);
    CHECK(cost >= least);
    CHECK(cost <= most);
  };
  check_cost({"HINCRBY KEY views 1"}, 36, 44);
  check_cost({"HSET KEY name x views 0", "HINCRBY KEY views 1"}, 36, 66);
  check_cost(one_by_one("HINCRBY KEY field# 1"), 100, 145);
  check_cost(one_by_one("ZINCRBY KEY 2 member#"), 100, 145);
  // These names have no beginning to share.
  check_cost(one_by_one("ZINCRBY KEY 2 #member"), 100, 195);
}

TEST_CASE("so do fields that increments have made lately, and their tombstones are counted") {
  ReplicaNode node(1, kIncarnation);
  for (const std::string& command : one_by_one("HINCRBY key field# 1")) node(command);
  const uint64_t word = node.replica.word_of(node.client.keyspace().hash("key").slot(), 0, "key");
  REQUIRE(ReplicaSlot::is_brief(word));
  CHECK(memory::usable_bytes(ReplicaSlot::brief(word)) <= 384);
  const Replica::Counts& counts = node.replica.counts();
  CHECK(counts.tombstones() == 10);
  CHECK(counts.tombstone_bytes.load() == 152);
  SUBCASE("collected") {
    node.collect(node.replica.clock().last());
  }
  SUBCASE("forgotten") {
    node.replica.forget_slot(node.client.keyspace().hash("key").slot());
  }
  CHECK(counts.tombstones() == 0);
  CHECK(counts.tombstone_bytes.load() == 0);
}

TEST_CASE("a removed element takes its name and some 20 bytes; maxmemory spares up to 100") {
  constexpr int kJobs = 5000;
  for (const int name_bytes : {16, 1000}) {
    CAPTURE(name_bytes);
    ReplicaNode node(1);
    const int64_t before = memory::used_bytes();
    for (int i = 0; i < kJobs; ++i) {
      std::string job = std::to_string(i);
      job.resize(static_cast<size_t>(name_bytes), 'x');
      REQUIRE(node.run({"ZADD", "queue", "1", job}) == ":1\r\n");
      REQUIRE(node.run({"ZREM", "queue", job}) == ":1\r\n");
    }
    const int64_t taken = (memory::used_bytes() - before) / kJobs;
    const int64_t exempt = node.replica.counts().tombstone_bytes.load() / kJobs;
    CHECK(taken <= name_bytes + name_bytes / 16 + 24);
    CHECK(exempt >= std::min<int64_t>(taken, 100));
    CHECK(exempt <= std::min<int64_t>(taken + 6, 100));
    node.collect(node.replica.clock().last());
    CHECK(node.replica.counts().tombstone_bytes.load() == 0);
  }
}

TEST_CASE("a hash of counters that is gone counts for about what it takes") {
  constexpr int kHashes = 200;
  for (const int fields : {1, 10, 60, 500}) {
    for (const char* removal : {"PEXPIRE", "DEL"}) {
      CAPTURE(fields);
      CAPTURE(std::string(removal));
      ReplicaNode node(1);
      const int64_t before = memory::used_bytes();
      for (int i = 0; i < kHashes; ++i) {
        const std::string key = "{h}" + std::to_string(i);
        for (int f = 0; f < fields; ++f) node.run({"HINCRBY", key, std::to_string(f), "1"});
        node(removal + (" " + key) + (removal[0] == 'D' ? "" : " 1"));
        node.client.now_ms += 2;
        REQUIRE(node.run({"HDEL", key, "0"}) == ":0\r\n");
        node.written.clear();
      }
      const int64_t counted = node.replica.counts().tombstone_bytes.load() / kHashes;
      // The record itself, and a few counters, are not among these.
      const int64_t taken = (memory::used_bytes() - before) / kHashes;
      CHECK(counted > taken * 9 / 10);
      CHECK(counted < taken * 3 / 2 + 1100);
    }
  }
}

// Otherwise they would lift maxmemory, and make the node drop other tombstones before their time.
TEST_CASE("removed items that were pushed together count as little as they take") {
  ReplicaNode node(1);
  std::vector<std::string> push{"RPUSH", "list"};
  push.resize(1002, "item");
  for (int i = 0; i < 300; ++i) node.run(push);
  REQUIRE(node("LTRIM list -1 -1") == "+OK\r\n");
  CHECK(node.replica.counts().tombstone_bytes >= 300);
  CHECK(node.replica.counts().tombstone_bytes <= 300 * 20);
}

TEST_CASE("so do the jobs of a queue") {
  for (const int jobs_per_ms : {1, 100}) {
    CAPTURE(jobs_per_ms);
    ReplicaNode node(1);
    node("RPUSH queue first");
    const int64_t before = memory::used_bytes();
    for (int i = 0; i < 50'000; ++i) {
      if (i % jobs_per_ms == 0) ++node.client.now_ms;
      node.run({"RPUSH", "queue", "job"});
      node.run({"LPOP", "queue"});
      node.written.clear();
    }
    const auto taken = static_cast<double>(memory::used_bytes() - before);
    const auto counted = static_cast<double>(node.replica.counts().tombstone_bytes.load());
    CHECK(counted > 0.8 * taken);
    CHECK(counted < 1.3 * taken);
  }
}

TEST_CASE("elements that were written one by one take nine bytes each at most") {
  if (!has_spans()) return;
  for (const char* command : {"SADD KEY member#", "RPUSH KEY member#"}) {
    for (int count : {2, 3, 4, 5, 6, 7, 8, 9, 10}) {
      CAPTURE(std::string(command));
      CAPTURE(count);
      CHECK(cost_per_key(kKeys, one_by_one(command, count)) <= 18 + 9 * count);
    }
  }
}

// Each incarnation has other hashes. Names whose short hashes are equal (element_stamps.h) in one
// key must not be so in all.
TEST_CASE("they take the same in every process, although all keys have the same elements") {
  std::vector<double> costs;
  for (uint32_t incarnation = kIncarnation; incarnation < kIncarnation + 20; ++incarnation) {
    costs.push_back(cost_per_key(kKeys / 8, one_by_one("SADD KEY member#"), incarnation));
  }
  CHECK(std::ranges::max(costs) - std::ranges::min(costs) < 1);
}

TEST_CASE("so do those of a large collection whose first command wrote several") {
  constexpr int kElements = 50'000;
  for (int batch : {2, 100, 2000}) {
    std::vector<std::string> commands;
    for (int i = 0; i < kElements; ++i) {
      if (i % batch == 0) commands.emplace_back("SADD KEY");
      commands.back() += " member:" + std::to_string(i);
    }
    CAPTURE(batch);
    CHECK(cost_per_key(1, commands) <= 9 * kElements);
  }
}

}  // namespace dyno::replica_memory_test
