// SPDX-License-Identifier: Apache-2.0
//
// Where a client's requests run, and at which consistency level. The lane knows which owners can
// run a request; this adds what depends on the client: its levels, its watched keys, its scripts.
// It starts nothing. Network thread only.
#pragma once

#include <algorithm>
#include <cstddef>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "engine/execution/command.h"
#include "engine/keyspace/keyspace.h"
#include "ring/core/shared_level.h"
#include "ring/lane.h"
#include "src/clients/client.h"
#include "src/peers/host/ring_state.h"
#include "src/routing/requests/routed_request.h"

namespace dyno {

// Whether a request goes where writes run, and at which level.
struct Route {
  bool write;
  Level level;
};

using NodeSpan = std::span<const NodeIndex>;

class RoutePlanner {
 public:
  // The error for a read that is_too_much_to_compare().
  static constexpr std::string_view kTooManyKeys =
      "ERR a read at DC_EACH_SAFE_QUORUM takes at most 65536 keys of one owner";

  RoutePlanner(const RingState& ring, const Lane& lane, const Keyspace& keyspace,
               const SharedLevels& levels);

  // Levels.
  [[nodiscard]] Level level_of(const Client& client, bool write) const {
    const std::optional<Level>& own = write ? client.write_level : client.read_level;
    const SharedLevel& shared = write ? levels_.write : levels_.read;
    if (!own && !shared.is_chosen()) return replicas_.default_level();
    return replicas_.in_force(own.value_or(shared.get()));
  }
  [[nodiscard]] const LevelRule& rule(Level level) const { return replicas_.rule(level); }
  // Of the client's reads, or of its writes.
  [[nodiscard]] const LevelRule& rule_of(const Client& client, bool write) const {
    return rule(level_of(client, write));
  }
  [[nodiscard]] bool needs_quorum(const Client& client, bool write) const {
    return rule_of(client, write).is_quorum();
  }
  // See Leaders.
  [[nodiscard]] uint64_t elections() const { return elections_of(replicas_.view().leaders); }
  [[nodiscard]] SharedLogs& logs() const { return lane_.logs(); }
  [[nodiscard]] const SharedLeaderStates& leader_states() const {
    return replicas_.leader_states();
  }
  // Whether the request must not run beside another one of its client on the same key. Reads may
  // end in any order, which a level with leaders must not show.
  [[nodiscard]] bool is_exclusive(const Client& client, bool write) const {
    if (write) return true;
    const LevelRule& read = rule_of(client, false);
    return read.has_leader() || read.awaits_other_dcs;
  }
  // Whether the client's reads keep their level if they go where its writes run.
  [[nodiscard]] bool may_read_as_write(const Client& client) const;

