// SPDX-License-Identifier: Apache-2.0
//
// A ring takes the first data of a version only when no node may be of an earlier one.
#include "ring/membership/ring_version.h"

#include <doctest/doctest.h>

#include "tests/support/small_ring.h"

namespace dyno::ring_version_test {
namespace {

struct Rig {
  Rig() { version.greeted(1, {.version = 3}); }

  [[nodiscard]] std::string refusal(uint16_t needed = 3) const {
    return version.refusal(needed, "things", ring.topology, view);
  }

  SmallRing ring;
  View view = *ring.stewards[0]->view();
  uint16_t of_data = 2;
  RingVersion version{0, 3, [this] { return of_data; }};
};

TEST_CASE_FIXTURE(Rig, "a node of an earlier version keeps new data out until it is upgraded") {
  of_data = 3;
  version.greeted(2, {.version = 2});
  CHECK(refusal().starts_with("ERR things need "));
  CHECK(refusal().ends_with(ring.topology.node(2).address.text()));
  CHECK(refusal(2).empty());
  version.greeted(2, {.version = 3});
  CHECK(refusal().empty());
}

TEST_CASE_FIXTURE(Rig, "a node that has not been met keeps only the first such data out") {
  CHECK(refusal().starts_with("TRYAGAIN "));
  CHECK(refusal(2).empty());
  SUBCASE("unless this node has some") {
    of_data = 3;
  }
  SUBCASE("unless a peer vouches for it") {
    version.greeted(1, {.version = 3, .ring_version = 3});
  }
  SUBCASE("unless it was given up") {
    view.nodes[2].is_awaited = false;
  }
  CHECK(refusal().empty());
}

TEST_CASE_FIXTURE(Rig, "what a node has learnt of all nodes is passed on") {
  CHECK(version.to_tell(ring.topology) == 2);
  version.greeted(1, {.version = 3, .ring_version = 3});
  CHECK(version.to_tell(ring.topology) == 3);
  version.greeted(2, {.version = 2});
  CHECK(version.to_tell(ring.topology) == 2);
  RingVersion first{0, 3, [] { return kPeerVersionOldest; }};
  for (const NodeIndex node : {1, 2}) first.greeted(node, {.version = 4});
  CHECK(first.to_tell(ring.topology) == 3);
}

}  // namespace
}  // namespace dyno::ring_version_test
