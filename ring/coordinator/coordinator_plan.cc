// SPDX-License-Identifier: Apache-2.0
//
// The part of the coordinator that decides where a request runs, and when a write may.
#include <algorithm>

#include "protocol/contains.h"
#include "ring/coordinator/coordinator.h"
#include "ring/core/planted_fault.h"

namespace dyno {
namespace {

constexpr std::string_view kCrossSlot =
    "CROSSSLOT Keys in request don't hash to the same slot, and no node owns all of them";

}  // namespace

bool Coordinator::can_run(NodeIndex node, bool write) const {
  const View::NodeView& seen = view_->nodes[node];
  if (node != self_ && !linked_[node]) return false;
  return write ? seen.may_write() : seen.may_read();
}

bool Coordinator::is_resting(NodeIndex node) const {
  return (node == self_ || linked_[node]) && view_->nodes[node].is_resting();
}

bool Coordinator::accepts(NodeIndex node, const Request& request) const {
  return can_run(node, request.write) || (request.is_inquiry && !request.write && is_resting(node));
}

bool Coordinator::is_quorum(Level level) const {
  if (level == Level::kDcOne) return false;
  if (level == Level::kDcEachSafeQuorum) return topology_.racks().size() > 1;
  return topology_.dcs()[topology_.node(self_).dc_index].racks.size() > 1;
}

NodeIndex Coordinator::origin(Token token) const {
  uint16_t dc_index = topology_.node(self_).dc_index;
  return topology_.owner(topology_.preferred_rack(dc_index, slot_of(token)), token);
}

bool Coordinator::is_settled(Now now, std::span<const Token> tokens) const {
  return leases_.is_settled(now, view_->known) &&
         std::all_of(tokens.begin(), tokens.end(),
                     [this](Token token) { return origin(token) == self_; });
}

NodeIndex Coordinator::owner_of_all(RackNumber rack, std::span<const Token> tokens) const {
  NodeIndex owner = topology_.owner(rack, tokens.front());
  for (Token token : tokens.subspan(1)) {
    if (topology_.owner(rack, token) != owner) return kNoNode;
  }
  return owner;
}

NodeIndex Coordinator::choose_in(uint16_t dc_index, std::span<const Token> tokens, bool write,
                                 std::span<const NodeIndex> but, Token by) const {
  RackSet healthy;
  for (RackNumber rack : topology_.dcs()[dc_index].racks) {
    NodeIndex owner = owner_of_all(rack, tokens);
    if (owner != kNoNode && can_run(owner, write) && !contains(but, owner)) healthy.insert(rack);
  }
  RackNumber rack = topology_.preferred_rack(dc_index, slot_of(by), healthy);
  return rack == 0 ? kNoNode : owner_of_all(rack, tokens);
}

NodeIndex Coordinator::runner(Token token) const {
  const NodeIndex usual = origin(token);
  if (can_run(usual, true)) return usual;
  return choose_in(topology_.node(self_).dc_index, {&token, 1}, true, {}, token);
}

NodeIndex Coordinator::choose(std::span<const Token> tokens, bool write, Level level,
                              std::span<const NodeIndex> but) const {
  const Topology::Node& own = topology_.node(self_);
  const bool has_origin = write && is_quorum(level);
  Token by = tokens.front();
  if (const NodeIndex near = has_origin ? kNoNode : owner_of_all(own.rack_number, tokens);
      near != kNoNode) {
    if (can_run(near, write) && !contains(but, near)) return near;
    // One rack stands in for all its keys, so that a command on several sees what those on each of
    // them have written.
    by = topology_.node(near).tokens.front();
  }
  const bool is_usual = has_origin && tokens.size() == 1 && but.empty();
  NodeIndex node = is_usual ? runner(by) : choose_in(own.dc_index, tokens, write, but, by);
  if (node != kNoNode || !options_.may_leave_dc) return node;
  // While any of the keys is served here, another data center would run the request without knowing
  // of that. A quorum request that was refused here is not served there either.
  const auto failed = is_quorum(level) ? std::span<const NodeIndex>() : but;
  for (size_t i = 0; i < tokens.size(); ++i) {
    if (choose_in(own.dc_index, tokens.subspan(i, 1), write, failed, by) != kNoNode) return kNoNode;
  }
  for (uint16_t dc = 0; dc < topology_.dcs().size() && node == kNoNode; ++dc) {
    if (dc != own.dc_index) node = choose_in(dc, tokens, write, but, by);
  }
  return node;
}

NodeIndex Coordinator::next_node(const Operation& op) const {
  const NodeIndex only = op.request.only_node;
  if (only == kNoNode) return choose(op.tokens, op.request.write, op.request.level, op.tried);
  return accepts(only, op.request) && !contains(op.tried, only) ? only : kNoNode;
}

uint32_t Coordinator::companions(Token token, bool write, Level level) const {
  const uint32_t owners = topology_.owner_set(slot_of(token));
  // At the safe levels, one write that meets a later one fails the whole request.
  if (owners == 0 || (write && is_safe(level))) return 0;
  const bool has_origin = write && is_quorum(level);
  const NodeIndex node = has_origin ? runner(token) : self_;
  return node == kNoNode ? 0 : owners << 16 | node;
}

Plan Coordinator::plan(std::span<const Token> tokens, bool write, bool may_split,
                       Level level) const {
  Plan plan;
  if (tokens.empty()) {
    plan.kind = Plan::Kind::kLocal;
    return plan;
  }
  bool quorum = is_quorum(level);
  if (!quorum && can_run(self_, write) &&
      owner_of_all(topology_.node(self_).rack_number, tokens) == self_) {
    plan.kind = Plan::Kind::kLocal;
    return plan;
  }
  if (quorum && tokens.size() == 1) {
    // It waits for other nodes wherever it runs, so begin() chooses the node, or refuses.
    plan.kind = Plan::Kind::kBegin;
    return plan;
  }
  if (may_split && tokens.size() > 1) return split(tokens, write, level);
  NodeIndex node = choose(tokens, write, level, {});
  if (node == kNoNode) {
    auto has_owner = [&](RackNumber rack) { return owner_of_all(rack, tokens) != kNoNode; };
    const auto& racks = topology_.dcs()[topology_.node(self_).dc_index].racks;
    plan.refusal = std::ranges::any_of(racks, has_owner) ? refusal_for(tokens) : error(kCrossSlot);
  } else {
    plan.kind = node == self_ && !quorum ? Plan::Kind::kLocal : Plan::Kind::kBegin;
  }
  return plan;
}

Plan Coordinator::split(std::span<const Token> tokens, bool write, Level level) const {
  Plan plan;
  std::vector<NodeIndex> nodes;
  for (uint32_t i = 0; i < tokens.size(); ++i) {
    NodeIndex node = choose(tokens.subspan(i, 1), write, level, {});
    if (node == kNoNode) {
      plan.groups.clear();
      plan.refusal = refusal_for(tokens.subspan(i, 1));
      return plan;
    }
    auto found = std::find(nodes.begin(), nodes.end(), node);
    auto group = static_cast<size_t>(found - nodes.begin());
    if (found == nodes.end()) {
      nodes.push_back(node);
      plan.groups.emplace_back();
    }
    plan.groups[group].push_back(i);
  }
  plan.kind = nodes.size() > 1 ? Plan::Kind::kScatter : Plan::Kind::kBegin;
  return plan;
}

std::string Coordinator::refusal_for(std::span<const Token> tokens) const {
  const View::NodeView& seen = view_->nodes[self_];
  if (seen.is_being_filled()) {
    return error("LOADING Dyno is filling its memory from its replicas");
  }
  if (seen.state == NodeState::kFenced) {
    return error(
        "TRYAGAIN this node writes nothing: its clock is too far off, or its disk is full");
  }
  const Topology::Node& own = topology_.node(self_);
  return error("CLUSTERDOWN no live owner for slot " + std::to_string(slot_of(tokens.front())) +
               " in " + topology_.dcs()[own.dc_index].name);
}

// --- When a write may run -----------------------------------------------------------------------

// Begins to compare before a write, once no other node may run a write on its keys unasked.
void Coordinator::stand_in(Now now, uint64_t id, Operation& op) {
  op.free_us = now.mono_us;
  if (op.rank.rack == 0) {
    // By the wall clock, the writes of a node that is ahead would always come last.
    op.rank = {std::max(now.unix_ms, stamp_ms(store_.clock())), topology_.node(self_).rack_number};
    op.ranked_us = now.mono_us;
  }
  op.reserves_us = std::max(op.reserves_us, leases_.reservations().first_us(now, op.tokens));
  for (Token token : op.tokens) {
    NodeIndex node = origin(token);
    bool is_there = contains(op.stands_in, node);
    if (node == self_ || is_there) continue;
    op.stands_in.push_back(node);
    op.free_us = std::max(op.free_us, leases_.stand_in(node));
  }
  if (!op.stands_in.empty()) ++counts_.stood_in;
  op.free_us <= now.mono_us ? begin_comparing(now, id, op) : wait_for_turn(id, op, op.free_us);
}

void Coordinator::end_standing_in(Operation& op) {
  for (NodeIndex node : op.stands_in) leases_.end_standing_in(node);
  op.stands_in.clear();
  if (std::exchange(op.claims, false)) leases_.reservations().unclaim(op.tokens, op.rank);
}

// Another rack runs the writes of these keys at present. As a rule, it is to do so from now on, and
// this node has just heard of that.
void Coordinator::give_way(Now now, uint64_t id, Operation& op) {
  if (choose(op.tokens, true, op.request.level, op.tried) == self_) {
    return wait_for_turn(id, op, next_try_us(now, op));
  }
  end_standing_in(op);
  unreserve(op);
  if (op.asker.is_client) return start(now, id, op);
  finish(id, Outcome::kElsewhere, error("TRYAGAIN another node runs the writes of these keys"));
}

// When a write that was refused a slot asks again. Those behind it wait meanwhile, but a crowd that
// waits for long must not keep its thread busy.
int64_t Coordinator::next_try_us(Now now, const Operation& op) {
  constexpr int64_t kPauseMinUs = 2 * kMicrosPerMs;
  constexpr int64_t kPauseMaxUs = 20 * kMicrosPerMs;
  constexpr int64_t kWaitedShare = 16;
  const int64_t waited_us = now.mono_us - op.ranked_us;
  return now.mono_us + std::clamp(waited_us / kWaitedShare, kPauseMinUs, kPauseMaxUs);
}

// Others need not keep its slots meanwhile, and it does not ask them again.
void Coordinator::wait_for_turn(uint64_t id, Operation& op, int64_t free_us) {
  unreserve(op);
  op.again_us = kNever;
  op.phase = Phase::kWaiting;
  op.free_us = free_us;
  hedges_.add(free_us, id);
}

// Enough racks have answered and reserved the slots, unless this node has yielded meanwhile.
void Coordinator::run_reserved(Now now, uint64_t id, Operation& op) {
  if (op.is_withdrawn && now.mono_us - op.ranked_us > kLastPopsUs) return end_withdrawn(id);
  if (is_planted(PlantedFault::kNoReservations)) return run(id, op);
  op.has_reserved =
      leases_.reservations().run(op.tokens, turn_at(op, self_), op.asked_us + op.reserves_us);
  op.has_reserved ? run(id, op) : wait_for_turn(id, op, next_try_us(now, op));
}

// It takes only what another write adds here, and must not keep other racks from writing meanwhile.
void Coordinator::blocked(uint64_t run) {
  paused(run);
  Operation& op = *operations_.find(run);
  if (std::exchange(op.has_reserved, false)) leases_.reservations().ran(op.tokens);
  end_standing_in(op);
  unreserve(op);
}

// The data centers do not exclude each other's writes.
int64_t Coordinator::reserve_for(Now now, NodeIndex from, const Compare& compare,
                                 const Reserve& reserve, int64_t since_ms) {
  const Topology::Node& asker = topology_.node(from);
  if (asker.dc_index != topology_.node(self_).dc_index) return 1;
  std::vector<Token> tokens;
  for (const KeyVersion& key : compare.keys) {
    tokens.push_back(token_of(key.name.key, options_.hash));
  }
  return leases_.reservations().reserve(now, tokens, {since_ms, asker.rack_number},
                                        reserve.for_ms * kMicrosPerMs, reserve.asked_us);
}

bool Coordinator::is_shut_out(const Operation& op) const {
  Quorum rest = op.quorum;
  for (const auto& [node, index] : op.later) {
    if (index == kNoKey) rest.failed(topology_.node(node).rack_number);
  }
  return !rest.possible();
}

// The write has reached enough racks, or was not applied: nobody need keep its slots any longer.
void Coordinator::unreserve(Operation& op) {
  if (std::exchange(op.has_asked, false))
    send_releases(leases_.reservations().ended(op.tokens, op.asked_us));
}

void Coordinator::send_releases(std::vector<Unreserve> releases) {
  for (Unreserve& unreserve : releases) {
    for (NodeIndex node : topology_.node(self_).sharers) {
      if (!leases_.is_near(node) || !linked_[node]) continue;
      write_message(MessageKind::kUnreserve, 0, unreserve, &outbox_.to_nodes[node], kSkip);
    }
  }
}

int64_t Coordinator::turn_at(const Operation& op, NodeIndex node) {
  const auto found = std::ranges::find(op.turns, node, &std::pair<NodeIndex, int64_t>::first);
  return found == op.turns.end() ? 0 : found->second;
}

void Coordinator::handle_unreserve(Now now, NodeIndex from, const Unreserve& unreserve) {
  const RackNumber rack = topology_.node(from).rack_number;
  for (SlotIndex slot : unreserve.slots) {
    // Two nodes that divide a slot share their rack's reservation.
    if (slot >= kSlotCount || !topology_.is_whole(rack, slot)) continue;
    leases_.reservations().release(now, slot, rack, unreserve.asked_us);
  }
}

}  // namespace dyno
