// SPDX-License-Identifier: Apache-2.0
//
// How long a round trip to a peer takes apart from short queues: the least of the last one or two
// periods. So it follows a new route, and queues that others keep full. A queue that this ring
// keeps full looks the same, and the windows that build on this would make it longer and longer:
// so it rises no further than to kRiseMaxUs.
#pragma once

#include <algorithm>
#include <cstdint>
#include <utility>

#include "ring/core/machine.h"

namespace dyno {

class RoundTrip {
 public:
  static constexpr int64_t kPeriodUs = 5000 * kMicrosPerMs;
  static constexpr int64_t kRiseMaxUs = 500 * kMicrosPerMs;

  void note(Now now, int64_t took_us) {
    if (now.mono_us >= period_ends_us_) {
      period_ends_us_ = now.mono_us + kPeriodUs;
      last_period_us_ = std::exchange(this_period_us_, kNever);
    }
    this_period_us_ = std::min(this_period_us_, took_us);
    ever_us_ = std::min(ever_us_, took_us);
  }
  // 0 before the first one.
  [[nodiscard]] int64_t least_us() const {
    if (ever_us_ == kNever) return 0;
    return std::max(ever_us_, std::min({this_period_us_, last_period_us_, kRiseMaxUs}));
  }

 private:
  int64_t period_ends_us_ = 0;
  int64_t this_period_us_ = kNever;
  int64_t last_period_us_ = kNever;
  int64_t ever_us_ = kNever;
};

}  // namespace dyno
