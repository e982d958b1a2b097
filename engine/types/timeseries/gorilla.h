// SPDX-License-Identifier: Apache-2.0
//
// A compressed chunk as Redis stores it: the coding of Gorilla (Pelkonen et al. 2015), with the
// bits of each word from the lowest on. Its first sample stands beside the bits.
//
//   sample := time value
//   time   := 0 | 10 s:5 | 110 s:8 | 1110 s:11 | 11110 s:15 | 111110 s:32 | 111111 s:64
//   value  := 0 | 10 xor | 11 leading:5 size-1:6 xor
//
// s is the signed change of the step between times, and xor the middle of the bits that differ from
// the last value's; with 10 it lies where the last one did.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "engine/types/timeseries/sample.h"

namespace dyno::timeseries {

// Its members are those that Redis needs to go on with the chunk.
struct GorillaChunk {
  // Times must ascend.
  void add(Sample sample);

  uint64_t count = 0;
  uint64_t bit_count = 0;
  Sample first{0, 0};
  Sample last{0, 0};
  int64_t step = 0;
  int leading = 32;
  int trailing = 32;
  std::string bytes = std::string(8, '\0');  // Whole words.

 private:
  void put_bits(uint64_t bits, int size);
  void put_value(uint64_t difference);
};

// Safe on any bytes. False if they are too few or malformed, or visit() says so.
[[nodiscard]] bool read_gorilla(std::string_view bytes, Sample first, uint64_t count,
                                const std::function<bool(Sample)>& visit);

}  // namespace dyno::timeseries
