// SPDX-License-Identifier: Apache-2.0
//
// When the disk is synced apart from a write: once a second, if it has taken anything since. For
// the thread that writes the disk.
#pragma once

#include <cstdint>
#include <optional>

namespace dyno {

class SyncSchedule {
 public:
  static constexpr int64_t kEveryUs = 1'000'000;

  void note_written() { is_pending_ = true; }
  // What was written is synced, or need not be.
  void note_kept() { is_pending_ = false; }
  // The next sync does not wait for its second.
  void hurry() { last_us_.reset(); }

  [[nodiscard]] bool is_pending() const { return is_pending_; }
  // Whether a sync is to begin now.
  [[nodiscard]] bool take_due(int64_t now_us) {
    if (!is_pending_ || (last_us_ && now_us - *last_us_ < kEveryUs)) return false;
    last_us_ = now_us;
    is_pending_ = false;
    return true;
  }

 private:
  bool is_pending_ = false;
  std::optional<int64_t> last_us_;
};

}  // namespace dyno
