// SPDX-License-Identifier: Apache-2.0
//
// Which memory besides the data set keys are evicted for.
#include "src/storage/host/memory_budget.h"

#include <doctest/doctest.h>

namespace dyno::memory_budget_test {

constexpr int64_t kMb = int64_t{1} << 20;
constexpr int64_t kNowMs = 1'000'000;

struct Budgeted {
  Budgeted() {
    config.storage.mode = StorageMode::kOff;
    limits.maxmemory_bytes = 800 * kMb;
    limits.maxmemory_policy = static_cast<int64_t>(EvictionPolicy::kAllKeysLru);
  }

  Config config;
  Limits limits;
  MemoryBudget budget{config, limits};
};

TEST_CASE_FIXTURE(Budgeted, "on a lone node buffers count at once") {
  budget.look(kNowMs, {.allocated_bytes = 700 * kMb, .data_bytes = 400 * kMb});
  CHECK(budget.evicting_bytes() == 300 * kMb);
  CHECK(budget.other_bytes() == 300 * kMb);
  CHECK(budget.note_peak(kMb) == 700 * kMb);
}

TEST_CASE_FIXTURE(Budgeted, "on a ring only an eighth of maxmemory counts at once") {
  budget.look(kNowMs, {.allocated_bytes = 700 * kMb, .data_bytes = 400 * kMb, .is_of_ring = true});
  CHECK(budget.evicting_bytes() == 100 * kMb);
  CHECK(budget.other_bytes() == 300 * kMb);
}

TEST_CASE_FIXTURE(Budgeted, "no key is evicted for hints or tombstones") {
  Replica::Counts counts;
  counts.tombstone_bytes = 5 * kMb;
  counts.tombstone_heap_bytes = 5 * kMb;
  budget.follow(counts);
  budget.look(kNowMs, {.allocated_bytes = 60 * kMb, .hint_bytes = 40 * kMb, .is_of_ring = true});
  CHECK(budget.evicting_bytes() == 15 * kMb);
  CHECK(budget.uncounted_bytes() == 45 * kMb);
}

TEST_CASE_FIXTURE(Budgeted, "a node that spills evicts nothing") {
  CHECK(budget.evicts());
  config.storage.mode = StorageMode::kSpill;
  CHECK_FALSE(budget.evicts());
}

}  // namespace dyno::memory_budget_test
