// SPDX-License-Identifier: Apache-2.0
#include "ring/coordinator/primary_router.h"

#include <string>
#include <utility>

#include "protocol/contains.h"
#include "ring/coordinator/error_replies.h"
#include "ring/core/planted_fault.h"
#include "ring/transactions/lock_table.h"

namespace dyno {

bool PrimaryRouter::is_ready(NodeIndex node, const Operation& op) const {
  if (node == replicas_.self()) return replicas_.is_settled_primary(op.tokens);
  return node != kNoNode && replicas_.link(node).is_up;
}

std::variant<NodeIndex, NextStep> PrimaryRouter::route(Now now, Operation& op) {
  if (!op.requester.is_client) {
    if (is_ready(replicas_.self(), op)) return replicas_.self();
    want_primary(now);
    return op.conclude(Outcome::kElsewhere, std::string(kNoPrimaryError));
  }
  const auto [kind, node] = replicas_.primary_of(op.tokens);
  if (kind == ReplicaSelector::Primary::kNone) {
    return op.conclude(Outcome::kNotApplied, replicas_.refusal_for(op.tokens));
  }
  if (kind == ReplicaSelector::Primary::kSeveral) {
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
  want_primary(now);
  return NextStep::kWait;
}

NodeIndex PrimaryRouter::hedge(Now now, Operation& op) {
  constexpr int64_t kLookUs = 50 * kMicrosPerMs;
  const NodeIndex node = replicas_.primary_of(op.tokens).node;
  op.hedge_us = now.mono_us + kLookUs;
  operations_.wake_at(op, op.hedge_us);
  return is_ready(node, op) && !contains(op.forward.pending, node) ? node : kNoNode;
}

void PrimaryRouter::want_primary(Now now) {
  if (now.mono_us < next_want_us_) return;
  next_want_us_ = now.mono_us + kParkedUs / 2;
  outbox_.notes.emplace_back(PrimaryWanted{});
}

std::vector<uint64_t> PrimaryRouter::follow_view() {
  if (std::exchange(handover_, replicas_.view().handovers) == replicas_.view().handovers) return {};
  is_yielding_ = true;
  last_holder_.reset();
  yielding_since_ = store_.clock();
  std::vector<uint64_t> displaced;
  for (const uint64_t id : operations_.ids()) {
    const Operation& op = *operations_.find(id);
    if (op.request.level == Level::kDcPrimary && op.phase() == Operation::Phase::kRunning &&
        !replicas_.is_settled_primary(op.tokens)) {
      displaced.push_back(id);
    }
  }
  running_.insert(running_.end(), displaced.begin(), displaced.end());
  return displaced;
}

void PrimaryRouter::tell_steward() {
  if (!is_yielding_) return;
  std::erase_if(running_, [this](uint64_t id) { return !operations_.contains(id); });
  if (!running_.empty() || store_.runs_command_from(yielding_since_)) return;
  if (locks_ != nullptr && !is_planted(PlantedFault::kYieldsLocks)) {
    if (!last_holder_) last_holder_ = locks_->last_holder();
    if (locks_->has_holder_up_to(*last_holder_)) return;
  }
  is_yielding_ = false;
  outbox_.notes.emplace_back(LaneYielded{lane_, handover_});
}

}  // namespace dyno
