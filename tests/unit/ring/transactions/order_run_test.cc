// SPDX-License-Identifier: Apache-2.0
//
// The orders that commit a transaction count only where, and in the term in which, they are meant.
#include "ring/transactions/order_run.h"

#include "tests/support/finds.h"
#include "tests/support/small_ring.h"

namespace dyno::order_run_test {
namespace {

using Verb = LockOrder::Verb;

LockOrder order_of(Verb verb, GroupTerm decider = {}) {
  return {.verb = verb,
          .id = {1, 1},
          .is_exclusive = true,
          .timeout_us = 1'000'000,
          .is_atomic = true,
          .decider = decider};
}

// A node that leads group 7 in term 3, where a transaction has locked a key.
struct Locked {
  Locked() { REQUIRE(ask(order_of(Verb::kLock)) == LockVerdict::kDone); }

  LockVerdict ask(const LockOrder& order) {
    const OrderRun::Place place{table, logs, store};
    Outbox::Run run;
    run.leader_states = leader_states;
    run.keys = keys;
    CommitWait commit_wait;
    commit_wait.begin(leader_states);
    std::vector<Frame> frames;
    OrderRun running(order);
    REQUIRE(running.admit(place, /*is_late=*/false, &run) == OrderRun::Next::kConclude);
    return read_verdict(running.conclude(place, run, "", &commit_wait, &frames)).verdict;
  }

  SharedLogs logs{1, /*is_durable=*/false};
  RegisterStore store{1};
  const SharedLeaderStates leader_states = std::make_shared<const LeaderStates>(
      LeaderStates{{LeaderState::begin({.id = 7, .ranges = {kAllTokens}}, 3, 1, logs)}});
  const std::vector<RequestKey> keys{{0, "key", 5}};
  LockTable table;
};

TEST_CASE("a node decides only in the term that the order names") {
  CHECK(Locked().ask(order_of(Verb::kDecide, {7, 3})) == LockVerdict::kDone);
  CHECK(Locked().ask(order_of(Verb::kDecide, {7, 2})) == LockVerdict::kGone);
  CHECK(Locked().ask(order_of(Verb::kDecide, {8, 3})) == LockVerdict::kGone);
}

TEST_CASE("a node does not prepare for another leader of its own group") {
  CHECK(Locked().ask(order_of(Verb::kPrepare, {8, 4})) == LockVerdict::kDone);
  CHECK(Locked().ask(order_of(Verb::kPrepare, {7, 3})) == LockVerdict::kDone);
  CHECK(Locked().ask(order_of(Verb::kPrepare, {7, 4})) == LockVerdict::kGone);
}

TEST_CASE("only the decider's group is asked what has become of a decision") {
  for (const bool is_of_decider : {true, false}) {
    SmallRing ring;
    ring.timeout_ms = 3000;
    const GroupId group = Groups(ring.topology).all().front().id;
    Request request;
    request.id = 1;
    request.write = request.is_under_locks = true;
    request.level = Level::kDcQuorum;
    request.only_node = 0;
    request.deadline_us = ring.now.mono_us + ring.timeout_ms * kMicrosPerMs;
    request.keys = {{0, "a", token_of("a", 0)}};
    request.context =
        with_lock_order(order_of(Verb::kDecide, {group + (is_of_decider ? 0 : 1)}), "");
    request.command = "a=1";
    ring.hold(1, 0);
    ring.lanes[1]->begin(ring.now, std::move(request));
    ring.settle();
    for (const NodeIndex node : {1, 2}) ring.cut(0, node);
    ring.drop_held();
    ring.pass(ring.timeout_ms);
    CHECK(ring.answers ==
          std::vector{is_of_decider ? "0 OK" : "2 " + std::string(kUnknownOutcomeError)});
  }
}

TEST_CASE("locks end with the leadership in which they were granted" *
          Finds{PlantedFault::kTrustsOldLocks}) {
  Locked node;
  CHECK(node.ask(order_of(Verb::kRenew)) == LockVerdict::kDone);
  node.leader_states->all.front()->step_down(0);
  CHECK(node.ask(order_of(Verb::kRenew)) == LockVerdict::kGone);
}

}  // namespace
}  // namespace dyno::order_run_test
