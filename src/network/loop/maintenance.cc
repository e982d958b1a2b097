// SPDX-License-Identifier: Apache-2.0
#include "src/network/loop/maintenance.h"

#include <algorithm>

#include "engine/base/system_clock.h"
#include "engine/types/vector_set/linker.h"

namespace dyno {
namespace {

// Time per tick for freeing memory and for expired keys, before the sockets are looked at again.
constexpr int64_t kReclaimBudgetUs = 500;
constexpr int64_t kExpireBudgetUs = 500;
constexpr int64_t kLinkBudgetUs = 500;
constexpr int64_t kCompactionPeriodMs = 10;
constexpr int64_t kChoicePeriodMs = 100;  // For choosing the spans that compaction empties.

uint32_t share_begin(int index, int count) {
  return kSlotCount * static_cast<uint32_t>(index) / static_cast<uint32_t>(count);
}

}  // namespace

Maintenance::Maintenance(Executor& executor, Chores& chores, NetworkStats& stats, int index,
                         int count)
    : executor_(executor),
      chores_(chores),
      stats_(stats),
      is_first_(index == 0),
      threads_(static_cast<size_t>(count)),
      begin_slot_(share_begin(index, count)),
      end_slot_(share_begin(index + 1, count)),
      compactor_(executor.keyspace(), begin_slot_, end_slot_),
      clock_sweep_(executor.keyspace(), begin_slot_, end_slot_) {}

bool Maintenance::run(int64_t now_ms, size_t threads_in_use) {
  if (now_ms >= next_compaction_ms_) compact(now_ms, threads_in_use);
  bool has_more = executor_.keyspace().reclaimer().keep_up(kReclaimBudgetUs, &reclaimed_);
  if (now_ms >= next_expiry_ms_) has_more |= expire(now_ms);
  if (now_ms != linked_ms_) {
    has_unlinked_ =
        vector_set::link_waiting(executor_.keyspace(), begin_slot_, end_slot_, kLinkBudgetUs);
    linked_ms_ = now_ms;
  }
  return has_more || has_unlinked_;
}

void Maintenance::make_all_due() {
  next_visit_ms_ = next_expiry_ms_ = next_compaction_ms_ = next_choice_ms_ = 0;
}

void Maintenance::compact(int64_t now_ms, size_t threads_in_use) {
  if (is_first_ && now_ms >= next_choice_ms_) {
    Compactor::choose();
    next_choice_ms_ = now_ms + kChoicePeriodMs;
  }
  compactor_.run(replica_);
  clock_sweep_.run(executor_.limits(), now_ms);
  // When processors are scarce, all threads together spend no more on it than the threads in use
  // would.
  const size_t idle = threads_ - threads_in_use;
  next_compaction_ms_ = now_ms + kCompactionPeriodMs * static_cast<int64_t>(1 + idle);
}

// A long turn may create more keys than the usual budget removes. So while work is left, it gets a
// third of the time.
bool Maintenance::expire(int64_t now_ms) {
  constexpr int64_t kBudgetUsMax = 25'000;
  const int64_t earned_us = expiry_left_us_ == 0 ? 0 : (monotonic_us() - expiry_left_us_) / 2;
  const int64_t budget_us = std::clamp(earned_us, kExpireBudgetUs, kBudgetUsMax);
  const bool has_more = chores_.expire(begin_slot_, end_slot_, now_ms, budget_us);
  expiry_left_us_ = has_more ? monotonic_us() : 0;
  next_expiry_ms_ = now_ms + (has_more ? 1 : 10);
  if (has_more) NetworkStats::add(stats_.hurried_expiries, 1);
  return has_more;
}

}  // namespace dyno
