// SPDX-License-Identifier: Apache-2.0
#include "ring/consensus/proposals/receipt.h"

#include <algorithm>

#include "protocol/check.h"
#include "ring/consensus/proposals/draft.h"
#include "ring/core/planted_fault.h"

namespace dyno {

Receipt::Claim& Receipt::claim_on(Tenure& tenure) {
  const auto found = std::ranges::find(claims_, &tenure, &Claim::tenure);
  return found != claims_.end() ? *found : claims_.emplace_back(Claim{.tenure = &tenure});
}

bool Receipt::has_written() const {
  return has_lasting_effect_ || std::ranges::any_of(claims_, [](const Claim& claim) {
           return claim.first_written != Tenure::kNoIndex;
         });
}

void Receipt::note_written(Tenure& tenure, uint64_t index) {
  if (is_planted(PlantedFault::kRepliesUncommitted)) return;
  Claim& claim = claim_on(tenure);
  claim.first_written = std::min(claim.first_written, index);
  claim.index = std::max(claim.index, index);
}

void Receipt::note_seen(Tenure& tenure, uint64_t index) {
  if (tenure.is_committed(index) || is_planted(PlantedFault::kRepliesUncommitted)) return;
  Claim& claim = claim_on(tenure);
  claim.index = std::max(claim.index, index);
}

void Receipt::note_read(Tenure& tenure, uint64_t index, int64_t now_us) {
  note_seen(tenure, index);
  if (tenure.has_lease_at(now_us) || is_planted(PlantedFault::kReadsWithoutLease)) return;
  Claim& claim = claim_on(tenure);
  claim.read_us = std::max(claim.read_us, now_us);
}

void Receipt::note_read(std::span<const Token> tokens, int64_t now_us) {
  if (tokens.empty()) {
    for (const SharedTenure& each : tenures_->all) note_read(*each, each->last(), now_us);
  }
  for (const Token token : tokens) {
    if (Tenure* tenure = tenures_->of(token)) note_read(*tenure, tenure->mark_of(token), now_us);
  }
}

void Receipt::note_served(std::span<const Token> tokens) {
  for (const Token token : tokens) {
    Tenure* tenure = tenures_->of(token);
    if (tenure == nullptr) continue;
    note_written(*tenure, tenure->first());
    // One that has ended may be followed by another, in which the write was made.
    const uint64_t last = tenure->is_leading() ? tenure->mark_of(token) : tenure->last() + 1;
    note_written(*tenure, std::max(tenure->first(), last));
  }
}

void Receipt::add(const Receipt& other) {
  DYNO_CHECK(other.tenures_ == tenures_ && other.drafts_.empty());
  has_lasting_effect_ |= other.has_lasting_effect_;
  for (const Claim& each : other.claims_) {
    Claim& claim = claim_on(*each.tenure);
    claim.first_written = std::min(claim.first_written, each.first_written);
    claim.index = std::max(claim.index, each.index);
    claim.read_us = std::max(claim.read_us, each.read_us);
  }
}

Receipt::Fate Receipt::fate() const {
  bool is_pending = false;
  bool awaits_undo = false;
  bool has_failed = has_seen_dirty_;
  bool may_have_effect = has_lasting_effect_;
  for (const Claim& claim : claims_) {
    const Tenure& tenure = *claim.tenure;
    const bool has_written = claim.first_written != Tenure::kNoIndex;
    // Asked first: a tenure whose writes are kept is in doubt by then.
    awaits_undo |= has_written && !tenure.is_undone(claim.first_written, claim.index);
    may_have_effect |=
        has_written && (!tenure.is_lost(claim.first_written) || tenure.is_doubtful());
    // Asked first: the lease is final then.
    const bool is_leading = tenure.is_leading();
    // The commit of a write shows that its tenure lasted, as a lease does.
    const bool lacks_lease =
        !has_written && claim.read_us != INT64_MIN && !tenure.has_lease_at(claim.read_us);
    has_failed |= tenure.is_lost(claim.index) || (lacks_lease && !is_leading);
    is_pending |= lacks_lease || !tenure.is_committed(claim.index);
  }
  for (const std::shared_ptr<const Draft>& draft : drafts_) {
    const Draft::State state = draft->state();
    const bool has_entry = state == Draft::State::kCommitted;
    has_failed |=
        state == Draft::State::kAborted || (has_entry && draft->tenure().is_lost(draft->index()));
    is_pending |= !has_entry || !draft->tenure().is_committed(draft->index());
  }
  if (has_failed && may_have_effect) return Fate::kUnknown;
  if (has_failed) return awaits_undo ? Fate::kPending : Fate::kVoid;
  return is_pending ? Fate::kPending : Fate::kConfirmed;
}

}  // namespace dyno
