// SPDX-License-Identifier: Apache-2.0
//
// Which nodes are stale, and which are trusted: the rules of
// ring/repair/completeness/completeness.h, one by one.
#include "ring/repair/completeness/completeness.h"

#include <doctest/doctest.h>

#include <algorithm>

#include "tests/support/finds.h"

namespace dyno::completeness_test {
namespace {

constexpr Stamp kAll = Completeness::kAll;
// The peer had all through the pull what it reports at its end.
constexpr Supply kSteady{.serves = true, .complete = kAll};

// Nodes 0, 1, 2, each a rack that owns everything. The rules are applied at node 0.
struct Example {
  Topology topology;
  Example() {
    REQUIRE(Topology::make(
                {{"dc", "r1", {0}, "h", 1}, {"dc", "r2", {0}, "h", 2}, {"dc", "r3", {0}, "h", 3}},
                &topology)
                .empty());
  }
};

// Node 0 owns all keys, nodes 1 and 3 the lower half, nodes 2 and 4 the upper one, node 5 all.
Topology uneven_racks() {
  constexpr Token kHalf = 1U << 31;
  Topology topology;
  REQUIRE(Topology::make({{"dc", "r1", {0}, "h", 1},
                          {"dc", "r2", {0}, "h", 2},
                          {"dc", "r2", {kHalf}, "h", 3},
                          {"dc", "r3", {0}, "h", 4},
                          {"dc", "r3", {kHalf}, "h", 5},
                          {"dc", "r4", {0}, "h", 6}},
                         &topology)
              .empty());
  return topology;
}

Stamp reported(const Completeness& own, NodeIndex to) {
  return std::ranges::max(own.horizons_for(to).nodes, {}, &NodeHorizon::horizon).horizon;
}

TEST_CASE("a stale node keeps the slots of which no other owner has a better copy") {
  const Topology topology = uneven_racks();
  Completeness own(topology, 0);
  own.begin(500);
  own.heard(2, {true, 900, 900, 800});
  REQUIRE(own.stale_until() == 800);
  own.heard(1, {false, 200, 200, 100});
  own.heard(3, {});
  own.heard(4, {});
  CHECK(own.best_slots().empty());
  own.heard(5, {});
  CHECK(own.best_slots().size() == kSlotCount / 2);
  CHECK(own.best_slots().contains(0));
  own.heard(3, {false, 600, 600, 100});
  CHECK(own.best_slots().empty());
}

TEST_CASE("a restarted peer is trusted in spite of the horizon of a node that has other keys") {
  const Topology topology = uneven_racks();
  Completeness own(topology, 0);
  bool trusts = false;
  SUBCASE("by a node that has all writes up to there") {
    own.begin(900);
    trusts = true;
  }
  SUBCASE("not by one that would become stale through it") {}
  own.heard(2, {true, 900, 900, 800});
  own.heard(1, {true, 500, 500, 100});
  CHECK(own.trusts(1) == trusts);
  CHECK(own.stale_until() == 0);
  own.heard(3, {true, 900, 900, 600});
  CHECK_FALSE(own.trusts(1));
}

TEST_CASE("a horizon that such a node has inherited counts as that of its source") {
  const Topology topology = uneven_racks();
  Completeness own(topology, 0);
  own.begin(900);
  own.heard(1, {true, 500, 500, 100});
  own.heard_horizon(2, 800, {{{2, 0}, {5, 800}}});
  CHECK_FALSE(own.trusts(1));
}

TEST_CASE_FIXTURE(Example, "data with holes keeps its horizon to itself, but goes by it") {
  Completeness own(topology, 0);
  own.note_holes();
  own.begin(500, /*born=*/10);
  own.set_horizon(400, 0);
  CHECK_FALSE(own.is_stale(1));
  own.heard(1, {false, 200, 200, 100});
  CHECK(own.is_stale(1));
  CHECK(reported(own, 1) == 0);
  const auto mended_by = [&](Stamp complete, Stamp born) {
    own.heard(2, {.serves = true, .complete = complete, .sound = kAll, .born = born});
    own.filled_from(2, kSteady);
    return own.close_holes();
  };
  SUBCASE("they are mended as far as a donor is complete") {
    CHECK(mended_by(450, 10) == 450);
  }
  SUBCASE("not by one that has holes, too") {
    CHECK(mended_by(0, 10) == 0);
  }
  SUBCASE("nor by one that began empty") {
    CHECK(mended_by(900, 800) == 0);
  }
  CHECK(reported(own, 1) == 400);
}

TEST_CASE("data is as old as what was pulled for all of its keys") {
  const Topology topology = uneven_racks();
  Completeness own(topology, 0, 900);
  const auto pull = [&](NodeIndex node, Stamp born) {
    own.heard(node, {.serves = true, .born = born});
    own.pulled(node, kSteady);
    return own.born();
  };
  CHECK(pull(1, 100) == 900);
  CHECK(pull(2, 300) == 300);
  CHECK(pull(5, 950) == 300);
  CHECK(pull(4, 50) == 100);
}

TEST_CASE("peers with younger data replace that of a node which has outlived their birth") {
  Example example;
  Completeness own(example.topology, 0);
  SUBCASE("it knows of later writes") {
    own.begin(HybridClock::furthest_ahead(400), 100);
  }
  SUBCASE("it is a snapshot of the first moments") {
    own.begin(0, 400);
  }
  own.heard(1, {.serves = true, .complete = kAll, .born = 400});
  CHECK(own.can_replace({1}, 800));
}

TEST_CASE("data with a gap is no older than the end of the gap") {
  Example example;
  Completeness own(example.topology, 0);
  own.begin(300, 100);
  own.heard(1, {true, 900, kAll, 800, {}, 600});
  SUBCASE("the old data is kept") {
    own.begin_again(1000, true);
    own.pulled(1, kSteady);
    CHECK(own.born() == 599);
  }
  SUBCASE("it is dropped, since a third node has more") {
    own.heard(2, {.complete = 350, .born = 100});
    own.pulled(2, kSteady);
    own.begin_again(1000, false);
    CHECK(own.born() == 1000);
    own.pulled(1, kSteady);
    CHECK(own.born() == 600);
  }
}

TEST_CASE("data that returns before it is stale has a gap all the same") {
  Example example;
  Completeness own(example.topology, 0);
  own.begin(300, 100);
  own.heard(1, {.serves = true, .complete = kAll - 1, .sound = kAll, .born = 600});
  own.filled_from(1, kSteady);
  CHECK(own.born() == 100);
  own.heard(2, {.serves = true, .sound = kAll, .born = 700});
  CHECK(own.stale_until() == 0);
  CHECK(own.born() == 599);
  own.heard(2, {.serves = false, .complete = 350, .born = 100});
  own.pulled(2, kSteady);
  CHECK(own.born() == 599);
}

TEST_CASE("so has data of which nothing was ever published") {
  Example example;
  Completeness own(example.topology, 0);
  own.begin(0, 100);
  own.heard(1, {.serves = true, .sound = kAll, .born = 600});
  own.heard(2, {.serves = true, .sound = kAll, .born = 700});
  CHECK(own.born() == 599);
}

TEST_CASE("peers that began anew replace nothing, even after they have filled the node") {
  Example example;
  Completeness own(example.topology, 0);
  own.begin(300, 100);
  own.heard(1, {.serves = true, .complete = kAll - 1, .sound = kAll, .born = 600});
  own.filled_from(1, kSteady);
  own.heard_horizon(2, 800);
  REQUIRE(own.stale_until() == 800);
  CHECK_FALSE(own.can_replace({1}, 800));
}

TEST_CASE("a stale node keeps what its peers have never had" *
          Finds{PlantedFault::kDropsOnlyCopy}) {
  Example example;
  Completeness own(example.topology, 0);
  own.begin(500);
  SUBCASE("it has restarted") {}
  SUBCASE("it was given up while it ran") {
    own.published(500);
  }
  own.heard_horizon(2, 800);
  REQUIRE(own.stale_until() != 0);
  // This one has only just started, and the silent one may have everything.
  own.heard(1, {.born = 850});
  CHECK(own.best_slots().empty());
  own.heard(1, {true, 900, kAll, 800, {}, 600});
  CHECK(!own.can_replace({1}, 800));
  CHECK(own.best_slots().size() == kSlotCount);
  own.heard(2, {true, 900, kAll, 800});
  CHECK(own.can_replace({1, 2}, 800));
  CHECK(own.best_slots().empty());
}

TEST_CASE("who begins without data is never stale") {
  Example example;
  Completeness own(example.topology, 0);
  own.heard(1, {true, 500, kAll, 400});
  CHECK(own.stale_until() == 0);
  CHECK(own.sound() == kAll);
  CHECK(own.complete() == 0);
}

TEST_CASE("who begins with data from before a peer's horizon is stale until it has dropped it") {
  Example example;
  Completeness own(example.topology, 0);
  own.begin(300);
  CHECK(own.stale_until() == 0);
  own.heard(1, {true, 500, kAll, 300});
  CHECK(own.stale_until() == 0);
  own.heard(2, {true, 500, kAll, 301});
  CHECK(own.stale_until() == 301);
  own.dropped(301);
  CHECK(own.stale_until() == 0);
  CHECK(own.complete() == 0);
  CHECK(own.sound() == kAll);
}

TEST_CASE("a horizon that is heard of while old data is dropped makes stale again") {
  Example example;
  Completeness own(example.topology, 0);
  own.begin(300);
  own.heard(1, {true, 500, kAll, 350});
  own.heard(2, {true, 500, kAll, 400});
  own.dropped(350);
  CHECK(own.stale_until() == 400);
}

TEST_CASE("what a node publishes it knows, so that no horizon up to there makes it stale") {
  Example example;
  Completeness own(example.topology, 0);
  own.begin(300);
  own.published(450);
  own.heard(1, {true, 500, kAll, 450});
  CHECK(own.stale_until() == 0);
  CHECK(own.complete() == 450);
}

TEST_CASE("who was given up while it lived, and has written only to logs, drops all that is old") {
  Example example;
  Completeness own(example.topology, 0);
  own.set_horizon(300, 450);
  own.published(500);
  own.heard(1, {true, 9000, 9000, 8000});
  CHECK((own.stale_until() == 8000 && own.unlogged_after() == kAll));
}

TEST_CASE("who was given up while it lived keeps the unlogged writes that not all had known") {
  Example example;
  Completeness own(example.topology, 0);
  own.note_unlogged(480);
  own.set_horizon(300, 450);
  own.published(500);
  own.heard(1, {true, 500, 500, 300});
  CHECK(own.stale_until() == 0);
  CHECK(own.sound() == kAll);
  // The others have gone on without it.
  own.heard(1, {true, 9000, 9000, 8000});
  CHECK(own.trusts(1));
  CHECK((own.stale_until() == 8000 && own.unlogged_after() == 450));
  CHECK(own.sound() == 500);
  SUBCASE("it drops at once") {}
  SUBCASE("it stays stale, even if it catches up before it has begun to drop") {
    own.published(8500);
    CHECK((own.stale_until() == 8000 && own.unlogged_after() == 450));
    CHECK(own.sound() == 500);
  }
  own.dropped(8000);
  CHECK((own.stale_until() == 0 && own.unlogged_after() == 450));
  own.heard(1, {true, 9100, 9100, 8100});
  CHECK(own.sound() == 9100);
  CHECK(own.stale_until() == 0);
}

TEST_CASE("nobody is trusted before it has spoken, or that may hold what is forgotten") {
  Example example;
  Completeness own(example.topology, 0);
  own.set_horizon(200, 0);
  CHECK(!own.trusts(1));
  own.heard(1, {true, 500, 199, 0});
  CHECK(!own.trusts(1));
  own.heard(1, {true, 500, 200, 0});
  CHECK(own.trusts(1));
  // The horizon of a third one counts as well.
  own.heard(2, {true, 500, kAll, 201});
  CHECK(!own.trusts(1));
  // In its place is another process, which has not said what it holds.
  own.peer_seen(2);
  CHECK(!own.trusts(2));
}

TEST_CASE("a node is no sounder than whom it trusts, and as complete as who filled it") {
  Example example;
  Completeness own(example.topology, 0);
  own.heard(1, {false, 0, 100, 0});
  CHECK(own.sound() == kAll);  // Nothing is had from one that does not serve.
  own.heard(1, {true, 250, 250, 200});
  CHECK(own.sound() == 250);
  own.filled_from(1, kSteady);
  CHECK(own.complete() == 250);
  // What it has published itself it knows, whoever it pulls from.
  own.published(400);
  own.heard(1, {true, 300, 300, 200});
  CHECK(own.sound() == kAll);
  own.heard_horizon(1, 401);
  CHECK(own.sound() == 400);
}

TEST_CASE("what a donor has gained during the pull does not count" *
          Finds{PlantedFault::kCompleteAtEnd}) {
  Example example;
  Completeness own(example.topology, 0, 900);
  own.heard(1, {.serves = true, .complete = 500, .sound = kAll, .born = 100});
  own.filled_from(1, {.serves = true, .complete = 0});
  CHECK(own.complete() == 0);
  own.filled_from(1, {.serves = true, .complete = 300});
  CHECK(own.complete() == 300);
  own.pulled(1, {.serves = true, .born = 800});
  CHECK(own.born() == 800);
}

TEST_CASE("who was filled reports the horizon of who filled it, until its data is dropped") {
  Example example;
  Completeness own(example.topology, 0);
  own.heard(1, {true, 500, kAll, 400});
  own.heard(2, {true, 500, kAll, 450});
  CHECK(reported(own, 2) == 0);  // It has nothing yet.
  own.filled_from(1, kSteady);
  CHECK(reported(own, 2) == 400);
  own.set_horizon(300, 300);
  CHECK(reported(own, 2) == 400);
  own.set_horizon(420, 420);
  CHECK(reported(own, 2) == 420);
  own.dropped(450);
  CHECK(reported(own, 2) == 0);
}

TEST_CASE("who has dropped its data is filled from one that has all of that") {
  Example example;
  Completeness own(example.topology, 0);
  own.begin(300);
  own.heard(1, {true, 500, kAll, 400});
  own.heard(2, {true, 399, kAll, 0});
  own.dropped(400);
  CHECK(own.can_fill(1));
  CHECK(!own.can_fill(2));
}

TEST_CASE("a horizon reaches only nodes that it has waited for, however often it is passed on") {
  const Topology topology = uneven_racks();
  Completeness first(topology, 0);
  first.heard(1, {true, 900, kAll, 800});
  first.heard(2, {true, 300, kAll, 200});
  first.filled_from(1, kSteady);
  first.filled_from(2, kSteady);
  CHECK(reported(first, 1) == 800);
  CHECK(reported(first, 3) == 800);
  CHECK(reported(first, 4) == 200);

  Completeness second(topology, 5);
  second.heard(0, {true, 300, kAll, reported(first, 5), first.horizons_for(5)});
  second.filled_from(0, kSteady);
  CHECK(reported(second, 3) == 800);
  CHECK(reported(second, 4) == 200);
}

TEST_CASE("a node is as complete as the least complete part of its keys") {
  const Topology topology = uneven_racks();
  Completeness own(topology, 0);
  const auto fill = [&](NodeIndex donor, Stamp complete) {
    own.heard(donor, {true, complete, kAll, 0});
    own.filled_from(donor, kSteady);
    return own.complete();
  };
  CHECK(fill(1, 900) == 0);
  CHECK(fill(3, 100) == 0);
  CHECK(fill(2, 300) == 300);
  CHECK(fill(4, 950) == 900);
}

TEST_CASE("a node that has its disk does not become stale through a peer that is") {
  Example example;
  Completeness own(example.topology, 0);
  own.begin(500);
  own.heard(1, {true, 100, 100, 0});
  own.heard(2, {true, 900, kAll, 500});
  CHECK(own.stale_until() == 0);
}

TEST_CASE("a node that began empty is stale when it is given up before it has published" *
          Finds{PlantedFault::kTrustsGivenUp}) {
  Example example;
  Completeness own(example.topology, 0);
  own.heard(1, {true, 300, kAll, 200});
  own.joins(500);
  own.heard(1, {true, 600, kAll, 500});
  CHECK(own.stale_until() == 0);
  CHECK(own.sound() == kAll);
  CHECK(own.sound_until() == 500);
  own.heard_horizon(1, 900);
  CHECK(own.stale_until() == 900);
  CHECK(own.sound() < 900);
  own.dropped(900);
  own.joins(1000);
  own.heard_horizon(1, 950);
  CHECK(own.stale_until() == 0);
}

TEST_CASE("a node that has served keeps its writes, even if it has never published") {
  Example example;
  Completeness own(example.topology, 0);
  own.begin(500);
  own.serves(600);
  own.serves(700);
  own.heard(1, {true, 950, kAll, 900});
  CHECK((own.stale_until() == 900 && own.unlogged_after() == 600));
  own.dropped(900);
  CHECK(own.stale_until() == 0);
}

TEST_CASE("data can be replaced by peers that have all keys, and all writes that are dropped") {
  const Topology topology = uneven_racks();
  Completeness own(topology, 0);
  own.heard(1, {true, 900, kAll, 0});
  own.heard(2, {true, 300, kAll, 0});
  CHECK(!own.can_replace({1}, 300));
  CHECK(own.can_replace({1, 2}, 300));
  CHECK(!own.can_replace({1, 2}, 301));
}

TEST_CASE("an empty node does not keep what a peer has that was given up without knowing it" *
          Finds{PlantedFault::kBelievesGivenUp}) {
  const Example example;
  Completeness own(example.topology, 0);
  const Completeness::Said cut_off{
      .serves = true, .complete = 100, .sound = kAll, .sound_until = 100};
  const Completeness::Said current{
      .serves = true, .complete = 900, .sound = kAll, .horizon = 800, .sound_until = 900};
  own.joins(1000);
  SUBCASE("it hears the horizon in time") {
    own.heard(1, current);
    own.heard(2, cut_off);
  }
  SUBCASE("too late") {
    own.heard(2, cut_off);
    CHECK(own.trusts(2));
    CHECK(own.sound_until() == 100);
    own.heard(1, current);
    CHECK(own.stale_until() == 800);
    own.dropped(800);
  }
  own.heard(1, current);
  CHECK(own.stale_until() == 0);
  CHECK(own.trusts(1));
  CHECK_FALSE(own.trusts(2));
}

TEST_CASE("a peer is not taken for given up by a horizon that need not wait for it") {
  const Topology topology = uneven_racks();
  Completeness own(topology, 0);
  own.heard(2, {.serves = true, .complete = 100, .sound = kAll, .sound_until = 100});
  own.heard(1, {.serves = true, .complete = 900, .sound = kAll, .horizon = 800});
  CHECK(own.trusts(2));
  CHECK(own.stale_until() == 0);
}

}  // namespace
}  // namespace dyno::completeness_test
