// SPDX-License-Identifier: Apache-2.0
//
// What follows from the failure detector, absences and reports together.
#include "ring/membership/membership.h"

#include <doctest/doctest.h>

#include "tests/support/played_peers.h"

namespace dyno::membership_test {
namespace {

TEST_CASE("a peer that is loading is up, but does not serve") {
  PlayedPeers ring;
  CHECK(ring.members.are_sharers_down());
  ring.up[1] = {NodeState::kLoading};
  ring.pass(100);
  CHECK_FALSE(ring.members.are_sharers_down());
  CHECK_FALSE(ring.members.has_serving_peer());
  ring.up[1] = {NodeState::kNormal};
  ring.pass(100);
  CHECK(ring.members.has_serving_peer());
}

TEST_CASE("a peer that is down is awaited until it is given up") {
  PlayedPeers ring;
  ring.pass(1000);
  CHECK(ring.members.is_down(1));
  CHECK(ring.members.view_of(1).is_awaited);
  ring.forget_all();
  CHECK_FALSE(ring.members.view_of(1).is_awaited);
  CHECK(ring.members.view_of(1).is_given_up);
}

TEST_CASE("a peer's entry in the view has what was reported and measured") {
  PlayedPeers ring;
  ring.up[1] = {NodeState::kStandby, 40};
  ring.pass(100);
  ring.members.reports.replace_process(1, {7, 9});
  ring.members.reports.heard(1, 300, 200, 250);
  const View::NodeView seen = ring.members.view_of(1);
  CHECK(seen.state == NodeState::kStandby);
  CHECK(seen.clock_offset_ms == 40);
  CHECK(seen.process() == ProcessId{7, 9});
  CHECK(seen.complete == 200);
}

}  // namespace
}  // namespace dyno::membership_test
