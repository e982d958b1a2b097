// SPDX-License-Identifier: Apache-2.0
//
// Which peers a node keeps all its links to. In a small ring, all. In a large one, its sharers.
// To the other, *sparse* peers it keeps only the link of lane 0,
// with few heartbeats (ring/membership/heartbeat_pace.h), and the other lanes dial on demand
// (ring/links/on_demand_links.h). Each node decides this for its own links, so two need not agree.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "ring/core/machine.h"
#include "ring/core/topology.h"

namespace dyno {

struct MeshOptions {
  size_t full_nodes_max = 24;               // A ring with more members is large.
  int64_t idle_us = 30'000 * kMicrosPerMs;  // A link on demand is closed after so long without use.
};

class Mesh {
 public:
  Mesh(const Topology& topology, NodeIndex self, const MeshOptions& options)
      : topology_(topology), self_(self), full_nodes_max_(options.full_nodes_max) {
    follow();
  }

  // Another epoch is installed.
  void follow() {
    const auto& members = topology_.document().members;
    const auto gone = std::ranges::count_if(members, &RingDocument::Member::is_gone);
    is_large_ = members.size() - static_cast<size_t>(gone) > full_nodes_max_;
  }

  [[nodiscard]] bool is_large() const { return is_large_; }
  [[nodiscard]] bool is_sparse(NodeIndex node) const {
    return is_large_ && !topology_.overlap(self_, node) && !topology_.is_gone(node);
  }

 private:
  const Topology& topology_;
  const NodeIndex self_;
  const size_t full_nodes_max_;
  bool is_large_ = false;
};

}  // namespace dyno
