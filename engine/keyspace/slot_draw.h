// SPDX-License-Identifier: Apache-2.0
//
// Draws slots at random, each as often as it has keys. So every key has the same chance, even where
// most of them share a hash tag and lie in one slot.
//
// Counting the keys of all slots takes some 20 microseconds, so one count serves many draws.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "engine/keyspace/keyspace.h"

namespace dyno {

// For one thread.
class SlotDraw {
 public:
  // Which keys count.
  enum class Of : uint8_t {
    kAll,
    kWarm,      // Those with their values in memory.
    kVolatile,  // Those with a deadline, or with fields that have one.
  };

  // A slot that had such keys a moment ago; nothing when no slot has any. `random` is 64 fresh
  // random bits. The caller may hold locks of slots.
  [[nodiscard]] std::optional<SlotIndex> draw(Keyspace& keyspace, Of of, uint64_t random,
                                              int64_t now_ms);
  // The slot drawn last has no such keys any more: after some of these, keys are counted anew.
  void miss() { draws_left_ = draws_left_ * 3 / 4; }
  // No slot had such keys when they were last counted.
  [[nodiscard]] bool found_none() const { return keyspace_ != nullptr && slots_.empty(); }

 private:
  void count(uint64_t random);

  Keyspace* keyspace_ = nullptr;
  Of of_ = Of::kAll;
  // Each slot as often as its share of the keys says. One with too few keys to be here every time
  // has its chance whenever they are counted.
  std::vector<SlotIndex> slots_;
  int64_t counted_ms_ = 0;
  uint64_t draws_left_ = 0;  // Until they are counted again.
};

}  // namespace dyno
