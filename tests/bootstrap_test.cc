// SPDX-License-Identifier: Apache-2.0
//
// When a node whose memory is empty begins to serve.
#include "ring/bootstrap.h"

#include <doctest/doctest.h>

namespace dyno {
namespace {

struct Example {
  Example() {
    REQUIRE(Topology::make(
                {{"dc", "r1", {0}, "h", 1}, {"dc", "r2", {0}, "h", 2}, {"dc", "r3", {0}, "h", 3}},
                &topology)
                .empty());
  }
  // Both others serve, and one was pulled from.
  Bootstrap half_filled() {
    Bootstrap machine(topology, 0);
    machine.handle_timeout(now);
    machine.heard(1, NodeState::kNormal);
    machine.heard(2, NodeState::kNormal);
    machine.handle_timeout(now);
    machine.pulled(1);
    machine.handle_timeout(now);
    CHECK(!machine.is_filled());
    return machine;
  }
  void pass(Bootstrap& machine, int64_t us) {
    now.mono_us += us;
    machine.handle_timeout(now);
  }
  // From its last look on, the node waits for kLongPatienceUs, and then serves.
  void check_waits_long(Bootstrap& machine) {
    pass(machine, Bootstrap::kLongPatienceUs - 1);
    CHECK(!machine.is_filled());
    pass(machine, 1);
    CHECK(machine.is_filled());
  }

