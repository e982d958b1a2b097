// SPDX-License-Identifier: Apache-2.0
//
// Waiting until racks have a client's writes.
#include "src/routing/scatter/replica_waits.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "tests/support/routing_rig.h"

namespace dyno::replica_waits_test {

namespace {

struct Rig : RoutingRig {
  Rig() : RoutingRig(Shape::kWholeRacks) { state.racks_with_own_writes.insert(1); }
  Take wait(const std::string& line) { return waits.take_wait(client, command(line).args); }
  std::string look_again() {
    REQUIRE(waits.alarms().next_us() != kNever);
    waits.alarms().call_due(waits.alarms().next_us());
    return turn();
  }

  ReplicaWaits waits{state, lane, replica.clock(), planner, writers, replies, in_flight};
};

}  // namespace

TEST_CASE_FIXTURE(Rig, "WAIT ends when enough other racks have this node's writes") {
  CHECK(wait("WAIT 1 -1") == Take::kHere);
  CHECK(wait("WAIT 1 0") == Take::kTaken);
  CHECK(look_again().empty());
  state.racks_with_own_writes.insert(3);
  CHECK(look_again() == ":1\r\n");
  CHECK(waits.alarms().next_us() == kNever);
}

TEST_CASE_FIXTURE(Rig, "a rack counts only if every node that ran a write names it") {
  state.racks_with_own_writes.insert(2);
  writers.note(client, 1);
  respond = [](NodeIndex, const std::string&) { return "*3\r\n:99\r\n:2\r\n:3\r\n"; };
  CHECK(wait("WAIT 1 0") == Take::kTaken);
  CHECK(turn().empty());
  state.racks_with_own_writes.insert(3);
  CHECK(look_again() == ":1\r\n");
  CHECK(ran == Lines{"1: RING APPLIED 1 0"});
}

TEST_CASE_FIXTURE(Rig, "WAIT and WAITAOF each tell once that writes may be lost") {
  state.racks_with_own_writes.insert(3);
  writers.note(client, 1);
  state.seen.nodes[1].is_given_up = true;
  for (const std::string expected : {":0\r\n", ":1\r\n"}) {
    CHECK(wait("WAIT 1 0") == Take::kTaken);
    CHECK(turn() == expected);
  }
  const TestCommand for_disks = command("WAITAOF 1 0 0");
  CHECK(waits.take_wait_for_disks(client, for_disks.args) == Take::kTaken);
  CHECK(turn() == "*2\r\n:0\r\n:0\r\n");
  CHECK(waits.take_wait_for_disks(client, for_disks.args) == Take::kHere);
}

TEST_CASE_FIXTURE(Rig, "await_writes() says whether the writes have arrived in time") {
  std::vector<bool> told;
  const auto tell = [&](bool have_arrived) { told.push_back(have_arrived); };
  const RackNumber rack = 2;
  waits.await_writes(client, {}, {&rack, 1}, 0, tell);
  waits.await_writes(client, {}, {&rack, 1}, 600'000, tell);
  state.racks_with_own_writes.insert(rack);
  CHECK(look_again().empty());
  CHECK(told == std::vector<bool>{false, true});
}

}  // namespace dyno::replica_waits_test
