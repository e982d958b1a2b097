// SPDX-License-Identifier: Apache-2.0
//
// A ring whose tombstones take so much memory that they may be dropped before all nodes know them:
// the ways by which removed keys could then return, and are not let.
#include <doctest/doctest.h>

#include "tests/support/small_ring.h"

namespace dyno::crowded_ring_test {
namespace {

TEST_CASE("nodes that may have dropped tombstones early pull nothing from one that is loading") {
  for (bool is_crowded : {false, true}) {
    SmallRing ring;
    for (const auto& store : ring.stores) store->crowded = is_crowded;
    for (NodeIndex node : {0, 2}) ring.cut(1, node);
    // The others cannot fill it while this value is on their disks.
    for (NodeIndex node : {0, 2}) {
      ring.stores[node]->registers["cold"] = {256, "v"};
      ring.stores[node]->away = {"cold"};
    }
    ring.stores[1]->registers["k"] = {ring.stores[1]->next_stamp(), "old"};
    ring.start(1, 2);
    for (NodeIndex node : {0, 2}) ring.join(1, node);
    ring.pass(25'000);
    REQUIRE(ring.stewards[1]->own_state() == NodeState::kLoading);
    CHECK(ring.stores[0]->registers.contains("k") == !is_crowded);
    for (NodeIndex node : {0, 2}) ring.bring_back(node);
    ring.pass(30'000);
    CHECK(ring.stores[0]->registers.contains("k"));
  }
}

TEST_CASE("nodes that may have dropped tombstones early do not repair from one that is behind") {
  for (bool is_crowded : {false, true}) {
    SmallRing ring;
    for (const auto& store : ring.stores) store->crowded = is_crowded;
    ring.pass(10'000);
    ring.cut(0, 2);
    ring.pass(10'000);
    ring.stores[2]->registers["k"] = {256, "old"};
    ring.pass(30'000);
    CHECK(ring.stores[1]->registers.contains("k") == !is_crowded);
    ring.join(0, 2);
    ring.pass(40'000);
    CHECK(ring.stores[1]->registers.contains("k"));
  }
}

TEST_CASE("nodes that may have dropped tombstones early send no old hints to an empty one") {
  for (bool is_crowded : {false, true}) {
    SmallRing ring;
    for (const auto& store : ring.stores) store->crowded = is_crowded;
    for (NodeIndex node : {0, 1}) ring.cut(2, node);
    ring.pass(5'000);
    // The first write of its stream. It is removed, and the tombstone is dropped.
    (void)ring.ask(0, "k=old", Level::kDcOne);
    ring.pass(1'000);
    for (NodeIndex node : {0, 1}) REQUIRE(ring.stores[node]->registers.erase("k") == 1);
    ring.start(2, 2);
    for (NodeIndex node : {0, 1}) ring.join(2, node);
    ring.pass(10'000);
    CHECK(ring.stewards[2]->own_state() == NodeState::kNormal);
    CHECK(ring.stores[2]->registers.contains("k") == !is_crowded);
  }
}

}  // namespace
}  // namespace dyno::crowded_ring_test
