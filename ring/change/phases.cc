// SPDX-License-Identifier: Apache-2.0
#include "ring/change/phases.h"

#include <algorithm>
#include <utility>

#include "engine/replica/delta/stamp.h"
#include "protocol/check.h"
#include "ring/core/planted_fault.h"

namespace dyno {
namespace {

void end_change(RingDocument* document) {
  for (RingDocument::Member& member : document->members) {
    if (document->phase == ChangePhase::kSwitch) member.tokens = member.next;
    member.next.clear();
  }
  document->phase = ChangePhase::kStable;
  document->is_aborting = false;
  release_members(document);
}

}  // namespace

void begin_change(const Layout& target, RingDocument* document) {
  DYNO_CHECK(document->phase == ChangePhase::kStable);
  const Layout present = document->layout();
  std::vector<bool> changes(document->racks.size());
  for (NodeIndex node = 0; node < target.size(); ++node) {
    if (target[node] != present[node]) changes[document->members[node].rack - 1] = true;
  }
  for (NodeIndex node = 0; node < target.size(); ++node) {
    RingDocument::Member& member = document->members[node];
    if (!changes[member.rack - 1]) {
      member.next = member.tokens;
      continue;
    }
    for (const TokenRange& range : target[node]) member.next.push_back(range.first);
  }
  for (RingDocument::Rack& rack : document->racks) rack.is_to_rebalance = false;
  document->phase = ChangePhase::kPrepare;
  document->began = document->epoch;
}

void end_phase(RingDocument* document) {
  DYNO_CHECK(document->phase != ChangePhase::kStable);
  if (document->is_aborting || document->phase == ChangePhase::kSwitch) return end_change(document);
  document->phase = static_cast<ChangePhase>(static_cast<uint8_t>(document->phase) + 1);
  if (document->phase == ChangePhase::kSwitch) document->switched = document->epoch;
}

bool may_abort(const RingDocument& document) {
  return document.phase != ChangePhase::kStable && document.phase != ChangePhase::kSwitch &&
         !document.is_aborting;
}

void abort_change(RingDocument* document) {
  DYNO_CHECK(may_abort(*document));
  // Requests of JOINT still count on the new holders.
  if (document->phase != ChangePhase::kJoint) return end_change(document);
  document->phase = ChangePhase::kCopy;
  document->is_aborting = true;
}

void release_members(RingDocument* document) {
  for (RingDocument::Member& member : document->members) {
    if (!member.tokens.empty() || !member.next.empty()) continue;
    if (member.role == Role::kLeaving) member.role = Role::kLeft;
    if (member.role == Role::kDead) member.role = Role::kDeparted;
  }
}

std::vector<NodeIndex> electorate(const RingDocument& present, const RingDocument& wanted,
                                  const IsUp& is_up) {
  const bool aborts = present.phase != ChangePhase::kSwitch &&
                      (wanted.phase == ChangePhase::kStable || wanted.is_aborting);
  std::vector<NodeIndex> voters;
  for (NodeIndex node = 0; node < present.members.size(); ++node) {
    if (!present.votes(node) || wanted.members[node].is_gone()) continue;
    if (present.runs(node) || !aborts || is_up(node)) voters.push_back(node);
  }
  return voters;
}

Holdup holdup_of(const Topology& topology, const std::vector<NodeIndex>& voters,
                 const std::map<NodeIndex, Progress>& reports) {
  using Wait = ChangeSummary::Wait;
  const auto first = [&](Wait wait, const auto& holds_up) {
    const auto found = std::ranges::find_if(voters, holds_up);
    return found == voters.end() ? Holdup{} : Holdup{wait, *found};
  };
  Holdup holdup = first(Wait::kIsDown, [&](NodeIndex node) { return !reports.contains(node); });
  if (holdup.wait != Wait::kNone) return holdup;
  holdup = first(Wait::kDrains, [&](NodeIndex node) { return !reports.at(node).is_drained; });
  if (holdup.wait != Wait::kNone || topology.document().is_aborting) return holdup;
  Stamp barrier = 0;
  holdup = first(Wait::kWorks, [&](NodeIndex node) {
    if (!topology.node(node).is_involved) return false;
    barrier = std::max(barrier, reports.at(node).barrier);
    return !reports.at(node).is_ready;
  });
  if (holdup.wait != Wait::kNone || is_planted(PlantedFault::kNoBarrier)) return holdup;
  return first(Wait::kLacksWrites, [&](NodeIndex node) {
    return topology.node(node).is_involved && reports.at(node).published < barrier;
  });
}

}  // namespace dyno
