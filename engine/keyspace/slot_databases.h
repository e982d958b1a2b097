// SPDX-License-Identifier: Apache-2.0
//
// In which slots each database may have keys, so that a walk over a small one passes over the rest.
//
// A bit is guarded by the lock of its slot. It is set when a key is inserted, and cleared by a walk
// that finds none, so that removals cost nothing.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>

#include "engine/base/database_groups.h"
#include "protocol/token.h"

namespace dyno {

// By physical database.
class SlotDatabases {
 public:
  [[nodiscard]] bool may_have(SlotIndex slot, int db) const {
    const Masks* masks = groups_.find(db);
    return masks != nullptr && ((*masks)[slot] & bit_of(db)) != 0;
  }
  // Neighbours share a cache line, so it is written only for a change.
  void note_key(SlotIndex slot, int db) {
    if (may_have(slot, db)) return;
    groups_.of(db)[slot] |= bit_of(db);
    note_use(db);
  }
  void note_none(SlotIndex slot, int db) {
    if (may_have(slot, db)) groups_.of(db)[slot] ^= bit_of(db);
  }

  // No database from this one on has been used. At least kFirstDatabaseCount. Any thread.
  [[nodiscard]] int end() const { return end_.load(std::memory_order_relaxed); }
  void note_use(int db) {
    int known = end();
    while (known <= db && !end_.compare_exchange_weak(known, db + 1)) {
    }
  }

 private:
  using Masks = std::array<uint16_t, kSlotCount>;
  static_assert(kFirstDatabaseCount <= 16);

  [[nodiscard]] static uint16_t bit_of(int db) {
    return static_cast<uint16_t>(1 << place_in_group(db));
  }

  DatabaseGroups<Masks> groups_;
  std::atomic<int> end_{kFirstDatabaseCount};
};

}  // namespace dyno
