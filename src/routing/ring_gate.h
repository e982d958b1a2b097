// SPDX-License-Identifier: Apache-2.0
//
// Where the requests of a thread's clients meet the ring. The gate sees each request before it
// runs, and either lets it run here at once or passes it to the part that knows its kind:
//
//   RequestRouter        commands with keys; it passes some on to
//     RequestBatcher       small ones that go to the same nodes
//     OrderedWrites        writes that must wait for earlier ones at other owners
//     BlockingPops         those that wait for an element
//     ScatterGather        those with several owners, at DC_ONE
//   TransactionRouter    WATCH and EXEC
//   CrossOwner           what both find to need locks at several owners
//   ReplicaWaits         WAIT and WAITAOF
//   ClusterWideCommands  commands over all keys or all nodes, and cursors
//   CatalogGate          changes of users, functions, indexes and settings
//   RingSearches         FT.*
//   RingCompactions      what the rules of time series owe to other tokens
//
// HeldReplies has those of the commands that run here at a leader. The other parts
// ask the RoutePlanner where a request runs, begin it through InFlightRequests, and put its
// reply in its place through ClientReplies. MovedRequests takes those whose keys move apart.
//
// Commands without keys and transactions wait until nothing of their client is pending. A pipeline
// also waits while its thread has more than ring.pending_limit bytes of waiting requests and
// replies.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "src/peers/host/lane_host.h"
#include "src/routing/catalog_gate.h"
#include "src/routing/moved_requests.h"
#include "src/routing/request_router.h"
#include "src/routing/requests/held_replies.h"
#include "src/routing/scatter/cluster_wide_commands.h"
#include "src/routing/stale_reads.h"
#include "src/routing/transactions/transaction_router.h"

namespace dyno {

class ChangeFeeds;
class NodeLocks;
class RingCompactions;
class RingSearches;
class SearchHost;

// Network thread only.
class RingGate final : public LaneGate {
 public:
  using Take = dyno::Take;

  // Without `locks`, commands over several owners are refused.
  RingGate(const RingState& ring, Replica& replica, Executor& executor, const Config& config,
           Lane& lane, ClientHome& home, NodeLocks* locks = nullptr, SearchHost* search = nullptr);
  ~RingGate();

  // `bytes` is the request as it was sent; `hash` is the hash of args[1], or null.
  [[nodiscard]] Take take(Client& client, Args args, std::string_view bytes, const KeyHash* hash);

  // Changes of the catalog take their turns from now on.
  void share_through(CatalogAccess& catalog) {
    catalog_.emplace(catalog, executor_.commands(), config_, replies_, home_);
  }
  [[nodiscard]] bool changes_catalog(const Client& client, const CommandSpec& spec,
                                     Args args) const {
    return catalog_ && catalog_->is_change(client, spec, args);
  }

  // See HeldReplies::hold().
  [[nodiscard]] bool hold_reply(Client& client) { return held_.hold(client); }

  // See RingCompactions::compact_for().
  void compact_for(Client& client);

  // Whether the blocking command that a client waits in would still run here.
  [[nodiscard]] bool may_wait_here(const Client& client) const {
    return pops_.may_wait_here(client);
  }
  // Lets such a command go on where it would run now. REQUIRES: the waiter has left its queues.
  void take_waiter(Client& client, const Waiter& waiter);
  // The client has gone or is unblocked: nothing must be taken from a queue for it any more.
  void end_waiting(const Client& client) { pops_.end_waiting(client); }

  // Whether such a request usually goes through the lane, instead of running at once.
  [[nodiscard]] bool is_for_lane(const Client& client, bool write, Token token) const {
    return planner_.is_for_lane(client, write, token);
  }
  // As many as ring.min_replicas demands, for all keys of the command.
  [[nodiscard]] bool has_enough_replicas(const CommandSpec& spec, Args args);
  // Whether the client will hear when the key changes, wherever it reads it now.
  [[nodiscard]] bool is_followed(const Client& client, std::string_view key,
                                 ChangeFeeds& feeds) const;

  // See StepWorkers::await_rest().
  void await_workers();

  // See Session::awaits_lock.
  [[nodiscard]] uint64_t lock_epoch() const;

  // LaneGate.
  void begin_groups() override {
    ordered_.begin_ready();
    batcher_.begin_groups();
  }
  void answer(Outbox::Answer& answer, int64_t now_us) override {
    in_flight_.answer(answer, now_us);
  }
  void flush_answered() override {
    held_.release();
    if (stale_) stale_->begin_ready();
    replies_.flush();
  }
  void look_at_waits() override;
  [[nodiscard]] int64_t next_look_us() const override;
  void close() override;
  [[nodiscard]] bool is_closed() const override;
  [[nodiscard]] int64_t pending_bytes() const override { return in_flight_.pending_bytes(); }
  [[nodiscard]] const RequestTimes& request_times() const override { return in_flight_.times(); }

 private:
  // Both REQUIRE that all earlier requests of the client are answered.
  [[nodiscard]] Take take_search(Client& client, const CommandSpec& spec, Args args);
  [[nodiscard]] Take take_special(Client& client, Special special, const KeyedCommand& command);
  // The error MOVED, if the keys have one slot that CLUSTER shows at another node; else empty.
  [[nodiscard]] std::string redirection(const Client& client, const CommandSpec& spec, Args args,
                                        std::span<const int> indexes);

  const RingState& ring_;
  ClientHome& home_;
  Executor& executor_;
  const Config& config_;
  const SpecialCommands specials_;
  const RoutePlanner planner_;
  const ClientWriters writers_;
  ClientReplies replies_;
  InFlightRequests in_flight_;
  HeldReplies held_;
  std::unique_ptr<CrossOwner> cross_;             // May be null.
  std::optional<StaleReads> stale_;               // Likewise.
  std::unique_ptr<RingCompactions> compactions_;  // Likewise.
  MovedRequests moved_;
  RequestBatcher batcher_;
  BlockingPops pops_;
  ScatterGather scatter_gather_;
  OrderedWrites ordered_;
  RequestRouter router_;
  TransactionRouter transactions_;
  ReplicaWaits waits_;
  ClusterWideCommands wide_;
  std::unique_ptr<RingSearches> searches_;  // May be null.
  std::optional<CatalogGate> catalog_;
  std::vector<int> indexes_;  // Of the keys of the request that is being taken; keeps its capacity.
  std::shared_ptr<const ClusterMap> cluster_map_;  // Kept for a turn; may be null.
  bool is_closed_ = false;
};

}  // namespace dyno
