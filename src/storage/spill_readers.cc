// SPDX-License-Identifier: Apache-2.0
//
// How values come back from disk (spill.h).
#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>

#include "engine/access_clock.h"
#include "engine/disk/cold_value.h"
#include "engine/live_key.h"
#include "engine/memory.h"
#include "engine/system_clock.h"
#include "src/server.h"
#include "src/storage/spill.h"

namespace dyno {
namespace {

constexpr size_t kReadKeysMax = 32;
// A reader takes at least this many, even if others are idle: waking one costs as much as reading a
// value that the system has cached.
constexpr size_t kReadKeysMin = 4;
// The maximum number of remembered failures that commands have not been told yet.
constexpr size_t kFailuresMax = 1024;
// Reads wait above this share of the limit. The rest is for writes, which wait only at the limit
// and would otherwise find all room taken.
constexpr double kReadShare = 0.975;
// How long a read waits for room; then memory exceeds its limit by what is read. A large value also
// waits while it is being loaded, since it takes its memory bit by bit.
constexpr int64_t kRoomWaitMs = 50;
constexpr int64_t kLargeRoomWaitMs = 1000;

}  // namespace

bool Spill::has_work() const {
  return !queue_.empty() || (!large_queue_.empty() && large_reads_ < large_reads_max_);
}

bool Spill::take_work(Returning* values) {
  const bool may_be_large = !large_queue_.empty() && large_reads_ < large_reads_max_;
  const bool is_large = may_be_large && (queue_.empty() || is_turn_of_large_);
  is_turn_of_large_ = !is_large;
  const size_t share = queue_.size() / (idle_readers_ + 1);
  const size_t count = is_large ? 1 : std::clamp(share, kReadKeysMin, kReadKeysMax);
  ReadQueue& queue = is_large ? large_queue_ : queue_;
  values->clear();
  while (!queue.empty() && values->size() < count) {
    values->emplace_back().name = queue.take();
  }
  return is_large;
}

void Spill::read() {
  Returning values;
  std::unique_lock lock(mutex_);
  for (;;) {
    ++idle_readers_;
    wake_readers_.wait(lock, [this] { return stopping_ || has_work(); });
    --idle_readers_;
    if (stopping_) return;
    const bool is_large = take_work(&values);
    const bool is_paged = is_large && wanted_.at(values[0].name).is_paged;
    if (is_large) ++large_reads_;
    if (is_paged) ++paged_reads_;
    const bool leaves_some = has_work();
    lock.unlock();
    if (leaves_some) wake_readers_.notify_one();
    int64_t patience_ms = is_large ? kLargeRoomWaitMs : kRoomWaitMs;
    if (!is_paged) wait_for_room(&patience_ms);
    const int64_t began_us = monotonic_us();
    is_paged ? bring_back_pages(values[0].name) : bring_back(values, is_large, &patience_ms);
    const auto took_us = static_cast<uint64_t>(monotonic_us() - began_us);
    server_.disk_moved();
    memory::return_idle();
    // Commands that only read do not ask for room, and would push memory to its limit.
    if (is_beyond(kHighShare)) call_mover();
    lock.lock();
    if (is_large) --large_reads_;
    if (is_paged) --paged_reads_;
    figures_.read += values.size();
    figures_.read_us += took_us * values.size();
    figures_.read_us_max = std::max(figures_.read_us_max, took_us);
  }
}

void Spill::wait_for_room(int64_t* patience_ms) {
  for (; *patience_ms > 0; --*patience_ms) {
    if (!is_beyond(kReadShare) || finds_nothing_.load()) return;
    (void)make_room();
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
  }
}

void Spill::bring_back_pages(const ColdName& name) {
  int64_t patience_ms = kRoomWaitMs;
  int64_t long_patience_ms = kLargeRoomWaitMs;
  const std::optional<std::string> failure =
      pager_.read_wanted(name.db, name.text, [&](bool are_many) {
        if (are_many) many_pages_read_us_.store(monotonic_us());
        wait_for_room(are_many ? &long_patience_ms : &patience_ms);
        return !is_stopping();
      });
  if (failure && !failure->empty()) note_failure(name, *failure);
  (void)end_want(name);
}

void Spill::bring_back(Returning& values, bool is_large, int64_t* patience_ms) {
  // A large value may take seconds on any disk.
  std::optional<PendingReads::Read> pending;
  if (!is_large) pending.emplace(small_reads_);
  values_.read(values);
  pending.reset();
  for (ValueStore::Returning& each : values) {
    if (each.failure.empty()) values_.make(each, [&] { wait_for_room(patience_ms); });
    bring_back(each);
    // Frees what was not used, without holding a lock.
    each.value.entry.reset();
    each.bytes = {};
  }
}

void Spill::bring_back(ValueStore::Returning& value) {
  std::lock_guard slot_lock(server_.keyspace().slot(value.name.slot).lock);
  const Want want = end_want(value.name);
  if (!want.is_current) return;
  // If the key has expired meanwhile, the command will notice.
  LiveKey live(server_.executor(), value.name.db, value.name.text, INT64_MIN);
  Key& key = live.key();
  if (!key.exists() || key.entry()->encoding() != Encoding::kCold) return;
  std::string failure = value.failure.empty() ? restore(key, value) : std::move(value.failure);
  if (failure.empty()) return;
  note_failure(value.name, std::move(failure));
  std::lock_guard lock(mutex_);
  if (want.is_large) large_.insert(value.name);
}

void Spill::note_failure(const ColdName& name, std::string failure) {
  std::lock_guard lock(mutex_);
  ++figures_.read_failures;
  if (read_failures_.size() >= kFailuresMax) read_failures_.clear();
  read_failures_[name] = {std::move(failure), monotonic_us()};
}

Spill::Want Spill::end_want(const ColdName& name) {
  std::lock_guard lock(mutex_);
  const auto found = wanted_.find(name);
  const Want want = found->second;
  wanted_.erase(found);
  if (want.is_current) {
    if (arrived_.size() >= kArrivedMax) arrived_.pop_front();
    arrived_.emplace_back(monotonic_us(), name);
  }
  return want;
}

std::string Spill::restore(Key& key, ValueStore::Returning& value) {
  if (value.bytes.empty() && value.value.entry == nullptr) return "the value is missing";
  if (!values_.restore(key, value)) return "the value is damaged";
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
