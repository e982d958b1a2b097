// SPDX-License-Identifier: Apache-2.0
#include "ring/consensus/proposals/held_publications.h"

#include <algorithm>
#include <utility>

#include "ring/consensus/proposals/participant.h"

namespace dyno {

void HeldPublications::hold(Receipt receipt, int64_t now_us, std::vector<Send> sends) {
  if (Participant* participant = receipt.participant()) return participant->hold(std::move(sends));
  {
    const std::lock_guard lock(mutex_);
    // So each depends on all that the one before it does.
    receipt.note_read({}, now_us);
    held_.push_back({std::move(receipt), std::move(sends)});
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
    const Receipt::Fate fate = held->receipt.fate();
    if (fate == Receipt::Fate::kPending) {
      // The fate of a leader state that has ended may stay open for long, while others go on.
      if (std::ranges::all_of(held->receipt.leader_states()->all, is_leading)) break;
      ++held;
      continue;
    }
    if (fate == Receipt::Fate::kConfirmed) {
      for (const Send& send : held->sends) send();
    }
    if (fate == Receipt::Fate::kUnknown) note_loss();
    held = held_.erase(held);
  }
  has_any_.store(!held_.empty());
}

}  // namespace dyno
