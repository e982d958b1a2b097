// SPDX-License-Identifier: Apache-2.0
//
// How many comparisons for reads a lane may have under way with one other node.
//
// A node that lags gets a key's whole state in the answer to each read of it. Those answers may
// fill the line, come too late for their reads, and hold up the streams, so that the node lags for
// as long as it is read. So once an answer with states was slow, only as many are asked for as are
// likely to bring `slow_bytes`, and more again with each quick one. A read that has waited often
// finds that an earlier answer has brought its key. Answers without states cost nothing.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <limits>

#include "ring/machine.h"

namespace dyno {

class CompareWindow {
 public:
  static constexpr int64_t kSlowUs = 100 * kMicrosPerMs;  // More than the quickest answer took.

  explicit CompareWindow(size_t slow_bytes) : slow_bytes_(slow_bytes) {}

  [[nodiscard]] bool has_room() const { return unanswered_ * mean_bytes_ < limit_bytes_; }
  void note_question() { ++unanswered_; }
  // `took_us` is negative if that is not known.
  void note_answer(size_t state_bytes, int64_t took_us) {
    unanswered_ -= std::min<size_t>(unanswered_, 1);
    mean_bytes_ =
        (mean_bytes_ * (kSamples - 1) + std::min(state_bytes, kSampleBytesMax)) / kSamples;
    if (took_us < 0) return;
    quickest_us_ = std::min(quickest_us_, took_us);
    if (state_bytes == 0) return;
    limit_bytes_ = took_us - quickest_us_ > kSlowUs
                       ? slow_bytes_
                       : std::min(limit_bytes_ + state_bytes / kGrowth, kNoLimit);
  }

 private:
  static constexpr size_t kSamples = 8;
  static constexpr size_t kSampleBytesMax = size_t{256} << 10;  // One large key is soon forgotten.
  static constexpr size_t kGrowth = 4;  // A full window grows by this part in a round trip.
  static constexpr size_t kNoLimit = std::numeric_limits<size_t>::max() / 2;

  size_t slow_bytes_;
  int64_t quickest_us_ = kNever;
  size_t unanswered_ = 0;
  size_t mean_bytes_ = 0;
  size_t limit_bytes_ = kNoLimit;
};

}  // namespace dyno
