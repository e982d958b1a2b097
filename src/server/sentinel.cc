// SPDX-License-Identifier: Apache-2.0
#include "src/server/sentinel.h"

#include <algorithm>
#include <utility>

#include "engine/base/system_clock.h"
#include "src/clients/channels.h"
#include "src/config/config.h"
#include "src/peers/ring_node.h"

namespace dyno {
namespace {

constexpr int64_t kSwitchDelayUs = 400'000;
// Nodes notice a change at different times, and clients need a moment to leave.
constexpr int64_t kSwitchHoldUs = 3 * kSwitchDelayUs;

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

Sentinel::Picture Sentinel::draw_single() const {
  Picture picture;
  picture.name = config_.sentinel.master_name.get();
  picture.nodes = ClusterMap::of_one(run_id_, client_address_of(config_)).nodes;
  if (config_.import.source.empty() && picture.self().clients.has_port()) picture.place = 0;
  return picture;
}

Sentinel::Picture Sentinel::draw(const View& view) const {
  Picture picture;
  picture.name = config_.sentinel.master_name.get();
  const Topology& topology = *view.epoch;
  picture.nodes = ClusterMap::nodes_of(topology, ring_->identity(), view);
  for (Node& node : picture.nodes) node.is_up &= view.nodes[node.index].may_read();
  const auto name = [&picture](NodeIndex index) {
    const auto found = std::ranges::find(picture.nodes, index, &Node::index);
    if (found == picture.nodes.end() || !found->is_up) return false;
    picture.place = static_cast<size_t>(found - picture.nodes.begin());
    return true;
  };
  const uint16_t dc = topology.serving_dc(ring_->self());
  const bool needs_leader = ring_->rule_of(view, /*write=*/true).has_leader();
  for (size_t i = 0; i < view.leaders->by_group.size(); ++i) {
    const Group& group = view.leaders->groups->all()[i];
    const Leaders::OfGroup& of = view.leaders->by_group[i];
    if (group.dc != dc || (needs_leader && !of.has_majority)) continue;
    if (needs_leader) picture.epoch = of.term;
    // An election or a handover moves clients once, when it is over.
    if (needs_leader && (name(of.node) || (last_master_ && name(last_master_->index)))) break;
    if (name(view.primary_of(topology, dc, group.ranges.front().first))) break;
    if (std::ranges::any_of(group.members, name)) break;
  }
  return picture;
}

Sentinel::Picture Sentinel::look() {
  if (ring_ == nullptr) return draw_single();
  const std::lock_guard lock(mutex_);
  const SharedView view = ring_->view();
  const int64_t now_us = monotonic_us();
  Picture now = draw(*view);
  put_off_switch(*view, now_us, &now);
  for (const bool is_tls : {false, true}) announce(now, is_tls);
  prompt(*view, now_us, now);
  last_nodes_ = now.nodes;
  if (now.master() != nullptr) last_master_ = *now.master();
  return now;
}

// All nodes must judge alike, and those of sentinel.listen are in no count.
bool Sentinel::has_listeners() const {
  return config_.sentinel.port != 0 ||
         channels_.is_heard_in_ring(ChannelKind::kChannel, "+switch-master");
}

bool Sentinel::shows_roles() const {
  return config_.sentinel.replica_role && !config_.ring.redis_cluster;
}

void Sentinel::put_off_switch(const View& view, int64_t now_us, Picture* now) {
  int64_t due_us = std::exchange(switch_due_us_, 0);
  if (!last_master_ || now->master() == nullptr || now->master()->index == last_master_->index)
    return;
  const auto former = std::ranges::find(now->nodes, last_master_->index, &Node::index);
  if (former == now->nodes.end()) return;
  const View::NodeView& seen = view.nodes[former->index];
  if (seen.state == NodeState::kDown || seen.is_being_filled()) return;
  if (due_us == 0) {
    if (!has_listeners()) return;
    due_us = now_us + kSwitchDelayUs;
    if (former->is_self) hold_.begin(now_us + kSwitchHoldUs);
  }
  if (now_us >= due_us) return;
  switch_due_us_ = due_us;
  former->is_up = true;
  now->place = static_cast<size_t>(former - now->nodes.begin());
}

void Sentinel::prompt(const View& view, int64_t now_us, const Picture& now) {
  std::vector<NodeIndex> heard;
  for (const Node& node : now.nodes) {
    if (view.nodes[node.index].state != NodeState::kDown) heard.push_back(node.index);
  }
  const bool has_new_roles = shows_roles() && last_master_ && now.master() != nullptr &&
                             now.master()->index != last_master_->index;
  if (has_new_roles || !std::ranges::includes(heard, last_heard_)) prompts_.note_change(now_us);
  if (has_new_roles && now.is_master()) prompts_.note_promotion();
  last_heard_ = std::move(heard);
  prompts_.look(now_us);
}

std::optional<Sentinel::Node> Sentinel::followed() {
  if (ring_ == nullptr) return std::nullopt;
  if (const std::shared_ptr<const ClusterMap> map = ring_->cluster_map()) {
    const size_t master = map->nodes[map->self()].master;
    return master == ClusterMap::kNobody ? std::nullopt : std::optional(map->nodes[master]);
  }
  if (!shows_roles()) return std::nullopt;
  const Picture picture = look();
  if (picture.master() == nullptr || picture.is_master()) return std::nullopt;
  return *picture.master();
}

// The nodes that it reaches share its plight. It learns the ports of others only when they greet
// it, but nodes on different hosts mostly have the same.
Sentinel::Node Sentinel::guess_master(const Picture& picture) {
  const Node& own = picture.self();
  std::vector<Node> candidates;
  for (Node node : picture.nodes) {
    if (node.is_self || node.is_up) continue;
    if (!node.clients.has_port() && node.clients.host != own.clients.host) {
      node.clients.port = own.clients.port;
      node.clients.tls_port = own.clients.tls_port;
    }
    if (node.clients.has_port()) candidates.push_back(std::move(node));
  }
  const std::lock_guard lock(mutex_);
  return candidates.empty() ? own : candidates[guesses_++ % candidates.size()];
}

int64_t Sentinel::moving_time_us() {
  return look().is_master() && has_listeners() ? kSwitchHoldUs : 0;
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
