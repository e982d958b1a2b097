// SPDX-License-Identifier: Apache-2.0
//
// The slots that are held by a script that has run for longer than busy-reply-threshold. Clients'
// commands do not wait for these, and answer with -BUSY. Thread-safe; a slot's mark is changed only
// by the thread that holds its lock.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>

#include "protocol/token.h"

namespace dyno {

enum class BusyWith : uint8_t { kNothing, kScript, kFunction };

class BusySlots {
 public:
  void mark(SlotIndex index, BusyWith with) { marks_[index].store(with); }
  [[nodiscard]] BusyWith of(SlotIndex index) const { return marks_[index].load(); }
  // The mark of the first slot that has one.
  [[nodiscard]] BusyWith of_any() const {
    if (scripts_.load() == 0) return BusyWith::kNothing;
    for (const std::atomic<BusyWith>& mark : marks_) {
      if (const BusyWith with = mark.load(); with != BusyWith::kNothing) return with;
    }
    return BusyWith::kNothing;
  }
  // A script is counted while it has marks.
  void count_scripts(int change) { scripts_.fetch_add(change); }

 private:
  std::atomic<int> scripts_{0};
  std::array<std::atomic<BusyWith>, kSlotCount> marks_{};
};

}  // namespace dyno
