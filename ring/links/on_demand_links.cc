// SPDX-License-Identifier: Apache-2.0
#include "ring/links/on_demand_links.h"

#include <algorithm>
#include <utility>

namespace dyno {

OnDemandLinks::OnDemandLinks(const Topology& topology, NodeIndex self, uint16_t lane,
                             const MeshOptions& options)
    : topology_(topology), lane_(lane), idle_us_(options.idle_us), mesh_(topology, self, options) {
  follow();
}

void OnDemandLinks::follow() {
  mesh_.follow();
  is_active_ |= mesh_.is_large();
  peers_.resize(topology_.nodes().size());
}

OnDemandLinks::Step OnDemandLinks::look(Now now, NodeIndex node, Link link,
                                        const View::NodeView& seen, bool is_awaited) {
  Peer& peer = peers_[node];
  const bool is_down = seen.state == NodeState::kDown;
  peer.is_sparse = lane_ != 0 && mesh_.is_sparse(node);
  if (std::exchange(peer.is_used, false) || is_awaited || !peer.is_sparse) {
    peer.used_us = now.mono_us;
  }
  if (peer.is_promised) {
    if (is_dormant(node)) return Step::kNone;
    peer.waits_since_us = std::min(peer.waits_since_us, now.mono_us);
    const bool is_late = now.mono_us - peer.waits_since_us > kPatienceUs;
    return is_down || is_late ? Step::kGiveUp : Step::kNone;
  }
  const bool is_needless = link == Link::kNeverDialed || (link == Link::kClosed && is_down) ||
                           (link == Link::kUp && now.mono_us - peer.used_us > idle_us_);
  return peer.is_sparse && is_needless ? Step::kRest : Step::kNone;
}

std::string OnDemandLinks::take_waiting(NodeIndex node) {
  Peer& peer = peers_[node];
  peer.is_promised = false;
  peer.is_used = true;
  peer.waits_since_us = kNever;
  return std::exchange(peer.waiting, {});
}

}  // namespace dyno
