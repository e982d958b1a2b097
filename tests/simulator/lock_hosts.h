// SPDX-License-Identifier: Apache-2.0
//
// What src/peers and src/routing do for transactions over several owners, for each process of the
// world: the lock table, the runs of orders, and the hosts of coordinators.
//
// Always: no lock of a transaction that is not atomic outlasts its coordinator by more than the
// timeout.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "ring/transactions/doubt_resolver.h"
#include "ring/transactions/order_run.h"
#include "ring/transactions/transaction_host.h"

namespace dyno {
class Lane;
}

namespace dyno::simulator {

class World;

[[nodiscard]] std::string command_of(const std::vector<std::string>& words);

class LockHosts {
 public:
  // The context of a request that takes no locks.
  static constexpr std::string_view kWithoutLocks = "unlocked";

  // One lane of one process, as a transaction or a resolver sees it.
  class Host final : public TransactionHost {
   public:
    Host(LockHosts& hosts, NodeIndex node, uint16_t lane);

    // The coordinator ends after so many more requests. The last of them takes `delay_us`.
    void stop_after(int64_t requests, int64_t delay_us) {
      requests_left_ = requests;
      last_delay_us_ = delay_us;
    }
    // While it coordinates, its process does not end in order.
    void count_work(int64_t change);

    [[nodiscard]] Now now() const override;
    [[nodiscard]] int64_t timeout_us() const override { return hosts_.timeout_us_; }
    [[nodiscard]] TransactionId next_id() override { return {node_, ++hosts_.last_number_}; }
    [[nodiscard]] TransactionCounts& counts() override { return hosts_.counts_; }
    [[nodiscard]] NodeIndex runner_of(Token token, Level level) const override;
    [[nodiscard]] NodeIndex self() const override { return node_; }
    [[nodiscard]] const Leaders* leaders() const override;
    [[nodiscard]] bool awaits_other_dcs(Level level) const override;
    [[nodiscard]] bool has_one_runner(Level level) const override;
    [[nodiscard]] bool has_leader(Level level) const override;
    [[nodiscard]] const Topology& topology() const override;
    void send(Sent sent, std::function<void(std::string)> then) override;
    void call_at(int64_t mono_us, std::function<void()> call) override;

   private:
    [[nodiscard]] Lane& lane() const;

    LockHosts& hosts_;
    World& world_;
    const NodeIndex node_;
    const uint16_t lane_;
    const uint64_t life_;
    int64_t requests_left_ = -1;
    int64_t last_delay_us_ = 0;
  };

  LockHosts(World& world, int64_t timeout_us);
  ~LockHosts();

  [[nodiscard]] int64_t timeout_us() const { return timeout_us_; }
  // A process starts, and gets this table.
  [[nodiscard]] LockTable* start(NodeIndex node);
  void stop(NodeIndex node);
  // It holds locks or coordinates.
  [[nodiscard]] bool is_busy(NodeIndex node) const;
  // How many holders have expired, in all processes so far.
  [[nodiscard]] uint64_t expired() const;
  // Both are false for what belongs to other clients.
  [[nodiscard]] bool take_answer(const Outbox::Answer& answer);
  [[nodiscard]] bool take_run(NodeIndex node, uint16_t lane, const Outbox::Run& run);
  void check_locks();
  // Empty if no locks are left.
  [[nodiscard]] std::string unrest() const;

  // The node has run an order, with these commands, and has yet to answer.
  std::function<void(NodeIndex, const LockOrder&, const Outbox::Run&)> has_run;

 private:
  struct Node;

  void run(NodeIndex node, uint16_t lane, Outbox::Run run, std::optional<OrderRun> order);
  void arm(NodeIndex node);

  World& world_;
  const int64_t timeout_us_;
  TransactionCounts counts_;
  std::map<NodeIndex, std::unique_ptr<Node>> nodes_;  // Those that are up.
  std::map<uint64_t, std::function<void(std::string)>> unanswered_;
  uint64_t last_number_ = 0;
  uint64_t expired_ = 0;  // In processes that have ended.
};

}  // namespace dyno::simulator
