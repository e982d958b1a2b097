// SPDX-License-Identifier: Apache-2.0
#include "ring/coordinator/primary_router.h"

#include <algorithm>
#include <string>
#include <utility>

#include "protocol/contains.h"
#include "ring/coordinator/error_replies.h"
#include "ring/core/planted_fault.h"
#include "ring/transactions/lock_table.h"

namespace dyno {

bool PrimaryRouter::is_ready(NodeIndex node, const Operation& op) const {
  if (node == replicas_.self())
    return replicas_.is_runner(op.tokens, op.request.write, op.request.level);
  return node != kNoNode && replicas_.link(node).is_up;
}

std::variant<NodeIndex, NextStep> PrimaryRouter::route(Now now, Operation& op) {
  if (!op.requester.is_client) {
    if (is_ready(replicas_.self(), op)) return replicas_.self();
    want_primary(now, op);
    return op.conclude(Outcome::kElsewhere, std::string(kNoPrimaryError));
  }
  const Request& request = op.request;
  const auto [kind, node] = replicas_.runner_of(op.tokens, request.level);
  const bool is_near =
      node == kNoNode || replicas_.topology().node(node).dc_index == replicas_.dc();
  if (kind == ReplicaSelector::Runner::kNone ||
      (is_near && replicas_.rule(request.level).has_leader() &&
       !replicas_.has_able_owner(op.tokens.front(), request.write))) {
    return op.conclude(Outcome::kNotApplied,
                       replicas_.refusal_for(op.tokens, request.write, request.level));
  }
  if (kind == ReplicaSelector::Runner::kSeveral) {
    // Its client's node takes it apart.
    if (replicas_.rule(request.level).has_leader()) {
      return op.conclude(Outcome::kNotApplied, std::string(kMovedError));
    }
    return op.conclude(Outcome::kNotApplied,
                       resp_error("TRYAGAIN the keys have several primaries at present"));
  }
  if (!is_ready(node, op)) return park(now, op);
  const bool was_parked = op.phase() == Operation::Phase::kParked;
  if (was_parked && !op.request.runs_once()) operations_.hedge_later(now, op);
  return node;
}

NextStep PrimaryRouter::park(Now now, Operation& op) {
  // The handoff may wait for other locks of the transaction.
  if (replicas_.topology().phase() >= ChangePhase::kJoint && has_lock_order(op.request.context)) {
    return op.conclude(Outcome::kNotApplied, std::string(kMovedError));
  }
  op.enter(Operation::Phase::kParked);
  op.forward.tried.clear();
  op.hedge_us = now.mono_us + kParkedUs;
  operations_.wake_at(op, op.hedge_us);
  want_primary(now, op);
  return NextStep::kWait;
}

NodeIndex PrimaryRouter::hedge(Now now, Operation& op) {
  constexpr int64_t kLookUs = 50 * kMicrosPerMs;
  const NodeIndex node = replicas_.runner_of(op.tokens, op.request.level).node;
  op.hedge_us = now.mono_us + kLookUs;
  operations_.wake_at(op, op.hedge_us);
  return is_ready(node, op) && !contains(op.forward.pending, node) ? node : kNoNode;
}

void PrimaryRouter::want_primary(Now now, const Operation& op) {
  if (now.mono_us < next_want_us_ || replicas_.rule(op.request.level).has_leader()) return;
  next_want_us_ = now.mono_us + kParkedUs / 2;
  outbox_.notes.emplace_back(PrimaryWanted{});
}

bool PrimaryRouter::is_displaced(const Operation& op) const {
  if (op.phase() != Operation::Phase::kRunning) return false;
  if (op.commit_wait.leader_states() != nullptr) {
    return std::ranges::any_of(op.commit_wait.leader_states()->all,
                               [this](const SharedLeaderState& leader_state) {
                                 return !contains(replicas_.leader_states()->all, leader_state);
                               });
  }
  return op.request.only_node == kNoNode && replicas_.rule(op.request.level).has_one_runner() &&
         !replicas_.is_runner(op.tokens, op.request.write, op.request.level);
}

std::vector<uint64_t> PrimaryRouter::follow_view() {
  const View& view = replicas_.view();
  if (handover_ == view.handovers && resignation_ == view.resignations) return {};
  handover_ = view.handovers;
  resignation_ = view.resignations;
  is_yielding_ = true;
  last_holder_.reset();
  yielding_since_ = clock_.clock();
  std::vector<uint64_t> displaced;
  for (const uint64_t id : operations_.ids()) {
    if (is_displaced(*operations_.find(id))) displaced.push_back(id);
  }
  running_.insert(running_.end(), displaced.begin(), displaced.end());
  return displaced;
}

void PrimaryRouter::tell_steward() {
  if (!is_yielding_) return;
  std::erase_if(running_, [this](uint64_t id) {
    const Operation* op = operations_.find(id);
    return op == nullptr || op->phase() != Operation::Phase::kRunning;
  });
  if (!running_.empty() || clock_.runs_command_from(yielding_since_)) return;
  if (locks_ != nullptr && !is_planted(PlantedFault::kYieldsLocks)) {
    if (!last_holder_) last_holder_ = locks_->last_holder();
    if (locks_->has_holder_up_to(*last_holder_)) return;
  }
  is_yielding_ = false;
  outbox_.notes.emplace_back(LaneYielded{lane_, handover_, resignation_});
}

}  // namespace dyno
