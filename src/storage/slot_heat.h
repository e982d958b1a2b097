// SPDX-License-Identifier: Apache-2.0
//
// How much clients have used each slot lately, from a sample of their requests. It is stored with
// the data, so that the next process reads the slots of hot keys first (warm_up.h).
//
//   heat := class:u8{16384}      by slot: the number of bits of its count
//
// The classes are coarse so that slots which are used alike are read in the order of the files.
// Thread-safe.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/token.h"

namespace dyno {

class SlotHeat {
 public:
  // Whether the calling thread's current request belongs to the sample.
  [[nodiscard]] static bool is_sampled() {
    // A prime, lest a client's pattern of requests hide some of them.
    constexpr uint32_t kEvery = 61;
    static thread_local uint32_t skipped = 0;
    if (++skipped < kEvery) return false;
    skipped = 0;
    return true;
  }
  void add(SlotIndex slot);

  // The bytes to be stored; nothing if no slot was used since the last call. Otherwise all that was
  // counted so far has half the weight from now on.
  [[nodiscard]] std::optional<std::string> take();
  // Goes on from what take() has returned. Other bytes are ignored: heat is only a hint.
  void restore(std::string_view bytes);
  // All slots, the hottest first.
  [[nodiscard]] std::vector<SlotIndex> order() const;

 private:
  [[nodiscard]] std::string classes() const;

  std::array<std::atomic<uint32_t>, kSlotCount> counts_{};
  std::atomic<bool> has_changed_{false};
};

}  // namespace dyno
