// SPDX-License-Identifier: Apache-2.0
//
// Where requests run, as nodes and links come and go.
#include "ring/coordinator/replica_selector.h"

#include <doctest/doctest.h>

#include "tests/support/coordinator_parts.h"

namespace dyno::replica_selector_test {
namespace {

TEST_CASE_FIXTURE(CoordinatorParts,
                  "a quorum write runs at its origin, and other requests in this rack") {
  const std::string name = key_with_origin(1);
  const std::vector<Token> tokens{key(name).token};
  CHECK(replicas.next_node(request(name + "=1"), tokens, {}) == 1);
  CHECK(replicas.next_node(request(name + "?"), tokens, {}) == 0);
  CHECK(replicas.plan(tokens, true, false, Level::kDcOne).kind == Plan::Kind::kLocal);
  CHECK(replicas.plan(tokens, false, false, Level::kDcQuorum).kind == Plan::Kind::kBegin);
}

TEST_CASE_FIXTURE(CoordinatorParts,
                  "nodes that were tried, are not linked or run no writes are passed over") {
  const Request write = request(key_with_origin(1) + "=1");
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
