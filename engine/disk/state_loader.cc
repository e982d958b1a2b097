// SPDX-License-Identifier: Apache-2.0
#include "engine/disk/state_loader.h"

#include <mutex>
#include <string>

#include "engine/base/uncounted.h"
#include "engine/execution/live_key.h"
#include "engine/keyspace/reclaimer.h"
#include "engine/replica/key_export.h"
#include "engine/replica/key_merge.h"
#include "engine/replica/merge.h"

namespace dyno {
namespace {

// A time before all deadlines: expired data is found when the key is used.
constexpr int64_t kBeforeAllMs = 0;

}  // namespace

StateLoader::StateLoader(Replica& replica)
    : replica_(replica),
      keyspace_(replica.keyspace().hash_rule()),
      executor_(keyspace_, replica.executor().commands(), replica.executor().limits()),
      scratch_(executor_, replica.clock().rack(), 1, replica.hash().secret()) {}

bool may_go(Replica& replica, const Key& key, size_t* memory_bytes) {
  // If it was logged anew after its deadline, the disk lacks its value.
  const Entry* entry = key.entry();
  if (entry->has_deadline() && entry->deadline() <= replica.clock().now_ms(kBeforeAllMs))
    return false;
  return may_be_cold(replica, entry) && disk_form(entry, memory_bytes) != DiskForm::kNone &&
         *memory_bytes <= kColdBytesMax;
}

bool may_be_cold(Replica& replica, const Entry* entry) {
  if (replica.undo_logs().covers(replica.key_hash(entry->db(), entry->key()))) return false;
  SlotIndex index = replica.keyspace().hash(entry->key()).slot();
  const InlineRecord row = replica.row_of(index, entry->db(), entry->key());
  const uint64_t word = row.word;
  if (word == 0 || ReplicaSlot::is_gone(word) || ReplicaSlot::has_counters(row)) return false;
  if (ReplicaSlot::is_brief(word)) return ReplicaSlot::brief(word)->shelved_bytes() == 0;
  if (!ReplicaSlot::is_record(word)) return true;
  const KeyRecord& record = *ReplicaSlot::record(word);
  return !record.lapsed && record.shelved_deadlines == nullptr && record.sketch == nullptr;
}

// The latest stamp alone would miss writes of other racks that arrive late.
Digest written_version(Replica& replica, int db, std::string_view name) {
  const SlotIndex index = replica.keyspace().hash(name).slot();
  const Stamp latest = replica.latest_of(index, db, name);
  return key_version(replica, db, name) + tombstones_version(replica, db, name).value_or(Digest{}) +
         Digest{.low = latest};
}

void StateLoader::merge_part(const Delta& delta) {
  const Uncounted uncounted;
  MergeOutcome unused;
  KeyMerge merge(scratch_, delta.db, delta.key, scratch_.keyspace().hash(delta.key),
                 FrameOrigin::kState, kBeforeAllMs, &unused);
  merge.apply(delta.facts);
  merge.finish();
}

LooseValue StateLoader::take(int db, std::string_view name) {
  const SlotIndex index = keyspace_.hash(name).slot();
  const Uncounted uncounted;
  LooseValue value;
  value.state = key_version(scratch_, db, name);
  {
    LiveKey live(executor_, db, name, kBeforeAllMs);
    if (live.key().exists()) value.entry.reset(live.key().take());
  }
  scratch_.forget_key(index, db, name);
  // Tombstones are not collected here, so clear the slot.
  if (scratch_.slot(index).keys().empty()) scratch_.slot(index).clear();
  return value;
}

LooseValue StateLoader::load(int db, std::string_view name, std::string_view frame,
                             const std::function<void()>& pause) {
  std::unique_lock lock(keyspace_.slot(keyspace_.hash(name).slot()).lock);
  return build(db, name, frame, [&] {
    lock.unlock();
    pause();
    lock.lock();
  });
}

LooseValue StateLoader::load_at_once(int db, std::string_view name, std::string_view frame) {
  const std::lock_guard lock(keyspace_.slot(keyspace_.hash(name).slot()).lock);
  (void)take(db, name);
  return build(db, name, frame, [] {});
}

LooseValue StateLoader::build(int db, std::string_view name, std::string_view frame,
                              const std::function<void()>& pause) {
  bool is_mine = true;
  const std::string refused = read_frame_in_parts(frame, kPartFacts, [&](const Delta& delta) {
    is_mine = !is_flush(delta) && delta.db == db && delta.key == name;
    if (!is_mine) return false;
    merge_part(delta);
    if (delta.facts.size() == kPartFacts) pause();
    return true;
  });
  LooseValue value = take(db, name);
  // Frees what one fact created and another one removed.
  keyspace_.reclaimer().finish();
  if (!refused.empty() || !is_mine) value.entry.reset();
  return value;
}

bool StateLoader::give(Key& key, LooseValue& value) {
  const Entry* cold = key.entry();
  const Entry* made = value.entry.get();
  const bool is_same =
      made != nullptr && value.state == key_version(replica_, key.db(), key.name()) &&
      made->type() == cold->type() && made->has_deadline() == cold->has_deadline() &&
      (!made->has_deadline() || made->deadline() == cold->deadline());
  if (!is_same) return false;
  value.entry->set_clock(cold->clock());
  replica_.keyspace().replace(key.slot(), key.word(), value.entry.release());
  return true;
}

}  // namespace dyno
