// SPDX-License-Identifier: Apache-2.0
//
// Where requests run, as nodes and links come and go.
#include "ring/coordinator/replica_selector.h"

#include <doctest/doctest.h>

#include "tests/support/coordinator_parts.h"

namespace dyno::replica_selector_test {
namespace {

TEST_CASE_FIXTURE(CoordinatorParts, "quorum requests run at the leader, and those at DC_ONE here") {
  const std::vector<Token> tokens{key("a").token};
  for (const NodeIndex leader : {0, 1}) {
    set_leader({.node = leader, .term = 1, .members_up = 3});
    CHECK(replicas.runner_of(tokens, Level::kDcQuorum).node == leader);
    CHECK(replicas.sole_runner(Level::kDcQuorum) == leader);
    for (const bool write : {false, true}) {
      CHECK(replicas.plan(tokens, write, false, Level::kDcOne).kind == Plan::Kind::kLocal);
      CHECK(replicas.plan(tokens, write, false, Level::kDcQuorum).kind ==
            (leader == 0 ? Plan::Kind::kLocal : Plan::Kind::kBegin));
    }
  }
}

TEST_CASE_FIXTURE(CoordinatorParts, "a group without a leader is waited for if it has a majority") {
  using Runner = ReplicaSelector::Runner;
  const std::vector<Token> tokens{key("a").token};
  const auto runner_with = [&](const Leaders::OfGroup& group) {
    set_leader(group);
    return replicas.runner_of(tokens, Level::kDcQuorum);
  };
  CHECK(runner_with({.members_up = 2}).kind == Runner::kSoon);
  CHECK(runner_with({.node = 1, .members_up = 1, .has_majority = false}).node == 1);
  CHECK(runner_with({.node = 0, .members_up = 1, .has_majority = false}).kind == Runner::kNone);
  CHECK(replicas.refusal_for(tokens, true, Level::kDcQuorum).starts_with("-NOREPLICAS"));
  CHECK(replicas.refusal_for_all(Level::kDcQuorum).starts_with("-CLUSTERDOWN quorum unavailable"));
  CHECK(replicas.refusal_for_all(Level::kDcOne).empty());
}

TEST_CASE_FIXTURE(CoordinatorParts,
                  "nodes that were tried, are not linked or run no writes are passed over") {
  const Request write = request("a=1", Level::kDcOne);
  const std::vector<Token> tokens{write.keys.front().token};
  set_state(0, NodeState::kFenced);
  CHECK(replicas.next_node(write, tokens, std::vector<NodeIndex>{1}) == 2);
  replicas.link_down(1);
  CHECK(replicas.next_node(write, tokens, {}) == 2);
  set_state(2, NodeState::kDown);
  CHECK(replicas.next_node(write, tokens, {}) == kNoNode);
  CHECK(replicas.plan(tokens, true, false, Level::kDcOne).refusal.starts_with("-TRYAGAIN"));
}

TEST_CASE_FIXTURE(CoordinatorParts, "a node on standby answers only inquiries") {
  set_state(1, NodeState::kStandby);
  Request read = request("a?");
  CHECK(!replicas.accepts(1, read));
  read.is_inquiry = true;
  CHECK(replicas.accepts(1, read));
}

TEST_CASE_FIXTURE(CoordinatorParts, "a process is met once, however often its link comes up") {
  const int64_t first_us = replicas.link(1).since_us;
  replicas.link_up(now, 1, 1);
  CHECK(replicas.link(1).since_us == first_us);
  replicas.link_up(now, 1, 2);
  CHECK(replicas.link(1).since_us == now.mono_us);
}

}  // namespace
}  // namespace dyno::replica_selector_test
