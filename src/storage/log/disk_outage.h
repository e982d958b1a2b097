// SPDX-License-Identifier: Apache-2.0
//
// Whether the disk takes writes. An outage lasts from a failure until the disk has all that it has
// missed, and may have many attempts:
//
//   working -> failing <-> restoring -> working
//
// The owner locks, except where a function is for any thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <string>

#include "protocol/check.h"

namespace dyno {

class DiskOutage {
 public:
  // Returns whether an outage begins with it.
  bool fail(const std::string& reason, int64_t unix_ms) {
    const bool is_new = !has_begun();
    failures_.fetch_add(1);
    if (is_new) since_ms_.store(unix_ms);
    is_failing_.store(true);
    reason_ = reason;
    return is_new;
  }
  void begin_restoring() {
    DYNO_CHECK(is_failing());
    is_failing_.store(false);
  }
  // Returns how long it has lasted.
  int64_t end(int64_t unix_ms) {
    DYNO_CHECK(has_begun() && !is_failing());
    reason_.clear();
    return unix_ms - since_ms_.exchange(0);
  }
  // Of the last failure; empty while the disk works.
  [[nodiscard]] const std::string& reason() const { return reason_; }

  // The rest is for any thread.
  [[nodiscard]] bool is_failing() const { return is_failing_.load(); }
  [[nodiscard]] bool has_begun() const { return since_ms() != 0; }
  // Unix time; 0: the disk works.
  [[nodiscard]] int64_t since_ms() const { return since_ms_.load(); }
  [[nodiscard]] uint64_t failures() const { return failures_.load(); }

 private:
  std::atomic<bool> is_failing_{false};
  std::atomic<int64_t> since_ms_{0};
  std::atomic<uint64_t> failures_{0};
  std::string reason_;
};

}  // namespace dyno
