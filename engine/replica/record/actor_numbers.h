// SPDX-License-Identifier: Apache-2.0
//
// Small numbers for the actors (stamp.h) that this process has met first. Nearly all totals are
// those of a few actors, one for each rack, so some bits can name them in place of 32. A number
// stands for its actor until the process ends, and is never sent or stored.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <optional>

#include "engine/replica/delta/stamp.h"

namespace dyno {

// Shared by all threads.
class ActorNumbers {
 public:
  static constexpr uint32_t kActorsMax = 256;

  // Nothing if all numbers belong to others. The counters of such an actor need records of their
  // own, which Replica::Counts::records shows.
  [[nodiscard]] std::optional<uint32_t> number_of(Actor actor) {
    if (actor == kFree) return std::nullopt;
    for (uint32_t number = 0; number < kActorsMax; ++number) {
      Actor owner = actors_[number].load();
      if (owner == kFree && actors_[number].compare_exchange_strong(owner, actor)) return number;
      if (owner == actor) return number;
    }
    return std::nullopt;
  }
  // REQUIRES: number_of() has returned the number.
  [[nodiscard]] Actor actor(uint32_t number) const { return actors_[number].load(); }

 private:
  static constexpr Actor kFree = 0;

  std::array<std::atomic<Actor>, kActorsMax> actors_{};
};

}  // namespace dyno
