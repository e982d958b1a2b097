// SPDX-License-Identifier: Apache-2.0
#include "src/transfer/import/primary_watch.h"

#include <algorithm>
#include <utility>

#include "src/peers/ring_node.h"

namespace dyno {

std::string PrimaryWatch::look() {
  if (ring_ == nullptr) return "";
  const SharedView now = ring_->view();
  const SharedView before = std::exchange(before_, now);
  if (before == nullptr || before == now) return "";
  const Topology& topology = *before->epoch;
  const uint16_t dc = topology.node(ring_->self()).dc_index;
  for (NodeIndex node = 0; node < before->nodes.size(); ++node) {
    const bool has_failed = now->nodes[node].state == NodeState::kDown ||
                            now->nodes[node].draw != before->nodes[node].draw;
    if (!has_failed || !before->nodes[node].may_write()) continue;
    const auto is_its = [&](const TokenRange& range) {
      return before->primary_of(topology, dc, range.first) == node;
    };
    if (std::ranges::any_of(topology.node(node).ranges, is_its)) {
      return "a primary in " + topology.node(node).rack +
             " has failed, and may have lost imported writes";
    }
  }
  return "";
}

}  // namespace dyno
