// SPDX-License-Identifier: Apache-2.0
//
// What a lane does for eviction. An evicted key is gone on all replicas, so each of them needs to
// know which keys are in use.
#include <algorithm>
#include <vector>

#include "engine/base/system_clock.h"
#include "engine/keyspace/read_sample.h"
#include "engine/maintenance/evictor.h"
#include "src/peers/lane_driver.h"
#include "src/peers/ring_node.h"
#include "src/storage/host/memory_budget.h"

namespace dyno {
namespace {

// The reads that a node tells in a tenth of a second, and that each of its lanes may at least.
constexpr size_t kToldReadsMax = 2048;
constexpr size_t kLaneReadsMin = 128;

// Keys may soon be evicted by their use.
bool needs_reads(const RingContext& context) {
  const EvictionPolicy policy = context.executor.limits().policy();
  const bool is_by_use = policy == EvictionPolicy::kAllKeysLru ||
                         policy == EvictionPolicy::kVolatileLru ||
                         context.executor.limits().policy_is_lfu();
  const int64_t limit = context.executor.limits().maxmemory_bytes;
  return is_by_use && context.memory.evicts() && limit > 0 &&
         context.evictor.used_bytes() > limit / 2;
}

}  // namespace

// As a rule the node that runs a write makes room for it, on all replicas, since it knows best
// which keys its clients use. That is not enough for a replica with less memory, or more keys.
void LaneDriver::evict_for_peers() {
  constexpr int64_t kToleratedShare = 10;
  if (const Stamp oldest = store_.merges.take_oldest_write(); oldest != UINT64_MAX) {
    const int64_t lag_ms = unix_time_ms() - stamp_ms(oldest);
    if (lag_ms > Backlog::kLateMs) {
      node_.backlog().note_late_write(monotonic_us(), lag_ms, node_.may_write());
    }
  }
  const RingContext& context = node_.context();
  const int64_t limit = context.executor.limits().maxmemory_bytes;
  if (limit == 0 || !context.memory.evicts()) return;
  // As for a command: if nothing may be evicted, values move to disk.
  if (context.evictor.estimated_bytes() > limit + limit / kToleratedShare) {
    (void)context.executor.make_room();
  }
}

void LaneDriver::tell_reads() {
  const size_t share = std::max(kToldReadsMax / thread_.threads_in_use(), kLaneReadsMin);
  const std::vector<ReadSample::Read> sample =
      ReadSample::renew(needs_reads(node_.context()) ? share : 0);
  if (sample.empty()) return;
  std::vector<KeyRead> keys;
  for (const ReadSample::Read& read : sample) keys.push_back({{read.db, read.name}, read.counter});
  lane_->tell_reads(keys, [this](NodeIndex node) { return unsent_to(node); });
}

}  // namespace dyno
