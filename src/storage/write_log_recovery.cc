// SPDX-License-Identifier: Apache-2.0
//
// What the log does when the disk fails, and when it works again (write_log.h).
#include <mutex>
#include <string>
#include <utility>

#include "engine/base/system_clock.h"
#include "src/storage/write_log.h"
#include "src/storage/writing/foreign_flushes.h"
#include "src/storage/writing/slot_records.h"

namespace dyno {
namespace {

// Kept of what comes after a failure: enough for commands that were running. All that other nodes
// write meanwhile could need far more room on a full disk than the state that results from it.
constexpr size_t kLaterBytesMax = size_t{1} << 20;
// No new command writes meanwhile, so the first one is the last as a rule.
constexpr int kCatchUpsMax = 3;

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
  written_identity_ = {};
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
  std::optional<RangeSet> held;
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
    held = missed_ranges_;
    horizon = known_.horizon;
    upto = appended_;
  }
  const Known known{written_known_.complete, horizon, written_known_.lineage};
  if (!write_batches(missed, known, /*sync=*/false)) return;
  // Keys of ranges that the node has gained since are in dirty slots.
  if (held) {
    const std::string why = erase_foreign_flushes(store_, replica_.keyspace().hash_rule(), *held);
    if (!why.empty()) return fail(why);
  }
  // If those made the disk forget a tombstone that it had lost, the removed data is still there.
  slots.erased |= unsynced_.erased;
  if (std::string why = write_dirty(store_, slots, horizon); !why.empty()) return fail(why);
  // Clients may write as soon as they hear that the disk works again.
  on_state_({});
  int64_t since_ms = 0;
  {
    std::lock_guard lock(mutex_);
    is_restoring_ = has_gap_ = false;
    dirty_ = {};
    missed_ranges_.reset();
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

std::string WriteLog::write_dirty(RocksStore& store, const Slots& slots, Stamp horizon) {
  RocksStore::Batch batch;
  add_horizon(horizon, &batch);
  for (SlotIndex slot = 0; slot < kSlotCount; ++slot) {
    if (!slots.changed[slot]) continue;
    std::string why =
        SlotRecords(replica_, slot).add_from_memory(store, slots.erased[slot], &batch);
    // A drop may begin at any time.
    add_dropped(&batch);
    add_identity(&batch);
    if (why.empty() && batch.is_large()) why = store.write(batch, false);
    if (!why.empty()) return why;
  }
  add_flushes_and_clock(&batch);
  return store.write(batch, true);
}

void WriteLog::add_flushes_and_clock(RocksStore::Batch* batch) {
  const std::lock_guard lock(replica_.keyspace().slot(0).lock);
  add_flushes(replica_.flushes(), batch);
  add_clock(batch);
  add_identity(batch);
}

// --- Damage -------------------------------------------------------------------------------------

std::string WriteLog::rewrite(const Rewrite& order) {
  std::unique_lock lock(mutex_);
  rewrite_ = &order;
  looks_ = true;
  wake_.notify_one();
  written_.wait(lock, [this] { return rewrite_ == nullptr; });
  return rewrite_failure_;
}

void WriteLog::run_rewrite(const Rewrite& order) {
  fail(order.reason);
  note_written();
  std::string why = store_.rewrite([&](RocksStore& successor) { return fill(successor, order); });
  if (why.empty()) unsynced_ = {};
  recover();
  const std::lock_guard lock(mutex_);
  rewrite_failure_ = std::move(why);
  rewrite_ = nullptr;
  written_.notify_all();
}

std::string WriteLog::fill(RocksStore& successor, const Rewrite& order) {
  RocksStore::Batch batch;
  // These come first as well, so that an unfinished copy shows nothing that was flushed.
  add_flushes_and_clock(&batch);
  const uint64_t position = appended();
  std::string unread;
  const auto note_unreadable = [&](const RecordKey& key, const std::string& why) {
    if (unread.empty()) unread = order.give_up(key, why);
  };
  for (SlotIndex slot = 0; slot < kSlotCount; ++slot) {
    std::string why = SlotRecords(replica_, slot).copy(store_, successor, &batch, note_unreadable);
    if (!why.empty() || !unread.empty()) return why.empty() ? unread : why;
  }
  std::unique_lock lock(mutex_);
  // The successor has some of the missed frames, and none may be applied twice.
  for (size_t i = 0; i < missed_.batch_count(); ++i) mark_dirty(missed_.batch(i));
  missed_ = {};
  has_gap_ = true;
  const Stamp horizon = known_.horizon;
  lock.unlock();
  add_horizon(horizon, &batch);
  add_dropped(&batch);
  add_flushes_and_clock(&batch);
  const std::string why = successor.write(batch, false);
  return why.empty() && order.is_only_copy ? catch_up(successor, position, horizon) : why;
}

// A command that was running may have changed one slot after it was copied, and another before.
// recover() mends that, too, but only after the old store has gone.
std::string WriteLog::catch_up(RocksStore& successor, uint64_t position, Stamp horizon) {
  for (int i = 0; i < kCatchUpsMax; ++i) {
    std::unique_lock lock(mutex_);
    if (std::exchange(position, appended_) == appended_) break;
    const Slots slots = dirty_;
    lock.unlock();
    if (std::string why = write_dirty(successor, slots, horizon); !why.empty()) return why;
  }
  return {};
}

}  // namespace dyno
