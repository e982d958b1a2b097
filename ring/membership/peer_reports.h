// SPDX-License-Identifier: Apache-2.0
//
// Which process each node is, and what it has last reported about itself. Part of the steward.
#pragma once

#include <vector>

#include "engine/replica/delta/stamp.h"
#include "protocol/change_messages.h"
#include "protocol/peer_message.h"
#include "ring/core/address_book.h"
#include "ring/core/topology.h"
#include "ring/core/view.h"
#include "ring/membership/absence.h"

namespace dyno {

class PeerReports {
 public:
  struct Report {
    ProcessId process;  // Incarnation 0: never heard from.
    Stamp clock = 0;    // Its latest hybrid clock.
    // Completeness::complete() and Frontier::known_near() there, while its link is up.
    Stamp complete = 0;
    Stamp known_near = 0;
    // See View::NodeView for these.
    Stamp survives = 0;
    FormerProcess former;
    // As its process has said.
    uint16_t lanes = 0;
    PeerTraits traits;
    Standing standing;
  };

  // Of this node, only the process and `survives` are kept.
  PeerReports(const Topology& topology, NodeIndex self, const ProcessId& own);

  // REQUIRES: the process is younger than the one that had the place.
  void replace_process(NodeIndex node, const ProcessId& process);
  void greeted(NodeIndex node, uint16_t lanes, const PeerTraits& traits);
  // From the answer to a heartbeat.
  void heard(NodeIndex node, const Standing& standing) { reports_[node].standing = standing; }
  void heard(NodeIndex node, Stamp clock, Stamp complete, Stamp known_near);
  void link_down(NodeIndex node);
  // Raises `survives` to what the other racks claim in the view.
  void note_survivals(const View& view, const Absence& absence);

  [[nodiscard]] const Report& of(NodeIndex node) const { return reports_[node]; }
  // The nodes that were ever heard from, including this one.
  [[nodiscard]] std::vector<KnownNode> known() const;

  // The topology may have further nodes.
  void follow() { reports_.resize(topology_.nodes().size()); }

 private:
  // Up to where some other rack of its data center has all writes.
  [[nodiscard]] Stamp complete_beside(const Topology::Rack& own, const View& view) const;

  const Topology& topology_;
  std::vector<Report> reports_;  // By node.
};

}  // namespace dyno
