// SPDX-License-Identifier: Apache-2.0
//
// Which state a node reports when an operator's wish and its condition disagree.
#include "ring/membership/own_state.h"

#include <doctest/doctest.h>

#include "tests/support/played_peers.h"

namespace dyno::own_state_test {
namespace {

struct Example {
  explicit Example(NodeIndex self = 0)
      : own(topology, self, /*may_leave_dc=*/false, [this](NodeIndex) { return peers; }) {}

  const Topology topology = PlayedPeers::ring_of({"a", "a"});
  NodeState peers = NodeState::kNormal;
  OwnState own;
};

TEST_CASE("place and data come before any wish") {
  Example node;
  node.own.wish(NodeState::kStandby);
  CHECK(node.own.decide({}) == NodeState::kStandby);
  CHECK(node.own.decide({.is_filled = false}) == NodeState::kLoading);
  CHECK(node.own.decide({.is_filled = false, .is_refilling = true}) == NodeState::kRefilling);
  CHECK(node.own.decide({.is_displaced = true, .is_filled = false}) == NodeState::kLeaving);
}

TEST_CASE("a wrong clock takes away what the wish would allow") {
  Example node;
  CHECK(node.own.decide({.is_fenced = true}) == NodeState::kFenced);
  CHECK(node.own.decide({.is_far_ahead = true}) == NodeState::kStandby);
  CHECK(node.own.decide({.is_fenced = true, .is_far_behind = true}) == NodeState::kStandby);
  node.peers = NodeState::kDown;
  CHECK(node.own.decide({.is_fenced = true, .is_far_behind = true}) == NodeState::kFenced);
  node.own.wish(NodeState::kWritesOnly);
  CHECK(node.own.decide({.is_fenced = true}) == NodeState::kStandby);
  node.own.wish(NodeState::kLeaving);
  CHECK(node.own.decide({.is_far_ahead = true}) == NodeState::kLeaving);
}

TEST_CASE("of nodes with full disks, the first goes on answering writes") {
  for (const NodeIndex self : {0, 1}) {
    Example node(self);
    CHECK(node.own.refuse_writes(true));
    CHECK_FALSE(node.own.refuse_writes(true));
    CHECK(node.own.decide({}) == NodeState::kFenced);
    node.peers = NodeState::kFenced;
    CHECK(node.own.decide({}) == (self == 0 ? NodeState::kNormal : NodeState::kFenced));
  }
}

}  // namespace
}  // namespace dyno::own_state_test
