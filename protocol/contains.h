// SPDX-License-Identifier: Apache-2.0
//
// std::ranges::contains of C++23: a linear search.
#pragma once

#include <algorithm>

namespace dyno {

template <class Items, class Item>
[[nodiscard]] constexpr bool contains(const Items& items, const Item& item) {
  return std::find(items.begin(), items.end(), item) != items.end();
}

}  // namespace dyno
