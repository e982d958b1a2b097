// SPDX-License-Identifier: Apache-2.0
//
// How many bytes of large writes a lane may have under way at one node, which may be its own.
//
// A write that has begun cannot be taken back: its bytes stay on a link, or in the streams, when
// its time is up. If clients send more than the line carries, soon each write waits behind so many
// of those that its time is up as well, and none succeeds. So the excess waits for this window,
// where it can still be refused as not applied.
//
// The window shrinks only when writes time out. Slow ones prove nothing: they may wait for a far
// data center, a disk or a script, and fewer at once would take no less time.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "ring/core/machine.h"

namespace dyno {

struct WriteWindowLimits {
  // Each class has windows of its own, since a few of the largest writes fill one.
  [[nodiscard]] int size_class(size_t bytes) const {
    return int{bytes >= 16 * large_bytes} + int{bytes >= 256 * large_bytes};
  }

  size_t large_bytes = size_t{1} << 10;  // Smaller writes neither wait nor count.
  size_t bytes_min = size_t{256} << 10;
  size_t bytes_max = size_t{8} << 20;  // Twice the window of a stream.
};

class WriteWindow {
 public:
  explicit WriteWindow(const WriteWindowLimits& limits)
      : limits_(limits), size_bytes_(limits.bytes_max) {}

  // For one more write, however large.
  [[nodiscard]] bool has_room() const { return used_bytes_ < size_bytes_; }
  void note_begin(Now now, size_t bytes) {
    if (used_bytes_ == 0 && now.mono_us - ended_us_ > kIdleUs) size_bytes_ = limits_.bytes_max;
    used_bytes_ += bytes;
  }
  void note_end(Now now, size_t bytes) {
    used_bytes_ -= bytes;
    ended_us_ = now.mono_us;
  }
  void note_success(size_t bytes) {
    size_bytes_ = std::min(size_bytes_ + bytes / kGrowth, limits_.bytes_max);
  }
  void note_timeout(size_t bytes) {
    size_bytes_ = std::max(size_bytes_ - std::min(size_bytes_, bytes), limits_.bytes_min);
  }

 private:
  static constexpr int64_t kIdleUs = 1000 * kMicrosPerMs;
  // A full window grows by this part in a round trip. About as many writes time out on a line that
  // stays overloaded.
  static constexpr size_t kGrowth = 16;

  WriteWindowLimits limits_;
  size_t size_bytes_;
  size_t used_bytes_ = 0;
  int64_t ended_us_ = 0;
};

}  // namespace dyno
