// SPDX-License-Identifier: Apache-2.0
//
// Flushing replicated databases. A flush raises the floor of every key at once. Only keys with
// counters, whose increments survive a flush that has not seen them, and keys that were written
// later have to be merged one by one. All others go without a trace, and their values unvisited.
#include <algorithm>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "engine/keyspace/flush_scope.h"
#include "engine/replica/key_export.h"
#include "engine/replica/key_merge.h"
#include "engine/replica/key_state.h"
#include "engine/replica/replica.h"

namespace dyno {
namespace {

// Whether something may be left of a key after a flush at the stamp.
bool leaves_trace(const InlineRecord& row, Stamp stamp) {
  return row.word != 0 &&
         (ReplicaSlot::latest(row.word) >= stamp || ReplicaSlot::has_counters(row));
}

// Whether the flush leaves nothing in the slot, provided that no other database holds keys.
bool empties(const Flush& flush, SlotIndex index, const ReplicaSlot& slot) {
  const auto stays = [&](uint64_t word, const KeyMap::Notes& notes) {
    return leaves_trace({word, notes}, flush.stamp);
  };
  return flush.covers(tokens_of(index)) && !slot.keys().has_any(stays) &&
         (flush.db == Flush::kAllDatabases || slot.is_only_of(flush));
}

// Of the databases that the flush spares.
int64_t spared_key_count(const Keyspace& keyspace, const Flush& flush) {
  int64_t count = 0;
  for (int db = 0; db < keyspace.database_end(); ++db) {
    if (!flush.concerns(keyspace.physical_db(db))) count += keyspace.key_count(db);
  }
  return count;
}

// The keys of the slot that the flush does not remove without a trace; nothing if they are more
// than half.
std::optional<std::vector<NamedKey>> few_staying(Replica& replica, SlotIndex index,
                                                 const Flush& flush) {
  if (!flush.covers(tokens_of(index))) return std::nullopt;
  const size_t most = replica.slot(index).keys().size() / 2;
  std::vector<NamedKey> keys;
  for_each_replicated_key(replica, index, [&](int db, std::string_view name) {
    if (keys.size() > most) return;
    if (flush.concerns(db) && !leaves_trace(replica.row_of(index, db, name), flush.stamp)) return;
    keys.push_back({db, std::string(name)});
  });
  if (keys.size() > most) return std::nullopt;
  return keys;
}

}  // namespace

void Replica::keep_only(SlotIndex index, const std::vector<NamedKey>& keys) {
  ReplicaSlot& slot = slots_[index];
  KeyMap going = slot.take_keys();
  Digest digest;
  for (const NamedKey& key : keys) {
    const uint64_t key_hash = this->key_hash(key.db, key.name);
    InlineRecord row;
    row.word = going.find(key_hash, &row.notes);
    if (row.word == 0) continue;
    going.erase(key_hash);
    slot.set(key_hash, row.word, row.notes);
    digest += key_version(*this, key.db, key.name);
  }
  slot.digest = digest;
  slot.forget_taken();
  going.for_each([&](uint64_t, uint64_t word) { release(word); });
}

void Replica::forget_slot(SlotIndex index) {
  undo_logs_->give_up(std::nullopt);
  ++losses_;
  keep_only(index, {});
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
  keyspace().touch(live.key().slot(), db, name);
}

// Releases what a word stands for.
void Replica::release(uint64_t word) {
  if (ReplicaSlot::is_inline(word)) return;
  counts_.records.fetch_sub(1, std::memory_order_relaxed);
  counts_.change_tombstone(ReplicaSlot::tombstone(word), {});
  if (ReplicaSlot::is_brief(word)) {
    BriefRecord* brief = ReplicaSlot::brief(word);
    counts_.element_tombstones.fetch_sub(brief->tombstone_count(), std::memory_order_relaxed);
    return BriefRecord::release(brief);
  }
  KeyRecord* record = ReplicaSlot::record(word);
  counts_.element_tombstones.fetch_sub(record->tombstone_count(), std::memory_order_relaxed);
  delete record;
}

void Replica::raise_floors(const Flush& flush, FlushKey flush_key, DropEntries drop_entries) {
  const int64_t spared = spared_key_count(keyspace(), flush);
  const bool is_most = 2 * spared <= keyspace().key_count();
  FlushMap before = flushes_;
  flushes_.raise(flush);
  keyspace().sweep().defer([=, this, before = std::move(before)](SlotIndex index) {
    if (!flush.overlaps(tokens_of(index))) return;
    const auto flush_keys = [&](const std::vector<NamedKey>& keys) {
      for (const NamedKey& key : keys) {
        if (!flush.concerns(key.db)) continue;
        const KeyHash hash = keyspace().hash(key.name);
        if (!flush.contains(hash.token)) continue;
        flush_key(key, hash, before.of_key(key.db, key.name, keyspace().hash_rule()));
      }
    };
    std::optional<std::vector<NamedKey>> staying;
    if (spared == 0 && empties(flush, index, slots_[index])) {
      staying.emplace();
    } else if (is_most) {
      staying = few_staying(*this, index, flush);
    }
    if (!staying) return flush_keys(replicated_keys(*this, index, flush.only_database()));
    flush_keys(*staying);
    keep_only(index, *staying);
    drop_entries(index);
  });
}

void Replica::forget_flushed(int db, Stamp stamp) {
  const auto forget = [this](const NamedKey& key, KeyHash hash, Stamp before) {
    KeyState state(*this, hash.slot(), key.db, key.name);
    state.follow_flush(before);
    state.drop_all();
    state.spend_counters();
    state.await_collection();
  };
  const Flush flush{db, stamp, FlushScope::ranges()};
  raise_floors(flush, forget, [](SlotIndex) {});
  if (!FlushScope::is_limited()) return;
  keyspace().sweep().defer([this, flush](SlotIndex index) {
    if (!flush.overlaps(tokens_of(index))) return;
    const bool is_whole = flush.covers(tokens_of(index));
    keyspace().flush_slot(keyspace().slot(index), flush.only_database(), [&](const Entry& entry) {
      return !flush.concerns(entry.db()) ||
             !(is_whole || flush.contains(keyspace().hash(entry.key()).token));
    });
  });
}

// With one stamp for all tokens, no key has to be hashed to find its own.
void Replica::restore_flushes(FlushMap flushes) {
  flushes_ = std::move(flushes);
  if (ranges_.empty()) return;
  for (const int db : flushes_.flushed()) {
    flushes_.raise({.db = db, .stamp = flushes_.least(db, ranges_)});
  }
}

bool Replica::clip_flushes(std::span<const TokenRange> kept, int db) {
  if (!flushes_.keep_only(kept, db)) return false;
  if (log_ != nullptr) log_->keep_flushes(kept, db);
  return true;
}

bool Replica::has_flushed(const Flush& flush) {
  const std::lock_guard lock(keyspace().slot(kSlotCount - 1).lock);
  return flushes_.has(flush);
}

void Replica::flush(Flush flush, int64_t now_ms) {
  // The flushes that their rollbacks would put back lack this one.
  undo_logs_->give_up(UndoLogs::kAllKeys);
  // If it covers all of this node's keys, this lets all slots go at once.
  if (std::ranges::all_of(ranges_, [&](TokenRange own) { return flush.covers(own); })) {
    flush.ranges = {kAllTokens};
  }
  const auto merge_key = [this, now_ms, stamp = flush.stamp](const NamedKey& key, KeyHash hash,
                                                             Stamp before) {
    // Apart, since a merge first looks whether the deadline has passed, which the flush may end.
    KeyState(*this, hash.slot(), key.db, key.name).follow_flush(before);
    counts_.applied_facts.fetch_add(1, std::memory_order_relaxed);
    MergeOutcome unused;
    bool needs_older = false;
    {
      KeyMerge merge(*this, key.db, key.name, hash, FrameOrigin::kState, now_ms, &unused);
      merge.rise();
      merge.finish();
      needs_older = merge.state().record().may_build_on_older(stamp);
    }
    // A compaction that does not see the patches would drop the string that they change.
    if (needs_older) log_anew(hash.slot(), key.db, key.name, now_ms);
  };
  const bool is_told = flush.covers(kAllTokens) && spared_key_count(keyspace(), flush) == 0;
  const auto drop_entries = [this, flush, is_told](SlotIndex index) {
    keyspace().flush_slot(
        keyspace().slot(index), flush.only_database(),
        [&](const Entry& entry) {
          return !flush.concerns(entry.db()) || row_of(index, entry.db(), entry.key()).word != 0;
        },
        is_told);
  };
  raise_floors(flush, merge_key, drop_entries);
  if (is_told) keyspace().observers().tell_change_of_all();
  // What is logged anew has to reach the log before the flush does.
  if (log_ != nullptr && last_patch_.load() >= flush.stamp) keyspace().sweep().finish();
}

}  // namespace dyno
