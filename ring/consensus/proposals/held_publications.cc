// SPDX-License-Identifier: Apache-2.0
#include "ring/consensus/proposals/held_publications.h"

#include <algorithm>
#include <utility>

#include "ring/consensus/proposals/participant.h"

namespace dyno {

void HeldPublications::hold(CommitWait commit_wait, int64_t now_us, std::vector<Send> sends) {
  if (Participant* participant = commit_wait.participant())
    return participant->hold(std::move(sends));
  {
    const std::lock_guard lock(mutex_);
    // So each depends on all that the one before it does.
    commit_wait.note_read({}, now_us);
    held_.push_back({std::move(commit_wait), std::move(sends)});
    has_any_.store(true);
  }
  release_some();
}

void HeldPublications::release_some() {
  const std::lock_guard lock(mutex_);
  const auto is_leading = [](const SharedLeaderState& leader_state) {
    return leader_state->is_leading();
  };
  for (auto held = held_.begin(); held != held_.end();) {
    const CommitWait::Outcome outcome = held->commit_wait.outcome();
    if (outcome == CommitWait::Outcome::kPending) {
      // The entries of a term that has ended may stay undecided for long, while others go on.
      if (std::ranges::all_of(held->commit_wait.leader_states()->all, is_leading)) break;
      ++held;
      continue;
    }
    if (outcome == CommitWait::Outcome::kConfirmed) {
      for (const Send& send : held->sends) send();
    }
    // The reply to a command that has not written depends on less, and may have been given.
    const bool is_undone = outcome == CommitWait::Outcome::kVoid && held->commit_wait.has_written();
    if (outcome != CommitWait::Outcome::kConfirmed && !is_undone) note_loss();
    held = held_.erase(held);
  }
  has_any_.store(!held_.empty());
}

}  // namespace dyno
