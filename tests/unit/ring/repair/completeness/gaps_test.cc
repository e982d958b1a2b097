// SPDX-License-Identifier: Apache-2.0
//
// What a stale node keeps for peers that lack it: the rules of ring/repair/completeness/gaps.h, one
// by one.
#include "ring/repair/completeness/gaps.h"

#include <doctest/doctest.h>

#include <vector>

#include "tests/support/finds.h"

namespace dyno::gaps_test {
namespace {

// Three racks of one data center, and one of another.
constexpr NodeIndex kEmptied = 0;
constexpr NodeIndex kDonor = 1;
constexpr NodeIndex kAway = 2;

Topology four_racks() {
  Topology topology;
  REQUIRE(Topology::make({{"dc1", "r1", {0}, "h", 1},
                          {"dc1", "r2", {0}, "h", 2},
                          {"dc1", "r3", {0}, "h", 3},
                          {"dc2", "r1", {0}, "h", 4}},
                         &topology)
              .empty());
  return topology;
}

bool nobody(NodeIndex) {
  return false;
}

TEST_CASE("a node that began empty has a gap towards the near replicas that did not fill it") {
  const Topology topology = four_racks();
  Gaps own(topology, kEmptied);
  SUBCASE("in one process") {}
  SUBCASE("after an interrupted fill") {
    own.begin(/*is_complete=*/false, {});
  }
  SUBCASE("after it has dropped its old data") {
    own.begin(/*is_complete=*/true, {});
    own.begin_anew();
  }
  own.heard_complete(kDonor, 90);
  own.heard_complete(kDonor, 100);
  own.heard_complete(kAway, 150);
  own.pulled(kDonor);
  CHECK(own.list().gaps.empty());
  own.filled(200);
  own.heard_complete(kDonor, 300);
  own.filled(400);
  CHECK(own.list() == GapList{{{kAway, 100, HybridClock::furthest_ahead(200)}}});
  own.pulled(kAway);
  CHECK(own.list().gaps.empty());
}

TEST_CASE("a donor that gives up a node during the fill does not close the gap") {
  const Topology topology = four_racks();
  Gaps own(topology, kEmptied);
  own.misses_node();
  Stamp complete = 100;
  SUBCASE("it has published before") {}
  SUBCASE("it never has") {
    complete = 0;
  }
  own.heard_complete(kDonor, complete);
  own.heard_complete(kDonor, 300);
  CHECK(own.list() == GapList{{{kAway, complete, UINT64_MAX}}});
}

TEST_CASE("a node that starts with its data has the gaps that it has stored, and no others") {
  const Topology topology = four_racks();
  Gaps own(topology, kEmptied);
  own.begin(/*is_complete=*/true, {{{kAway, 100, 200}, {77, 100, 200}}});
  own.heard_complete(kAway, 300);
  own.filled(400);
  CHECK(own.list() == GapList{{{kAway, 100, 200}}});
}

TEST_CASE("a gap is taken over once its node is given up") {
  const Topology topology = four_racks();
  Gaps own(topology, kDonor);
  own.heard(kEmptied, {{{kAway, 100, 200}}}, nobody);
  CHECK(own.list().gaps.empty());
  const auto everybody = [](NodeIndex) { return true; };
  own.heard(kEmptied, {{{kAway, 100, 200}, {77, 1, 2}}}, everybody);
  own.heard(kEmptied, {{{kAway, 300, 400}}}, everybody);
  CHECK(own.list() == GapList{{{kAway, 100, 400}}});
}

TEST_CASE("a stale node keeps what was written since a gap began, unless it has been back") {
  const Topology topology = four_racks();
  Gaps own(topology, kAway);
  own.heard(kDonor, {{{kEmptied, 50, 200}}}, nobody);
  CHECK(own.droppable(900, 150).least() == 900);
  own.heard(kEmptied, {{{kAway, 100, 200}}}, nobody);
  CHECK(own.droppable(900, 150).least() == 100);
  CHECK(own.droppable(70, 60).least() == 70);
  CHECK(own.droppable(900, 201).least() == 900);
  own.heard(kEmptied, {}, nobody);
  CHECK(own.droppable(900, 150).least() == 900);
}

TEST_CASE("a report is not outdated if the node has left again while it was open") {
  const Topology topology = four_racks();
  Gaps own(topology, kAway);
  own.heard(kEmptied, {{{kAway, 100, 200}}}, nobody);
  own.serves(150);
  own.serves(500);
  CHECK(own.list().gaps.empty());
  Stamp droppable = 100;
  SUBCASE("nobody has pulled") {}
  SUBCASE("the peer has, but another is silent") {
    own.heard(kEmptied, {}, nobody);
  }
  SUBCASE("all have") {
    own.heard(kEmptied, {}, nobody);
    own.heard(kDonor, {}, nobody);
    droppable = 900;
  }
  SUBCASE("the peer is given up") {
    own.given_up(kEmptied);
    own.heard(kDonor, {}, nobody);
    droppable = 900;
  }
  own.serves(600);
  Gaps next(topology, kAway);
  next.begin(/*is_complete=*/true, own.to_store());
  next.serves(700);
  next.heard(kDonor, {{{kAway, 100, 200}}}, nobody);
  CHECK(next.droppable(900, 700).least() == droppable);
}

TEST_CASE("a replica that went on apart keeps all that it has written since, however long" *
          Finds{PlantedFault::kNoParting}) {
  const Topology topology = four_racks();
  Gaps own(topology, kDonor);
  own.begin(/*is_complete=*/true, {});
  own.parted(kAway, 100);
  own.parted(kAway, 0);
  own.begin_anew();
  own.heard_complete(kEmptied, 150);
  own.filled(200);
  Gaps away(topology, kAway);
  away.heard(kDonor, own.list(), nobody);
  const Stamp late = first_stamp_of(1'800'000'000'000);
  CHECK(away.droppable(late, late).least() == 100);
  own.pulled(kAway);
  CHECK_FALSE(own.has_gap_towards(kAway));
}

// What `node` would drop of the data up to 900 for these gaps, before and after a restart.
DropLimits limits_at(const Topology& topology, NodeIndex node, const Gaps& reporter) {
  Gaps stale(topology, node);
  stale.called(kDonor, reporter.list());
  stale.note_stale(150);
  Gaps next(topology, node);
  next.begin(/*is_complete=*/false, stale.to_store());
  CHECK(next.droppable(900, 150) == stale.droppable(900, 150));
  next.filled(800);
  CHECK(next.droppable(900, 150) == DropLimits{.limit = 900});
  return stale.droppable(900, 150);
}

TEST_CASE("a data center that went on apart keeps no writes of those that gave it up") {
  constexpr NodeIndex kFar = 3;
  const Topology topology = four_racks();
  Gaps own(topology, kDonor);
  own.begin(/*is_complete=*/true, {});
  own.parted(kFar, 100, /*is_narrow=*/true);
  DropLimits expected{.limit = 100};
  SUBCASE("they have all their writes") {
    expected = {.limit = 900, .parting = {.after = 100, .known = {}}};
    for (const NodeIndex node : {kEmptied, kDonor, kAway})
      expected.parting.known.set(topology.node(node).rack_number);
  }
  SUBCASE("one has had holes") {
    own.left_holes(kFar, 150);
  }
  SUBCASE("they have lost their own majority") {
    own.parted(kAway, 100);
  }
  Gaps restarted(topology, kDonor);
  restarted.begin(/*is_complete=*/true, own.to_store());
  CHECK(limits_at(topology, kFar, restarted) == expected);
}

TEST_CASE("a gap has no writes of logs that became sound before a replica was missed") {
  const Topology topology = four_racks();
  Gaps own(topology, kEmptied);
  own.heard_complete(kDonor, 100);
  own.pulled(kDonor);
  DropLimits expected{.limit = 900, .parting = {.after = 100, .known = {}}};
  expected.parting.known.set(topology.node(3).rack_number);
  SUBCASE("in time") {
    own.filled(200);
    own.logs_are_sound();
    own.misses_replica();
    expected = {.limit = 900, .unlogged_after = 100};
  }
  SUBCASE("missed during the fill") {
    own.misses_replica();
    own.filled(200);
  }
  SUBCASE("missed during the fill, under leaders that stay") {
    own.misses_node();
    own.misses_replica(/*terms=*/7);
    CHECK(limits_at(topology, kAway, own) == DropLimits{.limit = 900, .unlogged_after = 100});
    own.filled(200);
    own.misses_replica(/*terms=*/7);
    expected = {.limit = 900, .unlogged_after = 100};
  }
  SUBCASE("missed under leaders that do not stay") {
    own.misses_replica(/*terms=*/7);
    own.filled(200);
    own.misses_replica(/*terms=*/8);
  }
  SUBCASE("missed before there are leaders") {
    own.misses_replica();
    own.misses_replica(/*terms=*/7);
    own.filled(200);
  }
  SUBCASE("missed after it") {
    own.filled(200);
    own.misses_replica();
  }
  SUBCASE("the gap is of an earlier process") {
    own.begin(/*is_complete=*/true, {{{kAway, 100, 200}}});
  }
  own.logs_are_sound();
  CHECK(limits_at(topology, kAway, own) == expected);
}

TEST_CASE("a stale node keeps what a peer has lacked, when that peer has forgotten it or is gone") {
  const Topology topology = four_racks();
  Gaps own(topology, kAway);
  own.begin(/*is_complete=*/true, {});
  own.called(kDonor, {{{kAway, 100, Gap::kEndless}}});
  own.note_stale(150);
  SUBCASE("forgotten") {
    own.peer_seen(kDonor);
    own.heard(kDonor, {}, nobody);
  }
  SUBCASE("gone") {
    own.given_up(kDonor);
  }
  SUBCASE("it still reports the gap") {}
  own.note_stale(150);
  CHECK(own.droppable(900, 150).least() == 100);
  Gaps next(topology, kAway);
  next.begin(/*is_complete=*/false, own.to_store());
  CHECK(next.droppable(900, 150).least() == 100);
  next.filled(800);
  CHECK(next.droppable(900, 800).least() == 900);
}

TEST_CASE("a stale node keeps nothing for a report that its sender has taken back") {
  const Topology topology = four_racks();
  Gaps own(topology, kAway);
  own.begin(/*is_complete=*/true, {});
  own.called(kDonor, {{{kAway, 100, 200}}});
  own.note_stale(150);
  own.heard(kDonor, {}, nobody);
  CHECK(own.droppable(900, 150) == DropLimits{.limit = 900});
  CHECK(own.to_store().gaps.empty());
}

TEST_CASE("a stale node keeps no writes of another data center in which one donor has them all") {
  constexpr NodeIndex kFar = 3;
  const Topology topology = four_racks();
  Gaps lacking(topology, kEmptied);
  lacking.parted(kFar, 100, /*is_narrow=*/true);
  lacking.parted(kAway, 100);
  Gaps donor(topology, kDonor);
  donor.parted(kFar, 100, /*is_narrow=*/true);
  std::vector<NodeIndex> donors = {kEmptied, kDonor};
  DropLimits expected{.limit = 900, .parting = {.after = 100, .known = {}}};
  for (const NodeIndex node : {kEmptied, kDonor, kAway})
    expected.parting.known.set(topology.node(node).rack_number);
  SUBCASE("it has") {}
  SUBCASE("it does not serve") {
    donors = {kEmptied};
    expected.limit = 100;
  }
  SUBCASE("it has had holes") {
    donor.left_holes(kFar, 100);
    expected = {.limit = 100};
  }
  Gaps own(topology, kFar);
  own.called(kEmptied, lacking.list());
  own.note_stale(150);
  own.given_up(kEmptied);
  own.called(kDonor, donor.list());
  CHECK(own.droppable(900, 150, donors) == expected);
}

TEST_CASE("a donor does not stand for its data center while a third one lacks what that wrote") {
  Topology topology;
  REQUIRE(
      Topology::make({{"a", "r", {0}, "h", 1}, {"b", "r", {0}, "h", 2}, {"c", "r", {0}, "h", 3}},
                     &topology)
          .empty());
  Gaps third(topology, kEmptied);
  third.parted(kAway, 100, /*is_narrow=*/true);
  third.parted(kDonor, 100, /*is_narrow=*/true);
  Gaps own(topology, kAway);
  own.called(kEmptied, third.list());
  own.called(kDonor, {});
  const std::vector<NodeIndex> donors = {kEmptied, kDonor};
  CHECK_FALSE(own.droppable(900, 150, donors).parting.known[topology.node(kDonor).rack_number]);
}

TEST_CASE("a stale node keeps what a peer has lacked that is no replica any more") {
  Topology topology = four_racks();
  Gaps own(topology, kEmptied);
  own.called(/*from=*/3, {{{kEmptied, 100, Gap::kEndless}}});
  own.note_stale(150);
  Topology smaller;
  REQUIRE(
      Topology::make({{"dc1", "r1", {0}, "h", 1}, {"dc1", "r2", {0}, "h", 2}}, &smaller).empty());
  topology = smaller;
  own.follow();
  CHECK(own.droppable(900, 150).least() == 100);
}

}  // namespace
}  // namespace dyno::gaps_test
