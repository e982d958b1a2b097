// SPDX-License-Identifier: Apache-2.0
//
// How many bytes a pull may ask of one peer at once: as many as arrive within kQueueUs more than a
// round trip. So answers are in time however slow the line is, and they wait in front of it for
// less long than streams do (wan_window.h), which therefore come first.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "ring/core/machine.h"

namespace dyno {

class PullWindow {
 public:
  static constexpr size_t kLeastBytes = size_t{32} << 10;
  static constexpr size_t kMostBytes = size_t{1} << 20;
  static constexpr int64_t kQueueUs = 200 * kMicrosPerMs;

  // The line to another data center has to show first what it carries.
  explicit PullWindow(bool is_far = false) : bytes_(is_far ? 4 * kLeastBytes : kMostBytes) {}

  [[nodiscard]] size_t bytes() const { return bytes_; }
  // All answers to what was asked at once have come.
  void note_step(int64_t round_trip_us, size_t answered_bytes, int64_t took_us) {
    const int64_t span_us = round_trip_us + kQueueUs;
    if (took_us <= span_us && answered_bytes < bytes_ / 4) return;
    scale(static_cast<double>(span_us) / static_cast<double>(took_us + 1));
  }
  void note_late() { scale(0); }

 private:
  void scale(double factor) {
    const double bytes = static_cast<double>(bytes_) * std::clamp(factor, 0.25, 2.0);
    bytes_ = std::clamp(static_cast<size_t>(bytes), kLeastBytes, kMostBytes);
  }

  size_t bytes_;
};

}  // namespace dyno
