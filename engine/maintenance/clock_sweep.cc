// SPDX-License-Identifier: Apache-2.0
#include "engine/maintenance/clock_sweep.h"

#include <mutex>

#include "engine/keyspace/access_clock.h"

namespace dyno {

bool ClockSweep::run(const Limits& limits, int64_t now_ms) {
  constexpr uint32_t kKeysAtOnce = 64;
  constexpr int kSteps = 16;
  if (period_ < 0) period_ = now_ms / kPeriodMs;
  if (next_ == end_ && period_ != now_ms / kPeriodMs) {
    period_ = now_ms / kPeriodMs;
    next_ = begin_;
  }
  for (int step = 0; step < kSteps && next_ != end_; ++step) {
    Slot& slot = keyspace_.slot(static_cast<SlotIndex>(next_));
    const std::unique_lock lock(slot.lock, std::try_to_lock);
    if (!lock) break;
    position_ = slot.table.scan(static_cast<uint32_t>(position_), kKeysAtOnce, [&](uint64_t* word) {
      age_clock(EntryTable::node(*word), limits, now_ms);
    });
    if (position_ <= UINT32_MAX) continue;
    position_ = 0;
    ++next_;
  }
  return next_ != end_;
}

}  // namespace dyno
