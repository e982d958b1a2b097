// SPDX-License-Identifier: Apache-2.0
//
// Decides for which of its keys this node runs requests at DC_PRIMARY. Part of the steward.
//
// There is no election. Each node says whether it is a candidate, and a key's primary is its first
// candidate that is up (View::primary_of()). Two nodes may disagree on that for a moment, so each
// pair of replicas in a data center also keeps to a flag protocol for mutual exclusion:
//
//   claim     A node that takes itself for the primary of a key that it shares with a peer claims
//             that peer. It runs nothing yet
//   yield     A node that does not claim a peer, and whose lanes have ended what it ran under an
//             earlier claim, says so in its answers to heartbeats, with the stamp of that moment
//   settled   The peer has yielded in the answer to a heartbeat that was sent during this claim,
//             and its streams have arrived up to its stamp. Or the peer is down
//
// Of two claims that overlap, the later one gets no yield. So two nodes run requests on a key at
// once only if one of them takes the other for down.
//
// Requests wait between the yield and the settling. To keep that short, a node becomes a candidate
// only when it has nearly all writes of the others, and they have links to it. It resigns for a
// while if another candidate keeps it waiting. While requests wait, heartbeats and marks are sent
// more often.
#pragma once

#include <algorithm>
#include <cstdint>
#include <vector>

#include "protocol/peer_message.h"
#include "ring/core/machine.h"
#include "ring/core/topology.h"
#include "ring/core/view.h"

namespace dyno {

class Primacy {
 public:
  // How far behind a running primary a node may be when it becomes a candidate.
  static constexpr int64_t kLagMs = 500;
  // How long a candidate waits for another one before it resigns, and then stays resigned.
  static constexpr int64_t kPatienceUs = 1000 * kMicrosPerMs;
  static constexpr int64_t kHurryUs = 10 * kMicrosPerMs;

  // `is_preferred`: this node's rack comes before those that do not say the same.
  Primacy(const Topology& topology, NodeIndex self, uint16_t lanes, bool is_preferred);

  // Another epoch is installed.
  void follow();
  // The peer has another process, with so many lanes.
  void replace_process(NodeIndex node, uint16_t lanes);
  // A lane of the process has opened a link to this one.
  void reached_by(NodeIndex node, uint16_t lane);
  // The peer's other lanes than lane 0 dial on demand.
  void set_sparse(NodeIndex node, bool is_sparse) { peers_[node].is_sparse = is_sparse; }
  // The heartbeat with this number is being sent.
  void asked(NodeIndex node, uint64_t number) { peers_[node].asked = number; }
  // From the answer to a heartbeat.
  void heard(NodeIndex node, const Heartbeat& head, const PrimaryReport& report);
  // All writes of a lane of the peer's present process up to this stamp are applied here.
  void applied(NodeIndex node, uint16_t lane, Stamp stamp);
  // See LaneYielded. `clock` is this node's.
  void lane_yielded(uint16_t lane, uint64_t handover, Stamp clock);
  void set_time(Now now) { now_us_ = now.mono_us; }

  // Takes the states of all nodes from a new view, and adds all that concerns primaries.
  void decide(View* view);
  [[nodiscard]] PrimaryReport report_for(NodeIndex node) const;
  [[nodiscard]] bool is_candidate() const { return is_candidate_; }
  // What this node has as a candidate.
  [[nodiscard]] uint16_t own_rank() const {
    return View::primary_rank(is_preferred_, topology_.node(self_).rack_number);
  }
  // See applied().
  [[nodiscard]] bool has_applied(NodeIndex node, Stamp stamp) const {
    return peers_[node].has_sent(stamp);
  }

  // Requests wait for a primary: at this node, or at a peer that has said so.
  enum class Hurry : uint8_t { kNone, kForPeer, kForRequests };
  void hurry(Hurry why) { hurry_ = std::max(hurry_, why); }
  [[nodiscard]] int64_t next_hurry_us() const {
    return hurry_ == Hurry::kNone ? kNever : hurried_us_ + kHurryUs;
  }
  // Why an additional round of heartbeats is due now, if one is.
  [[nodiscard]] Hurry take_hurry(Now now);

 private:
  struct Peer {
    // What is known of its present process.
    bool is_sparse = false;
    bool has_reported = false;
    PrimaryReport report;
    Stamp clock = 0;
    std::vector<Stamp> applied;    // By lane.
    std::vector<bool> has_dialed;  // Likewise.
    bool has_yielded = false;      // To the present claim.
    // This node has run requests while it was down, and has not had all its writes since.
    bool is_passed_over = false;
    int64_t awaited_since_us = kNever;

    uint64_t asked = 0;  // The number of the last heartbeat,
    uint64_t asked_before_claim = 0;
    bool is_claimed = false;
    bool may_run = false;   // Requests on keys that it shares may be running here,
    uint64_t handover = 0;  // until the lanes have reached this, if it is not claimed.
    Stamp ran_until = 0;

    [[nodiscard]] bool has_sent(Stamp stamp) const;
    [[nodiscard]] bool lacks_links() const;
  };
  // Tokens of this node that have the same owners in the data center.
  struct Segment {
    Token token = 0;  // One of them.
    std::vector<NodeIndex> replicas;
  };

  [[nodiscard]] static std::vector<Segment> segments_of(const Topology& topology, NodeIndex self);
  [[nodiscard]] bool may_stand(const View& view) const;
  [[nodiscard]] bool would_strand_requests(const View& view) const;
  [[nodiscard]] bool is_kept_waiting(const View& view) const;
  [[nodiscard]] bool has_writes_of(const View& view, NodeIndex node, Stamp until) const;
  [[nodiscard]] bool is_settled_with(const View& view, NodeIndex node) const;
  void rank(View* view) const;
  void claim(const View& view);
  void settle(View* view);

  const Topology& topology_;
  const NodeIndex self_;
  const bool is_preferred_;
  std::vector<Segment> segments_;
  std::vector<NodeIndex> replicas_;  // Of all segments.
  std::vector<Peer> peers_;          // By node.
  std::vector<uint64_t> yielded_;    // By lane: the handover that it has reached.
  uint64_t handovers_ = 0;
  bool is_candidate_ = false;
  int64_t resigned_until_us_ = 0;
  int64_t now_us_ = 0;
  Hurry hurry_ = Hurry::kNone;
  int64_t hurried_us_ = 0;
};

}  // namespace dyno
