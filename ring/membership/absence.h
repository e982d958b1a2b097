// SPDX-License-Identifier: Apache-2.0
//
// Which nodes have been away so long that the others stop waiting for them. Part of the steward.
//
// What was removed leaves a tombstone until every replica knows of it (frontier.h), so a node that
// stays away would fill the memory of all others. After a while it is given up: the horizon passes
// it, and what was kept for it is dropped. If it returns with its old data, it is stale
// (completeness.h).
//
// Two halves of a ring must not give up each other: each would then be stale to the other. So a
// node gives up a peer only if
//
// 1. it misses the peer: for the whole window the peer has neither answered nor asked it anything,
//    although some node of the peer's data center is up. Data centers that are cut off as a whole
//    are waited for: they may be in full use, and all their nodes would become stale at once;
// 2. every node that is up and shares keys with it reports that it misses the peer, too;
// 3. in more than half of the racks, including its own, all nodes that share its keys are up.
//
// If both halves meet rule 3, some rack has a node that hears both and is heard by both. Its
// reports contradict one half or the other under rule 2.
//
// While tombstones take up much of the memory, a minute of silence is enough to miss a peer, even
// with all of its data center. Nodes that hear of this do the same, and pass it on: the peer is
// missed until it returns.
//
// An operator who knows that a node will not return can say so. Then rule 1 requires only seconds
// of silence, and rule 3 does not apply. Nodes that hear of it from a node that is up follow. A
// node that was removed from the ring is given up at once.
#pragma once

#include <cstdint>
#include <utility>
#include <vector>

#include "protocol/peer_message.h"
#include "ring/core/machine.h"
#include "ring/core/topology.h"

namespace dyno {

struct AbsenceOptions {
  int64_t window_us = kNever;  // kNever: only an operator gives up nodes.
  int64_t crowded_us = 60'000 * kMicrosPerMs;
  int64_t ordered_us = 10'000 * kMicrosPerMs;
};

class Absence {
 public:
  Absence(const Topology& topology, NodeIndex self, const AbsenceOptions& options);

  // The peer has answered this node, or asked it something.
  void heard(Now now, NodeIndex node) {
    peers_[node].heard_us = now.mono_us;
    came_back(node);
  }
  // The peer has greeted this node, and is waited for again.
  void came_back(NodeIndex node) { peers_[node].is_given_up = false; }
  // Whether to ignore an answer to a question that was asked at `asked_us`: a peer that has
  // returned may still report what held before it was given up, or before it could know the current
  // horizon. Called with each answer.
  [[nodiscard]] bool is_outdated(Now now, NodeIndex node, int64_t asked_us) {
    Peer& peer = peers_[node];
    if (std::exchange(peer.was_given_up, false)) peer.returned_us = now.mono_us;
    return asked_us < peer.returned_us;
  }
  // The peer's latest report.
  void said(NodeIndex from, const Missing& missing) { peers_[from].said = missing; }
  // An operator says that the node will not return. Void once it does.
  void forget(NodeIndex node) { peers_[node].is_ordered = true; }
  // `is_there`: by node. `is_crowded`: tombstones take up much of the memory.
  void look(Now now, const std::vector<bool>& is_there, bool is_crowded);

  [[nodiscard]] bool is_given_up(NodeIndex node) const {
    return peers_[node].is_given_up || is_removed(node);
  }
  // It is given up on an operator's order.
  [[nodiscard]] bool is_forgotten(NodeIndex node) const;
  // More than half of the racks have no node that is given up. Only an operator can change that.
  [[nodiscard]] bool awaits_majority() const;
  // The node is given up with enough others for a quorum of their data center.
  [[nodiscard]] bool may_go_on_apart(NodeIndex node) const;
  // What to report to the other nodes.
  [[nodiscard]] const Missing& missing() const { return missing_; }

  // The topology may have further nodes.
  void follow(Now now);

 private:
  [[nodiscard]] bool is_removed(NodeIndex node) const {
    return topology_.member(node).role == Role::kDead;
  }
  struct Peer {
    int64_t heard_us = 0;
    Missing said;
    bool is_ordered = false;
    bool is_given_up = false;
    bool was_given_up = false;  // Since its last answer, even if it is waited for again by now.
    int64_t returned_us = 0;
    uint32_t succeeded = 0;  // Of the member that all this is about.
  };

  void look_for(Now now, const std::vector<bool>& is_there, bool is_crowded);
  [[nodiscard]] bool is_missed(Now now, NodeIndex node, const std::vector<bool>& is_there,
                               bool is_crowded) const;
  [[nodiscard]] bool has_majority(const std::vector<bool>& is_there) const;

  const Topology& topology_;
  const NodeIndex self_;
  const AbsenceOptions options_;
  std::vector<Peer> peers_;
  Missing missing_;
  int64_t looked_us_ = -1;
};

}  // namespace dyno
