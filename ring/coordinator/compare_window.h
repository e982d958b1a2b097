// SPDX-License-Identifier: Apache-2.0
//
// How many comparisons for reads a lane may have under way with one other node.
//
// A node that lags gets a key's whole state in the answer to each read of it. Those answers may
// fill the line, come too late for their reads, and hold up the streams, so that the node lags for
// as long as it is read. So once answers have been slow for a while, only as many are asked for as
// are likely to bring `slow_bytes`, and more again with each quick one. A read that has waited
// often finds that an earlier answer has brought its key. Answers without states cost nothing.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <limits>

#include "ring/core/machine.h"

namespace dyno {

class CompareWindow {
 public:
  static constexpr int64_t kSlowUs = 100 * kMicrosPerMs;  // More than a round trip.
  // After a pause of either node, the slow answers come all at once.
  static constexpr int64_t kLastingUs = 300 * kMicrosPerMs;

  explicit CompareWindow(size_t slow_bytes) : slow_bytes_(slow_bytes) {}

  [[nodiscard]] bool has_room() const { return asked_us_.size() * mean_bytes_ < limit_bytes_; }
  void note_question(Now now) { asked_us_.push_back(now.mono_us); }
  // It counts as the answer to the oldest question.
  void note_answer(Now now, int64_t round_trip_us, size_t state_bytes) {
    if (asked_us_.empty()) return;
    const bool is_slow = now.mono_us - asked_us_.front() > round_trip_us + kSlowUs;
    asked_us_.pop_front();
    const size_t sample = std::min(state_bytes, kSampleBytesMax);
    mean_bytes_ = (mean_bytes_ * (kSamples - 1) + sample) / kSamples;
    slow_since_us_ = is_slow ? std::min(slow_since_us_, now.mono_us) : kNever;
    if (!is_slow) {
      limit_bytes_ = std::min(limit_bytes_ + state_bytes / kGrowth, kNoLimit);
    } else if (state_bytes != 0 && now.mono_us - slow_since_us_ > kLastingUs) {
      limit_bytes_ = slow_bytes_;
    }
  }

 private:
  static constexpr size_t kSamples = 8;
  static constexpr size_t kSampleBytesMax = size_t{256} << 10;  // One large key is soon forgotten.
  static constexpr size_t kGrowth = 2;  // A full window grows by this part in a round trip.
  static constexpr size_t kNoLimit = std::numeric_limits<size_t>::max() / 2;

  size_t slow_bytes_;
  std::deque<int64_t> asked_us_;
  int64_t slow_since_us_ = kNever;
  size_t mean_bytes_ = 0;
  size_t limit_bytes_ = kNoLimit;
};

}  // namespace dyno
