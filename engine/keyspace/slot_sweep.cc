// SPDX-License-Identifier: Apache-2.0
#include "engine/keyspace/slot_sweep.h"

#include <utility>

#include "engine/base/system_clock.h"
#include "engine/keyspace/keyspace.h"
#include "engine/memory/memory.h"

namespace dyno {

void SlotSweep::defer(Work work) {
  if (deferred_.empty()) {
    for (size_t i = 0; i < slots_.size(); ++i) is_done_[i] = slots_[i].side != nullptr;
  }
  for (size_t i = 0; i < slots_.size(); ++i) {
    if (is_done_[i]) work(static_cast<SlotIndex>(i));
  }
  deferred_.push_back(std::move(work));
}

void SlotSweep::finish() {
  for (const Work& work : std::exchange(deferred_, {})) {
    for (size_t i = 0; i < slots_.size(); ++i) {
      if (!is_done_[i]) work(static_cast<SlotIndex>(i));
    }
  }
}

void SlotSweep::release(bool is_much) {
  if (!is_much || !aside_) {
    finish();
    for (Slot& slot : slots_) slot.lock.unlock();
    return;
  }
  running_.fetch_add(1);
  aside_([this, works = std::exchange(deferred_, {}), is_done = is_done_]() mutable {
    sweep(works, is_done);
    works.clear();
    memory::return_idle();
    running_.fetch_sub(1);
    running_.notify_all();
  });
}

void SlotSweep::sweep(const std::vector<Work>& works, const SlotBits& is_done) const {
  // A look at all locks takes a tenth of that.
  constexpr int64_t kLookUs = 200;
  SlotBits is_released;
  const auto release_slot = [&](size_t index) {
    if (is_released[index]) return;
    for (size_t i = 0; i < works.size() && !is_done[index]; ++i) {
      works[i](static_cast<SlotIndex>(index));
    }
    is_released[index] = true;
    slots_[index].lock.unlock();
  };
  int64_t look_us = 0;
  for (size_t next = 0; next < slots_.size(); ++next) {
    release_slot(next);
    if (monotonic_us() < look_us) continue;
    for (size_t later = next + 1; later < slots_.size(); ++later) {
      if (slots_[later].lock.is_awaited()) release_slot(later);
    }
    look_us = monotonic_us() + kLookUs;
  }
}

void SlotSweep::await() const {
  while (const int running = running_.load()) running_.wait(running);
}

}  // namespace dyno
