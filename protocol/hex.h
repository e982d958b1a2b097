// SPDX-License-Identifier: Apache-2.0
//
// Bytes as hexadecimal digits, two for each, as digests and random names are written.
#pragma once

#include <span>
#include <string>
#include <string_view>

namespace dyno {

// In lower case.
[[nodiscard]] inline std::string hex_of(std::span<const unsigned char> bytes) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  std::string text;
  for (const unsigned char byte : bytes) text.append({kDigits[byte >> 4], kDigits[byte & 15]});
  return text;
}

}  // namespace dyno
