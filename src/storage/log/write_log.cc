// SPDX-License-Identifier: Apache-2.0
#include "src/storage/log/write_log.h"

#include <time.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <utility>

#include "engine/base/system_clock.h"
#include "engine/replica/delta/delta_fold.h"
#include "src/os/named_thread.h"
#include "src/storage/log/foreign_flushes.h"

namespace dyno {
namespace {

constexpr auto kAttempt = std::chrono::milliseconds(500);
// When no reply waits for the disk, frames gather for this long: a write then costs no wake-up, and
// thousands share one record of the log.
constexpr auto kGather = std::chrono::milliseconds(100);
// More is written while the turn goes on.
constexpr size_t kTurnFrameBytes = size_t{64} << 10;

thread_local uint64_t thread_position = 0;
thread_local bool thread_has_turns = false;

// How long this thread has waited so far: the difference between two calls is the disk's time.
int64_t idle_us() {
  timespec used;
  clock_gettime(CLOCK_THREAD_CPUTIME_ID, &used);
  return monotonic_us() - used.tv_sec * 1'000'000 - used.tv_nsec / 1000;
}

}  // namespace

WriteLog::WriteLog(Replica& replica, RocksStore& store, const Config::Storage& config,
                   size_t queue_bytes_max, FormatIdentity::Texts identities, const Log& log)
    : replica_(replica),
      store_(store),
      config_(config),
      log_(log),
      identity_(replica, std::move(identities)),
      queue_(queue_bytes_max),
      missed_(replica.keyspace().hash_rule()) {}

void WriteLog::start(Hooks hooks) {
  hooks_ = std::move(hooks);
  syncer_.emplace("log_sync");
  thread_ = start_thread("write_log", [this] { run(); });
}

void WriteLog::stop() {
  if (!thread_.joinable()) return;
  {
    const std::lock_guard lock(mutex_);
    is_stopping_ = true;
  }
  wake_.notify_one();
  thread_.join();
  syncer_.reset();
}

// --- Other threads ------------------------------------------------------------------------------

WriteLog::Turns::Turns() {
  thread_has_turns = true;
}

WriteLog::Turns::~Turns() {
  thread_has_turns = false;
}

bool WriteLog::end_sleep() {
  const bool ends =
      sleep_ == Sleep::kUntilAny || (sleep_ == Sleep::kUntilEnough && queue_.has_enough());
  if (ends) sleep_ = Sleep::kAwake;
  return ends;
}

void WriteLog::end_turn() {
  if (!awaits_turn_.load(std::memory_order_relaxed)) return;
  std::unique_lock lock(mutex_);
  const bool wakes = awaits_turn_.exchange(false) && end_sleep();
  lock.unlock();
  if (wakes) wake_.notify_one();
}

void WriteLog::enqueue(const FrameQueue::Append& more) {
  bool wakes = false;
  {
    const std::lock_guard lock(mutex_);
    const bool was_due = has_due_frames();
    if (is_failing()) {
      missed_.add(more);
      queue_.count(more.byte_count());
    } else {
      queue_.append(more);
    }
    thread_position = queue_.position();
    appended_.store(thread_position, std::memory_order_release);
    const bool waits = thread_has_turns && replies_wait() && !was_due && !queue_.has_enough() &&
                       queue_.frames().byte_count() < kTurnFrameBytes;
    awaits_turn_.store(waits, std::memory_order_relaxed);
    wakes = !waits && end_sleep();
    wakes |= group_.is_awaited(queue_.appends());
  }
  if (wakes) wake_.notify_one();
}

void WriteLog::enqueue_frames(std::span<const std::string_view> frames,
                              std::optional<SlotIndex> replaced, std::optional<EntryPlace> place) {
  FrameQueue::Append more{frames, replaced};
  if (place) more.of_entry = *place;
  if (const size_t bytes = bytes_in(frames); bytes >= SharedBytes::kWorthBytes) {
    const auto large = std::make_shared<std::string>();
    large->reserve(bytes);
    for (const std::string_view frame : frames) *large += frame;
    more.large = large;
  }
  enqueue(more);
}

void WriteLog::append(std::span<const std::string_view> frames) {
  enqueue_frames(frames, std::nullopt, EntrySource::place_of(frames));
}

void WriteLog::mark(std::optional<SlotIndex> slot) {
  if (slot) return marks_[*slot].store(thread_position, std::memory_order_relaxed);
  const std::lock_guard lock(mutex_);
  mark_of_all_.store(queue_.position(), std::memory_order_relaxed);
}

void WriteLog::replace_slot(SlotIndex slot, std::string_view frames) {
  enqueue_frames({&frames, 1}, slot);
}

void WriteLog::replace_key(SlotIndex slot, int db, std::string_view name, std::string_view frame) {
  append_change({slot, db, name}, frame, true);
}

void WriteLog::forget(SlotIndex slot, int db, std::string_view name, Stamp horizon) {
  append_change({slot, db, name}, horizon_mark(horizon), false);
}

void WriteLog::keep_flushes(std::span<const TokenRange> ranges, int db) {
  const std::string order = order_to_keep_flushes({ranges.begin(), ranges.end()}, db);
  enqueue_frames(std::array{std::string_view(order)}, FrameQueue::kForeignSlots);
}

void WriteLog::append_change(const RecordKey& key, std::string_view bytes, bool replaces) {
  std::string change;
  Change::append(key, bytes, replaces, &change);
  enqueue_frames(std::array{std::string_view(change)}, std::nullopt);
}

void WriteLog::append_known() {
  if (known_.wanted().complete == 0) return;
  const std::lock_guard lock(mutex_);
  queue_.skip_position();
  requests_.tells_known = requests_.looks = true;
  wake_.notify_one();
}

void WriteLog::hurry_known() {
  const std::lock_guard lock(mutex_);
  if (is_failing()) return;
  requests_.tells_known = requests_.looks = requests_.syncs = true;
  wake_.notify_one();
}

void WriteLog::look() {
  const std::lock_guard lock(mutex_);
  requests_.looks = true;
  wake_.notify_one();
}

void WriteLog::report_failure(const std::string& reason) {
  const std::lock_guard lock(mutex_);
  requests_.failure = reason;
  requests_.looks = true;
  wake_.notify_one();
}

std::string WriteLog::rewrite(const StoreRewrite::Order& order) {
  StoreRewrite job(order, replica_, store_, writer_);
  std::unique_lock lock(mutex_);
  rewrite_ = &job;
  requests_.looks = true;
  wake_.notify_one();
  written_.wait(lock, [this] { return rewrite_ == nullptr; });
  return job.failure();
}

bool WriteLog::drain(int64_t timeout_ms, uint64_t position) {
  std::unique_lock lock(mutex_);
  position = std::min(position, queue_.position());
  const auto is_written = [&] { return safe() >= position && !has_failed(); };
  if (is_written()) return true;
  requests_.hurries = true;
  wake_.notify_one();
  const bool was_failing = is_failing();
  written_.wait_for(lock, std::chrono::milliseconds(timeout_ms),
                    [&] { return is_written() || (!was_failing && is_failing()); });
  return is_written();
}

bool WriteLog::replies_wait() const {
  return config_.fsync.load(std::memory_order_relaxed) != StorageFsync::kEverysec ||
         config_.await_write.load(std::memory_order_relaxed);
}

uint64_t WriteLog::position_of_thread() {
  return thread_position;
}

int64_t WriteLog::waited_us() const {
  return queue_.waited_us(monotonic_us());
}

void WriteLog::look_at_time() {
  if (queue_.oldest_us() != 0 && !replies_wait()) queue_.look_at_time(monotonic_us());
}

WriteLog::Figures WriteLog::figures() const {
  const std::lock_guard lock(mutex_);
  return {.queue_bytes = queue_.frames().byte_count() + missed_.byte_count(),
          .appended_bytes = queue_.position(),
          .batches = batches_.load(),
          .syncs = syncs_.load(),
          .failures = outage_.failures(),
          .dirty_slots = missed_.slots().changed.count(),
          .failing_since_ms = outage_.since_ms(),
          .reason = outage_.reason()};
}

// --- The thread ---------------------------------------------------------------------------------

void WriteLog::run() {
  while (const std::optional<Round> round = await_round()) {
    const Requests& requests = round->requests;
    // Clients that wait for room need not wait until all of this is written.
    if (round->had_no_room) hooks_.on_progress();
    if (requests.syncs) schedule_.hurry();
    std::string failure = requests.failure;
    if (requests.looks && failure.empty() && !is_failing()) failure = find_failure();
    if (is_failing()) {
      recover();
    } else if (!failure.empty()) {
      fail(failure, writing_);
    } else if (!writing_.empty() || requests.tells_known ||
               (requests.looks && known_.is_due(round->known))) {
      write(*round);
    }
    sync_if_due();
    note_written();
    writing_.clear(queue_.bytes_max());
    if (round->rewrite != nullptr) run_rewrite(*round->rewrite);
  }
  finish();
}

std::optional<WriteLog::Round> WriteLog::await_round() {
  std::unique_lock lock(mutex_);
  sleep(lock);
  if (is_stopping_ && queue_.frames().empty() && !requests_.tells_known &&
      (is_failing() || !known_.is_news(known_.wanted()))) {
    return std::nullopt;
  }
  await_group(lock);
  Round round{.requests = std::exchange(requests_, {}),
              .position = queue_.position(),
              .known = known_.wanted(),
              .had_no_room = is_full(),
              .rewrite = rewrite_};
  round.requests.tells_known |= is_stopping_;
  round.appends = queue_.take(&writing_);
  awaits_turn_.store(false);
  return round;
}

void WriteLog::sleep(std::unique_lock<std::mutex>& lock) {
  const bool is_empty = !has_due_frames();
  const bool is_asked_for = replies_wait() && !is_failing();
  if (is_stopping_ || queue_.has_enough() || (!is_empty && is_asked_for)) return;
  const bool is_idle = is_empty && !schedule_.is_pending() && !is_failing();
  sleep_ = is_idle || is_asked_for ? Sleep::kUntilAny : Sleep::kUntilEnough;
  const auto is_woken = [this] {
    const bool is_hurried = requests_.hurries && !queue_.frames().empty();
    return is_stopping_ || requests_.looks || is_hurried || sleep_ == Sleep::kAwake;
  };
  if (is_idle) {
    wake_.wait(lock, is_woken);
  } else {
    wake_.wait_for(lock, is_failing() ? kAttempt : kGather, is_woken);
  }
  sleep_ = Sleep::kAwake;
}

void WriteLog::await_group(std::unique_lock<std::mutex>& lock) {
  if (config_.fsync.load(std::memory_order_relaxed) != StorageFsync::kAlways || is_failing())
    return;
  group_.await(queue_.appends(), [&](int64_t timeout_us) {
    const bool has_ended = wake_.wait_for(lock, std::chrono::microseconds(timeout_us), [this] {
      return is_stopping_ || requests_.looks || requests_.hurries ||
             group_.is_complete(queue_.appends());
    });
    return GroupCommit::Waited{queue_.appends(), !has_ended};
  });
}

void WriteLog::write(const Round& round) {
  const StorageFsync fsync = config_.fsync.load(std::memory_order_relaxed);
  const bool sync = fsync == StorageFsync::kAlways;
  const int64_t began_us = idle_us();
  if (!write_frames(writing_, round.known, sync)) return;
  batches_.fetch_add(1, std::memory_order_relaxed);
  if (sync) {
    group_.note_sync(idle_us() - began_us);
    syncs_.fetch_add(1, std::memory_order_relaxed);
  }
  known_.note_written(round.known);
  advance(round.position, round.appends);
  fsync == StorageFsync::kEverysec ? schedule_.note_written() : note_kept();
}

bool WriteLog::write_frames(const FrameQueue& frames, const KnownData& known, bool sync) {
  const RecordWriter::Failure failure = writer_.write(frames, known, sync);
  if (!failure.why.empty()) fail(failure.why, frames, failure.batch);
  return failure.why.empty();
}

void WriteLog::advance(uint64_t position, size_t appends) {
  {
    // drain() checks under the lock.
    const std::lock_guard lock(mutex_);
    safe_.store(position, std::memory_order_release);
    group_.expect(appends + queue_.appends());
  }
  written_.notify_all();
  hooks_.on_progress();
}

void WriteLog::sync_if_due() {
  if (sync_ && sync_->failure.wait_for(std::chrono::seconds(0)) == std::future_status::ready)
    end_sync();
  if (!schedule_.is_pending() || is_failing()) return;
  if (config_.fsync.load(std::memory_order_relaxed) == StorageFsync::kNo) return note_kept();
  if (!schedule_.take_due(monotonic_us())) return;
  // Writes wait for a disk that has not finished the last second's yet.
  end_sync();
  if (is_failing()) return;
  const auto ended = std::make_shared<std::promise<std::string>>();
  sync_ = {ended->get_future(), safe(), known_.written()};
  writer_.begin_sync();
  syncer_->post([this, ended] {
    ended->set_value(store_.sync());
    look();
  });
}

void WriteLog::end_sync() {
  if (!sync_) return;
  Sync ended = *std::exchange(sync_, std::nullopt);
  if (const std::string why = ended.failure.get(); !why.empty()) return fail(why);
  syncs_.fetch_add(1, std::memory_order_relaxed);
  writer_.end_sync();
  kept_.store(ended.position, std::memory_order_release);
  known_.note_kept(ended.known);
}

void WriteLog::note_kept() {
  sync_.reset();
  schedule_.note_kept();
  kept_.store(safe(), std::memory_order_release);
  known_.note_kept();
}

void WriteLog::note_written() {
  std::unique_lock lock(mutex_);
  const bool was_late = queue_.note_written();
  lock.unlock();
  if (was_late) hooks_.on_progress();
}

// Syncs at any storage.fsync: the machine may be switched off next.
void WriteLog::finish() {
  if (!is_failing()) {
    if (const std::string why = store_.sync(); !why.empty()) fail(why);
  }
  if (is_failing()) recover();
  if (!is_failing()) return;
  const Figures left = figures();
  log_.write(
      LogLevel::kWarning, "the disk still fails: the writes that it has missed are lost",
      {{"bytes", std::to_string(left.queue_bytes)}, {"slots", std::to_string(left.dirty_slots)}});
}

// --- Failures -----------------------------------------------------------------------------------

// Without this, only the next write would notice what others have met.
std::string WriteLog::find_failure() const {
  const std::string why = store_.look();
  return why.empty() ? store_.log_failure() : why;
}

void WriteLog::fail(const std::string& reason, const FrameQueue& unwritten, size_t first) {
  identity_.forget();
  sync_.reset();
  std::unique_lock lock(mutex_);
  const bool is_new = outage_.fail(reason, unix_time_ms());
  missed_.keep_refused(unwritten, first);
  if (is_new) missed_.begin(queue_.frames().byte_count());
  missed_.add_batches(queue_.frames());
  queue_.clear();
  lock.unlock();
  written_.notify_all();
  hooks_.on_state(reason);
  // Commands that wait for room in the queue are now refused.
  hooks_.on_progress();
  if (!is_new) return;
  log_.write(LogLevel::kWarning, "the disk fails: writes are refused, reads go on",
             {{"error", reason}});
}

void WriteLog::recover() {
  if (const std::string why = store_.look(); !why.empty()) return fail(why);
  bool forgets = false;
  const std::string failure = store_.resume(&forgets);
  if (forgets) {
    known_.note_lost();
    const std::lock_guard lock(mutex_);
    missed_.add_slots(writer_.unsynced());
  }
  if (!failure.empty()) return fail(failure);
  uint64_t position = 0;
  size_t bytes = 0;
  if (!restore(&position, &bytes)) return;
  // Clients may write as soon as they hear that the disk works again.
  hooks_.on_state({});
  std::unique_lock lock(mutex_);
  const size_t slots = missed_.slots().changed.count();
  missed_.end();
  const int64_t lasted_ms = outage_.end(unix_time_ms());
  lock.unlock();
  schedule_.note_kept();
  writer_.note_synced();
  log_.write(LogLevel::kNotice, "the disk takes writes again",
             {{"after_ms", std::to_string(lasted_ms)},
              {"bytes_missed", std::to_string(bytes)},
              {"slots_written_anew", std::to_string(slots)}});
  advance(position, 0);
  kept_.store(position, std::memory_order_release);
}

bool WriteLog::restore(uint64_t* position, size_t* bytes) {
  std::unique_lock lock(mutex_);
  // A slot that is written again from a part of its keys would lose the others. At the end such a
  // slot stays as it is on disk: no command has changed it.
  if (is_stopping_) missed_.keep_slots_if(hooks_.is_read);
  if (!missed_.are_all_slots(hooks_.is_read)) return false;
  // From here on frames are queued again: each is among the missed ones, in the queue, or in the
  // state of a slot.
  outage_.begin_restoring();
  const FrameQueue frames = missed_.take_frames();
  DirtySlots slots = missed_.slots();
  const std::map<int, RangeSet> held = missed_.held_ranges();
  KnownData known = known_.written();
  known.horizon = known_.wanted().horizon;
  *position = queue_.position();
  lock.unlock();
  *bytes = frames.byte_count();
  if (!write_frames(frames, known, /*sync=*/false)) return false;
  std::string why;
  // Keys of ranges that the node has gained since are in dirty slots.
  for (const auto& [db, ranges] : held) {
    if (why.empty())
      why = erase_foreign_flushes(store_, replica_.keyspace().hash_rule(), ranges, db);
  }
  // If those made the disk forget a tombstone that it had lost, the removed data is still there.
  slots.erased |= writer_.unsynced().erased;
  if (why.empty()) why = writer_.write_slots(store_, slots, known.horizon);
  if (!why.empty()) fail(why);
  return why.empty();
}

void WriteLog::run_rewrite(StoreRewrite& job) {
  fail(job.reason());
  note_written();
  job.run(appended(), [this] {
    const std::lock_guard lock(mutex_);
    missed_.keep_only_slots();
    return StoreRewrite::Missed{queue_.position(), missed_.slots(), known_.wanted().horizon};
  });
  recover();
  const std::lock_guard lock(mutex_);
  rewrite_ = nullptr;
  written_.notify_all();
}

}  // namespace dyno
