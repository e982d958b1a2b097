// SPDX-License-Identifier: Apache-2.0
#include "engine/keyspace/slot_deadlines.h"

#include <algorithm>

namespace dyno {

SlotDeadlines::SlotDeadlines() {
  for (auto& each : slots_) each.store(kNever, std::memory_order_relaxed);
  for (auto& each : bounds_) each.store(kNever, std::memory_order_relaxed);
}

// This and recount() each write first and read then, with sequential consistency: either the
// recount sees the new time, or this sees the bound that the recount has lifted.
void SlotDeadlines::set(SlotIndex slot, int64_t at_ms) {
  slots_[slot].store(at_ms);
  lower_bound_of(slot / kGroupSlots, at_ms);
}

void SlotDeadlines::lower_bound_of(uint32_t group, int64_t at_ms) {
  int64_t bound = bounds_[group].load();
  while (at_ms < bound && !bounds_[group].compare_exchange_weak(bound, at_ms)) {
  }
}

void SlotDeadlines::recount(uint32_t group) {
  bounds_[group].store(kNever);
  int64_t first_ms = kNever;
  for (uint32_t slot = group * kGroupSlots; slot < (group + 1) * kGroupSlots; ++slot) {
    first_ms = std::min(first_ms, slots_[slot].load());
  }
  lower_bound_of(group, first_ms);
}

uint32_t SlotDeadlines::first_due(uint32_t from, uint32_t end, int64_t now_ms) {
  while (from < end) {
    const uint32_t group = from / kGroupSlots;
    const uint32_t group_end = std::min((group + 1) * kGroupSlots, end);
    if (bounds_[group].load(std::memory_order_relaxed) <= now_ms) {
      for (; from < group_end; ++from) {
        if (of(static_cast<SlotIndex>(from)) <= now_ms) return from;
      }
      recount(group);
    }
    from = group_end;
  }
  return end;
}

}  // namespace dyno
