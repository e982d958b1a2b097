// SPDX-License-Identifier: Apache-2.0
//
// Commands and bytes per second, as averages over the last second and a half: INFO's
// `instantaneous_` fields. Thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <mutex>

namespace dyno {

class RecentRates {
 public:
  struct Totals {
    int64_t at_ms = 0;
    int64_t commands = 0;
    int64_t input_bytes = 0;
    int64_t output_bytes = 0;
  };
  struct Rates {
    int64_t commands_per_s = 0;
    double input_kib_per_s = 0;
    double output_kib_per_s = 0;
  };

  // Every 100 ms.
  void add(const Totals& totals) {
    const std::lock_guard lock(mutex_);
    // The last sample was taken while CONFIG RESETSTAT set them back, after clear().
    if (!samples_.empty() && is_below(totals, samples_.back())) samples_.clear();
    samples_.push_back(totals);
    if (samples_.size() > kSamples) samples_.pop_front();
  }
  void clear() {
    const std::lock_guard lock(mutex_);
    samples_.clear();
  }

  [[nodiscard]] Rates get() const {
    const std::lock_guard lock(mutex_);
    if (samples_.empty()) return {};
    const Totals& first = samples_.front();
    const Totals& last = samples_.back();
    const int64_t ms = last.at_ms - first.at_ms;
    if (ms <= 0) return {};
    const auto kib_per_s = [ms](int64_t bytes) {
      return static_cast<double>(bytes) * 1000 / 1024 / static_cast<double>(ms);
    };
    return {(last.commands - first.commands) * 1000 / ms,
            kib_per_s(last.input_bytes - first.input_bytes),
            kib_per_s(last.output_bytes - first.output_bytes)};
  }

 private:
  static constexpr size_t kSamples = 16;

  [[nodiscard]] static bool is_below(const Totals& a, const Totals& b) {
    return a.commands < b.commands || a.input_bytes < b.input_bytes ||
           a.output_bytes < b.output_bytes;
  }

  mutable std::mutex mutex_;
  std::deque<Totals> samples_;  // Newest last.
};

}  // namespace dyno
