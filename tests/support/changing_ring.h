// SPDX-License-Identifier: Apache-2.0
//
// A ring's document that edits and whole changes are applied to, without any node.
#pragma once

#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include "protocol/check.h"
#include "ring/change/layout.h"
#include "ring/change/member_edit.h"
#include "ring/change/phases.h"
#include "ring/core/topology.h"

namespace dyno {

struct ChangingRing {
  // Racks r1, r2 and so on of the data center "dc", each with nodes at these tokens.
  explicit ChangingRing(const std::vector<std::vector<Token>>& racks) {
    std::vector<NodeSpec> specs;
    for (size_t rack = 0; rack < racks.size(); ++rack) {
      for (const Token token : racks[rack]) {
        specs.push_back({"dc", "r" + std::to_string(rack + 1), {token}, "host", ++port});
      }
    }
    Topology founded;
    DYNO_CHECK(Topology::make(specs, &founded).empty());
    document = founded.document();
  }

  [[nodiscard]] Topology topology() const {
    return Topology(std::make_shared<const RingDocument>(document));
  }
  [[nodiscard]] MemberFacts facts() const {
    MemberFacts all;
    for (NodeIndex node = 0; node < document.members.size(); ++node) {
      all.is_up.push_back(std::ranges::find(down, node) == down.end());
      all.memory.push_back(memory);
      all.addresses.push_back(document.members[node].address);
    }
    return all;
  }
  // Returns why it is refused.
  std::string edit(const MemberEdit& what) {
    RingDocument next = document.successor(1);
    const EditRefusal refusal = apply_edit(what, facts(), &next);
    if (!refusal) document = next;
    return refusal.reason;
  }
  [[nodiscard]] Applicant applicant(const std::string& rack, const std::string& dc = "dc") {
    ++port;
    return {"n" + std::to_string(port), dc, rack, "host", port};
  }
  NodeIndex join(const std::string& rack, const std::string& dc = "dc") {
    const Applicant joining = applicant(rack, dc);
    DYNO_CHECK(edit({.joins = {joining}}).empty());
    return document.find_member(joining.name);
  }
  // Takes the steps of a leader until the phase is reached.
  void go_to(ChangePhase phase) {
    do {
      document = document.successor(1);
      document.phase == ChangePhase::kStable ? begin_change(target_layout(document), &document)
                                             : end_phase(&document);
      DYNO_CHECK(RingDocument::read(document.bytes()).has_value());
    } while (document.phase != phase);
  }
  void settle() { go_to(ChangePhase::kStable); }
  [[nodiscard]] double share(NodeIndex node) const {
    return static_cast<double>(token_count(document.layout()[node])) / 4294967296.0;
  }

  RingDocument document;
  std::vector<NodeIndex> down;
  MemoryUse memory;  // Of each node.
  uint16_t port = 0;
};

}  // namespace dyno
