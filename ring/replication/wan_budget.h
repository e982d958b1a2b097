// SPDX-License-Identifier: Apache-2.0
//
// How much a lane may send to one other data center: a bucket of bytes that fills with time.
// Streams can wait, and ask for room first. Heartbeats, questions and answers are sent without
// asking, and streams pay for them later, but with at most half of the rate: so streams always make
// progress, whatever else is sent. An empty bucket has no room until it is half full again: frames
// that are sent one by one do not compress, so a backlog would only grow.
#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>

#include "ring/core/machine.h"

namespace dyno {

class WanBudget {
 public:
  // The bucket holds the bytes of this fraction of a second. That limits how long a heartbeat waits
  // behind writes.
  static constexpr int64_t kBurstsPerSecond = 20;
  static constexpr int64_t kUnlimited = std::numeric_limits<int64_t>::max();

  // 0: no limit.
  explicit WanBudget(int64_t bytes_per_second) : rate_(bytes_per_second), room_(burst()) {}

  void refill(Now now);
  // Counts bytes for which room was asked.
  void spend(size_t bytes);
  // Counts bytes that were sent without asking.
  void take(size_t bytes);
  // How many bytes may be sent now, none unless positive. A sender may exceed it by one frame.
  [[nodiscard]] int64_t room() const { return rate_ == 0 ? kUnlimited : is_drained_ ? 0 : room_; }
  // When there is room again; kNever if there is room already.
  [[nodiscard]] int64_t next_us() const;

 private:
  [[nodiscard]] int64_t burst() const { return rate_ / kBurstsPerSecond + 1; }
  [[nodiscard]] int64_t half_burst() const { return (burst() + 1) / 2; }

  const int64_t rate_;
  int64_t room_;        // Negative: owed.
  int64_t taking_ = 0;  // How much of the room take() may still use.
  bool is_drained_ = false;
  int64_t filled_us_ = std::numeric_limits<int64_t>::min();
};

}  // namespace dyno
