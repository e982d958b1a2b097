// SPDX-License-Identifier: Apache-2.0
//
// When a durable node evicts keys, and when it moves values instead (spill.h, sparing.h); also
// while it reads its data back.
#include <mutex>

#include "engine/execution/live_key.h"
#include "src/storage/cold/spill.h"
#include "src/storage/log/warm_up.h"
#include "src/storage/log/write_log.h"

namespace dyno {
namespace {

// How long reading waits for the pages of one value to leave.
constexpr int64_t kPagingWaitMs = 5000;
// And for the log, before it looks again whether it still has to evict.
constexpr int64_t kLogWaitMs = 100;

}  // namespace

bool Spill::evict_while_reading() {
  if (!context_.memory.evicts()) return false;
  note_catching_up();
  if (spares_keys()) return false;
  evict_down();
  return true;
}

void Spill::evict_down() {
  // What a node of a ring evicts goes to the others as well, whose data may be newer than what it
  // reads here.
  if (context_.ring != nullptr) return;
  Evictor& evictor = context_.evictor;
  const auto exceeds_maxmemory = [&] {
    const int64_t limit = context_.executor.limits().maxmemory_bytes;  // CONFIG SET may change it.
    return limit > 0 && evictor.estimated_bytes() > limit;
  };
  WriteLog& log = *durable_.log;
  while (exceeds_maxmemory()) {
    // An eviction is a write, and waits for the disk as others do.
    if (log.is_full() && !log.is_failing() && !log.drain(kLogWaitMs)) continue;
    if (evictor.make_room()) continue;
    lacks_victims_.store(true);
    return await_room();
  }
}

void Spill::let_go(SlotIndex slot, int db, std::string_view name) {
  int64_t room = limit();
  if (room == 0 || coldest_.estimated_bytes() <= share_of_limit(kLowShare)) return;
  std::unique_lock lock(context_.keyspace.slot(slot).lock);
  LiveKey live(context_.executor, db, name, INT64_MIN);
  Key& key = live.key();
  if (!key.exists() || key.is_cold()) return;
  if (context_.memory.evicts() && key.entry()->has_deadline()) {
    lock.unlock();
    // The value of another key has to go.
    return await_room();
  }
  if (begin_paging(key)) {
    lock.unlock();
    // Its pages have to be written first.
    return await_room();
  }
  ValueStore::Leaving leaving;
  if (values_.mark(key, &leaving)) chill(key, leaving.memory_bytes);
}

bool Spill::is_catching_up() const {
  return !durable_.warm_up->is_done() || !context_.runs_writes();
}

void Spill::note_catching_up() {
  const int64_t limit = context_.executor.limits().maxmemory_bytes;
  if (!is_volatile(context_.executor.limits().policy()) || limit == 0) return;
  // The estimate comes last: it is cheap only while a thread keeps asking the same evictor.
  if (!sparing_.is_in_vain() && is_catching_up() && coldest_.estimated_bytes() > limit) {
    sparing_.note_overflow();
  }
}

void Spill::look_at_sparing() {
  if (!context_.memory.evicts()) return sparing_.stop();
  const Limits& limits = context_.executor.limits();
  const auto used = static_cast<double>(coldest_.used_bytes());
  sparing_.look({.maxmemory_bytes = limits.maxmemory_bytes,
                 .is_volatile = is_volatile(limits.policy()),
                 .has_room = used <= kHighShare * static_cast<double>(limits.maxmemory_bytes),
                 .moves_nothing = is_stuck() || finds_nothing_.load(),
                 .is_catching_up = is_catching_up(),
                 .is_mostly_cold = Keyspace::cold_count() > Evictor::count_keys(true)});
}

void Spill::await_room() {
  int64_t patience_ms = kPagingWaitMs;
  wait_for_room(&patience_ms);
}

}  // namespace dyno
