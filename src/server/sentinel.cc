// SPDX-License-Identifier: Apache-2.0
#include "src/server/sentinel.h"

#include <algorithm>

#include "src/clients/channels.h"
#include "src/config/config.h"
#include "src/peers/ring_node.h"

namespace dyno {
namespace {

std::string address_words(const Sentinel::Node& node, bool is_tls, char between = ' ') {
  return node.clients.host + between + std::to_string(node.clients.any_port_for(is_tls));
}

}  // namespace

const Sentinel::Node& Sentinel::Picture::self() const {
  return *std::ranges::find_if(nodes, &Node::is_self);
}

std::vector<Sentinel::Node> Sentinel::Picture::replicas() const {
  std::vector<Node> found;
  for (const Node& node : nodes) {
    if (&node != master() && node.clients.has_port()) found.push_back(node);
  }
  return found;
}

Sentinel::Picture Sentinel::draw() const {
  Picture picture;
  picture.name = config_.sentinel.master_name.get();
  if (ring_ == nullptr) {
    picture.nodes = ClusterMap::of_one(run_id_, client_address_of(config_)).nodes;
    if (config_.import.source.empty() && picture.self().clients.has_port()) picture.place = 0;
    return picture;
  }
  const SharedView view = ring_->view();
  const Topology& topology = *view->epoch;
  picture.nodes = ClusterMap::nodes_of(topology, ring_->identity(), *view);
  for (Node& node : picture.nodes) node.is_up &= view->nodes[node.index].may_read();
  const auto name = [&picture](NodeIndex index) {
    const auto found = std::ranges::find(picture.nodes, index, &Node::index);
    if (found == picture.nodes.end() || !found->is_up) return false;
    picture.place = static_cast<size_t>(found - picture.nodes.begin());
    return true;
  };
  const uint16_t dc = topology.serving_dc(ring_->self());
  const bool needs_leader = ring_->rule_of(*view, /*write=*/true).has_leader();
  for (size_t i = 0; i < view->leaders->by_group.size(); ++i) {
    const Group& group = view->leaders->groups->all()[i];
    const Leaders::OfGroup& of = view->leaders->by_group[i];
    if (group.dc != dc || (needs_leader && !of.has_majority)) continue;
    if (needs_leader) picture.epoch = of.term;
    // An election or a handover moves clients once, when it is over.
    if (needs_leader && (name(of.node) || (last_master_ && name(last_master_->index)))) break;
    if (name(view->primary_of(topology, dc, group.ranges.front().first))) break;
    if (std::ranges::any_of(group.members, name)) break;
  }
  return picture;
}

Sentinel::Picture Sentinel::look() {
  const std::lock_guard lock(mutex_);
  Picture now = draw();
  if (ring_ == nullptr) return now;
  for (const bool is_tls : {false, true}) announce(now, is_tls);
  last_nodes_ = now.nodes;
  if (now.master() != nullptr) last_master_ = *now.master();
  return now;
}

std::optional<Sentinel::Picture> Sentinel::roles() {
  if (!config_.sentinel.replica_role || config_.ring.redis_cluster) return std::nullopt;
  Picture picture = look();
  if (picture.master() == nullptr) return std::nullopt;
  return picture;
}

void Sentinel::announce(const Picture& now, bool is_tls) const {
  if (!last_master_) return;
  const auto publish = [&](std::string_view channel, const std::string& message) {
    channels_.publish(ChannelKind::kChannel, channel, message,
                      is_tls ? Speaker::kTlsSentinel : Speaker::kSentinel);
  };
  const auto describe = [&](const Node& node, const Node& master) {
    const std::string service = now.name + " " + address_words(master, is_tls);
    if (node.index == master.index) return "master " + service;
    return "slave " + address_words(node, is_tls, ':') + " " + address_words(node, is_tls) + " @ " +
           service;
  };
  for (const Node& node : now.nodes) {
    const auto before = std::ranges::find(last_nodes_, node.index, &Node::index);
    const bool is_known = before != last_nodes_.end() && before->clients.has_port();
    if (node.is_up == (is_known && before->is_up)) continue;
    publish(!is_known ? "+slave" : node.is_up ? "-sdown" : "+sdown", describe(node, *last_master_));
  }
  const Node* master = now.master();
  if (master == nullptr || master->clients == last_master_->clients) return;
  publish("+switch-master", now.name + " " + address_words(*last_master_, is_tls) + " " +
                                address_words(*master, is_tls));
  for (const Node& node : now.replicas()) publish("+slave", describe(node, *master));
}

}  // namespace dyno
