// SPDX-License-Identifier: Apache-2.0
#include "ring/repair/completeness/data_status.h"

#include <algorithm>

#include "ring/core/planted_fault.h"

namespace dyno {
namespace {

// Such a horizon would make this node drop all its data, now and whenever it is filled again.
bool is_future_horizon(Now now, Stamp horizon, Stamp clock) {
  return horizon > clock && HybridClock::is_too_far_ahead(horizon, now.unix_ms);
}

}  // namespace

DataStatus::DataStatus(const Topology& topology, NodeIndex self, StateAge age, Stamp clock,
                       const Membership& members)
    : frontier(topology, self, age),
      bootstrap(topology, self),
      completeness(topology, self, clock),
      gaps(topology, self),
      topology_(topology),
      self_(self),
      members_(members) {}

void DataStatus::follow(Now now, const Topology& before, Stamp clock) {
  frontier.follow(topology_, self_);
  completeness.follow();
  gaps.follow();
  bootstrap.follow(now, before);
  for (const NodeIndex node : topology_.node(self_).sharers) {
    const PeerReports::Report& report = members_.reports.of(node);
    if (!before.overlap(self_, node)) {
      frontier.peer_seen(node, report.process.incarnation, report.lanes, clock);
      bootstrap.greeted(node, report.traits.takes_hints);
    } else if (topology_.shared_ranges(self_, node) != before.shared_ranges(self_, node)) {
      frontier.await_pull(node);
    }
  }
  count_awaited(clock);
}

void DataStatus::note_holes() {
  if (is_planted(PlantedFault::kHolesComplete)) return;
  completeness.note_holes();
  bootstrap.note_holes();
}

void DataStatus::peer_seen(const PeerSeen& seen, Stamp clock) {
  frontier.peer_seen(seen.node, seen.incarnation, seen.lanes, clock);
  completeness.peer_seen(seen.node);
  gaps.peer_seen(seen.node);
}

void DataStatus::mark(const MarkSeen& mark, Stamp clock) {
  frontier.mark(mark.node, mark.incarnation, mark.lane, mark.watermark, mark.published, clock);
}

bool DataStatus::heard(Now now, NodeIndex from, const FullHeartbeat& answer, Stamp clock) {
  const auto is_early = [&](Stamp horizon) { return is_future_horizon(now, horizon, clock); };
  if (is_early(answer.head.horizon) ||
      std::ranges::any_of(answer.horizons.nodes, is_early, &NodeHorizon::horizon)) {
    return false;
  }
  const bool serves = members_.detector.state_of(from) > NodeState::kLoading;
  const Stamp complete = answer.head.complete;
  completeness.heard(from, {serves, complete, answer.head.sound, answer.head.horizon,
                            answer.horizons, answer.birth.stamp, answer.until.stamp});
  gaps.heard_complete(from, complete);
  gaps.heard(from, answer.gaps, [this](NodeIndex node) {
    return members_.absence.is_given_up(node) ||
           (!bootstrap.is_filled() && !bootstrap.has_pulled(node));
  });
  if (topology_.overlap(self_, from)) completeness.joins(clock);
  return true;
}

void DataStatus::called(Now now, NodeIndex from, const FullHeartbeat& heartbeat, Stamp clock) {
  const bool serves = static_cast<NodeState>(heartbeat.head.state) > NodeState::kLoading;
  if (serves && heartbeat.head.complete != 0) bootstrap.called(now, from);
  if (is_future_horizon(now, heartbeat.head.horizon, clock)) return;
  gaps.called(from, heartbeat.gaps);
  completeness.heard_horizon(from, heartbeat.head.horizon, heartbeat.horizons);
}

void DataStatus::count_awaited(Stamp clock) {
  for (NodeIndex node = 0; node < topology_.nodes().size(); ++node) {
    if (members_.absence.is_given_up(node)) {
      frontier.give_up(node, clock);
    } else {
      frontier.remember(node, clock);
    }
  }
}

// What it said of its data no longer holds, and it may answer pulls before it says more.
void DataStatus::forget_if_gone(NodeIndex node) {
  if (!members_.absence.is_given_up(node) || !members_.is_down(node)) return;
  completeness.peer_seen(node);
  gaps.given_up(node);
}

void DataStatus::rate_donor(NodeIndex node) {
  bootstrap.heard(node, {.state = members_.detector.state_of(node),
                         .is_complete = members_.reports.of(node).complete != 0,
                         .is_trusted = completeness.trusts(node),
                         .can_fill = completeness.can_fill(node),
                         .is_stale = completeness.is_stale(node),
                         .is_forgotten = members_.absence.is_forgotten(node)});
}

NodeState DataStatus::state_of(NodeIndex node) const {
  const NodeState state = members_.detector.state_of(node);
  return state == NodeState::kDown || completeness.trusts(node) ? state : NodeState::kLoading;
}

}  // namespace dyno
