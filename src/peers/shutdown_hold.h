// SPDX-License-Identifier: Apache-2.0
//
// Decides how long a node that was told to end stays for replicas that copy their data from it. If
// it left, they would serve without what they had not copied yet. Not thread-safe.
#pragma once

#include <cstdint>
#include <utility>

#include "ring/core/machine.h"

namespace dyno {

class ShutdownHold {
 public:
  // Longer than a pull takes to notice that an answer is lost, and to start over.
  static constexpr int64_t kStalledUs = 7000 * kMicrosPerMs;

  struct Facts {
    bool is_needed = false;   // A replica is being filled, and this node is not.
    uint64_t answers = 0;     // To the pulls of such replicas, so far.
    uint64_t hint_bytes = 0;  // Of writes that this node still has to send them.
  };
  enum class Verdict : uint8_t { kStay, kNotNeeded, kStalled, kTimeIsUp };

  ShutdownHold(int64_t now_us, int64_t wait_us) : end_us_(now_us + wait_us), moved_us_(now_us) {}

  [[nodiscard]] Verdict look(int64_t now_us, const Facts& facts) {
    if (!facts.is_needed) return Verdict::kNotNeeded;
    if (now_us >= end_us_) return Verdict::kTimeIsUp;
    if (std::exchange(answers_, facts.answers) != facts.answers) moved_us_ = now_us;
    if (facts.hint_bytes < least_hint_bytes_) {
      least_hint_bytes_ = facts.hint_bytes;
      moved_us_ = now_us;
    }
    return now_us - moved_us_ < kStalledUs ? Verdict::kStay : Verdict::kStalled;
  }

 private:
  const int64_t end_us_;
  int64_t moved_us_;
  uint64_t answers_ = 0;
  uint64_t least_hint_bytes_ = UINT64_MAX;
};

}  // namespace dyno
