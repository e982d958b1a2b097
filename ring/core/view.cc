// SPDX-License-Identifier: Apache-2.0
#include "ring/core/view.h"

#include <algorithm>
#include <iterator>

namespace dyno {

std::string_view node_state_name(NodeState state) {
  static constexpr std::string_view kNames[] = {"DOWN",   "LOADING", "NORMAL",      "LEAVING",
                                                "FENCED", "STANDBY", "WRITES_ONLY", "REFILLING"};
  auto index = static_cast<size_t>(state);
  return index < std::size(kNames) ? kNames[index] : "UNKNOWN";
}

NodeIndex View::primary_of(const Topology& topology, uint16_t dc, Token token) const {
  NodeIndex first = kNoNode;
  uint16_t least = kNoCandidate;
  for (const RackNumber rack : topology.dcs()[dc].racks) {
    const NodeIndex owner = topology.owner(rack, token);
    if (nodes[owner].primary_rank >= least) continue;
    least = nodes[owner].primary_rank;
    first = owner;
  }
  return first;
}

bool View::is_settled_primary(const Topology& topology, NodeIndex self, Token token) const {
  const uint16_t dc = topology.node(self).dc_index;
  return primary_of(topology, dc, token) == self &&
         std::ranges::none_of(topology.dcs()[dc].racks, [&](RackNumber rack) {
           return nodes[topology.owner(rack, token)].holds_up_primary;
         });
}

}  // namespace dyno
