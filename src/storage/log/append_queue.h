// SPDX-License-Identifier: Apache-2.0
//
// What waits for the thread that writes the disk: how much it is, and for how long it has waited.
// A *position* counts the bytes that were appended so far.
//
// The owner locks, except where a function is for any thread.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>

#include "src/storage/log/frame_queue.h"

namespace dyno {

class AppendQueue {
 public:
  // The disk is late when the oldest unwritten frame has waited so long.
  static constexpr int64_t kLateUs = 1'000'000;

  explicit AppendQueue(size_t bytes_max) : bytes_max_(bytes_max) {}

  void append(const FrameQueue::Append& more);
  // Counts an append that is kept elsewhere.
  void count(size_t bytes);
  // Gives a position to something that has no bytes, so that it can be waited for.
  void skip_position() { ++position_; }

  // Exchanges the frames with `room`, which is empty. Returns of how many appends they are.
  size_t take(FrameQueue* room);
  void clear();
  // All that was taken is written. Returns whether the disk was late.
  [[nodiscard]] bool note_written();

  [[nodiscard]] const FrameQueue& frames() const { return frames_; }
  [[nodiscard]] uint64_t position() const { return position_; }
  [[nodiscard]] size_t appends() const { return appends_; }
  // Whether to write without waiting for more.
  [[nodiscard]] bool has_enough() const {
    return frames_.memory_bytes() >= std::min(kEnoughBytes, bytes_max() / 2);
  }

  // The rest is for any thread.
  void set_bytes_max(size_t bytes) { bytes_max_.store(bytes); }
  [[nodiscard]] size_t bytes_max() const { return bytes_max_.load(); }
  // Writers should wait.
  [[nodiscard]] bool is_full() const {
    return memory_bytes_.load(std::memory_order_relaxed) >= bytes_max() || is_late();
  }
  // Notices that the disk is late.
  void look_at_time(int64_t now_us);
  // How long the oldest unwritten frame has waited, less the time that a slow but sound disk needs
  // for the large appends.
  [[nodiscard]] int64_t waited_us(int64_t now_us) const;
  // When the oldest unwritten frame was appended; 0: there is none.
  [[nodiscard]] int64_t oldest_us() const { return oldest_us_.load(); }

 private:
  static constexpr size_t kEnoughBytes = size_t{8} << 20;

  [[nodiscard]] bool is_late() const {
    const int64_t late_us = late_us_.load(std::memory_order_relaxed);
    return late_us != 0 && late_us == oldest_us_.load(std::memory_order_relaxed);
  }

  FrameQueue frames_;
  uint64_t position_ = 0;
  size_t appends_ = 0;
  int64_t since_us_ = 0;  // Of the first of frames_.
  std::atomic<size_t> bytes_max_;
  std::atomic<size_t> memory_bytes_{0};  // Of frames_.
  std::atomic<size_t> large_bytes_{0};   // That are not written, taken or not.
  std::atomic<int64_t> oldest_us_{0};
  std::atomic<int64_t> late_us_{0};  // What that was when the disk was last found late.
};

}  // namespace dyno
