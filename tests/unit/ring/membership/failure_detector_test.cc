// SPDX-License-Identifier: Apache-2.0
//
// Which nodes are up, by their answers to heartbeats, and whose clock is off.
#include "ring/membership/failure_detector.h"

#include <doctest/doctest.h>

#include <limits>
#include <utility>

namespace dyno::failure_detector_test {
namespace {

Topology racks(int count) {
  std::vector<NodeSpec> specs;
  for (int i = 0; i < count; ++i) {
    specs.push_back(
        {i < 3 ? "dc1" : "dc2", "r" + std::to_string(i), {0}, "h", static_cast<uint16_t>(i + 1)});
  }
  Topology topology;
  REQUIRE(Topology::make(specs, &topology).empty());
  return topology;
}

struct Example {
  Topology topology = racks(3);
  FailureDetector detector{topology, 0};
  Now now{1'000'000, 1'000'000};

  void pass(int64_t ms, bool answers, int64_t offset_ms = 0) {
    for (int64_t spent = 0; spent < ms; spent += 50) {
      now.mono_us += 50 * kMicrosPerMs;
      now.unix_ms += 50;
      for (NodeIndex node = 1; node < 3; ++node) {
        if (!detector.is_due(now, node)) continue;
        Heartbeat heartbeat = detector.heartbeat(now, node);
        heartbeat.state = static_cast<uint8_t>(NodeState::kNormal);
        heartbeat.unix_ms += offset_ms;
        if (answers || node == 2) detector.handle_answer(now, node, heartbeat);
      }
      detector.handle_timeout(now);
    }
  }
  void link() {
    for (NodeIndex node = 1; node < 3; ++node) detector.link_up(now, node);
  }
};

TEST_CASE("a pause of either side does not make a peer one that cannot reach this node") {
  Example example;
  example.link();
  example.pass(200, true);
  SUBCASE("of the peer") {
    example.pass(10'000, false);
  }
  SUBCASE("of this node") {
    example.now.mono_us += 10'000 * kMicrosPerMs;
  }
  example.pass(200, true);
  CHECK_FALSE(example.detector.cannot_reach(1));
  example.pass(FailureDetector::kReachUs / kMicrosPerMs, true);
  CHECK(example.detector.cannot_reach(1));
}

TEST_CASE("traffic stands in for the answers behind it, but not for ever") {
  Example example;
  example.link();
  example.pass(200, true);
  const auto pass_with_traffic = [&](int64_t ms) {
    for (int64_t spent = 0; spent < ms; spent += 100) {
      example.pass(100, false);
      example.detector.note_traffic(example.now, 1);
    }
  };
  pass_with_traffic(1000);
  CHECK(example.detector.state_of(1) == NodeState::kNormal);
  SUBCASE("it goes on") {
    pass_with_traffic(1300);
  }
  SUBCASE("it ends") {
    example.pass(700, false);
  }
  CHECK(example.detector.state_of(1) == NodeState::kDown);
}

TEST_CASE("a peer is there as long as it answers") {
  Example example;
  CHECK(example.detector.state_of(1) == NodeState::kDown);
  example.link();
  example.pass(200, true);
  CHECK(example.detector.state_of(1) == NodeState::kNormal);
  example.pass(500, false);
  CHECK(example.detector.state_of(1) == NodeState::kNormal);
  example.pass(600, false);
  CHECK(example.detector.state_of(1) == NodeState::kDown);
  CHECK(example.detector.state_of(2) == NodeState::kNormal);
  example.pass(200, true);
  CHECK(example.detector.state_of(1) == NodeState::kNormal);
}

TEST_CASE("a broken link makes a peer down sooner") {
  Example example;
  example.link();
  example.pass(1000, true);
  example.detector.link_down(example.now, 1);
  example.pass(200, true);
  CHECK(example.detector.state_of(1) == NodeState::kNormal);
  example.pass(200, true);
  CHECK(example.detector.state_of(1) == NodeState::kDown);
}

TEST_CASE("a node that was stopped does not take the others for dead") {
  Example example;
  example.link();
  example.pass(1000, true);
  example.now.mono_us += 10'000 * kMicrosPerMs;
  example.detector.handle_timeout(example.now);
  CHECK(example.detector.state_of(1) == NodeState::kNormal);
  example.pass(1500, false);
  CHECK(example.detector.state_of(1) == NodeState::kDown);
}

TEST_CASE("an answer to nothing is no evidence") {
  Example example;
  example.link();
  Heartbeat answer;
  answer.number = 5;
  answer.state = static_cast<uint8_t>(NodeState::kNormal);
  example.detector.handle_answer(example.now, 1, answer);
  CHECK(example.detector.state_of(1) == NodeState::kDown);
}

TEST_CASE("times that no clock shows are no evidence") {
  constexpr int64_t kLeast = std::numeric_limits<int64_t>::min();
  constexpr int64_t kLargest = std::numeric_limits<int64_t>::max();
  Example example;
  example.link();
  for (auto [sent_us, unix_ms] : {std::pair{kLeast, int64_t{0}}, std::pair{kLargest, int64_t{0}},
                                  std::pair{int64_t{0}, kLeast}, std::pair{int64_t{0}, kLargest}}) {
    Heartbeat answer = example.detector.heartbeat(example.now, 1);
    answer.state = static_cast<uint8_t>(NodeState::kNormal);
    answer.sent_us = sent_us;
    answer.unix_ms = unix_ms;
    example.detector.handle_answer(example.now, 1, answer);
    CHECK(example.detector.state_of(1) == NodeState::kDown);
    CHECK(example.detector.clock_offset_ms(1) == 0);
  }
}

TEST_CASE("peers vote on the time with their offsets, as long as they are up") {
  Example example;
  example.link();
  CHECK(example.detector.voters().empty());
  example.pass(1000, true, 300);
  REQUIRE(example.detector.voters().size() == 2);
  CHECK(example.detector.voters()[0].offset_ms == 300);
  example.pass(3000, false, -700);
  REQUIRE(example.detector.voters().size() == 1);
  CHECK(example.detector.voters()[0].offset_ms == -700);
  example.pass(100, false, 3'600'000);
  CHECK(example.detector.voters()[0].offset_ms == 3'600'000);
}

}  // namespace
}  // namespace dyno::failure_detector_test
