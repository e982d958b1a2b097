// SPDX-License-Identifier: Apache-2.0
//
// Decides which state this node reports (view.h): the one that its operator wants, as far as its
// place, data, clock and disk allow. Part of the steward.
#pragma once

#include <functional>
#include <utility>

#include "ring/core/topology.h"
#include "ring/core/view.h"

namespace dyno {

class OwnState {
 public:
  using StateOf = std::function<NodeState(NodeIndex)>;
  // As Admission, Bootstrap and ClockFence have them.
  struct Facts {
    bool is_displaced = false;
    bool is_filled = true;
    bool is_refilling = false;
    bool is_fenced = false;
    bool is_far_ahead = false;
    bool is_far_behind = false;
  };

  // `may_leave_dc`: requests may go to other data centers. `state_of` is asked about peers.
  OwnState(const Topology& topology, NodeIndex self, bool may_leave_dc, StateOf state_of);

  // REQUIRES: kNormal, kStandby, kWritesOnly or kLeaving.
  void wish(NodeState state);
  // Whether the disk refuses writes. Returns whether that has changed.
  [[nodiscard]] bool refuse_writes(bool refuses) {
    return std::exchange(refuses_writes_, refuses) != refuses;
  }

  [[nodiscard]] NodeState decide(const Facts& facts) const;

 private:
  // Another rack that requests may go to can run the writes of all keys of this node. Of nodes that
  // all have a full disk, the first says so to clients.
  [[nodiscard]] bool others_write() const;

  const Topology& topology_;
  const NodeIndex self_;
  const bool may_leave_dc_;
  const StateOf state_of_;
  NodeState wished_ = NodeState::kNormal;
  bool refuses_writes_ = false;
};

}  // namespace dyno
