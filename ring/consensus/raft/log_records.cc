// SPDX-License-Identifier: Apache-2.0
#include "ring/consensus/raft/log_records.h"

#include <algorithm>
#include <memory>

#include "protocol/start_messages.h"

namespace dyno {
namespace {

// Applied entries that stay on disk for members that lack them.
constexpr uint64_t kAppliedEntriesMax = 1024;
constexpr uint64_t kAppliedBytesMax = uint64_t{4} << 20;
// If nothing else is to be written.
constexpr int64_t kSaveAppliedUs = 100 * kMicrosPerMs;

constexpr uint8_t kCleanedTermTag = 128;
constexpr uint8_t kKeepsSuffixTag = 129;

struct CleanedTerm {
  uint64_t term = 0;

  void visit(auto& codec) { codec(term); }
};
struct KeepsSuffix {
  bool holds = false;

  void visit(auto& codec) { codec(holds); }
};
struct StateName {
  GroupId group = 0;

  void visit(auto& codec) { codec(group); }
};

std::string record_name(StateName name) {
  return std::string(kLogRecordPrefix) + body_of(name);
}

}  // namespace

std::map<GroupId, KeptLog> read_logs(const StoredLogs& stored) {
  std::map<GroupId, KeptLog> logs;
  for (const auto& [name, bytes] : stored.records) {
    StateName group;
    WithExtensions<KeptState> state;
    CleanedTerm cleaned;
    KeepsSuffix suffix;
    if (read_body(std::string_view(name).substr(kLogRecordPrefix.size()), &group) &&
        read_body(bytes, &state) && read_extension(state.extensions, kCleanedTermTag, &cleaned) &&
        read_extension(state.extensions, kKeepsSuffixTag, &suffix)) {
      state.body.keeps_suffix = suffix.holds;
      state.body.cleaned_term = cleaned.term;
      logs[group.group].state = std::move(state.body);
    }
  }
  for (const auto& [group, entry] : stored.entries) logs[group].entries.push_back(entry);
  for (auto& [group, log] : logs) {
    std::ranges::sort(log.entries, {}, [](const SharedEntry& entry) {
      return std::pair(entry->index, entry->term);
    });
  }
  return logs;
}

LogRecords::LogRecords(GroupId group, const RaftLog& log, RaftDisk* disk)
    : group_(group), log_(log), disk_(disk) {}

std::vector<SharedEntry> LogRecords::restore(KeptLog* kept, RaftLog* log) {
  KeptState& state = kept->state;
  RaftLog terms;
  terms.reset(UINT64_MAX, state.history);
  std::vector<SharedEntry> strays;
  std::map<uint64_t, SharedEntry> members;
  for (SharedEntry& entry : kept->entries) {
    if (terms.term_at(entry->index) == entry->term) {
      members[entry->index] = std::move(entry);
    } else {
      strays.push_back(std::move(entry));
    }
  }
  uint64_t base = state.applied;
  while (members.contains(base)) --base;
  log->reset(base, state.history);
  while (auto next = members.extract(log->last() + 1)) {
    written_.emplace_back(*next.mapped());
    log->append(std::move(next.mapped()));
  }
  for (auto& [index, entry] : members) {
    if (index >= base) {
      strays.push_back(std::move(entry));
    } else {
      Written(*entry).may_name_keys ? spared_.push_back(Written(*entry)) : erase(*entry);
    }
  }
  last_written_ = stored_ = log->last();
  if (log->last() < state.last || !disk_->has_survived(state.survival)) {
    state.election.has_forgotten = state.has_lost = true;
    state.is_caught_up = false;
  }
  saved_.election.has_forgotten = state.election.has_forgotten;
  saved_.cleaned_term = state.cleaned_term;
  return strays;
}

void LogRecords::save(Now now, KeptState state, uint64_t trimmed, uint64_t needed, bool is_dirty) {
  if (disk_ == nullptr) return;
  is_dirty_ = is_dirty;
  if (!is_dirty) {
    for (const Written& entry : std::exchange(spared_, {})) erase(entry);
  }
  const uint64_t recoveries = disk_->recoveries();
  const bool rewrites = std::exchange(recoveries_, recoveries) != recoveries;
  const bool has_entries = last_written_ < log_.last();
  const uint64_t applied = std::exchange(state.applied, saved_.applied);
  state.survival = disk_->survival();
  state.last = saved_.last;
  const bool has_news = state != saved_ || rewrites || saved_.last > log_.last() ||
                        saved_.applied < log_.base() || saved_.applied > applied;
  const bool may_erase = !written_.empty() && written_.front().index <= trimmed;
  if (!has_news && !has_entries && now.mono_us < due_us_) {
    if (applied == saved_.applied && !may_erase) return;
    due_us_ = std::min(due_us_, now.mono_us + kSaveAppliedUs);
    return;
  }
  due_us_ = kNever;
  const bool has_voted = state.election != saved_.election || rewrites;
  const bool has_cleaned = state.cleaned_term != saved_.cleaned_term;
  state.applied = applied;
  state.last = last_written_ = std::max(last_written_, log_.base());
  // It has acknowledged some of these entries in an earlier process, and they follow this record.
  if (saved_.election.has_forgotten && !state.election.has_forgotten) state.last = log_.last();
  saved_ = std::move(state);
  std::string bytes = body_of(saved_);
  CleanedTerm cleaned{saved_.cleaned_term};
  append_extension(kCleanedTermTag, cleaned, &bytes);
  KeepsSuffix suffix{saved_.keeps_suffix};
  append_extension(kKeepsSuffixTag, suffix, &bytes);
  disk_->put(record_name(StateName{group_}), bytes);
  if (has_voted) vote_position_ = disk_->end();
  if (has_cleaned) cleaned_position_ = disk_->end();
  for (size_t i = 0; rewrites && i < written_.size(); ++i) {
    if (written_[i].index > log_.base()) put(log_.at(written_[i].index));
  }
  while (last_written_ < log_.last()) {
    const SharedEntry& entry = log_.at(++last_written_);
    if (!entry->is_own || !entry->has_writes() || rewrites) put(entry);
    written_.emplace_back(*entry);
  }
  if (rewrites) unstored_.clear();
  unstored_.emplace_back(last_written_, disk_->end());
  const uint64_t old = applied - std::min(applied, kAppliedEntriesMax);
  erase_through(std::max(trimmed, std::min(old, needed - 1)));
  while (!written_.empty() && written_.front().index < needed &&
         log_.bytes_between(written_.front().index - 1, applied) > kAppliedBytesMax) {
    erase_through(written_.front().index);
  }
}

void LogRecords::erase_through(uint64_t index) {
  for (; !written_.empty() && written_.front().index <= index; written_.pop_front()) {
    const Written& entry = written_.front();
    is_dirty_&& entry.may_name_keys ? spared_.push_back(entry) : erase(entry);
  }
}

void LogRecords::erase(const Written& entry) {
  if (disk_ != nullptr) disk_->erase_entry({group_, entry.term, entry.index});
}

void LogRecords::truncate(uint64_t index) {
  while (!written_.empty() && written_.back().index > index) written_.pop_back();
  for (auto& [last, position] : unstored_) last = std::min(last, index);
  last_written_ = std::min(last_written_, index);
  stored_ = std::min(stored_, index);
}

void LogRecords::erase_all() {
  if (disk_ == nullptr) return;
  erase_through(UINT64_MAX);
  disk_->put(record_name(StateName{group_}), {});
}

uint64_t LogRecords::stored() {
  if (disk_ == nullptr) return log_.last();
  for (; !unstored_.empty() && disk_->has(unstored_.front().second); unstored_.pop_front()) {
    stored_ = unstored_.front().first;
  }
  return stored_;
}

}  // namespace dyno
