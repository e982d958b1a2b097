// SPDX-License-Identifier: Apache-2.0
//
// What all parts of a lane (ring/lane.h) read, and the outbox that they write to.
#pragma once

#include <cstdint>
#include <string>

#include "ring/coordinator/coordinator.h"
#include "ring/core/hint_disk.h"
#include "ring/core/log_disk.h"
#include "ring/core/machine.h"
#include "ring/core/mesh.h"
#include "ring/core/outbox.h"
#include "ring/core/topology.h"
#include "ring/core/view.h"
#include "ring/replication/stream_sender.h"

namespace dyno {

class RingIdentity;
class RingVersion;

// Who this node is, and what must be equal on both sides of a link.
struct Identity {
  std::string cluster;
  HashRule hash = 0;
  NodeIndex self = kNoNode;
  // Larger in every new process of this node; at least 1.
  uint32_t incarnation = 0;
  uint16_t lanes = 1;
  PlaceClaim claim;
  bool keeps_catalog = false;
  RingIdentity* ring = nullptr;  // Must outlive the lanes. Null: rings are told apart by name only.
  // Likewise. Null: it has kPeerVersion, and knows nothing of others.
  RingVersion* version = nullptr;
};

struct LaneOptions {
  StreamLimits stream;
  HintDisk* hint_disk = nullptr;  // Must outlive the lane. Null: hints are in memory only.
  LogDisk* log_disk = nullptr;    // Likewise. Null: the node keeps no log.
  CoordinatorOptions coordinator;
  MeshOptions mesh;
  int64_t dial_again_first_us = 100 * kMicrosPerMs;
  int64_t dial_again_last_us = 2000 * kMicrosPerMs;
  int64_t handshake_us = 2000 * kMicrosPerMs;  // A dialed link without a welcome is closed.
  int64_t mark_us = 100 * kMicrosPerMs;        // Between two marks of a stream.
  // Compresses what links between data centers carry, if the other side can read it.
  bool compresses_wan = true;
  // How much this lane sends to each other data center; 0: no limit. Streams wait for room.
  int64_t wan_bytes_per_second = 0;
};

// The topology and the view are always the lane's latest.
struct LaneContext {
  const Topology& topology;
  const SharedView& view;
  const Identity& identity;
  const LaneOptions& options;
  uint16_t number;
  Outbox& outbox;
};

}  // namespace dyno
