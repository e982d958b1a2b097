// SPDX-License-Identifier: Apache-2.0
//
// Cheap scrambling of bits, for hashes of numbers and for random draws. Nothing here withstands
// someone who chooses the input, and no format depends on it.
#pragma once

#include <cstdint>

namespace dyno {

// 2^64 divided by the golden ratio. The high bits of a product with it depend on all bits of the
// other factor (Knuth, The Art of Computer Programming, 6.4).
inline constexpr uint64_t kGoldenRatio = 0x9e3779b97f4a7c15;

// The next random number of SplitMix64 (Steele, Lea, Flood 2014). Any state will do as a seed.
[[nodiscard]] inline uint64_t split_mix(uint64_t* state) {
  uint64_t z = *state += kGoldenRatio;
  z = (z ^ (z >> 30)) * 0xbf58476d1ce4e5b9;
  z = (z ^ (z >> 27)) * 0x94d049bb133111eb;
  return z ^ (z >> 31);
}

}  // namespace dyno
