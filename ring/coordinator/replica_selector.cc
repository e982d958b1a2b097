// SPDX-License-Identifier: Apache-2.0
#include "ring/coordinator/replica_selector.h"

#include <algorithm>
#include <memory>

#include "protocol/contains.h"
#include "ring/coordinator/error_replies.h"

namespace dyno {
namespace {

constexpr std::string_view kCrossSlot =
    "CROSSSLOT Keys in request don't hash to the same slot, and no node owns all of them";

}  // namespace

ReplicaSelector::ReplicaSelector(const Topology& topology, NodeIndex self,
                                 const CoordinatorOptions& options, Streams& streams)
    : topology_(topology),
      self_(self),
      hash_(options.hash),
      may_leave_dc_(options.may_leave_dc),
      streams_(streams) {
  follow();
  auto view = std::make_shared<View>();
  view->nodes.resize(topology.nodes().size());
  view_ = std::move(view);
}

void ReplicaSelector::follow() {
  dc_ = topology_.serving_dc(self_);
  const std::vector<RackNumber>& racks = topology_.dcs()[dc_].racks;
  near_rack_ = contains(racks, own().rack_number) ? own().rack_number : racks[self_ % racks.size()];
  links_.resize(topology_.nodes().size());
  rules_ = LevelRules(topology_, dc_, may_leave_dc_);
}

void ReplicaSelector::set_view(SharedView view) {
  view_ = std::move(view);
  sole_primary_ = kNoNode;
  uint16_t least = View::kNoCandidate;
  for (const RackNumber rack : topology_.dcs()[dc_].racks) {
    for (const NodeIndex node : topology_.rack(rack).nodes) {
      if (view_->nodes[node].primary_rank >= least) continue;
      least = view_->nodes[node].primary_rank;
      sole_primary_ = topology_.owns_all(node) ? node : kNoNode;
    }
  }
  if (view_->leaders == nullptr) return;
  const Leaders& leaders = *view_->leaders;
  const bool has_one_group = std::ranges::count(leaders.groups->all(), dc_, &Group::dc) == 1;
  sole_leader_ = has_one_group ? leader_of(0).node : kNoNode;
}

void ReplicaSelector::link_up(Now now, NodeIndex node, uint32_t incarnation) {
  Link& link = links_[node];
  link.is_up = true;
  if (std::exchange(link.incarnation, incarnation) != incarnation) link.since_us = now.mono_us;
}

bool ReplicaSelector::can_run(NodeIndex node, bool write) const {
  const View::NodeView& seen = view_->nodes[node];
  if (node != self_ && !links_[node].is_up) return false;
  return write ? seen.may_write() : seen.may_read();
}

bool ReplicaSelector::is_resting(NodeIndex node) const {
  return (node == self_ || links_[node].is_up) && view_->nodes[node].is_resting();
}

bool ReplicaSelector::accepts(NodeIndex node, const Request& request) const {
  if (request.is_under_locks && (is_resting(node) || can_run(node, true))) return true;
  return can_run(node, request.write) || (request.is_inquiry && !request.write && is_resting(node));
}

bool ReplicaSelector::takes_part(NodeIndex node, bool write) const {
  if (!write) return can_run(node, false);
  if (can_run(node, true)) return true;
  // A node whose disk fails serves reads, but its acks count for nothing.
  const StreamSender* sender = streams_.to(node);
  return can_run(node, false) && (sender == nullptr || !sender->is_unlogged());
}

bool ReplicaSelector::awaits_handoff(std::span<const Token> tokens, bool of_all_racks) const {
  return std::ranges::any_of(own().sharers, [&](NodeIndex node) {
    const auto has_run = [&](Token token) {
      return topology_.other_owner(rack_of(node), token) == node;
    };
    return view_->nodes[node].owes_handoff &&
           (of_all_racks || rack_of(node) == own().rack_number) &&
           std::ranges::any_of(tokens, has_run);
  });
}

bool ReplicaSelector::belong_together(std::span<const Token> tokens) const {
  return std::ranges::all_of(topology_.dcs()[dc_].racks, [&](RackNumber rack) {
    return owner_of_all(rack, tokens) != kNoNode;
  });
}

bool ReplicaSelector::spans_logs(std::span<const Token> tokens, bool write, Level level) const {
  return tokens.size() > 1 && write && rule(level).has_leader() && sole_leader_ == kNoNode &&
         !belong_together(tokens);
}

NodeIndex ReplicaSelector::owner_of_all(RackNumber rack, std::span<const Token> tokens) const {
  NodeIndex owner = topology_.owner(rack, tokens.front());
  for (Token token : tokens.subspan(1)) {
    if (topology_.owner(rack, token) != owner) return kNoNode;
  }
  return owner;
}

bool ReplicaSelector::has_owner_of_all(std::span<const Token> tokens) const {
  return std::ranges::any_of(topology_.dcs()[dc_].racks, [&](RackNumber rack) {
    return owner_of_all(rack, tokens) != kNoNode;
  });
}

ReplicaSelector::Runner ReplicaSelector::primary_of(Token token) const {
  const uint16_t near = dc_;
  NodeIndex node = view_->primary_of(topology_, near, token);
  if (node != kNoNode) return {Runner::kOne, node};
  const auto is_normal = [&](RackNumber rack) {
    return view_->nodes[topology_.owner(rack, token)].state == NodeState::kNormal;
  };
  if (std::ranges::any_of(topology_.dcs()[near].racks, is_normal)) return {Runner::kSoon};
  for (uint16_t dc = 0; may_leave_dc_ && dc < topology_.dcs().size(); ++dc) {
    node = view_->primary_of(topology_, dc, token);
    if (node != kNoNode) return {Runner::kOne, node};
  }
  return {};
}

ReplicaSelector::Runner ReplicaSelector::leader_of(Token token) const {
  if (view_->leaders == nullptr) return {};
  const Leaders::OfGroup& group =
      view_->leaders->by_group[view_->leaders->groups->find(dc_, token)];
  // Another leader may reach members that this node does not.
  if (group.node != kNoNode && (group.has_majority || group.node != self_)) {
    return {Runner::kOne, group.node};
  }
  if (group.has_majority) return {Runner::kSoon};
  for (uint16_t dc = 0; may_leave_dc_ && group.members_up == 0 && dc < topology_.dcs().size();
       ++dc) {
    const NodeIndex node = dc == dc_ ? kNoNode : far_runner(dc, token);
    if (node != kNoNode) return {Runner::kOne, node};
  }
  return {};
}

bool ReplicaSelector::has_read_leases(Level level) const {
  return rule(level).has_leader() && !rule(level).awaits_other_dcs && view_->leaders != nullptr &&
         view_->leaders->has_read_leases;
}

NodeIndex ReplicaSelector::follower_in_rack(std::span<const Token> tokens, Level level) const {
  if (!has_read_leases(level) || !belong_together(tokens)) return kNoNode;
  const NodeIndex node = topology_.owner(near_rack_, tokens.front());
  const NodeIndex leader = leader_of(tokens.front()).node;
  const bool follows = node != self_ && node != leader && leader != kNoNode && leader != self_;
  return follows && links_[node].is_up && can_run(node, /*write=*/false) ? node : kNoNode;
}

const SharedReadLease* ReplicaSelector::read_lease(std::span<const Token> tokens,
                                                   Level level) const {
  if (!has_read_leases(level)) return nullptr;
  const Leaders& leaders = *view_->leaders;
  const size_t group = leaders.groups->find(dc_, tokens.front());
  if (group == Groups::kNone) return nullptr;
  const SharedReadLease& lease = leaders.by_group[group].read_lease;
  const auto is_covered = [&](Token token) { return leaders.groups->all()[group].covers(token); };
  if (lease == nullptr || !std::ranges::all_of(tokens.subspan(1), is_covered)) return nullptr;
  lease->note_reader();
  return lease->may_cover(tokens) ? &lease : nullptr;
}

NodeIndex ReplicaSelector::far_runner(uint16_t dc, Token token) const {
  const std::vector<RackNumber>& racks = topology_.dcs()[dc].racks;
  if (racks.empty() || view_->leaders == nullptr) return kNoNode;
  const NodeIndex node =
      racks.size() == 1 ? topology_.owner(racks.front(), token) : view_->leaders->of(dc, token);
  return node != kNoNode && can_run(node, /*write=*/false) ? node : kNoNode;
}

ReplicaSelector::Runner ReplicaSelector::runner_of(std::span<const Token> tokens,
                                                   Level level) const {
  const auto runner = [&](Token token) {
    return rule(level).has_leader() ? leader_of(token) : primary_of(token);
  };
  Runner all = runner(tokens.front());
  for (const Token token : tokens.subspan(1)) {
    const Runner each = runner(token);
    if (each.kind > all.kind) all = each;
    if (all.kind == Runner::kOne && each.node != all.node) all = {Runner::kSeveral};
  }
  return all;
}

bool ReplicaSelector::is_runner(std::span<const Token> tokens, bool write, Level level) const {
  if (view_->awaits_handoff && awaits_handoff(tokens, /*of_all_racks=*/true)) return false;
  if (rule(level).has_leader()) {
    const auto leads = [this](Token token) { return leader_of(token).node == self_; };
    return can_run(self_, write) && (sole_leader_ == self_ || std::ranges::all_of(tokens, leads)) &&
           !(write && std::ranges::any_of(leader_states()->all, &LeaderState::is_full));
  }
  if (view_->is_primary_of_own) return owner_of_all(own().rack_number, tokens) == self_;
  return std::ranges::all_of(
      tokens, [this](Token token) { return view_->is_settled_primary(topology_, self_, token); });
}

NodeIndex ReplicaSelector::choose_in(uint16_t dc_index, std::span<const Token> tokens, bool write,
                                     std::span<const NodeIndex> but, Token by) const {
  RackSet healthy;
  for (RackNumber rack : topology_.dcs()[dc_index].racks) {
    NodeIndex owner = owner_of_all(rack, tokens);
    if (owner != kNoNode && can_run(owner, write) && !contains(but, owner)) healthy.insert(rack);
  }
  RackNumber rack = topology_.preferred_rack(dc_index, slot_of(by), healthy);
  return rack == 0 ? kNoNode : owner_of_all(rack, tokens);
}

NodeIndex ReplicaSelector::choose(std::span<const Token> tokens, bool write, Level level,
                                  std::span<const NodeIndex> but) const {
  Token by = tokens.front();
  if (const NodeIndex near = owner_of_all(near_rack_, tokens); near != kNoNode) {
    if (can_run(near, write) && !contains(but, near)) return near;
    // One rack stands in for all its keys, so that a command on several sees what those on each of
    // them have written.
    by = topology_.node(near).tokens.front();
  }
  NodeIndex node = choose_in(dc_, tokens, write, but, by);
  if (node != kNoNode || !may_leave_dc_) return node;
  // While any of the keys is served here, another data center would run the request without knowing
  // of that.
  for (size_t i = 0; i < tokens.size(); ++i) {
    if (choose_in(dc_, tokens.subspan(i, 1), write, but, by) != kNoNode) return kNoNode;
  }
  for (uint16_t dc = 0; dc < topology_.dcs().size() && node == kNoNode; ++dc) {
    if (dc == dc_) continue;
    const bool has_leader = level != Level::kDcOne && topology_.dcs()[dc].racks.size() > 1;
    node = has_leader ? far_runner(dc, tokens.front()) : choose_in(dc, tokens, write, but, by);
    if (contains(but, node)) node = kNoNode;
  }
  return node;
}

NodeIndex ReplicaSelector::next_node(const Request& request, std::span<const Token> tokens,
                                     std::span<const NodeIndex> tried) const {
  const NodeIndex only = request.only_node;
  if (only == kNoNode) return choose(tokens, request.write, request.level, tried);
  return accepts(only, request) && !contains(tried, only) ? only : kNoNode;
}

NodeIndex ReplicaSelector::other_replica(Token token) const {
  return choose_in(dc_, {&token, 1}, /*write=*/false, {&self_, 1}, token);
}

// Tokens with the same owners have the same runner, whichever that is.
uint32_t ReplicaSelector::companions(Token token, Level level) const {
  const uint32_t owners = topology_.owner_set(slot_of(token));
  return owners == 0 ? 0 : owners << 16 | (rule(level).has_one_runner() ? kNoNode : self_);
}

Plan ReplicaSelector::plan(std::span<const Token> tokens, bool write, bool may_split,
                           Level level) const {
  Plan plan;
  if (tokens.empty()) {
    plan.kind = Plan::Kind::kLocal;
    return plan;
  }
  level = in_force(level);
  if (rule(level).has_one_runner()) return plan_at_runner(tokens, write, may_split, level);
  const bool waits = rule(level).awaits_streams(write);
  if (can_run(self_, write) && runs_here(tokens)) {
    plan.kind = waits ? Plan::Kind::kBegin : Plan::Kind::kLocal;
    return plan;
  }
  if (may_split && tokens.size() > 1) return split(tokens, write, level);
  NodeIndex node = choose(tokens, write, level, {});
  if (node == kNoNode) {
    plan.refusal = has_owner_of_all(tokens) ? refusal_for(tokens) : resp_error(kCrossSlot);
  } else {
    plan.kind =
        node == self_ && !waits && runs_here(tokens) ? Plan::Kind::kLocal : Plan::Kind::kBegin;
  }
  return plan;
}

Plan ReplicaSelector::plan_at_runner(std::span<const Token> tokens, bool write, bool may_split,
                                     Level level) const {
  Plan plan;
  if (!may_split && spans_logs(tokens, write, level)) {
    plan.refusal = resp_error(kCrossSlot);
    return plan;
  }
  const bool is_here = is_runner(tokens, write, level) && !spans_logs(tokens, write, level);
  // The coordinator refuses a write that too few could store.
  const auto lacks_disk = [this](NodeIndex node) {
    return view_->nodes[node].state == NodeState::kFenced && !takes_part(node, /*write=*/true);
  };
  const bool is_inline =
      is_here && !rule(level).awaits_streams(write) &&
      !(write && rule(level).has_leader() && std::ranges::any_of(own().sharers, lacks_disk));
  plan.kind = is_inline ? Plan::Kind::kLocal : Plan::Kind::kBegin;
  if (is_here || tokens.size() == 1) return plan;
  if (may_split) return split(tokens, write, level);
  if (!has_owner_of_all(tokens) || runner_of(tokens, level).kind == Runner::kSeveral) {
    plan.kind = Plan::Kind::kRefuse;
    plan.refusal = resp_error(kCrossSlot);
  }
  return plan;
}

NodeIndex ReplicaSelector::part_of(Token token, bool write, Level level) const {
  if (!rule(level).has_one_runner()) return choose({&token, 1}, write, level, {});
  const Runner runner = runner_of({&token, 1}, level);
  return runner.kind == Runner::kSoon ? topology_.owner(near_rack_, token) : runner.node;
}

Plan ReplicaSelector::split(std::span<const Token> tokens, bool write, Level level) const {
  Plan plan;
  const bool is_by_group = spans_logs(tokens, write, level);
  std::vector<std::pair<NodeIndex, size_t>> nodes;
  for (uint32_t i = 0; i < tokens.size(); ++i) {
    NodeIndex node = part_of(tokens[i], write, level);
    if (node == kNoNode) {
      plan.groups.clear();
      plan.refusal = refusal_for(tokens.subspan(i, 1), write, level);
      return plan;
    }
    const std::pair place(node, is_by_group ? view_->leaders->groups->find(dc_, tokens[i]) : 0);
    auto found = std::find(nodes.begin(), nodes.end(), place);
    auto group = static_cast<size_t>(found - nodes.begin());
    if (found == nodes.end()) {
      nodes.push_back(place);
      plan.groups.emplace_back();
    }
    plan.groups[group].push_back(i);
  }
  plan.kind = nodes.size() > 1 ? Plan::Kind::kScatter : Plan::Kind::kBegin;
  return plan;
}

std::string ReplicaSelector::refusal_for(std::span<const Token> tokens, bool write,
                                         Level level) const {
  if (!rule(level).has_leader() || view_->leaders == nullptr ||
      view_->nodes[self_].is_being_filled()) {
    return refusal_for(tokens);
  }
  const Leaders& leaders = *view_->leaders;
  for (const Token token : tokens) {
    const size_t group = leaders.groups->find(dc_, token);
    const Leaders::OfGroup& of = leaders.by_group[group];
    if (of.has_majority || of.members_up == 0) continue;
    const size_t needed = leaders.groups->all()[group].quorum(topology_);
    return refusal_without_quorum(level, write, std::min(of.members_up, needed - 1), needed);
  }
  return refusal_for(tokens);
}

std::string ReplicaSelector::refusal_for_all(Level level) const {
  if (!rule(level).is_quorum() || view_->leaders == nullptr) return "";
  for (const Group& group : view_->leaders->groups->all()) {
    const Token token = group.ranges.front().first;
    if (group.dc != dc_) {
      const bool is_away = rule(level).awaits_other_dcs && far_runner(group.dc, token) == kNoNode;
      if (is_away) return std::string(kSafeQuorumError);
    } else if (rule(level).has_leader() &&
               !view_->leaders->by_group[view_->leaders->groups->find(dc_, token)].has_majority) {
      return refusal_for({&token, 1}, /*write=*/false, level);
    }
  }
  return "";
}

std::string ReplicaSelector::refusal_for(std::span<const Token> tokens) const {
  const View::NodeView& seen = view_->nodes[self_];
  if (seen.is_being_filled()) {
    return resp_error("LOADING Dyno is filling its memory from its replicas");
  }
  if (seen.state == NodeState::kFenced) {
    return resp_error(
        "TRYAGAIN this node writes nothing: its clock is too far off, or its disk is full");
  }
  return resp_error("CLUSTERDOWN no live owner for slot " +
                    std::to_string(slot_of(tokens.front())) + " in " + topology_.dcs()[dc_].name);
}

}  // namespace dyno
