// SPDX-License-Identifier: Apache-2.0
#include "ring/coordinator/rack_tally.h"

#include <algorithm>

#include "protocol/check.h"
#include "protocol/contains.h"
#include "ring/core/pool.h"

namespace dyno {

void RackTally::reset() {
  rules_ = nullptr;
  clear_for_reuse(racks_, owed_, answered_);
}

void RackTally::begin(const ReplicaSelector& replicas, Level level) {
  own_ = replicas.own().rack_number;
  quorum_ = rules(replicas).quorum(level);
  quorum_.done(own_);
  racks_.clear();
  owed_.clear();
  answered_.clear();
  for (const RackNumber rack : rules(replicas).topology.holding_racks()) {
    if (rack != own_ && quorum_.counts(rack)) racks_.push_back({rack, false});
  }
}

void RackTally::involve_own(RackNumber rack, bool is_asked) {
  if (rack != own_) return;
  quorum_.undo(std::exchange(own_, 0));
  racks_.push_back({rack, is_asked});
}

void RackTally::expect_owners(const ReplicaSelector& replicas, std::span<const Token> tokens,
                              bool write) {
  const Topology& topology = rules(replicas).topology;
  const auto expect_one = [&](RackNumber rack, NodeIndex node) {
    if (node == kNoNode || node == replicas.self() || owed_by(node) != nullptr) return;
    involve_own(rack, /*is_asked=*/false);
    owed_.push_back({rack, node});
    if (!replicas.takes_part(node, write)) quorum_.failed(rack);
  };
  const bool is_joint = topology.phase() == ChangePhase::kJoint;
  for (const RackNumber rack : topology.holding_racks()) {
    if ((rack == own_ && !is_joint) || !quorum_.counts(rack)) continue;
    for (const Token token : tokens) {
      expect_one(rack, topology.owner(rack, token));
      if (is_joint) expect_one(rack, topology.other_owner(rack, token));
    }
  }
}

void RackTally::expect(RackNumber rack, NodeIndex node) {
  involve_own(rack, /*is_asked=*/true);
  const auto found = std::ranges::find(owed_, node, &Owed::node);
  if (found == owed_.end()) return owed_.push_back({rack, node});
  ++found->answers;
}

void RackTally::note_asked(RackNumber rack) {
  std::ranges::find(racks_, rack, &Rack::number)->is_asked = true;
}

void RackTally::note_all_asked() {
  for (Rack& rack : racks_) rack.is_asked = true;
}

bool RackTally::note_answer(NodeIndex node) {
  const auto found = std::ranges::find(owed_, node, &Owed::node);
  if (found == owed_.end()) return false;
  const auto rack = std::ranges::find(racks_, found->rack, &Rack::number);
  if (rack == racks_.end() || !rack->is_asked) return false;
  if (!contains(answered_, node)) answered_.push_back(node);
  if (found->answers != 0) --found->answers;
  return true;
}

void RackTally::count(NodeIndex node) {
  const auto found = std::ranges::find(owed_, node, &Owed::node);
  DYNO_CHECK(found != owed_.end() && found->answers == 0);
  const RackNumber rack = found->rack;
  owed_.erase(found);
  if (std::ranges::find(owed_, rack, &Owed::rack) == owed_.end()) quorum_.done(rack);
}

bool RackTally::fail(NodeIndex node) {
  const Owed* owed = owed_by(node);
  if (owed != nullptr) quorum_.failed(owed->rack);
  return owed != nullptr;
}

bool RackTally::revoke(RackNumber rack, NodeIndex node) {
  if (std::erase(answered_, node) == 0) return false;
  std::ranges::find(racks_, rack, &Rack::number)->is_asked = false;
  quorum_.revoke(rack);
  return true;
}

const RackTally::Owed* RackTally::owed_by(NodeIndex node) const {
  const auto found = std::ranges::find(owed_, node, &Owed::node);
  return found == owed_.end() ? nullptr : &*found;
}

}  // namespace dyno
