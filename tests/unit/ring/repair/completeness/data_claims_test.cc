// SPDX-License-Identifier: Apache-2.0
//
// Up to where a node claims to have all writes, before and after a restart.
#include "ring/repair/completeness/data_claims.h"

#include <doctest/doctest.h>

#include "tests/support/finds.h"
#include "tests/support/repair_parts.h"

namespace dyno::data_claims_test {
namespace {

constexpr Stamp kNoLimit = Completeness::kAll;

// Without replicas, only its own two lanes and its disk hold a node back.
struct Example : RepairParts {
  Example() : RepairParts({"a"}) {
    claims.lane_reached(0, 300);
    claims.lane_reached(1, 200);
  }
  void fill() { data.bootstrap.handle_timeout(now); }
};

TEST_CASE("a node claims nothing until it is filled, and then what its slowest lane has") {
  Example node;
  node.claims.publish(kNoLimit);
  CHECK(node.claims.published() == 0);
  CHECK(node.claims.lacks_data());
  node.fill();
  node.claims.publish(150);
  CHECK(node.claims.published() == 150);
  node.claims.publish(kNoLimit);
  CHECK(node.claims.published() == 200);
  CHECK_FALSE(node.claims.lacks_data());
}

TEST_CASE("it publishes no more than its disk would tell it after a restart") {
  Example node;
  node.fill();
  node.store.synced = 120;
  node.claims.publish(kNoLimit);
  CHECK(node.claims.published() == 120);
  CHECK(node.claims.received() == 200);
  CHECK(node.claims.known_near() == 200);
}

TEST_CASE("data whose drop has begun is not complete, also for the next process" *
          Finds{PlantedFault::kForgetsDrop}) {
  Example first;
  first.claims.begin(100, 50, {});
  CHECK(first.data.completeness.complete() == 100);
  first.claims.disclaim();
  CHECK(first.data.completeness.complete() == 0);
  Example next;
  next.claims.begin(100, 50, first.store.lineage);
  CHECK(next.data.completeness.complete() == 0);
  CHECK(next.data.frontier.horizon() == 0);
  Example refilled;
  refilled.claims.begin(101, 50, first.store.lineage);
  CHECK(refilled.data.completeness.complete() == 101);
}

}  // namespace
}  // namespace dyno::data_claims_test
