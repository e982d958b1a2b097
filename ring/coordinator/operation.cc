// SPDX-License-Identifier: Apache-2.0
#include "ring/coordinator/operation.h"

#include "protocol/check.h"
#include "ring/coordinator/error_replies.h"
#include "ring/core/pool.h"

namespace dyno {

void ForwardState::reset() {
  clear_for_reuse(tried, pending);
  *this = {.tried = std::move(tried), .pending = std::move(pending)};
}

void CompareState::reset() {
  *this = {};
}

void WriteState::reset() {
  clear_for_reuse(owed);
  room = {};
  has_lock_order = false;
}

bool OperationHead::may_enter(Kind kind, Phase from, Phase to) {
  using enum Phase;
  const bool is_routed = kind != Kind::kPull && from != kRunning && from != kAcking;
  switch (to) {
    case kNew:
      return false;
    case kQueued:
      return kind == Kind::kWrite && is_routed;
    case kFetching:
      return kind == Kind::kRead && is_routed;
    case kForwarded:
    case kRunning:
    case kParked:
      return is_routed;
    case kCommitting:
      return from == kRunning;
    case kAcking:
      return kind == Kind::kWrite && from == kCommitting;
    case kPulling:
      return kind == Kind::kPull && from == kNew;
    case kResting:
      return from == kPulling;
  }
  return false;
}

std::string_view OperationHead::phase_name() const {
  static constexpr std::string_view kNames[] = {"new",     "queued",     "forwarded", "fetching",
                                                "running", "committing", "acking",    "pulling",
                                                "resting", "parked"};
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

void Operation::reset() {
  // Assigning an empty string keeps the memory, so the old head is moved out as a whole.
  (void)std::exchange(static_cast<OperationHead&>(*this), {});
  clear_for_reuse(tokens, frames);
  commit_wait.begin(nullptr);
  lease = nullptr;
  fetches = 0;
  has_fetched = false;
  forward.reset();
  compare.reset();
  write.reset();
  pull = {};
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
