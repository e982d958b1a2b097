// SPDX-License-Identifier: Apache-2.0
#include "engine/replica/replica.h"

#include <algorithm>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "engine/execution/live_key.h"
#include "engine/keyspace/value.h"
#include "engine/replica/delta/frame_cut.h"
#include "engine/replica/element_walk.h"
#include "engine/replica/key_export.h"
#include "engine/replica/key_parts.h"
#include "engine/replica/key_state.h"
#include "engine/replica/merge.h"
#include "engine/replica/record/inline_counter.h"

namespace dyno {
namespace {

// Keys with one hash tag share a slot. Of those that await collection, one call visits so many, or
// one kShare-th if that is more.
constexpr size_t kKeysCollectedMin = 8192;
constexpr size_t kShare = 32;

// Gives the stamp to every element of a key that has no replicated state yet.
void adopt_key(Replica& replica, SlotIndex index, const NamedKey& named, Stamp stamp) {
  KeyState state(replica, index, named.db, named.name);
  LiveKey live(replica.executor(), named.db, named.name, INT64_MIN);
  Key& key = live.key();
  (void)state.claim_type(key.type(), stamp);
  for_each_element(key, [&](std::string_view element, bool is_timed) {
    ElementHash hash = state.element_hash(element);
    state.put_element(hash, 0, stamp);
    if (is_timed) state.set_field_deadline(hash, stamp);
  });
  if (key.type() == Type::kString) state.set_clear(stamp);
  if (key.type() == Type::kList) {
    for (uint64_t i = 0; i < value_ops(Type::kList).length(key.entry()); ++i) {
      ItemId id{false, static_cast<uint32_t>(i), stamp};
      (void)state->make_list().ids.insert(id);
      state.put_item(id, stamp);
    }
  }
  if (has_parts(key.type())) adopt_parts(replica, state, key, stamp);
  state.set_live(true);
  const bool is_blessed = key.is_blessed();
  if (key.deadline() >= 0 || is_blessed) state.set_deadline(stamp, key.deadline(), is_blessed);
}

bool has_removals(uint64_t word) {
  if (ReplicaSlot::is_gone(word)) return true;
  if (ReplicaSlot::is_brief(word)) return ReplicaSlot::brief(word)->has_evictions();
  if (!ReplicaSlot::is_record(word)) return false;
  const KeyRecord& record = *ReplicaSlot::record(word);
  if (record.gone != nullptr || record.gone_item_count() != 0) return true;
  if (record.shelved_deadlines == nullptr) return false;
  bool has_lapsed = false;
  record.shelved_deadlines->for_each([&](auto, const auto& each) { has_lapsed |= each.lapsed; });
  return has_lapsed;
}

}  // namespace

Replica::Replica(Executor& executor, uint8_t rack, uint32_t incarnation, uint64_t digest_secret)
    : executor_(executor),
      clock_(rack),
      actor_(make_actor(rack, incarnation)),
      hash_(digest_secret),
      local_hash_(element_seed() ^ actor_) {}

void Replica::use_history(SlotIndex index, uint64_t key_hash, size_t bytes, HistoryNeed need) {
  KeyHistory* history = slots_[index].history(key_hash);
  if (history == nullptr) {
    if (!history_room_.may_begin(need)) return;
    // Unique among all histories of this node, including those of its former processes.
    const uint64_t id = uint64_t{actor()} << 32 | ++last_history_;
    history = &slots_[index].begin_history(key_hash, id, history_room_);
  }
  history->set_used();
  history->allow(bytes, need);
}

void Replica::remember(const Delta& delta) {
  if (delta.facts.empty() || is_flush(delta)) return;
  ReplicaSlot& slot = slots_[keyspace().hash(delta.key).slot()];
  KeyHistory* history = slot.history(key_hash(delta.db, delta.key));
  if (history == nullptr) return;
  history->add_all(delta.facts);
}

void Replica::remember_all(std::string_view frame) {
  std::vector<Delta> deltas;
  DYNO_CHECK(read_frame(frame, &deltas).empty());
  for (const Delta& delta : deltas) remember(delta);
}

void Replica::end_idle_histories(SlotIndex index) {
  std::lock_guard lock(keyspace().slot(index).lock);
  slots_[index].end_idle_histories();
}

// A key that was overwritten or renamed may already have lost its deadline, since effects are
// recorded after the write; then it matters only that there was one. Other removals are recorded
// before the entry goes.
void Replica::read_inline(const InlineRecord& row, int db, std::string_view name, KeyRecord* record,
                          SharedCounter* counter) {
  record->db = db;
  if (row.is_counter()) {
    if (counter == nullptr) counter = &record->add_counter(Type::kString, {});
    InlineCounter::read(row, actor_numbers_, record, counter);
  } else {
    row.read(record);
  }
  record->deadline_ms = inline_deadline_ms(row, db, name);
}

int64_t Replica::inline_deadline_ms(const InlineRecord& row, int db, std::string_view name) {
  if (!row.is_timed()) return -1;
  const KeyHash hash = keyspace().hash(name);
  const uint32_t position = position_in_slot(hash.inner, db);
  const uint64_t* word = keyspace().slot(hash.slot()).table.find(position, {name, db});
  const Entry* entry = word == nullptr ? nullptr : EntryTable::node(*word);
  return entry != nullptr && entry->has_deadline() ? entry->deadline() : INT64_MAX;
}

Actor Replica::actor_for(const SharedCounter* counter, Stamp stamp) const {
  if (!has_lease(stamp)) return actor();
  const Actor rack = rack_actor_.load();
  // A total of its own stays anyway. For the rest, see rule 5 of ring/membership/actor_lease.h.
  const bool is_own =
      counter != nullptr && (counter->has_total(actor()) || counter->is_observed(rack));
  return is_own ? actor() : rack;
}

void Replica::take_over(int64_t unix_ms) {
  constexpr int64_t kIncarnationMs = 100;
  leased_until_.store(0);
  const auto now = static_cast<uint32_t>((unix_ms - kStampEpochMs) / kIncarnationMs);
  actor_.store(make_actor(actor_rack(actor()), now), std::memory_order_relaxed);
}

void Replica::lease_actor(Stamp born, Stamp until) {
  const uint64_t name = (born * kGoldenRatio ^ directory_) * kGoldenRatio;
  rack_actor_.store(make_actor(clock_.rack(), static_cast<uint32_t>(name >> 40)));
  leased_until_.store(until);
}

void Replica::become_new_actor() {
  has_lost_totals_.store(true);
  const Actor before = actor();
  actor_.store(make_actor(actor_rack(before), (before & kIncarnationMax) + 1),
               std::memory_order_relaxed);
}

void Replica::begin_adoption(int64_t unix_ms) {
  adoption_stamp_ = clock_.draw(unix_ms);
  for (uint32_t i = 0; i < kSlotCount; ++i) slots_[i].is_adopted = false;
}

void Replica::adopt(SlotIndex index) {
  std::lock_guard lock(keyspace().slot(index).lock);
  adopt_locked(index);
}

// Existing data was written after any flush that arrived in the meantime.
void Replica::adopt_locked(SlotIndex index) {
  ReplicaSlot& slot = slots_[index];
  if (std::exchange(slot.is_adopted, true)) return;
  for (const NamedKey& key : replicated_keys(*this, index, -1)) {
    adopt_key(*this, index, key, std::max(adoption_stamp_, flushed(key.db, key.name)));
  }
}

// Raises the horizon if tombstones take one `share`-th of the memory of a cache. A replica that
// returns later may then bring back old values, which is better there than having no room.
Stamp Replica::early_horizon(int64_t share, Stamp horizon, int64_t unix_ms) const {
  constexpr int64_t kKeptMs = 10'000;
  const int64_t limit = executor_.limits().maxmemory_bytes;
  const bool is_cache = limit != 0 && executor_.limits().policy() != EvictionPolicy::kNoEviction;
  if (!is_cache || counts_.tombstone_bytes.load() < limit / share) return horizon;
  return std::max(horizon, first_stamp_of(unix_ms - kKeptMs - lag_ms_.load()));
}

bool Replica::collect(SlotIndex index, Stamp horizon, int64_t unix_ms) {
  if (horizon_.load() != horizon) horizon_.store(horizon);
  ReplicaSlot& slot = slots_[index];
  std::lock_guard lock(keyspace().slot(index).lock);
  if (slot.awaiting.empty()) return false;
  const Stamp now = clock_.draw(unix_ms);
  std::vector<uint64_t>& awaiting = slot.awaiting;
  slot.unvisited = std::min(slot.unvisited, awaiting.size());
  if (slot.unvisited == 0) slot.begin_round();
  // A share, so that collection keeps up with any rate of removals.
  const size_t count =
      std::min(slot.unvisited, std::max(kKeysCollectedMin, awaiting.size() / kShare));
  const size_t total = awaiting.size();
  const auto last = awaiting.begin() + static_cast<ptrdiff_t>(slot.unvisited);
  const auto first = last - static_cast<ptrdiff_t>(count);
  std::vector<uint64_t> visited(first, last);
  if (count < total) ReplicaSlot::drop_repeats(&visited);
  awaiting.erase(first, last);
  if (awaiting.size() < awaiting.capacity() / 4 || awaiting.empty()) awaiting.shrink_to_fit();
  slot.unvisited -= count;
  bool has_more = false;
  for (uint64_t key_hash : visited) {
    if (!collect_key(index, key_hash, horizon, now, unix_ms).has_more) continue;
    // It stays in this round. The others wait for the next, or large keys might never end together.
    std::swap(awaiting[slot.unvisited++], awaiting.back());
    has_more = true;
  }
  if (has_more) return true;
  // A new horizon is worth a whole round even if no key goes: a counter needs two visits.
  if (horizon == slot.round_horizon && awaiting.size() >= total) slot.unvisited = 0;
  if (slot.unvisited == 0) slot.round_horizon = horizon;
  return slot.unvisited != 0;
}

bool Replica::collect_loaded(SlotIndex index, int db, std::string_view name, Stamp horizon,
                             int64_t unix_ms) {
  ReplicaSlot& slot = slots_[index];
  const uint64_t key_hash = this->key_hash(db, name);
  std::lock_guard lock(keyspace().slot(index).lock);
  if (slot.awaiting.empty() || slot.awaiting.back() != key_hash) return false;
  // Collecting a counter may be a write, which is for the threads that have streams. A node without
  // any has no writes to wait for either, and takes both steps at once.
  const bool is_alone = sink_ == nullptr;
  if (!is_alone && (has_counters(index, db, name) || has_removals(slot.find(key_hash))))
    return false;
  slot.awaiting.pop_back();
  const Stamp now = is_alone ? horizon : clock_.draw(unix_ms);
  return collect_key(index, key_hash, horizon, now, unix_ms).has_written;
}

Replica::KeyCollected Replica::collect_key(SlotIndex index, uint64_t key_hash, Stamp horizon,
                                           Stamp now, int64_t unix_ms) {
  ReplicaSlot& slot = slots_[index];
  const uint64_t word = slot.find(key_hash);
  const std::optional<ReplicaSlot::KeyName> key = ReplicaSlot::key_name(word);
  if (!key) return {};
  if (undo_logs_->covers(key_hash)) {
    slot.awaiting.push_back(key_hash);
    return {};
  }
  const std::string name(key->name);
  const ReplicaSlot::Tombstone tombstone = ReplicaSlot::tombstone(word);
  const Stamp early = early_horizon(tombstone.is_evicted ? 4 : 2, horizon, unix_ms);
  raise_to(collected_, early);
  Collected collected;
  KeyState(*this, index, key->db, name)
      .collect(tombstone.is_bare ? early : horizon, early, now, &collected);
  if (collected.waits) slot.awaiting.push_back(key_hash);
  const bool has_written =
      !collected.told.empty() || !collected.gone_fields.empty() || collected.forgot_more;
  if (!collected.told.empty()) tell(name, collected.told, unix_ms);
  if (log_ != nullptr) log_collected(index, key->db, name, collected, early, unix_ms);
  return {collected.has_more && collected.waits, has_written};
}

void Replica::tell(std::string_view name, FrameWriter& told, int64_t unix_ms) {
  cut_frame(told.finish(), [&](std::string_view frame) {
    remember(frame);
    if (sink_ != nullptr) sink_->emit(keyspace().hash(name).token, clock_.draw(unix_ms), frame);
    if (log_ != nullptr) log_->append({&frame, 1});
  });
}

void Replica::log_collected(SlotIndex index, int db, std::string_view name, Collected& collected,
                            Stamp horizon, int64_t unix_ms) {
  const uint64_t word = word_of(index, db, name);
  if (word == 0) return log_->replace_key(index, db, name, {});
  const bool has_fields = !collected.gone_fields.empty();
  const bool is_gone = ReplicaSlot::is_gone(word);
  // In the log of a paged value, totals that cancel out stay, however small it is.
  const bool forgot_more =
      collected.forgot_more && !keyspace().is_cold(keyspace().hash(name), db, name);
  if (forgot_more || (has_fields && is_gone && !collected.has_more)) {
    return log_anew(index, db, name, unix_ms);
  }
  if (has_fields) {
    cut_frame(collected.gone_fields.finish(), [&](std::string_view frame) {
      log_->append({&frame, 1});
    });
  }
  // A key that is gone keeps some tombstone until it is erased, so that a restart collects it.
  if (is_gone && !collected.keeps_tombstones) return;
  if (has_fields || collected.forgot_tombstones) log_->forget(index, db, name, horizon);
}

void Replica::log_anew(SlotIndex index, int db, std::string_view name, int64_t unix_ms) {
  // A value that is on disk has lost nothing.
  if (log_ == nullptr || keyspace().is_cold(keyspace().hash(name), db, name)) return;
  undo_logs_->give_up(key_hash(db, name));
  FrameWriter state;
  export_key(*this, db, name, unix_ms, &state);
  log_->replace_key(index, db, name, state.empty() ? std::string_view() : state.finish());
}

Digest Replica::digest(SlotIndex index) {
  std::lock_guard lock(keyspace().slot(index).lock);
  return slots_[index].digest;
}

Digest Replica::recomputed_digest(SlotIndex index) {
  std::lock_guard lock(keyspace().slot(index).lock);
  DYNO_CHECK(slots_[index].may_have_counters || !slots_[index].has_counters());
  Digest sum;
  for (const NamedKey& key : replicated_keys(*this, index, -1)) {
    KeyState state(*this, index, key.db, key.name);
    LiveKey live(executor_, key.db, key.name, INT64_MIN);
    if (!live.key().exists()) continue;
    sum += live.key().is_cold() ? state.version() : state.recomputed_version();
  }
  return sum;
}

}  // namespace dyno
