// SPDX-License-Identifier: Apache-2.0
#include "ring/repair/completeness/data_claims.h"

#include <algorithm>

#include "protocol/check.h"
#include "ring/core/planted_fault.h"

namespace dyno {

DataClaims::DataClaims(const Topology& topology, NodeIndex self, uint16_t lanes,
                       LineageStore& store, StoreClock& clock, const Membership& members,
                       DataStatus& data)
    : topology_(topology),
      self_(self),
      store_(store),
      clock_(clock),
      members_(members),
      data_(data),
      watermarks_(lanes) {}

void DataClaims::begin(Stamp known, Stamp horizon, const Lineage& lineage) {
  DYNO_CHECK(stored_known_ == 0);
  Completeness& completeness = data_.completeness;
  completeness.begin(known, lineage.born);
  stored_known_ = known;
  dropped_known_ = lineage.dropped;
  was_stale_ = lineage.was_stale && known <= lineage.dropped;
  if (was_stale_ && !is_planted(PlantedFault::kForgetsDrop)) data_.bootstrap.note_dropped();
  if (known != 0 && known <= lineage.dropped && !is_planted(PlantedFault::kForgetsDrop)) {
    completeness.disclaim();
    known = horizon = 0;
  }
  if (completeness.has_holes()) completeness.disclaim();
  data_.gaps.begin(completeness.complete() != 0, lineage.gaps);
  data_.bootstrap.begin_with_data(known != 0);
  data_.frontier.begin(horizon);
  completeness.set_horizon(horizon, 0);
}

void DataClaims::lane_reached(uint16_t lane, Stamp watermark) {
  DYNO_CHECK(lane < watermarks_.size());
  watermarks_[lane] = watermark;
}

void DataClaims::publish(Stamp limit) {
  Completeness& completeness = data_.completeness;
  const Frontier& frontier = data_.frontier;
  published_ = received_ = known_near_ = 0;
  // Neither the peers nor the disk may take a node for complete that is about to drop its data.
  if (!data_.bootstrap.is_filled() || completeness.stale_until() != 0) return;
  if (completeness.has_holes()) close_holes();
  if (completeness.complete() != 0) data_.gaps.filled(clock_.clock());
  for (const NodeIndex node : members_.absence.missing().nodes) {
    if (!members_.absence.may_go_on_apart(node)) continue;
    data_.gaps.parted(node, parted_at(node), /*is_narrow=*/!topology_.same_dc(node, self_));
  }
  data_.gaps.serves(completeness.known());
  // A restart that found the data complete without its gaps would forget them.
  keep_lineage();
  // The store has every write of a lane up to the lane's watermark.
  const Stamp own = std::min(std::ranges::min(watermarks_), limit);
  known_near_ = frontier.known_near(own);
  received_ = frontier.published(own);
  passed_over_ = frontier.passed_over();
  const auto [complete, horizon] = completeness.inheritance();
  if (complete != 0) (void)store_.keep_known(complete, horizon);
  published_ = store_.keep_known(received_, frontier.horizon());
  stored_known_ = std::max({stored_known_, complete, received_});
  completeness.published(published_);
  // Data that has returned under rule 11 of completeness.h, or fills a gap, has old writes that no
  // stream brings.
  const auto is_older = [&](NodeIndex node) {
    return completeness.is_born_before(node) || data_.gaps.has_gap_towards(node);
  };
  if (std::ranges::any_of(frontier.unpulled(), is_older)) received_ = 0;
}

// Rule 7 of gaps.h.
void DataClaims::close_holes() {
  const Stamp mended = data_.completeness.close_holes();
  for (const NodeIndex node : topology_.node(self_).sharers) {
    if (!data_.bootstrap.has_pulled(node)) data_.gaps.left_holes(node, mended);
  }
  // As after a drop, the data is no backup until the node has published again.
  if (mended == 0) dropped_known_ = std::max<Stamp>(stored_known_, 1);
}

// Rule 6 of gaps.h. A node of a third data center may have been away for much longer, and all that
// was written since would return.
Stamp DataClaims::parted_at(NodeIndex node) const {
  if (!members_.absence.awaits_majority()) return data_.completeness.complete();
  Stamp arrived = Completeness::kAll;
  for (const NodeIndex other : topology_.node(self_).sharers) {
    if (!topology_.same_dc(other, node)) continue;
    arrived = std::min(arrived, data_.frontier.arrived_from(other));
  }
  return std::max(arrived, data_.completeness.complete());
}

void DataClaims::disclaim() {
  data_.completeness.disclaim();
  dropped_known_ = stored_known_;
  was_stale_ = true;
  keep_lineage();
}

// Lanes drop tombstones up to there. A restart that misses them must find the horizon, too.
void DataClaims::keep_horizon() {
  (void)store_.keep_known(0, data_.frontier.horizon());
  keep_lineage();
}

void DataClaims::keep_lineage() {
  if (data_.bootstrap.is_short()) dropped_known_ = std::max<Stamp>(dropped_known_, 1);
  store_.keep_lineage(
      {data_.completeness.born(), data_.gaps.to_store(), dropped_known_, was_stale_});
}

bool DataClaims::lacks_data() const {
  return !data_.bootstrap.is_filled() ||
         (dropped_known_ != 0 && data_.completeness.complete() == 0);
}

}  // namespace dyno
