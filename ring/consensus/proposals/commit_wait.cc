// SPDX-License-Identifier: Apache-2.0
#include "ring/consensus/proposals/commit_wait.h"

#include <algorithm>

#include "protocol/check.h"
#include "ring/consensus/proposals/write_intent.h"
#include "ring/core/planted_fault.h"

namespace dyno {

CommitWait::Claim& CommitWait::claim_on(LeaderState& leader_state) {
  const auto found = std::ranges::find(claims_, &leader_state, &Claim::leader_state);
  return found != claims_.end() ? *found
                                : claims_.emplace_back(Claim{.leader_state = &leader_state});
}

bool CommitWait::has_written() const {
  return has_lasting_effect_ || std::ranges::any_of(claims_, [](const Claim& claim) {
           return claim.first_written != LeaderState::kNoIndex;
         });
}

void CommitWait::note_written(LeaderState& leader_state, uint64_t index) {
  if (is_planted(PlantedFault::kRepliesUncommitted)) return;
  Claim& claim = claim_on(leader_state);
  claim.first_written = std::min(claim.first_written, index);
  claim.index = std::max(claim.index, index);
}

void CommitWait::note_seen(LeaderState& leader_state, uint64_t index) {
  if (leader_state.is_committed(index) || is_planted(PlantedFault::kRepliesUncommitted)) return;
  Claim& claim = claim_on(leader_state);
  claim.index = std::max(claim.index, index);
}

void CommitWait::note_read(LeaderState& leader_state, uint64_t index, int64_t now_us) {
  note_seen(leader_state, index);
  if (leader_state.has_lease_at(now_us) || is_planted(PlantedFault::kReadsWithoutLease)) return;
  Claim& claim = claim_on(leader_state);
  claim.read_us = std::max(claim.read_us, now_us);
}

void CommitWait::note_read(std::span<const Token> tokens, int64_t now_us) {
  if (tokens.empty()) {
    for (const SharedLeaderState& each : leader_states_->all)
      note_read(*each, each->last(), now_us);
  }
  for (const Token token : tokens) {
    if (LeaderState* leader_state = leader_states_->of(token))
      note_read(*leader_state, leader_state->mark_of(token), now_us);
  }
}

void CommitWait::note_served(std::span<const Token> tokens) {
  for (const Token token : tokens) {
    LeaderState* leader_state = leader_states_->of(token);
    if (leader_state == nullptr) continue;
    note_written(*leader_state, leader_state->first());
    // One that has ended may be followed by another, in which the write was made.
    const uint64_t last =
        leader_state->is_leading() ? leader_state->mark_of(token) : leader_state->last() + 1;
    note_written(*leader_state, std::max(leader_state->first(), last));
  }
}

void CommitWait::add(const CommitWait& other) {
  DYNO_CHECK(other.leader_states_ == leader_states_ && other.intents_.empty());
  has_lasting_effect_ |= other.has_lasting_effect_;
  for (const Claim& each : other.claims_) {
    Claim& claim = claim_on(*each.leader_state);
    claim.first_written = std::min(claim.first_written, each.first_written);
    claim.index = std::max(claim.index, each.index);
    claim.read_us = std::max(claim.read_us, each.read_us);
  }
}

CommitWait::Outcome CommitWait::outcome() const {
  bool is_pending = false;
  bool awaits_undo = false;
  bool has_failed = has_seen_dirty_;
  bool may_have_effect = has_lasting_effect_;
  for (const Claim& claim : claims_) {
    const LeaderState& leader_state = *claim.leader_state;
    const bool has_written = claim.first_written != LeaderState::kNoIndex;
    // Asked first: a term whose writes are kept is in doubt by then.
    awaits_undo |= has_written && !leader_state.is_undone(claim.first_written, claim.index);
    may_have_effect |=
        has_written && (!leader_state.is_lost(claim.first_written) || leader_state.is_doubtful());
    // Asked first: the lease is final then.
    const bool is_leading = leader_state.is_leading();
    // The commit of a write shows that its term lasted, as a lease does.
    const bool lacks_lease =
        !has_written && claim.read_us != INT64_MIN && !leader_state.has_lease_at(claim.read_us);
    has_failed |= leader_state.is_lost(claim.index) || (lacks_lease && !is_leading);
    is_pending |= lacks_lease || !leader_state.is_committed(claim.index);
  }
  for (const std::shared_ptr<const WriteIntent>& intent : intents_) {
    const WriteIntent::State state = intent->state();
    const bool has_entry = state == WriteIntent::State::kCommitted;
    has_failed |= state == WriteIntent::State::kAborted ||
                  (has_entry && intent->leader_state().is_lost(intent->index()));
    is_pending |= !has_entry || !intent->leader_state().is_committed(intent->index());
  }
  if (has_failed && may_have_effect) return Outcome::kUnknown;
  if (has_failed) return awaits_undo ? Outcome::kPending : Outcome::kVoid;
  return is_pending ? Outcome::kPending : Outcome::kConfirmed;
}

}  // namespace dyno
