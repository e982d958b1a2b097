// SPDX-License-Identifier: Apache-2.0
//
// Dropping old data loses nothing that another replica has: random writes of two nodes, some of
// which both know. After one node drops those and pulls from the other, it holds what it would have
// held without the drop.
#include "engine/replica/slot_drop.h"

#include <doctest/doctest.h>

#include <mutex>
#include <random>

#include "tests/support/cold_values.h"
#include "tests/support/replica_node.h"

namespace dyno::slot_drop_test {
namespace {

void write_some(ReplicaNode& node, std::mt19937& random, int count) {
  auto draw = [&](int limit) { return std::to_string(random() % static_cast<unsigned>(limit)); };
  for (int i = 0; i < count; ++i) {
    ++node.client.now_ms;
    const std::string key = draw(3);
    switch (random() % 14) {
      case 0:
        (void)node("SET s" + key + " v" + draw(1000));
        break;
      case 1:
        (void)node("INCRBY c" + key + " " + draw(50));
        break;
      case 2:
        (void)node("HSET h" + key + " f" + draw(9) + " " + draw(1000));
        break;
      case 3:
        (void)node("HINCRBY h" + key + " n" + draw(3) + " " + draw(50));
        break;
      case 4:
        (void)node("HDEL h" + key + " f" + draw(9) + " n" + draw(3));
        break;
      case 5:
        (void)node("SADD m" + key + " " + draw(9) + " " + draw(9));
        break;
      case 6:
        (void)node("SREM m" + key + " " + draw(9));
        break;
      case 7:
        (void)node("ZADD z" + key + " " + draw(100) + " " + draw(9));
        break;
      case 8:
        (void)node("ZINCRBY z" + key + " 2 " + draw(9));
        break;
      case 9:
        (void)node("ZREM z" + key + " " + draw(9));
        break;
      case 10:
        (void)node("RPUSH l" + key + " " + draw(1000) + " " + draw(1000));
        break;
      case 11:
        (void)node("LPOP l" + key);
        break;
      case 12:
        (void)node("EXPIRE s" + key + " " + draw(100) + "00");
        break;
      default:
        (void)node("DEL " + std::string(1, "schmzl"[random() % 6]) + key);
    }
  }
}

void deliver(ReplicaNode& from, ReplicaNode& to) {
  to.client.now_ms = std::max(to.client.now_ms, from.client.now_ms);
  for (const ReplicaNode::Written& written : from.written) {
    REQUIRE(to.receive(written.frame).refused.empty());
  }
  from.written.clear();
}

void merge_again(ReplicaNode& node, std::string_view later) {
  while (!later.empty())
    REQUIRE(node.receive(std::string(take_frame(&later)), FrameOrigin::kState).refused.empty());
}

void drop(ReplicaNode& node, Stamp limit) {
  for (SlotIndex slot : node.slots) {
    std::string later;
    {
      std::lock_guard lock(node.client.keyspace().slot(slot).lock);
      SlotDrop drop(slot, limit);
      REQUIRE(drop.save(node.replica, node.client.now_ms));
      (void)drop.drop(node.replica, &later);
    }
    merge_again(node, later);
  }
}

TEST_CASE("what was dropped comes back from who has it, and what was later is still there") {
  for (unsigned seed = 1; seed <= 60; ++seed) {
    CAPTURE(seed);
    std::mt19937 random(seed);
    ReplicaNode one(1);
    ReplicaNode other(2);
    for (int round = 0; round < 4; ++round) {
      write_some(one, random, 30);
      write_some(other, random, 30);
      deliver(one, other);
      deliver(other, one);
    }
    const Stamp known = std::max(one.replica.clock().last(), other.replica.clock().last());
    REQUIRE(other.replica.clock().observe(known, other.client.now_ms));
    REQUIRE(one.replica.clock().observe(known, one.client.now_ms));
    // Of these the other knows nothing, nor does the one of what the other goes on to write.
    write_some(one, random, 40);
    std::vector<ReplicaNode::Written> unsent = one.written;
    write_some(other, random, 40);

    drop(one, known);
    CHECK(one.damaged_slot() < 0);
    one.client.now_ms = other.client.now_ms = std::max(one.client.now_ms, other.client.now_ms);
    one.pull(other);
    other.pull(one);
    CHECK(one.describe() == other.describe());
    CHECK(one.digest() == other.digest());
    CHECK(one.damaged_slot() < 0);
    // As if nothing had been dropped.
    const std::string after = other.describe();
    for (const ReplicaNode::Written& written : unsent) {
      REQUIRE(other.receive(written.frame).refused.empty());
    }
    CHECK(other.describe() == after);
  }
}

TEST_CASE("an emptied slot has no records or tombstones, and may have its keys back") {
  ReplicaNode node(1);
  (void)node("HSET h a 1 b 2");
  (void)node("HINCRBY h n 5");
  (void)node("HDEL h a");
  (void)node("DEL never");
  const Stamp now = node.replica.clock().last();
  const std::string before = node.describe();
  FrameWriter state;
  node.read_key(0, "h", &state);
  const std::string frame(state.finish());
  drop(node, now);
  CHECK(node.describe().empty());
  CHECK(node.replica.counts().records.load() == 0);
  CHECK(node.replica.counts().element_tombstones.load() == 0);
  REQUIRE(node.receive(frame, FrameOrigin::kState).refused.empty());
  CHECK(node.describe() == before);
}

TEST_CASE("a slot is dropped although only one of its values is in memory at a time") {
  ReplicaNode node(1);
  ColdValues cold(node.client, &node.replica);
  (void)node("HSET {t}a old 1");
  const Stamp limit = node.replica.clock().last();
  (void)node("HSET {t}a new 1");
  (void)node("SET {t}b " + std::string(5000, 'x'));
  const SlotIndex slot = node.client.keyspace().hash("{t}").slot();
  SlotDrop drop(slot, limit);
  std::string later;
  const auto try_without = [&](const std::string& key) {
    REQUIRE(cold.chill(key));
    {
      const std::lock_guard lock(node.client.keyspace().slot(slot).lock);
      if (drop.save(node.replica, node.client.now_ms)) return drop.drop(node.replica, &later) == 2;
    }
    cold.bring_back_wanted();
    return false;
  };
  CHECK_FALSE(try_without("{t}b"));
  // What was saved of it is outdated.
  (void)node("HSET {t}a newer 3");
  CHECK_FALSE(try_without("{t}a"));
  REQUIRE(try_without("{t}b"));
  merge_again(node, later);
  CHECK(node("HEXISTS {t}a old") == ":0\r\n");
  CHECK(node("HLEN {t}a") == ":2\r\n");
  CHECK(node("STRLEN {t}b") == ":5000\r\n");
}

TEST_CASE("a later flush keeps what it has seen of counters") {
  ReplicaNode one(1);
  ReplicaNode other(2);
  for (const char* command : {"INCR c", "HINCRBY h f 5", "ZINCRBY z 5 m", "SET s v"}) one(command);
  deliver(one, other);
  const Stamp known = one.replica.clock().last();
  ++one.client.now_ms;
  one("FLUSHALL");
  drop(one, known);
  one.pull(other);
  CHECK(one("DBSIZE") == ":0\r\n");
  CHECK(one.damaged_slot() < 0);
}

TEST_CASE("of a frame what is later is kept") {
  FrameWriter writer;
  writer.add(0, "h", {.kind = FactKind::kField, .stamp = 20, .element = "new", .value = "1"});
  writer.add(0, "h", {.kind = FactKind::kField, .stamp = 10, .element = "old", .value = "2"});
  std::string later;
  keep_later(writer.finish(), 10, 0, &later);
  std::vector<Delta> deltas;
  REQUIRE(read_frame(later, &deltas).empty());
  REQUIRE(deltas.size() == 1);
  REQUIRE(deltas[0].facts.size() == 1);
  CHECK(deltas[0].facts[0].element == "new");
  later.clear();
  keep_later(writer.finish(), 20, 0, &later);
  CHECK(later.empty());
}

}  // namespace
}  // namespace dyno::slot_drop_test
