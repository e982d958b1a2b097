// SPDX-License-Identifier: Apache-2.0
#include "ring/membership/heartbeat_pace.h"

#include <utility>

namespace dyno {

HeartbeatPace::HeartbeatPace(const Topology& topology, NodeIndex self, const MeshOptions& options)
    : topology_(topology), mesh_(topology, self, options), peers_(topology.nodes().size()) {}

void HeartbeatPace::follow() {
  mesh_.follow();
  peers_.resize(topology_.nodes().size());
}

void HeartbeatPace::await(std::span<const NodeIndex> nodes) {
  for (const NodeIndex node : nodes) peers_[node].awaited_until_us = now_us_ + kAwaitedUs;
}

void HeartbeatPace::note_own(const Summary& summary) {
  if (std::exchange(own_, summary) == summary) return;
  for (Peer& peer : peers_) {
    peer.lacks_news = peer.asks_seldom;
    has_news_ |= peer.lacks_news;
  }
}

Pace HeartbeatPace::take_pace(NodeIndex node) {
  return {.is_sparse = is_sparse(node), .has_news = std::exchange(peers_[node].lacks_news, false)};
}

std::vector<NodeIndex> HeartbeatPace::take_uninformed() {
  std::vector<NodeIndex> nodes;
  if (!std::exchange(has_news_, false)) return nodes;
  for (NodeIndex node = 0; node < peers_.size(); ++node) {
    if (peers_[node].lacks_news) nodes.push_back(node);
  }
  return nodes;
}

}  // namespace dyno
