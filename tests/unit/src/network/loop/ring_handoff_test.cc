// SPDX-License-Identifier: Apache-2.0
//
// What happens around a request that is offered to the ring.
#include "src/network/loop/ring_handoff.h"

#include <doctest/doctest.h>

#include "tests/support/loop_rig.h"
#include "tests/support/routing_rig.h"

namespace dyno::ring_handoff_test {

struct Rig : RoutingRig {
  Rig() {
    ring.on_answer = [this](Outbox::Answer& answer) { gate.answer(answer, monotonic_us()); };
  }
  Take take(const std::string& line) {
    const TestCommand sent = command(line);
    client.in.append(sent.bytes);
    client.parsed = sent.bytes.size();
    return handoff.take({&client, 0, 0, sent.bytes.size(), {}, false}, sent.args);
  }
  void reply_here(std::string_view line, std::string_view reply) {
    client.last_command = command(line).spec;
    client.reply_begun = client.out.size();
    client.out.append(reply);
    handoff.place_reply(client);
  }
  std::string gate_turn() {
    gate.begin_groups();
    ring.settle();
    gate.flush_answered();
    return received(client);
  }
  std::string after_catalog(std::string_view line, const std::string& error) {
    client.has_changed_catalog = true;
    reply_here(line, "+OK\r\n");
    CHECK(received(client) == "");
    CHECK(client.parked);
    catalog_then(error);
    home.run_posted();
    return received(client);
  }

  LoopProcess process{config, executor};
  RingGate gate{state, replica, executor, config, lane, home};
  RingHandoff::Then catalog_then;
  RingHandoff handoff{
      {process.context, gate, home, [](const Client&, std::string_view) { return true; },
       [this](const auto&, RingHandoff::Then then) { catalog_then = std::move(then); }}};
};

TEST_CASE_FIXTURE(Rig, "a request that is to run here stays in the input") {
  CHECK(take("GET " + here) == Take::kHere);
  CHECK(client.in.size() == client.parsed);
  CHECK(!client.in.empty());
}

TEST_CASE_FIXTURE(Rig, "a forwarded request is counted here, and later replies stand behind it") {
  CHECK(take("GET " + there) == Take::kTaken);
  CHECK(client.in.empty());
  CHECK(client.parsed == 0);
  reply_here("EXISTS k", ":0\r\n");
  CHECK(received(client) == "");
  CHECK(gate_turn() == "+OK\r\n:0\r\n");
  CHECK(process.reporter.stats().sum(*command("GET k").spec, false).calls == 1);
}

TEST_CASE_FIXTURE(Rig, "a change of the catalog is answered when the other nodes have it") {
  CHECK(after_catalog("SCRIPT FLUSH", "") == "+OK\r\n");
}

TEST_CASE_FIXTURE(Rig, "it fails if they do not get it") {
  CHECK(after_catalog("SCRIPT FLUSH", "CLUSTERDOWN the change was made, but n1 lacks it") ==
        "-CLUSTERDOWN the change was made, but n1 lacks it\r\n");
}

TEST_CASE_FIXTURE(Rig, "the replies of a transaction are not lost for that") {
  CHECK(after_catalog("EXEC", "CLUSTERDOWN the change was made, but n1 lacks it") == "+OK\r\n");
}

}  // namespace dyno::ring_handoff_test
