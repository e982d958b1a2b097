// SPDX-License-Identifier: Apache-2.0
//
// In which slots each database may have keys, so that a walk over a small one passes over the rest.
//
// A bit changes under the lock of its slot, and is read without. It is set when a key is inserted,
// and cleared only by a walk that finds none, so that removals cost nothing. That walk is no part of
// a transaction: others would miss a key that it has removed and is about to bring back.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>

#include "protocol/token.h"

namespace dyno {

// By physical database.
class SlotDatabases {
 public:
  [[nodiscard]] bool may_have(SlotIndex slot, int db) const {
    return (words_[word_of(slot, db)].load(std::memory_order_relaxed) & bit_of(slot)) != 0;
  }
  void note_key(SlotIndex slot, int db) {
    if (!may_have(slot, db)) words_[word_of(slot, db)].fetch_or(bit_of(slot));
  }
  void note_none(SlotIndex slot, int db) { words_[word_of(slot, db)].fetch_and(~bit_of(slot)); }

 private:
  static constexpr size_t kWordBits = 64;

  [[nodiscard]] static size_t word_of(SlotIndex slot, int db) {
    return (static_cast<size_t>(db) * kSlotCount + slot) / kWordBits;
  }
  [[nodiscard]] static uint64_t bit_of(SlotIndex slot) { return uint64_t{1} << slot % kWordBits; }

  std::array<std::atomic<uint64_t>, size_t{kDatabaseCount} * kSlotCount / kWordBits> words_{};
};

}  // namespace dyno
