// SPDX-License-Identifier: Apache-2.0
#include "engine/disk/checkpoint/checkpointer.h"

#include <pthread.h>

#include <chrono>
#include <deque>
#include <utility>

namespace dyno {
namespace {

// About half a millisecond of work. Requests get the core in between, if it has no other.
constexpr size_t kKeysPerPause = 512;
constexpr auto kPause = std::chrono::milliseconds(1);

WriteBatch first_batch(uint64_t oldest_segment, std::span<const GroupEntry> entries) {
  WriteBatch batch;
  batch.note_oldest_segment(oldest_segment);
  for (const GroupEntry& entry : entries) batch.put_entry(entry);
  return batch;
}

}  // namespace

std::string begin_log(WriteAheadLog& log, uint64_t first, std::span<const GroupEntry> entries) {
  std::deque<std::string> heads;
  const std::string why = log.open(first);
  return why.empty() ? log.append(first_batch(first, entries).encode({}, &heads), true) : why;
}

void Checkpointer::Recent::keep_from(uint64_t checkpoint) {
  if (checkpoint < older_end) return;
  const size_t count = checkpoint == older_end ? older_count : changes.size();
  changes.erase(changes.begin(), changes.begin() + static_cast<ptrdiff_t>(count));
}

Checkpointer::Checkpointer(LogFolder& folder, Checkpoints& checkpoints, size_t buffer_bytes)
    : folder_(folder), checkpoints_(checkpoints), log_(folder), schedule_(buffer_bytes) {}

Checkpointer::~Checkpointer() {
  {
    const std::lock_guard lock(mutex_);
    is_stopping_ = true;
  }
  changed_.notify_all();
  if (thread_.joinable()) thread_.join();
}

std::string Checkpointer::open(Replay replay, bool sync_may_have_failed) {
  filling_ = std::move(replay.buffer);
  entries_ = std::move(replay.entries);
  sealed_end_ = replay.checkpoint;
  oldest_segment_ = replay.oldest_segment;
  segments_ = replay.segments + 1;
  std::string why = log_.open(replay.end.next, sync_may_have_failed);
  // It tells the next reader that all before it is synced.
  if (why.empty()) why = append(first_batch(oldest_segment_, {}), /*sync=*/true);
  if (!why.empty()) return why;
  log_.drop_before(oldest_segment_);
  log_bytes_ = log_.bytes_from(sealed_end_);
  thread_ = std::thread([this] { run(); });
  return {};
}

void Checkpointer::set_buffer_bytes(size_t bytes) {
  const std::lock_guard lock(mutex_);
  schedule_.set_buffer_bytes(bytes);
}

// --- Writing ------------------------------------------------------------------------------------

std::string Checkpointer::write(const WriteBatch& batch, bool sync) {
  const std::lock_guard in_order(writing_);
  Lock lock(mutex_);
  std::string why = await(lock, [this] { return may_seal() || !schedule_.is_full(backlog()); });
  if (why.empty()) why = seal_if_due(lock);
  if (!why.empty()) return why;
  lock.unlock();
  why = append(batch, sync);
  lock.lock();
  // A large value should not wait in memory for the next write, which meets any failure again.
  if (why.empty()) (void)seal_if_due(lock);
  return why;
}

std::string Checkpointer::append(const WriteBatch& batch, bool sync) {
  std::deque<std::string> heads;
  const std::vector<std::string_view> payload = batch.encode(entries_, &heads);
  const uint64_t segment = log_.segment();
  if (std::string why = log_.append(payload, sync); !why.empty()) return why;
  const std::lock_guard lock(mutex_);
  batch.apply_to(filling_.get());
  batch.apply_to(&entries_, segment);
  log_bytes_ += bytes_in(payload);
  return {};
}

std::string Checkpointer::seal_if_due(Lock& lock) {
  if (!may_seal() || !schedule_.is_due(backlog())) return {};
  schedule_.note_due();
  return seal(lock, /*carries=*/false);
}

std::string Checkpointer::seal_now(Lock& lock, bool carries) {
  if (std::string why = await(lock, [this] { return may_seal(); }); !why.empty()) return why;
  const bool has_work = log_bytes_ != 0 || (carries && oldest_segment_ != sealed_end_);
  schedule_.shift();
  return has_work ? seal(lock, carries) : "";
}

std::string Checkpointer::seal(Lock& lock, bool carries) {
  const uint64_t end = log_.next();
  uint64_t oldest = entries_.oldest_segment(end);
  carries |= schedule_.carries(entries_.byte_count(), log_.bytes_from(oldest));
  if (carries) oldest = end;
  lock.unlock();
  log_.rotate();
  std::string why =
      append(first_batch(oldest, carries ? entries_.all() : std::vector<GroupEntry>()), false);
  auto empty = std::make_shared<WriteBuffer>();
  lock.lock();
  if (!why.empty()) return why;
  sealed_ = std::exchange(filling_, std::move(empty));
  sealed_end_ = end;
  oldest_segment_ = oldest;
  log_bytes_ = 0;
  segments_ = 1;
  changed_.notify_all();
  return {};
}

std::string Checkpointer::await(Lock& lock, const std::function<bool()>& is_done) {
  if (!failure_.empty() || is_done()) return failure_;
  ++waiters_;
  changed_.notify_all();
  changed_.wait(lock, [&] { return !failure_.empty() || is_done(); });
  --waiters_;
  return failure_;
}

std::string Checkpointer::checkpoint() {
  if (std::string why = resume(); !why.empty()) return why;
  Lock lock(mutex_);
  // Writes need not wait for this.
  if (std::string why = await(lock, [this] { return may_seal(); }); !why.empty()) return why;
  lock.unlock();
  Lock in_order(writing_);
  lock.lock();
  if (std::string why = seal_now(lock, /*carries=*/true); !why.empty()) return why;
  in_order.unlock();
  // A later buffer is sealed only when this one is written.
  return await(lock, [this, end = sealed_end_] { return sealed_ == nullptr || sealed_end_ > end; });
}

std::string Checkpointer::resume() {
  Lock lock(mutex_);
  if (std::exchange(failure_, {}).empty()) return {};
  return await(lock, [this] { return sealed_ == nullptr; });
}

std::string Checkpointer::freeze(const std::function<void()>& frozen, const Copy& copy) {
  if (std::string why = resume(); !why.empty()) return why;
  Lock in_order(writing_);
  if (frozen) frozen();
  Lock lock(mutex_);
  if (std::string why = seal_now(lock, /*carries=*/false); !why.empty()) return why;
  is_frozen_ = true;
  const std::vector<GroupEntry> entries = entries_.all();
  const uint64_t checkpoint = sealed_end_;
  in_order.unlock();
  std::string why = await(lock, [this] { return sealed_ == nullptr; });
  lock.unlock();
  if (why.empty()) why = copy(checkpoint, entries);
  lock.lock();
  is_frozen_ = false;
  changed_.notify_all();
  return why;
}

// --- Reading ------------------------------------------------------------------------------------

LogEnd Checkpointer::verify_log() {
  const std::lock_guard in_order(writing_);
  Lock lock(mutex_);
  const uint64_t oldest = oldest_segment_;
  lock.unlock();
  LogEnd end = read_log(folder_, oldest, [](const LogRecord&) { return true; });
  if (end.kind == LogEnd::Kind::kUnreadable) return end;
  end.kind = end.next < log_.next() ? LogEnd::Kind::kDamaged : LogEnd::Kind::kClean;
  return end;
}

std::vector<GroupEntry> Checkpointer::entries() const {
  const std::lock_guard lock(mutex_);
  return entries_.all();
}

uint64_t Checkpointer::log_end() const {
  const std::lock_guard in_order(writing_);
  return log_.next();
}

Checkpointer::Figures Checkpointer::figures() const {
  const std::lock_guard lock(mutex_);
  Figures figures{filling_->size(), filling_->memory_bytes(), log_.bytes_from(0),
                  entries_.byte_count(), !may_seal() && schedule_.is_full(backlog())};
  if (sealed_ == nullptr) return figures;
  figures.keys += sealed_->size();
  figures.memory_bytes += sealed_->memory_bytes();
  return figures;
}

// --- The thread ---------------------------------------------------------------------------------

// It does not lower its priority as compaction does: on busy cores, writes would wait for it.
void Checkpointer::run() {
  ::pthread_setname_np(::pthread_self(), "checkpoint");
  for (;;) {
    Lock lock(mutex_);
    changed_.wait(lock,
                  [this] { return is_stopping_ || (sealed_ != nullptr && failure_.empty()); });
    if (is_stopping_) return;
    const std::shared_ptr<const WriteBuffer> buffer = sealed_;
    const uint64_t end = sealed_end_;
    const uint64_t oldest = oldest_segment_;
    lock.unlock();
    size_t keys = 0;
    const auto pause_at_times = [&] {
      if (++keys % kKeysPerPause == 0) pause();
    };
    // A restart from this checkpoint needs the record `end`, and the entries before it.
    std::string why = log_.sync();
    if (why.empty()) why = checkpoints_.write(*buffer, end, pause_at_times);
    if (why.empty()) log_.drop_before(oldest);
    lock.lock();
    failure_ = why;
    if (why.empty()) sealed_.reset();
    changed_.notify_all();
    // The buffer is freed without the lock.
    lock.unlock();
  }
}

void Checkpointer::pause() {
  Lock lock(mutex_);
  changed_.wait_for(lock, kPause, [this] {
    return is_stopping_ || waiters_ != 0 || !schedule_.is_calm(backlog());
  });
}

}  // namespace dyno
