// SPDX-License-Identifier: Apache-2.0
//
// How near to each other the parts of a clause occur in a document.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

namespace dyno::search {

// Of the words that one part matches. They ascend, and there is at least one.
using Positions = std::vector<int64_t>;

struct Proximity {
  [[nodiscard]] bool is_any() const { return slop < 0 && !is_in_order; }
  // Whether each part has a position such that at most `slop` other words lie among them.
  [[nodiscard]] bool holds_for(std::span<const Positions> parts) const;

  int64_t slop = -1;  // Negative: any number.
  bool is_in_order = false;
};

// By what Redis divides a score: the root of the squares of the least distances between each part
// and the next. `count` includes the parts without positions. At least 1.
[[nodiscard]] double spread_of(std::span<const Positions> parts, size_t count);

}  // namespace dyno::search
