// SPDX-License-Identifier: Apache-2.0
//
// What this node knows about its data, compared with that of its replicas: which writes have
// arrived, whether it is filled, whether it is stale, and what only an absent node may have. It
// passes what peers say and do on to these four. Part of the steward.
#pragma once

#include "engine/replica/delta/stamp.h"
#include "protocol/peer_message.h"
#include "ring/core/machine.h"
#include "ring/core/note.h"
#include "ring/core/topology.h"
#include "ring/core/view.h"
#include "ring/membership/full_heartbeat.h"
#include "ring/membership/membership.h"
#include "ring/repair/completeness/bootstrap.h"
#include "ring/repair/completeness/completeness.h"
#include "ring/repair/completeness/frontier.h"
#include "ring/repair/completeness/gaps.h"

namespace dyno {

// `clock` is always this node's hybrid clock.
class DataStatus {
 public:
  DataStatus(const Topology& topology, NodeIndex self, StateAge age, Stamp clock,
             const Membership& members);

  // Another epoch is installed.
  void follow(Now now, const Topology& before, Stamp clock);
  // Damage has cost the data some keys. See rule 17 of completeness.h.
  void note_holes();
  // A new process has the peer's place.
  void peer_seen(const PeerSeen& seen, Stamp clock);
  // A stream of a peer has brought a mark.
  void mark(const MarkSeen& mark, Stamp clock);
  // The peer's answer to a heartbeat, once Membership has it. False: it is ignored.
  [[nodiscard]] bool heard(Now now, NodeIndex from, const FullHeartbeat& answer, Stamp clock);
  // A heartbeat of the peer's own.
  void called(Now now, NodeIndex from, const FullHeartbeat& heartbeat, Stamp clock);
  // Tells the frontier which peers are waited for.
  void count_awaited(Stamp clock);
  // Voids what the peer has said, if it is given up and down.
  void forget_if_gone(NodeIndex node);
  // Tells the bootstrap what the peer has to give.
  void rate_donor(NodeIndex node);

  // A peer that may hold data that is forgotten here counts as loading: nothing is requested from
  // it.
  [[nodiscard]] NodeState state_of(NodeIndex node) const;

  Frontier frontier;
  Bootstrap bootstrap;
  Completeness completeness;
  Gaps gaps;

 private:
  const Topology& topology_;
  const NodeIndex self_;
  const Membership& members_;
};

}  // namespace dyno
