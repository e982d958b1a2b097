// SPDX-License-Identifier: Apache-2.0
//
// A ring takes its first stream only when no node may be of a release without them.
#include "src/peers/store/feature_support.h"

#include <doctest/doctest.h>

#include "protocol/link_messages.h"
#include "tests/support/small_ring.h"

namespace dyno::feature_support_test {

namespace {

struct Rig {
  Rig() { support.greeted(1, kKnowsStreams); }

  SmallRing ring;
  View view = *ring.stewards[0]->view();
  FeatureSupport support{kStreamsFeature, 0};
};

}  // namespace

TEST_CASE_FIXTURE(Rig, "a node of an older release keeps streams out until it is upgraded") {
  support.greeted(2, 0);
  const std::string refusal = support.refusal(ring.topology, view, /*has_had=*/true);
  CHECK(refusal.starts_with("ERR "));
  CHECK(refusal.ends_with(ring.topology.node(2).address.text()));
  support.greeted(2, kKnowsStreams);
  CHECK(support.refusal(ring.topology, view, false).empty());
}

TEST_CASE_FIXTURE(Rig, "a node that has not been met keeps only the first stream out") {
  CHECK(support.refusal(ring.topology, view, false).starts_with("TRYAGAIN "));
  CHECK(support.refusal(ring.topology, view, true).empty());
  SUBCASE("unless a peer has one") {
    support.greeted(1, kKnowsStreams | kHasStreams);
  }
  SUBCASE("unless it was given up") {
    view.nodes[2].is_awaited = false;
  }
  CHECK(support.refusal(ring.topology, view, false).empty());
}

TEST_CASE_FIXTURE(Rig, "what a node has learnt of all nodes is passed on") {
  CHECK_FALSE(support.is_everywhere(ring.topology));
  support.greeted(1, kKnowsStreams | kHasStreams);
  CHECK(support.is_everywhere(ring.topology));
  support.greeted(2, 0);
  CHECK_FALSE(support.is_everywhere(ring.topology));
  FeatureSupport first{kStreamsFeature, 0};
  for (NodeIndex node : {1, 2}) first.greeted(node, kKnowsStreams);
  CHECK(first.is_everywhere(ring.topology));
}

TEST_CASE_FIXTURE(Rig, "a release that knows streams may lack further databases") {
  FeatureSupport databases{kFurtherDatabasesFeature, 0};
  databases.greeted(1, kKnowsStreams | kKnowsFurtherDatabases);
  databases.greeted(2, kKnowsStreams | kHasStreams);
  CHECK(databases.refusal(ring.topology, view, false).starts_with("ERR databases beyond 15 "));
  databases.greeted(2, kKnowsFurtherDatabases);
  CHECK(databases.refusal(ring.topology, view, false).empty());
}

}  // namespace dyno::feature_support_test
