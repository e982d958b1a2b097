// SPDX-License-Identifier: Apache-2.0
//
// The slots that two nodes share, cut into the chunks that anti-entropy compares at once.
#pragma once

#include <cstdint>
#include <deque>
#include <vector>

#include "ring/core/slot_set.h"
#include "ring/core/slot_store.h"
#include "ring/core/topology.h"

namespace dyno {

// Slots of one range of tokens, ascending, and PullLimits::kChunkSlots at most.
struct SlotChunk {
  TokenRange range;
  std::vector<SlotIndex> slots;
};

// How many slots overlap the ranges.
[[nodiscard]] uint64_t slots_in(const std::vector<TokenRange>& ranges);
// The sum over the slots that overlap the range.
[[nodiscard]] SlotDigest range_digest(SlotStore& store, TokenRange range, bool live_only);
// In the order of tokens. Only with these slots, unless `slots` is null.
[[nodiscard]] std::deque<SlotChunk> shared_chunks(const Topology& topology, NodeIndex self,
                                                  NodeIndex peer, const SlotSet* slots);
// An empty node pulls from all racks of a data center at once. Each pull begins at another place,
// and finds that the node has the rest when it gets there. Two go towards each other, which works
// however their speeds differ.
void stagger_chunks(const Topology& topology, NodeIndex self, NodeIndex peer,
                    std::deque<SlotChunk>* chunks);

}  // namespace dyno
