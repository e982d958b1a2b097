// SPDX-License-Identifier: Apache-2.0
//
// The groups of a ring as operators see them, in RING STATUS, the metrics and the console.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "ring/core/view.h"

namespace dyno {

struct GroupReport {
  struct Follower {
    NodeIndex node = kNoNode;
    uint64_t lag = 0;  // Committed entries with writes that it has not applied.
  };

  // Its requests fail for lack of a leader.
  [[nodiscard]] bool is_stalled() const { return leader == kNoNode && needs_leader; }

  std::string dc;
  Token first_token = 0;  // Names it in its data center.
  uint64_t tokens = 0;
  NodeIndex leader = kNoNode;
  bool needs_leader = false;
  int64_t elected_ms = 0;                // By the leader's clock.
  uint64_t elections = 0;                // See Leaders::OfGroup.
  std::vector<Follower> followers = {};  // All other members; without a leader, with no lag.
};

// Those with several members. `needs_leaders`: the ring's levels do, in the data center `dc`.
[[nodiscard]] std::vector<GroupReport> report_groups(const View& view, uint16_t dc,
                                                     bool needs_leaders);
// A line for each.
[[nodiscard]] std::string describe_groups(std::span<const GroupReport> groups, const View& view,
                                          int64_t now_ms);
// What each node does in its groups.
void add_group_remarks(std::span<const GroupReport> groups, int64_t now_ms,
                       std::span<NodeStatus> statuses);

}  // namespace dyno
