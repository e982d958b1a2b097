// SPDX-License-Identifier: Apache-2.0
//
// A sample, and a range of times. Times are milliseconds, and never negative.
#pragma once

#include <algorithm>
#include <bit>
#include <cstdint>

namespace dyno::timeseries {

using Time = int64_t;
inline constexpr Time kTimeMax = INT64_MAX;

// Without initializers, since blocks of them lie on the stack.
struct Sample {
  Time time;
  double value;

  [[nodiscard]] uint64_t bits() const { return std::bit_cast<uint64_t>(value); }
};

// Both ends are included.
struct TimeRange {
  Time first = 0;
  Time last = kTimeMax;

  [[nodiscard]] bool empty() const { return first > last; }
  [[nodiscard]] bool contains(Time time) const { return first <= time && time <= last; }
  [[nodiscard]] TimeRange within(TimeRange other) const {
    return {std::max(first, other.first), std::min(last, other.last)};
  }
  friend bool operator==(const TimeRange&, const TimeRange&) = default;
  void visit(auto& codec) {
    codec(first, last);
    codec.require(first >= 0 && !empty());
  }
};

// REQUIRES: neither is negative.
[[nodiscard]] inline Time later_by(Time time, int64_t ms) {
  return ms > kTimeMax - time ? kTimeMax : time + ms;
}

}  // namespace dyno::timeseries
