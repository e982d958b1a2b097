// SPDX-License-Identifier: Apache-2.0
#include "src/server/housekeeping.h"

#include <algorithm>

#include "engine/base/stats.h"
#include "engine/base/system_clock.h"
#include "engine/memory/memory.h"
#include "engine/replica/delta/delta_fold.h"
#include "src/network/network_threads.h"
#include "src/os/process_memory.h"
#include "src/peers/ring_node.h"
#include "src/peers/store/written_frames.h"
#include "src/server/sentinel.h"
#include "src/storage/disk_tier.h"
#include "src/storage/storage.h"

namespace dyno {

bool Housekeeping::make_room() {
  Evictor& evictor = parts_.evictor;
  Storage* storage = parts_.disks.storage();
  const int64_t limit = parts_.executor.limits().maxmemory_bytes;
  // A pause leaves the data set as it is, unless peers go on writing to it.
  if (limit != 0 && ring_ == nullptr && parts_.pause.is_on() && parts_.memory.evicts())
      [[unlikely]] {
    evictor.note_unfinished();
    return true;
  }
  // No key goes for the buffers that mending takes. Nor does one while the log is full: writes wait
  // then, and a command that only reads would add to the log and wait for the disk, too.
  if (limit != 0 && storage != nullptr && (storage->is_mending() || storage->log().is_full()))
      [[unlikely]] {
    constexpr int64_t kPutOffBytes = int64_t{128} << 20;
    if (parts_.memory.evicts() && evictor.estimated_bytes() - limit < kPutOffBytes) return true;
  }
  if (ring_ == nullptr || limit == 0 || !parts_.memory.evicts()) return evictor.make_room();
  const int64_t over = evictor.estimated_bytes() - limit;
  // An eviction goes to the other nodes, which may have more of the key than a loading one.
  if (over <= 0 || !ring_->may_write()) return true;
  // One stream's writes may arrive before another one's evictions.
  const int64_t tolerated = std::max(limit / 4, parts_.config.ring.hint_bytes_max.load());
  if (over < tolerated && ring_->backlog().counts(monotonic_us())) return true;
  WrittenFrames::set_evicting(true);
  const bool has_room = evictor.make_room();
  WrittenFrames::set_evicting(false);
  return has_room;
}

bool Housekeeping::evict_on() {
  if (parts_.pause.is_on() || !parts_.evictor.take_unfinished()) return false;
  // A lane does it in its turn, as far as a replica should, and so does the warm-up.
  if (ring_ != nullptr) return true;
  if (parts_.disks.is_reading()) return false;
  if (parts_.memory.evicts()) parts_.evictor.go_on();
  return true;
}

bool Housekeeping::expire(uint32_t begin_slot, uint32_t end_slot, int64_t now_ms,
                          int64_t budget_us) {
  // Keys do not expire during a pause.
  return !parts_.pause.look() && expirer_.run(begin_slot, end_slot, now_ms, budget_us);
}

void Housekeeping::tick(int64_t now_ms) {
  if (Storage* storage = parts_.disks.storage()) storage->let_clock_run();
  parts_.threads.limit_client_memory();
  parts_.log.flush();
  if (ring_ != nullptr) parts_.sentinel.look();
  if (parts_.sentinel.hold().end_if_due(monotonic_us())) parts_.threads.resume_paused();
  const ProcessMemory process = read_process_memory();
  const LaneFigures ring = ring_ == nullptr ? LaneFigures{} : ring_->figures();
  parts_.memory.look(now_ms, {.allocated_bytes = process.allocated,
                              .data_bytes = memory::used_bytes(),
                              .compacting_bytes = process.passing,
                              .folding_bytes = folding_bytes(),
                              .hint_bytes = ring.hint_bytes,
                              .is_of_ring = ring_ != nullptr,
                              .is_reading = parts_.disks.is_reading(),
                              .runs_writes = ring_ == nullptr || ring_->may_write()});
  parts_.disks.look(ring.forwards);
  RecentRates::Totals totals{now_ms, sum_stats([](ThreadStats& s) { return s.commands.get(); })};
  for (const auto& thread : parts_.threads.all()) {
    totals.input_bytes += thread->stats().input_bytes.load(std::memory_order_relaxed);
    totals.output_bytes += thread->stats().output_bytes.load(std::memory_order_relaxed);
  }
  rates_.add(totals);
}

}  // namespace dyno
