// SPDX-License-Identifier: Apache-2.0
//
// The compressed form of samples, in memory and in deltas. Most values are decimal fractions, so a
// value is coded as `digits / 10^scale`, or else by the bits of the double. `step` is the distance
// between two times. Both start at 0, and the time at that of the first sample.
//
//   0ddddddd                               digits += d         d and s are signed
//   10dddddd dddddddd                      digits += d
//   110sssss d:varint                      digits += d, step += s
//   11100000 s:varint d:varint             the same
//   11100001 s:varint scale:u8 d:varint    digits = d, step += s
//
// So a sample that comes on time, and differs little from the last, takes one byte.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "engine/types/timeseries/sample.h"

namespace dyno::timeseries {

inline constexpr size_t kChunkSamplesMax = 1024;
using Block = std::array<Sample, kChunkSamplesMax>;

class ChunkEncoder {
 public:
  static constexpr size_t kSampleBytesMax = 22;

  explicit ChunkEncoder(Time first = 0) : time_(first) {}

  // Writes up to kSampleBytesMax bytes, and returns their number. Times must ascend.
  size_t add(Sample sample, char* out);

 private:
  Time time_;
  int64_t step_ = 0;
  int64_t digits_ = 0;
  uint8_t scale_ = 0;
};

// REQUIRES: at least one, by ascending time.
[[nodiscard]] std::string encode_chunk(std::span<const Sample> samples);
// Safe on any bytes. Empty if they are malformed, or too many for a block.
[[nodiscard]] std::span<Sample> decode_chunk(std::string_view bytes, Time first, Block* block);
// The same for bytes from elsewhere: also empty unless the times ascend from `first`.
[[nodiscard]] std::span<Sample> decode_foreign_chunk(std::string_view bytes, Time first,
                                                     Block* block);

}  // namespace dyno::timeseries
