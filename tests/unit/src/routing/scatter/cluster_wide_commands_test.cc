// SPDX-License-Identifier: Apache-2.0
//
// Commands over all keys ask every node of one rack.
#include "src/routing/scatter/cluster_wide_commands.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "src/routing/scatter/ring_cursor.h"
#include "tests/support/routing_rig.h"

namespace dyno::cluster_wide_commands_test {

namespace {

struct Rig : RoutingRig {
  std::string ask(Special special, const std::string& line) {
    REQUIRE(wide.take_wide(client, special, command(line).args) == Take::kTaken);
    return turn();
  }

  ReplicaWaits waits{state, lane, replica.clock(), planner, writers, replies, in_flight};
  ClusterWideCommands wide{state, executor, config, planner, replies, in_flight, waits};
};

}  // namespace

TEST_CASE_FIXTURE(Rig, "DBSIZE adds up one whole rack") {
  Lines sizes = {":1\r\n", ":10\r\n", ":100\r\n"};
  respond = [&](NodeIndex node, const std::string&) { return sizes[node]; };
  CHECK(ask(Special::kCount, "DBSIZE") == ":11\r\n");
  sizes[1] = "-LOADING Dyno is filling its memory\r\n";
  CHECK(ask(Special::kCount, "DBSIZE") == ":100\r\n");
  state.seen.nodes[2].state = NodeState::kDown;
  CHECK(ask(Special::kCount, "DBSIZE") == sizes[1]);
}

TEST_CASE_FIXTURE(Rig, "a flush runs on all nodes of this rack, or on none if keys have no owner") {
  CHECK(ask(Special::kFlush, "FLUSHALL") == "+OK\r\n");
  state.seen.nodes[1].state = state.seen.nodes[2].state = NodeState::kDown;
  CHECK(ask(Special::kFlush, "FLUSHALL").starts_with("-CLUSTERDOWN"));
  std::ranges::sort(ran);
  CHECK(ran == Lines{"0: FLUSHALL", "1: FLUSHALL"});
}

TEST_CASE_FIXTURE(Rig, "SCAN goes from node to node") {
  const auto page = [](const std::string& cursor) {
    return "*2\r\n" + bulk_reply(cursor) + "*0\r\n";
  };
  respond = [&](NodeIndex, const std::string&) { return page("0"); };
  const std::string second = std::to_string(uint64_t{2} << kNodeCursorBits);
  CHECK(ask(Special::kScan, "SCAN 0") == page(second));
  CHECK(ask(Special::kScan, "SCAN " + second) == page("0"));
  CHECK(ran == Lines{"0: SCAN 0", "1: SCAN 0"});
}

TEST_CASE_FIXTURE(Rig, "at a quorum level a read first waits for its rack to catch up") {
  client.read_level = Level::kDcQuorum;
  state.racks_with_own_writes.insert(1);
  respond = [](NodeIndex, const std::string& line) {
    return line == "DBSIZE" ? ":1\r\n" : "*2\r\n:99\r\n:1\r\n";
  };
  CHECK(wide.take_wide(client, Special::kCount, command("DBSIZE").args) == Take::kParked);
  CHECK(turn().empty());
  CHECK(!client.parked);
  CHECK(ask(Special::kCount, "DBSIZE") == ":2\r\n");
  ring.cut(0, 2);
  ring.pass(1000);
  CHECK(ask(Special::kCount, "DBSIZE").starts_with("-CLUSTERDOWN quorum unavailable"));
}

}  // namespace dyno::cluster_wide_commands_test
