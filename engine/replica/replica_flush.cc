// SPDX-License-Identifier: Apache-2.0
//
// Flushing replicated databases. A flush raises the floor of every key at once. Only counters need
// to be visited one by one, since increments that a flush has not seen survive it. So flushing
// everything, or the only database with keys, costs the same whatever the size of the values, as
// without replicas.
#include <algorithm>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "engine/replica/key_export.h"
#include "engine/replica/key_merge.h"
#include "engine/replica/key_state.h"
#include "engine/replica/replica.h"

namespace dyno {
namespace {

// Whether nothing in the slot survives a flush at the stamp.
bool is_all_older(const ReplicaSlot& slot, Stamp stamp) {
  return slot.is_all_before(stamp) && !slot.has_counters();
}

// The full record of a key with counters, with its digest reset.
KeyRecord* without_digest(Replica& replica, const InlineRecord& row, const NamedKey& key) {
  const uint64_t word = row.word;
  KeyRecord* record = ReplicaSlot::is_record(word) ? ReplicaSlot::record(word) : new KeyRecord;
  if (ReplicaSlot::is_brief(word)) {
    ReplicaSlot::brief(word)->read(record);
    BriefRecord::release(ReplicaSlot::brief(word));
  } else if (ReplicaSlot::is_inline(word)) {
    replica.read_inline(row, key.db, key.name, record);
    replica.counts().records.fetch_add(1, std::memory_order_relaxed);
  }
  record->name = key.name;
  record->digest = {};
  record->keeps_digest = true;
  return record;
}

}  // namespace

// Whether a flush of the database empties the slot, provided that no other database holds keys.
bool Replica::concerns_all(SlotIndex index, int db) const {
  return db < 0 || slots_[index].is_only_of(db);
}

// The digest of a counter depends on its floor. Slots that go as a whole get a new digest anyway.
void Replica::raise_floors(const Flush& flush, const std::vector<bool>& goes_whole) {
  const auto add_counter_terms = [&](int sign) {
    for (uint32_t i = 0; i < kSlotCount; ++i) {
      if (goes_whole[i] || !flush.overlaps(tokens_of(i))) continue;
      const auto index = static_cast<SlotIndex>(i);
      for (const NamedKey& key : counting_keys(*this, index, flush.db)) {
        KeyState(*this, index, key.db, key.name).add_all_counter_terms(sign);
      }
    }
  };
  add_counter_terms(-1);
  flushes_.raise(flush);
  add_counter_terms(1);
}

// Counters stay, with the increments that no write has observed.
void Replica::forget_all(SlotIndex index) {
  ReplicaSlot& slot = slots_[index];
  const std::vector<NamedKey> counting = counting_keys(*this, index, -1);
  const KeyMap keys = slot.take_keys();
  slot.digest = {};
  slot.awaiting.clear();
  keys.for_each([&](uint64_t, uint64_t word) {
    // The notes do not matter: an inline word owns nothing.
    if (!ReplicaSlot::has_counters({word})) release(word);
  });
  for (const NamedKey& key : counting) {
    const uint64_t key_hash = this->key_hash(key.db, key.name);
    InlineRecord row;
    row.word = keys.find(key_hash, &row.notes);
    counts_.add_tombstone(ReplicaSlot::tombstone(row.word), -1);
    KeyRecord* record = without_digest(*this, row, key);
    record->awaits_collection = false;
    counts_.add_tombstone(ReplicaSlot::tombstone(ReplicaSlot::word(record)), 1);
    slot.set(key_hash, ReplicaSlot::word(record));
    KeyState state(*this, index, key.db, key.name);
    state.drop_all();
    state.end_old_deadlines();
    state.await_collection();
  }
}

void Replica::forget_slot(SlotIndex index) {
  ++losses_;
  ReplicaSlot& slot = slots_[index];
  const KeyMap keys = slot.take_keys();
  slot.digest = {};
  slot.awaiting.clear();
  keys.for_each([&](uint64_t, uint64_t word) { release(word); });
}

void Replica::forget_key(SlotIndex index, int db, std::string_view name) {
  ReplicaSlot& slot = slots_[index];
  slot.digest -= key_version(*this, db, name);
  const uint64_t key_hash = this->key_hash(db, name);
  if (const uint64_t word = slot.find(key_hash); word != 0) {
    slot.erase(key_hash);
    release(word);
  }
  end_history_by_loss(index, key_hash);
  LiveKey live(executor_, db, name, INT64_MIN);
  if (live.key().exists()) live.key().drop();
}

// Releases what a word stands for.
void Replica::release(uint64_t word) {
  if (ReplicaSlot::is_inline(word)) return;
  counts_.records.fetch_sub(1, std::memory_order_relaxed);
  counts_.add_tombstone(ReplicaSlot::tombstone(word), -1);
  if (ReplicaSlot::is_brief(word)) {
    BriefRecord* brief = ReplicaSlot::brief(word);
    counts_.element_tombstones.fetch_sub(brief->tombstone_count(), std::memory_order_relaxed);
    counts_.gone_items.fetch_sub(brief->tombstone_count(), std::memory_order_relaxed);
    return BriefRecord::release(brief);
  }
  KeyRecord* record = ReplicaSlot::record(word);
  counts_.element_tombstones.fetch_sub(record->tombstone_count(), std::memory_order_relaxed);
  counts_.gone_items.fetch_sub(record->gone_item_count(), std::memory_order_relaxed);
  delete record;
}

void Replica::forget_keys(SlotIndex index, int db) {
  for (const NamedKey& key : replicated_keys(*this, index, db)) {
    KeyState state(*this, index, key.db, key.name);
    state.drop_all();
    state.end_old_deadlines();
    state.await_collection();
  }
}

void Replica::flush_keys(SlotIndex index, const Flush& flush, int64_t now_ms) {
  MergeOutcome unused;
  for (const NamedKey& key : replicated_keys(*this, index, flush.db)) {
    const KeyHash hash = keyspace().hash(key.name);
    if (!flush.contains(hash.token)) continue;
    KeyState(*this, index, key.db, key.name).end_old_deadlines();
    KeyMerge merge(*this, key.db, key.name, hash, FrameOrigin::kState, now_ms, &unused);
    merge.rise();
    merge.finish();
  }
}

void Replica::forget_flushed(int db, Stamp stamp) {
  // Databases keep their numbers, since SWAPDB is refused.
  const bool is_alone = db < 0 || keyspace().is_alone(db);
  std::vector<bool> goes_whole(kSlotCount);
  for (uint32_t i = 0; i < kSlotCount; ++i) {
    goes_whole[i] = is_alone && concerns_all(static_cast<SlotIndex>(i), db);
  }
  raise_floors({.db = db, .stamp = stamp}, goes_whole);
  for (uint32_t i = 0; i < kSlotCount; ++i) {
    const auto index = static_cast<SlotIndex>(i);
    goes_whole[i] ? forget_all(index) : forget_keys(index, db);
  }
}

// With one stamp for all tokens, no key has to be hashed to find its own.
void Replica::restore_flushes(FlushMap flushes) {
  flushes_ = std::move(flushes);
  for (int db = 0; db < kDatabaseCount; ++db) {
    if (flushes_.was_flushed(db)) flushes_.raise({.db = db, .stamp = flushes_.least(db, ranges_)});
  }
}

bool Replica::has_flushed(const Flush& flush) {
  const std::lock_guard lock(keyspace().slot(0).lock);
  for (int db = 0; db < kDatabaseCount; ++db) {
    if (flush.concerns(db) && flushes_.least(db, flush.ranges) < flush.stamp) return false;
  }
  return true;
}

void Replica::flush(Flush flush, int64_t now_ms) {
  // If it covers all of this node's keys, this lets all slots go at once.
  if (std::ranges::all_of(ranges_, [&](TokenRange own) { return flush.covers(own); })) {
    flush.ranges = {kAllTokens};
  }
  const bool is_alone = flush.db < 0 || keyspace().is_alone(flush.db);
  std::vector<bool> goes_whole(kSlotCount);
  for (uint32_t i = 0; is_alone && i < kSlotCount; ++i) {
    goes_whole[i] = flush.covers(tokens_of(i)) && is_all_older(slots_[i], flush.stamp) &&
                    concerns_all(static_cast<SlotIndex>(i), flush.db);
  }
  // Writes that followed the flush usually arrive before it, but only in a few slots.
  const bool all_go = std::find(goes_whole.begin(), goes_whole.end(), false) == goes_whole.end();
  if (all_go) keyspace().flush(-1, /*lazy=*/true);
  raise_floors(flush, goes_whole);
  for (uint32_t i = 0; i < kSlotCount; ++i) {
    const auto index = static_cast<SlotIndex>(i);
    if (!goes_whole[i]) {
      if (flush.overlaps(tokens_of(i))) flush_keys(index, flush, now_ms);
      continue;
    }
    Slot& slot = keyspace().slot(index);
    for (int db = 0; db < kDatabaseCount && !slot.table.empty(); ++db) {
      if (flush.concerns(db)) keyspace().flush_slot(slot, db);
    }
    forget_all(index);
  }
}

}  // namespace dyno
