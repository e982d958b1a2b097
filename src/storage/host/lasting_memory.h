// SPDX-License-Identifier: Apache-2.0
//
// How much of the memory besides the data set is there to stay, so that keys are evicted for it.
// Reading, folding, writing and compacting large records takes much for a moment, and no key may go
// for that.
//
// Not thread-safe. look() is called ten times a second.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <utility>

namespace dyno {

class LastingMemory {
 public:
  struct Facts {
    int64_t bytes = 0;         // In use now.
    int64_t usual_bytes = 0;   // So much counts at once; more only if it lasts for seconds.
    bool surges = false;       // Something is known to take memory for a moment.
    int64_t bulk_changes = 0;  // So far. After one, any growth counts only if it lasts.
  };

  [[nodiscard]] int64_t bytes() const { return bytes_; }

  void look(int64_t now_ms, const Facts& facts) {
    recent_bytes_[looks_++ % recent_bytes_.size()] = facts.bytes;
    int64_t lasting = facts.bytes;
    if (std::exchange(bulk_changes_, facts.bulk_changes) != facts.bulk_changes) bulk_ms_ = now_ms;
    const int64_t usual_bytes = std::abs(now_ms - bulk_ms_) < kBulkMs ? bytes() : facts.usual_bytes;
    if (lasting > usual_bytes) lasting = std::clamp(median(), usual_bytes, lasting);
    if (facts.surges) surged_ms_ = now_ms;
    if (std::abs(now_ms - surged_ms_) < kSurgeMs) lasting = std::min(lasting, bytes());
    bytes_ = lasting;
  }

 private:
  // Memory is not given back at once when a surge ends.
  static constexpr int64_t kSurgeMs = 1000;
  // By then the frames of a bulk change have been sent and logged.
  static constexpr int64_t kBulkMs = 5000;

  [[nodiscard]] int64_t median() const {
    auto sorted = recent_bytes_;
    const auto middle = sorted.begin() + sorted.size() / 2;
    std::ranges::nth_element(sorted, middle);
    return *middle;
  }

  int64_t bytes_ = 0;
  std::array<int64_t, 100> recent_bytes_{};  // Of the last ten seconds.
  size_t looks_ = 0;
  int64_t surged_ms_ = 0;
  int64_t bulk_changes_ = 0;
  int64_t bulk_ms_ = 0;
};

}  // namespace dyno
