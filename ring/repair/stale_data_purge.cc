// SPDX-License-Identifier: Apache-2.0
#include "ring/repair/stale_data_purge.h"

#include <algorithm>
#include <vector>

#include "protocol/check.h"
#include "ring/core/planted_fault.h"

namespace dyno {

StaleDataPurge::StaleDataPurge(const Topology& topology, NodeIndex self, LineageStore& store,
                               StoreClock& clock, const Membership& members, DataStatus& data,
                               DataClaims& claims)
    : topology_(topology),
      self_(self),
      store_(store),
      clock_(clock),
      members_(members),
      data_(data),
      claims_(claims) {}

void StaleDataPurge::move(Phase from, Phase to) {
  DYNO_CHECK(phase_ == from);
  DYNO_CHECK((until_ == 0) == (to == Phase::kIdle));
  phase_ = to;
  drops_anyway_us_ = kNever;
}

void StaleDataPurge::look(Now now) {
  if (!is_active()) {
    until_ = data_.completeness.stale_until();
    if (until_ == 0) return;
    move(Phase::kIdle, Phase::kAnnounced);
    data_.bootstrap.begin_anew(now);
  }
  data_.gaps.note_stale(data_.completeness.known());
}

bool StaleDataPurge::advance(Now now, bool may_erase) {
  DYNO_CHECK(is_active());
  if (phase_ == Phase::kAnnounced) {
    move(Phase::kAnnounced, Phase::kWaiting);
    return false;
  }
  if (phase_ == Phase::kWaiting && may_erase) wait_for_donors(now);
  if (!is_erasing() || !store_.drop_until(limits_, spared_)) return false;
  finish(now);
  return true;
}

void StaleDataPurge::wait_for_donors(Now now) {
  const Completeness& completeness = data_.completeness;
  const bool is_orphan =
      completeness.is_horizon_lost() && has_heard_all() && !is_planted(PlantedFault::kStaysStale);
  const int64_t late_us = now.mono_us + Bootstrap::kPatienceUs;
  drops_anyway_us_ = is_cut_off() && !is_orphan ? kNever : std::min(drops_anyway_us_, late_us);
  std::vector<NodeIndex> peers = topology_.node(self_).sharers;
  std::erase_if(peers,
                [this](NodeIndex node) { return data_.state_of(node) <= NodeState::kLoading; });
  const bool can_replace = completeness.can_replace(peers, until_);
  if (!can_replace && now.mono_us < drops_anyway_us_) return;
  if (!can_replace && is_orphan) return lower_horizon();
  spared_ = can_replace ? SlotSet() : completeness.best_slots();
  limits_ = data_.gaps.droppable(until_, completeness.known(), completeness.donors(peers, until_));
  limits_.unlogged_after = std::min(limits_.unlogged_after, completeness.unlogged_after());
  move(Phase::kWaiting, Phase::kDropping);
  claims_.disclaim();
}

// The node may still be stale, up to an earlier stamp. Then the wait begins again.
void StaleDataPurge::lower_horizon() {
  Completeness& completeness = data_.completeness;
  // One that returns after all has writes that no other node has.
  for (const NodeIndex node : topology_.node(self_).sharers) {
    if (members_.absence.is_given_up(node)) data_.gaps.parted(node, completeness.known());
  }
  completeness.lower_horizon();
  until_ = completeness.stale_until();
  move(Phase::kWaiting, until_ == 0 ? Phase::kIdle : Phase::kWaiting);
  if (until_ == 0 && completeness.complete() != 0) data_.bootstrap.resume();
}

void StaleDataPurge::finish(Now now) {
  data_.completeness.begin_again(clock_.clock(), !spared_.empty());
  data_.completeness.dropped(until_);
  data_.frontier.dropped();
  data_.gaps.begin_anew();
  data_.bootstrap.begin_anew(now);
  until_ = 0;
  move(Phase::kDropping, Phase::kIdle);
  ++drops_;
}

bool StaleDataPurge::has_heard_all() const {
  return std::ranges::all_of(topology_.node(self_).sharers, [this](NodeIndex node) {
    return members_.is_down(node) ? members_.absence.is_forgotten(node)
                                  : data_.completeness.has_spoken(node);
  });
}

bool StaleDataPurge::is_cut_off() const {
  std::vector<NodeIndex> peers = topology_.node(self_).sharers;
  const size_t away =
      std::erase_if(peers, [this](NodeIndex node) { return members_.is_down(node); });
  const bool expects_more = !has_heard_all() && !is_planted(PlantedFault::kDropsBesideEmpty);
  return away != 0 && std::ranges::all_of(peers, [&](NodeIndex node) {
           return data_.completeness.is_stale(node) ||
                  (expects_more && !data_.completeness.makes_stale(node));
         });
}

}  // namespace dyno
