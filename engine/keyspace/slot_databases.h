// SPDX-License-Identifier: Apache-2.0
//
// In which slots each database may have keys, so that a walk over a small one passes over the rest.
//
// A bit is guarded by the lock of its slot. It is set when a key is inserted, and cleared by a walk
// that finds none, so that removals cost nothing.
#pragma once

#include <array>
#include <cstdint>

#include "protocol/token.h"

namespace dyno {

// By physical database.
class SlotDatabases {
 public:
  [[nodiscard]] bool may_have(SlotIndex slot, int db) const {
    return (masks_[slot] >> db & 1) != 0;
  }
  // Neighbours share a cache line, so it is written only for a change.
  void note_key(SlotIndex slot, int db) {
    if (!may_have(slot, db)) masks_[slot] |= static_cast<uint16_t>(1 << db);
  }
  void note_none(SlotIndex slot, int db) { masks_[slot] &= static_cast<uint16_t>(~(1 << db)); }

 private:
  static_assert(kDatabaseCount <= 16);
  std::array<uint16_t, kSlotCount> masks_{};
};

}  // namespace dyno
