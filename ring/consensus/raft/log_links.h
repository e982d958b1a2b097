// SPDX-License-Identifier: Apache-2.0
//
// What the parts of a GroupMember know of the other nodes, such as whether they are up, and how
// they send them messages. A member's *rank* says how much it is preferred as the leader.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "protocol/peer_message.h"
#include "ring/consensus/log/groups.h"
#include "ring/core/outbox.h"

namespace dyno {

struct LogPeer {
  bool is_linked = false;
  bool is_up = false;
  bool is_given_up = false;  // Or removed. Nothing waits for its answer.
  bool is_distrusted =
      false;  // For long: nothing is pulled from it (ring/repair/completeness/completeness.h).
  uint16_t rank = UINT16_MAX;
};

struct LogLinks {
  // Of a node that is not to lead. Otherwise the smallest rank is preferred.
  static constexpr uint16_t kNoRank = UINT16_MAX;
  // In place of its rank, a follower that is not caught up tells this if it must lead for any
  // member to become caught up (dirty_keys.h).
  static constexpr uint16_t kMustLead = kNoRank - 1;
  // Each node that cannot reach a member weighs more than any order of the racks.
  static constexpr size_t kRanksPerCut = 2 * (kRacksMax + 1);

  [[nodiscard]] static uint16_t rank_of(uint16_t primary_rank, size_t cut_off_nodes) {
    const size_t cuts = std::min(cut_off_nodes, kNoRank / kRanksPerCut - 1);
    return static_cast<uint16_t>(cuts * kRanksPerCut + primary_rank);
  }
  [[nodiscard]] static bool is_better_connected(uint16_t rank, uint16_t than) {
    return than != kNoRank && rank / kRanksPerCut < than / kRanksPerCut;
  }

  // False if there is no link.
  bool send(NodeIndex to, MessageKind kind, GroupId group, auto& body) const {
    if (!peers[to].is_linked) return false;
    write_message(kind, group, body, &outbox.to_nodes[to]);
    return true;
  }
  void answer(LinkId link, MessageKind kind, GroupId group, auto& body) const {
    write_message(kind, group, body, &outbox.to_links[link]);
  }

  const Topology& topology;
  const NodeIndex self;
  Outbox& outbox;
  std::vector<LogPeer> peers = {};  // By node, including this one.
};

}  // namespace dyno
