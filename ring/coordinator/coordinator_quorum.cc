// SPDX-License-Identifier: Apache-2.0
//
// The part of the coordinator for levels above DC_ONE: comparing versions before a request runs,
// and making racks hold what a read showed.
#include <algorithm>
#include <limits>
#include <utility>

#include "protocol/contains.h"
#include "ring/coordinator/coordinator.h"
#include "ring/core/planted_fault.h"

namespace dyno {

// A node that holds what a safe read showed must also hold the tombstones of what the read did not
// show: another read might show that again. So must a node that pulls for a read. A write must not
// mistake data for new that arrives late and was removed elsewhere. And only a version with
// tombstones tells which place in the history of a large key a node has reached.
bool Coordinator::compares_tombstones(const Operation& op) {
  if (is_planted(PlantedFault::kAliveVersions)) return false;
  return op.phase == Phase::kPulling || op.request.write || op.is_confirming || op.is_postponed ||
         is_safe(op.request.level);
}

// `only_reachable`: the nodes involved owe an answer, and racks where one of them cannot take part
// have failed. Otherwise no node owes anything yet.
void Coordinator::begin_quorum(Operation& op, bool only_reachable) {
  const Topology::Node& own = topology_.node(self_);
  op.quorum = quorums_[static_cast<size_t>(op.request.level)];
  op.quorum.done(own.rack_number);
  op.racks.clear();
  op.owed.clear();
  op.answered.clear();
  for (const Topology::Rack& rack : topology_.racks()) {
    if (rack.number == own.rack_number || !op.quorum.counts(rack.number)) continue;
    op.racks.push_back({rack.number, false});
    if (!only_reachable) continue;
    for (Token token : op.tokens) {
      NodeIndex node = topology_.owner(rack.number, token);
      bool is_there = std::any_of(op.owed.begin(), op.owed.end(),
                                  [node](const Owed& owed) { return owed.node == node; });
      if (is_there) continue;
      op.owed.push_back({rack.number, node});
      if (!takes_part(node, op.request.write || op.is_confirming)) op.quorum.failed(rack.number);
    }
  }
}

bool Coordinator::takes_part(NodeIndex node, bool write) const {
  if (!write) return can_run(node, false);
  if (can_run(node, true)) return true;
  // A node whose disk fails serves reads, but its acks count for nothing.
  const StreamSender* sender = streams_.to(node);
  return can_run(node, false) && (sender == nullptr || !sender->is_unlogged());
}

std::vector<size_t> Coordinator::keys_of(const Operation& op, NodeIndex node) const {
  std::vector<size_t> indexes;
  indexes.reserve(op.tokens.size());
  for (size_t i = 0; i < op.tokens.size(); ++i) {
    if (topology_.owns(node, op.tokens[i])) indexes.push_back(i);
  }
  return indexes;
}

void Coordinator::begin_comparing(Now now, uint64_t id, Operation& op) {
  if (op.request.write) {
    const int64_t turn = leases_.reservations().reserve(now, op.tokens, op.rank, op.reserves_us);
    op.claims = turn == 0;
    if (op.claims) return give_way(now, id, op);
    op.turns.assign(1, {self_, turn});
  }
  begin_quorum(op, true);
  op.phase = Phase::kComparing;
  const int64_t former_us = std::exchange(op.asked_us, now.mono_us);
  std::vector<Unreserve> releases;
  if (op.request.write) {
    op.was_refused = false;
    op.asked_us = leases_.reservations().ask(now, op.tokens);
    if (std::exchange(op.has_asked, true))
      releases = leases_.reservations().ended(op.tokens, former_us);
  }
  op.losses = store_.losses();
  op.reported.clear();
  op.equal.clear();
  op.later.clear();
  op.postponed.clear();
  if (!op.is_confirming) ++(op.request.write ? counts_.writes_compared : counts_.compared);
  go_on(now, id, op);
  // Behind the questions, so that it loses only the slots that an older write has claimed.
  send_releases(std::move(releases));
}

// Takes the next step of an operation after a rack has answered or failed.
void Coordinator::go_on(Now now, uint64_t id, Operation& op) {
  if (op.quorum.reached()) {
    if (op.phase == Phase::kAcking && !op.doubted.empty()) return confirm(now, id, op);
    const bool has_latest_arrived = !op.latest.empty();
    if (op.phase != Phase::kComparing || has_latest_arrived)
      return finish(id, Outcome::kDone, std::move(op.reply));
    if (op.is_confirming) return make_racks_hold(now, id, op, versions_of(op));
    return op.request.write ? run_reserved(now, id, op) : run(id, op);
  }
  if (!op.quorum.possible()) return give_up(id, op);
  if (needs_basis(op)) await_basis(now, id, op);
  // A write asks all racks: no other node can take it over while it waits for a slow one.
  const bool asks_all = op.request.write || op.basis.is_watched;
  if (op.phase == Phase::kComparing) compare_more(now, id, op, asks_all);
}

// Asks as many more racks as the quorum lacks, or all of them.
void Coordinator::compare_more(Now now, uint64_t id, Operation& op, bool all) {
  for (uint16_t dc = 0; dc < topology_.dcs().size(); ++dc) {
    size_t lacking = op.quorum.lacking_in(dc);
    for (const RackWait& wait : op.racks) {
      bool on_its_way =
          wait.asked && !op.quorum.is_done(wait.rack) && !op.quorum.is_failed(wait.rack);
      if (topology_.rack(wait.rack).dc_index == dc && on_its_way && lacking > 0) --lacking;
    }
    // Starts with a different rack for each slot, to spread the load. Fenced nodes may
    // have a disk that hangs, and are left for a second turn.
    size_t count = op.racks.size();
    for (size_t i = 0; i < 2 * count && (lacking > 0 || all); ++i) {
      RackWait& wait = op.racks[(i + slot_of(op.tokens.front())) % count];
      if (topology_.rack(wait.rack).dc_index != dc || wait.asked ||
          op.quorum.is_failed(wait.rack)) {
        continue;
      }
      const auto is_ailing = [&](const Owed& owed) {
        return owed.rack == wait.rack && view_->nodes[owed.node].state == NodeState::kFenced;
      };
      if (i < count && std::ranges::any_of(op.owed, is_ailing)) continue;
      wait.asked = true;
      if (lacking > 0) --lacking;
      for (const Owed& owed : op.owed) {
        if (owed.rack == wait.rack) send_compare(now, id, op, owed.node);
      }
    }
  }
}

// A rack has reported its versions, and its states that differed are merged.
void Coordinator::compared(Now now, uint64_t id, Operation& op, NodeIndex from, Reported reported) {
  op.equal.insert(op.equal.end(), reported.equal.begin(), reported.equal.end());
  if (op.request.write) take_receipts(op, from, reported.versions);
  op.reported[from] = std::move(reported.versions);
  rack_answered(op, from);
  go_on(now, id, op);
}

void Coordinator::rack_answered(Operation& op, NodeIndex node) {
  auto found = std::find_if(op.owed.begin(), op.owed.end(),
                            [node](const Owed& owed) { return owed.node == node; });
  if (found == op.owed.end()) return;
  const auto wait = std::ranges::find(op.racks, found->rack, &RackWait::rack);
  if (wait == op.racks.end() || !wait->asked) return;
  if (!contains(op.answered, node)) op.answered.push_back(node);
  if (found->answers != 0) --found->answers;
  count_answers(op, node);
}

void Coordinator::count_answers(Operation& op, NodeIndex node) {
  const auto found = std::ranges::find(op.owed, node, &Owed::node);
  if (found == op.owed.end() || found->answers != 0) return;
  const RackNumber rack = found->rack;
  if (needs_basis(op) && (op.quorum.is_failed(rack) || basis_at(op, node) != Arrival::kArrived)) {
    return;
  }
  op.owed.erase(found);
  bool is_last = std::none_of(op.owed.begin(), op.owed.end(),
                              [rack](const Owed& owed) { return owed.rack == rack; });
  if (is_last) op.quorum.done(rack);
}

void Coordinator::rack_failed(Now now, uint64_t id, Operation& op, NodeIndex node) {
  for (const Owed& owed : op.owed) {
    if (owed.node != node) continue;
    op.quorum.failed(owed.rack);
    return go_on(now, id, op);
  }
}

bool Coordinator::revoke(Operation& op, NodeIndex node) const {
  if (is_planted(PlantedFault::kDeadAckCounts)) return false;
  op.reported.erase(node);
  const bool counts_racks =
      op.phase == Phase::kComparing || op.phase == Phase::kHolding || op.phase == Phase::kAcking;
  if (!counts_racks || std::erase(op.answered, node) == 0) return false;
  const RackNumber rack = topology_.node(node).rack_number;
  std::ranges::find(op.racks, rack, &RackWait::rack)->asked = false;
  op.quorum.revoke(rack);
  return true;
}

bool Coordinator::holds(const Operation& op, NodeIndex node, const std::vector<Version>& reported,
                        const std::vector<Version>& current) const {
  std::vector<size_t> indexes = keys_of(op, node);
  for (size_t i = 0; i < indexes.size(); ++i) {
    const bool was_equal = op.is_confirming && reported[i] == op.shown[indexes[i]];
    if (reported[i] != current[indexes[i]] && !was_equal) return false;
  }
  return true;
}

std::vector<Version> Coordinator::versions_of(const Operation& op) const {
  std::vector<Version> current;
  current.reserve(op.request.keys.size());
  for (const RequestKey& key : op.request.keys) {
    current.push_back(store_.version(key, compares_tombstones(op)));
  }
  return current;
}

// The command has read: it may have shown whatever is here at this point.
void Coordinator::read_ran(Now now, uint64_t id, Operation& op) {
  const std::vector<Version> current = versions_of(op);
  bool is_overtaken = std::any_of(op.equal.begin(), op.equal.end(), [&](const auto& each) {
    return current[each.first] != each.second;
  });
  if (is_overtaken && !op.asks_whole) {
    op.asks_whole = true;
    ++counts_.asked_whole;
    return begin_comparing(now, id, op);
  }
  make_racks_hold(now, id, op, current);
}

void Coordinator::make_racks_hold(Now now, uint64_t id, Operation& op,
                                  const std::vector<Version>& current) {
  std::vector<NodeIndex> behind;
  for (const auto& [node, reported] : op.reported) {
    if (!holds(op, node, reported, current)) behind.push_back(node);
  }
  const bool waits = is_safe(op.request.level) || op.is_confirming;
  if (!waits || is_planted(PlantedFault::kNoHold)) {
    for (NodeIndex node : behind) send_hold(0, op, node);
    return finish(id, Outcome::kDone, std::move(op.reply));
  }
  begin_quorum(op, true);
  op.phase = Phase::kHolding;
  for (RackWait& wait : op.racks) wait.asked = true;
  for (const auto& [node, reported] : op.reported) {
    if (!contains(behind, node)) rack_answered(op, node);
  }
  if (!op.quorum.reached()) {
    for (const Owed& owed : op.owed) {
      if (!op.quorum.is_failed(owed.rack)) send_hold(id, op, owed.node);
    }
  }
  go_on(now, id, op);
}

void Coordinator::send_hold(uint64_t id, const Operation& op, NodeIndex node) {
  if (!linked_[node]) return;
  Hold body;
  for (size_t index : keys_of(op, node)) {
    const RequestKey& key = op.request.keys[index];
    // If no request waits, changes that the streams are about to bring need not be pulled.
    if (id != 0 || !store_.was_written_lately(key)) body.keys.push_back({key.db, key.name});
  }
  if (body.keys.empty()) return;
  ++counts_.racks_behind;
  write_message(MessageKind::kHold, id, body, &outbox_.to_nodes[node]);
}

void Coordinator::handle_held(Now now, NodeIndex from, uint64_t id, const Held& held) {
  if ((id & kForBasis) != 0) return basis_pulled(now, from, static_cast<Token>(id), held.held);
  Operation* found = operations_.find(id);
  if (found == nullptr || found->phase != Phase::kHolding) return;
  Operation& op = *found;
  if (!held.held) return rack_failed(now, id, op, from);
  rack_answered(op, from);
  go_on(now, id, op);
}

}  // namespace dyno
