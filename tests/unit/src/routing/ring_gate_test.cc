// SPDX-License-Identifier: Apache-2.0
//
// Which requests the gate lets run here, and which it passes on.
#include "src/routing/ring_gate.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "protocol/link_messages.h"
#include "src/peers/serving/node_locks.h"
#include "src/stats/log.h"
#include "tests/support/routing_rig.h"

namespace dyno::ring_gate_test {

namespace {

struct Rig : RoutingRig {
  Rig() {
    ring.on_answer = [this](Outbox::Answer& answer) { gate.answer(answer, monotonic_us()); };
  }
  Take take(const std::string& line) {
    const TestCommand sent = command(line);
    return gate.take(client, sent.args, sent.bytes, nullptr);
  }
  std::string gate_turn() {
    gate.begin_groups();
    ring.settle();
    gate.flush_answered();
    return received(client);
  }

  RingGate gate{state, replica, executor, config, lane, home};
  const std::string get = "GET " + there;
};

}  // namespace

TEST_CASE_FIXTURE(Rig, "what the executor will refuse or queue stays here") {
  CHECK(take("NOSUCH " + there) == Take::kHere);
  CHECK(take(get + " extra") == Take::kHere);
  client.authenticated = false;
  CHECK(take(get) == Take::kHere);
  client.authenticated = client.in_multi = true;
  CHECK(take(get) == Take::kHere);
  CHECK(client.queues_for_ring);
}

TEST_CASE_FIXTURE(Rig, "keys of several owners are locked only if the settings allow") {
  const Log log(config.log);
  NodeLocks locks(log, 1);
  RingGate locking(state, replica, executor, config, lane, home, &locks);
  const TestCommand rename = command("RENAME " + here + " " + there);
  const auto is_refused = [&] {
    CHECK(locking.take(client, rename.args, rename.bytes, nullptr) == Take::kTaken);
    locking.flush_answered();
    return received(client).starts_with("-CROSSSLOT");
  };
  config.ring.refuses_cross_slot = true;
  CHECK(is_refused());
  config.ring.refuses_cross_slot = false;
  config.ring.redirect = config.ring.redis_cluster = true;
  CHECK(is_refused());
  config.ring.redis_cluster = false;
  CHECK_FALSE(is_refused());
  CHECK(locks.counts().running == 1);
}

TEST_CASE_FIXTURE(Rig, "a command without keys waits until nothing is pending") {
  CHECK(take(get) == Take::kTaken);
  CHECK(take("MULTI") == Take::kParked);
  CHECK(gate_turn() == "+OK\r\n");
  CHECK(take("MULTI") == Take::kHere);
}

TEST_CASE_FIXTURE(Rig, "a pipeline waits while its thread is over ring.pending_limit") {
  config.ring.pending_bytes_max = 1;
  CHECK(take(get) == Take::kTaken);
  gate.begin_groups();
  CHECK(take("GET " + here) == Take::kParked);
  CHECK(gate_turn() == "+OK\r\n");
  CHECK(take("GET " + here) == Take::kHere);
}

TEST_CASE_FIXTURE(Rig, "a closed gate takes nothing, but answers what it has taken") {
  CHECK(take(get) == Take::kTaken);
  gate.close();
  CHECK(take("GET " + here) == Take::kParked);
  CHECK(gate_turn() == "+OK\r\n");
}

}  // namespace dyno::ring_gate_test
