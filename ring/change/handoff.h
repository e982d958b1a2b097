// SPDX-License-Identifier: Apache-2.0
//
// In the phase SWITCH, decides when this node may run commands on the tokens that it has come to
// own. Part of the steward.
//
// The former owner in its rack must have drained, and its streams must have arrived up to that
// moment. So one node of a rack runs a token at a time, stamps stay unique, and clients keep
// reading their writes. Meanwhile requests are parked; if the handoff is late, they go to other
// racks. A node that was removed owes nothing.
//
// Requests at DC_PRIMARY also wait for the former owners in the other racks of the data center,
// since any of them may have been the primary; but not for one that is down or late.
#pragma once

#include <cstdint>
#include <functional>
#include <vector>

#include "ring/core/machine.h"
#include "ring/core/view.h"
#include "ring/membership/membership.h"

namespace dyno {

class Handoff {
 public:
  static constexpr int64_t kPatienceUs = 1000 * kMicrosPerMs;
  // Whether all writes of the node's present process up to the stamp are applied here.
  using HasArrived = std::function<bool(NodeIndex, Stamp)>;

  Handoff(const Topology& topology, NodeIndex self, const Membership& members,
          HasArrived has_arrived);

  // Another epoch is installed.
  void follow();
  void set_time(Now now);
  // Adds all that concerns handoffs to a new view.
  void decide(View* view);

 private:
  const Topology& topology_;
  const NodeIndex self_;
  const Membership& members_;
  const HasArrived has_arrived_;
  uint32_t switched_ = 0;  // RingDocument::switched.
  std::vector<NodeIndex> owing_;
  int64_t since_us_ = kNever;
  int64_t now_us_ = 0;
};

}  // namespace dyno
