// SPDX-License-Identifier: Apache-2.0
//
// What a node may do whose wall clock or hybrid clock is off.
#include "ring/membership/clock_fence.h"

#include <doctest/doctest.h>

#include "tests/support/played_peers.h"

namespace dyno::clock_fence_test {
namespace {

struct Example : PlayedPeers {
  using PlayedPeers::PlayedPeers;

  void look(int64_t lead_ms = 0) { fence.look(now, NodeState::kNormal, clock(lead_ms)); }
  void be_off(int64_t own_offset_ms) {
    up[1] = up[2] = {NodeState::kNormal, -own_offset_ms};
    pass(100);
    look();
  }

  ClockFence fence{topology, 0, /*may_leave_dc=*/false, members};
};

TEST_CASE("the further the wall clock is off, the less the node may do") {
  for (const int64_t offset_ms : {-2000, -700, 0, 700, 2000}) {
    Example node;
    node.be_off(offset_ms);
    CHECK(node.fence.is_fenced() == (offset_ms != 0));
    CHECK(node.fence.is_far_ahead() == (offset_ms == 2000));
    CHECK(node.fence.is_far_behind() == (offset_ms == -2000));
  }
}

TEST_CASE("a node for which no other may answer is never far ahead") {
  Example node({"a", "b", "b"});
  node.be_off(2000);
  CHECK(node.fence.is_fenced());
  CHECK_FALSE(node.fence.is_far_ahead());
}

TEST_CASE("a hybrid clock that is ahead fences the node, unless all are") {
  Example node;
  node.be_off(0);
  node.look(5000);
  CHECK(node.fence.is_fenced());
  CHECK(node.fence.is_far_ahead());
  for (const NodeIndex peer : {1, 2}) node.members.reports.heard(peer, node.clock(5000), 0, 0);
  node.look(5000);
  CHECK_FALSE(node.fence.is_fenced());
}

TEST_CASE("an operator overrules the vote only when the peers are gone") {
  Example node;
  node.be_off(2000);
  node.fence.overrule();
  CHECK(node.fence.is_far_ahead());
  CHECK(node.fence.latest_peer_clock(node.now) == node.clock(-1999));
  node.up.clear();
  node.pass(1000);
  node.look();
  CHECK(node.fence.is_far_ahead());
  CHECK_FALSE(node.fence.latest_peer_clock(node.now).has_value());
  node.fence.overrule();
  node.look();
  CHECK_FALSE(node.fence.is_far_ahead());
  CHECK_FALSE(node.fence.is_fenced());
}

}  // namespace
}  // namespace dyno::clock_fence_test
