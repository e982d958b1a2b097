// SPDX-License-Identifier: Apache-2.0
//
// The stamps that a collection lists for its elements (element_stamps.h), by keys of at most
// StampMap::kHashBits.
//
// The header and the address of a map's block take as much as four stamps. So a few stamps rest in
// the key's record (brief_record.h), and are a plain array while the key is changed. Always true:
// either the array or the map is empty.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>

#include "engine/replica/record/stamp_map.h"

namespace dyno {

// Not thread-safe. The functions are those of StampMap.
class ListedStamps {
 public:
  // For more, a map takes less than nine bytes each.
  static constexpr size_t kFewMax = 7;

  ListedStamps() = default;
  explicit ListedStamps(StampMap map) : map_(std::move(map)) {}

  [[nodiscard]] size_t size() const { return few_ == nullptr ? map_.size() : few_->count; }
  [[nodiscard]] bool empty() const { return size() == 0; }
  [[nodiscard]] std::pair<uint64_t, Stamp> find_first(const std::array<uint64_t, 3>& keys) const;
  void set(uint64_t key, Stamp stamp);
  void erase(uint64_t key);
  void clear() {
    few_.reset();
    map_.clear();
  }
  template <class Visit>
  void for_each(Visit&& visit) const {
    if (few_ == nullptr) return map_.for_each(visit);
    for (size_t i = 0; i < few_->count; ++i) visit(few_->keys[i], few_->stamps[i]);
  }

  // Null unless the map has the stamps.
  [[nodiscard]] const StampMap* as_map() const { return map_.empty() ? nullptr : &map_; }
  uint32_t leave_thin_spans(uint32_t first) { return map_.leave_thin_spans(first); }
  // Moves all stamps into the map, which is smaller than the array, and returns it.
  StampMap& pack();

 private:
  struct Few {
    size_t count = 0;
    std::array<uint64_t, kFewMax> keys;
    std::array<Stamp, kFewMax> stamps;

    // `count` if the key is not here.
    [[nodiscard]] size_t place_of(uint64_t key) const;
  };

  std::unique_ptr<Few> few_;
  StampMap map_;
};

}  // namespace dyno
