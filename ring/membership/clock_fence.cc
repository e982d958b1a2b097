// SPDX-License-Identifier: Apache-2.0
#include "ring/membership/clock_fence.h"

#include <algorithm>

namespace dyno {

ClockFence::ClockFence(const Topology& topology, NodeIndex self, bool may_leave_dc,
                       const Membership& members)
    : topology_(topology), self_(self), may_leave_dc_(may_leave_dc), members_(members) {}

// If all nodes are ahead, none could stand in for another, so they go on.
bool ClockFence::is_ahead(Now now, Stamp clock) const {
  if (!HybridClock::is_too_far_ahead(clock, now.unix_ms)) return false;
  return std::ranges::any_of(topology_.node(self_).sharers, [&](NodeIndex node) {
    return !members_.is_down(node) &&
           !HybridClock::is_too_far_ahead(members_.reports.of(node).clock, now.unix_ms);
  });
}

void ClockFence::look(Now now, NodeState own, Stamp clock) {
  vote_.count(own, members_.detector.voters());
  is_ahead_ = is_ahead(now, clock);
  // Deadlines go by the hybrid clock where that is later. As in rule 3 of clock_vote.h, it does not
  // become right when the others go.
  const bool leads = is_ahead_ || (is_far_ahead_ && members_.are_sharers_down());
  const int64_t lead_ms = leads ? std::max<int64_t>(stamp_ms(clock) - now.unix_ms, 0) : 0;
  // Where no other node could answer instead, an early expiry is the lesser harm.
  const auto stands_in = [this](NodeIndex node) {
    return may_leave_dc_ || topology_.same_dc(node, self_);
  };
  is_far_ahead_ = std::ranges::any_of(topology_.node(self_).sharers, stands_in) &&
                  vote_.own_offset_ms() + lead_ms > ClockVote::kFarAheadMs;
}

void ClockFence::overrule() {
  if (!is_far_ahead_ || !members_.are_sharers_down()) return;
  vote_ = {};
  is_far_ahead_ = false;
}

std::optional<Stamp> ClockFence::latest_peer_clock(Now now) const {
  const int64_t ring_ms = now.unix_ms - vote_.own_offset_ms();
  std::optional<Stamp> latest;
  for (NodeIndex node : topology_.node(self_).sharers) {
    if (!members_.is_awaited(node)) continue;
    const std::optional<int64_t> epoch_ms = members_.detector.epoch_ms(node);
    if (!epoch_ms || members_.is_down(node)) return std::nullopt;
    const Stamp wall = first_stamp_of(*epoch_ms + now.mono_us / kMicrosPerMs + 1);
    const Stamp hybrid = members_.reports.of(node).clock;
    // It runs no writes either, and the others would refuse them.
    if (stamp_ms(hybrid) > ring_ms + ClockVote::kFarAheadMs) continue;
    latest = std::max({latest.value_or(0), wall, hybrid});
  }
  return latest;
}

}  // namespace dyno
