// SPDX-License-Identifier: Apache-2.0
#include "src/peers/store/foreign_keys.h"

#include <algorithm>
#include <mutex>
#include <string>

#include "engine/replica/key_export.h"
#include "ring/core/planted_fault.h"

namespace dyno {

std::optional<size_t> ForeignKeys::erase_slot(SlotIndex slot, int64_t unix_ms) {
  if (!drop_) {
    const bool is_empty = replica_.keyspace().slot(slot).table.size() == 0 &&
                          replicated_keys(replica_, slot, -1).empty();
    if (is_empty) return 0;
    drop_.emplace(slot, kStampTopBit - 1);
  }
  if (!drop_->save(replica_, unix_ms)) return std::nullopt;
  std::string later;
  const size_t count = drop_->drop(replica_, &later);
  drop_.reset();
  if (replica_.log() != nullptr) replica_.log()->replace_slot(slot, {});
  return std::max<size_t>(count, 1);
}

size_t ForeignKeys::erase_part(SlotIndex slot, const RangeSet& foreign) {
  size_t count = 0;
  for (const NamedKey& key : replicated_keys(replica_, slot, db_)) {
    const Token token = replica_.keyspace().hash(key.name).token;
    const TokenRange own{token, token};
    if (!intersect(foreign, {&own, 1})) continue;
    replica_.forget_key(slot, key.db, key.name);
    if (replica_.log() != nullptr) replica_.log()->replace_key(slot, key.db, key.name, {});
    ++count;
  }
  return count;
}

bool ForeignKeys::erase_some(int64_t unix_ms, const RangeSet& held) {
  constexpr size_t kKeysAtOnce = 256;
  // A long command may have the slot, and this thread must go on answering heartbeats.
  constexpr int64_t kSlotPatienceUs = 5000;
  Keyspace& keyspace = replica_.keyspace();
  size_t erased = 0;
  const RangeSet all_foreign = without({&kAllTokens, 1}, held);
  for (; next_slot_ < kSlotCount; ++next_slot_) {
    const auto slot = static_cast<SlotIndex>(next_slot_);
    const TokenRange tokens = tokens_of(slot);
    if (!intersect(all_foreign, {&tokens, 1})) continue;
    const bool is_full = replica_.log() != nullptr && !replica_.log()->has_room();
    if (erased >= kKeysAtOnce || is_full) return false;
    const SlotLock::Guard guard = keyspace.slot(slot).lock.guard_within(kSlotPatienceUs);
    if (!guard) return false;
    const bool is_split = db_ != Flush::kAllDatabases || intersect(held, {&tokens, 1});
    const std::optional<size_t> count =
        is_split ? erase_part(slot, all_foreign) : erase_slot(slot, unix_ms);
    if (!count) return false;
    erased += *count;
  }
  // Last, since the disk would give back the keys that they have removed.
  FlushMap flushes;
  {
    const SlotLock::Guard guard = keyspace.slot(0).lock.guard_within(kSlotPatienceUs);
    if (!guard) return false;
    flushes = replica_.flushes();
  }
  // Each flush spreads over all tokens again, so clipping cannot count as work that is left.
  if (flushes.keep_only(held, db_) && !is_planted(PlantedFault::kFlushesUnclipped)) {
    keyspace.lock_all();
    (void)replica_.clip_flushes(held, db_);
    keyspace.unlock_all();
  }
  return erased == 0;
}

}  // namespace dyno
