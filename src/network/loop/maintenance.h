// SPDX-License-Identifier: Apache-2.0
//
// The work that a thread does on its share of the slots between requests, and when each piece is
// due: compacting, ageing access clocks, freeing deleted values, expiring keys, and linking
// vectors. Each piece takes a fraction of a millisecond.
#pragma once

#include <cstddef>
#include <cstdint>

#include "engine/execution/executor.h"
#include "engine/keyspace/reclaimer.h"
#include "engine/maintenance/clock_sweep.h"
#include "engine/maintenance/compactor.h"
#include "src/network/loop/network_context.h"
#include "src/network/loop/network_stats.h"

namespace dyno {

class Maintenance {
 public:
  static constexpr int64_t kVisitPeriodMs = 100;

  // For thread `index` of `count`.
  Maintenance(Executor& executor, Chores& chores, NetworkStats& stats, int index, int count);

  // Null without a ring or durable data.
  void follow(Replica* replica) { replica_ = replica; }

  // True once in each kVisitPeriodMs: the thread is to look at all its clients.
  [[nodiscard]] bool takes_visit(int64_t now_ms) {
    if (now_ms < next_visit_ms_) return false;
    next_visit_ms_ = now_ms + kVisitPeriodMs;
    return true;
  }
  [[nodiscard]] int64_t next_visit_ms() const { return next_visit_ms_; }
  // Does what is due. True when work is left. `threads_in_use` is how many serve clients.
  [[nodiscard]] bool run(int64_t now_ms, size_t threads_in_use);
  // For when the clock was set back.
  void make_all_due();

 private:
  void compact(int64_t now_ms, size_t threads_in_use);
  [[nodiscard]] bool expire(int64_t now_ms);

  Executor& executor_;
  Chores& chores_;
  NetworkStats& stats_;
  const bool is_first_;
  const size_t threads_;
  const uint32_t begin_slot_;
  const uint32_t end_slot_;
  Compactor compactor_;
  ClockSweep clock_sweep_;
  Reclaimer::Turn reclaimed_;
  Replica* replica_ = nullptr;
  int64_t next_visit_ms_ = 0;
  int64_t next_expiry_ms_ = 0;
  int64_t expiry_left_us_ = 0;  // When expire() left work undone; 0: it did not.
  int64_t next_compaction_ms_ = 0;
  int64_t next_choice_ms_ = 0;
  int64_t linked_ms_ = 0;
  bool has_unlinked_ = false;
};

}  // namespace dyno
