// SPDX-License-Identifier: Apache-2.0
//
// What the digests, lists and states of slots tell another node.
#include "src/peers/store/slot_states.h"

#include <doctest/doctest.h>

#include <set>

#include "tests/support/cold_values.h"
#include "tests/support/store_node.h"

namespace dyno::slot_states_test {
namespace {

// XXH3 multiplies the first two words of a name, so the second is lost if the first cancels out
// with its secret.
std::string colliding_name(uint64_t seed, char distinct, const std::string& end) {
  const uint64_t first = 0xbe4ba423396cfeb8 + seed;
  return std::string(reinterpret_cast<const char*>(&first), sizeof first) +
         std::string(8, distinct) + std::string(16 - end.size(), '.') + end;
}

TEST_CASE("a paged value with counters and tombstones is compared as if it were in memory") {
  StoreNode f;
  ColdValues cold(f.node.client, &f.node.replica);
  const std::string key = f.key("k", true);
  for (int i = 0; i < 200; ++i) f.node("HINCRBY " + key + " f" + std::to_string(i) + " 1");
  f.node("HDEL " + key + " f7");
  auto digest = [&] {
    return f.store().slots.digest(slot_of(f.token(key)), {0, UINT32_MAX}, false);
  };
  const SlotDigest in_memory = digest();
  CHECK_FALSE(is_nothing(in_memory.dead));
  REQUIRE(cold.page(key));
  REQUIRE(cold.page_out().empty());
  CHECK(digest().live == in_memory.live);
  CHECK(digest().dead == in_memory.dead);
}

TEST_CASE("the pages of a slot have each key once, and a removed key that is written again") {
  StoreNode f;
  const std::string tag = "{" + f.key("tag", true) + "}";
  const SlotIndex slot = slot_of(f.token(tag));
  constexpr size_t kKeys = 1000;
  for (size_t i = 0; i < kKeys; ++i) {
    (void)f.node("SET " + tag + std::to_string(i) + " v");
    if (i % 2 == 0) (void)f.node("DEL " + tag + std::to_string(i));
  }
  RingStore store = f.store();
  std::set<uint64_t> hashes;
  ListPage page{.keys_max = 100};
  do {
    std::vector<KeyDigest> keys;
    page.first_hash = store.slots.list(slot, kAllTokens, page, &keys);
    CHECK(keys.size() == 100);
    for (const KeyDigest& key : keys) hashes.insert(key.hash);
    for (size_t i = 0; i < kKeys; i += 2) (void)f.node("SET " + tag + std::to_string(i) + " again");
  } while (page.first_hash != 0);
  CHECK(hashes.size() == kKeys);
  std::string frames;
  const std::vector<uint64_t> asked(hashes.begin(), hashes.end());
  REQUIRE(store.slots.export_hashes(slot, kAllTokens, asked, SIZE_MAX, nullptr, &frames) == kKeys);
  StoreNode other;
  other.node.client.now_ms = f.node.client.now_ms;
  CHECK(other.store().merges.apply_state(frames).refusal == MergeStore::Refusal::kNone);
  CHECK(other.node.digest() == f.node.digest());
}

TEST_CASE("keys and fields whose hashes a client has made equal stay apart, and are repaired") {
  StoreNode f;
  const DigestHash& hash = f.node.replica.hash();
  const std::string tag = "{" + f.key("tag", true) + "}";
  std::vector<std::string> keys;
  std::vector<std::string> fields;
  for (char i = 'a'; i <= 'd'; ++i) {
    keys.push_back(colliding_name(hash.secret() + 1, i, tag));
    fields.push_back(colliding_name(~hash.secret(), i, tag));
    REQUIRE(hash.key(0, keys.back()) == hash.key(0, keys[0]));
    REQUIRE(hash.element(fields.back()) == hash.element(fields[0]));
  }
  f.node.run({"INCR", keys[0]});
  f.node.run({"RPUSH", keys[1], "x", "y"});
  f.node.run({"SET", keys[2], "v"});
  f.node.run({"DEL", keys[2]});
  for (const std::string& field : fields) f.node.run({"HSET", keys[3], field, "v"});
  f.node.run({"HEXPIRE", keys[3], "100", "FIELDS", "1", fields[0]});
  f.node.run({"HDEL", keys[3], fields[1]});
  CHECK(f.node.run({"LPOP", keys[1]}) == bulk_reply("x"));
  CHECK(f.node.damaged_slot() == -1);

  ReplicaNode other(2);
  for (size_t i = 0; i < 3; ++i) REQUIRE(other.receive(f.node.written[i].frame).refused == "");
  const SlotIndex slot = slot_of(f.token(tag));
  RingStore store = f.store();
  std::vector<KeyDigest> listed;
  CHECK(store.slots.list(slot, kAllTokens, {.keys_max = 1}, &listed) == 0);
  REQUIRE(listed.size() == 1);
  std::string part;
  std::string frames;
  CHECK(store.slots.export_hashes(slot, kAllTokens, {&listed[0].hash, 1}, 1, &part, &frames) == 1);
  REQUIRE(other.receive(frames, FrameOrigin::kState).refused == "");
  CHECK(other.describe() == f.node.describe());
  CHECK(other.digest() == f.node.digest());
}

TEST_CASE("a node that has missed a flush differs, even if neither has a key") {
  StoreNode flushed;
  flushed.node("FLUSHALL");
  const TokenRange range{0, StoreNode::kMiddle - 1};
  CHECK(flushed.store().slots.digest(0, range, false).dead !=
        StoreNode().store().slots.digest(0, range, false).dead);
}

TEST_CASE("the removal of a member is compared until the horizon, even if increments follow it") {
  StoreNode f;
  const std::string key = f.key("k", true);
  const SlotIndex slot = slot_of(f.token(key));
  const auto has_tombstones = [&] {
    return !is_nothing(f.store().slots.digest(slot, {0, StoreNode::kMiddle - 1}, false).dead);
  };
  f.node("ZADD " + key + " 1 other");
  f.node("ZINCRBY " + key + " 8 m");
  const Stamp before = f.node.replica.clock().last();
  f.node("ZREM " + key + " m");
  f.node("ZINCRBY " + key + " 1 m");
  f.node.collect(before);
  CHECK(has_tombstones());
  f.node.collect(f.node.replica.clock().last());
  CHECK_FALSE(has_tombstones());
}

}  // namespace
}  // namespace dyno::slot_states_test
