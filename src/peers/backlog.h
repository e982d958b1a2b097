// SPDX-License-Identifier: Apache-2.0
//
// Whether a node is catching up on the writes of others, as after a pause. It should not evict
// then: what it takes for cold or volatile may long be neither, and an eviction reaches all
// replicas. Nor need it, as a rule: the evictions that made room for these writes are on their way.
//
// A node that lags for good must keep to its memory all the same, so a backlog counts only for its
// first seconds. Any thread may call any method; times are those of monotonic_us().
#pragma once

#include <atomic>
#include <cstdint>

namespace dyno {

class Backlog {
 public:
  // A write that arrives later than this is part of a backlog.
  static constexpr int64_t kLateMs = 1000;
  // It has ended when no such write has come for so long. Not all streams resume at once.
  static constexpr int64_t kQuietUs = 2'000'000;
  static constexpr int64_t kLongestUs = 10'000'000;

  void note_late_write(int64_t now_us) {
    if (now_us >= ends_us_.load()) counts_until_us_.store(now_us + kLongestUs);
    ends_us_.store(now_us + kQuietUs);
  }
  [[nodiscard]] bool counts(int64_t now_us) const {
    return now_us < ends_us_.load() && now_us < counts_until_us_.load();
  }

 private:
  std::atomic<int64_t> ends_us_{0};
  std::atomic<int64_t> counts_until_us_{0};
};

}  // namespace dyno
