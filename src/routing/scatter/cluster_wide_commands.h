// SPDX-License-Identifier: Apache-2.0
//
// Commands over the whole data set: every node of this rack is asked, since a rack holds
// everything. All of them must answer: a part of the keys would be a silently wrong result.
//
// PUBSUB asks the whole ring, since subscribers may be anywhere. It leaves out nodes that are away:
// messages do not reach their subscribers either. RING CONSISTENCY names the nodes that it missed.
// CLIENT does as PUBSUB, but PAUSE and UNPAUSE name the nodes that they missed.
//
// With leaders, KEYS, DBSIZE and a flush are one instant. If the data center has one group, they
// run at its leader. Otherwise they are a transaction that locks all leaders, unless keys are
// moving, the settings allow no locks, or for a flush, leaders hold the same keys.
//
// Any other read at a quorum level asks one rack, but first waits until that has *caught up*: it
// has applied all that the nodes of the data center had written when the command came. A scan does
// so when it begins, since it promises nothing about keys that are written later. It fails if some
// keys have no quorum. A read at DC_PRIMARY catches up too. Neither does if this node runs all
// requests.
//
// A flush above DC_ONE waits until the racks that are up have all earlier writes of the data
// center, and its reply until they have the flush. So it comes after every acknowledged write and
// before every later one, whatever the clocks say. It runs at the leaders, or else in this
// rack only: a copy for another could be held up, and run after later writes.
//
// If a node of this rack is away, its replicas in another rack flush in its place, and the flush
// waits like that at any level. The node gets the flush as it gets any write.
//
// A scan asks one node at a time: the one that its cursor names (ring_cursor.h).
//
// Each node answers for the keys that it owns. If it has another layout than this one, or waits for
// a handoff, it says so, and the command begins again. While ranges move, a node flushes all that
// it holds, so a flush then waits as above at any level.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "engine/execution/executor.h"
#include "src/routing/requests/in_flight_requests.h"
#include "src/routing/requests/special_commands.h"
#include "src/routing/scatter/replica_waits.h"

namespace dyno {

class RingSearches;

// Network thread only. Each take_...() REQUIRES that all earlier requests of the client are
// answered.
class ClusterWideCommands {
 public:
  ClusterWideCommands(const RingState& ring, Executor& executor, const Config& config,
                      const RoutePlanner& planner, ClientReplies& replies,
                      InFlightRequests& in_flight, ReplicaWaits& waits)
      : ring_(ring),
        executor_(executor),
        config_(config),
        planner_(planner),
        replies_(replies),
        in_flight_(in_flight),
        waits_(waits) {}

  // A flush that has succeeded then drops the indexes.
  void set_searches(RingSearches& searches) { searches_ = &searches; }

  // Runs a command as a transaction, and calls its last argument with the reply.
  using RunLocked =
      std::function<void(uint64_t client, Args, RoutedRequest, InFlightRequests::Then)>;
  void set_locks(RunLocked run) { run_locked_ = std::move(run); }

  // DBSIZE, KEYS, SCAN, RANDOMKEY, the flushes, and queries by label.
  [[nodiscard]] Take take_wide(Client& client, Special special, Args args);
  [[nodiscard]] Take take_pubsub(Client& client, Special special, Args args);
  // CLIENT LIST, KILL, UNBLOCK, PAUSE, UNPAUSE and TRACKING.
  [[nodiscard]] Take take_clients(Client& client, const CommandSpec& spec, Args args);
  // RING CONSISTENCY.
  [[nodiscard]] Take take_levels(Client& client, Args args);
  // INFO: with ring.scope = "ring", its sections Keyspace and Keysizes add up a rack.
  [[nodiscard]] Take take_info(Client& client, Args args);
  // HOTKEYS covers all nodes under the same conditions as CLIENT LIST.
  [[nodiscard]] Take take_hot_keys(Client& client, const CommandSpec& spec, Args args);
  // CLUSTERSCAN runs at the node that shows the slot of its cursor.
  [[nodiscard]] Take take_cluster_scan(Client& client, Args args);
  // TRANSFER FEED runs at the node that it names.
  [[nodiscard]] Take take_feed(Client& client, Args args);
  // For HSCAN and its kin: the node that gave the cursor, if it can go on with it; else kNoNode.
  [[nodiscard]] NodeIndex scanning_node(const Client& client, Args args) const;
  // REQUIRES: there is such a node.
  [[nodiscard]] Take take_element_scan(Client& client, Args args);

