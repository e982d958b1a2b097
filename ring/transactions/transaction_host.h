// SPDX-License-Identifier: Apache-2.0
//
// What transactions and their resolution need of the thread that they run on: its lane, its clock
// and its timers. No callback is called before the function that takes it has returned.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <string>

#include "ring/consensus/proposals/leaders.h"
#include "ring/core/machine.h"
#include "ring/transactions/lock_order.h"

namespace dyno {

// Of all threads of a node.
struct TransactionCounts {
  std::atomic<uint64_t> begun{0};
  std::atomic<uint64_t> running{0};
  std::atomic<uint64_t> round_trips{0};  // That clients have waited for.
  std::atomic<uint64_t> retries{0};      // Further attempts to get the locks.
  std::atomic<uint64_t> restarts{0};     // Further runs, after one whose writes were undone.
  std::atomic<uint64_t> unknown{0};
  std::atomic<uint64_t> resolved{0};  // Committed here without the coordinator.
};

class TransactionHost {
 public:
  // A request, without an id or a deadline.
  struct Sent {
    Request request;
    uint64_t writer = 0;  // The client for which it changes data; 0: none.
    uint64_t reader = 0;  // The client that sees what is written before these locks; 0: none.
  };

  [[nodiscard]] virtual Now now() const = 0;
  [[nodiscard]] virtual int64_t timeout_us() const = 0;
  [[nodiscard]] virtual TransactionId next_id() = 0;
  [[nodiscard]] virtual TransactionCounts& counts() = 0;
  // See Coordinator::runner_of().
  [[nodiscard]] virtual NodeIndex runner_of(Token token, Level level) const = 0;
  [[nodiscard]] virtual NodeIndex self() const = 0;
  // Null before the first view.
  [[nodiscard]] virtual const Leaders* leaders() const = 0;
  // These three as in LevelRule.
  [[nodiscard]] virtual bool awaits_other_dcs(Level level) const = 0;
  [[nodiscard]] virtual bool has_one_runner(Level level) const = 0;
  [[nodiscard]] virtual bool has_leader(Level level) const = 0;
  [[nodiscard]] virtual const Topology& topology() const = 0;
  // `then` gets the bytes of the answer.
  virtual void send(Sent sent, std::function<void(std::string)> then) = 0;
  virtual void call_at(int64_t mono_us, std::function<void()> call) = 0;

 protected:
  ~TransactionHost() = default;
};

// The request for an order that runs no command.
[[nodiscard]] inline Request request_to(const Owner& owner, const LockOrder& order) {
  Request request;
  request.repeatable = request.is_under_locks = true;
  request.only_node = owner.node;
  request.keys = {owner.key};
  request.context = with_lock_order(order, {});
  return request;
}

}  // namespace dyno
