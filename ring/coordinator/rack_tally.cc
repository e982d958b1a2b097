// SPDX-License-Identifier: Apache-2.0
#include "ring/coordinator/rack_tally.h"

#include <algorithm>

#include "protocol/check.h"
#include "protocol/contains.h"
#include "ring/core/pool.h"

namespace dyno {

void RackTally::reset() {
  clear_for_reuse(racks_, owed_, answered_);
}

void RackTally::begin(const ReplicaSelector& replicas, Level level) {
  const RackNumber own = replicas.own().rack_number;
  quorum_ = replicas.quorum(level);
  quorum_.done(own);
  racks_.clear();
  owed_.clear();
  answered_.clear();
  for (const Topology::Rack& rack : replicas.topology().racks()) {
    if (rack.number != own && quorum_.counts(rack.number)) racks_.push_back({rack.number, false});
  }
}

void RackTally::expect_owners(const ReplicaSelector& replicas, std::span<const Token> tokens,
                              bool write) {
  for (const Rack& rack : racks_) {
    for (const Token token : tokens) {
      const NodeIndex node = replicas.topology().owner(rack.number, token);
      if (owed_by(node) != nullptr) continue;
      owed_.push_back({rack.number, node});
      if (!replicas.takes_part(node, write)) quorum_.failed(rack.number);
    }
  }
}

void RackTally::expect(RackNumber rack, NodeIndex node) {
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
