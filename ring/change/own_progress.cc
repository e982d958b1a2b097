// SPDX-License-Identifier: Apache-2.0
#include "ring/change/own_progress.h"

#include <algorithm>
#include <utility>

#include "ring/core/planted_fault.h"

namespace dyno {

OwnProgress::OwnProgress(const Topology& topology, NodeIndex self, uint16_t lanes,
                         EpochStore& store, StoreClock& clock, StoreTraits& traits)
    : topology_(topology),
      self_(self),
      store_(store),
      clock_(clock),
      traits_(traits),
      lanes_(lanes, topology.epoch()),
      has_foreign_(topology.epoch() != 0),
      report_{.epoch = topology.epoch()} {}

void OwnProgress::follow(const Topology& before) {
  is_kept_ = store_.keep_document(topology_.document());
  const Topology::Node& own = topology_.node(self_);
  has_foreign_ |= !without(before.node(self_).held, own.held).empty() ||
                  (topology_.phase() == ChangePhase::kPrepare && own.is_involved);
  drained_ = 0;
  report_ = {.epoch = topology_.epoch(), .barrier = report_.barrier};
}

void OwnProgress::lane_drained(uint16_t lane, uint32_t epoch) {
  lanes_[lane] = epoch;
  look_at_drain();
}

void OwnProgress::look_at_drain() {
  if (drained_ != 0 || !is_kept_ || !has_looked_) return;
  if (std::ranges::min(lanes_) != topology_.epoch()) return;
  drained_ = clock_.clock();
  report_.is_drained = true;
  report_.barrier = std::max(report_.barrier, drained_);
}

void OwnProgress::look(const Facts& facts) {
  // The clock of the previous process may have been ahead.
  if (!std::exchange(has_looked_, true)) {
    report_.barrier = HybridClock::furthest_ahead(clock_.clock());
  }
  if (!is_kept_) is_kept_ = store_.keep_document(topology_.document());
  look_at_drain();
  memory_ = store_.memory_use();
  if (drained_ == 0 || topology_.is_gone(self_)) return;
  const bool is_involved = topology_.node(self_).is_involved;
  // Until the barrier, flushes of epoch 0 may still arrive, and name all tokens.
  const bool prepares = is_involved && topology_.phase() == ChangePhase::kPrepare;
  if ((has_foreign_ || prepares) && !is_planted(PlantedFault::kNoCleanup)) {
    has_foreign_ = !store_.drop_foreign();
  } else {
    has_foreign_ = false;
  }
  // Also if it is not involved: it may have missed the change that gave it replicas.
  const bool has_stamps = store_.stamp_all();
  const bool is_ready = !has_foreign_ && has_stamps && facts.has_data;
  // What is published beyond this stamp is on the disk together with that work.
  if (is_ready && !report_.is_ready) report_.barrier = std::max(report_.barrier, clock_.clock());
  report_.is_ready = is_ready;
  report_.published = facts.published;
  report_.is_crowded = is_involved && traits_.is_crowded();
  report_.copied = facts.copied;
}

Standing OwnProgress::standing() const {
  return {topology_.epoch(), drained_, memory_};
}

}  // namespace dyno