  // Requests on keys.
  [[nodiscard]] Token token_of(std::string_view key) const { return keyspace_.hash(key).token; }
  [[nodiscard]] Route route_of_read(const Client& client, std::span<const Token> tokens) const {
    if (client.watched.empty() && client.remote_watches.empty()) {
      return {false, level_of(client, false)};
    }
    return route_after_watch(client, tokens);
  }
  [[nodiscard]] Route route_of(const Client& client, const CommandSpec& spec,
                               std::span<const Token> tokens) const {
    if (spec.group == CommandGroup::kStream) return route_of_stream(client, spec, tokens);
    Route route = (spec.flags & kWrite) != 0 ? Route{true, level_of(client, true)}
                                             : route_of_read(client, tokens);
    // A script may use other keys, whose latest writes are in this rack.
    if (client.used_streams.has_all(tokens) && (spec.flags & kRunsScript) == 0) {
      route.level = level_for_streams(client, route.level);
    }
    return route;
  }
  // The level of a request whose keys are all streams. DC_ONE would give each rack's consumers the
  // same entries. Under WATCH it stays, since the transaction runs where its keys are watched.
  [[nodiscard]] Level level_for_streams(const Client& client, Level usual) const;
  // Call it before the command is routed.
  void note_streams(Client& client, const CommandSpec& spec, std::span<const Token> tokens) const {
    if (spec.group == CommandGroup::kStream && !needs_quorum(client, true)) {
      client.used_streams.add(tokens);
    }
  }
  // The lane's plan, which at DC_ONE stays in this rack.
  [[nodiscard]] Plan plan_of(std::span<const Token> tokens, bool write, bool may_split,
                             Level level) const;
  // See ReplicaSelector.
  [[nodiscard]] const SharedReadLease* read_lease(std::span<const Token> tokens,
                                                  Level level) const {
    return replicas_.read_lease(tokens, level);
  }
  [[nodiscard]] bool has_follower_in_rack(std::span<const Token> tokens, Level level) const {
    return replicas_.follower_in_rack(tokens, level) != kNoNode;
  }
  [[nodiscard]] uint32_t companions(Token token, Level level) const {
    return replicas_.companions(token, level);
  }
  // 0 unless all have the same.
  [[nodiscard]] uint32_t companions(std::span<const Token> tokens, Level level) const {
    const uint32_t first = companions(tokens.front(), level);
    const auto is_same = [&](Token token) { return companions(token, level) == first; };
    return std::ranges::all_of(tokens.subspan(1), is_same) ? first : 0;
  }
  // Whether a write that runs here at once gets into the log behind the client's open write.
  [[nodiscard]] bool follows_here(const Client& client, Token token) const {
    const PendingReplies::Write* open = client.pending.open_write();
    if (open == nullptr) return true;
    const LeaderStates& states = *leader_states();
    return open->has_run_here &&
           (states.all.size() == 1 || states.of(open->token) == states.of(token));
  }
  // The lane's plan as it is.
  [[nodiscard]] Plan plan_in_any_rack(std::span<const Token> tokens, bool write, bool may_split,
                                      Level level) const {
    return lane_.plan(tokens, write, may_split, level);
  }
  // Where a read of the token runs at present, if all goes well; kNoNode: that is not known.
  [[nodiscard]] NodeIndex reader_of(Token token, Level level) const;
  // Whether a command on these keys runs on this node at once.
  [[nodiscard]] bool runs_here(std::span<const Token> tokens, bool write, Level level) const {
    return lane_.plan(tokens, write, false, level).kind == Plan::Kind::kLocal;
  }
  [[nodiscard]] bool is_too_much_to_compare(const Plan& plan, size_t keys, Level level) const;
  // Whether such a request usually goes through the lane, instead of running at once.
  [[nodiscard]] bool is_for_lane(const Client& client, bool write, Token token) const {
    const Level level = level_of(client, write);
    if (rule(level).has_one_runner()) return !runs_here({&token, 1}, write, level);
    return rule(level).awaits_streams(write) || !topology_.owns(self_, token);
  }
  // Whether this node runs such requests of all keys at once. REQUIRES: the level has one runner.
  [[nodiscard]] bool is_sole_runner(bool write, Level level) const;
  // Whether what this rack has may be older than what the client's reads must show.
  [[nodiscard]] bool may_be_behind(const Client& client) const {
    const Level level = level_of(client, false);
    return rule(level).has_one_runner() ? !is_sole_runner(false, level) : rule(level).is_quorum();
  }
  // Why the client cannot read all keys, in RESP; empty: it can.
  [[nodiscard]] std::string refusal_for_all(Level level) const {
    return replicas_.refusal_for_all(level);
  }
  // The leaders of all groups of the data center; none if a group lacks one.
  [[nodiscard]] std::vector<NodeIndex> leaders() const;
  // The fewest copies in the data center that have an entry when a leader has committed it.
  [[nodiscard]] size_t copies_at_commit() const;
  // The fewest copies that any of these tokens has there, or any at all if there are none, on nodes
  // that have their data, and are up or have been linked but silent for under `silence_us`.
  [[nodiscard]] size_t copies_in_touch(std::span<const Token> tokens, int64_t silence_us) const;
  [[nodiscard]] SessionFacts facts_of(const Client& client) const;
  // See SessionFacts::writer.
  [[nodiscard]] uint64_t writer_of(const Client& client) const;

