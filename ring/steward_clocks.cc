// SPDX-License-Identifier: Apache-2.0
//
// The steward's part that judges this node's clocks: the machine's by the vote of the peers
// (clock_vote.h), and the hybrid one by its lead over that.
#include <algorithm>

#include "ring/steward.h"

namespace dyno {

// If all nodes are ahead, none could stand in for another, so they go on.
bool Steward::is_ahead(Now now) const {
  if (!HybridClock::is_too_far_ahead(store_.clock(), now.unix_ms)) return false;
  const std::vector<NodeIndex>& sharers = topology_.node(self_).sharers;
  return std::any_of(sharers.begin(), sharers.end(), [&](NodeIndex node) {
    return detector_.state_of(node) != NodeState::kDown &&
           !HybridClock::is_too_far_ahead(clocks_[node], now.unix_ms);
  });
}

bool Steward::are_sharers_down() const {
  return std::ranges::all_of(topology_.node(self_).sharers, [this](NodeIndex node) {
    return detector_.state_of(node) == NodeState::kDown;
  });
}

void Steward::look_at_clocks(Now now) {
  vote_.count(own_state(), detector_.voters());
  is_ahead_ = is_ahead(now);
  const std::vector<NodeIndex>& sharers = topology_.node(self_).sharers;
  // Deadlines go by the hybrid clock where that is later. As in rule 3 of clock_vote.h, it does not
  // become right when the others go.
  const bool leads = is_ahead_ || (is_far_ahead_ && are_sharers_down());
  const int64_t lead_ms = leads ? std::max<int64_t>(stamp_ms(store_.clock()) - now.unix_ms, 0) : 0;
  // Where no other node could answer instead, an early expiry is the lesser harm.
  const bool has_stand_in = std::ranges::any_of(
      sharers, [this](NodeIndex node) { return may_leave_dc_ || topology_.same_dc(node, self_); });
  is_far_ahead_ = has_stand_in && vote_.own_offset_ms() + lead_ms > ClockVote::kFarAheadMs;
  if (!is_ahead_ && !vote_.is_fenced()) return;
  // Otherwise no node would drop a tombstone until the others had reached this node's time.
  if (const std::optional<Stamp> clock = latest_peer_clock(now)) frontier_.peers_are_at(*clock);
}

std::optional<Stamp> Steward::latest_peer_clock(Now now) const {
  const int64_t ring_ms = now.unix_ms - vote_.own_offset_ms();
  std::optional<Stamp> latest;
  for (NodeIndex node : topology_.node(self_).sharers) {
    if (!is_awaited(node)) continue;
    const std::optional<int64_t> epoch_ms = detector_.epoch_ms(node);
    if (!epoch_ms || detector_.state_of(node) == NodeState::kDown) return std::nullopt;
    const Stamp wall = first_stamp_of(*epoch_ms + now.mono_us / kMicrosPerMs + 1);
    // It runs no writes either, and the others would refuse them.
    if (stamp_ms(clocks_[node]) > ring_ms + ClockVote::kFarAheadMs) continue;
    latest = std::max({latest.value_or(0), wall, clocks_[node]});
  }
  return latest;
}

}  // namespace dyno
