// SPDX-License-Identifier: Apache-2.0
#include "ring/consensus/draft_cleanup.h"

#include <set>
#include <utility>

#include "ring/core/planted_fault.h"

namespace dyno {
namespace {

void end_draft(Draft& draft) {
  std::string records;
  TransactionRecord{TransactionRecord::Kind::kEnded, draft.id()}.append_to(&records);
  if (draft.tenure().is_leading()) (void)draft.tenure().write({.records = records}, [] {});
  draft.close();
}

}  // namespace

bool DraftCleanup::look(const Tenure* tenure) {
  const bool is_same = std::exchange(tenure_, tenure) == tenure;
  const uint64_t aborts = drafts_.aborts();
  const bool has_aborts = std::exchange(aborts_, aborts) != aborts;
  if (is_same && tenure != nullptr && !has_aborts && !has_deposed_) return false;
  if (!locked_.empty() && !locked_.front()->tenure().is_leading()) {
    catch_up_.unlock();
    locked_.clear();
    forgotten_ = 0;
  }
  std::set<SharedDraft> taken(locked_.begin(), locked_.end());
  taken.insert(rejected_.begin(), rejected_.end());
  has_deposed_ = false;
  for (const SharedDraft& draft : drafts_.of(group_)) {
    const bool is_current = &draft->tenure() == tenure;
    has_deposed_ |= !is_current;
    // An open one may be in use. Its participant ends when the coordinator is next heard, or not.
    if (!is_current) draft->abort(Draft::State::kPrepared);
    if (draft->state() == Draft::State::kAborted && !taken.contains(draft)) take(draft, is_current);
  }
  return has_aborts;
}

void DraftCleanup::take(const SharedDraft& draft, bool is_current) {
  if (draft->is_inherited() || draft->frames().empty() || is_planted(PlantedFault::kKeepsAborted)) {
    return end_draft(*draft);
  }
  if (!is_current) {
    applier_.reject(draft->frames());
    return rejected_.push_back(draft);
  }
  catch_up_.lack_locked(store_.slots_in(draft->frames()), draft->tenure().last());
  locked_.push_back(draft);
}

void DraftCleanup::undo() {
  // Nobody adds to its counters before their totals are back.
  while (is_undoing() && store_.undo(locked_[forgotten_]->frames(), /*keeps_actor=*/true)) {
    ++forgotten_;
  }
}

void DraftCleanup::close() {
  if (!applier_.has_rejected()) {
    for (const SharedDraft& draft : std::exchange(rejected_, {})) end_draft(*draft);
  }
  if (!catch_up_.is_whole()) return;
  for (const SharedDraft& draft : std::exchange(locked_, {})) end_draft(*draft);
  forgotten_ = 0;
}

}  // namespace dyno
