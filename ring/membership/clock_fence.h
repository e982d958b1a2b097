// SPDX-License-Identifier: Apache-2.0
//
// Judges this node's clocks: the machine's by the vote of the peers (clock_vote.h), and the hybrid
// one by its lead over that. Part of the steward.
#pragma once

#include <optional>

#include "engine/replica/delta/stamp.h"
#include "ring/core/machine.h"
#include "ring/core/topology.h"
#include "ring/core/view.h"
#include "ring/membership/clock_vote.h"
#include "ring/membership/membership.h"

namespace dyno {

class ClockFence {
 public:
  // `may_leave_dc`: a node of another data center may answer for this one.
  ClockFence(const Topology& topology, NodeIndex self, bool may_leave_dc,
             const Membership& members);

  // Called with each heartbeat. `clock` is this node's hybrid clock.
  void look(Now now, NodeState own, Stamp clock);
  // An operator wants the node to serve. If it is far ahead and alone, its clock counts as right:
  // the operator knows better whether the others will come back.
  void overrule();

  // The node must run no writes.
  [[nodiscard]] bool is_fenced() const { return is_ahead_ || vote_.is_fenced(); }
  // By either clock, and another node could answer instead. See ClockVote::kFarAheadMs.
  [[nodiscard]] bool is_far_ahead() const { return is_far_ahead_; }
  [[nodiscard]] bool is_far_behind() const {
    return vote_.own_offset_ms() < -ClockVote::kFarBehindMs;
  }
  // A stamp that no awaited peer has drawn for a write; none while one of them is away.
  [[nodiscard]] std::optional<Stamp> latest_peer_clock(Now now) const;

 private:
  [[nodiscard]] bool is_ahead(Now now, Stamp clock) const;

  const Topology& topology_;
  const NodeIndex self_;
  const bool may_leave_dc_;
  const Membership& members_;
  ClockVote vote_;
  // No replica would accept this node's writes: its clock was ahead, and stamps never go back.
  bool is_ahead_ = false;
  bool is_far_ahead_ = false;
};

}  // namespace dyno
