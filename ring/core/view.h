// SPDX-License-Identifier: Apache-2.0
//
// What a node believes about all nodes at one moment. The steward (steward.h) makes a new view
// whenever something changes; the lanes of all threads read it. Constant once made.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "engine/replica/delta/stamp.h"
#include "protocol/peer_message.h"
#include "ring/core/address_book.h"
#include "ring/core/topology.h"

namespace dyno {

struct Leaders;

// The numbers are part of the protocol (Heartbeat::state).
enum class NodeState : uint8_t {
  kDown = 0,     // Not heard from for a while, or never.
  kLoading = 1,  // Filling its memory: applies writes, runs no commands, counts in no quorum.
  kNormal = 2,
  kLeaving = 3,  // Finishes what it has begun, and begins nothing new.
  // Its clock is too far off, or its disk takes nothing: serves reads, applies writes, originates
  // none.
  kFenced = 4,
  // On an operator's request, or its clock is far off: applies writes, runs no commands.
  kStandby = 5,
  kWritesOnly = 6,  // On an operator's request: applies and runs writes, serves no reads.
  kRefilling = 7,   // Like kLoading, but it has served, and may alone have what it wrote.
};
[[nodiscard]] std::string_view node_state_name(NodeState state);

// The process that had a node's place before the present one.
struct FormerProcess {
  uint32_t incarnation = 0;
  Stamp survives = 0;  // As in NodeView. Later writes may be lost.
};

struct View {
  [[nodiscard]] static bool may_write(NodeState state) {
    return state == NodeState::kNormal || state == NodeState::kWritesOnly;
  }

  // Of the candidates for primary, the one with the smallest rank comes first.
  static constexpr uint16_t kNoCandidate = UINT16_MAX;
  [[nodiscard]] static uint16_t primary_rank(bool is_preferred, RackNumber rack) {
    return static_cast<uint16_t>(is_preferred ? rack : kRacksMax + rack);
  }
  // The node that runs a data center's requests at DC_PRIMARY on the token, or is about to;
  // kNoNode: no owner is a candidate. See ring/membership/primacy.h.
  [[nodiscard]] NodeIndex primary_of(const Topology& topology, uint16_t dc, Token token) const;
  // Whether `self`, whose view this is, may run them now.
  [[nodiscard]] bool is_settled_primary(const Topology& topology, NodeIndex self,
                                        Token token) const;

  struct NodeView {
    NodeState state = NodeState::kDown;
    uint32_t incarnation = 0;     // 0: never heard from.
    int64_t clock_offset_ms = 0;  // Its wall clock minus this node's.
    Stamp complete = 0;           // It claims to have all writes up to here; 0: it is away.
    uint64_t draw = 0;            // Identifies its process together with `incarnation`.
    bool cannot_reach = false;    // It answers, but has not reached this node for a while.
    // Tombstones are kept until this node knows them. False if it was given up (absence.h).
    bool is_awaited = true;
    bool is_given_up = false;
    std::optional<int64_t> epoch_ms = {};  // See FailureDetector::epoch_ms().
    // Another rack had the writes of its process up to here. Unlike `complete` of that rack, this
    // does not pass over writes that were lost with it.
    Stamp survives = 0;
    FormerProcess former = {};
    int64_t round_trip_us = 0;  // See round_trip.h.
    // The horizon that it has to be told, if it is not known to be sound up to there; otherwise 0.
    Stamp untold_horizon = 0;
    uint16_t primary_rank = kNoCandidate;
    bool holds_up_primary = false;  // This node waits for it to yield, or for its writes.

    // It has run commands on keys that this node now owns, and may not have stopped, or this node
    // lacks its last writes. See ring/change/handoff.h.
    bool owes_handoff = false;
    int64_t heard_us = 0;  // If it is down: when it fell silent, on the monotonic clock.

    [[nodiscard]] ProcessId process() const { return {incarnation, draw}; }
    [[nodiscard]] bool is_candidate() const { return primary_rank != kNoCandidate; }
    [[nodiscard]] bool is_being_filled() const {
      return state == NodeState::kLoading || state == NodeState::kRefilling;
    }
    // It is up, and neither new nor about to end.
    [[nodiscard]] bool holds_its_place() const {
      return state != NodeState::kDown && state != NodeState::kLoading &&
             state != NodeState::kLeaving;
    }
    [[nodiscard]] bool is_resting() const {
      return state == NodeState::kLeaving || state == NodeState::kStandby;
    }
    [[nodiscard]] bool may_write() const { return View::may_write(state); }
    [[nodiscard]] bool may_read() const {
      return state == NodeState::kNormal || state == NodeState::kFenced;
    }
  };

  SharedTopology epoch;         // The topology of this view; null: the one that the lane has.
  std::vector<NodeView> nodes;  // By NodeIndex, including this node.
  // This node has every write up to this stamp to the keys that it owns; 0: nothing is certain.
  Stamp published = 0;
  // Tombstones up to this stamp may be dropped (frontier.h). It is 0 again for a while after a node
  // has returned.
  Stamp horizon = 0;
  // Like `published`, without waiting for the disk. Both leave out the writes of these replicas,
  // which are not awaited. It is 0 while older data than this node's has yet to be pulled.
  Stamp received = 0;
  std::vector<NodeIndex> passed_over;
  Stamp born = 0;  // See completeness.h for both.
  Stamp sound = 0;
  GapList gaps;  // See gaps.h.
  // Where the nodes are reached; null: at the configured addresses.
  SharedAddresses addresses;
  // It is being filled, or serves although it has not got all the data that it knows of.
  bool lacks_data = false;
  // Another process has taken this one's place, for good.
  bool is_superseded = false;
  // This process has never served, and cannot with its list of nodes: it should end.
  bool has_wrong_list = false;
  bool would_flush_others = false;  // Likewise: see Steward::note_early_flush().
  bool takes_hints = false;         // See PeerTraits.
  // See ring/consensus/proposals/leaders.h. Null only before a lane has its first view.
  std::shared_ptr<const Leaders> leaders;
  bool is_primary_of_own = false;  // is_settled_primary() of all tokens that this node owns.
  // How often this node has stopped being the primary of some keys, and their leader. See
  // LaneYielded.
  uint64_t handovers = 0;
  uint64_t resignations = 0;
  bool awaits_handoff = false;   // Some node owes one,
  bool is_handoff_late = false;  // and one of this rack is down, or takes long.
  bool wants_marks = false;      // At once: a new primary may wait for them.
};
using SharedView = std::shared_ptr<const View>;

}  // namespace dyno
