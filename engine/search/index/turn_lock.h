// SPDX-License-Identifier: Apache-2.0
//
// A lock for one writer or many readers, who get it in the order in which they came. So neither a
// stream of searches nor the building of a graph keeps the other out.
#pragma once

#include <condition_variable>
#include <cstdint>
#include <mutex>

namespace dyno::search {

class TurnLock {
 public:
  void lock() { enter(/*writes=*/true); }
  void lock_shared() { enter(/*writes=*/false); }
  void unlock() { leave(); }
  void unlock_shared() { leave(); }

  [[nodiscard]] bool is_wanted() const {
    const std::lock_guard guard(mutex_);
    return next_ != serving_;
  }

 private:
  void enter(bool writes) {
    std::unique_lock guard(mutex_);
    const uint64_t turn = next_++;
    moved_.wait(guard, [&] { return serving_ == turn && (holders_ == 0 || !(writes || writes_)); });
    writes_ = writes;
    ++holders_;
    if (++serving_ != next_) moved_.notify_all();
  }
  void leave() {
    const std::lock_guard guard(mutex_);
    if (--holders_ == 0 && serving_ != next_) moved_.notify_all();
  }

  mutable std::mutex mutex_;
  std::condition_variable moved_;
  uint64_t next_ = 0;
  uint64_t serving_ = 0;
  size_t holders_ = 0;
  bool writes_ = false;
};

}  // namespace dyno::search
