// SPDX-License-Identifier: Apache-2.0
#include "src/storage/host/memory_budget.h"

#include <algorithm>

namespace dyno {

int64_t MemoryBudget::tombstone_bytes() const {
  return replica_ == nullptr ? 0 : replica_->tombstone_bytes.load();
}

int64_t MemoryBudget::note_peak(int64_t allocated_bytes) {
  if (allocated_bytes > peak_bytes_.load()) peak_bytes_.store(allocated_bytes);
  return peak_bytes_.load();
}

// On a ring, requests pile up whenever another node stalls, and an eviction is for all replicas.
// Otherwise the buffers of a node without a disk count at once, as in Redis.
int64_t MemoryBudget::usual_other_bytes(bool is_of_ring) const {
  if (config_.storage.mode == StorageMode::kDurable) return limits_.maxmemory_bytes / 4;
  return is_of_ring && evicts() ? limits_.maxmemory_bytes / 8 : INT64_MAX;
}

void MemoryBudget::look(int64_t now_ms, const Facts& facts) {
  note_peak(facts.allocated_bytes);
  hint_bytes_.store(facts.hint_bytes, std::memory_order_relaxed);
  const int64_t bytes = std::max<int64_t>(facts.allocated_bytes - facts.data_bytes, 0);
  // What an ordinary compaction takes counts. One of a large record takes several times its size.
  constexpr int64_t kCompactionBytes = int64_t{4} << 20;
  const int64_t passing = std::max<int64_t>(facts.compacting_bytes - kCompactionBytes, 0);
  // Tombstones are subtracted at once. If they were added later, each would make room for a key.
  const int64_t exempt = replica_ == nullptr ? 0 : replica_->tombstone_heap_bytes.load();
  int64_t counted = std::max<int64_t>(bytes - passing - facts.hint_bytes - exempt, 0);
  // What a node takes while it catches up says nothing of later.
  if (!facts.runs_writes) counted = std::min(counted, lasting_.bytes());
  lasting_.look(now_ms, {.bytes = counted,
                         .usual_bytes = usual_other_bytes(facts.is_of_ring),
                         .surges = facts.is_reading || facts.folding_bytes != 0,
                         .bulk_changes = replica_ == nullptr ? 0 : replica_->bulk_changes.load()});
  const int64_t lasting = lasting_.bytes() + exempt;
  lasting_bytes_.store(lasting, std::memory_order_relaxed);
  // No value that goes to disk makes a fold or a compaction end sooner, and all writes would wait
  // for that. What a fold has made takes some ticks more to be written.
  fold_bytes_ = facts.is_reading ? 0 : std::max(facts.folding_bytes, fold_bytes_ / 8 * 7);
  other_bytes_.store(std::max(bytes - std::max(fold_bytes_, passing), lasting + facts.hint_bytes),
                     std::memory_order_relaxed);
}

}  // namespace dyno
