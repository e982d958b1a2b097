// SPDX-License-Identifier: Apache-2.0
//
// Little-endian numbers of three to seven bytes, as compact encodings have them.
#pragma once

#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <type_traits>

namespace dyno {

// By two loads that overlap. Copying the bytes into a word and reading that would stall.
template <size_t kBytes>
[[nodiscard]] uint64_t load_short_word(const uint8_t* at) {
  static_assert(kBytes >= 3 && kBytes <= 7 && std::endian::native == std::endian::little);
  using Half = std::conditional_t<kBytes <= 4, uint16_t, uint32_t>;
  constexpr size_t kHighAt = kBytes - sizeof(Half);
  Half low;
  Half high;
  std::memcpy(&low, at, sizeof(low));
  std::memcpy(&high, at + kHighAt, sizeof(high));
  return low | uint64_t{high} << 8 * kHighAt;
}

}  // namespace dyno
