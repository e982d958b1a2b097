// SPDX-License-Identifier: Apache-2.0
//
// Successive processes of a node that count as their rack, and what a predecessor's unheard writes
// do to them.
#include <doctest/doctest.h>

#include <vector>

#include "tests/support/replica_node.h"

namespace dyno::rack_actor_test {
namespace {

struct Example {
  static constexpr Stamp kBorn = 7;

  // The first process counts to 5, and the second one has that.
  Example() {
    first.replica.lease_actor(kBorn, UINT64_MAX);
    (void)first("INCRBY c 5");
    tell(first, second);
    second.client.now_ms += 10'000;
  }
  static void tell(ReplicaNode& from, ReplicaNode& to) {
    for (const ReplicaNode::Written& each : from.written) to.receive(each.frame);
  }
  // As whom the node has made its last increment.
  static Actor actor_of(ReplicaNode& node) {
    std::vector<Delta> deltas;
    REQUIRE(read_frame(node.written.back().frame, &deltas).empty());
    return deltas.back().facts.back().total.actor;
  }
  bool continues() {
    second.replica.lease_actor(kBorn, until);
    CHECK(second("INCRBY c 1000") == ":1005\r\n");
    return actor_of(second) == actor_of(first);
  }

  ReplicaNode first{1, 1};
  ReplicaNode second{1, 2};
  Stamp until = UINT64_MAX;
};

TEST_CASE_FIXTURE(Example, "a successor continues the total, and a reset takes what it has seen") {
  CHECK(continues());
  (void)first("SET c 0");
  (void)first("INCR c");
  tell(first, second);
  CHECK(second("GET c") == "$4\r\n1001\r\n");
}

TEST_CASE_FIXTURE(Example, "it counts for itself") {
  SUBCASE("after the lease") {
    until = first_stamp_of(second.client.now_ms);
  }
  SUBCASE("with another directory") {
    second.replica.set_directory(2);
  }
  SUBCASE("once it has lost totals") {
    second.replica.become_new_actor();
  }
  CHECK_FALSE(continues());
  (void)first("INCRBY c 100");
  tell(first, second);
  CHECK(second("GET c") == "$4\r\n1105\r\n");
}

}  // namespace
}  // namespace dyno::rack_actor_test
