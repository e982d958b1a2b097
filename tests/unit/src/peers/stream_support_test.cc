// SPDX-License-Identifier: Apache-2.0
//
// A ring takes its first stream only when no node may be of a release without them.
#include "src/peers/stream_support.h"

#include <doctest/doctest.h>

#include "protocol/link_messages.h"
#include "tests/support/small_ring.h"

namespace dyno::stream_support_test {

namespace {

struct Rig {
  Rig() { support.greeted(1, kKnowsStreams); }

  SmallRing ring;
  View view = *ring.stewards[0]->view();
  StreamSupport support{ring.topology, 0};
};

}  // namespace

TEST_CASE_FIXTURE(Rig, "a node of an older release keeps streams out until it is upgraded") {
  support.greeted(2, 0);
  const std::string refusal = support.refusal(view, /*has_had_stream=*/true);
  CHECK(refusal.starts_with("ERR "));
  CHECK(refusal.ends_with(ring.topology.node(2).address.text()));
  support.greeted(2, kKnowsStreams);
  CHECK(support.refusal(view, false).empty());
}

TEST_CASE_FIXTURE(Rig, "a node that has not been met keeps only the first stream out") {
  CHECK(support.refusal(view, false).starts_with("TRYAGAIN "));
  CHECK(support.refusal(view, true).empty());
  SUBCASE("unless a peer has one") {
    support.greeted(1, kKnowsStreams | kHasStreams);
  }
  SUBCASE("unless it was given up") {
    view.nodes[2].is_awaited = false;
  }
  CHECK(support.refusal(view, false).empty());
}

TEST_CASE_FIXTURE(Rig, "what a node has learnt of all nodes is passed on") {
  CHECK_FALSE(support.is_everywhere());
  support.greeted(1, kKnowsStreams | kHasStreams);
  CHECK(support.is_everywhere());
  support.greeted(2, 0);
  CHECK_FALSE(support.is_everywhere());
  StreamSupport first{ring.topology, 0};
  for (NodeIndex node : {1, 2}) first.greeted(node, kKnowsStreams);
  CHECK(first.is_everywhere());
}

}  // namespace dyno::stream_support_test
