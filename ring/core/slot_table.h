// SPDX-License-Identifier: Apache-2.0
//
// A constant value for each slot, where neighbours mostly have the same. Equal pages of the table
// are stored once, so that it stays in the processor's cache although requests reach it at random.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <span>
#include <vector>

#include "protocol/check.h"
#include "protocol/token.h"

namespace dyno {

template <class T>
class SlotTable {
 public:
  // Must be assigned before it is read.
  SlotTable() = default;
  explicit SlotTable(std::span<const T> by_slot) {
    DYNO_CHECK(by_slot.size() == kSlotCount);
    for (size_t i = 0; i < page_of_.size(); ++i) {
      Page page;
      std::ranges::copy(by_slot.subspan(i * kPageSlots, kPageSlots), page.begin());
      if (pages_.empty() || pages_.back() != page) pages_.push_back(page);
      page_of_[i] = static_cast<uint8_t>(pages_.size() - 1);
    }
  }

  [[nodiscard]] T operator[](size_t slot) const {
    return pages_[page_of_[slot / kPageSlots]][slot % kPageSlots];
  }

 private:
  static constexpr size_t kPageSlots = size_t{1} << (kSlotBits - 1) / 2;
  static_assert(kSlotCount / kPageSlots <= UINT8_MAX + 1);
  using Page = std::array<T, kPageSlots>;

  std::vector<Page> pages_;
  std::array<uint8_t, kSlotCount / kPageSlots> page_of_{};
};

}  // namespace dyno
