// SPDX-License-Identifier: Apache-2.0
//
// Registers of a HyperLogLog (sketch.h), as effects and deltas carry them.
//
//   raised := (index:u16 little-endian rank:u8)*
#pragma once

#include <algorithm>
#include <array>
#include <cstring>
#include <string>
#include <string_view>

#include "engine/types/string/sketch.h"

namespace dyno::sketch {

inline constexpr size_t kRaisedBytes = 3;

// The register that begins at byte `at`.
[[nodiscard]] inline Place read_raised(std::string_view raised, size_t at) {
  const auto byte = [&](size_t i) { return static_cast<uint8_t>(raised[at + i]); };
  return {byte(0) | uint32_t{byte(1)} << 8, byte(2)};
}

[[nodiscard]] inline std::array<char, kRaisedBytes> raised_bytes(Place place) {
  return {static_cast<char>(place.index), static_cast<char>(place.index >> 8),
          static_cast<char>(place.rank)};
}

inline void append_raised(Place place, std::string* raised) {
  raised->append(raised_bytes(place).data(), kRaisedBytes);
}

// All that are not 0, by ascending index.
[[nodiscard]] inline std::string list_raised(const Registers& registers) {
  std::array<char, kRegisterCount * kRaisedBytes> raised;
  char* end = raised.data();
  for (uint32_t index = 0; index < kRegisterCount; ++index) {
    // No processor could predict which registers are 0, so the next one overwrites them.
    std::memcpy(end, raised_bytes({index, registers[index]}).data(), kRaisedBytes);
    end += registers[index] != 0 ? kRaisedBytes : 0;
  }
  return {raised.data(), end};
}

// Returns whether any has risen. REQUIRES: indexes below kRegisterCount.
inline bool merge_raised(Registers* registers, std::string_view raised) {
  bool has_risen = false;
  for (size_t at = 0; at + kRaisedBytes <= raised.size(); at += kRaisedBytes) {
    const auto [index, rank] = read_raised(raised, at);
    has_risen |= (*registers)[index] < rank;
    (*registers)[index] = std::max((*registers)[index], rank);
  }
  return has_risen;
}

}  // namespace dyno::sketch
