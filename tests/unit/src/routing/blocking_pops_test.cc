// SPDX-License-Identifier: Apache-2.0
//
// Blocking commands wait at their owner, a slice at a time.
#include "src/routing/blocking_pops.h"

#include <doctest/doctest.h>

#include <chrono>
#include <string>
#include <thread>
#include <vector>

#include "engine/execution/blocking.h"
#include "tests/support/routing_rig.h"

namespace dyno::blocking_pops_test {

namespace {

struct Rig : RoutingRig {
  void block(const std::string& timeout = "0") {
    const std::string line = "BLPOP " + there + " " + timeout;
    const TestCommand sent = command(line);
    pops.begin(client, *sent.spec, sent.args, request(line));
  }
  // The replies to the slices, in turn.
  void answer_with(const Lines& slices) {
    respond = [this, slices](NodeIndex, const std::string&) { return slices.at(ran.size()); };
  }

  BlockingPops pops{home, config, planner, replies, in_flight};
  const std::string element = "*2\r\n" + bulk_reply(there) + bulk_reply("x");
  const std::string null = "*-1\r\n";
};

}  // namespace

TEST_CASE_FIXTURE(Rig, "a pop without a timeout waits in slices until one brings an element") {
  answer_with({null, null, element});
  block();
  CHECK(client.parked);
  CHECK(client.pops_on_ring);
  CHECK(turn() == element);
  CHECK(ran == Lines(3, "1: BLPOP " + there + " 1.000000"));
}

TEST_CASE_FIXTURE(Rig, "a slice that the ring refuses is repeated after a pause") {
  answer_with({"-CLUSTERDOWN no owner\r\n", element});
  block();
  CHECK(turn().empty());
  REQUIRE(pops.alarms().next_us() != kNever);
  pops.alarms().call_due(pops.alarms().next_us());
  CHECK(turn() == element);
}

TEST_CASE_FIXTURE(Rig, "a pop whose time is up gives a null only if it has looked at the key") {
  answer_with({std::string(Coordinator::kWithdrawnReply), element});
  block("0.0000001");
  CHECK(turn() == element);
}

TEST_CASE_FIXTURE(Rig, "an XREAD of the last entry gets it, at whichever step its time runs out") {
  const std::string entries = "*1\r\n*2\r\n" + bulk_reply("5-1") + "*0\r\n";
  const std::string stream = "*1\r\n*2\r\n" + bulk_reply(there) + entries;
  respond = [&](NodeIndex, const std::string& line) {
    return line.starts_with("XREVRANGE") ? entries : stream;
  };
  const std::string line = "XREAD BLOCK 20 STREAMS " + there + " +";
  const TestCommand sent = command(line);
  for (int slow = 1, steps = 1; slow <= steps; ++slow) {
    steps = 0;
    home.on_find = [&] {
      if (++steps == slow) std::this_thread::sleep_for(std::chrono::milliseconds(25));
    };
    pops.begin(client, *sent.spec, sent.args, request(line));
    CHECK(turn() == stream);
  }
  home.on_find = [] {};
}

TEST_CASE_FIXTURE(Rig, "a pop that is ended begins no further slice, and has written nothing") {
  answer_with({null});
  block();
  SUBCASE("by CLIENT UNBLOCK") {
    client.unblocking = Unblocking::kError;
    pops.end_waiting(client);
    CHECK(turn().starts_with("-UNBLOCKED"));
  }
  SUBCASE("by the end of the process") {
    pops.close();
    CHECK(turn().empty());
    CHECK(client.close_after_reply);
  }
  CHECK(client.pending.empty());
  CHECK(client.writers.empty());
}

TEST_CASE_FIXTURE(Rig, "a waiter that leaves this node takes the rest of its time along") {
  const TestCommand sent = command("BLMPOP 50 1 " + there + " LEFT");
  Waiter waiter;
  waiter.args = sent.args;
  waiter.spec = sent.spec;
  waiter.deadline_ms = 1;
  CHECK(BlockingPops::rest_of(waiter) == Lines{"BLMPOP", "0.001000", "1", there, "LEFT"});
}

}  // namespace dyno::blocking_pops_test
