// SPDX-License-Identifier: Apache-2.0
//
// Finds out whether a long command has locked a slot. A thread of the ring that waited for it would
// silence the node, so it waits only briefly, and otherwise puts its work off.
#pragma once

#include <cstdint>
#include <string_view>

#include "engine/keyspace/keyspace.h"

namespace dyno {

class TakenSlots {
 public:
  explicit TakenSlots(Keyspace& keyspace) : keyspace_(keyspace) {}

  // May wait 10 ms to find out.
  [[nodiscard]] bool is_taken(SlotIndex slot);
  // The same, for work that is put off then.
  [[nodiscard]] bool awaits(SlotIndex slot) { return is_waiting_ = is_taken(slot); }
  [[nodiscard]] bool awaits_any_of(std::string_view frames);

  void begin_turn() { is_waiting_ = false; }
  // The last work of this turn was put off.
  [[nodiscard]] bool is_waiting() const { return is_waiting_; }

 private:
  Keyspace& keyspace_;
  bool is_waiting_ = false;
  int64_t patience_us_ = 0;  // What is left of it in this period.
  int64_t patient_again_us_ = 0;
};

}  // namespace dyno
