// SPDX-License-Identifier: Apache-2.0
//
// Which time is the ring's when the clocks differ, and so how far this node's is off. Part of the
// steward.
//
// It is the median of the nodes that are up, with three exceptions:
//
// 1. Nodes that are still loading vote only while no other is up. Otherwise new nodes with a wrong
//    clock could stop the writes of a working ring, and never be filled.
// 2. Of two halves, the one with more nodes that run writes is right; else the one that is behind.
// 3. A node that a majority has found far ahead does not become right by being left alone. It has
//    dropped keys whose time has not come, and the others would refuse its writes. Half of the
//    nodes prove nothing: they may be the ones that are wrong.
#pragma once

#include <cstdint>
#include <vector>

#include "ring/core/view.h"

namespace dyno {

class ClockVote {
 public:
  // A node that is further off runs no writes.
  static constexpr int64_t kFenceMs = 500;
  // A node that is further ahead lets keys expire so early that it must not answer for them.
  static constexpr int64_t kFarAheadMs = 1000;
  // A node that is further behind refuses every write of the others until its own time has come.
  static constexpr int64_t kFarBehindMs = 1000;

  struct Voter {
    int64_t offset_ms = 0;  // Its wall clock minus this node's.
    NodeState state = NodeState::kNormal;
  };
  // `peers` are those that are up.
  void count(NodeState own, std::vector<Voter> peers);

  // This node's wall clock minus the ring's, as last counted.
  [[nodiscard]] int64_t own_offset_ms() const { return own_offset_ms_; }
  [[nodiscard]] bool is_fenced() const {
    return own_offset_ms_ > kFenceMs || own_offset_ms_ < -kFenceMs;
  }

 private:
  int64_t own_offset_ms_ = 0;
  bool is_outvoted_ = false;  // Rule 3.
};

}  // namespace dyno
