// SPDX-License-Identifier: Apache-2.0
#include "ring/consensus/apply/draft_cleanup.h"

#include <set>
#include <utility>

namespace dyno {
namespace {

void end_draft(Draft& draft) {
  std::string records;
  const Stamp undone = draft.is_inherited() ? 0 : draft.stamp();
  TransactionRecord{TransactionRecord::Kind::kEnded, draft.id(), undone}.append_to(&records);
  if (draft.leader_state().is_leading())
    (void)draft.leader_state().write({.records = records}, [] {});
  draft.close();
}

}  // namespace

bool DraftCleanup::look(const LeaderState* leader_state) {
  const bool is_same = std::exchange(leader_state_, leader_state) == leader_state;
  const uint64_t aborts = drafts_.aborts();
  const bool has_aborts = std::exchange(aborts_, aborts) != aborts;
  if (is_same && leader_state != nullptr && !has_aborts && !has_deposed()) return false;
  std::set<SharedDraft> taken(aborted_.begin(), aborted_.end());
  taken.insert(rejected_.begin(), rejected_.end());
  deposed_ = 0;
  has_open_deposed_ = false;
  for (const SharedDraft& draft : drafts_.of(group_)) {
    if (&draft->leader_state() != leader_state) {
      ++deposed_;
      // An open one may be in use. Its participant ends when the coordinator is next heard, or not.
      draft->abort(Draft::State::kPrepared);
      has_open_deposed_ |= draft->state() == Draft::State::kOpen;
    }
    if (draft->state() == Draft::State::kAborted && !taken.contains(draft))
      aborted_.push_back(draft);
  }
  return has_aborts;
}

bool DraftCleanup::advance(Now now, const LeaderState* leader_state) {
  const bool has_moved = look(leader_state);
  std::erase_if(aborted_, [&](const SharedDraft& draft) {
    const EntryStore::Rollback rollback = draft->roll_back(store_);
    if (rollback == EntryStore::Rollback::kGoesOn) return false;
    if (rollback == EntryStore::Rollback::kGivenUp) {
      applier_.reject(draft->frames(), /*is_stored=*/false);
      rejected_.push_back(draft);
    } else {
      deposed_ -= &draft->leader_state() != leader_state ? 1 : 0;
      end_draft(*draft);
    }
    return true;
  });
  due_us_ = now.mono_us + kMicrosPerMs;
  return has_moved;
}

void DraftCleanup::close() {
  if (applier_.has_rejected()) return;
  for (const SharedDraft& draft : std::exchange(rejected_, {})) end_draft(*draft);
}

}  // namespace dyno
