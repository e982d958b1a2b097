// SPDX-License-Identifier: Apache-2.0
#include "src/commands/ring_replicas.h"

#include <algorithm>

#include "ring/consensus/proposals/leaders.h"
#include "src/peers/ring_node.h"

namespace dyno {
namespace {

int64_t log_offset_of(NodeIndex node, NodeIndex self, const Leaders& leaders) {
  uint64_t sum = 0;
  for (size_t i = 0; i < leaders.by_group.size(); ++i) {
    const Group& group = leaders.groups->all()[i];
    const Leaders::OfGroup& of = leaders.by_group[i];
    if (!group.has(self)) continue;
    const uint64_t lag = group.has(node) && !of.lag.empty() ? of.lag[group.place_of(node)] : 0;
    sum += of.commit - std::min(of.commit, lag);
  }
  return static_cast<int64_t>(sum);
}

}  // namespace

RingReplicas RingReplicas::of(const RingNode* ring, bool is_master) {
  if (ring == nullptr) return {};
  const SharedView view = ring->view();
  const NodeIndex self = ring->self();
  if (view->leaders == nullptr || view->nodes[self].is_being_filled()) return {};
  RingReplicas found{.offset = log_offset_of(self, self, *view->leaders)};
  if (!is_master) return found;
  const Topology& topology = *view->epoch;
  const std::shared_ptr<const ClusterMap> map = ring->cluster_map();
  const std::vector<ClusterMap::Node> nodes =
      map != nullptr ? map->nodes : ClusterMap::nodes_of(topology, ring->identity(), *view);
  const auto is_up = [&](NodeIndex node) { return view->nodes[node].may_write(); };
  for (const RackNumber number : topology.dcs()[topology.serving_dc(self)].racks) {
    const std::vector<NodeIndex>& members = topology.rack(number).nodes;
    if (std::ranges::count(members, self) != 0 || !std::ranges::all_of(members, is_up)) continue;
    const auto replica = std::ranges::find_if(nodes, [&](const ClusterMap::Node& node) {
      return std::ranges::count(members, node.index) != 0 && topology.overlap(self, node.index) &&
             (map == nullptr || node.master == map->self());
    });
    if (replica == nodes.end()) continue;
    found.online.push_back({replica->clients, log_offset_of(replica->index, self, *view->leaders)});
  }
  return found;
}

}  // namespace dyno
