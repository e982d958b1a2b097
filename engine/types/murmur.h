// SPDX-License-Identifier: Apache-2.0
//
// MurmurHash64A and MurmurHash2 (Appleby 2008), on which Redis' filters and sketches depend.
#pragma once

#include <cstdint>
#include <cstring>
#include <string_view>

namespace dyno {

inline constexpr uint64_t kMurmurMultiplier = 0xc6a4a7935bd1e995;

[[nodiscard]] inline uint64_t murmur(std::string_view bytes, uint64_t seed) {
  constexpr int kShift = 47;
  uint64_t hash = seed ^ (bytes.size() * kMurmurMultiplier);
  for (; bytes.size() >= 8; bytes.remove_prefix(8)) {
    uint64_t word;
    std::memcpy(&word, bytes.data(), 8);
    word *= kMurmurMultiplier;
    word = (word ^ (word >> kShift)) * kMurmurMultiplier;
    hash = (hash ^ word) * kMurmurMultiplier;
  }
  if (!bytes.empty()) {
    uint64_t word = 0;
    std::memcpy(&word, bytes.data(), bytes.size());
    hash = (hash ^ word) * kMurmurMultiplier;
  }
  hash = (hash ^ (hash >> kShift)) * kMurmurMultiplier;
  return hash ^ (hash >> kShift);
}

[[nodiscard]] inline uint32_t murmur32(std::string_view bytes, uint32_t seed) {
  constexpr uint32_t kMultiplier = 0x5bd1e995;
  uint32_t hash = seed ^ static_cast<uint32_t>(bytes.size());
  for (; bytes.size() >= 4; bytes.remove_prefix(4)) {
    uint32_t word;
    std::memcpy(&word, bytes.data(), 4);
    word *= kMultiplier;
    hash = (hash * kMultiplier) ^ ((word ^ (word >> 24)) * kMultiplier);
  }
  if (!bytes.empty()) {
    uint32_t word = 0;
    std::memcpy(&word, bytes.data(), bytes.size());
    hash = (hash ^ word) * kMultiplier;
  }
  hash = (hash ^ (hash >> 13)) * kMultiplier;
  return hash ^ (hash >> 15);
}

}  // namespace dyno
