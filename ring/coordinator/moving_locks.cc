// SPDX-License-Identifier: Apache-2.0
#include "ring/coordinator/moving_locks.h"

#include <algorithm>
#include <string>

#include "ring/transactions/lock_table.h"

namespace dyno {

MovingLocks::MovingLocks(const ReplicaSelector& replicas, const LockTable* table)
    : replicas_(replicas), table_(table) {
  follow();
}

void MovingLocks::follow() {
  const ChangePhase phase = replicas_.topology().phase();
  last_holder_.reset();
  lost_ = {};
  if (table_ != nullptr && phase == ChangePhase::kJoint) {
    owned_ = replicas_.own().ranges;
  } else if (table_ != nullptr && phase == ChangePhase::kSwitch) {
    lost_ = without(owned_, replicas_.own().ranges);
  }
}

bool MovingLocks::are_held() {
  if (lost_.empty()) return false;
  if (!last_holder_) last_holder_ = table_->last_holder();
  return table_->holds_any(lost_, *last_holder_);
}

bool MovingLocks::is_place_of(const Operation& op) const {
  if (!replicas_.runs_here(op.tokens)) return false;
  if (replicas_.topology().phase() != ChangePhase::kSwitch || op.request.level == Level::kDcOne) {
    return true;
  }
  if (replicas_.awaits_handoff(op.tokens, /*of_all_racks=*/true)) return false;
  // Its sender may not know of the switch yet.
  return !has_lock_order(op.request.context) || std::ranges::all_of(op.tokens, [&](Token token) {
    return replicas_.part_of(token, /*write=*/true, op.request.level) == replicas_.self();
  });
}

bool MovingLocks::may_extend(const Operation& op) const {
  std::string context = op.request.context;
  const std::optional<LockOrder> order = take_lock_order(&context);
  if (!order || order->verb != LockOrder::Verb::kLock || order->is_whole) return true;
  // Otherwise its transaction holds up their handoff, and so asks the former place on purpose.
  if (order->extends) return false;
  return std::ranges::all_of(op.tokens, [this](Token token) {
    return replicas_.topology().other_owner(replicas_.own().rack_number, token) == replicas_.self();
  });
}

bool MovingLocks::may_lock_in_term(const Operation& op) const {
  std::string context = op.request.context;
  const std::optional<LockOrder> order = take_lock_order(&context);
  if (!order || order->verb != LockOrder::Verb::kLock) return true;
  return std::ranges::all_of(op.tokens, [this](Token token) {
    const LeaderState* leader_state = replicas_.view().leaders->ending->of(token);
    return leader_state != nullptr && leader_state->is_leading();
  });
}

bool MovingLocks::holds_back(const Operation& op) const {
  const Request& request = op.request;
  if (table_ == nullptr || !request.write || !request.is_under_locks) return false;
  if (replicas_.rule(request.level).has_leader()) return !may_lock_in_term(op);
  return replicas_.topology().document().switched != 0 && !is_place_of(op) && !may_extend(op);
}

}  // namespace dyno
