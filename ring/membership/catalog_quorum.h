// SPDX-License-Identifier: Apache-2.0
//
// Puts the changes of the catalog in one order, and bounds how long a node may go on without one.
// It is a part of CatalogExchange, and sends a CatalogVote with each of its messages.
//
// The *turn* is Maekawa's mutual exclusion. A node changes the catalog only while all peers that
// are up, and a majority of the *voters*, grant it the turn, and it has all their entries. Each
// node grants one request at a time, the oldest first. A requester that still lacks grants gives
// the others back if an older request waits for them.
//
// No clock is trusted for that. A change is *safe* once a majority has confirmed it under the very
// grants with which the turn began. Each later turn needs one of those nodes, and so has the
// change. A node that was paused may still change its copy in a turn that has ended. So requests
// have *ballots*, as in Paxos: a node grants only ever higher ones, and changes are stamped with
// theirs. Ballots follow the clock, since a node that restarts has forgotten what it has granted.
//
// A node has a *lease* on its copy for kLeaseUs after it has sent a message that a majority has
// answered with all their entries. So a safe change holds everywhere once each node has confirmed
// it, or can have no lease from before it. Clocks may differ in rate by a tenth.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "protocol/catalog_messages.h"
#include "ring/core/machine.h"
#include "ring/core/node_index.h"

namespace dyno {

class CatalogQuorum {
 public:
  static constexpr int64_t kLeaseUs = 2000 * kMicrosPerMs;
  static constexpr int64_t kLeaseOverUs = kLeaseUs + kLeaseUs / 10;

  // What the exchange knows of the sender of a message, after that message.
  struct Sender {
    NodeIndex node = kNoNode;
    bool is_merged = false;  // This node has all its entries.
    uint64_t confirmed = 0;  // It has this node's up to that edition.
  };

  // Numbers of grants count from `process`, which is random.
  CatalogQuorum(NodeIndex self, uint64_t process) : self_(self), last_number_(process) {}

  void set_peers(const std::vector<NodeIndex>& peers);
  // Each rack has the same weight, which its nodes share. This node may be among them. None: no
  // majority is needed.
  void set_voters(const std::vector<std::vector<NodeIndex>>& racks);
  [[nodiscard]] bool has_voters() const { return !voters_.empty(); }
  [[nodiscard]] bool is_majority(const std::function<bool(NodeIndex)>& counts) const;
  // The peer is up, and has the ring's catalog.
  void set_needed(NodeIndex node, bool is_needed) { nodes_.at(node).is_needed = is_needed; }
  // Another process has taken its place.
  void forget(NodeIndex node);
  // Without a vote, the sender is of the last release. It grants all, and vouches for all.
  void heard(Now now, const Sender& sender, const std::optional<CatalogVote>& vote);
  // Before messages are sent. `keeps_lease`: it asks for answers before the lease ends.
  void advance(Now now, bool keeps_lease);
  // True once when the peer should get a message now.
  [[nodiscard]] bool take_due(NodeIndex node);
  [[nodiscard]] CatalogVote vote_for(Now now, NodeIndex node);

  // REQUIRES: the last turn has ended.
  void request_turn(Now now);
  [[nodiscard]] bool has_turn() const { return has_turn_; }
  // The time for the stamps of this turn, in Unix milliseconds.
  [[nodiscard]] int64_t ballot_ms() const;
  // Also withdraws a request.
  void end_turn();
  // Of a change that was made in this turn.
  [[nodiscard]] bool is_safe(uint64_t edition) const;
  // A majority has that edition, and has not heard the node for longer than a lease.
  [[nodiscard]] bool has_no_lease_before(Now now, NodeIndex node, uint64_t edition) const;

  // kNever without voters.
  [[nodiscard]] int64_t lease_us() const;

 private:
  // This node is one of them.
  struct Node {
    bool is_needed = false;
    bool is_due = false;
    std::optional<int64_t> heard_us;  // Or when this process has begun to listen.
    int64_t asked_us = 0;             // For an answer.
    bool is_asked = false;
    int64_t vouched_us = INT64_MIN;  // It has had no other entries at some time after this.
    CatalogVote vote;                // Its last.
    uint64_t grant = 0;              // Of this node's present request.
    uint64_t confirmed = 0;          // Under that grant.
  };

  void renumber_request(Now now);
  void grant(Now now);
  void renew_lease(Now now);

  const NodeIndex self_;
  uint64_t last_number_;
  std::map<NodeIndex, Node> nodes_ = {{self_, {}}};
  std::map<NodeIndex, int64_t> voters_;  // With their weights.
  bool has_turn_ = false;
  uint64_t highest_ballot_ = 0;  // That this node has used, or heard of.
  // What this node grants.
  NodeIndex holder_ = kNoNode;
  uint64_t promised_ = 0;
  uint64_t granted_ = 0;
  uint64_t grant_ = 0;
  bool is_contested_ = false;
};

}  // namespace dyno
