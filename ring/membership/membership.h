// SPDX-License-Identifier: Apache-2.0
//
// What this node knows about the other nodes: whether they are up, whether they are still waited
// for, and what they report. The steward feeds it; its other parts only read it.
#pragma once

#include "ring/core/address_book.h"
#include "ring/core/machine.h"
#include "ring/core/topology.h"
#include "ring/core/view.h"
#include "ring/membership/absence.h"
#include "ring/membership/failure_detector.h"
#include "ring/membership/peer_reports.h"

namespace dyno {

class Membership {
 public:
  Membership(const Topology& topology, NodeIndex self, const ProcessId& own,
             const AbsenceOptions& options);

  // Another epoch is installed.
  void follow(Now now);
  // Tells `absence` who is up. `is_crowded`: tombstones take up much of the memory.
  void look_at_absent(Now now, bool is_crowded);

  [[nodiscard]] bool is_down(NodeIndex node) const {
    return detector.state_of(node) == NodeState::kDown;
  }
  // See View::NodeView.
  [[nodiscard]] bool is_awaited(NodeIndex node) const { return !absence.is_given_up(node); }
  [[nodiscard]] bool has_serving_peer() const;
  [[nodiscard]] bool are_sharers_down() const;
  // All of the node's entry in a view but `untold_horizon`, as the node itself has reported it.
  [[nodiscard]] View::NodeView view_of(NodeIndex node) const;

  FailureDetector detector;
  Absence absence;
  PeerReports reports;

 private:
  const Topology& topology_;
  const NodeIndex self_;
};

}  // namespace dyno
