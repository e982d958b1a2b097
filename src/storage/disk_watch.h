// SPDX-License-Identifier: Apache-2.0
//
// Notices a disk that does not fail, but hangs or crawls. Such a node is worse than a dead one: it
// answers heartbeats, so the others go on sending it the writes that it is to run, which time out.
//
// It counts looks instead of time, since a process that was stopped learns nothing about its disk.
// One thread calls look(), ten times a second; any may call is_stalled().
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <utility>

namespace dyno {

class DiskWatch {
 public:
  // A look is late if something has waited longer.
  static constexpr int64_t kLateUs = 1'000'000;
  // A stall begins when the late looks are ahead of the others by so many.
  static constexpr int kStalledLooks = 20;
  // It ends after so many without a late one: the next sync may hang again.
  static constexpr int kTrialLooks = 100;
  // For so many looks, a request of another rack counts as a sign that more will come.
  static constexpr int kAskedLooks = 600;
  // No disk that is merely busy takes so long.
  static constexpr int64_t kHungUs = 10'000'000;

  struct Facts {
    int64_t waited_us = 0;  // The longest that anything has now waited for the disk.
    uint64_t forwards = 0;  // Requests that other racks have sent here so far.
  };
  void look(const Facts& facts) {
    const bool is_late = facts.waited_us > kLateUs;
    late_looks_ = std::clamp(late_looks_ + (is_late ? 1 : -1), 0, kStalledLooks);
    count_down(is_late && (is_stalled() || late_looks_ == kStalledLooks), kTrialLooks,
               &trial_looks_);
    count_down(std::exchange(forwards_, facts.forwards) != facts.forwards, kAskedLooks,
               &asked_looks_);
    is_stalled_.store(trial_looks_ > 0, std::memory_order_relaxed);
    needs_relief_ =
        is_stalled() && (needs_relief_ || asked_looks_ > 0 || facts.waited_us > kHungUs);
  }

  [[nodiscard]] bool is_stalled() const { return is_stalled_.load(std::memory_order_relaxed); }
  // Other racks should run the node's writes. Not if only its own rack waits for a busy disk, as in
  // a bulk load at dc_one: the others are likely to be as busy, and requests would time out there.
  [[nodiscard]] bool needs_relief() const { return needs_relief_; }

 private:
  static void count_down(bool begins_anew, int from, int* left) {
    *left = begins_anew ? from : std::max(*left - 1, 0);
  }

  std::atomic<bool> is_stalled_{false};
  bool needs_relief_ = false;
  uint64_t forwards_ = 0;
  int late_looks_ = 0;
  int trial_looks_ = 0;  // That are left; asked_looks_, too.
  int asked_looks_ = 0;
};

}  // namespace dyno
