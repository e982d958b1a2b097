// SPDX-License-Identifier: Apache-2.0
//
// Whether and how the process is to end, as SHUTDOWN, a signal or a failure has asked. The main
// thread carries it out. Thread-safe.
#pragma once

#include <atomic>
#include <functional>
#include <utility>

namespace dyno {

class ShutdownRequest {
 public:
  // `wake` makes the main thread stop serving.
  explicit ShutdownRequest(std::function<void()> wake) : wake_(std::move(wake)) {}

  // Ends the process when no replica needs it any more, or else `now`.
  void make(bool now) {
    if (now) is_urgent_.store(true);
    wake_();
  }
  // The next shutdown does not write the RDB file.
  void skip_save() { skips_save_.store(true); }
  // Calls a shutdown off while the node stays for a replica. False if it does not.
  [[nodiscard]] bool abort() { return is_staying_.exchange(false); }
  // Set when the threads are about to end, so that those that wait for others give up.
  [[nodiscard]] const std::atomic<bool>& stopping() const { return stopping_; }

  // --- The main thread ---

  [[nodiscard]] bool is_urgent() const { return is_urgent_.load(); }
  [[nodiscard]] bool take_skip_save() { return skips_save_.exchange(false); }
  void begin_stay() { is_staying_.store(true); }
  // Between begin_stay() and end_stay().
  [[nodiscard]] bool is_aborted() const { return !is_staying_.load(); }
  // False if the shutdown was aborted.
  [[nodiscard]] bool end_stay() { return is_staying_.exchange(false); }
  void begin_stopping() { stopping_.store(true); }

 private:
  const std::function<void()> wake_;
  std::atomic<bool> is_urgent_{false};
  std::atomic<bool> skips_save_{false};
  std::atomic<bool> is_staying_{false};
  std::atomic<bool> stopping_{false};
};

}  // namespace dyno
