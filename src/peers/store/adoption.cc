// SPDX-License-Identifier: Apache-2.0
#include "src/peers/store/adoption.h"

#include <chrono>
#include <mutex>
#include <utility>
#include <vector>

#include "engine/base/system_clock.h"
#include "engine/execution/effect_tap.h"
#include "engine/keyspace/cold_keys.h"
#include "engine/paging/pager.h"
#include "engine/replica/key_export.h"
#include "src/os/named_thread.h"

namespace dyno {

void Adoption::begin() {
  if (EffectTap::stamper_of(replica_.executor()) != nullptr) return;
  is_pending_.store(true);
  replica_.keyspace().lock_all();
  replica_.begin_adoption(unix_time_ms());
  EffectTap::set_stamper(replica_.executor(), &origin_);
  replica_.keyspace().unlock_all();
}

bool Adoption::advance() {
  if (!is_pending()) return true;
  const std::lock_guard lock(mutex_);
  if (!thread_.joinable() && !is_stopped_.load())
    thread_ = try_thread("adoption", [this] { run(); });
  return false;
}

void Adoption::stop() {
  const std::lock_guard lock(mutex_);
  is_stopped_.store(true);
  if (thread_.joinable()) thread_.join();
}

void Adoption::run() {
  constexpr int kRoomLooks = 10;
  constexpr int64_t kPatienceUs = 100'000;
  ColdKeys* const cold = replica_.keyspace().cold_keys();
  std::string told;
  for (uint32_t slot = 0; slot < kSlotCount;) {
    if (is_stopped_.load()) return;
    // A script may hold it until the process ends.
    auto lock =
        replica_.keyspace().slot(static_cast<SlotIndex>(slot)).lock.guard_within(kPatienceUs);
    if (!lock) continue;
    const std::string why = adopt(static_cast<SlotIndex>(slot));
    lock.unlock();
    if (why.empty()) {
      ++slot;
    } else {
      if (std::exchange(told, why) != why) {
        log_.write(LogLevel::kWarning, "a change of the ring waits for a value on disk",
                   {{"error", why}});
      }
      std::this_thread::sleep_for(std::chrono::milliseconds(100));
    }
    // Not for ever: only values that have stamps can make room.
    for (int i = 0; i < kRoomLooks && cold != nullptr && !cold->has_room(); ++i) {
      std::this_thread::sleep_for(std::chrono::milliseconds(1));
    }
  }
  is_pending_.store(false);
}

std::string Adoption::adopt(SlotIndex slot) {
  Keyspace& keyspace = replica_.keyspace();
  if (replica_.slot(slot).is_adopted) return "";
  std::vector<NamedKey> keys;
  if (keyspace.has_chilled()) keys = replicated_keys(replica_, slot, -1);
  for (const auto& [db, name] : keys) {
    const KeyHash hash = keyspace.hash(name);
    std::string why;
    if (Entry* paged = keyspace.find_paged(hash, db, name)) {
      Reach reach(paged);
      reach.add_all();
      why = keyspace.pager()->read_now(reach);
    } else if (keyspace.is_cold(hash, db, name)) {
      why = keyspace.cold_keys()->read_now(slot, db, name);
    }
    if (!why.empty()) return name + ": " + why;
  }
  replica_.adopt_locked(slot);
  // Their pages may leave again at any time.
  for (const auto& [db, name] : keys) {
    if (keyspace.is_cold(keyspace.hash(name), db, name)) keep_version(replica_, db, name);
  }
  return "";
}

}  // namespace dyno
