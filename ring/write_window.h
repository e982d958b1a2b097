// SPDX-License-Identifier: Apache-2.0
//
// How many bytes of large writes a lane may have under way at one node, which may be its own.
//
// A write that has begun cannot be taken back: its bytes stay on a link, or in the streams, when
// its time is up. If clients send more than the line carries, soon each write waits behind so many
// of those that its time is up as well, and none succeeds. So the excess waits here, where it can
// still be refused as not applied. The window shrinks with each slow write and grows with each
// quick one, so that it holds what the line carries in some kSlowUs.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "ring/machine.h"

namespace dyno {

struct WriteWindowLimits {
  size_t large_bytes = size_t{16} << 10;  // Smaller writes neither wait nor count.
  size_t bytes_min = size_t{256} << 10;
  size_t bytes_max = size_t{8} << 20;  // Twice the window of a stream.
};

class WriteWindow {
 public:
  static constexpr int64_t kSlowUs = 400 * kMicrosPerMs;  // More than a round trip, however far.

  explicit WriteWindow(const WriteWindowLimits& limits)
      : limits_(limits), size_bytes_(limits.bytes_max) {}

  // For one more write, however large.
  [[nodiscard]] bool has_room() const { return used_bytes_ < size_bytes_; }
  // Whether a write that has waited is still likely to end in time.
  [[nodiscard]] bool is_worth_beginning(int64_t waited_us, int64_t left_us) const {
    return left_us > 2 * mean_us_ + waited_us / kMarginShare;
  }
  void note_begin(size_t bytes) { used_bytes_ += bytes; }
  void note_end(size_t bytes, int64_t took_us, bool is_timed_out) {
    used_bytes_ -= bytes;
    mean_us_ += (took_us - mean_us_) / kSamples;
    const bool is_slow = is_timed_out || took_us > kSlowUs;
    size_bytes_ =
        is_slow ? size_bytes_ - std::min(size_bytes_, bytes) : size_bytes_ + bytes / kGrowth;
    size_bytes_ = std::clamp(size_bytes_, limits_.bytes_min, limits_.bytes_max);
  }

 private:
  static constexpr int64_t kSamples = 4;
  static constexpr int64_t kMarginShare = 8;
  static constexpr size_t kGrowth = 4;  // A full window grows by this part in a round trip.

  WriteWindowLimits limits_;
  size_t size_bytes_;
  size_t used_bytes_ = 0;
  int64_t mean_us_ = 0;
};

}  // namespace dyno