 private:
  struct Wide;

  // This rack, or for a read another one of the data center, whose nodes all serve; empty: none.
  [[nodiscard]] NodeSpan rack_to_ask(Special special, NodeSpan away = {}) const;
  // The command may run here, as on a node without a ring.
  [[nodiscard]] Take read_here(Client& client) const;
  [[nodiscard]] bool is_all_here(NodeSpan rack) const;
  [[nodiscard]] size_t group_count() const;
  [[nodiscard]] bool needs_locks() const;
  [[nodiscard]] bool reads_at_leaders(const Client& client, Special special) const;
  void read_at_leaders(const Client& client, const Wide& wide);
  [[nodiscard]] RoutedRequest locked_request(const Client& client, const Wide& wide) const;
  // `then` gets kMovedError in place of any error after which it may be tried again.
  void run_locked(const Wide& wide, RoutedRequest request, InFlightRequests::AllThen then);
  void ask_rack(const Client& client, NodeSpan rack, Wide wide);
  // `refusal` is the reply if there is none.
  void ask_other_rack(Wide wide, NodeIndex away, std::string refusal);
  // True if one of the replies has made it ask another rack, or begin again.
  [[nodiscard]] bool repeats(const Wide& wide, NodeSpan nodes,
                             const std::vector<std::string>& replies);
  void begin_again(Wide wide);
  void settle(const Wide& wide, std::string reply);
  // Begins the next round of a query by label, or answers it.
  void search_labels(const Client& client, NodeSpan rack, Wide wide);
  void scan_by_slots(const Client& client, NodeSpan rack, Wide wide, uint64_t cursor);
  void scan(const Client& client, NodeSpan rack, Wide wide);
  // The node that goes on with a cursor of the ring; kNoNode: none can.
  [[nodiscard]] NodeIndex node_of_cursor(NodeSpan rack, uint64_t cursor) const;

  // kHere: the rack of `node` has caught up for the client's request. Otherwise the request is
  // refused, or taken again later.
  [[nodiscard]] Take catch_up(Client& client, NodeIndex node, std::optional<CatchUp> last);
  // Settles the barrier when all groups have leaders, or else at `end_us`.
  void await_leaders(uint64_t client, const ReplyPlace& place, int64_t end_us);
  void flush(const Client& client, Wide wide);
  // The nodes of this rack that run writes, and replicas of the others; empty if there are too few.
  [[nodiscard]] std::vector<NodeIndex> flushers() const;
  void flush_in_order(const Client& client, const Wide& wide, const std::vector<NodeIndex>& nodes);
  // Runs CLIENT TRACKING if the node has the client that it redirects to.
  [[nodiscard]] Take take_tracking(Client& client, Args args);
  [[nodiscard]] std::string missed_error(std::string_view what, NodeSpan nodes) const;
  // Runs the command in the client's own session, and adds a place for its reply.
  [[nodiscard]] ReplyPlace run_here(Client& client, Args args, std::string* reply);

  // Runs the command here, and unless that fails at all other nodes that serve reads. `join` gets
  // their replies, this node's first, and the nodes that were left out.
  using Join = std::function<std::string(std::vector<std::string>, std::vector<NodeIndex>)>;
  // `last_word` is asked when the command has run here, for a further argument for the others.
  void ask_ring(Client& client, Args args, const Join& join,
                const std::function<std::string()>& last_word = {});
  // Sends the request to these nodes, and settles the place with what `join` makes of the replies.
  void ask_others(const Client& client, const ReplyPlace& place, std::string own, Args args,
                  std::vector<NodeIndex> others, std::vector<NodeIndex> away, const Join& join);

  const RingState& ring_;
  Executor& executor_;
  const Config& config_;
  const RoutePlanner& planner_;
  ClientReplies& replies_;
  InFlightRequests& in_flight_;
  ReplicaWaits& waits_;
  RingSearches* searches_ = nullptr;
  RunLocked run_locked_;  // May be empty.
  size_t racks_asked_ = 0;
};

}  // namespace dyno
