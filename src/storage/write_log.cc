// SPDX-License-Identifier: Apache-2.0
#include "src/storage/write_log.h"

#include <time.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstring>
#include <deque>
#include <mutex>
#include <numeric>
#include <tuple>
#include <utility>
#include <vector>

#include "engine/disk/cold_value.h"
#include "engine/replica/delta.h"
#include "engine/replica/key_export.h"
#include "engine/replica/merge.h"
#include "engine/system_clock.h"
#include "protocol/check.h"
#include "src/thread_name.h"

namespace dyno {
namespace {

constexpr int64_t kSyncEveryMs = 1000;
constexpr int64_t kLateUs = 1'000'000;
// How often newly known stamps are stored if nothing else is written.
constexpr int64_t kTellEveryMs = 5000;
constexpr auto kAttempt = std::chrono::milliseconds(500);
// When no reply waits for the disk, frames gather for this long: a write then costs no wake-up, and
// sorting a large batch halves its cost for RocksDB.
constexpr auto kGather = std::chrono::milliseconds(100);
// At most this much gathers.
constexpr size_t kGatherBytes = size_t{8} << 20;
// Slots that are written again from memory go out in batches of about this size.
constexpr size_t kBatchBytes = size_t{4} << 20;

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

// Calls visit(delta, frame, whether it is the frame's only one) for adjacent frames of this
// process.
template <class Visit>
void for_each_delta(std::string_view frames, Visit&& visit) {
  std::vector<Delta> deltas;
  while (!frames.empty()) {
    size_t size = frame_bytes(frames.substr(0, kFrameHeadBytesMax));
    DYNO_CHECK(size != 0 && size <= frames.size());
    std::string_view frame = frames.substr(0, size);
    frames.remove_prefix(size);
    std::string refused = read_frame(frame, &deltas);
    DYNO_CHECK(refused.empty());
    for (const Delta& delta : deltas) visit(delta, frame, deltas.size() == 1);
  }
}

struct Record {
  SlotIndex slot;
  uint8_t db;
  uint32_t number;  // In the order of writing.
  std::string_view name;
  std::string_view frame;
};

// A counting sort, unless there are too few records to pay for it.
std::vector<Record> sorted_by_slot(std::vector<Record> records) {
  if (records.size() < kSlotCount / 16) {
    std::ranges::sort(records, {}, &Record::slot);
    return records;
  }
  std::vector<uint32_t> places(kSlotCount + 1);
  for (const Record& each : records) ++places[each.slot + 1];
  std::partial_sum(places.begin(), places.end(), places.begin());
  std::vector<Record> sorted(records.size());
  for (const Record& each : records) sorted[places[each.slot]++] = each;
  return sorted;
}

}  // namespace

std::string WriteLog::flush_name(int db) {
  return "flush:" + std::to_string(db);
}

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
    : replica_(replica),
      store_(store),
      config_(config),
      queue_bytes_max_(queue_bytes_max),
      gather_bytes_(std::min(kGatherBytes, queue_bytes_max / 2)),
      log_(log) {}

WriteLog::~WriteLog() {
  stop();
}

void WriteLog::start(std::function<void()> on_progress, std::function<void(std::string)> on_state) {
  on_progress_ = std::move(on_progress);
  on_state_ = std::move(on_state);
  thread_ = std::thread([this] { run(); });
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
  return config_.fsync.load(std::memory_order_relaxed) != StorageFsync::kEverysec;
}

void WriteLog::append(std::span<const std::string_view> frames) {
  bool wake = false;
  {
    std::lock_guard lock(mutex_);
    if (queue_.empty()) {
      queued_since_us_ = monotonic_us();
      if (oldest_us_.load() == 0) oldest_us_.store(queued_since_us_);
    }
    for (std::string_view frame : frames) {
      appended_ += frame.size();
      if (failing_.load(std::memory_order_relaxed)) {
        mark_dirty(frame);
      } else {
        queue_.append(frame);
      }
    }
    thread_position = appended_;
    queued_.store(queue_.size(), std::memory_order_relaxed);
    wake = ++appends_ == awaited_appends_;
    if (is_waiting_ || (is_gathering_ && queue_.size() >= gather_bytes_)) {
      wake = true;
      is_waiting_ = is_gathering_ = false;
    }
  }
  if (wake) wake_.notify_one();
}

void WriteLog::replace_slot(SlotIndex slot, std::string_view frames) {
  {
    std::lock_guard lock(mutex_);
    if (failing_.load(std::memory_order_relaxed)) {
      mark_replaced(std::array{Replacement{0, slot}});
    } else {
      replacements_.push_back({queue_.size(), slot});
    }
  }
  append({&frames, 1});
}

Stamp WriteLog::keep_known(Stamp known, Stamp horizon) {
  std::lock_guard lock(mutex_);
  known_.complete = std::max(known_.complete, known);
  known_.horizon = std::max(known_.horizon, horizon);
  return std::min(known, safe_known_.load());
}

void WriteLog::begin(const Known& known) {
  known_ = written_known_ = known;
  safe_known_.store(known.complete);
  safe_horizon_.store(known.horizon);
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
  return written_.wait_for(lock, std::chrono::milliseconds(timeout_ms), is_written);
}

WriteLog::Figures WriteLog::figures() const {
  std::lock_guard lock(mutex_);
  return {.queue_bytes = queue_.size(),
          .appended_bytes = appended_,
          .batches = batches_.load(),
          .syncs = syncs_.load(),
          .failures = failures_.load(),
          .dirty_slots = dirty_.count(),
          .failing_since_ms = failing_since_ms_,
          .reason = reason_};
}

// --- The thread ---------------------------------------------------------------------------------

bool WriteLog::wait(std::unique_lock<std::mutex>& lock) {
  bool failing = failing_.load();
  bool is_asked_for = replies_wait() && !failing;
  bool is_idle = queue_.empty() && !is_unsynced_ && !failing;
  bool gathers = queue_.empty() || !(is_asked_for || hurries_);
  if (!stopping_ && queue_.size() < gather_bytes_ && gathers) {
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
  return !stopping_ || !queue_.empty();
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
  name_thread("write_log");
  while (true) {
    uint64_t upto = 0;
    bool looks = false;
    std::string failure;
    bool had_no_room = false;
    Known known;
    {
      std::unique_lock lock(mutex_);
      if (!wait(lock)) break;
      await_group(lock);
      looks = std::exchange(looks_, false);
      failure.swap(reported_);
      writing_.clear();
      writing_.swap(queue_);
      replacing_ = std::exchange(replacements_, {});
      known = known_;
      hurries_ = false;
      writing_appends_ = std::exchange(appends_, 0);
      upto = appended_;
      had_no_room = is_full();
      queued_.store(0, std::memory_order_relaxed);
    }
    // Clients that wait for room need not wait until all of this is written.
    if (had_no_room) on_progress_();
    if (looks && failure.empty() && !failing_.load()) failure = store_.look();
    if (failing_.load()) {
      recover();
    } else if (!failure.empty()) {
      fail(failure, writing_, replacing_);
    } else {
      int64_t untold_ms = stamp_ms(known.complete) - stamp_ms(written_known_.complete);
      bool tells = looks && untold_ms >= kTellEveryMs;
      if (!writing_.empty() || !replacing_.empty() || tells) write(upto, known);
    }
    sync_if_due();
    note_written();
    // The two buffers are swapped; neither keeps excessive memory.
    if (writing_.capacity() > queue_bytes_max_) std::string().swap(writing_);
  }
  if (failing_.load()) recover();
  if (is_unsynced_ && !failing_.load()) {
    if (std::string why = store_.sync(); !why.empty()) fail(why, {});
  }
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

void WriteLog::write(uint64_t upto, const Known& known) {
  RocksStore::Batch batch;
  std::string_view frames = writing_;
  size_t added = 0;
  for (const Replacement& replacement : replacing_) {
    // Frames that the slot's erasure covers must be stored before it looks for records.
    add(frames.substr(added, replacement.offset - added), &batch);
    std::string why = store_.write(batch, false);
    batch.clear();
    if (why.empty()) why = store_.erase_slot(replacement.slot, &batch);
    if (!why.empty()) return fail(why, writing_, replacing_);
    added = replacement.offset;
  }
  add(frames.substr(added), &batch);
  add_clock(&batch);
  if (known.complete > written_known_.complete) batch.put(kKnownName, bytes_of_known(known));
  const StorageFsync fsync = config_.fsync.load(std::memory_order_relaxed);
  const bool sync = fsync == StorageFsync::kAlways;
  const int64_t began_us = idle_us();
  std::string why = store_.write(batch, sync);
  if (!why.empty()) return fail(why, writing_, replacing_);
  if (sync) sync_us_ += (idle_us() - began_us - sync_us_) / 8;
  batches_.fetch_add(1, std::memory_order_relaxed);
  if (sync) {
    syncs_.fetch_add(1, std::memory_order_relaxed);
    unsynced_.reset();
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
  safe_horizon_.store(written_known_.horizon);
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
  if (std::string why = store_.sync(); !why.empty()) return fail(why, {});
  syncs_.fetch_add(1, std::memory_order_relaxed);
  is_unsynced_ = false;
  unsynced_.reset();
  note_kept();
}

// --- Records ------------------------------------------------------------------------------------

void WriteLog::add(std::string_view frames, RocksStore::Batch* batch) {
  constexpr ptrdiff_t kAhead = 8;
  std::vector<Record> records;
  std::deque<std::string> parts;  // Of frames with several keys.
  FrameWriter alone;
  for_each_delta(frames, [&](const Delta& delta, std::string_view frame, bool is_only) {
    if (is_flush(delta)) return add_flush(delta.db, delta.facts[0].stamp, batch);
    if (!is_only) {
      alone.clear();
      for (const Fact& fact : delta.facts) alone.add(delta.db, delta.key, fact);
      frame = parts.emplace_back(alone.finish());
    }
    SlotIndex slot = replica_.keyspace().hash(delta.key).slot();
    unsynced_.set(slot);
    records.push_back({slot, static_cast<uint8_t>(delta.db), static_cast<uint32_t>(records.size()),
                       delta.key, frame});
  });
  // RocksDB finds a record's place quickly from its neighbour's.
  records = sorted_by_slot(std::move(records));
  for (auto first = records.begin(), ahead = first; first != records.end();) {
    const auto end = std::find_if(first, records.end(),
                                  [&](const Record& each) { return each.slot != first->slot; });
    // The frames were written by other threads, and are now read in no order.
    for (ahead = std::max(ahead, end); ahead != records.end() && ahead - end < kAhead; ++ahead) {
      __builtin_prefetch(&ahead->frame.front());
      __builtin_prefetch(&ahead->frame.back());
    }
    std::sort(first, end, [](const Record& a, const Record& b) {
      return std::tie(a.db, a.name, a.number) < std::tie(b.db, b.name, b.number);
    });
    for (; first != end; ++first) batch->merge(first->slot, first->db, first->name, first->frame);
  }
}

void WriteLog::add_flush(int db, Stamp stamp, RocksStore::Batch* batch) {
  batch->put(flush_name(db), bytes_of(store_.set_flushed(db, stamp)));
  flushed_.store(true);
}

void WriteLog::add_clock(RocksStore::Batch* batch) {
  batch->put(kClockName, bytes_of(replica_.clock().last()));
}

// --- Failure ------------------------------------------------------------------------------------

// REQUIRES: mutex_ is locked.
void WriteLog::mark_replaced(std::span<const Replacement> replacements) {
  for (const Replacement& replacement : replacements) {
    dirty_.set(replacement.slot);
    replaced_.set(replacement.slot);
  }
}

// REQUIRES: mutex_ is locked.
void WriteLog::mark_dirty(std::string_view frames) {
  for_each_delta(frames, [this](const Delta& delta, std::string_view, bool) {
    // All flushes are written again in any case.
    if (!is_flush(delta)) dirty_.set(replica_.keyspace().hash(delta.key).slot());
  });
}

void WriteLog::fail(const std::string& reason, std::string_view unwritten,
                    std::span<const Replacement> replacements) {
  failures_.fetch_add(1, std::memory_order_relaxed);
  bool is_new = false;
  {
    std::lock_guard lock(mutex_);
    is_new = failing_since_ms_ == 0;
    if (is_new) failing_since_ms_ = unix_time_ms();
    failing_.store(true);
    reason_ = reason;
    mark_dirty(unwritten);
    mark_replaced(replacements);
    mark_dirty(queue_);
    mark_replaced(std::exchange(replacements_, {}));
    queue_.clear();
    queued_.store(0, std::memory_order_relaxed);
  }
  on_state_(reason);
  // Commands that wait for room in the queue are now refused.
  on_progress_();
  if (!is_new) return;
  log_.write(LogLevel::kWarning, "the disk fails: writes are refused, reads go on",
             {{"error", reason}});
}

void WriteLog::recover() {
  if (std::string why = store_.look(); !why.empty()) return fail(why, {});
  bool forgets = false;
  if (std::string why = store_.resume(&forgets); !why.empty()) return fail(why, {});
  if (forgets) written_known_ = {safe_known_.load(), safe_horizon_.load()};
  std::bitset<kSlotCount> slots;
  std::bitset<kSlotCount> replaced;
  uint64_t upto = 0;
  {
    // From here on frames are queued again: each is in the queue, or in the state of a slot.
    std::lock_guard lock(mutex_);
    failing_.store(false);
    is_restoring_ = true;
    if (forgets) dirty_ |= unsynced_;
    slots = std::exchange(dirty_, {});
    replaced = std::exchange(replaced_, {});
    upto = appended_;
  }
  if (std::string why = write_dirty(slots, replaced); !why.empty()) {
    {
      std::lock_guard lock(mutex_);
      dirty_ |= slots;
      replaced_ |= replaced;
      is_restoring_ = false;
      failing_.store(true);
    }
    return fail(why, {});
  }
  // Clients may write as soon as they hear that the disk works again.
  on_state_({});
  int64_t since_ms = 0;
  {
    std::lock_guard lock(mutex_);
    is_restoring_ = false;
    since_ms = std::exchange(failing_since_ms_, 0);
    reason_.clear();
  }
  is_unsynced_ = false;
  unsynced_.reset();
  log_.write(LogLevel::kNotice, "the disk takes writes again",
             {{"after_ms", std::to_string(unix_time_ms() - since_ms)},
              {"slots_written_anew", std::to_string(slots.count())}});
  advance(upto);
  kept_.store(upto, std::memory_order_release);
}

std::string WriteLog::write_dirty(const std::bitset<kSlotCount>& slots,
                                  const std::bitset<kSlotCount>& replaced) {
  RocksStore::Batch batch;
  for (size_t i = 0; i < slots.size(); ++i) {
    if (!slots[i]) continue;
    auto index = static_cast<SlotIndex>(i);
    if (replaced[i]) {
      if (std::string why = store_.erase_slot(index, &batch); !why.empty()) return why;
    }
    {
      std::lock_guard lock(replica_.keyspace().slot(index).lock);
      for (const NamedKey& key : replicated_keys(replica_, index, -1)) {
        // The state of a cold key was on disk before it became cold.
        const Keyspace& keyspace = replica_.keyspace();
        if (keyspace.is_cold(keyspace.hash(key.name), key.db, key.name)) continue;
        FrameWriter state;
        export_key(replica_, key.db, key.name, unix_time_ms(), &state);
        if (!state.empty()) batch.merge(index, key.db, key.name, state.finish());
      }
    }
    if (batch.byte_count() < kBatchBytes) continue;
    if (std::string why = store_.write(batch, false); !why.empty()) return why;
    batch.clear();
  }
  for (int db = 0; db < kDatabaseCount; ++db) {
    std::lock_guard lock(replica_.keyspace().slot(0).lock);
    Stamp flushed = replica_.slot(0).flushed(db);
    if (flushed != 0) add_flush(db, flushed, &batch);
  }
  add_clock(&batch);
  return store_.write(batch, true);
}

}  // namespace dyno
