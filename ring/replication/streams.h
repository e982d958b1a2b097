// SPDX-License-Identifier: Apache-2.0
//
// All streams that a lane sends: one to each node that shares keys with this one. A frame goes to
// every other node that holds one of its keys.
//
// A stream outlasts the sharing: it drops its writes then, but keeps its numbers for the next time.
#pragma once

#include <map>
#include <span>
#include <utility>
#include <vector>

#include "ring/core/topology.h"
#include "ring/replication/stream_sender.h"

namespace dyno {

class Streams {
 public:
  Streams(const Topology& topology, NodeIndex self, const StreamLimits& limits, HintDisk* disk);

  // The topology has another epoch. Returns the nodes that have got a stream.
  [[nodiscard]] std::vector<NodeIndex> follow();

  // Queues the frame for its receivers, but for those in `except`. Appends (node, number) for each
  // to `queued`, if not null.
  void publish(const SharedFrame& frame, std::vector<std::pair<NodeIndex, uint64_t>>* queued,
               std::span<const NodeIndex> except = {});
  // The other nodes that hold one of these tokens, ascending.
  [[nodiscard]] std::vector<NodeIndex> receivers(std::span<const Token> tokens) const;

  // Null for a node that has never shared keys with this one.
  [[nodiscard]] StreamSender* to(NodeIndex node);
  [[nodiscard]] std::map<NodeIndex, StreamSender>& all() { return senders_; }
  // The order of the last frame.
  [[nodiscard]] uint64_t published() const { return published_; }

 private:
  [[nodiscard]] bool has_same_holders(const Frame& frame) const;

  const Topology& topology_;
  const NodeIndex self_;
  const StreamLimits limits_;
  HintDisk* const disk_;
  std::vector<NodeIndex> sharers_;  // As of the last follow().
  std::map<NodeIndex, StreamSender> senders_;
  std::vector<StreamSender*> by_node_;  // Null: no stream.
  uint64_t published_ = 0;              // How many frames.
};

}  // namespace dyno
