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

// The keys of a slot that have counters.
std::vector<NamedKey> counting_keys(Replica& replica, SlotIndex index) {
  ReplicaSlot& slot = replica.slot(index);
  if (!slot.has_counters()) return {};
  std::vector<NamedKey> keys = replicated_keys(replica, index, -1);
  std::erase_if(keys, [&](const NamedKey& key) {
    return !ReplicaSlot::has_counters(slot.find(replica.key_hash(key.db, key.name)));
  });
  return keys;
}

// The full record of a key with counters, with its digest reset.
KeyRecord* without_digest(uint64_t word, const std::string& name) {
  KeyRecord* record = ReplicaSlot::is_record(word) ? ReplicaSlot::record(word) : new KeyRecord;
  if (ReplicaSlot::is_brief(word)) {
    ReplicaSlot::brief(word)->read(record);
    BriefRecord::release(ReplicaSlot::brief(word));
    record->name = name;
  }
  record->digest = {};
  record->keeps_digest = true;
  return record;
}

}  // namespace

// Whether a flush of the database empties the slot, provided that no other database holds keys.
bool Replica::concerns_all(SlotIndex index, int db) const {
  return db < 0 || slots_[index].is_only_of(db);
}

// Counters stay, with the increments that no write has observed.
void Replica::forget_all(SlotIndex index, int db, Stamp stamp) {
  ReplicaSlot& slot = slots_[index];
  const std::vector<NamedKey> counting = counting_keys(*this, index);
  for (int each = 0; each < kDatabaseCount; ++each) {
    if (db < 0 || each == db) slot.set_flushed(each, stamp);
  }
  const KeyMap keys = slot.take_keys();
  slot.digest = {};
  slot.awaiting.clear();
  keys.for_each([&](uint64_t, uint64_t word) {
    if (!ReplicaSlot::has_counters(word)) release(word);
  });
  for (const NamedKey& key : counting) {
    const uint64_t key_hash = this->key_hash(key.db, key.name);
    const uint64_t word = keys.find(key_hash);
    counts_.add_tombstone(ReplicaSlot::tombstone(word), -1);
    KeyRecord* record = without_digest(word, key.name);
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

void Replica::forget_keys(SlotIndex index, int db, Stamp stamp) {
  std::vector<NamedKey> keys = replicated_keys(*this, index, db);
  for (const NamedKey& key : keys) {
    KeyState(*this, index, key.db, key.name).add_all_counter_terms(-1);
  }
  slots_[index].set_flushed(db, stamp);
  for (const NamedKey& key : keys) {
    KeyState state(*this, index, key.db, key.name);
    state.add_all_counter_terms(1);
    state.drop_all();
    state.end_old_deadlines();
  }
}

void Replica::flush_keys(SlotIndex index, int db, Stamp stamp, int64_t now_ms) {
  if (stamp <= slots_[index].flushed(db)) return;
  std::vector<NamedKey> keys = replicated_keys(*this, index, db);
  for (const NamedKey& key : keys) {
    KeyState(*this, index, key.db, key.name).add_all_counter_terms(-1);
  }
  slots_[index].set_flushed(db, stamp);
  MergeOutcome unused;
  for (const NamedKey& key : keys) {
    {
      KeyState state(*this, index, key.db, key.name);
      state.add_all_counter_terms(1);
      state.end_old_deadlines();
    }
    KeyMerge merge(*this, key.db, key.name, keyspace().hash(key.name), FrameOrigin::kState, now_ms,
                   &unused);
    merge.rise();
    merge.finish();
  }
}

void Replica::forget_flushed(int db, Stamp stamp) {
  // Databases keep their numbers, since SWAPDB is refused.
  const bool is_alone = db < 0 || keyspace().is_alone(db);
  for (uint32_t i = 0; i < kSlotCount; ++i) {
    auto index = static_cast<SlotIndex>(i);
    const bool is_all = is_alone && concerns_all(index, db);
    is_all ? forget_all(index, db, stamp) : forget_keys(index, db, stamp);
  }
}

// A flush takes effect in all slots under all locks, so any slot can answer.
bool Replica::has_flushed(int db, Stamp stamp) {
  std::lock_guard lock(keyspace().slot(0).lock);
  return slots_[0].flushed(db) >= stamp;
}

void Replica::flush(int db, Stamp stamp, int64_t now_ms) {
  const bool is_alone = db < 0 || keyspace().is_alone(db);
  auto goes_whole = [&](uint32_t i) {
    return is_alone && is_all_older(slots_[i], stamp) &&
           concerns_all(static_cast<SlotIndex>(i), db);
  };
  bool wholesale = true;
  for (uint32_t i = 0; wholesale && i < kSlotCount; ++i) wholesale = goes_whole(i);
  if (wholesale) {
    keyspace().flush(-1, /*lazy=*/true);
    return forget_flushed(db, stamp);
  }
  for (uint32_t i = 0; i < kSlotCount; ++i) {
    auto index = static_cast<SlotIndex>(i);
    // Writes that followed the flush usually arrive before it, but only in a few slots.
    const bool is_whole = goes_whole(i);
    Slot& slot = keyspace().slot(index);
    for (int each = 0; each < kDatabaseCount; ++each) {
      if (db >= 0 && each != db) continue;
      if (!is_whole) flush_keys(index, each, stamp, now_ms);
      if (is_whole && !slot.table.empty()) keyspace().flush_slot(slot, each);
    }
    if (is_whole) forget_all(index, db, stamp);
  }
}

}  // namespace dyno
