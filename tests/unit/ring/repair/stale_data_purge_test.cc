// SPDX-License-Identifier: Apache-2.0
//
// When a stale node drops its data, and when it keeps it.
#include "ring/repair/stale_data_purge.h"

#include <doctest/doctest.h>

#include "tests/support/repair_parts.h"

namespace dyno::stale_data_purge_test {
namespace {

struct Example : RepairParts {
  bool step(bool may_erase = true) {
    pass(100);
    purge.look(now);
    return purge.is_active() && purge.advance(now, may_erase);
  }
};

TEST_CASE("a node that is not stale purges nothing") {
  Example node;
  node.claims.begin(600, 50, {});
  REQUIRE(node.report(1, 1000, 500));
  CHECK_FALSE(node.step());
  CHECK_FALSE(node.purge.is_active());
}

TEST_CASE("a stale node first stops serving, and then erases until the store is done") {
  Example node;
  node.return_stale();
  CHECK_FALSE(node.step());
  CHECK(node.purge.is_active());
  CHECK(node.store.drops.empty());
  CHECK_FALSE(node.step(/*may_erase=*/false));
  CHECK(node.store.drops.empty());
  CHECK_FALSE(node.step());
  CHECK(node.purge.is_erasing());
  CHECK(node.step());
  CHECK(node.store.drops == std::vector(2, DropLimits{.limit = 500}));
  CHECK(node.purge.drops() == 1);
  CHECK_FALSE(node.step());
  CHECK_FALSE(node.purge.is_active());
}

TEST_CASE("it keeps its data while the peers are away, and for good once they are forgotten") {
  Example node;
  node.return_stale();
  node.up.clear();
  node.pass(1000);
  for (int i = 0; i < 600; ++i) REQUIRE_FALSE(node.step());
  CHECK(node.purge.awaits_absent());
  node.forget_all();
  for (const NodeIndex peer : {1, 2}) node.data.forget_if_gone(peer);
  for (int i = 0; i < 60; ++i) REQUIRE_FALSE(node.step());
  CHECK_FALSE(node.purge.is_active());
  CHECK(node.store.drops.empty());
  CHECK(node.data.completeness.complete() == 100);
}

}  // namespace
}  // namespace dyno::stale_data_purge_test
