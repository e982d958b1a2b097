// SPDX-License-Identifier: Apache-2.0
//
// When each slot is next worth sweeping for expired keys (expirer.h), in ms of Unix time.
//
// The expirer asks for due slots a hundred times a second, also on an idle node. So that it need
// not read all times, each group of slots has a bound that none of theirs is earlier than, except
// for a moment while it is counted anew.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>

#include "protocol/token.h"

namespace dyno {

// A slot's time is changed under that slot's lock. Any thread may read without one.
class SlotDeadlines {
 public:
  static constexpr int64_t kNever = INT64_MAX;

  SlotDeadlines();

  [[nodiscard]] int64_t of(SlotIndex slot) const {
    return slots_[slot].load(std::memory_order_relaxed);
  }
  void bring_forward(SlotIndex slot, int64_t at_ms) {
    if (at_ms < of(slot)) set(slot, at_ms);
  }
  void clear(SlotIndex slot) { slots_[slot].store(kNever, std::memory_order_relaxed); }
  // The first slot of [from, end) whose time has come, or else `end`. It may miss one while
  // another thread is in this function.
  [[nodiscard]] uint32_t first_due(uint32_t from, uint32_t end, int64_t now_ms);

 private:
  static constexpr uint32_t kGroupSlots = 64;

  void set(SlotIndex slot, int64_t at_ms);
  void lower_bound_of(uint32_t group, int64_t at_ms);
  void recount(uint32_t group);

  std::array<std::atomic<int64_t>, kSlotCount> slots_;
  std::array<std::atomic<int64_t>, kSlotCount / kGroupSlots> bounds_;
};

}  // namespace dyno
