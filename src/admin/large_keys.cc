// SPDX-License-Identifier: Apache-2.0
#include "src/admin/large_keys.h"

#include <algorithm>
#include <utility>

#include "engine/base/system_clock.h"
#include "engine/keyspace/value.h"

namespace dyno {

void LargeKeys::search(int64_t budget_us) {
  constexpr uint32_t kKeysAtOnce = 64;
  const int64_t began_us = monotonic_us();
  if (began_us < rests_until_us_) return;
  const int64_t now_ms = unix_time_ms();
  while (slot_ < kSlotCount) {
    Slot& slot = keyspace_.slot(static_cast<SlotIndex>(slot_));
    const SlotLock::Guard guard = slot.lock.guard_soon();
    if (!guard) return;
    const bool is_empty = slot.table.size() == 0;
    if (!is_empty) {
      position_ =
          slot.table.scan(static_cast<uint32_t>(position_), kKeysAtOnce,
                          [&](uint64_t* word) { look_at(EntryTable::node(*word), now_ms); });
    }
    if (is_empty || position_ > UINT32_MAX) {
      position_ = 0;
      ++slot_;
    }
    if (!is_empty && monotonic_us() - began_us > budget_us) return;
  }
  complete_ = std::exchange(found_, {});
  has_ended_ = true;
  slot_ = 0;
  rests_until_us_ = monotonic_us() + kRestUs;
}

void LargeKeys::look_at(const Entry* entry, int64_t now_ms) {
  constexpr size_t kElementsSampled = 5;
  if (entry->encoding() == Encoding::kCold || entry->is_expired(now_ms)) return;
  const ValueOps& ops = value_ops(entry);
  const uint64_t bytes = ops.memory_bytes(entry, kElementsSampled);
  if (found_.size() == kKeysMax && bytes <= found_.back().bytes) return;
  found_.insert(
      std::ranges::upper_bound(found_, bytes, std::greater<>(), &Key::bytes),
      {keyspace_.client_db(entry->db()), std::string(entry->key().substr(0, kNameBytesMax)),
       entry->type(), bytes, ops.length(entry)});
  if (found_.size() > kKeysMax) found_.pop_back();
}

void LargeKeys::stop() {
  slot_ = 0;
  position_ = 0;
  found_.clear();
  complete_.clear();
  has_ended_ = false;
  rests_until_us_ = 0;
}

double LargeKeys::searched_share() const {
  return has_ended_ ? 1 : static_cast<double>(slot_) / kSlotCount;
}

}  // namespace dyno
