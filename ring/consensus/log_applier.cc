// SPDX-License-Identifier: Apache-2.0
#include "ring/consensus/log_applier.h"

#include <algorithm>
#include <utility>

#include "ring/consensus/transaction_records.h"
#include "ring/core/planted_fault.h"

namespace dyno {
namespace {

constexpr size_t kTurnBytes = size_t{256} << 10;
// When values are on disk, or a long command has a slot.
constexpr int64_t kMergeAgainUs = kMicrosPerMs;

}  // namespace

void LogApplier::begin_at(uint64_t applied, uint32_t seal) {
  applied_ = applied;
  seal_ = seal;
  merged_bytes_ = 0;
  doubted_ = log_.last();
}

bool LogApplier::merge(Now now, const LogEntry& entry, size_t* bytes_left) {
  while (merged_bytes_ < entry.frames.size()) {
    if (*bytes_left == 0) {
      due_us_ = now.mono_us;
      return false;
    }
    const std::string_view frames = std::string_view(entry.frames).substr(merged_bytes_);
    const EntryStore::Committed done = store_.apply_committed(frames, entry.stamp, *bytes_left);
    merged_bytes_ += done.taken;
    *bytes_left -= std::min(*bytes_left, done.taken);
    if (!done.unmerged.empty()) {
      SlotSet slots;
      slots.insert_tokens(done.unmerged);
      catch_up_.lack(&slots, entry.index, /*has_lost=*/true);
    }
    if (done.has_to_wait) {
      due_us_ = now.mono_us + kMergeAgainUs;
      return false;
    }
  }
  return true;
}

std::vector<SharedEntry> LogApplier::apply(Now now, uint64_t commit) {
  std::vector<SharedEntry> own;
  if (has_rejected()) return own;
  due_us_ = kNever;
  for (size_t bytes_left = kTurnBytes; applied_ < commit; ++applied_) {
    const SharedEntry& entry = log_.at(applied_ + 1);
    const bool is_in_keys = entry->is_own && entry->index > doubted_;
    if (!is_in_keys && !merge(now, *entry, &bytes_left)) break;
    merged_bytes_ = 0;
    note_seal(entry->seal);
    outcomes_.add(*entry);
    if (entry->is_own && !entry->frames.empty()) own.push_back(entry);
  }
  return own;
}

void LogApplier::reject(SharedEntry entry) {
  reject(entry->frames + withheld_frames({&entry, 1}));
  rejected_.back().entry = std::move(entry);
}

void LogApplier::reject(std::string frames) {
  const SlotSet slots = store_.slots_in(frames);
  if (!slots.empty() && !is_planted(PlantedFault::kKeepsRejected)) {
    catch_up_.lack_undone(slots, std::max(applied_, log_.base()));
  }
  rejected_.push_back({nullptr, std::move(frames)});
  due_us_ = 0;
}

void LogApplier::salvage(SharedEntry entry) {
  outcomes_.doubt_before(entry->index);
  rejected_.push_back({std::move(entry), {}, /*is_salvaged=*/true});
  merged_bytes_ = 0;
  due_us_ = 0;
}

std::vector<SharedEntry> LogApplier::undo(Now now, std::vector<SharedEntry>* committed) {
  std::vector<SharedEntry> undone;
  // Each new actor puts the process a tenth of a second ahead of the next one's first.
  bool has_new_actor = false;
  for (; has_rejected(); rejected_.pop_front()) {
    auto& [entry, frames, is_salvaged] = rejected_.front();
    if (size_t bytes_left = kTurnBytes; is_salvaged) {
      if (!merge(now, *entry, &bytes_left)) break;
      if (entry->is_own && !entry->frames.empty()) committed->push_back(entry);
    } else if (!frames.empty() && !is_planted(PlantedFault::kKeepsRejected) &&
               !store_.undo(frames, std::exchange(has_new_actor, true))) {
      due_us_ = now.mono_us + kMergeAgainUs;
      break;
    }
    begin_at(applied_, seal_);
    if (entry != nullptr) undone.push_back(std::move(entry));
  }
  return undone;
}

}  // namespace dyno
