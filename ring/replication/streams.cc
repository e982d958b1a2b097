// SPDX-License-Identifier: Apache-2.0
#include "ring/replication/streams.h"

#include <algorithm>
#include <utility>

#include "protocol/contains.h"

namespace dyno {

Streams::Streams(const Topology& topology, NodeIndex self, const StreamLimits& limits,
                 HintDisk* disk)
    : topology_(topology), self_(self), limits_(limits), disk_(disk) {
  (void)follow();
}

std::vector<NodeIndex> Streams::follow() {
  by_node_.resize(topology_.nodes().size());
  std::erase_if(senders_, [this](const auto& entry) {
    if (topology_.is_retired(entry.first)) by_node_[entry.first] = nullptr;
    return by_node_[entry.first] == nullptr;
  });
  // No tombstone waits for these writes any more, and the node may come to hold their keys again.
  for (const NodeIndex node : std::exchange(sharers_, topology_.node(self_).sharers)) {
    if (by_node_[node] != nullptr && !topology_.overlap(self_, node)) by_node_[node]->begin_anew();
  }
  std::vector<NodeIndex> added;
  for (const NodeIndex node : topology_.node(self_).sharers) {
    if (by_node_[node] != nullptr) continue;
    by_node_[node] = &senders_.try_emplace(node, limits_, disk_).first->second;
    added.push_back(node);
  }
  return added;
}

// The frame may have been joined in an earlier epoch.
bool Streams::has_same_holders(const Frame& frame) const {
  if (frame.tokens.size() == 1) return true;
  if (frame.owner_set == 0 || topology_.epoch() == 0) return frame.owner_set != 0;
  const uint16_t first = topology_.owner_set(slot_of(frame.tokens.front()));
  return first != 0 && std::ranges::all_of(frame.tokens, [&](Token token) {
           return topology_.owner_set(slot_of(token)) == first;
         });
}

void Streams::publish(const SharedFrame& frame, std::vector<std::pair<NodeIndex, uint64_t>>* queued,
                      std::span<const NodeIndex> except) {
  ++published_;
  auto queue = [&](NodeIndex node) {
    StreamSender* sender = to(node);
    if (sender == nullptr) return;  // It is this node, or this one does not hold the key.
    if (contains(except, node)) return;
    uint64_t number = sender->append(frame, published_);
    if (queued != nullptr) queued->push_back({node, number});
  };
  if (frame->tokens.empty()) {
    for (const NodeIndex node : topology_.node(self_).sharers) queue(node);
  } else if (has_same_holders(*frame)) {
    topology_.visit_holders(frame->tokens.front(), queue);
  } else {
    for (NodeIndex node : receivers(frame->tokens)) queue(node);
  }
}

std::vector<NodeIndex> Streams::receivers(std::span<const Token> tokens) const {
  std::vector<NodeIndex> nodes;
  for (const Token token : tokens) {
    topology_.visit_holders(token, [&](NodeIndex node) {
      if (node != self_) nodes.push_back(node);
    });
  }
  std::sort(nodes.begin(), nodes.end());
  nodes.erase(std::unique(nodes.begin(), nodes.end()), nodes.end());
  return nodes;
}

StreamSender* Streams::to(NodeIndex node) {
  return by_node_[node];
}

}  // namespace dyno
