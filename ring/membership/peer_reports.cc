// SPDX-License-Identifier: Apache-2.0
#include "ring/membership/peer_reports.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "protocol/check.h"

namespace dyno {

PeerReports::PeerReports(const Topology& topology, NodeIndex self, const ProcessId& own)
    : topology_(topology), reports_(topology.nodes().size()) {
  reports_[self].process = own;
}

void PeerReports::replace_process(NodeIndex node, const ProcessId& process) {
  Report& report = reports_[node];
  DYNO_CHECK(report.process < process);
  report.former = {report.process.incarnation, std::exchange(report.survives, 0)};
  report.process = process;
  report.standing = {};
}

void PeerReports::greeted(NodeIndex node, uint16_t lanes, const PeerTraits& traits) {
  reports_[node].lanes = lanes;
  reports_[node].traits = traits;
}

void PeerReports::heard(NodeIndex node, Stamp clock, Stamp complete, Stamp known_near) {
  Report& report = reports_[node];
  report.clock = clock;
  report.complete = complete;
  report.known_near = known_near;
}

void PeerReports::link_down(NodeIndex node) {
  reports_[node].complete = reports_[node].known_near = 0;
}

Stamp PeerReports::complete_beside(const Topology::Rack& own, const View& view) const {
  Stamp best = 0;
  for (RackNumber rack : topology_.dcs()[own.dc_index].racks) {
    if (rack == own.number) continue;
    Stamp least = std::numeric_limits<Stamp>::max();
    for (NodeIndex each : topology_.rack(rack).nodes) {
      least = std::min(least, view.nodes[each].complete);
    }
    best = std::max(best, least);
  }
  return best;
}

// Claims stop at the last write that came from a process which has died. They go further only by
// passing over what it never sent, when it was given up or has a successor.
void PeerReports::note_survivals(const View& view, const Absence& absence) {
  for (const Topology::Rack& rack : topology_.racks()) {
    const Stamp claimed = complete_beside(rack, view);
    for (NodeIndex node : rack.nodes) {
      Report& report = reports_[node];
      if (report.clock == 0 || absence.is_given_up(node)) continue;
      if (claimed > HybridClock::furthest_ahead(report.clock)) continue;
      report.survives = std::max(report.survives, claimed);
    }
  }
}

std::vector<KnownNode> PeerReports::known() const {
  std::vector<KnownNode> nodes;
  for (NodeIndex node = 0; node < reports_.size(); ++node) {
    const uint32_t incarnation = reports_[node].process.incarnation;
    if (incarnation != 0) nodes.push_back({node, incarnation});
  }
  return nodes;
}

}  // namespace dyno
