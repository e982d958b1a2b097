// SPDX-License-Identifier: Apache-2.0
//
// What the log does when the disk fails, and when it works again (write_log.h).
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "engine/paging/pager.h"
#include "engine/replica/delta.h"
#include "engine/replica/key_export.h"
#include "engine/system_clock.h"
#include "src/storage/write_log.h"

namespace dyno {
namespace {

// Slots that are written again from memory go out in batches of about this size.
constexpr size_t kBatchBytes = size_t{4} << 20;
// Kept of what comes after a failure: enough for commands that were running. All that other nodes
// write meanwhile could need far more room on a full disk than the state that results from it.
constexpr size_t kLaterBytesMax = size_t{1} << 20;

// A paged value may have changed since the disk failed. Its slot is locked for one part at a time;
// writes in between are in the queue. Returns why a page cannot be read.
std::string add_paged(Replica& replica, SlotIndex slot, const NamedKey& key,
                      RocksStore::Batch* batch) {
  constexpr size_t kPartBytes = size_t{256} << 10;
  Keyspace& keyspace = replica.keyspace();
  const KeyHash hash = keyspace.hash(key.name);
  std::string place;
  do {
    const std::lock_guard lock(keyspace.slot(slot).lock);
    if (keyspace.is_all_cold(hash, key.db, key.name)) return "a value has left memory meanwhile";
    if (Entry* paged = keyspace.find_paged(hash, key.db, key.name)) {
      Reach reach(paged);
      add_part(replica, place, &reach);
      if (std::string why = keyspace.pager()->read_now(reach); !why.empty()) return why;
    }
    FrameWriter part;
    export_part(replica, key.db, key.name, unix_time_ms(), kPartBytes, &place, &part);
    if (!part.empty()) batch->merge({slot, key.db, key.name}, part.finish());
  } while (!place.empty());
  return {};
}

}  // namespace

// Without this, only the next write would notice what others have met.
std::string WriteLog::find_failure() const {
  const std::string why = store_.look();
  return why.empty() ? store_.log_failure() : why;
}

bool WriteLog::keeps_missed() {
  if (missed_.byte_count() >= missed_bytes_max_) has_gap_ = true;
  return !has_gap_;
}

void WriteLog::fail(const std::string& reason, const FrameQueue& unwritten, size_t first) {
  failures_.fetch_add(1, std::memory_order_relaxed);
  bool is_new = false;
  {
    std::lock_guard lock(mutex_);
    missed_.append(unwritten, first);
    is_new = failing_since_ms_ == 0;
    if (is_new) {
      failing_since_ms_ = unix_time_ms();
      missed_bytes_max_ = missed_.byte_count() + queue_.byte_count() + kLaterBytesMax;
    }
    failing_.store(true);
    is_restoring_ = false;
    reason_ = reason;
    if (keeps_missed()) {
      missed_.append(queue_);
    } else {
      for (size_t i = 0; i < queue_.batch_count(); ++i) mark_dirty(queue_.batch(i));
    }
    queue_.clear(queue_bytes_max_);
    queued_.store(0, std::memory_order_relaxed);
  }
  written_.notify_all();
  on_state_(reason);
  // Commands that wait for room in the queue are now refused.
  on_progress_();
  if (!is_new) return;
  log_.write(LogLevel::kWarning, "the disk fails: writes are refused, reads go on",
             {{"error", reason}});
}

// A slot that is written again from a part of its keys would lose the others. At the end such a
// slot stays as it is on disk: no command has changed it. REQUIRES: mutex_ is locked.
bool WriteLog::are_dirty_slots_read() {
  for (size_t i = 0; i < kSlotCount; ++i) {
    if (!dirty_.changed[i] || is_read_(static_cast<SlotIndex>(i))) continue;
    if (!stopping_) return false;
    dirty_.changed.reset(i);
  }
  return true;
}

void WriteLog::recover() {
  if (std::string why = store_.look(); !why.empty()) return fail(why);
  bool forgets = false;
  const std::string failure = store_.resume(&forgets);
  if (forgets) {
    // Without a lineage, so that the next write has it again.
    written_known_ = {safe_known_.load(), safe_horizon_};
    const std::lock_guard lock(mutex_);
    dirty_.add(unsynced_);
  }
  if (!failure.empty()) return fail(failure);
  FrameQueue missed;
  Slots slots;
  Stamp horizon = 0;
  uint64_t upto = 0;
  {
    // From here on frames are queued again: each is among the missed ones, in the queue, or in the
    // state of a slot.
    std::lock_guard lock(mutex_);
    if (!are_dirty_slots_read()) return;
    failing_.store(false);
    is_restoring_ = true;
    std::swap(missed, missed_);
    slots = dirty_;
    horizon = known_.horizon;
    upto = appended_;
  }
  const Known known{written_known_.complete, horizon, written_known_.lineage};
  if (!write_batches(missed, known, /*sync=*/false)) return;
  // If those made the disk forget a tombstone that it had lost, the removed data is still there.
  slots.erased |= unsynced_.erased;
  if (std::string why = write_dirty(slots, horizon); !why.empty()) return fail(why);
  // Clients may write as soon as they hear that the disk works again.
  on_state_({});
  int64_t since_ms = 0;
  {
    std::lock_guard lock(mutex_);
    is_restoring_ = has_gap_ = false;
    dirty_ = {};
    since_ms = failing_since_ms_.exchange(0);
    reason_.clear();
  }
  is_unsynced_ = false;
  unsynced_ = {};
  log_.write(LogLevel::kNotice, "the disk takes writes again",
             {{"after_ms", std::to_string(unix_time_ms() - since_ms)},
              {"bytes_missed", std::to_string(missed.byte_count())},
              {"slots_written_anew", std::to_string(slots.changed.count())}});
  advance(upto);
  kept_.store(upto, std::memory_order_release);
}

// The state of a value that has left memory as a whole was on disk before, and stays.
std::string WriteLog::add_anew(SlotIndex slot, bool erases, RocksStore::Batch* batch) {
  std::vector<NamedKey> stored;
  if (erases) {
    std::string why = store_.read_slot(slot, [&](int db, std::string_view name, std::string_view) {
      stored.push_back({db, std::string(name)});
    });
    if (!why.empty()) return why;
  }
  Keyspace& keyspace = replica_.keyspace();
  std::unique_lock lock(keyspace.slot(slot).lock);
  auto is_cold = [&](const NamedKey& key) {
    return keyspace.is_cold(keyspace.hash(key.name), key.db, key.name);
  };
  for (const NamedKey& key : stored) {
    if (!is_cold(key)) batch->erase({slot, key.db, key.name});
  }
  std::vector<NamedKey> paged;
  for (const NamedKey& key : replicated_keys(replica_, slot, -1)) {
    const Entry* entry = keyspace.find_paged(keyspace.hash(key.name), key.db, key.name);
    if (entry != nullptr) paged.push_back(key);
    if (is_cold(key)) continue;
    FrameWriter state;
    export_key(replica_, key.db, key.name, unix_time_ms(), &state);
    if (!state.empty()) batch->merge({slot, key.db, key.name}, state.finish());
  }
  lock.unlock();
  for (const NamedKey& key : paged) {
    // One at a time, since each may be as large as memory.
    std::string why = store_.write(*batch, false);
    if (erases) batch->erase({slot, key.db, key.name});
    if (why.empty()) why = add_paged(replica_, slot, key, batch);
    if (!why.empty()) return why;
  }
  return {};
}

std::string WriteLog::write_dirty(const Slots& slots, Stamp horizon) {
  RocksStore::Batch batch;
  add_horizon(horizon, &batch);
  for (size_t i = 0; i < kSlotCount; ++i) {
    if (!slots.changed[i]) continue;
    std::string why = add_anew(static_cast<SlotIndex>(i), slots.erased[i], &batch);
    add_dropped(&batch);
    if (why.empty() && batch.byte_count() >= kBatchBytes) why = store_.write(batch, false);
    if (!why.empty()) return why;
  }
  {
    const std::lock_guard lock(replica_.keyspace().slot(0).lock);
    add_flushes(replica_.flushes(), &batch);
  }
  add_clock(&batch);
  return store_.write(batch, true);
}

}  // namespace dyno
