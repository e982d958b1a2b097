// SPDX-License-Identifier: Apache-2.0
#include "ring/repair/pull/slot_chunks.h"

#include <algorithm>
#include <utility>

#include "ring/repair/pull/anti_entropy_options.h"

namespace dyno {

uint64_t slots_in(const std::vector<TokenRange>& ranges) {
  uint64_t slots = 0;
  for (const TokenRange& range : ranges) slots += slot_of(range.last) - slot_of(range.first) + 1U;
  return slots;
}

SlotDigest range_digest(SlotStore& store, TokenRange range, bool live_only) {
  SlotDigest sum;
  for (uint32_t slot = slot_of(range.first); slot <= slot_of(range.last); ++slot) {
    SlotDigest digest = store.digest(static_cast<SlotIndex>(slot), range, live_only);
    sum.live += digest.live;
    sum.dead += digest.dead;
  }
  return sum;
}

std::deque<SlotChunk> shared_chunks(const Topology& topology, NodeIndex self, NodeIndex peer,
                                    const SlotSet* slots) {
  std::deque<SlotChunk> chunks;
  for (const TokenRange& range : topology.shared_ranges(self, peer)) {
    std::vector<SlotIndex> chosen;
    for (uint32_t slot = slot_of(range.first); slot <= slot_of(range.last); ++slot) {
      auto index = static_cast<SlotIndex>(slot);
      if (slots == nullptr || slots->contains(index)) chosen.push_back(index);
      if (chosen.size() < PullLimits::kChunkSlots && slot < slot_of(range.last)) continue;
      if (chosen.empty()) continue;
      Token first = std::max(range.first, first_token_of(chosen.front()));
      Token last = std::min(range.last, last_token_of(chosen.back()));
      chunks.push_back({{first, last}, std::exchange(chosen, {})});
    }
  }
  return chunks;
}

void stagger_chunks(const Topology& topology, NodeIndex self, NodeIndex peer,
                    std::deque<SlotChunk>* chunks) {
  const Topology::Node& source = topology.node(peer);
  std::vector<RackNumber> racks = topology.dcs()[source.dc_index].racks;
  std::erase(racks, topology.node(self).rack_number);
  const auto place = std::ranges::find(racks, source.rack_number) - racks.begin();
  if (place == std::ssize(racks)) return;
  if (racks.size() > 2) {
    const auto first = chunks->begin() + std::ssize(*chunks) * place / std::ssize(racks);
    std::rotate(chunks->begin(), first, chunks->end());
  } else if (place == 1) {
    std::reverse(chunks->begin(), chunks->end());
  }
}

}  // namespace dyno
