// SPDX-License-Identifier: Apache-2.0
#include "ring/membership/reachability.h"

#include <algorithm>
#include <utility>

#include "protocol/contains.h"

namespace dyno {
namespace {

// Between two looks of a node that was busy, or stopped.
constexpr int64_t kPausedUs = 250 * kMicrosPerMs;
// A peer's word holds until its next heartbeat, even if it sends few.
constexpr int64_t kUnreachedUs = FailureDetector::kSlowHeartbeatUs * 3 / 2;

}  // namespace

Reachability::Reachability(const Topology& topology, NodeIndex self,
                           const FailureDetector& detector)
    : topology_(topology), self_(self), detector_(detector), peers_(topology.nodes().size()) {}

void Reachability::look(Now now) {
  if (now.mono_us - looked_us_ > kPausedUs) excused_until_us_ = now.mono_us + kSteadyUs;
  looked_us_ = now.mono_us;
  for (NodeIndex node = 0; node < peers_.size(); ++node) {
    int64_t& since_us = peers_[node].answers_since_us;
    since_us = detector_.is_overdue(node) ? kNever : std::min(since_us, now.mono_us);
  }
}

NodeList Reachability::unreached_replicas_of(NodeIndex node) const {
  NodeList unreached;
  if (!topology_.same_dc(node, self_) || peers_[node].answers_since_us > looked_us_ - kSteadyUs) {
    return unreached;
  }
  for (const NodeIndex replica : topology_.node(node).sharers) {
    if (replica != self_ && topology_.same_dc(replica, self_) && detector_.is_overdue(replica)) {
      unreached.nodes.push_back(replica);
    }
  }
  return unreached;
}

bool Reachability::has_news_for(NodeIndex node) const {
  return unreached_replicas_of(node) != peers_[node].told;
}

NodeList Reachability::tell_unreached(NodeIndex to) {
  return peers_[to].told = unreached_replicas_of(to);
}

void Reachability::heard_unreached(Now now, NodeIndex from, NodeList unreached) {
  peers_[from].unreached = std::move(unreached);
  peers_[from].unreached_until_us = now.mono_us + kUnreachedUs;
}

NodeList Reachability::cut_off_from(NodeIndex node) const {
  NodeList cut_off;
  for (NodeIndex other = 0; other < peers_.size(); ++other) {
    const Peer& peer = peers_[other];
    if (looked_us_ < peer.unreached_until_us && contains(peer.unreached.nodes, node)) {
      cut_off.nodes.push_back(other);
    }
  }
  return cut_off;
}

void Reachability::heard_cut_off(Now now, const NodeList& cut_off) {
  const bool has_paused = now.mono_us < excused_until_us_ || now.mono_us - looked_us_ > kPausedUs;
  for (const NodeIndex node : cut_off.nodes) {
    // The sender may have a later epoch, with more nodes.
    if (node >= peers_.size()) continue;
    int64_t& until_us = peers_[node].cut_off_until_us;
    if (!has_paused || looked_us_ < until_us) until_us = now.mono_us + kCutOffUs;
  }
}

size_t Reachability::cut_off_count() const {
  return static_cast<size_t>(std::ranges::count_if(
      peers_, [this](const Peer& peer) { return looked_us_ < peer.cut_off_until_us; }));
}

}  // namespace dyno
