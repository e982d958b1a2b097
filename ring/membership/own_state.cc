// SPDX-License-Identifier: Apache-2.0
#include "ring/membership/own_state.h"

#include <algorithm>

#include "protocol/check.h"

namespace dyno {

OwnState::OwnState(const Topology& topology, NodeIndex self, bool may_leave_dc, StateOf state_of)
    : topology_(topology),
      self_(self),
      may_leave_dc_(may_leave_dc),
      state_of_(std::move(state_of)) {}

void OwnState::wish(NodeState state) {
  DYNO_CHECK(state == NodeState::kNormal || state == NodeState::kLeaving ||
             state == NodeState::kStandby || state == NodeState::kWritesOnly);
  wished_ = state;
}

bool OwnState::others_write() const {
  const Topology::Node& own = topology_.node(self_);
  const auto writes = [&](NodeIndex node) {
    const NodeState state = state_of_(node);
    return View::may_write(state) || (state == NodeState::kFenced && node < self_);
  };
  return std::ranges::any_of(topology_.racks(), [&](const Topology::Rack& rack) {
    return rack.number != own.rack_number && (may_leave_dc_ || rack.dc_index == own.dc_index) &&
           std::ranges::all_of(own.sharers, [&](NodeIndex node) {
             return topology_.node(node).rack_number != rack.number || writes(node);
           });
  });
}

NodeState OwnState::decide(const Facts& facts) const {
  // The writes of a process that has a successor would reach no other node.
  if (facts.is_displaced) return NodeState::kLeaving;
  // Comes before any wish: others would assume that a leaving node has its data.
  if (!facts.is_filled) return facts.is_refilling ? NodeState::kRefilling : NodeState::kLoading;
  if (!View::may_write(wished_)) return wished_;
  if (facts.is_far_ahead || (facts.is_far_behind && others_write())) return NodeState::kStandby;
  if (!facts.is_fenced && !(refuses_writes_ && others_write())) return wished_;
  // A node that takes only writes, and may not originate any, runs nothing.
  return wished_ == NodeState::kNormal ? NodeState::kFenced : NodeState::kStandby;
}

}  // namespace dyno
