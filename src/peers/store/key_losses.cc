// SPDX-License-Identifier: Apache-2.0
#include "src/peers/store/key_losses.h"

#include <mutex>
#include <vector>

#include "engine/keyspace/cold_keys.h"
#include "engine/replica/log_rewrites.h"

namespace dyno {
namespace {

SlotSet set_of(const std::vector<SlotIndex>& slots) {
  SlotSet set;
  for (const SlotIndex slot : slots) set.insert(slot);
  return set;
}

}  // namespace

SlotSet KeyLosses::begin_replacing() {
  ColdKeys* cold = replica_.keyspace().cold_keys();
  return cold == nullptr ? SlotSet() : set_of(cold->unreadable().begin_replacing());
}

void KeyLosses::end_replacing() {
  replica_.keyspace().cold_keys()->unreadable().end_replacing();
}

LossStore::Lost KeyLosses::lost() {
  ColdKeys* cold = replica_.keyspace().cold_keys();
  if (cold == nullptr) return {};
  const LostKeys::Summary summary = cold->lost().summary();
  return {summary.last, summary.latest, set_of(summary.slots)};
}

bool KeyLosses::end_losses(SlotIndex slot, uint64_t number, bool are_whole, size_t* keys_left) {
  Keyspace& keyspace = replica_.keyspace();
  LostKeys& lost = keyspace.cold_keys()->lost();
  for (const LostKeys::Name& each : lost.names_until(slot, number, *keys_left)) {
    if (taken_.is_taken(slot) || (replica_.log() != nullptr && !replica_.log()->has_room()))
      return false;
    --*keys_left;
    const auto& [_, name, db] = each;
    const std::lock_guard lock(keyspace.slot(slot).lock);
    // What was pulled has only been added to the damaged record, which would be read again.
    if (lost.remove(each, number) && are_whole && is_quick_to_log(keyspace, db, name)) {
      replica_.log_anew(slot, db, name, context_.unix_ms());
    }
  }
  return *keys_left != 0;
}

}  // namespace dyno
