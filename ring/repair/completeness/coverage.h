// SPDX-License-Identifier: Apache-2.0
//
// What peers have of a node's keys together, where each may own only some of them.
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "engine/replica/delta/stamp.h"
#include "ring/core/topology.h"

namespace dyno {

// The best stamp such that every key of `self` has a node with this stamp or a better one.
template <class IsBetter>
[[nodiscard]] std::optional<Stamp> best_for_all_keys(const Topology& topology, NodeIndex self,
                                                     const std::map<NodeIndex, Stamp>& stamps) {
  std::multimap<Stamp, NodeIndex, IsBetter> by_stamp;
  for (const auto& [node, stamp] : stamps) by_stamp.emplace(stamp, node);
  std::vector<NodeIndex> nodes;
  for (const auto& [stamp, node] : by_stamp) {
    nodes.push_back(node);
    if (topology.is_covered(self, nodes)) return stamp;
  }
  return std::nullopt;
}

}  // namespace dyno