  Topology topology;
  Now now{1000, 0};
};

TEST_CASE("A donor that serves without the data does not stand in for another data center") {
  Example example;
  Topology topology;
  REQUIRE(
      Topology::make({{"a", "r1", {0}, "h", 1}, {"b", "r1", {0}, "h", 2}, {"b", "r2", {0}, "h", 3}},
                     &topology)
          .empty());
  Bootstrap machine(topology, 2);
  example.pass(machine, 1);
  machine.heard(1, NodeState::kNormal, true, true, /*is_complete=*/false);
  machine.pulled(1, Supply::kPartial);
  SUBCASE("which is there") {}
  SUBCASE("which is reached later") {
    example.pass(machine, Bootstrap::kGraceUs);
    CHECK(machine.is_filled());
  }
  machine.heard(0, NodeState::kNormal);
  example.pass(machine, 1);
  CHECK(!machine.is_filled());
  machine.pulled(0);
  example.pass(machine, 1);
  CHECK(machine.is_filled());
}

TEST_CASE("With more than three racks no pull begins while a peer may count on the old process") {
  Example example;
  CHECK(Bootstrap(example.topology, 0).may_pull());
  std::vector<NodeSpec> specs;
  for (uint16_t i = 1; i <= 4; ++i) specs.push_back({"a", "r" + std::to_string(i), {0}, "h", i});
  Topology topology;
  REQUIRE(Topology::make(specs, &topology).empty());
  Bootstrap machine(topology, 0);
  machine.heard(1, NodeState::kNormal);
  machine.heard(2, NodeState::kNormal);
  machine.unreachable(3);
  example.pass(machine, 1);
  CHECK(!machine.may_pull());
  SUBCASE("until that peer is heard from") {
    machine.heard(3, NodeState::kNormal);
    example.pass(machine, 1);
  }
  SUBCASE("or its requests have ended") {
    example.pass(machine, Bootstrap::kGraceUs);
  }
  CHECK(machine.may_pull());
  CHECK(!machine.is_filled());
}

TEST_CASE("A node that has lost writes waits for all racks, even for one that fills its memory") {
  Example example;
  Bootstrap machine(example.topology, 0);
  machine.await_all();
  machine.heard(1, NodeState::kNormal);
  machine.unreachable(2);
  machine.pulled(1);
  for (int i = 0; i < 2; ++i) example.pass(machine, 2 * Bootstrap::kLongPatienceUs);
  machine.heard(2, NodeState::kLoading);
  example.pass(machine, 1);
  CHECK(!machine.is_filled());
  machine.heard(2, NodeState::kNormal);
  CHECK(machine.wanted() == std::vector<NodeIndex>{2});
  machine.pulled(2);
  example.pass(machine, 1);
  CHECK(machine.is_filled());
}

TEST_CASE("Nodes that have all lost their data do not take each other's word that there is none") {
  for (const bool has_data : {true, false}) {
    Example example;
    Bootstrap machine(example.topology, 0);
    if (has_data) machine.begin_with_data();
    machine.await_all();
    for (NodeIndex node = 1; node <= 2; ++node) {
      machine.heard(node, NodeState::kLoading);
      machine.pulled(node);
    }
    for (int i = 0; i < 2; ++i) example.pass(machine, 2 * Bootstrap::kLongPatienceUs);
    CHECK(machine.is_filled() == has_data);
  }
}

TEST_CASE("Nodes that start together with data pull from each other, as far as they trust") {
  Example example;
  Bootstrap machine(example.topology, 0);
  machine.begin_with_data();
  for (NodeIndex node = 1; node <= 2; ++node) {
    machine.greeted(node, true);
    machine.heard(node, NodeState::kLoading);
  }
  example.pass(machine, 1);
  CHECK(machine.wanted() == std::vector<NodeIndex>{1, 2});
  machine.pulled(1);
  example.pass(machine, Bootstrap::kFellowsUs - 1);
  CHECK(!machine.is_filled());
  SUBCASE("the other is not trusted") {
    machine.heard(2, NodeState::kLoading, true, /*is_trusted=*/false);
    example.pass(machine, 0);
  }
  SUBCASE("it takes too long") {
    example.pass(machine, 1);
  }
  CHECK(machine.is_filled());
}

TEST_CASE("A node that has only met a fellow stops serving when a donor appears") {
  Example example;
  Bootstrap machine(example.topology, 0);
  machine.begin_with_data();
  machine.greeted(1, true);
  machine.heard(1, NodeState::kLoading);
  example.pass(machine, 1);
  machine.pulled(1);
  example.pass(machine, Bootstrap::kGraceUs);
  CHECK(machine.is_filled());
  machine.heard(2, NodeState::kNormal);
  example.pass(machine, 1);
  CHECK(machine.is_refilling());
}

TEST_CASE("An empty node waits for a peer that has data, and is no donor yet") {
  for (const bool is_loading : {true, false}) {
    Example example;
    Bootstrap machine(example.topology, 0);
    machine.greeted(1, is_loading);
    machine.heard(1, is_loading ? NodeState::kLoading : NodeState::kNormal, true, is_loading);
    machine.heard(2, NodeState::kLoading);
    for (int i = 0; i < 2; ++i) example.pass(machine, Bootstrap::kPatienceUs);
    CHECK(!machine.is_filled());
    Bootstrap waiting = machine;
    machine.heard(1, NodeState::kNormal);
    CHECK(machine.wanted() == std::vector<NodeIndex>{1});
    machine.pulled(1);
    example.pass(machine, 1);
    CHECK(machine.is_filled());
    example.pass(waiting, Bootstrap::kLongPatienceUs);
    CHECK(waiting.is_filled() == is_loading);
  }
}

TEST_CASE("A neighbour that is being filled itself does not stand in for the donor") {
  for (const bool donor_serves : {true, false}) {
    CAPTURE(donor_serves);
    Example example;
    Bootstrap machine(example.topology, 0);
    machine.greeted(1, !donor_serves);
    machine.heard(1, donor_serves ? NodeState::kNormal : NodeState::kLoading);
    machine.heard(2, NodeState::kLoading);
    machine.pulled(2, Supply::kNone);
    if (donor_serves) machine.heard(1, NodeState::kDown);
    example.pass(machine, 1);
    example.check_waits_long(machine);
    machine.heard(1, NodeState::kNormal);
    example.pass(machine, 1);
    CHECK(machine.is_refilling());
  }
}

TEST_CASE("A donor that restarts fills the node only when it serves again") {
  Example example;
  Bootstrap machine(example.topology, 0);
  machine.heard(1, NodeState::kNormal);
  machine.heard(2, NodeState::kLoading);
  const auto restart = [&](bool has_data) {
    machine.greeted(1, has_data);
    machine.heard(1, NodeState::kLoading, true, true, has_data);
    machine.pulled(1, Supply::kNone);
    example.pass(machine, 1);
  };
  SUBCASE("it is waited for if it has data, but may wait for this node") {
    restart(true);
    example.check_waits_long(machine);
  }
  SUBCASE("and not if it is empty") {
    restart(false);
  }
  CHECK(machine.is_filled());
  machine.heard(1, NodeState::kNormal);
  machine.pulled(1, Supply::kNone);
  example.pass(machine, 1);
  CHECK(machine.is_refilling());
  CHECK(machine.wanted() == std::vector<NodeIndex>{1});
  machine.pulled(1);
  example.pass(machine, 1);
  CHECK(machine.is_filled());
}

TEST_CASE("A donor of some keys does not stand in for that of the others") {
  Example example;
  Topology topology;
  REQUIRE(Topology::make(
              {{"a", "r1", {0}, "h", 1}, {"a", "r2", {0}, "h", 2}, {"a", "r2", {1U << 31}, "h", 3}},
              &topology)
              .empty());
  Bootstrap machine(topology, 0);
  machine.heard(1, NodeState::kNormal);
  machine.heard(2, NodeState::kNormal);
  machine.pulled(1);
  machine.heard(2, NodeState::kDown);
  example.pass(machine, 1);
  example.check_waits_long(machine);
  // The first has nothing more to give.
  machine.greeted(1, true);
  machine.heard(1, NodeState::kLoading);
  example.pass(machine, 1);
  CHECK(machine.is_filled());
  machine.heard(2, NodeState::kNormal);
  example.pass(machine, 1);
  CHECK(machine.is_refilling());
}

TEST_CASE("A node that is short of data pulls from a complete peer that begins to serve later") {
  Example example;
  Bootstrap machine(example.topology, 0);
  SUBCASE("its own fill was interrupted") {
    machine.begin_with_data(/*is_complete=*/false);
    machine.greeted(1, true);
    machine.heard(1, NodeState::kLoading);
    machine.heard(2, NodeState::kLoading, true, true, false);
  }
  SUBCASE("it has dropped its data") {
    machine.begin_with_data();
    machine.begin_anew(example.now);
    machine.heard(1, NodeState::kLoading, true, true, false);
    machine.heard(2, NodeState::kLoading, true, true, false);
    machine.pulled(2, Supply::kNone);
  }
  SUBCASE("its donor has lost all, and has filled it with nothing") {
    machine.heard(1, NodeState::kLoading, true, true, false);
    machine.heard(2, NodeState::kNormal);
    machine.heard(2, NodeState::kNormal, true, true, false);
    machine.pulled(2, Supply::kPartial);
  }
  for (int i = 0; i < 2; ++i) example.pass(machine, Bootstrap::kLongPatienceUs);
  CHECK(machine.is_filled());
  machine.heard(1, NodeState::kNormal);
  machine.pulled(1, Supply::kPartial);
  example.pass(machine, 1);
  CHECK(machine.is_refilling());
  machine.pulled(1);
  example.pass(machine, 1);
  CHECK(machine.is_filled());
  machine.heard(2, NodeState::kNormal);
  example.pass(machine, 1);
  CHECK(machine.is_filled());
}

TEST_CASE("A complete node does not wait for a donor that has restarted, which may wait for it") {
  Example example;
  Bootstrap machine(example.topology, 0);
  machine.begin_with_data();
  machine.heard(1, NodeState::kNormal);
  machine.heard(2, NodeState::kLoading);
  machine.greeted(1, true);
  machine.heard(1, NodeState::kLoading);
  machine.pulled(1, Supply::kNone);
  example.pass(machine, 1);
  CHECK(machine.is_filled());
}

TEST_CASE("A donor that is slow is waited for") {
  Example example;
  Bootstrap machine = example.half_filled();
  machine.heard(2, NodeState::kDown);
  example.pass(machine, 1000 * kMicrosPerMs);
  CHECK(!machine.is_filled());
  machine.heard(2, NodeState::kNormal);
  example.pass(machine, 2 * Bootstrap::kPatienceUs);
  CHECK(!machine.is_filled());
  CHECK(machine.wanted() == std::vector<NodeIndex>{2});
  machine.pulled(2);
  example.pass(machine, 1);
  CHECK(machine.is_filled());
}

TEST_CASE("Another data center is waited for unless the near donors have filled all keys") {
  Topology topology;
  REQUIRE(Topology::make({{"a", "r1", {0}, "h", 1},
                          {"a", "r2", {0}, "h", 2},
                          {"a", "r2", {1U << 31}, "h", 3},
                          {"b", "r1", {0}, "h", 4}},
                         &topology)
              .empty());
  for (NodeIndex pulled : {0, 1, 2}) {
    Bootstrap machine(topology, 0);
    machine.handle_timeout({1000, 0});
    for (NodeIndex node : {1, 2, 3}) machine.heard(node, NodeState::kNormal);
    for (NodeIndex node : {1, 2}) node <= pulled ? machine.pulled(node) : machine.unreachable(node);
    machine.handle_timeout({2000, 0});
    CAPTURE(pulled);
    CHECK(machine.is_filled() == (pulled == 2));
    machine.pulled(3);
    machine.handle_timeout({3000, 0});
    CHECK(machine.is_filled());
  }
  // Neighbours that are empty themselves are pulled from, too, for the frontier.
  Bootstrap machine(topology, 0);
  machine.handle_timeout({1000, 0});
  machine.heard(3, NodeState::kNormal);
  for (NodeIndex node : {1, 2}) {
    machine.heard(node, NodeState::kLoading);
    machine.pulled(node);
  }
  machine.handle_timeout({2000, 0});
  CHECK(!machine.is_filled());
}

TEST_CASE("A donor that stays silent is given up, one that is gone at once") {
  Example example;
  Bootstrap silent = example.half_filled();
  silent.heard(2, NodeState::kDown);
  example.pass(silent, 1);
  example.pass(silent, Bootstrap::kPatienceUs - 1);
  CHECK(!silent.is_filled());
  example.pass(silent, 1);
  CHECK(silent.is_filled());

  Bootstrap gone = example.half_filled();
  gone.unreachable(2);
  gone.heard(2, NodeState::kDown);
  example.pass(gone, 1);
  CHECK(gone.is_filled());
}

TEST_CASE("A node that is kept out waits until somebody who listens has the data") {
  Example example;
  Bootstrap machine(example.topology, 0);
  for (int i = 0; i < 6; ++i) {
    machine.keep_out(example.now);
    machine.heard(1, NodeState::kLoading);
    example.pass(machine, Bootstrap::kGraceUs / 2);
    CHECK(!machine.is_filled());
  }
  machine.keep_out(example.now);
  machine.heard(1, NodeState::kNormal);
  CHECK(machine.wanted() == std::vector<NodeIndex>{1});
  machine.pulled(1);
  // Others may go on refusing.
  machine.keep_out(example.now);
  example.pass(machine, Bootstrap::kGraceUs);
  CHECK(machine.is_filled());
}

TEST_CASE("A node of the only rack waits until it is accepted") {
  Example example;
  Topology rack;
  REQUIRE(Topology::make({{"dc", "r1", {0}, "h", 1},
                          {"dc", "r1", {1U << 30}, "h", 2},
                          {"dc", "r1", {1U << 31}, "h", 3}},
                         &rack)
              .empty());
  Bootstrap machine(rack, 0);
  for (int i = 0; i < 6; ++i) {
    machine.keep_out(example.now);
    machine.heard(1, NodeState::kLoading);
    example.pass(machine, Bootstrap::kGraceUs / 2);
    CHECK(!machine.is_filled());
  }
  SUBCASE("by a node that serves") {
    machine.heard(1, NodeState::kNormal);
  }
  SUBCASE("by all nodes") {
    machine.heard(2, NodeState::kLoading);
  }
  SUBCASE("or no longer refused") {
    example.pass(machine, Bootstrap::kGraceUs);
  }
  example.pass(machine, 1);
  CHECK(machine.is_filled());
}

}  // namespace
TEST_CASE("A node that began alone is a donor to others while it fills its memory again") {
  Example example;
  Bootstrap alone(example.topology, 0);
  alone.handle_timeout(example.now);
  alone.heard(1, NodeState::kLoading);
  example.pass(alone, Bootstrap::kGraceUs);
  REQUIRE(alone.is_filled());
  alone.heard(2, NodeState::kNormal);
  example.pass(alone, 1);
  CHECK(!alone.is_filled());
  CHECK(alone.is_refilling());

  Bootstrap other(example.topology, 2);
  other.handle_timeout(example.now);
  other.heard(0, NodeState::kRefilling);
  other.heard(1, NodeState::kNormal);
  CHECK(other.wanted() == std::vector<NodeIndex>{0, 1});

  alone.pulled(2);
  example.pass(alone, 1);
  CHECK(alone.is_filled());
  CHECK(!alone.is_refilling());
}

}  // namespace dyno
