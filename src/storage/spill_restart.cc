// SPDX-License-Identifier: Apache-2.0
//
// How memory stays within its limit while a durable node reads its data back (spill.h).
#include <mutex>

#include "engine/live_key.h"
#include "src/peers/ring_node.h"
#include "src/server.h"
#include "src/storage/spill.h"
#include "src/storage/storage.h"

namespace dyno {
namespace {

// How long reading waits for the pages of one value to leave.
constexpr int64_t kPagingWaitMs = 5000;

}  // namespace

// With a policy that takes only keys with a deadline, the others may have been on disk before the
// restart. Reading them back must not push out keys that had room then.
bool Spill::evict_while_reading() {
  if (!server_.evicts()) return false;
  const int64_t limit = server_.limits().maxmemory_bytes;
  if (is_volatile(server_.limits().policy()) && limit > 0 && coldest_.estimated_bytes() > limit) {
    spares_keys_.store(true);
  }
  if (spares_keys_.load() && !is_stuck_.load()) return false;
  evict_down();
  return true;
}

void Spill::evict_down() {
  // What a node of a ring evicts goes to the others as well, whose data may be newer than what it
  // reads here.
  if (server_.ring() != nullptr) return;
  Evictor& evictor = server_.evictor();
  const int64_t limit = server_.limits().maxmemory_bytes;
  while (limit > 0 && evictor.estimated_bytes() > limit) {
    if (evictor.make_room()) continue;
    lacks_victims_.store(true);
    return await_room();
  }
}

void Spill::let_go(SlotIndex slot, int db, std::string_view name) {
  int64_t room = limit();
  if (room == 0 || coldest_.estimated_bytes() <= share_of_limit(kLowShare)) return;
  std::unique_lock lock(server_.keyspace().slot(slot).lock);
  LiveKey live(server_.executor(), db, name, INT64_MIN);
  Key& key = live.key();
  if (!key.exists() || key.is_cold()) return;
  if (begin_paging(key)) {
    lock.unlock();
    // Its pages have to be written first.
    return await_room();
  }
  ValueStore::Leaving leaving;
  if (values_.mark(key, &leaving)) chill(key, leaving.memory_bytes);
}

// A node of a ring goes on to take what it has missed, which needs memory for a while.
void Spill::look_at_restart() {
  if (!spares_keys_.load() || !server_.storage()->warm_up().is_done()) return;
  if (const RingNode* ring = server_.ring(); ring != nullptr && !ring->may_write()) return;
  if (!is_beyond(kHighShare) || is_stuck_.load() || finds_nothing_.load()) {
    spares_keys_.store(false);
  }
}

void Spill::await_room() {
  int64_t patience_ms = kPagingWaitMs;
  wait_for_room(&patience_ms);
}

}  // namespace dyno
