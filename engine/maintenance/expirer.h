// SPDX-License-Identifier: Apache-2.0
//
// Removes keys, fields and members that no command touches after their deadline. Commands never see
// them anyway; this only frees their memory.
//
// A slot is swept when its first deadline has passed, and again when enough further keys are due to
// be worth the walk (a twentieth of its keys with a deadline, at the default effort) or the first
// of them has waited long enough. A sweep looks only at keys with a deadline, and holds the slot's
// lock for some tens of microseconds at a time.
#pragma once

#include <cstdint>
#include <memory>
#include <mutex>
#include <vector>

#include "engine/execution/executor.h"

namespace dyno {

class Expirer {
 public:
  explicit Expirer(Executor& executor);
  ~Expirer();

  // Sweeps slots of [begin, end) whose time has come, for about `budget_us` microseconds; true when
  // work is left. The next call continues where this one stopped. Thread-safe for ranges that do
  // not overlap; a range is always called with the same bounds. The caller holds no slot's lock.
  bool run(uint32_t begin, uint32_t end, int64_t now_ms, int64_t budget_us);

 private:
  struct Sweep;
  struct Share;

  [[nodiscard]] Share& share(uint32_t begin);
  // Continues the sweep of one slot; false when the budget ran out before the slot was done.
  bool sweep(Share& share, SlotIndex index, int64_t now_ms, int64_t end_us);
  static void gather_piece(Sweep& sweep, Slot& slot);
  void sweep_piece(Sweep& sweep, Slot& slot, int64_t now_ms);
  void finish(Sweep& sweep, SlotIndex index, int64_t now_ms);
  void remove(Slot& slot, Entry* entry, int64_t now_ms);
  // Removes due elements of a hash or set; returns when to look again, or -1.
  int64_t expire_elements(Entry* entry, int64_t now_ms);

  Executor& executor_;
  // Per slot: it is not swept before this time in ms, whatever falls due.
  std::unique_ptr<int64_t[]> rest_until_ms_;
  std::mutex mutex_;  // Guards the list, not what it points to.
  std::vector<std::unique_ptr<Share>> shares_;
};

}  // namespace dyno
