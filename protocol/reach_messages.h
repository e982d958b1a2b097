// SPDX-License-Identifier: Apache-2.0
//
// The extensions of heartbeats by which a node learns who cannot reach it. See
// ring/membership/reachability.h.
#pragma once

#include <cstdint>
#include <vector>

namespace dyno {

// Of a heartbeat: the receiver's replicas that do not answer the sender.
inline constexpr uint8_t kUnreachedTag = 160;
// Of its answer: the nodes that have said so of the receiver.
inline constexpr uint8_t kCutOffTag = 161;
struct NodeList {
  std::vector<uint16_t> nodes;
  void visit(auto& codec) { codec(nodes); }
  bool operator==(const NodeList&) const = default;
};

}  // namespace dyno
