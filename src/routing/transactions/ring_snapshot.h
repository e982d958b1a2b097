// SPDX-License-Identifier: Apache-2.0
//
// RING SNAPSHOT name ALL: the snapshots of all nodes of this rack, at one instant of the ring.
//
// A transaction that only reads locks all keys of all nodes, so that no other is half done, and
// writers wait. When the rack has all that was written, its nodes freeze their parts
// (src/storage/snapshot_part.h), and the locks are released. The copies are made afterwards, and
// get their name only when all are complete. After a failure they are dropped.
#pragma once

#include "ring/transactions/transaction_host.h"
#include "src/routing/scatter/replica_waits.h"

namespace dyno {

// All of it belongs to one network thread.
struct RingSnapshotContext {
  const RingState& ring;
  const RoutePlanner& planner;
  ClientReplies& replies;
  InFlightRequests& in_flight;
  ReplicaWaits& waits;
  TransactionHost& host;
};

// Lets the other forms of the command run here. REQUIRES: all earlier requests of the client are
// answered.
[[nodiscard]] Take take_ring_snapshot(const RingSnapshotContext& context, Client& client,
                                      Args args);

}  // namespace dyno
