// SPDX-License-Identifier: Apache-2.0
//
// Commands, scripts and transactions whose keys no single node runs. They lock their keys at the
// owners (ring/transactions/transaction.h), and then run in one of two ways:
//
//   prepared   each owner gets its share with the request for the locks (prepared_commands.h).
//   by steps   a worker thread runs them here, one call after another (step_program.h).
//
// A script that may use undeclared keys first runs whole at the owner of its declared ones, and
// goes on by steps only if it does (engine/script/script_trace.h).
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <unordered_map>
#include <vector>

#include "src/routing/requests/special_commands.h"
#include "src/routing/transactions/lane_transactions.h"
#include "src/routing/transactions/locked_steps.h"

namespace dyno {

// Network thread only.
class CrossOwner {
 public:
  using Then = InFlightRequests::Then;

  CrossOwner(const RingState& ring, const Lane& lane, ClientHome& home, Executor& executor,
             const Config& config, NodeLocks& locks, const SpecialCommands& specials,
             const RoutePlanner& planner, InFlightRequests& in_flight, const SearchHost* search);
  ~CrossOwner();

  // The settings allow locks.
  [[nodiscard]] bool is_enabled() const { return config_.ring.allows_locks(); }
  // The next two REQUIRE is_enabled().
  // Whether a request on these keys needs locks.
  [[nodiscard]] bool spans_owners(std::span<const Token> tokens, Route route) const;
  // Whether the command may use keys that it does not name, and could not do so at one owner.
  [[nodiscard]] bool may_leave_owner(const Client& client, const CommandSpec& spec,
                                     Args args) const;

  // Neither calls `then`, with the reply, before it returns. `request` has the keys, the facts, the
  // level, and whether it only reads.
  void run_command(const Client& client, const CommandSpec& spec, Args args, RoutedRequest request,
                   Then then);
  // Takes the queue and the watches from the client. `exec` is its EXEC, if that has conditions.
  void run_transaction(Client& client, RoutedRequest request, Then then, Args exec = {});

  [[nodiscard]] LaneTransactions& timers() { return host_; }
  [[nodiscard]] const LaneTransactions& timers() const { return host_; }
  [[nodiscard]] uint64_t lock_epoch() const { return locks_.epoch(); }
  void await_workers() { workers_.await_rest(); }
  [[nodiscard]] bool is_idle() const { return jobs_.empty(); }

 private:
  struct Job;

  [[nodiscard]] bool is_tagged(const CommandSpec& spec, Args args) const;
  [[nodiscard]] bool needs_steps(const QueuedCommand& command) const;
  [[nodiscard]] bool needs_turn(const QueuedCommand& command, bool is_atomic) const;
  [[nodiscard]] bool may_try_at_owner(const Job& job) const;
  void note_deadlock(const Job& job) const;
  Job& add_job(const Client& client, RoutedRequest request, Then then);
  void begin(Job& job);
  void lock(Job& job);
  void end_try(Job& job);
  [[nodiscard]] Transaction::Work work_of(const Job& job, NodeIndex node) const;
  // The reply if the owners' answers to the locks end the job; else empty.
  [[nodiscard]] std::string obstacle(const Job& job) const;
  void run_steps(Job& job);
  void run_program(Job& job, StepWorkers::Worker& worker) const;  // On the worker's thread.
  void commit(Job& job);
  // It starts again, if the error says so.
  void fail(Job& job, std::string error);
  void finish(Job& job, std::string reply);

  const RingState& ring_;
  ClientHome& home_;
  Executor& executor_;
  const Config& config_;
  NodeLocks& locks_;
  const SpecialCommands& specials_;
  const RoutePlanner& planner_;
  LaneTransactions host_;
  const StepContext step_context_;
  std::unordered_map<const Job*, std::unique_ptr<Job>> jobs_;
  StepWorkers workers_;  // They end first.
};

}  // namespace dyno
