// SPDX-License-Identifier: Apache-2.0
//
// Decides from whom this node pulls, and when, and owns the machines that do it (anti_entropy.h,
// restoration.h, range_fill.h). Nothing is pulled while stale data is purged. Part of the steward.
#pragma once

#include <cstdint>

#include "ring/core/machine.h"
#include "ring/core/outbox.h"
#include "ring/core/store.h"
#include "ring/core/topology.h"
#include "ring/membership/membership.h"
#include "ring/repair/anti_entropy.h"
#include "ring/repair/completeness/data_status.h"
#include "ring/repair/range_fill.h"
#include "ring/repair/restoration.h"
#include "ring/repair/stale_data_purge.h"

namespace dyno {

class RepairScheduler {
 public:
  RepairScheduler(const Topology& topology, NodeIndex self, const AntiEntropyOptions& options,
                  Store store, Outbox& outbox, const Membership& members, DataStatus& data,
                  const StaleDataPurge& purge);

  // Another epoch is installed, and `data` has followed it.
  void follow(Now now, const Topology& before);
  // Decides anew whether anything may be pulled from the peer.
  void allow_pulls_from(NodeIndex node) { anti_entropy.allow(node, may_pull_from(node)); }
  // The same for all peers, and for background pulls.
  void allow_pulls();
  // Tells anti-entropy what the peer has to give.
  void note_supply(NodeIndex node);
  // Called with each heartbeat: counts the pulls that have ended, and demands those that the
  // bootstrap and the frontier wait for.
  void demand_pulls(Now now);
  // While ranges are copied, takes the next step without waiting for a heartbeat. True if that has
  // completed them.
  [[nodiscard]] bool advance_fill();
  // Pulls everything from every peer.
  void demand_all();
  // The data is dropped, and with it what the pulls that have ended brought.
  void discard_pulled();

  [[nodiscard]] bool may_pull_from(NodeIndex node) const;
  // No demanded pull or fetch waits or runs.
  [[nodiscard]] bool is_quiet() const { return anti_entropy.is_quiet() && restoration.is_quiet(); }

  AntiEntropy anti_entropy;
  Restoration restoration;
  RangeFill fill;

 private:
  [[nodiscard]] bool may_lack_removals(NodeIndex node) const;
  // The writes of a peer that is up arrive, but seconds late.
  [[nodiscard]] bool is_lagging() const;
  void look_at_cut_streams();
  void count_pulled();
  [[nodiscard]] Restoration::Peer as_restorer(NodeIndex node) const;

  const Topology& topology_;
  const NodeIndex self_;
  StoreClock& clock_;
  const StoreTraits& traits_;
  const Membership& members_;
  DataStatus& data_;
  const StaleDataPurge& purge_;
};

}  // namespace dyno
