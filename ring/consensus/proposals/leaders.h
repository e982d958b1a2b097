// SPDX-License-Identifier: Apache-2.0
//
// The leader of each group of the ring, as far as this node knows at one moment. Requests are
// routed by it. It is part of a View, and never changes once that is published.
#pragma once

#include <cstdint>
#include <vector>

#include "ring/consensus/log/groups.h"
#include "ring/consensus/log/log_amount.h"
#include "ring/consensus/proposals/leader_state.h"
#include "ring/consensus/raft/read_lease.h"

namespace dyno {

struct Leaders {
  struct OfGroup {
    NodeIndex node = kNoNode;  // kNoNode: none is known to serve.
    uint64_t term = 0;
    std::vector<uint64_t> lag = {};  // See Lead.
    uint64_t commit = 0;
    // The terms in which this process has seen a leader serve, also in the groups that had its keys
    // before.
    uint64_t elections = 0;
    // The rest is for the groups of this data center.
    size_t members_up = 0;
    bool has_majority = true;              // Of members that are up.
    bool is_in_service = false;            // It has a majority, and has had a leader a moment ago.
    SharedReadLease read_lease = nullptr;  // This node's, held or not, if it is a member.
  };

  // kNoNode: there is none, or the group has one member and no log.
  [[nodiscard]] NodeIndex of(uint16_t dc, Token token) const {
    const size_t group = groups->find(dc, token);
    return group == Groups::kNone ? kNoNode : by_group[group].node;
  }

  SharedGroups groups;
  std::vector<OfGroup> by_group;
  SharedLeaderStates serving;  // This node's, in those groups.
  // Those, and then the ones in which transactions that hold locks here go on, although others may
  // not begin. What is written in one that has ended is undone.
  SharedLeaderStates ending;
  uint64_t elections = 0;  // That this process has won.
  uint64_t undone = 0;     // Its entries that were not committed.
  uint64_t proposals = 0;  // How often it has proposed such entries again.
  uint64_t log_bytes = 0;
  uint64_t open_transactions = 0;  // In its logs.
  bool has_read_leases = false;    // Its followers may get them.
  bool has_been_sound = false;     // See Consensus::is_sound().
  bool has_transferees = false;    // Some group that this node leads could be led by another.
  // By node: what it has not applied of the logs that this node leads.
  std::vector<LogAmount> unapplied = {};
};

[[nodiscard]] inline uint64_t elections_of(const std::shared_ptr<const Leaders>& leaders) {
  return leaders == nullptr ? 0 : leaders->elections;
}

}  // namespace dyno
