// SPDX-License-Identifier: Apache-2.0
#include "src/storage/log/warm_up.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <thread>
#include <utility>

#include "engine/base/system_clock.h"
#include "engine/execution/live_key.h"
#include "engine/keyspace/access_clock.h"
#include "engine/replica/merge.h"
#include "protocol/contains.h"
#include "src/os/named_thread.h"

namespace dyno {
namespace {

// The clocks of keys have seconds.
constexpr int64_t kOlderPerSlotMs = 10;
constexpr auto kRereadPause = std::chrono::milliseconds(100);
// Few, since a slot that interrupts another keeps the log from opening the files anew.
constexpr int kRereadsMax = 10;
// A slot with more keys than this takes turns with others, so many keys at a time.
constexpr uint64_t kTurnKeys = 1024;
// So many bytes count as one more key.
constexpr uint64_t kKeyBytes = 1024;
// Each slot that is begun holds an iterator, and the changes that are not in the files yet.
constexpr size_t kBegunMax = 8;

}  // namespace

WarmUp::WarmUp(Replica& replica, RocksStore& store, const Log& log)
    : replica_(replica),
      store_(store),
      log_(log),
      slots_(std::make_unique<std::atomic<bool>[]>(kSlotCount)),
      turns_(kSlotCount) {}

WarmUp::~WarmUp() {
  stop();
}

void WarmUp::start(std::vector<SlotIndex> order, std::function<void()> on_progress) {
  order_ = std::move(order);
  began_ms_ = unix_time_ms();
  on_progress_ = std::move(on_progress);
  thread_ = start_thread("warm_up", [this] { run(); });
}

void WarmUp::stop() {
  stopping_.store(true);
  if (thread_.joinable()) thread_.join();
}

bool WarmUp::want(std::span<const SlotIndex> slots) {
  if (std::ranges::all_of(slots, [this](SlotIndex slot) { return has(slot); })) return false;
  const std::lock_guard lock(mutex_);
  std::optional<SlotIndex> last;
  for (const SlotIndex slot : slots) {
    if (has(slot)) continue;
    if (turns_[slot] == 0) {
      turns_[slot] = ++last_turn_;
      wanted_.push_back(slot);
    }
    if (!last || turns_[slot] > turns_[*last]) last = slot;
  }
  // Every command that waits looks at all its keys again whenever it is told of progress.
  if (last) awaited_.set(*last);
  return last.has_value();
}

std::string WarmUp::failure() const {
  std::lock_guard lock(mutex_);
  return failure_;
}

bool WarmUp::note_read(SlotIndex slot) {
  std::lock_guard lock(mutex_);
  slots_[slot].store(true, std::memory_order_release);
  slots_done_.fetch_add(1, std::memory_order_relaxed);
  if (turns_[slot] != 0) wanted_.erase(std::ranges::find(wanted_, slot));
  return awaited_[slot];
}

int WarmUp::next_wanted() const {
  std::lock_guard lock(mutex_);
  const auto found =
      std::ranges::find_if(wanted_, [this](SlotIndex slot) { return !contains(begun_, slot); });
  return found == wanted_.end() ? -1 : *found;
}

int WarmUp::next() {
  if (const int slot = next_wanted(); slot >= 0) return slot;
  while (next_ < order_.size() && has(order_[next_])) ++next_;
  return next_ == order_.size() ? -1 : order_[next_];
}

void WarmUp::run() {
  int64_t began_us = monotonic_us();
  std::string failure;
  for (int slot = next(); slot >= 0 && !stopping_; slot = next()) {
    failure = read(static_cast<SlotIndex>(slot));
    if (!failure.empty()) break;
  }
  if (stopping_ && is_transient(failure)) failure.clear();
  bool is_whole = slots_done_.load() == kSlotCount;
  done_.store(is_whole, std::memory_order_release);
  if (is_whole) {
    log_.write(LogLevel::kNotice, "all data is read from disk",
               {{"keys", std::to_string(keys_read_.load())},
                {"ms", std::to_string((monotonic_us() - began_us) / 1000)}});
  } else if (!failure.empty()) {
    log_.write(LogLevel::kWarning, "reading the data from disk failed", {{"error", failure}});
  }
  {
    std::lock_guard lock(mutex_);
    failure_ = failure;
  }
  on_progress_();
}

void WarmUp::set_last_use(SlotIndex slot, int db, std::string_view name, int64_t used_ms) {
  const std::lock_guard lock(replica_.keyspace().slot(slot).lock);
  LiveKey live(replica_.executor(), db, name, INT64_MIN);
  if (!live.key().exists()) return;
  set_initial_clock(live.key().entry(), replica_.executor().limits(), used_ms);
}

std::string WarmUp::read(SlotIndex slot) {
  std::string refused;
  // Writes of this node may be ahead of its clock, if that has been set back since.
  int64_t now_ms = std::max(unix_time_ms(), stamp_ms(replica_.clock().last()));
  // What is read first is the hottest, and must not be the first to leave memory for being old.
  const bool has_limit = replica_.executor().limits().maxmemory_bytes != 0;
  const int64_t used_ms = began_ms_ - static_cast<int64_t>(slots_done()) * kOlderPerSlotMs;
  uint64_t turn_end = work_ + kTurnKeys;
  auto read_key = [&](int db, std::string_view name, std::string_view frame) {
    std::string why = merge_stored(replica_, db, name, frame, now_ms);
    if (!why.empty()) refused = std::move(why);
    if (has_limit || replica_.clock().has_strayed()) set_last_use(slot, db, name, used_ms);
    if (on_read_) on_read_(slot, db, name);
    keys_read_.fetch_add(1, std::memory_order_relaxed);
    work_ += 1 + frame.size() / kKeyBytes;
    if (work_ < turn_end || !refused.empty()) return;
    refused = read_wanted();
    turn_end = work_ + kTurnKeys;
  };
  begun_.push_back(slot);
  const std::string failed = visit_once(slot, read_key);
  begun_.pop_back();
  if (!failed.empty() || !refused.empty()) return failed.empty() ? refused : failed;
  if (note_read(slot)) on_progress_();
  return {};
}

std::string WarmUp::visit_once(SlotIndex slot, const RocksStore::Visit& visit) {
  // Keys come in order. One that was visited may have left memory since, and must not come again.
  int last_db = -1;
  std::string last_name;
  const auto visit_new = [&](int db, std::string_view name, std::string_view frame) {
    if (db < last_db || (db == last_db && name.compare(last_name) <= 0)) return;
    last_db = db;
    last_name = name;
    visit(db, name, frame);
  };
  for (int rereads = 0;; std::this_thread::sleep_for(kRereadPause)) {
    uint64_t gone = 0;
    std::string why = begun_.size() == 1 ? store_.read_slot(slot, visit_new, &gone)
                                         : store_.read_slot_within(slot, visit_new, &gone);
    if (why.empty()) keys_gone_.fetch_add(gone, std::memory_order_relaxed);
    if (!is_transient(why) || stopping_) return why;
    // The log opens the files as soon as the disk lets it.
    if (why == kIsShut) continue;
    if (rereads++ == kRereadsMax) return why;
    log_.write(LogLevel::kWarning, "a read from disk is tried again", {{"error", why}});
  }
}

std::string WarmUp::read_wanted() {
  const uint64_t end = work_ + kTurnKeys;
  std::string failure;
  while (failure.empty() && work_ < end && begun_.size() < kBegunMax && !stopping_) {
    const int slot = next_wanted();
    if (slot < 0) break;
    failure = read(static_cast<SlotIndex>(slot));
  }
  return failure;
}

}  // namespace dyno
