// SPDX-License-Identifier: Apache-2.0
//
// The part of a lane that opens and closes its links on demand. See on_demand_links.h.
#include <algorithm>
#include <utility>
#include <vector>

#include "ring/lane.h"

namespace dyno {

bool Lane::is_linked(NodeIndex node) const {
  return is_up(node) || (is_promised(node) && view_->nodes[node].state != NodeState::kDown);
}

uint32_t Lane::incarnation_of(NodeIndex node) const {
  return is_promised(node) ? view_->nodes[node].incarnation
                           : own_links_.at(node).process.incarnation;
}

// Other threads may know a node before this lane has installed its epoch.
bool Lane::is_promised(NodeIndex node) const {
  return node < view_->nodes.size() && on_demand_.is_promised(node);
}

void Lane::look_at_demand(Now now) {
  using Link = OnDemandLinks::Link;
  next_demand_us_ = now.mono_us + options_.mark_us;
  std::vector<NodeIndex> awaited = coordinator_.awaited_nodes();
  for (auto& [node, link] : own_links_) {
    const Link state = link.state == LinkState::kUp     ? Link::kUp
                       : link.state != LinkState::kIdle ? Link::kOpening
                       : link.address.port != 0         ? Link::kClosed
                                                        : Link::kNeverDialed;
    const bool is_awaited = std::ranges::binary_search(awaited, node);
    switch (on_demand_.look(now, node, state, view_->nodes[node], is_awaited)) {
      case OnDemandLinks::Step::kRest:
        rest(now, node, link);
        break;
      case OnDemandLinks::Step::kGiveUp:
        give_up_waiting(now, node, link);
        break;
      case OnDemandLinks::Step::kNone:
        break;
    }
  }
  if (!awaited.empty()) outbox_.notes.emplace_back(PeersAwaited{std::move(awaited)});
  // Most of these buffers serve one heartbeat a second, and each turn looks through them.
  const auto is_empty = [](const auto& entry) { return entry.second.empty(); };
  std::erase_if(outbox_.to_nodes, is_empty);
  std::erase_if(outbox_.to_links, is_empty);
}

void Lane::rest(Now now, NodeIndex node, OwnLink& link) {
  if (link.state == LinkState::kUp) {
    if (!outbox_.to_nodes[node].empty()) return;
    hang_up(now, node, "it is idle");
  }
  // What was written for a link that has been lost since belongs to requests that have gone on.
  outbox_.to_nodes.erase(node);
  link.again_us = now.mono_us;
  link.pause_us = options_.dial_again_first_us;
  link.has_failed = false;
  link.hello_bytes = 0;
  on_demand_.rest(node);
  coordinator_.link_up(now, node, /*incarnation=*/0);
}

void Lane::hold_back(NodeIndex node, OwnLink& link) {
  const auto found = outbox_.to_nodes.find(node);
  if (found == outbox_.to_nodes.end() || !on_demand_.is_promised(node)) return;
  std::string& bytes = found->second;
  if (bytes.size() <= link.hello_bytes) return;
  on_demand_.keep(node, std::string_view(bytes).substr(link.hello_bytes));
  bytes.resize(link.hello_bytes);
  if (link.state == LinkState::kIdle) wake_at(link, link.again_us);
}

void Lane::hold_back_all() {
  for (auto& [node, bytes] : outbox_.to_nodes) {
    if (bytes.empty()) continue;
    on_demand_.note_use(node);
    if (!on_demand_.is_promised(node)) continue;
    OwnLink& link = own_links_.at(node);
    hold_back(node, link);
    link.hello_bytes = 0;
  }
}

void Lane::send_waiting(NodeIndex node) {
  outbox_.to_nodes[node].insert(0, on_demand_.take_waiting(node));
}

void Lane::give_up_waiting(Now now, NodeIndex node, OwnLink& link) {
  hold_back(node, link);
  on_demand_.give_up(node);
  coordinator_.link_failed(now, node);
}

}  // namespace dyno
