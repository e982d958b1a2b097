// SPDX-License-Identifier: Apache-2.0
//
// Work on every slot that nobody may see half done, as that of a flush. Whoever holds all slots
// defers it, and each slot stays locked until it has had its share. If there is much, another
// thread does it, and begins with the slots that somebody waits for. So nobody waits for more than
// the work on the slots that it needs.
#pragma once

#include <atomic>
#include <bitset>
#include <functional>
#include <span>
#include <utility>
#include <vector>

#include "protocol/token.h"

namespace dyno {

struct Slot;

class SlotSweep {
 public:
  // It waits for no other slot.
  using Work = std::function<void(SlotIndex)>;
  // Has another thread call the task.
  using Aside = std::function<void(std::function<void()> task)>;

  explicit SlotSweep(std::span<Slot> slots) : slots_(slots) {}

  // Before other threads use the slots. Without it, release() does the work itself.
  void set_aside(Aside aside) { aside_ = std::move(aside); }

  // These five require that all slots are locked. Each slot gets its work in the order of the
  // calls. A slot that clients watch or wait in gets it at once.
  void defer(Work work);
  // Does what was deferred. The slots stay locked.
  void finish();
  [[nodiscard]] bool has_work() const { return !deferred_.empty(); }
  // Unlocks all slots, each when its work is done.
  void release(bool is_much);
  // Does other work in that way, but on this thread. So it sees all slots as they were at the call.
  void release_after(Work work) const { sweep({std::move(work)}, {}); }

  // Any thread, whatever it has locked: waits until the work that was released is done.
  void await() const;
  [[nodiscard]] bool is_running() const { return running_.load() != 0; }

 private:
  using SlotBits = std::bitset<kSlotCount>;

  void sweep(const std::vector<Work>& works, const SlotBits& is_done) const;

  const std::span<Slot> slots_;
  Aside aside_;
  std::vector<Work> deferred_;
  SlotBits is_done_;  // Those that have got it at once.
  std::atomic<int> running_{0};
};

}  // namespace dyno
