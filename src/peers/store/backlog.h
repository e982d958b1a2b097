// SPDX-License-Identifier: Apache-2.0
//
// Whether a node is catching up on the writes of others, as after a pause. It should not evict
// then: what it takes for cold or volatile may long be neither, and an eviction reaches all
// replicas. Nor need it, as a rule: the evictions that made room for these writes are on their way.
// And it must keep tombstones however old they are: another stream may yet bring what they remove.
//
// A node that lags for good must keep to its memory all the same, so a backlog counts only for its
// first seconds. Any thread may call any method; times are those of monotonic_us().
#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <cstdint>
#include <mutex>

namespace dyno {

class Backlog {
 public:
  // A write that arrives later than this is part of a backlog.
  static constexpr int64_t kLateMs = 1000;
  // It has ended when no such write has come for so long. Not all streams resume at once.
  static constexpr int64_t kQuietUs = 2'000'000;
  static constexpr int64_t kLongestUs = 10'000'000;

  // Its seconds do not pass while the node may not evict anyway.
  void note_late_write(int64_t now_us, int64_t lag_ms, bool may_evict = true) {
    const std::lock_guard lock(mutex_);
    if (now_us >= ends_us_ || !may_evict) counts_until_us_ = now_us + kLongestUs;
    if (now_us >= period_ends_us_) {
      lags_ms_ = {now_us < ends_us_ ? lags_ms_.back() : 0, 0};
      period_ends_us_ = now_us + kQuietUs;
    }
    lags_ms_.back() = std::max(lags_ms_.back(), lag_ms);
    ends_us_ = now_us + kQuietUs;
  }
  [[nodiscard]] bool counts(int64_t now_us) const {
    return now_us < ends_us_.load() && now_us < counts_until_us_.load();
  }
  // By how much the slowest stream has lagged in the last seconds, whether that counts or not.
  [[nodiscard]] int64_t lag_ms(int64_t now_us) const {
    const std::lock_guard lock(mutex_);
    return now_us < ends_us_ ? std::ranges::max(lags_ms_) : 0;
  }

 private:
  mutable std::mutex mutex_;  // Not needed to read what is atomic.
  std::atomic<int64_t> ends_us_{0};
  std::atomic<int64_t> counts_until_us_{0};
  std::array<int64_t, 2> lags_ms_{};  // The largest of the last period, and of this one.
  int64_t period_ends_us_ = 0;
};

}  // namespace dyno
