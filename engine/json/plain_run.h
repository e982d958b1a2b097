// SPDX-License-Identifier: Apache-2.0
//
// Finds the part of a string that is the same in JSON's text and in memory, eight bytes at a time.
#pragma once

#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>

namespace dyno::json {

// How many of these eight bytes come before the first quote, backslash or control character. With
// kOnlyAscii, or the first byte beyond ASCII.
template <bool kOnlyAscii>
[[nodiscard]] inline size_t plain_bytes_of(uint64_t word) {
  constexpr uint64_t kOnes = 0x0101010101010101;
  // A borrow can only mark bytes after one that is rightly marked.
  const uint64_t borrows =
      (word - kOnes * ' ') | ((word ^ kOnes * '"') - kOnes) | ((word ^ kOnes * '\\') - kOnes);
  const uint64_t marks = (kOnlyAscii ? borrows | word : borrows & ~word) & kOnes * 0x80;
  return static_cast<size_t>(std::countr_zero(marks)) / 8;
}

// The first quote, backslash or control character from `at` on, or `end`. With kOnlyAscii, also the
// first byte beyond ASCII.
template <bool kOnlyAscii>
[[nodiscard]] inline const char* end_of_plain_run(const char* at, const char* end) {
  for (; end - at >= 8; at += 8) {
    uint64_t word;
    std::memcpy(&word, at, 8);
    if (const size_t plain = plain_bytes_of<kOnlyAscii>(word); plain < 8) return at + plain;
  }
  for (; at != end; ++at) {
    const auto byte = static_cast<uint8_t>(*at);
    if (byte < ' ' || byte == '"' || byte == '\\' || (kOnlyAscii && byte >= 0x80)) break;
  }
  return at;
}

}  // namespace dyno::json
