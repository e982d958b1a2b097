// SPDX-License-Identifier: Apache-2.0
//
// How the slots of two nodes are cut, and where each pull begins.
#include "ring/repair/pull/slot_chunks.h"

#include <doctest/doctest.h>

#include "tests/support/pull_parts.h"

namespace dyno::slot_chunks_test {
namespace {

TEST_CASE_FIXTURE(PullParts, "chunks cover all shared slots, or the chosen ones") {
  const std::deque<SlotChunk> all = shared_chunks(topology, 0, 1, nullptr);
  CHECK(all.size() == kSlotCount / PullLimits::kChunkSlots);
  CHECK(all.back().range.last == UINT32_MAX);
  SlotSet chosen;
  for (const SlotIndex slot : {5, 9000}) chosen.insert(slot);
  const std::deque<SlotChunk> some = shared_chunks(topology, 0, 1, &chosen);
  REQUIRE(some.size() == 1);
  CHECK(some[0].slots == std::vector<SlotIndex>{5, 9000});
  CHECK(slots_in({some[0].range}) == 8996);
}

TEST_CASE("a chunk ends where the shared range does, even within a slot") {
  const Topology topology = ChangingRing({{0, 1000}, {0}}).topology();
  const std::deque<SlotChunk> chunks = shared_chunks(topology, 0, 2, nullptr);
  REQUIRE(chunks.size() == 1);
  CHECK(chunks[0].range.last == 999);
  CHECK(shared_chunks(topology, 0, 1, nullptr).empty());
}

TEST_CASE("pulls from several racks begin at different places") {
  const auto first_slots = [](const std::vector<std::vector<Token>>& racks) {
    const Topology topology = ChangingRing(racks).topology();
    std::vector<SlotIndex> slots;
    for (NodeIndex peer = 1; peer < racks.size(); ++peer) {
      std::deque<SlotChunk> chunks = shared_chunks(topology, 0, peer, nullptr);
      stagger_chunks(topology, 0, peer, &chunks);
      slots.push_back(chunks.front().slots.front());
    }
    return slots;
  };
  CHECK(first_slots({{0}, {0}, {0}}) == std::vector<SlotIndex>{0, 16128});
  CHECK(first_slots({{0}, {0}, {0}, {0}, {0}}) == std::vector<SlotIndex>{0, 4096, 8192, 12288});
}

}  // namespace
}  // namespace dyno::slot_chunks_test
