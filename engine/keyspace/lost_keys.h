// SPDX-License-Identifier: Apache-2.0
//
// Keys that a replica has dropped because a merge could not read their values (cold_keys.h), until
// it has pulled what the other replicas have (ring/repair/restoration.h). Such a key must not pass
// for one that does not exist: an APPEND or a SET NX would then replace the sound copies, too. So
// commands on its name are refused, whatever the database, and the node does not vote on it.
//
// Each entry stands for a key that was in memory, which bounds their number. Thread-safe.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <mutex>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "protocol/token.h"

namespace dyno {

class LostKeys {
 public:
  using Name = std::tuple<SlotIndex, std::string, int>;  // The last is the database.
  struct Summary {
    uint64_t last = 0;    // Losses are numbered from 1.
    uint64_t latest = 0;  // No write that was lost has a later stamp.
    std::vector<SlotIndex> slots;
  };

  // Comes before the key is dropped, under its slot's lock. `latest`: the stamp of its last change.
  void add(Name name, uint64_t latest);
  [[nodiscard]] Summary summary() const;
  // Some of the slot's keys whose last loss has at most this number.
  [[nodiscard]] std::vector<Name> names_until(SlotIndex slot, uint64_t number,
                                              size_t count_max) const;
  // False if it was lost again after that loss, and stays.
  bool remove(const Name& name, uint64_t number);

  [[nodiscard]] uint64_t last() const { return last_.load(); }
  [[nodiscard]] size_t size() const { return size_.load(); }
  [[nodiscard]] bool empty() const { return size() == 0; }
  [[nodiscard]] bool contains(SlotIndex slot, std::string_view name) const;
  [[nodiscard]] bool has_any(SlotIndex slot) const;

 private:
  using NameView = std::tuple<SlotIndex, std::string_view, int>;
  struct Less {
    using is_transparent = void;  // NOLINT: the library looks for this name.
    bool operator()(const NameView& a, const NameView& b) const { return a < b; }
  };

  // Sorts before all keys with that name.
  [[nodiscard]] static NameView first_of(int slot, std::string_view name = {}) {
    return {static_cast<SlotIndex>(slot), name, 0};
  }

  mutable std::mutex mutex_;
  std::map<Name, uint64_t, Less> numbers_;  // Guarded by mutex_, as is the next.
  uint64_t latest_ = 0;
  std::atomic<uint64_t> last_{0};
  std::atomic<size_t> size_{0};
};

}  // namespace dyno
