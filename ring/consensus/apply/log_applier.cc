// SPDX-License-Identifier: Apache-2.0
#include "ring/consensus/apply/log_applier.h"

#include <algorithm>
#include <utility>

#include "protocol/check.h"
#include "ring/core/planted_fault.h"

namespace dyno {
namespace {

constexpr size_t kTurnBytes = size_t{256} << 10;
// When values are on disk, or a long command has a slot.
constexpr int64_t kMergeAgainUs = kMicrosPerMs;

// The log has all entries that follow those of the term, and none has a write or a seal.
bool is_idle_after(const RaftLog& log, uint64_t term) {
  for (uint64_t index = log.last(); log.term_at(index) != term; --index) {
    if (index <= log.base()) return false;
    if (log.at(index)->has_writes() || log.at(index)->seal != 0) return false;
  }
  return true;
}

}  // namespace

void LogApplier::begin_at(uint64_t applied, uint32_t seal) {
  DYNO_CHECK(log_.base() <= applied && applied <= log_.last());
  applied_ = applied;
  seal_ = seal;
  merged_bytes_ = 0;
  doubted_ = log_.last();
}

bool LogApplier::merge(Now now, const LogEntry& entry, size_t* merged_bytes, size_t* bytes_left) {
  const EntrySource source({{group_, entry.term, entry.index}}, entry.frames);
  while (*merged_bytes < entry.frames.size()) {
    if (*bytes_left == 0) {
      due_us_ = now.mono_us;
      return false;
    }
    const std::string_view frames = std::string_view(entry.frames).substr(*merged_bytes);
    const EntryStore::Committed done = store_.apply_committed(frames, entry.stamp, *bytes_left);
    DYNO_CHECK(done.taken <= frames.size());
    *merged_bytes += done.taken;
    *bytes_left -= std::min(*bytes_left, done.taken);
    if (!done.unmerged.empty()) {
      SlotSet slots;
      slots.insert_tokens(done.unmerged);
      catch_up_.lack(&slots, std::max(entry.index, applied_), /*has_lost=*/true);
    }
    if (done.has_to_wait) {
      due_us_ = now.mono_us + kMergeAgainUs;
      return false;
    }
  }
  *merged_bytes = 0;
  return true;
}

std::vector<SharedEntry> LogApplier::apply(Now now, uint64_t commit) {
  // An entry is trimmed only after it is applied, and applied only after it is committed.
  DYNO_CHECK(log_.base() <= applied_ && applied_ <= commit && commit <= log_.last());
  std::vector<SharedEntry> own;
  if (is_paused()) return own;
  due_us_ = kNever;
  for (size_t bytes_left = kTurnBytes; applied_ < commit; ++applied_) {
    const SharedEntry& entry = log_.at(applied_ + 1);
    DYNO_CHECK(entry->index == applied_ + 1);
    const bool is_in_keys = entry->is_own && entry->index > doubted_;
    if (!is_in_keys && !merge(now, *entry, &merged_bytes_, &bytes_left)) break;
    merged_bytes_ = 0;
    note_seal(entry->seal);
    recent_replies_.add(*entry);
    if (entry->is_own && !entry->frames.empty()) own.push_back(entry);
  }
  return own;
}

void LogApplier::reject(SharedEntry entry) {
  DYNO_CHECK(entry->is_own);
  soil(entry->frames);
  if (entry->stamp != 0) rejected_stamp_ = std::min(rejected_stamp_, entry->stamp);
  rejected_.push_back({std::move(entry)});
  due_us_ = 0;
}

void LogApplier::reject(std::string_view frames, bool is_stored) {
  soil(frames);
  if (!dirty_.empty()) break_suffix();
  if (is_stored || is_planted(PlantedFault::kKeepsRejected)) return;
  rejected_.push_back({std::make_shared<LogEntry>(LogEntry{.frames = std::string(frames)})});
}

void LogApplier::soil(std::string_view frames) {
  if (is_planted(PlantedFault::kKeepsRejected)) return;
  dirty_.add(frames);
  if (store_.has_flush(frames) || is_planted(PlantedFault::kForgetsBeforeCopy)) {
    catch_up_.lack(nullptr, applied_, /*has_lost=*/true);
  }
}

void LogApplier::salvage(SharedEntry entry) {
  recent_replies_.doubt_before(entry->index);
  rejected_.push_back({std::move(entry), /*is_salvaged=*/true});
  due_us_ = 0;
}

std::vector<SharedEntry> LogApplier::rejected() const {
  std::vector<SharedEntry> entries;
  for (const Rejected& each : rejected_) {
    if (each.entry->index != 0) entries.push_back(each.entry);
  }
  return entries;
}

std::vector<SharedEntry> LogApplier::suffix() const {
  if (dirty_.empty() || !has_suffix_ || will_replay() || dirty_.has_forgotten() ||
      !catch_up_.is_caught_up())
    return {};
  std::vector<SharedEntry> entries;
  for (const auto& [entry, is_salvaged] : rejected_) {
    if (is_salvaged) return {};
    // Another member's log may have brought it back.
    if (!entry->has_writes() || log_.term_at(entry->index) == entry->term) continue;
    const bool continues =
        entries.empty() ? is_idle_after(log_, entry->term) : entry->term == entries.front()->term;
    if (!continues) return {};
    entries.push_back(entry);
  }
  // Deltas commute, but the records of a transaction do not.
  std::ranges::sort(entries, {}, [](const SharedEntry& entry) { return entry->index; });
  return entries;
}

uint64_t LogApplier::suffix_term() const {
  const std::vector<SharedEntry> entries = suffix();
  return entries.empty() ? 0 : entries.front()->term;
}

bool LogApplier::clean_keys(Now now) {
  const std::shared_ptr<const SlotSet> slots = dirty_.slots();
  const DirtyKeys::Outcome outcome = dirty_.advance(now, {log_.base(), suffix_term()});
  if (outcome == DirtyKeys::Outcome::kWaits) return false;
  begin_at(applied_, seal_);
  replayed_ = std::min(replayed_, dirty_.take_copied_at());
  remerged_bytes_ = 0;
  if (outcome == DirtyKeys::Outcome::kReplaced) {
    // A flush that is undone takes along what has been applied since.
    if (!catch_up_.is_caught_up()) catch_up_.lack(slots.get(), applied_, /*has_lost=*/false);
    return true;
  }
  // Their writes take effect after all, and are joined with what the others have left.
  for (Rejected& each : rejected_) each.is_salvaged |= !store_.has_flush(each.entry->frames);
  has_kept_ = true;
  recent_replies_.doubt_before(log_.last() + 1);
  catch_up_.lack(slots.get(), applied_, /*has_lost=*/true);
  return true;
}

bool LogApplier::replay(Now now) {
  if (replayed_ < log_.base()) {
    // The log has skipped entries since, so the keys are not caught up anyway.
    replayed_ = log_.base();
    remerged_bytes_ = 0;
  }
  for (size_t bytes_left = kTurnBytes; replayed_ < applied_; ++replayed_) {
    if (!merge(now, *log_.at(replayed_ + 1), &remerged_bytes_, &bytes_left)) return false;
  }
  if (std::exchange(replayed_, kNoReplay) != kNoReplay) remerged_bytes_ = 0;
  return true;
}

std::vector<SharedEntry> LogApplier::undo(Now now, std::vector<SharedEntry>* committed) {
  std::vector<SharedEntry> undone;
  if ((!dirty_.empty() && !clean_keys(now)) || !replay(now)) return undone;
  for (; !rejected_.empty(); rejected_.pop_front()) {
    auto& [entry, is_salvaged] = rejected_.front();
    if (size_t bytes_left = kTurnBytes; is_salvaged) {
      if (!merge(now, *entry, &remerged_bytes_, &bytes_left)) break;
      if (entry->is_own && !entry->frames.empty()) committed->push_back(entry);
    }
    begin_at(applied_, seal_);
    if (entry->index != 0) undone.push_back(std::move(entry));
  }
  if (rejected_.empty()) {
    rejected_stamp_ = UINT64_MAX;
    has_suffix_ = true;
  }
  return undone;
}

}  // namespace dyno
