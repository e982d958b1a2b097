// SPDX-License-Identifier: Apache-2.0
#include "engine/replica/slot_walk.h"

#include <algorithm>
#include <vector>

namespace dyno {

bool SlotWalk::is_long(Replica& replica, SlotIndex slot) {
  return replica.slot(slot).keys().size() > kStepKeys;
}

void SlotWalk::step(Replica& replica, const Visit& visit) {
  constexpr uint32_t kStretchKeys = 256;
  size_t keys = 0;
  std::vector<const Entry*> entries;
  const EntryTable& table = replica.keyspace().slot(slot_).table;
  while (position_ <= UINT32_MAX && keys < kStepKeys) {
    entries.clear();
    position_ = table.scan(static_cast<uint32_t>(position_), kStretchKeys, [&](uint64_t* word) {
      __builtin_prefetch(entries.emplace_back(EntryTable::node(*word)));
    });
    for (const Entry* entry : entries) visit(entry->db(), entry->key());
    keys += std::max<size_t>(entries.size(), 1);
  }
  // Live keys with tombstones are among these: they may have been gone a step ago.
  while (!has_ended_ && keys < kStepKeys) {
    cursor_ = replica.slot(slot_).keys().scan(cursor_, [&](uint64_t word) {
      ++keys;
      if (const auto key = ReplicaSlot::key_name(word)) visit(key->db, key->name);
    });
    has_ended_ = cursor_ == 0;
  }
}

}  // namespace dyno
