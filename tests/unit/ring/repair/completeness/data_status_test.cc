// SPDX-License-Identifier: Apache-2.0
//
// How the reports of peers change what a node believes about their data and its own.
#include "ring/repair/completeness/data_status.h"

#include <doctest/doctest.h>

#include "tests/support/finds.h"
#include "tests/support/repair_parts.h"

namespace dyno::data_status_test {
namespace {

TEST_CASE("a serving peer that may hold removed data counts as loading") {
  RepairParts node;
  CHECK(node.data.state_of(2) == NodeState::kDown);
  REQUIRE(node.report(1, 1000, 500));
  REQUIRE(node.report(2, 100, 50, /*sound=*/100));
  CHECK(node.data.state_of(1) == NodeState::kNormal);
  CHECK(node.data.state_of(2) == NodeState::kLoading);
  CHECK(node.data.bootstrap.wanted() == std::vector<NodeIndex>{1});
}

TEST_CASE("salvaged data does not count as complete" * Finds{PlantedFault::kHolesComplete}) {
  RepairParts node;
  node.data.note_holes();
  node.claims.begin(100, 50, {});
  CHECK(node.data.completeness.complete() == 0);
}

TEST_CASE("a horizon in the future makes no node stale") {
  RepairParts node;
  node.claims.begin(100, 50, {});
  FullHeartbeat heartbeat;
  heartbeat.head.horizon = node.clock(60'000);
  CHECK_FALSE(node.report(1, 1000, heartbeat.head.horizon));
  node.data.called(node.now, 1, heartbeat, node.clock());
  CHECK(node.data.completeness.stale_until() == 0);
  heartbeat.head.horizon = 500;
  node.data.called(node.now, 1, heartbeat, node.clock());
  CHECK(node.data.completeness.stale_until() == 500);
}

TEST_CASE("peers that are given up leave the frontier, and their reports are void") {
  RepairParts node;
  REQUIRE(node.report(1, 1000, 500));
  node.data.forget_if_gone(1);
  CHECK(node.data.completeness.has_spoken(1));
  node.forget_all();
  node.data.count_awaited(node.clock());
  node.data.forget_if_gone(1);
  CHECK(node.data.frontier.passed_over() == std::vector<NodeIndex>{1, 2});
  CHECK_FALSE(node.data.completeness.has_spoken(1));
  node.members.absence.came_back(1);
  node.data.count_awaited(node.clock());
  CHECK(node.data.frontier.passed_over() == std::vector<NodeIndex>{2});
}

}  // namespace
}  // namespace dyno::data_status_test
