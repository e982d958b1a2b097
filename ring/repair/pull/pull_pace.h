// SPDX-License-Identifier: Apache-2.0
//
// Spreads a rate evenly over the steps of a pull. Clients of both nodes wait while a step is read
// or merged, so it has only what the rate allows in a millisecond, or in the time that steps take.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "ring/core/machine.h"

namespace dyno {

class PullPace {
 public:
  static constexpr size_t kLeastBytes = size_t{4} << 10;
  static constexpr int64_t kLeastSpanUs = kMicrosPerMs;
  // So much lateness is made up for: timers fire late, and some steps are slow.
  static constexpr int64_t kCreditUs = 10 * kMicrosPerMs;

  explicit PullPace(int64_t round_trip_us = 0) : usual_us_(round_trip_us) {}

  [[nodiscard]] size_t step_bytes(int64_t bytes_per_second) const {
    const double seconds = static_cast<double>(span_us()) / 1e6;
    return std::max(static_cast<size_t>(seconds * static_cast<double>(bytes_per_second)),
                    kLeastBytes);
  }
  // How many states fit into so many bytes, if they are like the last ones. At least one.
  [[nodiscard]] size_t keys_in(size_t bytes) const {
    return std::max<size_t>(bytes / key_bytes_, 1);
  }

  // The answers of a step had so many bytes, and completed so many states.
  void note_states(size_t keys, size_t bytes) {
    key_bytes_ = std::max({bytes / std::max<size_t>(keys, 1), key_bytes_ / 2, size_t{1}});
  }
  // A step has ended whose bytes take `cost_us` at the rate. Returns when the next is due.
  [[nodiscard]] int64_t note_step(int64_t asked_us, int64_t now_us, int64_t cost_us) {
    // One stall must not be followed by a burst.
    usual_us_ += (std::min(now_us - asked_us, 2 * span_us()) - usual_us_) / 8;
    due_us_ = std::max(due_us_, asked_us - kCreditUs) + cost_us;
    return due_us_;
  }

 private:
  [[nodiscard]] int64_t span_us() const {
    return std::max(usual_us_ + usual_us_ / 4, kLeastSpanUs);
  }

  int64_t usual_us_;  // From the questions of a step to its last answer.
  int64_t due_us_ = INT64_MIN;
  size_t key_bytes_ = kLeastBytes;
};

}  // namespace dyno
