// SPDX-License-Identifier: Apache-2.0
//
// Gives the transactions of one thread (ring/transactions/) its lane and its clock, and looks after
// the node's lock table in time. Network thread only.
#pragma once

#include "engine/execution/executor.h"
#include "ring/transactions/doubt_resolver.h"
#include "src/peers/serving/node_locks.h"
#include "src/routing/requests/alarms.h"
#include "src/routing/requests/in_flight_requests.h"

namespace dyno {

class LaneTransactions final : public TransactionHost {
 public:
  LaneTransactions(const RingState& ring, const Lane& lane, Executor& executor,
                   const Config& config, NodeLocks& locks, InFlightRequests& in_flight)
      : lane_(lane),
        executor_(executor),
        config_(config),
        locks_(locks),
        in_flight_(in_flight),
        resolver_(*this, locks.table(), ring.self()) {}

  [[nodiscard]] int64_t next_look_us() const;
  void look(int64_t now_us);

  // TransactionHost.
  [[nodiscard]] Now now() const override;
  [[nodiscard]] int64_t timeout_us() const override {
    return config_.ring.timeout_ms.load() * kMicrosPerMs;
  }
  [[nodiscard]] TransactionId next_id() override { return locks_.next_id(); }
  [[nodiscard]] TransactionCounts& counts() override { return locks_.counts(); }
  [[nodiscard]] NodeIndex runner_of(Token token, Level level) const override {
    return lane_.coordinator().runner_of(token, level);
  }
  [[nodiscard]] NodeIndex self() const override { return lane_.replicas().self(); }
  [[nodiscard]] const Leaders* leaders() const override {
    return lane_.replicas().view().leaders.get();
  }
  [[nodiscard]] bool awaits_other_dcs(Level level) const override {
    return lane_.replicas().rule(level).awaits_other_dcs;
  }
  [[nodiscard]] bool has_one_runner(Level level) const override {
    return lane_.replicas().rule(level).has_one_runner();
  }
  [[nodiscard]] bool has_leader(Level level) const override {
    return lane_.replicas().rule(level).has_leader();
  }
  [[nodiscard]] const Topology& topology() const override { return lane_.topology(); }
  void send(Sent sent, std::function<void(std::string)> then) override {
    in_flight_.send(std::move(sent.request), sent.writer, sent.reader, std::move(then));
  }
  void call_at(int64_t mono_us, std::function<void()> call) override {
    alarms_.set(mono_us, std::move(call));
  }

 private:
  const Lane& lane_;
  Executor& executor_;
  const Config& config_;
  NodeLocks& locks_;
  InFlightRequests& in_flight_;
  DoubtResolver resolver_;
  Alarms alarms_;
};

}  // namespace dyno