  // Scripts reach keys that they do not name only on a node that has all.
  // What a script of this client may use here at present: other nodes know nothing of it.
  [[nodiscard]] ScriptReach script_reach(const Client& client, bool write) const;
  // Whether its scripts may use undeclared keys on the node that they are forwarded to.
  [[nodiscard]] bool scripts_reach_keys(const Client& client) const;
  // Scripts that name no keys may use any. If this node does not serve keys and another has them
  // all, returns a key by which they get there.
  [[nodiscard]] std::optional<RequestKey> key_for_scripts(const Client& client, bool write) const;

  // Requests for one node.
  // Whether the node serves, and is linked and not among those that are `away`.
  [[nodiscard]] bool may_ask(NodeIndex node, bool write, NodeSpan away = {}) const;
  // Makes it a request for this very node, which runs nowhere else.
  void address(NodeIndex node, const Client& client, RoutedRequest* request) const;
  // A read of this kind has no deadline.
  [[nodiscard]] RoutedRequest request_for(NodeIndex node, const Client& client, Args args,
                                          bool write) const;
  // The same for a command over all keys that the node owns. See SessionFacts::switched.
  [[nodiscard]] RoutedRequest request_for_keys_of(NodeIndex node, const Client& client, Args args,
                                                  bool write) const;
  [[nodiscard]] std::optional<uint32_t> layout_number() const;

  // The shape of the ring around this node, in the lane's epoch. Valid until the turn ends.
  [[nodiscard]] const Topology& topology() const { return topology_; }
  // Of a spare whose rack has no owners: the rack in which its requests run.
  [[nodiscard]] NodeSpan own_rack() const { return near_rack().nodes; }
  // The racks of that data center, and their nodes.
  [[nodiscard]] uint16_t near_dc() const { return near_rack().dc_index; }
  [[nodiscard]] const std::vector<RackNumber>& near_racks() const;
  [[nodiscard]] std::vector<NodeIndex> near_nodes() const;
  // In both of these, a rack counts as divided from the beginning of the change that divides it,
  // so that no request for all keys of a node meets the switch.
  // This node is all of its rack.
  [[nodiscard]] bool has_all_keys() const { return !divided().racks.contains(own_rack_); }
  // Some rack of the ring has several nodes, or this node owns nothing.
  [[nodiscard]] bool has_divided_rack() const { return divided().is_any; }

 private:
  struct Divided {
    std::optional<uint32_t> epoch;
    RackSet racks;
    bool is_any = false;
  };

  [[nodiscard]] const Topology::Rack& near_rack() const {
    return topology_.rack(replicas_.near_rack());
  }
  [[nodiscard]] const Divided& divided() const;
  [[nodiscard]] Route route_of_stream(const Client& client, const CommandSpec& spec,
                                      std::span<const Token> tokens) const;
  [[nodiscard]] Route route_after_watch(const Client& client, std::span<const Token> tokens) const;
  [[nodiscard]] bool is_watched_without_reads(const Client& client, Token token) const;
  // Whether the client's reads run where its writes do, and wait for no other data center.
  [[nodiscard]] bool has_one_place(const Client& client) const;
  // Whether its levels allow scripts to use keys that they do not name.
  [[nodiscard]] bool may_reach_keys(const Client& client) const;
  // Whether some node of this rack owns all keys.
  [[nodiscard]] bool has_near_owner(std::span<const Token> tokens) const;

  const RingState& ring_;
  const Lane& lane_;
  const ReplicaSelector& replicas_;
  const Keyspace& keyspace_;
  const SharedLevels& levels_;
  const Topology& topology_;
  const NodeIndex self_;
  const RackNumber own_rack_;
  mutable Divided divided_;
};

}  // namespace dyno
