// SPDX-License-Identifier: Apache-2.0
//
// Visits the keys of a slot in steps, between which the slot is unlocked and may change. All keys
// of a hash tag or key group are in one slot, and they may be millions.
//
// A key that has replicated state throughout is visited, live or not, and perhaps several times.
// Only one that is gone when the walk passes it, and then written anew as a whole, may be missed.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string_view>

#include "engine/replica/replica.h"

namespace dyno {

class SlotWalk {
 public:
  // About so many keys are looked at in a step: a few milliseconds.
  static constexpr size_t kStepKeys = 8192;
  using Visit = std::function<void(int db, std::string_view name)>;

  explicit SlotWalk(SlotIndex slot) : slot_(slot) {}

  // Whether the slot has more keys than one step should visit. It is locked.
  [[nodiscard]] static bool is_long(Replica& replica, SlotIndex slot);

  // The slot is locked, and `visit` does not change it.
  void step(Replica& replica, const Visit& visit);
  [[nodiscard]] bool has_ended() const { return has_ended_; }

 private:
  SlotIndex slot_;
  uint64_t position_ = 0;  // Among the live keys; above UINT32_MAX when they are done.
  uint32_t cursor_ = 0;    // Among the records, which come after them.
  bool has_ended_ = false;
};

}  // namespace dyno
