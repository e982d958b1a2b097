// SPDX-License-Identifier: Apache-2.0
//
// Where a client's requests run, and at which level.
#include "src/routing/requests/route_planner.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "tests/support/routing_rig.h"

namespace dyno::route_planner_test {

TEST_CASE_FIXTURE(RoutingRig, "a client's own level goes before that of the ring") {
  config.ring.levels.write.set(Level::kDcQuorum, 1);
  CHECK(planner.needs_quorum(client, true));
  CHECK(!planner.needs_quorum(client, false));
  client.write_level = Level::kDcOne;
  CHECK(!planner.needs_quorum(client, true));
  CHECK(!planner.is_exclusive(client, false));
  CHECK(planner.is_exclusive(client, true));
}

TEST_CASE("without a chosen level, requests run at the leader or at the primary of two racks") {
  for (const auto shape : {RoutingRig::Shape::kWholeRacks, RoutingRig::Shape::kDividedRack}) {
    RoutingRig rig(shape);
    rig.config.ring.levels.write.set_default();
    CHECK(rig.planner.level_of(rig.client, true) ==
          (shape == RoutingRig::Shape::kWholeRacks ? Level::kDcQuorum : Level::kDcPair));
    CHECK(rig.planner.level_of(rig.client, false) == Level::kDcOne);
  }
}

TEST_CASE_FIXTURE(RoutingRig,
                  "at DC_ONE a command stays in this rack, even if another has all keys") {
  const std::vector<Token> both = {planner.token_of(here), planner.token_of(there)};
  CHECK(planner.plan_in_any_rack(both, true, false, Level::kDcOne).kind == Plan::Kind::kBegin);
  CHECK(planner.plan_of(both, true, false, Level::kDcOne).refusal.starts_with("-CROSSSLOT"));
  CHECK(planner.plan_of(both, true, true, Level::kDcOne).kind == Plan::Kind::kScatter);
  CHECK(!planner.is_for_lane(client, true, both[0]));
  CHECK(planner.is_for_lane(client, true, both[1]));
}

TEST_CASE_FIXTURE(RoutingRig, "after WATCH a read goes where writes run, if it keeps its quorum") {
  const Token token = planner.token_of(there);
  CHECK(!planner.route_of_read(client, {&token, 1}).write);
  client.remote_watches[{0, there}] = {};
  CHECK(planner.route_of_read(client, {&token, 1}).write);
  client.read_level = Level::kDcQuorum;
  CHECK(!planner.route_of_read(client, {&token, 1}).write);
}

TEST_CASE_FIXTURE(RoutingRig, "a node is asked only for what it serves, and while it is linked") {
  state.seen.nodes[1].state = NodeState::kWritesOnly;
  CHECK(planner.may_ask(1, true));
  CHECK(!planner.may_ask(1, false));
  CHECK(planner.may_ask(2, false));
  ring.cut(0, 2);
  CHECK(!planner.may_ask(2, false));
}

TEST_CASE("scripts reach undeclared keys only on whole racks, and if reads run where writes do") {
  RoutingRig divided;
  CHECK(divided.planner.script_reach(divided.client, true) == ScriptReach::kNone);
  RoutingRig whole(RoutingRig::Shape::kWholeRacks);
  CHECK(whole.planner.script_reach(whole.client, true) == ScriptReach::kAll);
  whole.client.read_level = Level::kDcQuorum;
  CHECK(whole.planner.script_reach(whole.client, true) == ScriptReach::kNone);
  whole.client.write_level = Level::kDcQuorum;
  CHECK(whole.planner.script_reach(whole.client, true) == ScriptReach::kAll);
}

}  // namespace dyno::route_planner_test
