// SPDX-License-Identifier: Apache-2.0
//
// Whether a ring may have streams. A node of a release without them would refuse their frames, and
// every write behind those. So none is created while such a node may be in the ring.
//
// A node that this process has not met counts as such a node, unless a peer has met all nodes or
// has streams already, or no writes are kept for it.
#pragma once

#include <atomic>
#include <cstdint>
#include <string>
#include <vector>

#include "ring/core/topology.h"
#include "ring/core/view.h"

namespace dyno {

// Thread-safe.
class StreamSupport {
 public:
  // `topology` must outlive this object.
  StreamSupport(const Topology& topology, NodeIndex self);

  // No release without streams gets beyond epoch 0.
  void follow(const Topology& topology);
  // The node has said hello, with these bits of Feature.
  void greeted(NodeIndex node, uint64_t features);

  // This node or a peer has met all nodes, and all know streams.
  [[nodiscard]] bool is_everywhere() const;
  // The error for a command that would create a stream; empty if it may.
  [[nodiscard]] std::string refusal(const View& view, bool has_had_stream) const;

 private:
  enum class Release : uint8_t { kUnknown, kWithout, kWith };

  const Topology& topology_;
  std::vector<std::atomic<Release>> releases_;  // By node.
  std::atomic<bool> is_settled_{false};
  std::atomic<bool> peer_has_streams_{false};
};

}  // namespace dyno
