// SPDX-License-Identifier: Apache-2.0
//
// The memory that an allocation takes, for what is counted against a limit or left out of one.
#pragma once

#include <algorithm>
#include <bit>
#include <cstddef>

namespace dyno {

// As jemalloc rounds: to one of four sizes between two powers of two.
[[nodiscard]] constexpr size_t allocated_bytes(size_t size) {
  const size_t step = std::max<size_t>(std::bit_floor(size) / 4, 16);
  return (size + step - 1) & ~(step - 1);
}

}  // namespace dyno
