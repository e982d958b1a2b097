// SPDX-License-Identifier: Apache-2.0
//
// Notices a disk that does not fail, but hangs. Such a node is worse than a dead one: it answers
// heartbeats, so the others go on sending it the writes whose origin it is, and these time out.
//
// It counts looks instead of time, since a process that was stopped learns nothing about its disk.
// One thread calls look(), ten times a second; any may call is_stalled().
#pragma once

#include <atomic>
#include <cstdint>
#include <utility>

namespace dyno {

class DiskWatch {
 public:
  // A stall begins when one write has waited for so many looks.
  static constexpr int kStalledLooks = 30;
  // It ends when for kTrialLooks none has waited for kLateLooks: the next sync may hang again.
  static constexpr int kLateLooks = 10;
  static constexpr int kTrialLooks = 100;

  [[nodiscard]] bool is_stalled() const { return is_stalled_.load(std::memory_order_relaxed); }

  // `since_us`: when the write that has waited longest began to; 0: none waits. Returns whether
  // is_stalled() has changed.
  [[nodiscard]] bool look(int64_t since_us) {
    const bool is_same = std::exchange(since_us_, since_us) == since_us && since_us != 0;
    waited_looks_ = is_same ? waited_looks_ + 1 : 0;
    if (waited_looks_ >= (is_stalled() ? kLateLooks : kStalledLooks)) {
      trial_looks_ = kTrialLooks;
    } else if (trial_looks_ > 0) {
      --trial_looks_;
    }
    return is_stalled_.exchange(trial_looks_ > 0) != (trial_looks_ > 0);
  }

 private:
  std::atomic<bool> is_stalled_{false};
  int64_t since_us_ = 0;
  int64_t waited_looks_ = 0;
  int trial_looks_ = 0;  // That are left.
};

}  // namespace dyno
