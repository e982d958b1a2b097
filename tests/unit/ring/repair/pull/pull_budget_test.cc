// SPDX-License-Identifier: Apache-2.0
//
// The rate from a peer, and how much may be in flight at it.
#include "ring/repair/pull/pull_budget.h"

#include <doctest/doctest.h>

#include "tests/support/pull_parts.h"

namespace dyno::pull_budget_test {
namespace {

TEST_CASE_FIXTURE(PullParts, "no more is in flight than a second allows, or the link carries") {
  CHECK(budget.flight_bytes() == PullLimits::kFlightBytes);
  budget.note_late();
  CHECK(budget.flight_bytes() == PullLimits::kFlightBytes / 4);
  budget.link_up();
  CHECK(budget.flight_bytes() == PullLimits::kFlightBytes);
  options.bytes_per_second = 50'000;
  CHECK(budget.flight_bytes() == 50'000);
  CHECK(budget.listed_bytes() == 50'000);
  options.bytes_per_second = 1;
  CHECK(budget.flight_bytes() == PullLimits::kFlightBytesMin);
}

TEST_CASE("the racks of a datacenter share the rate from another") {
  Topology topology;
  REQUIRE(
      Topology::make({{"a", "r1", {0}, "h", 1}, {"a", "r2", {0}, "h", 2}, {"b", "r1", {0}, "h", 3}},
                     &topology)
          .empty());
  const AntiEntropyOptions options{.wan_bytes_per_second = 1000};
  CHECK(PullBudget(topology, 0, 1, options).bytes_per_second() == options.bytes_per_second);
  CHECK(PullBudget(topology, 0, 2, options).bytes_per_second() == 500);
  CHECK(PullBudget(topology, 2, 0, options).bytes_per_second() == 1000);
}

TEST_CASE("only a node that gains ranges keeps to the rate of moves") {
  ChangingRing ring({{0}, {0}});
  const NodeIndex joining = ring.join("r1");
  ring.go_to(ChangePhase::kCopy);
  const Topology topology = ring.topology();
  AntiEntropyOptions options{.move_bytes_per_second = 1234};
  const PullBudget budget(topology, joining, 1, options);
  CHECK(!PullBudget(topology, 1, 0, options).is_paced());
  CHECK(budget.is_paced());
  CHECK(budget.bytes_per_second() == 1234);
  options.move_bytes_per_second = 0;
  CHECK(!budget.is_paced());
  CHECK(budget.bytes_per_second() > options.bytes_per_second);
}

}  // namespace
}  // namespace dyno::pull_budget_test
