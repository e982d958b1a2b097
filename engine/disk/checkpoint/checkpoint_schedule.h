// SPDX-License-Identifier: Apache-2.0
//
// When a checkpoint (checkpointer.h) begins, and when writes wait for one. Not thread-safe.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <random>

namespace dyno {

class CheckpointSchedule {
 public:
  // What has come since the last checkpoint began.
  struct Backlog {
    size_t memory_bytes = 0;
    uint64_t log_bytes = 0;
    size_t segments = 0;  // Each start begins one.
  };

  // `buffer_bytes` is storage.buffer. Two backlogs take three times that in memory.
  explicit CheckpointSchedule(size_t buffer_bytes) : buffer_bytes_(buffer_bytes) { shift(); }

  void set_buffer_bytes(size_t bytes) { buffer_bytes_ = bytes; }

  [[nodiscard]] bool is_due(const Backlog& backlog) const {
    return load(backlog) >= share_ || backlog.segments > kSegmentsMax;
  }
  // It must not grow until the running checkpoint has ended.
  [[nodiscard]] bool is_full(const Backlog& backlog) const { return load(backlog) >= 1; }
  // The running checkpoint has time to pause.
  [[nodiscard]] bool is_calm(const Backlog& backlog) const { return load(backlog) < kCalmLoad; }

  // Whether to write the live entries again, so that the older log can go.
  [[nodiscard]] bool carries(uint64_t entry_bytes, uint64_t log_bytes) const {
    return entry_bytes * kFewEntriesShare <= log_bytes ||
           log_bytes >= kLogTimesMax * buffer_bytes_ + 2 * entry_bytes;
  }

  // One has begun that was due.
  void note_due() { share_ = 1; }
  // One has begun for another reason, perhaps on all replicas. They get the same writes, so the
  // next one comes early by chance: they then take turns.
  void shift() {
    std::random_device random;
    share_ = std::uniform_real_distribution(0.5, 1.0)(random);
  }

 private:
  static constexpr size_t kSegmentsMax = 16;
  static constexpr double kCalmLoad = 0.25;
  static constexpr uint64_t kLogTimesMax = 8;
  static constexpr uint64_t kFewEntriesShare = 16;

  // 1: a checkpoint is due. A key that is overwritten takes no further memory, so the log has a
  // limit too. It may grow to eight times the backlog's memory, so that a checkpoint writes little
  // in comparison, but not beyond eight times storage.buffer, so that a restart stays short.
  [[nodiscard]] double load(const Backlog& backlog) const {
    const uint64_t log_bytes_max = std::clamp<uint64_t>(
        kLogTimesMax * backlog.memory_bytes, buffer_bytes_, kLogTimesMax * buffer_bytes_);
    return std::max(ratio(2 * backlog.memory_bytes, 3 * buffer_bytes_),
                    ratio(backlog.log_bytes, log_bytes_max));
  }
  [[nodiscard]] static double ratio(uint64_t a, uint64_t b) {
    return static_cast<double>(a) / static_cast<double>(b);
  }

  size_t buffer_bytes_;
  double share_ = 1;  // Of a full backlog, at which the next one is due.
};

}  // namespace dyno
