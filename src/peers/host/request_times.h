// SPDX-License-Identifier: Apache-2.0
//
// How long requests have waited for the ring, by their kind and consistency level. The statistics
// of commands (command_stats.h) only know the time for which a command ran at its owner.
#pragma once

#include <algorithm>
#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>

#include "ring/core/request.h"

namespace dyno {

// Not thread-safe.
class RequestTimes {
 public:
  // Each bucket reaches twice as far as the one before, up to 4 s. The last one has no bound.
  static constexpr size_t kBuckets = 18;
  [[nodiscard]] static constexpr uint64_t bound_us(size_t bucket) { return kFirstUs << bucket; }

  struct Histogram {
    std::array<uint64_t, kBuckets> counts{};
    uint64_t total_us = 0;
  };

  // Each of `requests` has waited for `us`.
  void add(bool write, Level level, uint64_t us, uint64_t requests) {
    const size_t bucket = us == 0 ? 0 : std::bit_width((us - 1) / kFirstUs);
    Histogram& histogram = histograms_[index_of(write, level)];
    histogram.counts[std::min(bucket, kBuckets - 1)] += requests;
    histogram.total_us += us * requests;
  }
  void add(const RequestTimes& other) {
    for (size_t i = 0; i < histograms_.size(); ++i) {
      histograms_[i].total_us += other.histograms_[i].total_us;
      for (size_t bucket = 0; bucket < kBuckets; ++bucket) {
        histograms_[i].counts[bucket] += other.histograms_[i].counts[bucket];
      }
    }
  }
  [[nodiscard]] const Histogram& of(bool write, Level level) const {
    return histograms_[index_of(write, level)];
  }

 private:
  static constexpr uint64_t kFirstUs = 64;
  [[nodiscard]] static size_t index_of(bool write, Level level) {
    return 2 * static_cast<size_t>(named(level)) + (write ? 1 : 0);
  }

  std::array<Histogram, 2 * kLevelCount> histograms_;
};

}  // namespace dyno
