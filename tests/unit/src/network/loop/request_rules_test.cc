// SPDX-License-Identifier: Apache-2.0
//
// Which requests the state of the node refuses, or makes wait.
#include "src/network/loop/request_rules.h"

#include <doctest/doctest.h>

#include "src/routing/ring_gate.h"
#include "tests/support/routing_rig.h"

namespace dyno::request_rules_test {

struct Rig : RoutingRig {
  // The first word of the error, "waits" or "runs".
  static std::string told(const Ruling& ruling) {
    if (ruling.kind != Ruling::kRefused) return ruling.kind == Ruling::kWaits ? "waits" : "runs";
    return std::string(ruling.error.substr(0, ruling.error.find(' ')));
  }
  std::string as_replica(std::string_view line) {
    return told(rules.as_replica(client, command(line).args));
  }
  std::string dormant(std::string_view line) {
    return told(rules.while_dormant(client, command(line).args));
  }
  std::string by_minimum(std::string_view line) {
    return told(rules.by_replica_minimum(client, command(line).args));
  }

  ReplicaMode mode;
  RequestRules rules{config, *commands, mode};
  RingGate gate{state, replica, executor, config, lane, home};
};

TEST_CASE_FIXTURE(Rig, "a follower refuses writes, and reads too while it loads") {
  config.import.read_only = true;
  mode.set(ReplicaMode::State::kFollowing);
  CHECK(as_replica("SET k v") == "READONLY");
  CHECK(as_replica("GET k") == "runs");
  CHECK(as_replica("SET k") == "runs");
  mode.set(ReplicaMode::State::kLoading);
  CHECK(as_replica("GET k") == "LOADING");
  CHECK(as_replica("MULTI") == "runs");
  client.is_internal = true;
  CHECK(as_replica("SET k v") == "runs");
}

TEST_CASE_FIXTURE(Rig, "a dormant thread runs only what needs no data") {
  rules.join_ring(gate);
  CHECK(rules.is_dormant());
  CHECK(dormant("GET k") == "LOADING");
  CHECK(dormant("WATCH k") == "waits");
  CHECK(dormant("MULTI") == "runs");
  // It is to hear NOAUTH instead.
  client.authenticated = false;
  CHECK(dormant("GET k") == "runs");
}

TEST_CASE_FIXTURE(Rig, "a single node never has enough replicas, also for a transaction") {
  CHECK(by_minimum("SET k v") == "NOREPLICAS");
  CHECK(by_minimum("GET k") == "runs");
  run_here("MULTI");
  run_here("SET k v");
  CHECK(by_minimum("EXEC") == "runs");
  CHECK(run_here("EXEC").starts_with("-EXECABORT"));
}

TEST_CASE_FIXTURE(Rig, "a client that has finished sending may pop only for a moment") {
  const TestCommand pop = command("BLPOP q 0");
  client.sent_all_us = 1000;
  CHECK(!rules.is_late_pop(client, pop.args, 1000 + kLastPopsUs));
  CHECK(rules.is_late_pop(client, pop.args, 1001 + kLastPopsUs));
  client.is_gone = true;
  CHECK(rules.is_late_pop(client, pop.args, 1000));
  CHECK(!rules.is_late_pop(client, command("LPOP q").args, 1000));
}

}  // namespace dyno::request_rules_test
