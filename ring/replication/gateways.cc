// SPDX-License-Identifier: Apache-2.0
#include "ring/replication/gateways.h"

#include <algorithm>
#include <bit>
#include <limits>
#include <utility>

#include "protocol/contains.h"

namespace dyno {
namespace {

constexpr size_t kFrameOverheadBytes = 20;  // Of a RelayFrame: its stamp, targets and size.

}  // namespace

Gateways::Gateways(const Topology& topology, NodeIndex self, uint16_t lane, uint16_t lanes,
                   const StreamLimits& limits, Streams& streams)
    : self_(self), lane_(lane), lanes_(lanes), limits_(limits), streams_(streams) {
  follow(topology);
}

void Gateways::follow(const Topology& topology) {
  far_.assign(topology.dcs().size(), {});
  owes_turn_.resize(far_.size());
  for (NodeIndex node : topology.node(self_).sharers) {
    if (topology.same_dc(node, self_)) continue;
    far_[topology.node(node).dc_index].push_back(node);
    peers_[node];
  }
  const auto is_former = [&](NodeIndex node) { return !topology.overlap(self_, node); };
  for (auto& [node, peer] : peers_) {
    // fill() passes over a data center with a single stream, even if that is its own gateway.
    const bool is_alone = far_[topology.node(node).dc_index].size() < 2;
    const bool has_lost_way =
        peer.gateway != kNoNode && (is_alone || is_former(node) || is_former(peer.gateway));
    if (has_lost_way && !topology.is_retired(node)) set_way(node, kNoNode);
  }
  std::erase_if(peers_, [&](const auto& entry) { return is_former(entry.first); });
}

void Gateways::link_up(NodeIndex node, uint16_t lanes) {
  auto found = peers_.find(node);
  if (found == peers_.end()) return;
  found->second.able = lanes == lanes_;
}

void Gateways::link_down(NodeIndex node) {
  auto found = peers_.find(node);
  if (found == peers_.end()) return;
  found->second.able = false;
  set_way(node, kNoNode);
  for (auto& [other, peer] : peers_) {
    if (peer.gateway == node) set_way(other, kNoNode);
  }
}

void Gateways::refused(Now now, NodeIndex gateway, NodeIndex node) {
  auto found = peers_.find(node);
  if (found == peers_.end() || found->second.gateway != gateway) return;
  set_way(node, kNoNode);
  found->second.direct_until_us = now.mono_us + kDirectUs;
}

void Gateways::set_view(SharedView view) {
  view_ = std::move(view);
}

bool Gateways::is_down(NodeIndex node) const {
  return view_ == nullptr || view_->nodes[node].state == NodeState::kDown;
}

int64_t Gateways::waited_us(NodeIndex node) const {
  const Peer& peer = peers_.at(node);
  return peer.waits_since_us < 0 ? 0 : now_us_ - peer.waits_since_us;
}

bool Gateways::is_idle(NodeIndex node) const {
  const StreamSender& sender = *streams_.to(node);
  return sender.acked() == sender.last() && now_us_ - peers_.at(node).busy_us > kStuckUs;
}

void Gateways::handle_timeout(Now now) {
  now_us_ = now.mono_us;
  for (auto& [node, peer] : peers_) {
    const StreamSender& sender = *streams_.to(node);
    const bool has_moved = std::exchange(peer.acked, sender.acked()) != sender.acked();
    if (has_moved) peer.is_stuck = false;
    if (has_moved || sender.acked() != sender.last()) peer.busy_us = now_us_;
    // This gives up no gateway, and nothing has to be sent again.
    if (is_idle(node)) peer.gateway = kNoNode;
    const bool waits = peer.gateway != kNoNode && sender.sent() != sender.acked();
    if (!waits || peer.waits_since_us < 0 || has_moved) peer.waits_since_us = waits ? now_us_ : -1;
  }
  for (auto& [node, peer] : peers_) {
    const NodeIndex gateway = peer.gateway;
    if (gateway == kNoNode || waited_us(node) <= kStuckUs / (is_down(gateway) ? 2 : 1)) continue;
    if (is_down(gateway) || waited_us(gateway) > kStuckUs / 2) {
      peers_.at(gateway).avoid_until_us = now_us_ + kDirectUs;
    } else {
      set_way(node, kNoNode);
      peer.direct_until_us = now_us_ + kDirectUs;
      peer.is_stuck = true;
    }
  }
}

bool Gateways::carries(NodeIndex node) const {
  auto found = peers_.find(node);
  return found != peers_.end() && found->second.gateway != kNoNode;
}

// Lanes and nodes prefer different gateways, to spread the load.
NodeIndex Gateways::choose(const std::vector<NodeIndex>& nodes) const {
  NodeIndex present = kNoNode;
  bool is_kept = false;
  for (NodeIndex node : nodes) {
    if (!carries(node)) continue;
    const Peer& peer = peers_.at(node);
    present = peer.gateway;
    is_kept |= streams_.to(node)->sent() != streams_.to(node)->acked() &&
               now_us_ - peer.routed_us < kReturnUs;
  }
  const auto works = [&](NodeIndex node) {
    const Peer& peer = peers_.at(node);
    return peer.able && peer.avoid_until_us <= now_us_ && (node == present || !is_down(node));
  };
  if (is_kept && works(present)) return present;
  for (size_t i = 0; i < nodes.size(); ++i) {
    const NodeIndex node = nodes[(i + self_ + lane_) % nodes.size()];
    if (works(node)) return node;
  }
  return present;
}

bool Gateways::is_eligible(NodeIndex node) const {
  const Peer& peer = peers_.at(node);
  return peer.able && !peer.is_stuck && peer.direct_until_us <= now_us_ && !is_idle(node) &&
         streams_.to(node)->is_plain();
}

// Frames in flight through the old gateway may be lost, so they are sent again.
void Gateways::set_way(NodeIndex node, NodeIndex gateway) {
  Peer& peer = peers_.at(node);
  if (peer.gateway == gateway) return;
  if (peer.gateway != kNoNode) {
    ++counts_.left;
    streams_.to(node)->rewind();
  }
  peer.gateway = gateway;
  peer.routed_us = now_us_;
  peer.waits_since_us = -1;
}

void Gateways::fill(std::map<NodeIndex, std::string>* to_nodes, std::span<int64_t> rooms) {
  for (size_t dc = 0; dc < far_.size(); ++dc) {
    const std::vector<NodeIndex>& nodes = far_[dc];
    int64_t unlimited = std::numeric_limits<int64_t>::max();
    int64_t& room = rooms.empty() ? unlimited : rooms[dc];
    // A stream whose gateway has stalled may have no room before it has left that.
    const bool has_work = std::ranges::any_of(nodes, [this](NodeIndex node) {
      return streams_.to(node)->has_work() || waited_us(node) > kStuckUs / 2;
    });
    if (nodes.size() < 2 || !has_work || room <= 0) continue;
    NodeIndex gateway = choose(nodes);
    std::vector<NodeIndex> targets;
    for (NodeIndex node : nodes) {
      bool goes = gateway != kNoNode && is_eligible(node) && targets.size() < kTargetsMax;
      if (goes) targets.push_back(node);
    }
    if (targets.size() < 2) targets.clear();
    // Streams that are sent directly come afterwards, and must not starve.
    bool shares = false;
    for (NodeIndex node : nodes) {
      bool goes = contains(targets, node);
      set_way(node, goes ? gateway : kNoNode);
      shares |= !goes && streams_.to(node)->has_work();
    }
    if (targets.empty()) continue;
    const int64_t spared = !shares ? 0 : owes_turn_[dc] ? room : room / 2;
    std::string& out = (*to_nodes)[gateway];
    for (bool goes_on = true; goes_on && room > spared;) {
      size_t before = out.size();
      goes_on = write_relay(targets, static_cast<size_t>(room - spared), &out);
      room -= static_cast<int64_t>(out.size() - before);
    }
    owes_turn_[dc] = shares && room <= 0;
  }
}

// Appends one message; false when there is nothing to send.
bool Gateways::write_relay(const std::vector<NodeIndex>& targets, size_t bytes_max,
                           std::string* out) {
  Relay relay;
  for (NodeIndex node : targets) {
    relay.targets.push_back({node, streams_.to(node)->sent() + 1, false, 0, 0});
  }
  take_frames(targets, bytes_max, &relay);
  bool has_mark = false;
  for (RelayTarget& target : relay.targets) {
    auto mark = streams_.to(target.node)->take_mark();
    if (!mark) continue;
    has_mark = target.has_mark = true;
    target.watermark = mark->watermark;
    target.published = mark->published;
  }
  if (relay.frames.empty() && !has_mark) return false;
  write_message(MessageKind::kRelay, 0, relay, out);
  return true;
}

const StreamSender* Gateways::leader(const std::vector<NodeIndex>& targets) const {
  const StreamSender* first = nullptr;
  uint64_t order = std::numeric_limits<uint64_t>::max();
  for (NodeIndex node : targets) {
    const OrderedFrame* next = streams_.to(node)->next_unsent();
    if (next == nullptr || next->order >= order) continue;
    first = streams_.to(node);
    order = next->order;
  }
  if (first == nullptr || first->unsent_ms() < kLateMs) return first;
  const auto is_close_behind = [&](NodeIndex node) {
    const StreamSender& other = *streams_.to(node);
    const OrderedFrame* next = other.next_to_share();
    return next != nullptr && next->order < order && other.holds(order) &&
           other.log_bytes() < first->log_bytes() + limits_.window_bytes_max;
  };
  return std::ranges::any_of(targets, is_close_behind) ? nullptr : first;
}

// Merges what the streams have to send, in the order in which it was published.
void Gateways::take_frames(const std::vector<NodeIndex>& targets, size_t bytes_max, Relay* relay) {
  bytes_max = std::min(bytes_max, limits_.batch_bytes_max);
  for (size_t bytes = 0; bytes < bytes_max;) {
    const StreamSender* first = leader(targets);
    if (first == nullptr) return;
    const uint64_t least = first->next_unsent()->order;
    const Frame* frame = first->next_unsent()->frame.get();
    if (bytes != 0 && bytes + frame->bytes.size() > bytes_max) return;
    uint64_t goes_to = 0;
    for (size_t i = 0; i < targets.size(); ++i) {
      StreamSender& sender = *streams_.to(targets[i]);
      const OrderedFrame* next = sender.next_to_share();
      if (next == nullptr || next->order != least) continue;
      goes_to |= uint64_t{1} << i;
      sender.take_next();
    }
    relay->frames.push_back({frame->stamp, goes_to, frame->bytes});
    bytes += frame->bytes.size() + kFrameOverheadBytes;
    ++counts_.frames;
    counts_.copies += static_cast<uint64_t>(std::popcount(goes_to));
  }
}

}  // namespace dyno
