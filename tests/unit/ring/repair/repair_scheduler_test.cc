// SPDX-License-Identifier: Apache-2.0
//
// From which peers a node may pull, and which pulls it demands.
#include "ring/repair/repair_scheduler.h"

#include <doctest/doctest.h>

#include "tests/support/repair_parts.h"

namespace dyno::repair_scheduler_test {
namespace {

TEST_CASE("nothing is pulled from a peer that is not trusted") {
  RepairParts node;
  CHECK_FALSE(node.repairs.may_pull_from(1));
  REQUIRE(node.report(1, 1000, 500));
  REQUIRE(node.report(2, 100, 50, /*sound=*/100));
  CHECK(node.repairs.may_pull_from(1));
  CHECK_FALSE(node.repairs.may_pull_from(2));
}

TEST_CASE("nothing is pulled during a purge") {
  RepairParts node;
  node.return_stale();
  CHECK(node.repairs.may_pull_from(1));
  node.purge.look(node.now);
  CHECK_FALSE(node.repairs.may_pull_from(1));
}

TEST_CASE("an empty node asks its donor, and no other peer") {
  RepairParts node;
  for (const NodeIndex peer : {1, 2}) node.repairs.anti_entropy.link_up(node.now, peer);
  CHECK(node.repairs.is_quiet());
  REQUIRE(node.report(1, 1000, 500));
  node.repairs.note_supply(1);
  node.repairs.allow_pulls();
  node.repairs.demand_pulls(node.now);
  node.repairs.anti_entropy.handle_timeout(node.now);
  CHECK_FALSE(node.repairs.is_quiet());
  CHECK_FALSE(node.outbox.to_nodes[1].empty());
  CHECK(node.outbox.to_nodes[2].empty());
}

}  // namespace
}  // namespace dyno::repair_scheduler_test
