// SPDX-License-Identifier: Apache-2.0
//
// Decides how long a node that was told to end stays for replicas that copy their data from it. If
// it left, they would serve without what they had not copied yet. Not thread-safe.
#pragma once

#include <algorithm>
#include <cstdint>
#include <utility>

#include "ring/core/machine.h"

namespace dyno {

class ShutdownHold {
 public:
  // Longer than a pull takes to notice that an answer is lost, and to start over.
  static constexpr int64_t kStalledUs = 7000 * kMicrosPerMs;
  // A replica that has just started may not have been heard from yet.
  static constexpr int64_t kAbsentUs = 500 * kMicrosPerMs;

  struct Facts {
    // A replica is being filled, or was when it fell silent; and this node is not.
    bool is_needed = false;
    uint64_t answers = 0;     // To the pulls of such replicas, so far.
    uint64_t hint_bytes = 0;  // Of writes that this node still has to send them.
    bool has_absent = false;  // There is no link to some replica.
  };
  enum class Verdict : uint8_t { kListen, kStay, kNotNeeded, kStalled, kTimeIsUp };

  ShutdownHold(int64_t now_us, int64_t wait_us)
      : end_us_(now_us + wait_us), needed_us_(now_us), moved_us_(now_us) {}

  [[nodiscard]] Verdict look(int64_t now_us, const Facts& facts) {
    if (!facts.is_needed) {
      const bool may_come = facts.has_absent && now_us < std::min(needed_us_ + kAbsentUs, end_us_);
      return may_come ? Verdict::kListen : Verdict::kNotNeeded;
    }
    if (now_us >= end_us_) return Verdict::kTimeIsUp;
    needed_us_ = now_us;
    if (std::exchange(answers_, facts.answers) != facts.answers) moved_us_ = now_us;
    if (facts.hint_bytes < least_hint_bytes_) {
      least_hint_bytes_ = facts.hint_bytes;
      moved_us_ = now_us;
    }
    return now_us - moved_us_ < kStalledUs ? Verdict::kStay : Verdict::kStalled;
  }

 private:
  const int64_t end_us_;
  int64_t needed_us_;
  int64_t moved_us_;
  uint64_t answers_ = 0;
  uint64_t least_hint_bytes_ = UINT64_MAX;
};

}  // namespace dyno
