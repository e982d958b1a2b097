// SPDX-License-Identifier: Apache-2.0
//
// Erases what this node has of tokens that it does not hold: keys, their replicated state, and
// flushes, in memory and on disk. Unlike a deletion it is not replicated, leaves no tombstone and
// raises no keyspace notification.
#pragma once

#include <cstdint>
#include <optional>

#include "engine/replica/replica.h"
#include "engine/replica/slot_drop.h"
#include "ring/core/range_set.h"

namespace dyno {

class ForeignKeys {
 public:
  // With a database, it leaves the others alone.
  explicit ForeignKeys(Replica& replica, int db = Flush::kAllDatabases)
      : replica_(replica), db_(db) {}

  // What is held has changed, or nothing is known yet.
  void look_again() {
    next_slot_ = 0;
    drop_.reset();
  }
  // Erases some hundred keys, or one slot. True if there was nothing left to erase.
  [[nodiscard]] bool erase_some(int64_t unix_ms, const RangeSet& held);

 private:
  // The slot is locked. Both return how many keys they have erased; none if the slot is not done.
  [[nodiscard]] std::optional<size_t> erase_slot(SlotIndex slot, int64_t unix_ms);
  [[nodiscard]] size_t erase_part(SlotIndex slot, const RangeSet& foreign);

  Replica& replica_;
  const int db_;
  uint32_t next_slot_ = 0;
  std::optional<SlotDrop> drop_;  // Of that slot.
};

}  // namespace dyno
