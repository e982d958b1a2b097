// SPDX-License-Identifier: Apache-2.0
//
// When the disk is synced apart from a write: once a second, if it has taken anything since. If
// that is much, a presync (rocks_journal.h) begins earlier, and the sync follows as soon as it has
// ended, but never later than it would have. For the thread that writes the disk.
#pragma once

#include <cstdint>
#include <optional>

namespace dyno {

class SyncSchedule {
 public:
  static constexpr int64_t kEveryUs = 1'000'000;
  static constexpr int64_t kPresyncAfterUs = 700'000;
  static constexpr uint64_t kPresyncBytesMin = 64 << 10;

  enum class Due : uint8_t { kNothing, kPresync, kSync };

  void note_written() { is_pending_ = true; }
  // What was written is synced, or need not be.
  void note_kept() { is_pending_ = has_presync_ = false; }
  // The next sync does not wait for its second.
  void hurry() { last_us_.reset(); }

  [[nodiscard]] bool is_pending() const { return is_pending_; }
  // What is to begin now.
  [[nodiscard]] Due take_due(int64_t now_us, uint64_t unsynced_bytes, bool is_presyncing) {
    if (!is_pending_) return Due::kNothing;
    if (!last_us_ || now_us - *last_us_ >= kEveryUs || (has_presync_ && !is_presyncing)) {
      last_us_ = now_us;
      has_presync_ = false;
      return Due::kSync;
    }
    if (is_presyncing || now_us - *last_us_ < kPresyncAfterUs || unsynced_bytes < kPresyncBytesMin)
      return Due::kNothing;
    has_presync_ = true;
    return Due::kPresync;
  }

 private:
  bool is_pending_ = false;
  bool has_presync_ = false;  // One has begun since the last sync.
  std::optional<int64_t> last_us_;
};

}  // namespace dyno
