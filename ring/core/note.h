// SPDX-License-Identifier: Apache-2.0
//
// Messages between a node's lanes and its steward. The driver carries notes between their threads,
// in order from each sender to each receiver. Their kind determines the receiver.
#pragma once

#include <cstdint>
#include <optional>
#include <variant>
#include <vector>

#include "engine/replica/delta/stamp.h"
#include "protocol/peer_version.h"
#include "ring/core/slot_set.h"
#include "ring/core/topology.h"
#include "ring/core/view.h"

namespace dyno {

// This node and a peer have greeted each other on a link. To the steward.
struct PeerSeen {
  NodeIndex node = kNoNode;
  uint32_t incarnation = 0;
  uint16_t lanes = 1;
  PlaceClaim claim;
  PeerAddress reached;  // Where this node dialed the peer; port 0: the peer dialed.
  PeerTraits traits = {};
  std::optional<uint16_t> dialer_lane = {};  // If the peer dialed.
};
// A stream brought a mark. For this node itself: a lane has handed over all its writes up to
// `watermark`; `published` is unused. To the steward.
struct MarkSeen {
  NodeIndex node = kNoNode;
  uint32_t incarnation = 0;
  uint16_t lane = 0;
  Stamp watermark = 0;
  Stamp published = 0;
  Stamp applied = 0;  // Like `watermark`, but before any write whose key is being pulled.
};
// A stream skipped frames; their slots must be pulled from its node. To the steward.
struct SlotsDirty {
  NodeIndex node = kNoNode;
  uint32_t incarnation = 0;
  uint16_t lane = 0;
  uint64_t epoch = 0;
  SlotSet slots;
  // The stream still brings what was kept for an earlier process. The note is repeated after that.
  bool awaits_hints = false;
};
// The slots were pulled. To the lane that serves the stream: `lane` modulo the number of lanes.
struct SlotsClean {
  NodeIndex node = kNoNode;
  uint32_t incarnation = 0;
  uint16_t lane = 0;
  uint64_t epoch = 0;
};
// One of the lane's commit waits may have a new outcome (ring/consensus/). To `lane`.
struct LogsMoved {
  uint16_t lane = 0;
};
// The lane's thread has written entries, which lane 0 has to send. To the steward.
struct EntriesWritten {};
// The steward has a new view. To every lane.
struct ViewChanged {
  SharedView view;
};

// A peer refuses this node because another process has its place. To the steward.
struct Superseded {
  NodeIndex by = kNoNode;  // The peer that refused.
  bool for_good = true;    // The other process is younger; false: it is older, and may still end.
};

// Requests on the lane wait for a primary. To the steward.
struct PrimaryWanted {};
// The lane has seen a view with so many `handovers` and `resignations`, and has ended all requests
// that it ran as a primary or leader and would not begin under that view. To the steward.
struct LaneYielded {
  uint16_t lane = 0;
  uint64_t handover = 0;
  uint64_t resignation = 0;
};

// The lane has installed this epoch, and none of its requests is of an earlier one. To the steward.
struct LaneDrained {
  uint16_t lane = 0;
  uint32_t epoch = 0;
};
// A peer has a later epoch, whose document it may have sent along. To the steward.
struct EpochSeen {
  NodeIndex node = kNoNode;
  SharedDocument document = {};
};
// The end of Steward::submit(). To whoever has called that.
struct EditEnded {
  uint64_t ticket = 0;
  std::string refusal;  // Empty: the ring has agreed to the edit.
};

// Forwarded requests wait for these nodes. Repeated while they do, in large rings. To the steward.
struct PeersAwaited {
  std::vector<NodeIndex> nodes;
};

using Note = std::variant<PeerSeen, MarkSeen, SlotsDirty, SlotsClean, LogsMoved, EntriesWritten,
                          ViewChanged, Superseded, PrimaryWanted, LaneYielded, LaneDrained,
                          EpochSeen, EditEnded, PeersAwaited>;

}  // namespace dyno
