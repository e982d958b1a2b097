// SPDX-License-Identifier: Apache-2.0
//
// Drops the data of a stale node, so that it can be filled anew (completeness.h). Part of the
// steward. A purge goes through these phases:
//
//   idle        the node is not stale
//   announced   it has stopped serving. Nothing is dropped before all lanes know that
//   waiting     for peers that can replace the data (rule 8). Back to idle if the horizon that made
//               the node stale is lost (rule 18)
//   dropping    the store erases, a part with each call. Then idle
#pragma once

#include <cstdint>

#include "engine/replica/delta/stamp.h"
#include "ring/core/lineage_store.h"
#include "ring/core/machine.h"
#include "ring/core/slot_set.h"
#include "ring/core/store_clock.h"
#include "ring/core/topology.h"
#include "ring/membership/membership.h"
#include "ring/repair/completeness/data_claims.h"
#include "ring/repair/completeness/data_status.h"

namespace dyno {

class StaleDataPurge {
 public:
  StaleDataPurge(const Topology& topology, NodeIndex self, LineageStore& store, StoreClock& clock,
                 const Membership& members, DataStatus& data, DataClaims& claims);

  // Called with each heartbeat: begins a purge if the node is stale.
  void look(Now now);
  // Called after look(). True: the data is dropped, and the purge has ended. Without `may_erase`
  // it goes on waiting. REQUIRES: is_active().
  [[nodiscard]] bool advance(Now now, bool may_erase);

  [[nodiscard]] bool is_active() const { return phase_ != Phase::kIdle; }
  [[nodiscard]] bool is_erasing() const { return phase_ == Phase::kDropping; }
  // It keeps its data, since whatever has made the node stale is only at peers that are away.
  [[nodiscard]] bool awaits_absent() const { return is_active() && !is_erasing() && is_cut_off(); }
  // How many purges have dropped data.
  [[nodiscard]] uint64_t drops() const { return drops_; }

 private:
  enum class Phase : uint8_t { kIdle, kAnnounced, kWaiting, kDropping };

  void move(Phase from, Phase to);
  void wait_for_donors(Now now);
  void lower_horizon();
  void finish(Now now);
  // Each peer that shares keys is up and has reported its horizon, or is forgotten.
  [[nodiscard]] bool has_heard_all() const;
  [[nodiscard]] bool is_cut_off() const;

  const Topology& topology_;
  const NodeIndex self_;
  LineageStore& store_;
  StoreClock& clock_;
  const Membership& members_;
  DataStatus& data_;
  DataClaims& claims_;
  Phase phase_ = Phase::kIdle;
  Stamp until_ = 0;  // Up to where the data is stale; 0 only when idle.
  // While waiting: when it drops although no peers can replace the data.
  int64_t drops_anyway_us_ = kNever;
  // While dropping: these slots stay, and what is later than the limits.
  SlotSet spared_;
  DropLimits limits_;
  uint64_t drops_ = 0;
};

}  // namespace dyno
