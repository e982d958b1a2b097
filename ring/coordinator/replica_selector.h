// SPDX-License-Identifier: Apache-2.0
//
// Which nodes a request involves, by the topology, the latest view and this lane's links. The other
// parts of the coordinator learn of all three from here.
//
// The level says where a request runs (level_rules.h). The nearest owner is that in this rack. When
// that node is down or not filled, it is the owner in another rack of the data center, then in
// another data center if that is allowed and none of the keys is served in this one.
//
// A spare whose rack has no owners acts as one of a rack that has; if need be, of another data
// center.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "protocol/peer_message.h"
#include "ring/consensus/proposals/leaders.h"
#include "ring/coordinator/level_rules.h"
#include "ring/coordinator/options.h"
#include "ring/core/machine.h"
#include "ring/core/request.h"
#include "ring/core/topology.h"
#include "ring/core/view.h"
#include "ring/replication/streams.h"

namespace dyno {

// What to do with a request, before it begins.
struct Plan {
  enum class Kind : uint8_t {
    // Run it here, and pass its frames to Lane::publish(). At a leader, run it with
    // leader_states(), and hold its reply until its commit wait has an outcome. A command that may
    // block has to be begun there.
    kLocal,
    kBegin,    // Pass it to Lane::begin().
    kScatter,  // Begin each group as a request of its own, and gather the answers.
    kRefuse,   // Answer with `refusal`.
  };
  Kind kind = Kind::kRefuse;
  std::vector<std::vector<uint32_t>> groups;  // For each node, the indexes of its keys.
  std::string refusal;                        // RESP
};

class ReplicaSelector {
 public:
  // This lane's own link to a node.
  struct Link {
    bool is_up = false;
    uint32_t incarnation = 0;  // Of the process that was last at its other end,
    int64_t since_us = 0;      // and when that was first met.
  };

  // The primary or the leader of some tokens.
  struct Runner {
    enum Kind : uint8_t {
      kOne,   // `node`, which may not be settled yet.
      kSoon,  // Some have none, but owners that may agree on one.
      kSeveral,
      kNone,
    };
    Kind kind = kNone;
    NodeIndex node = kNoNode;
  };

  ReplicaSelector(const Topology& topology, NodeIndex self, const CoordinatorOptions& options,
                  Streams& streams);

  // The topology has another epoch.
  void follow();
  void set_view(SharedView view);
  void link_up(Now now, NodeIndex node, uint32_t incarnation);
  void link_down(NodeIndex node) { links_[node].is_up = false; }

  [[nodiscard]] const Topology& topology() const { return topology_; }
  [[nodiscard]] NodeIndex self() const { return self_; }
  [[nodiscard]] const Topology::Node& own() const { return topology_.node(self_); }
  [[nodiscard]] RackNumber rack_of(NodeIndex node) const {
    return topology_.node(node).rack_number;
  }
  // Its own rack, unless that has no owners.
  [[nodiscard]] RackNumber near_rack() const { return near_rack_; }
  [[nodiscard]] const View& view() const { return *view_; }
  [[nodiscard]] const Link& link(NodeIndex node) const { return links_[node]; }

  [[nodiscard]] Token token(std::string_view key) const { return token_of(key, hash_); }
  [[nodiscard]] RequestKey key_of(const KeyName& name) const {
    return {name.db, std::string(name.key), token(name.key)};
  }
  // kNoNode: the rack has no single owner for them.
  [[nodiscard]] NodeIndex owner_of_all(RackNumber rack, std::span<const Token> tokens) const;

  // This node owns the tokens, and no handoff of one of them is outstanding.
  [[nodiscard]] bool runs_here(std::span<const Token> tokens) const {
    return owner_of_all(own().rack_number, tokens) == self_ &&
           !(view_->awaits_handoff && awaits_handoff(tokens, /*of_all_racks=*/false));
  }
  // A former owner in this rack, or in any of the data center, has yet to hand some of them over.
  [[nodiscard]] bool awaits_handoff(std::span<const Token> tokens, bool of_all_racks) const;
  // The tokens have the same owner in each rack of this data center.
  [[nodiscard]] bool belong_together(std::span<const Token> tokens) const;
  // Whether the request would write to the logs of several groups, which only a transaction can do
  // as a whole, even if one node leads them all.
  [[nodiscard]] bool spans_logs(std::span<const Token> tokens, bool write, Level level) const;

  [[nodiscard]] const LevelRule& rule(Level level) const { return rules_.of(level); }
  [[nodiscard]] Level in_force(Level level) const { return rules_.in_force(level); }
  [[nodiscard]] Level default_level() const { return rules_.by_default(); }
  // A request that names its node has no primary.
  [[nodiscard]] Level level_of(const Request& request) const {
    const bool is_pinned = request.only_node != kNoNode;
    return request.level == Level::kDcPrimary && is_pinned ? Level::kDcOne
                                                           : in_force(request.level);
  }

