// SPDX-License-Identifier: Apache-2.0
#include "src/feed/capture.h"

#include <algorithm>

#include "engine/base/held_deadline.h"
#include "engine/base/system_clock.h"
#include "engine/execution/live_key.h"
#include "engine/keyspace/blessed_keys.h"
#include "engine/paging/pager.h"
#include "engine/types/data_type.h"
#include "engine/types/rdb_save.h"

namespace dyno {
namespace {

// So much is read under one lock of a slot.
constexpr size_t kScanStepBytes = size_t{128} << 10;
constexpr int64_t kCapturedBytesMax = int64_t{256} << 20;

}  // namespace

int64_t buffer_limit(int64_t bytes, int64_t maxmemory_bytes) {
  constexpr int64_t kAlwaysBytes = int64_t{16} << 20;
  return maxmemory_bytes == 0 ? bytes
                              : std::min(bytes, std::max(maxmemory_bytes / 8, kAlwaysBytes));
}

Capture::Capture(Executor& executor, RangeSet ranges, const WriteIntents* intents,
                 std::optional<Digests> digests)
    : executor_(executor),
      keyspace_(executor.keyspace()),
      ranges_(std::move(ranges)),
      intents_(intents),
      digests_(std::move(digests)) {
  for (uint32_t slot = 0; slot < kSlotCount; ++slot) {
    const TokenRange tokens = tokens_of(slot);
    if (intersect(ranges_, {&tokens, 1})) to_scan_.push_back(static_cast<SlotIndex>(slot));
    const auto range = std::ranges::lower_bound(ranges_, tokens.last, {}, &TokenRange::last);
    slots_[slot].is_covered = range != ranges_.end() && range->first <= tokens.first;
  }
}

bool Capture::covers(Token token) const {
  const auto found = std::ranges::lower_bound(ranges_, token, {}, &TokenRange::last);
  return found != ranges_.end() && found->first <= token;
}

std::string Capture::failure() const {
  const std::lock_guard lock(mutex_);
  return failure_;
}

void Capture::fail(const std::string& why) {
  const std::lock_guard lock(mutex_);
  if (!has_failed_.exchange(true)) failure_ = why;
  output_ = {};
}

void Capture::push(FeedBatch batch, Output::Undecided undecided) {
  if (batch.changes.empty() && batch.notes.empty()) return;
  if (std::cmp_greater(bytes(),
                       buffer_limit(kCapturedBytesMax, executor_.limits().maxmemory_bytes))) {
    return fail("the writes come faster than they are fetched");
  }
  const std::lock_guard lock(mutex_);
  if (has_failed_.load()) return;
  undecided.offset = output_.batches.size();
  if (!undecided.intents.empty()) output_.undecided.push_back(std::move(undecided));
  batch.time_us = monotonic_us();
  batch.append_to(&output_.batches);
  bytes_.store(output_.batches.size(), std::memory_order_relaxed);
}

void Capture::push(SlotIndex slot, std::string_view changes) {
  std::string notes;
  add_note(slot, &notes);
  push({.changes = changes, .notes = notes}, {});
}

uint64_t Capture::digest_of(SlotIndex slot) const {
  const ReplicaSlot& state = digests_->replica.slot(slot);
  const bool is_told =
      slots_[slot].is_covered && slots_[slot].pending == nullptr && slots_[slot].diverged == 0;
  return is_told && state.is_adopted ? (state.digest.low ^ state.digest.high) | 1
                                     : SlotDigests::kUnknown;
}

void Capture::add_note(SlotIndex slot, std::string* notes) const {
  if (digests_) SlotDigests::Note{slot, digest_of(slot)}.append_to(notes);
}

void Capture::keep_held() {
  // A script may hold all slots.
  size_t refusals_left = kSlotCount / 256;
  std::erase_if(to_scan_, [&](SlotIndex slot) {
    const uint64_t held = digests_ ? digests_->held.at(slot) : SlotDigests::kUnknown;
    if (held == SlotDigests::kUnknown || refusals_left == 0) return false;
    const SlotLock::Guard lock = lock_settled(slot);
    if (!lock) --refusals_left;
    if (!lock || digest_of(slot) != held) return false;
    slots_[slot].is_scanned = true;
    std::string notes;
    SlotDigests::Note{slot, held, /*is_kept=*/true}.append_to(&notes);
    push({.notes = notes}, {});
    return true;
  });
}

void Capture::add(const WrittenBatch& batch) {
  using Kind = FeedChange::Kind;
  if (has_failed_.load(std::memory_order_relaxed)) return;
  static thread_local std::string changes;
  std::string notes;
  Output::Undecided undecided{.intents = batch.intents};
  for (const int db : batch.flushes) FeedChange{.kind = Kind::kFlush, .db = db}.append_to(&changes);
  for (WrittenKey& key : batch.keys) {
    const SlotIndex slot = slot_of(key.token);
    if (!slots_[slot].is_scanned || !covers(key.token)) continue;
    const bool was_pending =
        slots_[slot].pending != nullptr && erase_pending(slot, {key.db, key.name});
    if (was_pending && !batch.intents.empty())
      undecided.pending_keys.emplace_back(key.db, key.name);
    if (was_pending || key.commands.needs_value()) {
      add_value(key.db, key.name, &changes);
    } else if (key.commands.may_diverge() && batch.intents.empty() && !has_diverged_.load() &&
               has_budget()) {
      add_from_budget(slot, {key.db, key.name}, &changes);
    } else if (const std::string_view body = key.commands.finish(); !body.empty()) {
      if (key.commands.may_diverge()) note_diverged(slot, {key.db, key.name});
      FeedChange{Kind::kCommands, key.commands.is_of_module(), keyspace_.client_db(key.db),
                 key.name, body}
          .append_to(&changes);
    }
    add_note(slot, &notes);
  }
  push({.part_of = batch.part_of, .changes = changes, .notes = notes}, std::move(undecided));
  changes.capacity() > kScanStepBytes ? std::string().swap(changes) : changes.clear();
}

void Capture::add_break(std::string_view why) {
  std::string changes;
  FeedChange{.kind = FeedChange::Kind::kBreak, .body = why}.append_to(&changes);
  push({.changes = changes}, {});
}

void Capture::note_stale(int db, std::string_view name, Token token) {
  if (!slots_[slot_of(token)].is_scanned || !covers(token) || has_failed_.load()) return;
  add_pending(slot_of(token), {db, std::string(name)}, Reason::kStale);
  const std::lock_guard lock(mutex_);
  stale_slots_.insert(slot_of(token));
}

void Capture::add_pending(SlotIndex slot, Name name, Reason reason) {
  auto& pending = slots_[slot].pending;
  if (pending == nullptr) pending = std::make_unique<std::map<Name, Reason>>();
  Reason& known = pending->emplace(std::move(name), reason).first->second;
  known = std::min(known, reason);
}

bool Capture::erase_pending(SlotIndex slot, const Name& name) {
  auto& pending = slots_[slot].pending;
  if (pending == nullptr || pending->erase(name) == 0) return false;
  if (pending->empty()) pending.reset();
  return true;
}

std::string Capture::bring_to_memory(int db, std::string_view name) {
  const KeyHash hash = keyspace_.hash(name);
  if (keyspace_.is_all_cold(hash, db, name)) {
    std::string why = keyspace_.cold_keys()->read_now(hash.slot(), db, name);
    if (!why.empty()) return why;
  }
  Entry* paged = keyspace_.find_paged(hash, db, name);
  if (paged == nullptr) return "";
  Reach reach(paged);
  reach.add_all();
  const std::string_view refusal = keyspace_.pager()->refusal(reach);
  return refusal.empty() ? keyspace_.pager()->read_now(reach) : std::string(refusal);
}

void Capture::add_value(int db, std::string_view name, std::string* changes) {
  FeedChange change{.db = keyspace_.client_db(db), .key = name};
  if (keyspace_.has_chilled()) {
    if (const std::string why = bring_to_memory(db, name); !why.empty()) {
      return fail("a key of database " + std::to_string(change.db) + kUnreadableKey + why);
    }
  }
  // What has expired is told until it is removed, since later changes may count on it.
  LiveKey live(executor_, db, name, /*now_ms=*/0);
  Key& key = live.key();
  std::string object;
  const uint16_t version = key.exists() ? save_rdb_value(key, &object) : uint16_t{0};
  if (version == 0) return change.append_to(changes);
  FeedValue value{released_deadline(key.deadline()), version, object};
  if (keyspace_.blessed().has_had_any()) {
    value.blessing = key.is_blessed() ? FeedValue::Blessing::kYes : FeedValue::Blessing::kNo;
  }
  object = value.bytes();
  change.kind = FeedChange::Kind::kValue;
  change.is_of_module = is_added(key.type());
  change.body = object;
  change.append_to(changes);
}

bool Capture::has_budget() const {
  return spent_until_us_.load() <= monotonic_us();
}

void Capture::add_from_budget(SlotIndex slot, const Name& name, std::string* changes) {
  constexpr int64_t kUsPerByte = 40;  // 25 KB a second.
  constexpr int64_t kSavedUsMax = 40'000'000;
  const size_t before = changes->size();
  add_value(name.first, name.second, changes);
  const std::lock_guard lock(mutex_);
  spent_until_us_ = std::max(spent_until_us_.load(), monotonic_us() - kSavedUsMax) +
                    static_cast<int64_t>(changes->size() - before) * kUsPerByte;
  slots_[slot].diverged -= static_cast<uint32_t>(diverged_.erase(name));
  has_diverged_ = !diverged_.empty();
}

void Capture::note_diverged(SlotIndex slot, Name name) {
  const std::lock_guard lock(mutex_);
  if (diverged_.insert(std::move(name)).second) ++slots_[slot].diverged;
  has_diverged_ = true;
}

void Capture::correct_diverged() {
  while (has_budget() && !has_failed_.load()) {
    std::unique_lock listed(mutex_);
    if (diverged_.empty()) return;
    const auto next = diverged_.upper_bound(last_corrected_);
    const Name name = last_corrected_ = next == diverged_.end() ? *diverged_.begin() : *next;
    listed.unlock();
    const SlotIndex slot = keyspace_.hash(name.second).slot();
    const SlotLock::Guard lock = lock_settled(slot);
    if (!lock) return;
    std::string changes;
    add_from_budget(slot, name, &changes);
    push(slot, changes);
  }
}

SlotLock::Guard Capture::lock_settled(SlotIndex slot) {
  constexpr int64_t kPatienceUs = 2000;
  SlotLock::Guard lock = keyspace_.slot(slot).lock.guard_within(kPatienceUs);
  if (!lock || intents_ == nullptr) return lock;
  const TokenRange tokens = tokens_of(slot);
  for (const SharedIntent& intent : intents_->all()) {
    if (intent->touches({&tokens, 1})) return {};
  }
  return lock;
}

bool Capture::scan_slot(SlotIndex slot) {
  SlotState& state = slots_[slot];
  std::string changes;
  if (!std::exchange(state.is_scanned, true)) {
    const EntryTable& table = keyspace_.slot(slot).table;
    constexpr size_t kPrefetchedMax = 256;
    table.for_each([count = size_t{0}](uint64_t* word) mutable {
      __builtin_prefetch(EntryTable::node(*word));
      return ++count < kPrefetchedMax;
    });
    table.for_each([&](uint64_t* word) {
      const Entry* entry = EntryTable::node(*word);
      if (ranges_.front() != kAllTokens && !covers(keyspace_.hash(entry->key()).token)) return true;
      if ((EntryTable::flags(*word) & kWordCold) != 0 || changes.size() >= kScanStepBytes) {
        add_pending(slot, {entry->db(), std::string(entry->key())}, Reason::kUnscanned);
      } else {
        add_value(entry->db(), entry->key(), &changes);
      }
      return true;
    });
  }
  for (bool has_read = false;
       state.pending != nullptr && !has_read && changes.size() < kScanStepBytes;) {
    const Name name = state.pending->begin()->first;
    has_read = keyspace_.is_cold(keyspace_.hash(name.second), name.first, name.second);
    add_value(name.first, name.second, &changes);
    erase_pending(slot, name);
  }
  push(slot, changes);
  return state.pending == nullptr;
}

bool Capture::scan() {
  if (ColdKeys* cold = keyspace_.cold_keys(); cold != nullptr && !to_scan_.empty()) {
    if (!cold->lost().empty()) fail("damaged keys have yet to be copied from the other racks");
    if (cold->is_far_over()) return false;
  }
  for (size_t tried = 0; tried < to_scan_.size(); ++tried, ++scan_at_) {
    scan_at_ %= to_scan_.size();
    const SlotLock::Guard lock = lock_settled(to_scan_[scan_at_]);
    if (!lock) {
      // A script may hold all slots.
      if (intents_ == nullptr || intents_->empty() || tried > kSlotCount / 256)
        return ++scan_at_, false;
      continue;
    }
    if (scan_slot(to_scan_[scan_at_])) {
      to_scan_[scan_at_] = to_scan_.back();
      to_scan_.pop_back();
    }
    return true;
  }
  return false;
}

void Capture::refresh() {
  correct_diverged();
  std::unique_lock listed(mutex_);
  const std::set<SlotIndex> stale = std::exchange(stale_slots_, {});
  listed.unlock();
  for (const SlotIndex slot : stale) {
    const SlotLock::Guard lock = lock_settled(slot);
    if (!lock) {
      const std::lock_guard again(mutex_);
      stale_slots_.insert(slot);
      continue;
    }
    if (slots_[slot].pending == nullptr) continue;
    std::vector<Name> names;
    for (const auto& [name, reason] : *slots_[slot].pending) {
      if (reason == Reason::kStale) names.push_back(name);
    }
    std::string changes;
    for (const Name& name : names) {
      add_value(name.first, name.second, &changes);
      erase_pending(slot, name);
    }
    push(slot, changes);
  }
}

Capture::Output Capture::take() {
  const std::lock_guard lock(mutex_);
  bytes_.store(0, std::memory_order_relaxed);
  output_.is_scanned = to_scan_.empty();
  return std::exchange(output_, {});
}

void Capture::settle(Output* output) {
  const auto is_aborted = [](const SharedIntent& intent) {
    return intent->state() == WriteIntent::State::kAborted;
  };
  for (Output::Undecided& each : std::exchange(output->undecided, {})) {
    if (std::ranges::none_of(each.intents, is_aborted)) continue;
    output->batches[each.offset] |= FeedBatch::kIsAborted;
    for (Name& name : each.pending_keys) {
      const SlotIndex slot = keyspace_.hash(name.second).slot();
      const std::lock_guard lock(keyspace_.slot(slot).lock);
      add_pending(slot, std::move(name), Reason::kUnscanned);
      to_scan_.push_back(slot);
      output->is_scanned = false;
    }
  }
}

}  // namespace dyno
