// SPDX-License-Identifier: Apache-2.0
//
// Goes round one lane's share of the slots, and has them forget the tombstones that every replica
// knows (Replica::collect()) and the histories that are no longer used.
//
// A pass takes kLooksPerPass looks. A slot that has more to drop than one step does goes on beside
// the pass, in turn with all others like it. Slots that a long command holds are passed over. Not
// thread-safe.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>

#include "engine/replica/replica.h"
#include "ring/core/slot_set.h"
#include "ring/core/store_traits.h"

namespace dyno {

class Collector {
 public:
  static constexpr uint32_t kLooksPerPass = 64;

  Collector(Replica& replica, const StoreTraits& traits, uint32_t lane, uint32_t lanes)
      : replica_(replica), traits_(traits), lane_(lane), lanes_(lanes), next_(lane) {}

  // Ten times a second.
  void look(Stamp horizon, int64_t unix_ms);
  // Without maxmemory, nothing else keeps tombstones from taking all memory. Gives the error for
  // writes when they begin to take half of it, and an empty one when they no longer do.
  [[nodiscard]] std::optional<std::string> take_refusal();

 private:
  void go_on_with_unfinished(Stamp horizon, int64_t unix_ms);

  Replica& replica_;
  const StoreTraits& traits_;
  const uint32_t lane_;
  const uint32_t lanes_;
  uint32_t next_;          // The slot at which the pass continues.
  Stamp horizon_ = 0;      // When the last pass began.
  bool collects_ = false;  // In this pass.
  std::deque<SlotIndex> turns_;
  SlotSet unfinished_;  // The same slots.
  bool refuses_ = false;
};

}  // namespace dyno
