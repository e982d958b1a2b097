// SPDX-License-Identifier: Apache-2.0
#include "src/storage/write_log.h"

#include <time.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstring>
#include <mutex>
#include <optional>
#include <utility>
#include <vector>

#include "engine/base/system_clock.h"
#include "engine/replica/delta/delta.h"
#include "engine/replica/delta/delta_fold.h"
#include "engine/replica/merge.h"
#include "protocol/check.h"
#include "src/os/named_thread.h"
#include "src/storage/writing/foreign_flushes.h"
#include "src/storage/writing/record_names.h"

namespace dyno {
namespace {

constexpr int64_t kSyncEveryMs = 1000;
constexpr int64_t kLateUs = 1'000'000;
// How often newly known stamps are stored if nothing else is written.
constexpr int64_t kTellEveryMs = 5000;
constexpr auto kAttempt = std::chrono::milliseconds(500);
// When no reply waits for the disk, frames gather for this long: a write then costs no wake-up, and
// thousands share one record of RocksDB's log.
constexpr auto kGather = std::chrono::milliseconds(100);
// At most this much gathers.
constexpr size_t kGatherBytes = size_t{8} << 20;

thread_local uint64_t thread_position = 0;

std::string bytes_of(Stamp stamp) {
  std::string bytes(sizeof(stamp), '\0');
  std::memcpy(bytes.data(), &stamp, sizeof(stamp));
  return bytes;
}

// How long this thread has waited so far: the difference between two calls is the disk's time.
int64_t idle_us() {
  timespec used;
  clock_gettime(CLOCK_THREAD_CPUTIME_ID, &used);
  return monotonic_us() - used.tv_sec * 1'000'000 - used.tv_nsec / 1000;
}

// Reads what this process has queued. Calls visit_delta(delta, frame, whether it is the frame's
// only one) and visit_change(key, change).
template <class VisitDelta, class VisitChange>
void for_each_queued(std::string_view queue, VisitDelta&& visit_delta, VisitChange&& visit_change) {
  std::vector<Delta> deltas;
  while (!queue.empty()) {
    if (const std::optional<Change> change = Change::take(&queue)) {
      visit_change(RecordKey::read(change->key), *change);
      continue;
    }
    const std::string_view frame = take_frame(&queue);
    std::string refused = read_frame(frame, &deltas);
    DYNO_CHECK(refused.empty());
    for (const Delta& delta : deltas) visit_delta(delta, frame, deltas.size() == 1);
  }
}

}  // namespace

Stamp WriteLog::stamp_of(std::string_view bytes) {
  Stamp stamp = 0;
  if (bytes.size() == sizeof(stamp)) std::memcpy(&stamp, bytes.data(), sizeof(stamp));
  return stamp;
}

std::string WriteLog::bytes_of_known(const Known& known) {
  return bytes_of(known.complete) + bytes_of(known.horizon);
}

bool WriteLog::read_known(std::string_view bytes, Known* known) {
  if (bytes.size() != 2 * sizeof(Stamp)) return false;
  known->complete = stamp_of(bytes.substr(0, sizeof(Stamp)));
  known->horizon = stamp_of(bytes.substr(sizeof(Stamp)));
  return true;
}

WriteLog::WriteLog(Replica& replica, RocksStore& store, const Config::Storage& config,
                   size_t queue_bytes_max, const Log& log)
    : replica_(replica), store_(store), config_(config), log_(log) {
  set_queue_bytes_max(queue_bytes_max);
}

void WriteLog::set_queue_bytes_max(size_t bytes) {
  queue_bytes_max_.store(bytes);
  gather_bytes_.store(std::min(kGatherBytes, bytes / 2));
}

WriteLog::~WriteLog() {
  stop();
}

void WriteLog::start(std::function<void()> on_progress, std::function<void(std::string)> on_state,
                     std::function<bool(SlotIndex)> is_read) {
  is_read_ = std::move(is_read);
  on_progress_ = std::move(on_progress);
  on_state_ = std::move(on_state);
  thread_ = start_thread("write_log", [this] { run(); });
}

void WriteLog::stop() {
  if (!thread_.joinable()) return;
  {
    std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  wake_.notify_one();
  thread_.join();
}

bool WriteLog::replies_wait() const {
  return config_.fsync.load(std::memory_order_relaxed) != StorageFsync::kEverysec ||
         config_.await_write.load(std::memory_order_relaxed);
}

void WriteLog::append(std::span<const std::string_view> frames) {
  enqueue(frames, std::nullopt);
}

void WriteLog::enqueue(std::span<const std::string_view> frames,
                       std::optional<SlotIndex> replaced) {
  bool wake = false;
  {
    std::lock_guard lock(mutex_);
    if (queue_.empty()) {
      queued_since_us_ = monotonic_us();
      if (oldest_us_.load() == 0) oldest_us_.store(queued_since_us_);
    }
    if (!failing_.load(std::memory_order_relaxed)) {
      queue_.append(frames, replaced);
    } else if (keeps_missed()) {
      missed_.append(frames, replaced);
    } else {
      for (std::string_view frame : frames) mark_dirty({frame, replaced});
    }
    for (std::string_view frame : frames) appended_ += frame.size();
    thread_position = appended_;
    queued_.store(queue_.memory_bytes(), std::memory_order_relaxed);
    wake = ++appends_ == awaited_appends_;
    if (is_waiting_ || (is_gathering_ && queue_.memory_bytes() >= gather_bytes_)) {
      wake = true;
      is_waiting_ = is_gathering_ = false;
    }
  }
  if (wake) wake_.notify_one();
}

void WriteLog::replace_slot(SlotIndex slot, std::string_view frames) {
  enqueue({&frames, 1}, slot);
}

void WriteLog::replace_key(SlotIndex slot, int db, std::string_view name, std::string_view frame) {
  append_change({slot, db, name}, frame, true);
}

void WriteLog::forget(SlotIndex slot, int db, std::string_view name, Stamp horizon) {
  append_change({slot, db, name}, horizon_mark(horizon), false);
}

void WriteLog::keep_flushes(std::span<const TokenRange> ranges) {
  std::string order;
  Change::append(RecordKey::other("held"), text_of_ranges({ranges.begin(), ranges.end()}), true,
                 &order);
  enqueue(std::array{std::string_view(order)}, FrameQueue::kForeignSlots);
}

RangeSet WriteLog::take_held_ranges(std::string_view* frames) {
  const std::optional<Change> order = Change::take(frames);
  DYNO_CHECK(order.has_value());
  return ranges_of_text(order->bytes);
}

void WriteLog::append_change(const RecordKey& key, std::string_view bytes, bool replaces) {
  std::string change;
  Change::append(key, bytes, replaces, &change);
  append(std::array{std::string_view(change)});
}

Stamp WriteLog::keep_known(Stamp known, Stamp horizon) {
  std::lock_guard lock(mutex_);
  known_.complete = std::max(known_.complete, known);
  known_.horizon = std::max(known_.horizon, horizon);
  return std::min(known, safe_known_.load());
}

void WriteLog::keep_lineage(const Lineage& lineage) {
  const std::lock_guard lock(mutex_);
  known_.lineage = lineage;
  was_stale_.store(lineage.was_stale);
  dropped_.store(lineage.dropped);
}

void WriteLog::append_known() {
  const std::lock_guard lock(mutex_);
  if (known_.complete == 0) return;
  ++appended_;  // It needs a position to be waited for.
  tells_ = looks_ = true;
  wake_.notify_one();
}

void WriteLog::hurry_known() {
  const std::lock_guard lock(mutex_);
  if (failing_.load()) return;
  tells_ = looks_ = syncs_now_ = true;
  wake_.notify_one();
}

void WriteLog::begin(const Known& known) {
  known_ = written_known_ = known;
  safe_known_.store(known.complete);
  safe_horizon_ = known.horizon;
}

void WriteLog::look() {
  {
    std::lock_guard lock(mutex_);
    looks_ = true;
  }
  wake_.notify_one();
}

void WriteLog::report_failure(const std::string& reason) {
  const std::lock_guard lock(mutex_);
  reported_ = reason;
  looks_ = true;
  wake_.notify_one();
}

uint64_t WriteLog::position_of_thread() {
  return thread_position;
}

uint64_t WriteLog::appended() const {
  std::lock_guard lock(mutex_);
  return appended_;
}

bool WriteLog::drain(int64_t timeout_ms, uint64_t position) {
  std::unique_lock lock(mutex_);
  position = std::min(position, appended_);
  auto is_written = [&] { return safe() >= position && !failing_.load() && !is_restoring_; };
  if (is_written()) return true;
  hurries_ = true;
  wake_.notify_one();
  const bool was_failing = failing_.load();
  written_.wait_for(lock, std::chrono::milliseconds(timeout_ms),
                    [&] { return is_written() || (!was_failing && failing_.load()); });
  return is_written();
}

WriteLog::Figures WriteLog::figures() const {
  std::lock_guard lock(mutex_);
  return {.queue_bytes = queue_.byte_count() + missed_.byte_count(),
          .appended_bytes = appended_,
          .batches = batches_.load(),
          .syncs = syncs_.load(),
          .failures = failures_.load(),
          .dirty_slots = dirty_.changed.count(),
          .failing_since_ms = failing_since_ms_,
          .reason = reason_};
}

// --- The thread ---------------------------------------------------------------------------------

bool WriteLog::wait(std::unique_lock<std::mutex>& lock) {
  bool failing = failing_.load();
  bool is_asked_for = replies_wait() && !failing;
  bool is_idle = queue_.empty() && !is_unsynced_ && !failing;
  bool gathers = queue_.empty() || !(is_asked_for || hurries_);
  if (!stopping_ && queue_.memory_bytes() < gather_bytes_ && gathers) {
    bool wakes = is_idle || is_asked_for;
    is_waiting_ = wakes;
    is_gathering_ = true;
    auto is_woken = [&] {
      bool is_hurried = hurries_ && !queue_.empty();
      return stopping_ || looks_ || is_hurried || !is_gathering_ || (wakes && !is_waiting_);
    };
    is_idle ? wake_.wait(lock, is_woken)
            : static_cast<void>(wake_.wait_for(lock, failing ? kAttempt : kGather, is_woken));
    is_waiting_ = is_gathering_ = false;
  }
  const bool has_untold =
      known_.complete > written_known_.complete || known_.lineage != written_known_.lineage;
  return !stopping_ || !queue_.empty() || tells_ || (has_untold && !failing_.load());
}

void WriteLog::await_group(std::unique_lock<std::mutex>& lock) {
  constexpr int kLoneSyncsMax = 64;
  // For faster syncs, waiting costs more than it saves.
  constexpr int64_t kSlowSyncUs = 500;
  const bool syncs = config_.fsync.load(std::memory_order_relaxed) == StorageFsync::kAlways;
  const bool is_slow = sync_us_ >= kSlowSyncUs;
  if (!syncs || !is_slow || failing_.load() || appends_ >= group_) return;
  if (lone_syncs_ < lone_syncs_wanted_) {
    ++lone_syncs_;
    return;
  }
  awaited_appends_ = group_;
  auto has_ended = [this] {
    return stopping_ || looks_ || hurries_ || appends_ >= awaited_appends_;
  };
  const size_t missing = group_ - appends_;
  const size_t before = appends_;
  const auto patience = std::chrono::microseconds(sync_us_ / 4);
  // Waiting longer pays if all are likely to be there well before a sync would have ended.
  if (!wake_.wait_for(lock, patience, has_ended) && (appends_ - before) * 3 >= missing) {
    wake_.wait_for(lock, 2 * patience, has_ended);
  }
  awaited_appends_ = 0;
  // Writes that arrive independently should not wait for others.
  const bool has_come = appends_ >= group_ - group_ / 8;
  lone_syncs_ = 0;
  lone_syncs_wanted_ = has_come ? 0 : std::min(2 * lone_syncs_wanted_ + 1, kLoneSyncsMax);
}

void WriteLog::run() {
  while (true) {
    uint64_t upto = 0;
    bool looks = false;
    bool tells = false;
    std::string failure;
    bool had_no_room = false;
    Known known;
    const Rewrite* rewrite = nullptr;
    {
      std::unique_lock lock(mutex_);
      if (!wait(lock)) break;
      await_group(lock);
      looks = std::exchange(looks_, false);
      tells = std::exchange(tells_, false) || stopping_;
      if (std::exchange(syncs_now_, false)) last_sync_ms_ = 0;
      failure.swap(reported_);
      std::swap(writing_, queue_);
      known = known_;
      rewrite = rewrite_;
      hurries_ = false;
      writing_appends_ = std::exchange(appends_, 0);
      upto = appended_;
      had_no_room = is_full();
      queued_.store(0, std::memory_order_relaxed);
    }
    // Clients that wait for room need not wait until all of this is written.
    if (had_no_room) on_progress_();
    if (looks && failure.empty() && !failing_.load()) failure = find_failure();
    if (failing_.load()) {
      recover();
    } else if (!failure.empty()) {
      fail(failure, writing_);
    } else {
      int64_t untold_ms = stamp_ms(known.complete) - stamp_ms(written_known_.complete);
      const bool is_due = untold_ms >= kTellEveryMs || known.lineage != written_known_.lineage;
      if (!writing_.empty() || tells || (looks && is_due)) write(upto, known);
    }
    sync_if_due();
    note_written();
    writing_.clear(queue_bytes_max_);
    if (rewrite != nullptr) run_rewrite(*rewrite);
  }
  finish();
}

// Syncs at any storage.fsync: the machine may be switched off next.
void WriteLog::finish() {
  if (!failing_.load()) {
    if (std::string why = store_.sync(); !why.empty()) fail(why);
  }
  if (failing_.load()) recover();
  if (failing_.load()) {
    const Figures left = figures();
    log_.write(
        LogLevel::kWarning, "the disk still fails: the writes that it has missed are lost",
        {{"bytes", std::to_string(left.queue_bytes)}, {"slots", std::to_string(left.dirty_slots)}});
  }
}

int64_t WriteLog::waited_us() const {
  const int64_t oldest_us = oldest_us_.load();
  return oldest_us == 0 ? 0 : monotonic_us() - oldest_us;
}

void WriteLog::look_at_time() {
  const int64_t oldest_us = oldest_us_.load();
  if (oldest_us == 0 || replies_wait()) return;
  if (monotonic_us() - oldest_us > kLateUs) late_us_.store(oldest_us);
}

void WriteLog::note_written() {
  bool was_late = false;
  {
    std::lock_guard lock(mutex_);
    was_late = is_late();
    oldest_us_.store(queue_.empty() ? 0 : queued_since_us_);
  }
  if (was_late) on_progress_();
}

bool WriteLog::write_batches(const FrameQueue& queue, const Known& known, bool sync) {
  RocksStore::Batch batch;
  add_horizon(known.horizon, &batch);
  add_dropped(&batch);
  if (SharedLogs* logs = ahead_.load()) {
    for (const auto& [name, bytes] : logs->take_records()) batch.put(name, bytes);
  }
  const size_t count = std::max<size_t>(queue.batch_count(), 1);
  for (size_t i = 0; i < count; ++i) {
    FrameQueue::Batch next = queue.empty() ? FrameQueue::Batch{} : queue.batch(i);
    const bool is_last = i + 1 == count;
    const Slots unsynced = unsynced_;
    std::string why;
    if (next.replaced == FrameQueue::kForeignSlots) {
      why = erase_foreign_flushes(store_, replica_.keyspace().hash_rule(),
                                  take_held_ranges(&next.frames));
    } else if (next.replaced) {
      unsynced_.add(*next.replaced, true);
      why = store_.read_slot(*next.replaced, [&](int db, std::string_view name, std::string_view) {
        batch.erase({*next.replaced, db, name});
      });
    }
    add(next.frames, &batch);
    add_clock(&batch);
    const std::string_view identity = needed_identity();
    add_identity(&batch);
    if (is_last) add_known(known, &batch);
    if (why.empty()) why = store_.write(batch, sync && is_last);
    written_identity_ = identity;
    if (why.empty()) continue;
    // This batch will be repeated, which costs less than writing its slots from memory.
    unsynced_ = unsynced;
    fail(why, queue, i);
    return false;
  }
  return true;
}

void WriteLog::write(uint64_t upto, const Known& known) {
  const StorageFsync fsync = config_.fsync.load(std::memory_order_relaxed);
  const bool sync = fsync == StorageFsync::kAlways;
  const int64_t began_us = idle_us();
  if (!write_batches(writing_, known, sync)) return;
  if (sync) sync_us_ += (idle_us() - began_us - sync_us_) / 8;
  batches_.fetch_add(1, std::memory_order_relaxed);
  if (sync) {
    syncs_.fetch_add(1, std::memory_order_relaxed);
    unsynced_ = {};
  }
  is_unsynced_ = !sync;
  written_known_ = known;
  advance(upto);
  if (fsync != StorageFsync::kEverysec) note_kept();
}

// All that was written is now as safe as storage.fsync promises.
void WriteLog::note_kept() {
  kept_.store(safe(), std::memory_order_release);
  safe_known_.store(written_known_.complete);
  safe_horizon_ = written_known_.horizon;
}

void WriteLog::advance(uint64_t position) {
  {
    // drain() checks under the lock.
    std::lock_guard lock(mutex_);
    safe_.store(position, std::memory_order_release);
    group_ = writing_appends_ + appends_;
  }
  written_.notify_all();
  on_progress_();
}

void WriteLog::sync_if_due() {
  if (!is_unsynced_ || failing_.load()) return;
  if (config_.fsync.load(std::memory_order_relaxed) == StorageFsync::kNo) {
    is_unsynced_ = false;
    return note_kept();
  }
  int64_t now_ms = monotonic_us() / 1000;
  if (now_ms - last_sync_ms_ < kSyncEveryMs) return;
  last_sync_ms_ = now_ms;
  if (std::string why = store_.sync(); !why.empty()) return fail(why);
  syncs_.fetch_add(1, std::memory_order_relaxed);
  is_unsynced_ = false;
  unsynced_ = {};
  note_kept();
}

// --- Records ------------------------------------------------------------------------------------

void WriteLog::add(std::string_view queue, RocksStore::Batch* batch) {
  // Each frame comes with its key once more.
  batch->reserve(queue.size() + std::min(queue.size(), FrameQueue::kBatchBytes));
  FrameWriter alone;
  auto add_delta = [&](const Delta& delta, std::string_view frame, bool is_only) {
    if (is_flush(delta)) {
      FlushMap one;
      one.raise(flush_of(delta));
      return add_flushes(one, batch);
    }
    if (!is_only) {
      alone.clear();
      for (const Fact& fact : delta.facts) alone.add(delta.db, delta.key, fact);
      frame = alone.finish();
    }
    replica_.keyspace().databases().note_use(delta.db);  // It may have only tombstones.
    const SlotIndex slot = replica_.keyspace().hash(delta.key).slot();
    unsynced_.add(slot, false);
    batch->merge({slot, delta.db, delta.key}, frame);
  };
  for_each_queued(queue, add_delta, [&](const RecordKey& key, const Change& change) {
    if (key.slot == RecordKey::kOther) return batch->put(key.name, change.bytes);
    unsynced_.add(key.slot, true);
    change.replaces ? batch->put(key, change.bytes) : batch->merge(key, change.bytes);
  });
}

void WriteLog::add_flushes(const FlushMap& more, RocksStore::Batch* batch) {
  const FlushMap all = store_.raise_flushes(more);
  for (const int group : kFlushGroups) {
    if (!more.was_flushed(group)) continue;
    batch->put(record_names::flushes_of(group), all.bytes(group));
    flushed_.store(true);
  }
}

// A restart that misses tombstones must also find the horizon up to which they went.
void WriteLog::add_horizon(Stamp horizon, RocksStore::Batch* batch) {
  // A later one comes with the data that it belongs to: rules 2 and 14 of
  // ring/repair/completeness.h.
  horizon = std::min(horizon, written_known_.complete);
  if (horizon <= written_known_.horizon) return;
  batch->put(record_names::kKnown, bytes_of_known({written_known_.complete, horizon}));
}

// With every write for as long as it applies, so that no failure of the disk can leave it behind.
void WriteLog::add_dropped(RocksStore::Batch* batch) const {
  const Stamp dropped = dropped_.load();
  if (dropped == 0 || dropped < safe_known_.load()) return;
  batch->put(record_names::kDropped, bytes_of(dropped));
  batch->put(record_names::kWasStale, was_stale_.load() ? "1" : "");
}

void WriteLog::add_identity(RocksStore::Batch* batch) const {
  const std::string_view identity = needed_identity();
  if (identity.empty() || identity == written_identity_) return;
  batch->put(record_names::kIdentity, identity);
}

std::string_view WriteLog::needed_identity() const {
  const bool has_further = replica_.keyspace().has_further_databases();
  if (const uint32_t types = replica_.types_had(); types >> kFirstAddedType != 0) {
    std::string& identity = identities_with_types_[{types, has_further}];
    if (identity.empty()) identity = identities_.with_types(types, has_further);
    return identity;
  }
  if (has_further) return identities_.with_further_databases;
  if (leaves_identity_.load() || !replica_.has_had(Type::kStream)) return {};
  return identities_.with_streams;
}

void WriteLog::add_known(const Known& known, RocksStore::Batch* batch) const {
  if (known.complete > written_known_.complete)
    batch->put(record_names::kKnown, bytes_of_known(known));
  if (known.lineage != written_known_.lineage) add_lineage(known.lineage, batch);
}

void WriteLog::add_lineage(const Lineage& lineage, RocksStore::Batch* batch) {
  GapList gaps = lineage.gaps;
  std::string bytes;
  append_extension(kGapsTag, gaps, &bytes);
  batch->put(record_names::kGaps, bytes);
  batch->put(record_names::kBorn, std::to_string(lineage.born));
}

void WriteLog::add_clock(RocksStore::Batch* batch) {
  batch->put(record_names::kClock, bytes_of(replica_.clock().last()));
}

void WriteLog::mark_dirty(const FrameQueue::Batch& batch) {
  std::string_view frames = batch.frames;
  if (batch.replaced == FrameQueue::kForeignSlots) {
    const RangeSet held = take_held_ranges(&frames);
    missed_ranges_ = intersected(missed_ranges_.value_or(held), held);
  } else if (batch.replaced) {
    dirty_.add(*batch.replaced, true);
  }
  auto mark_delta = [this](const Delta& delta, std::string_view, bool) {
    // All flushes are written again in any case.
    if (!is_flush(delta)) dirty_.add(replica_.keyspace().hash(delta.key).slot(), false);
  };
  for_each_queued(frames, mark_delta, [this](const RecordKey& key, const Change&) {
    if (key.slot != RecordKey::kOther) dirty_.add(key.slot, true);
  });
}

}  // namespace dyno
