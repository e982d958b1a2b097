// SPDX-License-Identifier: Apache-2.0
//
// A transaction as a program on a worker thread sees it: it runs one step after another at the
// owners of the keys, and locks keys when it comes to them. Each call waits for its reply.
//
// When the transaction cannot go on, failure() says why, and all further calls return that error.
#pragma once

#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/execution/executor.h"
#include "ring/core/range_set.h"
#include "ring/transactions/transaction.h"
#include "src/routing/requests/in_flight_requests.h"
#include "src/routing/transactions/step_workers.h"

namespace dyno {

class SearchHost;

using StepWords = std::vector<std::string_view>;

// What a network thread's programs use of it. Only errands may touch `ring` to `host`.
struct StepContext {
  Executor& executor;
  const Config& config;
  const RingState& ring;
  const RoutePlanner& planner;
  InFlightRequests& in_flight;
  TransactionHost& host;
  const SearchHost* search;  // May be null.
};

class LockedSteps {
 public:
  // The database and the protocol of each step are those that `session` has at the time.
  LockedSteps(const StepContext& context, StepWorkers::Worker& worker, Transaction& transaction,
              Level level, Client& session)
      : context_(context),
        worker_(worker),
        transaction_(transaction),
        level_(level),
        session_(session) {}

  [[nodiscard]] const std::string& failure() const { return failure_; }
  // Returns the failure.
  [[nodiscard]] std::string give_up(std::string cause) {
    return failure_ = transaction_.failure(std::move(cause));
  }
  [[nodiscard]] Executor& executor() const { return context_.executor; }
  [[nodiscard]] const Config& config() const { return context_.config; }
  [[nodiscard]] const SearchHost* search() const { return context_.search; }
  [[nodiscard]] Client& session() const { return session_; }

  // The keys of a command; none if it is malformed.
  [[nodiscard]] std::vector<RequestKey> keys_of(const CommandSpec& spec, Args args) const;
  // Locks them, and returns the owner of each; none after a failure.
  [[nodiscard]] std::vector<NodeIndex> lock(const std::vector<RequestKey>& keys);
  // A command whose keys have one owner, or that has none. It does not block.
  [[nodiscard]] std::string run(const StepWords& words);
  // The same, but it publishes the events of `whole`, of which it does a part.
  [[nodiscard]] std::string run_for(const CommandSpec& whole, const StepWords& words);
  // All further steps are the parts of this command.
  void work_for(const CommandSpec& whole) { part_of_ = whole.name; }
  // Like run() for several with keys, in one step for each owner.
  [[nodiscard]] std::vector<std::string> run_all(const std::vector<StepWords>& commands);

  // Locks all keys of the nodes that run the ring's writes, and returns those. They `overlap` if
  // several have a key.
  struct Nodes {
    std::vector<Owner> owners = {};
    bool overlap = false;
    bool are_leaders = false;
    bool are_moving = false;
    std::optional<uint32_t> switched = {};  // See SessionFacts.
  };
  [[nodiscard]] Nodes lock_nodes(bool writes);
  [[nodiscard]] std::string run_at(const Owner& owner, const StepWords& words, bool writes);
  // All tokens, by the node that runs their writes.
  [[nodiscard]] std::map<NodeIndex, RangeSet> ranges_of_runners();

 private:
  [[nodiscard]] const CommandSpec& spec_of(const StepWords& words) const;
  [[nodiscard]] SessionFacts facts() const;
  [[nodiscard]] std::string take_step(Transaction::Step step);
  [[nodiscard]] std::string run_keyless(const CommandSpec& spec, const StepWords& words);
  [[nodiscard]] Nodes find_nodes() const;
  void await(const std::function<void(const StepWorkers::Done&)>& errand);

  const StepContext& context_;
  StepWorkers::Worker& worker_;
  Transaction& transaction_;
  const Level level_;
  Client& session_;
  std::string failure_;
  std::string_view part_of_;
  Nodes nodes_;                      // Those that are locked,
  bool has_nodes_to_write_ = false;  // and how.
};

}  // namespace dyno
