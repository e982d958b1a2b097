// SPDX-License-Identifier: Apache-2.0
//
// What the parts that change the ring's members know about them at present.
#pragma once

#include <algorithm>
#include <string>
#include <vector>

#include "ring/change/member_edit.h"
#include "ring/change/own_progress.h"
#include "ring/membership/address_gossip.h"
#include "ring/membership/membership.h"

namespace dyno {

class MemberWatch {
 public:
  MemberWatch(const Topology& topology, NodeIndex self, const Membership& members,
              AddressGossip& addresses, const OwnProgress& own)
      : topology_(topology), self_(self), members_(members), addresses_(addresses), own_(own) {}

  [[nodiscard]] bool is_up(NodeIndex node) const {
    return node == self_ || !members_.is_down(node);
  }
  [[nodiscard]] bool is_linked(NodeIndex node) const {
    return node == self_ || (is_up(node) && members_.detector.is_linked(node));
  }
  [[nodiscard]] MemberFacts facts() const {
    MemberFacts facts;
    for (NodeIndex node = 0; node < topology_.nodes().size(); ++node) {
      facts.is_up.push_back(is_up(node));
      facts.memory.push_back(
          (node == self_ ? own_.standing() : members_.reports.of(node).standing).memory);
      facts.addresses.push_back((*addresses_.shared())[node].dialed.front());
    }
    return facts;
  }

  // The first node that is up and runs commands, and so is in every electorate. If none is, the
  // first that is to run some. kNoNode: none.
  [[nodiscard]] NodeIndex leader() const {
    const RingDocument& document = topology_.document();
    NodeIndex future = kNoNode;
    for (NodeIndex node = 0; node < document.members.size(); ++node) {
      if (!is_up(node) || !document.votes(node)) continue;
      if (document.runs(node)) return node;
      future = std::min(future, node);
    }
    return future;
  }
  [[nodiscard]] std::vector<NodeIndex> voters_on(const RingDocument& wanted) const {
    return electorate(topology_.document(), wanted, [this](NodeIndex node) { return is_up(node); });
  }
  // Why its voters cannot agree on the document at present; empty if they can.
  [[nodiscard]] std::string obstacle_to(const RingDocument& wanted) const {
    for (const NodeIndex node : voters_on(wanted)) {
      if (is_linked(node)) continue;
      return "all nodes must agree, but " + (*addresses_.shared())[node].dialed.front().text() +
             " is down: start it, replace it, or REMOVE it";
    }
    return "";
  }

 private:
  const Topology& topology_;
  const NodeIndex self_;
  const Membership& members_;
  AddressGossip& addresses_;
  const OwnProgress& own_;
};

}  // namespace dyno