  // These three REQUIRE a level with one runner.
  [[nodiscard]] Runner runner_of(std::span<const Token> tokens, Level level) const;
  // Whether this node may run such a request now.
  [[nodiscard]] bool is_runner(std::span<const Token> tokens, bool write, Level level) const;
  // The node that is the runner of all keys, or about to be; kNoNode: there are several, or none.
  [[nodiscard]] NodeIndex sole_runner(Level level) const {
    return rule(level).has_leader() ? sole_leader_ : sole_primary_;
  }
  // In which this node runs commands as a leader.
  [[nodiscard]] const SharedLeaderStates& leader_states() const { return view_->leaders->serving; }
  // The lease under which a read of these tokens can probably run here, or null. Valid until the
  // view changes. The node then tries to hold that lease.
  [[nodiscard]] const SharedReadLease* read_lease(std::span<const Token> tokens, Level level) const;
  // The other node of this rack that follows their leader, and may have a lease; or kNoNode.
  [[nodiscard]] NodeIndex follower_in_rack(std::span<const Token> tokens, Level level) const;
  // The leader in another data center, or its only owner; kNoNode: it has none that is linked.
  [[nodiscard]] NodeIndex far_runner(uint16_t dc, Token token) const;
  [[nodiscard]] uint16_t dc() const { return dc_; }

  // Whether this node would now let that one run a read, or a write.
  [[nodiscard]] bool can_run(NodeIndex node, bool write) const;
  [[nodiscard]] bool accepts(NodeIndex node, const Request& request) const;
  // It runs no commands for now, but is there, and applies and acknowledges writes.
  [[nodiscard]] bool is_resting(NodeIndex node) const;
  // Whether its answer would count towards a quorum.
  [[nodiscard]] bool takes_part(NodeIndex node, bool write) const;

  // Whether and where a command on keys with these tokens can run. `may_split`: it can run key by
  // key. A command without keys runs here. Does not allocate if the answer is kLocal.
  [[nodiscard]] Plan plan(std::span<const Token> tokens, bool write, bool may_split,
                          Level level) const;
  // Requests on one key each may be begun as one request with all their keys if this returns the
  // same number for them: they run at the same node, and involve the same others. 0: begin the
  // request alone. Valid until the view or a link changes.
  [[nodiscard]] uint32_t companions(Token token, Level level) const;
  // The node by which plan() groups the token; kNoNode: none can run it.
  [[nodiscard]] NodeIndex part_of(Token token, bool write, Level level) const;
  // Where a request that names its node, or goes to the nearest owner, may run next; kNoNode:
  // nowhere.
  [[nodiscard]] NodeIndex next_node(const Request& request, std::span<const Token> tokens,
                                    std::span<const NodeIndex> tried) const;
  // Another node of this data center that serves reads of the token; kNoNode: there is none.
  [[nodiscard]] NodeIndex other_replica(Token token) const;
  // Why no node runs a request, in RESP.
  [[nodiscard]] std::string refusal_for(std::span<const Token> tokens) const;
  [[nodiscard]] std::string refusal_for(std::span<const Token> tokens, bool write,
                                        Level level) const;
  // The same for a read of all keys; empty: they have their quorums.
  [[nodiscard]] std::string refusal_for_all(Level level) const;
  // Some owner of the token in this data center can run it.
  [[nodiscard]] bool has_able_owner(Token token, bool write) const {
    return choose_in(dc_, {&token, 1}, write, {}, token) != kNoNode;
  }

 private:
  [[nodiscard]] NodeIndex choose(std::span<const Token> tokens, bool write, Level level,
                                 std::span<const NodeIndex> but) const;
  // Prefers racks as the slot of `by` does.
  [[nodiscard]] NodeIndex choose_in(uint16_t dc_index, std::span<const Token> tokens, bool write,
                                    std::span<const NodeIndex> but, Token by) const;
  [[nodiscard]] bool has_read_leases(Level level) const;
  [[nodiscard]] Runner primary_of(Token token) const;
  [[nodiscard]] Runner leader_of(Token token) const;
  [[nodiscard]] Plan plan_at_runner(std::span<const Token> tokens, bool write, bool may_split,
                                    Level level) const;
  [[nodiscard]] bool has_owner_of_all(std::span<const Token> tokens) const;
  [[nodiscard]] Plan split(std::span<const Token> tokens, bool write, Level level) const;

  const Topology& topology_;
  const NodeIndex self_;
  const HashRule hash_;
  const bool may_leave_dc_;
  uint16_t dc_ = 0;  // Where its requests run.
  RackNumber near_rack_ = 0;
  Streams& streams_;
  SharedView view_;
  NodeIndex sole_primary_ = kNoNode;
  NodeIndex sole_leader_ = kNoNode;
  std::vector<Link> links_;  // By node.
  LevelRules rules_;
};

}  // namespace dyno
