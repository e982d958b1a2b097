// SPDX-License-Identifier: Apache-2.0
//
// A slot with very many keys is walked, listed and dropped in steps, while it changes.
#include <doctest/doctest.h>

#include <set>
#include <string>
#include <vector>

#include "engine/replica/slot_walk.h"
#include "src/peers/store/ring_store.h"
#include "tests/support/replica_node.h"

namespace dyno::long_slots_test {
namespace {

constexpr size_t kKeys = 3 * SlotWalk::kStepKeys;
// A step ends with a whole stretch of the table.
constexpr size_t kStepMax = SlotWalk::kStepKeys + 512;

std::string name(size_t number) {
  return "{group}" + std::to_string(number);
}

Topology one_node() {
  Topology topology;
  REQUIRE(Topology::make({{"dc", "r1", {0}, "host", 1}}, &topology).empty());
  return topology;
}

struct Fixture {
  Fixture() { write(0, kKeys); }
  void write(size_t first, size_t end) {
    for (size_t i = first; i < end; ++i) node.run({"SET", name(i), "v"});
  }
  void remove(size_t first, size_t end) {
    for (size_t i = first; i < end; ++i) node.run({"DEL", name(i)});
  }
  size_t records() { return node.replica.slot(slot).keys().size(); }

  Topology topology = one_node();
  ReplicaNode node{1};
  SlotIndex slot = node.client.keyspace().hash(name(0)).slot();
  RingStore store{node.replica, topology, 0, [this] { return node.client.now_ms; }};
};

// A peer that asks for page after page, and checks them as released nodes do.
struct Lister {
  bool next(Fixture& f) {
    std::vector<KeyDigest> keys;
    const uint64_t first = f.store.slots.list(f.slot, kAllTokens, page, &keys);
    REQUIRE((first == 0 || first > page.first_hash));
    CHECK(keys.size() <= kStepMax);
    empty_pages += keys.empty() ? 1 : 0;
    for (const KeyDigest& key : keys) repeats += hashes.insert(key.hash).second ? 0 : 1;
    page.first_hash = first;
    return first != 0;
  }

  ListPage page{.keys_max = 65'536};
  std::set<uint64_t> hashes;
  size_t empty_pages = 0;
  size_t repeats = 0;
};

TEST_CASE("a scan of a map visits what stays while blocks are split and joined") {
  constexpr uint64_t kStaying = 3000;
  for (const bool grows : {true, false}) {
    StampMap map;
    uint64_t count = 0;
    const auto add = [&] { ++count, map.set(count * kGoldenRatio, count << 8 | 1); };
    while (count < (grows ? kStaying : 8 * kStaying)) add();
    std::set<uint64_t> seen;
    uint32_t cursor = 0;
    do {
      cursor = map.scan(cursor, [&](uint64_t word) {
        if (word >> 8 <= kStaying) seen.insert(word);
      });
      for (int i = 0; i < 50; ++i) {
        if (grows && count < 8 * kStaying) add();
        if (!grows && count > kStaying) map.erase(count-- * kGoldenRatio);
      }
    } while (cursor != 0);
    CHECK(seen.size() == kStaying);
  }
}

TEST_CASE("a walk takes bounded steps, and misses no key that comes and goes") {
  Fixture f;
  f.remove(0, kKeys / 3);
  constexpr size_t kQueues = 100;
  const auto queue = [](size_t i) { return "{group}queue" + std::to_string(i); };
  const auto push_or_pop = [&](size_t turn) {
    for (size_t i = 0; i < kQueues; ++i) {
      f.node((i + turn) % 2 == 0 ? "RPUSH " + queue(i) + " job" : "LPOP " + queue(i));
    }
  };
  push_or_pop(0);
  push_or_pop(1);
  std::set<std::string> seen;
  SlotWalk walk(f.slot);
  for (size_t turn = 0; !walk.has_ended(); ++turn) {
    size_t visited = 0;
    walk.step(f.node.replica, [&](int, std::string_view key) { ++visited, seen.emplace(key); });
    CHECK(visited <= kStepMax);
    push_or_pop(turn);
  }
  CHECK(seen.size() == kKeys + kQueues);
}

TEST_CASE("a long slot is listed after empty pages, also to a peer that begins later") {
  Fixture f;
  f.remove(0, 1000);
  Lister early;
  while (early.hashes.empty()) REQUIRE(early.next(f));
  CHECK(early.empty_pages >= 2 * kKeys / kStepMax);
  f.write(kKeys, kKeys + 100);
  Lister late;
  REQUIRE(late.next(f));

  // The index that is being renewed still serves.
  const size_t empty_pages = early.empty_pages;
  while (early.next(f)) continue;
  CHECK(early.empty_pages == empty_pages);
  CHECK(early.hashes.size() == kKeys);
  std::string frames;
  const std::vector<uint64_t> asked(early.hashes.begin(), early.hashes.end());
  REQUIRE(f.store.slots.export_hashes(f.slot, kAllTokens, asked, SIZE_MAX, nullptr, &frames) ==
          kKeys);

  while (late.next(f)) continue;
  CHECK(late.empty_pages >= 2 * kKeys / kStepMax);
  CHECK(late.hashes.size() == kKeys + 100);
  CHECK(early.repeats + late.repeats == 0);

  size_t steps = 1;
  while (!f.store.slots.prepare_list(f.slot, steps == 1)) ++steps;
  CHECK(steps >= 2 * kKeys / kStepMax);
}

TEST_CASE("a long slot is dropped in bounded steps, and keeps what is later") {
  Fixture f;
  f.remove(0, 1000);
  const Stamp limit = f.node.replica.clock().last();
  f.write(kKeys - 50, kKeys + 50);
  for (bool is_done = false; !is_done;) {
    const size_t before = f.records();
    is_done = f.store.lineage.drop_until({limit}, {});
    CHECK(before - f.records() <= kStepMax);
  }
  CHECK(f.records() == 100);
  CHECK(f.node("EXISTS " + name(kKeys - 51) + " " + name(kKeys - 50)) == ":1\r\n");
  CHECK(f.node.damaged_slot() == -1);
}

}  // namespace
}  // namespace dyno::long_slots_test
