// SPDX-License-Identifier: Apache-2.0
//
// The production routing (src/routing/ring_gate.h) in one simulated process, with a gate on each
// lane. This stands for what is around it: the network threads, which pass it the requests of
// connections, and src/peers/serving/remote_runs.h, which runs what it sends to owners.
//
// No request may block. One at a time may need a worker thread, which runs while the world waits.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "ring/transactions/order_run.h"
#include "src/peers/host/ring_state.h"
#include "src/peers/serving/held_watches.h"
#include "src/peers/serving/node_locks.h"
#include "src/peers/serving/session_facts.h"
#include "src/stats/log.h"

namespace dyno::simulator {

class World;

class RoutedNode final : private RingState {
 public:
  // Gets each reply of a connection.
  using Hear = std::function<void(std::string_view reply)>;

  // REQUIRES: the process has its engine, and `config` outlives this.
  RoutedNode(World& world, NodeIndex node, const Config& config);
  ~RoutedNode();

  [[nodiscard]] LockTable& table() { return locks_.table(); }
  // Once the process has its lanes.
  void open_gates();
  // It holds locks, or owes replies.
  [[nodiscard]] bool is_busy() const;

  // Returns the id of a new connection.
  [[nodiscard]] uint64_t connect(uint16_t lane, Hear hear, int db = 0);
  void receive(uint16_t lane, uint64_t connection, std::string_view requests);

  // As LaneDriver::turn() does, around the lane's own work.
  void begin_turn(uint16_t lane);
  void answer(uint16_t lane, Outbox::Answer answer);
  void run(uint16_t lane, Outbox::Run wanted);
  void end_turn(uint16_t lane);

 private:
  class Thread;

  void run(uint16_t lane, Outbox::Run wanted, std::optional<OrderRun> order);
  [[nodiscard]] std::string replies_of(const Outbox::Run& wanted, const SessionFacts& facts,
                                       CommitWait* commit_wait);
  [[nodiscard]] uint64_t elections() const { return elections_of(view()->leaders); }
  void retry_parked();

  // RingState.
  [[nodiscard]] SharedTopology topology() const override { return view()->epoch; }
  [[nodiscard]] NodeIndex self() const override { return node_; }
  [[nodiscard]] SharedView view() const override;
  [[nodiscard]] std::string probe_of(NodeIndex node) const override;
  [[nodiscard]] RackSet racks_with(Stamp stamp) const override;
  [[nodiscard]] std::vector<PeerAddress> addresses() const override { return {}; }
  [[nodiscard]] std::shared_ptr<const ClusterMap> cluster_map() const override { return nullptr; }

  World& world_;
  const NodeIndex node_;
  const Config& config_;
  const Log log_;
  NodeLocks locks_;
  HeldWatches watches_;
  std::vector<std::function<void()>> parked_;  // Runs that wait for locks.
  std::vector<std::unique_ptr<Thread>> threads_;
};

}  // namespace dyno::simulator
