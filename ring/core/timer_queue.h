// SPDX-License-Identifier: Apache-2.0
//
// The times at which requests are due, earliest first. Nearly all requests wait equally long, so
// most timers are appended to a queue in ascending order. The others go into a heap.
//
// A request that has ended leaves its timers behind. They are removed when they reach the front, or
// when they far outnumber the live ones.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <utility>
#include <vector>

#include "ring/core/machine.h"

namespace dyno {

class TimerQueue {
 public:
  struct Timer {
    int64_t at_us = kNever;
    uint64_t id = 0;

    friend auto operator<=>(const Timer&, const Timer&) = default;
  };

  void add(int64_t at_us, uint64_t id) {
    if (queue_.empty() || at_us >= queue_.back().at_us) {
      queue_.push_back({at_us, id});
      return;
    }
    heap_.push_back({at_us, id});
    std::push_heap(heap_.begin(), heap_.end(), std::greater<>());
  }
  [[nodiscard]] bool empty() const { return queue_.empty() && heap_.empty(); }
  // kNever if it is empty.
  [[nodiscard]] int64_t next_us() const {
    return std::min(queue_.empty() ? kNever : queue_.front().at_us,
                    heap_.empty() ? kNever : heap_.front().at_us);
  }
  // Removes the earliest timer and returns its id. REQUIRES: !empty().
  uint64_t take_next() {
    if (heap_.empty() || (!queue_.empty() && queue_.front() < heap_.front())) {
      const uint64_t id = queue_.front().id;
      queue_.pop_front();
      return id;
    }
    std::pop_heap(heap_.begin(), heap_.end(), std::greater<>());
    const uint64_t id = heap_.back().id;
    heap_.pop_back();
    return id;
  }
  // Drops timers for which is_alive(id) is false: those at the front, or all of them if there are
  // many more timers than `alive` requests.
  void forget(size_t alive, auto is_alive) {
    while (!queue_.empty() && !is_alive(queue_.front().id)) queue_.pop_front();
    const size_t size = queue_.size() + heap_.size();
    if (size < kSweptFrom || size < kSweptShare * alive) return;
    auto is_dead = [&](const Timer& timer) { return !is_alive(timer.id); };
    std::erase_if(queue_, is_dead);
    std::erase_if(heap_, is_dead);
    std::make_heap(heap_.begin(), heap_.end(), std::greater<>());
  }

 private:
  static constexpr size_t kSweptFrom = 1024;
  static constexpr size_t kSweptShare = 8;

  std::deque<Timer> queue_;  // Ascending.
  std::vector<Timer> heap_;
};

}  // namespace dyno
