// SPDX-License-Identifier: Apache-2.0
//
// How values are asked for, and come back from disk (spill.h).
#include <algorithm>
#include <bit>
#include <chrono>
#include <optional>
#include <utility>

#include "engine/base/system_clock.h"
#include "engine/disk/cold_value.h"
#include "engine/disk/store/rocks_store.h"
#include "engine/execution/live_key.h"
#include "engine/keyspace/access_clock.h"
#include "engine/memory/memory.h"
#include "src/storage/cold/spill.h"

namespace dyno {
namespace {

constexpr size_t kReadKeysMax = 32;
// A reader takes at least this many, even if others are idle: waking one costs as much as reading a
// value that the system has cached.
constexpr size_t kReadKeysMin = 4;
// For a while after writes of other nodes have found memory full, reads wait above this share of
// it. Otherwise a crowd of readers takes all room that is freed, and the node falls behind.
constexpr double kYieldingShare = 0.975;
constexpr int64_t kYieldUs = 1'000'000;
// How long a read waits for room; then memory exceeds its limit by what is read. A large value also
// waits while it is being loaded, since it takes its memory bit by bit.
constexpr int64_t kRoomWaitMs = 50;
constexpr int64_t kLargeRoomWaitMs = 1000;

thread_local AwaitedValue thread_wanted;

}  // namespace

bool Spill::is_reading(const AwaitedValue& value) const {
  std::lock_guard lock(mutex_);
  const auto want = wanted_.find(value.name);
  return want != wanted_.end() && want->second.request == value.request;
}

const AwaitedValue& Spill::wanted_by_thread() {
  return thread_wanted;
}

bool Spill::want(SlotIndex slot, int db, std::string_view name, uint64_t* turn) {
  const ColdName& wanted = thread_wanted.name = {slot, db, std::string(name)};
  const Keyspace& keyspace = context_.keyspace;
  const bool is_paged =
      pager_.has_values() && keyspace.find_paged(keyspace.hash(name), db, name) != nullptr;
  std::lock_guard lock(mutex_);
  const auto [found, is_new] = wanted_.try_emplace(wanted);
  Want& want = found->second;
  const uint64_t request = ++requests_;
  if (turn != nullptr && *turn == 0) *turn = request;
  const uint64_t own_turn = turn == nullptr ? 0 : *turn;
  if (is_new) {
    want = {.request = request,
            .is_large = is_paged || large_.erase(wanted) != 0,
            .is_paged = is_paged};
  }
  thread_wanted.request = want.request;
  ReadQueue& queue = want.is_large ? large_queue_ : queue_;
  if (!is_new) {
    queue.share(want.request, own_turn);
    return false;
  }
  queue.add(request, own_turn, wanted);
  // A reader that leaves work to others wakes them.
  if (queue.size() == 1) wake_readers_.notify_one();
  return true;
}

std::string Spill::take_failure(SlotIndex slot, int db, std::string_view name) {
  std::lock_guard lock(mutex_);
  if (read_failures_.empty()) return {};
  return read_failures_.take({slot, db, std::string(name)}, monotonic_us());
}

Spill::Verdict Spill::judge_failure(SlotIndex slot, int db, std::string_view name,
                                    int64_t patience_ms) {
  const std::lock_guard lock(mutex_);
  if (read_failures_.empty()) return Verdict::kAsk;
  return read_failures_.judge({slot, db, std::string(name)}, monotonic_us(), patience_ms * 1000);
}

bool Spill::repeats_reads() const {
  const std::lock_guard lock(mutex_);
  return read_failures_.is_outage(monotonic_us());
}

std::string Spill::read_now(SlotIndex slot, int db, std::string_view name) {
  ValueStore::Returning value{.name = {slot, db, std::string(name)}};
  const int64_t began_us = monotonic_us();
  std::unique_lock lock(mutex_);
  const bool is_large = large_.contains(value.name);
  lock.unlock();
  read_records({&value, 1}, is_large);
  if (value.failure.empty()) values_.make_at_once(value);
  LiveKey live(context_.executor, db, name, INT64_MIN);
  std::string failure = value.failure.empty() ? restore(live.key(), value) : value.failure;
  if (!failure.empty()) count_failure(value.name, failure);
  lock.lock();
  // A reader may have the value too. When it gets the slot, that may have changed and left again.
  if (auto found = wanted_.find(value.name); found != wanted_.end())
    found->second.is_current = false;
  note_reads(1, monotonic_us() - began_us);
  ++figures_.read_under_lock;
  if (failure.empty()) {
    large_.erase(value.name);
    note_arrival(value.name);
  }
  return failure;
}

bool Spill::has_work() const {
  return !queue_.empty() || (!large_queue_.empty() && large_reads_ < large_reads_max_);
}

bool Spill::takes_large() {
  const bool may_be_large = !large_queue_.empty() && large_reads_ < large_reads_max_;
  const bool is_large = may_be_large && (queue_.empty() || is_turn_of_large_);
  is_turn_of_large_ = !is_large;
  return is_large;
}

void Spill::take_work(bool is_large, Returning* values) {
  const size_t share = queue_.size() / (idle_readers_ + 1);
  const size_t count = is_large ? 1 : std::clamp(share, kReadKeysMin, kReadKeysMax);
  ReadQueue& queue = is_large ? large_queue_ : queue_;
  values->clear();
  while (!queue.empty() && values->size() < count) {
    values->emplace_back().name = queue.take();
  }
}

void Spill::read() {
  Returning values;
  std::unique_lock lock(mutex_);
  for (;;) {
    ++idle_readers_;
    wake_readers_.wait(lock, [this] { return stopping_ || has_work(); });
    --idle_readers_;
    if (stopping_) return;
    const bool is_large = takes_large();
    int64_t patience_ms = is_large ? kLargeRoomWaitMs : kRoomWaitMs;
    // Values are chosen after the wait. A command that asks again would otherwise wait twice, and
    // by then the values that it had got may have left.
    if (!is_large && awaits_room()) {
      ++idle_readers_;
      lock.unlock();
      wake_readers_.notify_one();
      wait_for_room(&patience_ms);
      lock.lock();
      --idle_readers_;
      if (queue_.empty()) continue;
    }
    take_work(is_large, &values);
    const bool is_paged = is_large && wanted_.at(values[0].name).is_paged;
    if (is_large) ++large_reads_;
    if (is_paged) ++paged_reads_;
    const bool leaves_some = has_work();
    lock.unlock();
    if (leaves_some) wake_readers_.notify_one();
    if (is_large && !is_paged) wait_for_room(&patience_ms);
    const int64_t began_us = monotonic_us();
    is_paged ? bring_back_pages(values[0].name) : bring_back(values, is_large, &patience_ms);
    const int64_t took_us = monotonic_us() - began_us;
    context_.disk_moved();
    memory::return_idle();
    // Commands that only read do not ask for room, and would push memory to its limit.
    if (is_beyond(kHighShare)) call_mover();
    lock.lock();
    if (is_large) --large_reads_;
    if (is_paged) --paged_reads_;
    note_reads(values.size(), took_us);
  }
}

void Spill::note_reads(size_t count, int64_t took_us) {
  figures_.read += count;
  figures_.read_us += static_cast<uint64_t>(took_us) * count;
  figures_.read_us_max = std::max(figures_.read_us_max, static_cast<uint64_t>(took_us));
}

void Spill::note_arrival(const ColdName& name) {
  if (arrived_.size() >= kArrivedMax) arrived_.pop_front();
  arrived_.emplace_back(monotonic_us(), name);
}

bool Spill::awaits_room() const {
  const double share = monotonic_us() - merge_waited_us_.load() < kYieldUs ? kYieldingShare : 1;
  return is_beyond(share) && !finds_nothing_.load();
}

void Spill::wait_for_room(int64_t* patience_ms) {
  for (; *patience_ms > 0 && awaits_room(); --*patience_ms) {
    // Only network threads can send an eviction to the replicas (src/peers/store/written_frames.h).
    (void)make_room(/*may_evict=*/context_.ring == nullptr);
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
  }
}

void Spill::bring_back_pages(const ColdName& name) {
  const int64_t began_us = monotonic_us();
  int64_t patience_ms = kRoomWaitMs;
  int64_t long_patience_ms = kLargeRoomWaitMs;
  const std::optional<std::string> failure =
      pager_.read_wanted(name.db, name.text, [&](bool are_many) {
        if (are_many) many_pages_read_us_.store(monotonic_us());
        wait_for_room(are_many ? &long_patience_ms : &patience_ms);
        return !is_stopping();
      });
  if (failure && !failure->empty()) note_failure(name, *failure, began_us);
  if (failure && failure->empty()) unreadable().note_progress(name.slot, name.db, name.text);
  (void)end_want(name);
}

void Spill::read_records(std::span<ValueStore::Returning> values, bool is_large) {
  // A large value may take seconds on any disk.
  std::optional<PendingReads::Read> pending;
  if (!is_large) pending.emplace(small_reads_);
  values_.read(values);
}

void Spill::bring_back(Returning& values, bool is_large, int64_t* patience_ms) {
  const int64_t began_us = monotonic_us();
  read_records(values, is_large);
  for (ValueStore::Returning& each : values) {
    if (each.failure.empty()) values_.make(each, [&] { wait_for_room(patience_ms); });
    bring_back(each, began_us);
    // Frees what was not used, without holding a lock.
    each.value.entry.reset();
    std::string().swap(each.bytes);
  }
}

void Spill::bring_back(ValueStore::Returning& value, int64_t began_us) {
  std::lock_guard slot_lock(context_.keyspace.slot(value.name.slot).lock);
  const Want want = end_want(value.name);
  if (!want.is_current) return;
  // If the key has expired meanwhile, the command will notice.
  LiveKey live(context_.executor, value.name.db, value.name.text, INT64_MIN);
  Key& key = live.key();
  if (!key.exists() || key.entry()->encoding() != Encoding::kCold) return;
  std::string failure = value.failure.empty() ? restore(key, value) : std::move(value.failure);
  if (failure.empty()) return;
  note_failure(value.name, std::move(failure), began_us);
  std::lock_guard lock(mutex_);
  if (want.is_large) large_.insert(value.name);
}

void Spill::count_failure(const ColdName& name, const std::string& failure) {
  unreadable().note_failure(name.slot, name.db, name.text, is_transient(failure),
                            monotonic_us() / 1000);
  std::unique_lock lock(mutex_);
  const uint64_t count = ++figures_.read_failures;
  lock.unlock();
  if (!std::has_single_bit(count)) return;
  context_.log.write(LogLevel::kWarning, "a value cannot be read from disk",
                     {{"error", failure}, {"failures_so_far", std::to_string(count)}});
}

void Spill::note_failure(const ColdName& name, std::string failure, int64_t began_us) {
  count_failure(name, failure);
  std::lock_guard lock(mutex_);
  const bool may_pass = is_transient(failure);
  read_failures_.add(name, {std::move(failure), may_pass, began_us, monotonic_us()});
}

Spill::Want Spill::end_want(const ColdName& name) {
  std::lock_guard lock(mutex_);
  const auto found = wanted_.find(name);
  const Want want = found->second;
  wanted_.erase(found);
  if (want.is_current) note_arrival(name);
  return want;
}

std::string Spill::restore(Key& key, ValueStore::Returning& value) {
  if (value.bytes.empty() && value.value.entry == nullptr) return "the value is missing";
  if (!values_.restore(key, value)) return "the value is damaged";
  unreadable().remove(value.name.slot, value.name.db, value.name.text);
  if (sparing_.is_in_vain() && !key.entry()->has_deadline()) {
    size_t bytes = 0;
    (void)disk_form(key.entry(), &bytes);
    sparing_.note_movable(static_cast<int64_t>(bytes));
  }
  Context& context = key.context();
  uint64_t random = context.limits.policy_is_lfu() ? context.random() : 0;
  set_returned_clock(key.entry(), context.limits, unix_time_ms(), random);
  return {};
}

}  // namespace dyno
