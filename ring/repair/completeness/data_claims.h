// SPDX-License-Identifier: Apache-2.0
//
// Up to where this node claims to have all writes: to its lanes, to its peers, and on its disk for
// the next process. Part of the steward. The rules are those of completeness.h and gaps.h.
#pragma once

#include <cstdint>
#include <vector>

#include "engine/replica/delta/stamp.h"
#include "protocol/peer_message.h"
#include "ring/core/lineage_store.h"
#include "ring/core/store_clock.h"
#include "ring/core/topology.h"
#include "ring/membership/membership.h"
#include "ring/repair/completeness/data_status.h"

namespace dyno {

class DataClaims {
 public:
  DataClaims(const Topology& topology, NodeIndex self, uint16_t lanes, LineageStore& store,
             StoreClock& clock, const Membership& members, DataStatus& data);

  // Takes over what an earlier process has stored with the data. REQUIRES: nothing is claimed yet.
  void begin(Stamp known, Stamp horizon, const Lineage& lineage);
  // A lane of this node has handed over all its writes up to the stamp.
  void lane_reached(uint16_t lane, Stamp watermark);
  // Claims what the node has by now, but no more than `limit`, and stores that. It claims nothing
  // while it is stale or not filled.
  void publish(Stamp limit);
  // Rule 15 of completeness.h: the node is about to drop its data.
  void disclaim();
  // Stores the horizon and the lineage. Called before lanes learn of that horizon.
  void keep_horizon();

  // See View for these.
  [[nodiscard]] Stamp published() const { return published_; }
  [[nodiscard]] Stamp received() const { return received_; }
  [[nodiscard]] const std::vector<NodeIndex>& passed_over() const { return passed_over_; }
  [[nodiscard]] bool lacks_data() const;
  // See Frontier::known_near().
  [[nodiscard]] Stamp known_near() const { return known_near_; }

 private:
  void close_holes();
  [[nodiscard]] Stamp parted_at(NodeIndex node) const;
  void keep_lineage();

  const Topology& topology_;
  const NodeIndex self_;
  LineageStore& store_;
  StoreClock& clock_;
  const Membership& members_;
  DataStatus& data_;
  std::vector<Stamp> watermarks_;  // By lane.
  Stamp published_ = 0;
  Stamp received_ = 0;
  Stamp known_near_ = 0;
  std::vector<NodeIndex> passed_over_;
  Stamp stored_known_ = 0;   // The most that LineageStore::keep_known() was told, by any process.
  Stamp dropped_known_ = 0;  // Lineage::dropped.
  bool was_stale_ = false;   // Lineage::was_stale.
};

}  // namespace dyno
