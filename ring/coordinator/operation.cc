// SPDX-License-Identifier: Apache-2.0
#include "ring/coordinator/operation.h"

#include <algorithm>

#include "protocol/check.h"
#include "ring/coordinator/error_replies.h"
#include "ring/core/planted_fault.h"
#include "ring/core/pool.h"

namespace dyno {

void ForwardState::reset() {
  clear_for_reuse(tried, pending);
  *this = {.tried = std::move(tried), .pending = std::move(pending)};
}

void CompareState::reset() {
  clear_for_reuse(later, postponed, equal);
  *this = {.later = std::move(later), .postponed = std::move(postponed), .equal = std::move(equal)};
}

void CompareState::begin_round(uint32_t store_losses) {
  losses = store_losses;
  reported.clear();
  equal.clear();
  later.clear();
  postponed.clear();
}

bool CompareState::has_to_ask_again(NodeIndex node) const {
  return std::ranges::any_of(later, [node](const auto& each) { return each.first == node; });
}

auto CompareState::find_postponed(NodeIndex node, size_t index)
    -> std::vector<Postponed>::iterator {
  return std::ranges::find_if(
      postponed, [&](const Postponed& each) { return each.node == node && each.index == index; });
}

void WriteState::reset() {
  clear_for_reuse(permit.stands_in, permit.turns, acks.sent, acks.outrun);
  room = {};
  permit = {.stands_in = std::move(permit.stands_in), .turns = std::move(permit.turns)};
  acks = {.sent = std::move(acks.sent), .outrun = std::move(acks.outrun)};
  basis.reset();
  has_rival = false;
}

void ConfirmState::reset() {
  clear_for_reuse(doubted, shown, latest);
}

bool OperationHead::may_enter(Kind kind, Phase from, Phase to) {
  using enum Phase;
  const bool is_read = kind == Kind::kRead;
  const bool is_write = kind == Kind::kWrite;
  const bool is_confirmation = kind == Kind::kConfirmation;
  const bool is_routed = (is_read || is_write) &&
                         (from == kNew || from == kForwarded || from == kQueued || from == kParked);
  const bool prepares_write = is_write && (from == kWaiting || from == kComparing);
  switch (to) {
    case kNew:
      return false;
    case kQueued:
    case kWaiting:
      return (is_write && is_routed) || prepares_write;
    case kForwarded:
      return is_routed || prepares_write;
    case kComparing:
      return is_routed || prepares_write || from == kComparing || (is_read && from == kRunning) ||
             (is_confirmation && from == kAcking);
    case kRunning:
      return is_routed || ((is_read || is_write) && from == kComparing);
    case kHolding:
      return (is_read && from == kRunning) || (is_confirmation && from == kComparing);
    case kAcking:
      return is_write && from == kRunning;
    case kPulling:
      return kind == Kind::kPull && from == kNew;
    case kResting:
      return from == kPulling;
    case kParked:
      return is_routed || prepares_write;
  }
  return false;
}

std::string_view OperationHead::phase_name() const {
  static constexpr std::string_view kNames[] = {"new",       "queued",  "forwarded", "waiting",
                                                "comparing", "running", "holding",   "acking",
                                                "pulling",   "resting", "parked"};
  return kNames[static_cast<size_t>(phase_)];
}

void OperationHead::begin(uint64_t number, Request&& what, Requester from) {
  DYNO_CHECK(id == 0 && phase_ == Phase::kNew);
  id = number;
  request = std::move(what);
  requester = from;
  kind_ = request.write ? Kind::kWrite : Kind::kRead;
}

void OperationHead::enter(Phase phase) {
  DYNO_CHECK(may_enter(kind_, phase_, phase));
  phase_ = phase;
}

void OperationHead::become_pull() {
  DYNO_CHECK(kind_ == Kind::kRead);
  kind_ = Kind::kPull;
  enter(Phase::kPulling);
}

void OperationHead::become_confirmation() {
  DYNO_CHECK(kind_ == Kind::kWrite && phase_ == Phase::kAcking);
  kind_ = Kind::kConfirmation;
  request.write = false;
}

void Operation::reset() {
  // Assigning an empty string keeps the memory, so the old head is moved out as a whole.
  (void)std::exchange(static_cast<OperationHead&>(*this), {});
  clear_for_reuse(tokens, frames);
  tally.reset();
  forward.reset();
  compare.reset();
  write.reset();
  confirm.reset();
  pull = {};
}

// A node that holds what a safe read showed must also hold the tombstones of what the read did not
// show: another read might show that again. So must a node that pulls for a read. A write must not
// mistake data for new that arrives late and was removed elsewhere. And only a version with
// tombstones tells which place in the history of a large key a node has reached.
std::vector<size_t> Operation::keys_at(const ReplicaSelector& replicas, NodeIndex node) const {
  const Topology& topology = tally.rules(replicas).topology;
  std::vector<size_t> indexes;
  indexes.reserve(tokens.size());
  for (size_t i = 0; i < tokens.size(); ++i) {
    const bool is_its =
        tally.is_pinned() ? topology.votes(node, tokens[i]) : topology.holds(node, tokens[i]);
    if (is_its) indexes.push_back(i);
  }
  return indexes;
}

bool Operation::compares_tombstones() const {
  if (is_planted(PlantedFault::kAliveVersions)) return false;
  return kind() != Kind::kRead || compare.is_postponed || is_safe(request.level);
}

NextStep Operation::conclude(Outcome result) {
  outcome = result;
  if (result == Outcome::kNotApplied && request.write &&
      (forward.maybe_applied || !forward.pending.empty())) {
    outcome = Outcome::kUnknown;
    reply = kUnknownOutcomeError;
  }
  return NextStep::kFinish;
}

NextStep Operation::conclude(Outcome result, std::string answer) {
  reply = std::move(answer);
  return conclude(result);
}

NextStep Operation::conclude_unknown() {
  return conclude(Outcome::kUnknown, std::string(kUnknownOutcomeError));
}

NextStep Operation::conclude_withdrawn() {
  return conclude(Outcome::kNotApplied, std::string(kWithdrawnError));
}

}  // namespace dyno
