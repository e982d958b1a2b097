// SPDX-License-Identifier: Apache-2.0
#include "ring/membership/membership.h"

#include <algorithm>
#include <vector>

namespace dyno {

Membership::Membership(const Topology& topology, NodeIndex self, const ProcessId& own,
                       const AbsenceOptions& options)
    : detector(topology, self),
      absence(topology, self, options),
      reports(topology, self, own),
      topology_(topology),
      self_(self) {}

void Membership::follow(Now now) {
  detector.follow(topology_);
  absence.follow(now);
  reports.follow();
}

void Membership::look_at_absent(Now now, bool is_crowded) {
  std::vector<bool> is_there(topology_.nodes().size());
  for (NodeIndex node = 0; node < is_there.size(); ++node) is_there[node] = !is_down(node);
  absence.look(now, is_there, is_crowded);
}

bool Membership::has_serving_peer() const {
  for (NodeIndex node = 0; node < topology_.nodes().size(); ++node) {
    if (node != self_ && detector.state_of(node) > NodeState::kLoading) return true;
  }
  return false;
}

bool Membership::are_sharers_down() const {
  return std::ranges::all_of(topology_.node(self_).sharers,
                             [this](NodeIndex node) { return is_down(node); });
}

View::NodeView Membership::view_of(NodeIndex node) const {
  const PeerReports::Report& report = reports.of(node);
  return {.state = detector.state_of(node),
          .incarnation = report.process.incarnation,
          .clock_offset_ms = node == self_ ? 0 : detector.clock_offset_ms(node),
          .complete = report.complete,
          .draw = report.process.draw,
          .cannot_reach = detector.cannot_reach(node),
          .is_awaited = is_awaited(node),
          .is_given_up = absence.is_given_up(node),
          .epoch_ms = detector.epoch_ms(node),
          .survives = report.survives,
          .former = report.former,
          .round_trip_us = detector.least_round_trip_us(node),
          .heard_us = detector.heard_us(node)};
}

}  // namespace dyno
