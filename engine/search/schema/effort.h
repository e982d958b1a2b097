// SPDX-License-Identifier: Apache-2.0
//
// The time and the memory that one search may take, and why it has ended. The first error stays.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "engine/base/system_clock.h"

namespace dyno::search {

class Effort {
 public:
  static constexpr std::string_view kTimedOut = "Timeout limit was reached";
  static constexpr size_t kHeldBytesMax = size_t{256} << 20;

  explicit Effort(int64_t timeout_ms) : end_us_(monotonic_us() + timeout_ms * 1000) {}

  [[nodiscard]] const std::string& error() const { return error_; }
  [[nodiscard]] bool has_failed() const { return !error_.empty(); }
  void fail(std::string_view error) {
    if (error_.empty()) error_ = error;
  }

  // Each of these is false after a failure.
  bool has_time() {
    if (monotonic_us() > end_us_) fail(kTimedOut);
    return !has_failed();
  }
  // For steps of some nanoseconds: looks at the clock only now and then.
  bool spend(size_t steps = 1) {
    constexpr size_t kStepsPerLook = 1024;
    steps_ += steps;
    if (steps_ < kStepsPerLook) return !has_failed();
    steps_ = 0;
    return has_time();
  }
  bool hold(size_t bytes) {
    held_bytes_ += bytes;
    if (held_bytes_ > kHeldBytesMax) {
      fail("ERR the rows of a search take at most 256 MiB: narrow the query, or load less");
    }
    return !has_failed();
  }
  void release_all() { held_bytes_ = 0; }

 private:
  int64_t end_us_;
  size_t steps_ = 0;
  size_t held_bytes_ = 0;
  std::string error_;
};

}  // namespace dyno::search
