// SPDX-License-Identifier: Apache-2.0
//
// When a node whose memory is empty begins to serve.
#include "ring/repair/completeness/bootstrap.h"

#include <doctest/doctest.h>

#include "tests/support/finds.h"

namespace dyno::bootstrap_test {
namespace {

// State, is_complete, is_trusted, can_fill.
constexpr Bootstrap::Report kServingPeer{NodeState::kNormal, true, true, true};
constexpr Bootstrap::Report kPartialPeer{NodeState::kNormal, false, true, true};
constexpr Bootstrap::Report kDistrustedPeer{NodeState::kNormal, true, false, true};
constexpr Bootstrap::Report kLoadingPeer{NodeState::kLoading, true, true, true};
constexpr Bootstrap::Report kEmptyPeer{NodeState::kLoading, false, true, true};
constexpr Bootstrap::Report kSilentPeer{NodeState::kDown, true, true, true};

constexpr Supply kAll{.serves = true, .complete = 1};
constexpr Supply kPart{.serves = true};
constexpr Supply kNothing;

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
    machine.heard(1, kServingPeer);
    machine.heard(2, kServingPeer);
    machine.handle_timeout(now);
    machine.pulled(1, kAll);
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

TEST_CASE("a node without a donor waits for a peer that reads its disk, but not without end") {
  Example e;
  Bootstrap machine(e.topology, 0);
  machine.expect_readers();
  machine.begin_with_data(true);
  constexpr int64_t kStepUs = Bootstrap::kGraceUs / 2;
  for (int64_t waited_us = 0; waited_us < Bootstrap::kReadingUs; waited_us += kStepUs) {
    machine.note_mute(e.now, 1);
    e.pass(machine, kStepUs);
  }
  CHECK(!machine.is_filled());
  machine.note_mute(e.now, 1);
  e.pass(machine, kStepUs);
  CHECK(machine.is_filled());

  Bootstrap served(e.topology, 0);
  served.expect_readers();
  served.handle_timeout(e.now);
  served.heard(2, kServingPeer);
  served.pulled(2, kAll);
  for (int i = 0; i < 2; ++i) {
    served.note_mute(e.now, 1);
    e.pass(served, kStepUs);
  }
  CHECK(served.is_filled());

  Bootstrap paired(e.topology, 0);
  paired.expect_readers();
  paired.begin_with_data(true);
  paired.handle_timeout(e.now);
  paired.greeted(2, /*has_data=*/true);
  paired.heard(2, kLoadingPeer);
  paired.pulled(2, kNothing);
  for (int i = 0; i < 2; ++i) {
    paired.note_mute(e.now, 1);
    e.pass(paired, kStepUs);
  }
  CHECK(paired.is_filled());
}

TEST_CASE("A donor that serves without the data does not stand in for another data center") {
  Example example;
  Topology topology;
  REQUIRE(
      Topology::make({{"a", "r1", {0}, "h", 1}, {"b", "r1", {0}, "h", 2}, {"b", "r2", {0}, "h", 3}},
                     &topology)
          .empty());
  Bootstrap machine(topology, 2);
  example.pass(machine, 1);
  machine.heard(1, kPartialPeer);
  machine.pulled(1, kPart);
  SUBCASE("which is there") {}
  SUBCASE("which is reached later") {
    example.pass(machine, Bootstrap::kGraceUs);
    CHECK(machine.is_filled());
  }
  machine.heard(0, kServingPeer);
  example.pass(machine, 1);
  CHECK(!machine.is_filled());
  machine.pulled(0, kAll);
  example.pass(machine, 1);
  CHECK(machine.is_filled());
}

TEST_CASE("With more than three racks no pull begins while a peer may count on the old process" *
          Finds{PlantedFault::kPullsAtOnce}) {
  Example example;
  CHECK(Bootstrap(example.topology, 0).may_pull());
  std::vector<NodeSpec> specs;
  for (uint16_t i = 1; i <= 4; ++i) specs.push_back({"a", "r" + std::to_string(i), {0}, "h", i});
  Topology topology;
  REQUIRE(Topology::make(specs, &topology).empty());
  Bootstrap machine(topology, 0);
  machine.heard(1, kServingPeer);
  machine.heard(2, kServingPeer);
  machine.unreachable(3);
  example.pass(machine, 1);
  CHECK(!machine.may_pull());
  SUBCASE("until that peer is heard from") {
    machine.heard(3, kServingPeer);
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
  machine.heard(1, kServingPeer);
  machine.unreachable(2);
  machine.pulled(1, kAll);
  for (int i = 0; i < 2; ++i) example.pass(machine, 2 * Bootstrap::kLongPatienceUs);
  machine.heard(2, kLoadingPeer);
  example.pass(machine, 1);
  CHECK(!machine.is_filled());
  machine.heard(2, kServingPeer);
  CHECK(machine.wanted() == std::vector<NodeIndex>{2});
  machine.pulled(2, kAll);
  example.pass(machine, 1);
  CHECK(machine.is_filled());
}

TEST_CASE("A node with holes does not wait for a donor that turns out to be stale") {
  Example example;
  Bootstrap machine(example.topology, 0);
  machine.await_all();
  machine.note_holes();
  machine.begin_with_data(/*is_complete=*/true);
  machine.heard(1, kServingPeer);
  machine.heard(1, {.state = NodeState::kNormal, .is_stale = true});
  machine.heard(2, kLoadingPeer);
  example.pass(machine, 1);
  CHECK(machine.wanted() == std::vector<NodeIndex>{2});
  CHECK(!machine.is_filled());
  machine.pulled(2, {});
  example.pass(machine, 1);
  CHECK(machine.is_filled());
}

TEST_CASE("Nodes that have all lost their data do not take each other's word that there is none") {
  // At their second start they find what they have stored of themselves.
  for (const auto& [has_data, is_complete] :
       {std::pair(true, true), {true, false}, {false, false}}) {
    Example example;
    Bootstrap machine(example.topology, 0);
    if (has_data) machine.begin_with_data(is_complete);
    machine.await_all();
    for (NodeIndex node = 1; node <= 2; ++node) {
      machine.heard(node, kLoadingPeer);
      machine.pulled(node, kAll);
    }
    for (int i = 0; i < 2; ++i) example.pass(machine, 2 * Bootstrap::kLongPatienceUs);
    CHECK(machine.is_filled() == is_complete);
  }
}

TEST_CASE("Nodes that start together with data pull from each other, as far as they trust") {
  Example example;
  Bootstrap machine(example.topology, 0);
  machine.begin_with_data(/*is_complete=*/true);
  for (NodeIndex node = 1; node <= 2; ++node) {
    machine.greeted(node, true);
    machine.heard(node, kLoadingPeer);
  }
  example.pass(machine, 1);
  CHECK(machine.wanted() == std::vector<NodeIndex>{1, 2});
  machine.pulled(1, kAll);
  example.pass(machine, Bootstrap::kFellowsUs - 1);
  CHECK(!machine.is_filled());
  SUBCASE("the other is not trusted") {
    machine.heard(2, {.state = NodeState::kLoading, .is_complete = true});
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
  machine.begin_with_data(/*is_complete=*/true);
  machine.greeted(1, true);
  machine.heard(1, kLoadingPeer);
  example.pass(machine, 1);
  machine.pulled(1, kAll);
  example.pass(machine, Bootstrap::kGraceUs);
  CHECK(machine.is_filled());
  machine.heard(2, kServingPeer);
  example.pass(machine, 1);
  CHECK(machine.is_refilling());
}

TEST_CASE("An empty node waits for a peer that has data, and is no donor yet") {
  for (const bool is_loading : {true, false}) {
    Example example;
    Bootstrap machine(example.topology, 0);
    machine.greeted(1, is_loading);
    machine.heard(1, is_loading ? kLoadingPeer : kDistrustedPeer);
    machine.heard(2, kLoadingPeer);
    for (int i = 0; i < 2; ++i) example.pass(machine, Bootstrap::kPatienceUs);
    CHECK(!machine.is_filled());
    Bootstrap waiting = machine;
    machine.heard(1, kServingPeer);
    CHECK(machine.wanted() == std::vector<NodeIndex>{1});
    machine.pulled(1, kAll);
    example.pass(machine, 1);
    CHECK(machine.is_filled());
    example.pass(waiting, Bootstrap::kLongPatienceUs);
    CHECK(waiting.is_filled() == is_loading);
  }
}

TEST_CASE("A neighbour that is being filled itself does not stand in for the donor" *
          Finds{PlantedFault::kAnyPullFills}) {
  for (const bool donor_serves : {true, false}) {
    CAPTURE(donor_serves);
    Example example;
    Bootstrap machine(example.topology, 0);
    machine.greeted(1, !donor_serves);
    machine.heard(1, donor_serves ? kServingPeer : kLoadingPeer);
    machine.heard(2, kLoadingPeer);
    machine.pulled(2, kNothing);
    if (donor_serves) machine.heard(1, kSilentPeer);
    example.pass(machine, 1);
    example.check_waits_long(machine);
    machine.heard(1, kServingPeer);
    example.pass(machine, 1);
    CHECK(machine.is_refilling());
  }
}

TEST_CASE("A donor that restarts fills the node only when it serves again") {
  Example example;
  Bootstrap machine(example.topology, 0);
  machine.heard(1, kServingPeer);
  machine.heard(2, kLoadingPeer);
  const auto restart = [&](bool has_data) {
    machine.greeted(1, has_data);
    machine.heard(1, has_data ? kLoadingPeer : kEmptyPeer);
    machine.pulled(1, kNothing);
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
  machine.heard(1, kServingPeer);
  machine.pulled(1, kNothing);
  example.pass(machine, 1);
  CHECK(machine.is_refilling());
  CHECK(machine.wanted() == std::vector<NodeIndex>{1});
  machine.pulled(1, kAll);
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
  machine.heard(1, kServingPeer);
  machine.heard(2, kServingPeer);
  machine.pulled(1, kAll);
  machine.heard(2, kSilentPeer);
  example.pass(machine, 1);
  example.check_waits_long(machine);
  // The first has nothing more to give.
  machine.greeted(1, true);
  machine.heard(1, kLoadingPeer);
  example.pass(machine, 1);
  CHECK(machine.is_filled());
  machine.heard(2, kServingPeer);
  example.pass(machine, 1);
  CHECK(machine.is_refilling());
}

TEST_CASE("A node that is short of data pulls from a complete peer that begins to serve later") {
  Example example;
  Bootstrap machine(example.topology, 0);
  SUBCASE("its own fill was interrupted") {
    machine.begin_with_data(/*is_complete=*/false);
    machine.greeted(1, true);
    machine.heard(1, kLoadingPeer);
    machine.heard(2, kEmptyPeer);
  }
  SUBCASE("it has dropped its data") {
    machine.begin_with_data(/*is_complete=*/true);
    machine.begin_anew(example.now);
    machine.heard(1, kEmptyPeer);
    machine.heard(2, kEmptyPeer);
    for (const NodeIndex node : machine.wanted()) machine.pulled(node, kNothing);
  }
  SUBCASE("its donor has lost all, and has filled it with nothing") {
    machine.heard(1, kEmptyPeer);
    machine.heard(2, kServingPeer);
    machine.heard(2, kPartialPeer);
    machine.pulled(2, kPart);
  }
  for (int i = 0; i < 2; ++i) example.pass(machine, Bootstrap::kLongPatienceUs);
  CHECK(machine.is_filled());
  machine.heard(1, kServingPeer);
  machine.pulled(1, kPart);
  example.pass(machine, 1);
  CHECK(machine.is_refilling());
  machine.pulled(1, kAll);
  example.pass(machine, 1);
  CHECK(machine.is_filled());
  machine.heard(2, kServingPeer);
  example.pass(machine, 1);
  CHECK(machine.is_filled());
}

TEST_CASE("Nodes that have dropped their data wait for an absent peer, after a restart too" *
          Finds{PlantedFault::kEqualsFill}) {
  const Bootstrap::Report forgotten{.is_forgotten = true};
  // Node 1 has dropped its data too, and nothing is known of node 2.
  const auto check_wait_ends = [](const auto& event) {
    for (const bool has_restarted : {false, true}) {
      CAPTURE(has_restarted);
      Example example;
      Bootstrap machine(example.topology, 0);
      machine.begin_with_data(/*is_complete=*/!has_restarted);
      has_restarted ? machine.note_dropped() : machine.begin_anew(example.now);
      machine.heard(1, kEmptyPeer);
      machine.heard(2, {});
      machine.pulled(1, kNothing);
      for (int i = 0; i < 3; ++i) example.pass(machine, Bootstrap::kLongPatienceUs);
      CHECK(machine.describe() == "filling 2 absent\n");
      event(machine);
      example.pass(machine, 1);
      CHECK(machine.is_filled());
    }
  };
  check_wait_ends([](Bootstrap& machine) {
    machine.heard(2, kEmptyPeer);
    machine.pulled(2, kNothing);
  });
  check_wait_ends([&](Bootstrap& machine) { machine.heard(2, forgotten); });
  check_wait_ends([](Bootstrap& machine) {
    machine.heard(1, kServingPeer);
    machine.pulled(1, kAll);
  });
}

TEST_CASE("A peer that serves without data does not stand in for an absent one after a drop") {
  Example example;
  Bootstrap machine(example.topology, 0);
  machine.begin_anew(example.now);
  machine.heard(1, {.state = NodeState::kNormal, .is_trusted = true});
  machine.pulled(1, {.serves = true});
  for (int i = 0; i < 3; ++i) example.pass(machine, Bootstrap::kLongPatienceUs);
  CHECK(machine.describe() == "filling 1 pulled 2 absent\n");
}

TEST_CASE("Nodes that have dropped their data pull from each other once no donor may return") {
  Example example;
  Bootstrap machine(example.topology, 0);
  machine.begin_anew(example.now);
  machine.heard(1, kEmptyPeer);
  CHECK(machine.wanted().empty());
  machine.heard(2, {.is_forgotten = true});
  CHECK(machine.wanted() == std::vector<NodeIndex>{1});
}

TEST_CASE("A node that has dropped its data serves when all its peers are forgotten") {
  Example example;
  Bootstrap machine(example.topology, 0);
  machine.begin_anew(example.now);
  for (const NodeIndex node : {1, 2}) {
    example.pass(machine, Bootstrap::kLongPatienceUs);
    CHECK(!machine.is_filled());
    machine.heard(node, {.is_forgotten = true});
  }
  example.pass(machine, 1);
  CHECK(machine.is_filled());
}

TEST_CASE("A complete node does not wait for a donor that has restarted, which may wait for it") {
  Example example;
  Bootstrap machine(example.topology, 0);
  machine.begin_with_data(/*is_complete=*/true);
  machine.heard(1, kServingPeer);
  machine.heard(2, kLoadingPeer);
  machine.greeted(1, true);
  machine.heard(1, kLoadingPeer);
  machine.pulled(1, kNothing);
  example.pass(machine, 1);
  CHECK(machine.is_filled());
}

TEST_CASE("A donor that is slow is waited for" * Finds{PlantedFault::kServesEmpty}) {
  Example example;
  Bootstrap machine = example.half_filled();
  machine.heard(2, kSilentPeer);
  example.pass(machine, 1000 * kMicrosPerMs);
  CHECK(!machine.is_filled());
  machine.heard(2, kServingPeer);
  example.pass(machine, 2 * Bootstrap::kPatienceUs);
  CHECK(!machine.is_filled());
  CHECK(machine.wanted() == std::vector<NodeIndex>{2});
  machine.pulled(2, kAll);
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
    for (NodeIndex node : {1, 2, 3}) machine.heard(node, kServingPeer);
    for (NodeIndex node : {1, 2})
      node <= pulled ? machine.pulled(node, kAll) : machine.unreachable(node);
    machine.handle_timeout({2000, 0});
    CAPTURE(pulled);
    CHECK(machine.is_filled() == (pulled == 2));
    machine.pulled(3, kAll);
    machine.handle_timeout({3000, 0});
    CHECK(machine.is_filled());
  }
  // Neighbours that are empty themselves are pulled from, too, for the frontier.
  Bootstrap machine(topology, 0);
  machine.handle_timeout({1000, 0});
  machine.heard(3, kServingPeer);
  for (NodeIndex node : {1, 2}) {
    machine.heard(node, kLoadingPeer);
    machine.pulled(node, kAll);
  }
  machine.handle_timeout({2000, 0});
  CHECK(!machine.is_filled());
}

TEST_CASE("A donor that stays silent is given up, one that is gone at once") {
  Example example;
  Bootstrap silent = example.half_filled();
  silent.heard(2, kSilentPeer);
  example.pass(silent, 1);
  example.pass(silent, Bootstrap::kPatienceUs - 1);
  CHECK(!silent.is_filled());
  example.pass(silent, 1);
  CHECK(silent.is_filled());

  Bootstrap gone = example.half_filled();
  gone.unreachable(2);
  gone.heard(2, kSilentPeer);
  example.pass(gone, 1);
  CHECK(gone.is_filled());
}

TEST_CASE("An empty node waits for a peer that serves and calls, but cannot be reached") {
  Example example;
  Bootstrap machine(example.topology, 0);
  example.pass(machine, 1);
  SUBCASE("alone") {}
  SUBCASE("although another has filled it") {
    machine.heard(2, kServingPeer);
    machine.pulled(2, kAll);
  }
  SUBCASE("although it has begun to serve") {
    example.pass(machine, Bootstrap::kGraceUs);
    REQUIRE(machine.is_filled());
  }
  for (int i = 0; i < 30; ++i) {
    machine.unreachable(1);
    machine.called(example.now, 1);
    example.pass(machine, Bootstrap::kGraceUs / 2);
    CHECK(!machine.is_filled());
  }
  example.pass(machine, Bootstrap::kGraceUs);
  CHECK(machine.is_filled());
}

TEST_CASE("A node that has its data does not wait for a peer that cannot be reached") {
  Example example;
  Bootstrap machine(example.topology, 0);
  machine.begin_with_data(true);
  for (int i = 0; i < 3; ++i) {
    machine.called(example.now, 1);
    example.pass(machine, Bootstrap::kGraceUs / 2);
  }
  CHECK(machine.is_filled());
}

TEST_CASE("A node that is kept out waits until somebody who listens has the data") {
  Example example;
  Bootstrap machine(example.topology, 0);
  for (int i = 0; i < 6; ++i) {
    machine.keep_out(example.now);
    machine.heard(1, kLoadingPeer);
    example.pass(machine, Bootstrap::kGraceUs / 2);
    CHECK(!machine.is_filled());
  }
  machine.keep_out(example.now);
  machine.heard(1, kServingPeer);
  CHECK(machine.wanted() == std::vector<NodeIndex>{1});
  machine.pulled(1, kAll);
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
    machine.heard(1, kLoadingPeer);
    example.pass(machine, Bootstrap::kGraceUs / 2);
    CHECK(!machine.is_filled());
  }
  SUBCASE("by a node that serves") {
    machine.heard(1, kServingPeer);
  }
  SUBCASE("by all nodes") {
    machine.heard(2, kLoadingPeer);
  }
  SUBCASE("or no longer refused") {
    example.pass(machine, Bootstrap::kGraceUs);
  }
  example.pass(machine, 1);
  CHECK(machine.is_filled());
}

TEST_CASE("A node that began alone is a donor to others while it fills its memory again") {
  Example example;
  Bootstrap alone(example.topology, 0);
  alone.handle_timeout(example.now);
  alone.heard(1, kLoadingPeer);
  example.pass(alone, Bootstrap::kGraceUs);
  REQUIRE(alone.is_filled());
  alone.heard(2, kServingPeer);
  example.pass(alone, 1);
  CHECK(!alone.is_filled());
  CHECK(alone.is_refilling());

  Bootstrap other(example.topology, 2);
  other.handle_timeout(example.now);
  other.heard(0, {NodeState::kRefilling, true, true, true});
  other.heard(1, kServingPeer);
  CHECK(other.wanted() == std::vector<NodeIndex>{0, 1});

  alone.pulled(2, kAll);
  example.pass(alone, 1);
  CHECK(alone.is_filled());
  CHECK(!alone.is_refilling());
}

TEST_CASE("an empty node serves when every donor that is there was pulled from" *
          Finds{PlantedFault::kOneDonor}) {
  Topology topology;
  REQUIRE(Topology::make({{"a", "r1", {0}, "h", 1},
                          {"a", "r2", {0}, "h", 2},
                          {"a", "r3", {0}, "h", 3},
                          {"b", "r1", {0}, "h", 4}},
                         &topology)
              .empty());
  Bootstrap bootstrap(topology, 0);
  bootstrap.handle_timeout({0, 0});
  bootstrap.heard(1, kServingPeer);
  bootstrap.heard(2, kServingPeer);
  bootstrap.heard(3, kServingPeer);
  bootstrap.handle_timeout({Bootstrap::kGraceUs, 0});
  CHECK_FALSE(bootstrap.is_filled());
  bootstrap.pulled(1, kAll);
  bootstrap.handle_timeout({2 * Bootstrap::kGraceUs, 0});
  CHECK_FALSE(bootstrap.is_filled());
  // Node 3 is in another data center, and there are donors in this one.
  bootstrap.pulled(2, kAll);
  bootstrap.handle_timeout({2 * Bootstrap::kGraceUs, 0});
  CHECK(bootstrap.is_filled());
}

TEST_CASE("a ring that starts for the first time does not wait for ever") {
  const Topology topology = Example().topology;
  Bootstrap together(topology, 0);
  together.handle_timeout({0, 0});
  together.heard(1, kLoadingPeer);
  CHECK_FALSE(together.is_filled());
  together.heard(2, kLoadingPeer);
  together.handle_timeout({1, 0});
  CHECK(together.is_filled());
  Bootstrap alone(topology, 0);
  alone.handle_timeout({0, 0});
  alone.handle_timeout({Bootstrap::kGraceUs - 1, 0});
  CHECK_FALSE(alone.is_filled());
  alone.handle_timeout({Bootstrap::kGraceUs, 0});
  CHECK(alone.is_filled());
  // It had only been cut off from a ring that serves.
  alone.heard(2, kServingPeer);
  alone.handle_timeout({Bootstrap::kGraceUs + 1, 0});
  CHECK_FALSE(alone.is_filled());
  alone.pulled(2, kAll);
  alone.handle_timeout({Bootstrap::kGraceUs + 2, 0});
  CHECK(alone.is_filled());
}

}  // namespace
}  // namespace dyno::bootstrap_test
