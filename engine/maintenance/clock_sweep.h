// SPDX-License-Identifier: Apache-2.0
//
// Keeps the access clocks of unused keys from wrapping (access_clock.h), by ageing all of them
// every few hours. Otherwise eviction would take the oldest keys for fresh ones.
//
// Each sweep belongs to one thread and one range of slots.
#pragma once

#include <cstdint>

#include "engine/base/limits.h"
#include "engine/keyspace/keyspace.h"

namespace dyno {

class ClockSweep {
 public:
  static constexpr int64_t kPeriodMs = 6 * 3600 * 1000;

  ClockSweep(Keyspace& keyspace, uint32_t begin_slot, uint32_t end_slot)
      : keyspace_(keyspace), begin_(begin_slot), end_(end_slot), next_(end_slot) {}

  // To be called every 10 ms or so, with no slot locked. Visits some hundred keys while a round is
  // under way, and returns whether it is.
  bool run(const Limits& limits, int64_t now_ms);

 private:
  Keyspace& keyspace_;
  const uint32_t begin_;
  const uint32_t end_;
  uint32_t next_;          // end_: between two rounds.
  uint64_t position_ = 0;  // Where to continue in that slot's table: Table::scan().
  int64_t period_ = -1;    // In which the last round began.
};

}  // namespace dyno
