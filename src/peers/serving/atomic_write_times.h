// SPDX-License-Identifier: Apache-2.0
//
// When each slot was last changed by a write of several keys, so that the node of a client can tell
// whether the client's pipeline may have seen a part of one (src/clients/speculative_reads.h).
// Times are monotonic. Thread-safe.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <span>

#include "engine/base/slot_array.h"
#include "engine/execution/session.h"
#include "ring/core/request.h"

namespace dyno {

class AtomicWriteTimes {
 public:
  // Before others can see the write. Without slots it may have changed any.
  AtomicWrite note(int64_t now_us, std::span<const SlotIndex> slots) {
    int64_t earlier_us = slots.empty() ? of_any_us_.load() : of_all_us_.load();
    if (slots.empty()) raise(of_all_us_, now_us);
    for (const SlotIndex slot : slots) {
      earlier_us = std::max(earlier_us, raise(of_slots_us_[slot], now_us));
    }
    raise(of_any_us_, now_us);
    return {now_us, earlier_us};
  }
  // No such write but `own` has changed these keys for at least so long.
  [[nodiscard]] uint32_t quiet_us(int64_t now_us, std::span<const RequestKey> keys,
                                  AtomicWrite own = {}) const {
    // Hardly a request is pending for so long, so the slots need not be looked at.
    constexpr int64_t kLongUs = 1'000'000;
    int64_t last_us = of_any_us_.load();
    if (now_us - last_us < kLongUs) {
      last_us = own.earlier_us;
      const auto add = [&](int64_t us) { last_us = std::max(last_us, us == own.at_us ? 0 : us); };
      add(of_all_us_.load());
      for (const RequestKey& key : keys) add(of_slots_us_[slot_of(key.token)].load());
    }
    if (last_us == 0) return UINT32_MAX;
    return static_cast<uint32_t>(std::clamp<int64_t>(now_us - last_us, 0, UINT32_MAX));
  }

 private:
  // Returns the former time.
  static int64_t raise(std::atomic<int64_t>& time, int64_t now_us) {
    int64_t old = time.load();
    while (old < now_us && !time.compare_exchange_weak(old, now_us)) {
    }
    return old;
  }

  SlotArray<std::atomic<int64_t>> of_slots_us_;
  std::atomic<int64_t> of_all_us_{0};
  std::atomic<int64_t> of_any_us_{0};
};

}  // namespace dyno
