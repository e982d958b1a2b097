// SPDX-License-Identifier: Apache-2.0
//
// What operators and joining nodes may do to a ring's document, and what is refused.
#include "ring/change/member_edit.h"

#include <doctest/doctest.h>

#include <optional>
#include <set>
#include <string>

#include "tests/support/changing_ring.h"

namespace dyno::member_edit_test {
namespace {

constexpr Token kHalf = Token{1} << 31;

bool says(const std::string& refusal, const char* words) {
  return refusal.find(words) != std::string::npos;
}

TEST_CASE("a node of a known name or address replaces that member") {
  ChangingRing ring({{0}, {0}});
  const Applicant applicant = ring.applicant("r1");
  REQUIRE(ring.edit({.joins = {applicant, applicant}}) == "");
  CHECK(ring.document.members.size() == 3);
  CHECK(member_for({"host:2", "dc", "r2", "host", 2}, ring.facts(), ring.document) == 1);
  CHECK(member_for({"other", "dc", "r2", "host", 2}, ring.facts(), ring.document) == kNoNode);
  CHECK(says(ring.edit({.joins = {{"host:2", "dc", "r1", "host", 2}}}), "in rack r2 of dc"));
}

TEST_CASE("one node grows to three racks by joins alone") {
  ChangingRing ring(std::vector<std::vector<Token>>{{0}});
  const NodeIndex second = ring.join("r2");
  SUBCASE("together") {}
  SUBCASE("one after the other") {
    ring.settle();
  }
  const NodeIndex third = ring.join("r3");
  const NodeIndex fourth = ring.join("r4");
  ring.settle();
  CHECK(ring.share(second) == 1);
  CHECK(ring.share(third) == 1);
  CHECK(ring.document.members[fourth].role == Role::kSpare);
}

TEST_CASE("a ring that grows and shrinks does not run out of numbers") {
  ChangingRing ring({{0}, {0}});
  const RingDocument founded = ring.document;
  std::set<NodeIndex> latest;
  for (size_t day = 0; day < kNodesMax + 100; ++day) {
    const RingDocument before = ring.document;
    const NodeIndex node = ring.join("r" + std::to_string(day), "dc" + std::to_string(day));
    const std::optional<RingDocument> read = RingDocument::read(ring.document.bytes());
    REQUIRE(read.has_value());
    REQUIRE(read->follows(before));
    const RingDocument::Rack& rack = read->racks[read->members[node].rack - 1];
    REQUIRE(read->dcs[rack.dc] + rack.name ==
            "dc" + std::to_string(day) + "r" + std::to_string(day));
    if (day >= kNodesMax) latest.insert(node);
    ring.down = {node};
    REQUIRE(ring.edit({.remove = {node}}) == "");
  }
  CHECK(latest.size() == 100);
  CHECK(ring.document.follows(founded));
  ring.down = {};
  const NodeIndex last = ring.join("r1");
  ring.settle();
  CHECK(ring.share(last) == 0.5);
  CHECK(ring.topology().node(1).dc + ring.topology().node(1).rack == "dcr2");
}

TEST_CASE("the numbers of members and their racks are not taken from them") {
  ChangingRing ring({{0}, {0}, {0}});
  while (ring.document.racks.size() < kRacksMax) ring.join("r" + std::to_string(ring.port + 1));
  CHECK(says(ring.edit({.joins = {ring.applicant("new")}}), "255 racks, which is the limit"));
  while (ring.document.members.size() < kNodesMax) ring.join("r9");
  CHECK(says(ring.edit({.joins = {ring.applicant("r9")}}), "1024 nodes, which is the limit"));
}

TEST_CASE("a node of a new rack is a spare if racks have several, and a misspelt rack is refused") {
  ChangingRing ring({{0, kHalf}, {0}});
  CHECK(ring.document.members[ring.join("r9")].role == Role::kSpare);
  CHECK(ring.document.members[ring.join("r1", "far")].role == Role::kSpare);
  CHECK(says(ring.edit({.joins = {ring.applicant("R1")}}), "spelling"));
  CHECK(says(ring.edit({.joins = {ring.applicant("r1", "DC")}}), "spelling"));
  CHECK(says(ring.edit({.joins = {ring.applicant("a:b")}}), "no colon"));
}

TEST_CASE("a spare that returns in another rack is a new member") {
  ChangingRing ring({{0}, {0}, {0}});
  Applicant applicant = ring.applicant("typo");
  REQUIRE(ring.edit({.joins = {applicant}}) == "");
  applicant.rack = "r1";
  CHECK(says(ring.edit({.joins = {applicant}}), "still up in rack typo"));
  ring.down = {3};
  REQUIRE(ring.edit({.joins = {applicant, applicant}}) == "");
  REQUIRE(ring.document.members.size() == 5);
  CHECK(ring.topology().is_retired(3));
  ring.settle();
  CHECK(ring.share(4) == 0.5);
}

TEST_CASE("the last node of a rack leaves only by a plan, and the last of the ring never") {
  ChangingRing ring({{0}, {0}});
  CHECK(says(ring.edit({.leave = {0}}), "last node of rack r1"));
  CHECK(says(ring.edit({.leave = {0, 1}, .may_drop_racks = true, .is_forced = true}), "last copy"));
  REQUIRE(ring.edit({.leave = {0}, .may_drop_racks = true}) == "");
  ring.settle();
  CHECK(ring.topology().racks().size() == 1);
  CHECK_FALSE(ring.topology().is_listed(0));
}

TEST_CASE("only a dead node is removed, and not the last copy or a majority without force") {
  ChangingRing ring({{0, kHalf}, {0, kHalf}});
  CHECK(says(ring.edit({.remove = {0}}), "is up"));
  ring.down = {0, 2, 3};
  CHECK(says(ring.edit({.leave = {0}}), "is down"));
  CHECK(says(ring.edit({.remove = {0, 2}}), "last copy"));
  CHECK(says(ring.edit({.remove = {0, 3}}), "only 2 of 4"));
  REQUIRE(ring.edit({.remove = {0, 3}, .is_forced = true}) == "");
  ring.go_to(ChangePhase::kCopy);
  CHECK(says(ring.edit({.aborts = true}), "cannot be aborted"));
  ring.settle();
  CHECK(ring.topology().is_retired(0));
  CHECK(ring.share(1) == 1);
}

TEST_CASE("a change that would exceed a node's memory is refused") {
  ChangingRing ring({{0, kHalf}, {0, kHalf}});
  ring.memory = {600 << 20, 1000 << 20};
  CHECK(ring.edit({.leave = {0}}) ==
        "host:2 would need about 1200 MiB of memory, and has 1000 MiB");
  Applicant small = ring.applicant("r1");
  small.limit_bytes = 300 << 20;
  CHECK(says(ring.edit({.joins = {small}}), "and has 300 MiB"));
  small.limit_bytes = 500 << 20;
  CHECK(ring.edit({.joins = {small}}) == "");
}

TEST_CASE("an abort returns to the old layout, through COPY from JOINT, and not from SWITCH") {
  for (const ChangePhase phase : {ChangePhase::kPrepare, ChangePhase::kCopy, ChangePhase::kJoint}) {
    ChangingRing ring({{0}, {0}});
    const NodeIndex node = ring.join("r1");
    ring.go_to(phase);
    const RingDocument before = ring.document;
    REQUIRE(ring.edit({.aborts = true}) == "");
    const auto is_up = [node](NodeIndex each) { return each != node; };
    CHECK(electorate(before, ring.document, is_up) == std::vector<NodeIndex>{0, 1});
    CHECK(ring.document.is_aborting == (phase == ChangePhase::kJoint));
    if (ring.document.is_aborting) ring.settle();
    CHECK(ring.document.members[node].role == Role::kSpare);
    CHECK(ring.share(0) == 1);
  }
  ChangingRing ring({{0}, {0}});
  ring.join("r1");
  ring.go_to(ChangePhase::kSwitch);
  CHECK(says(ring.edit({.aborts = true}), "too late"));
}

TEST_CASE("removing a node that gains ranges aborts the change, and the others try again") {
  ChangingRing ring({{0}, {0}});
  const NodeIndex dead = ring.join("r1");
  const NodeIndex other = ring.join("r2");
  ring.go_to(ChangePhase::kCopy);
  ring.down = {dead};
  REQUIRE(ring.edit({.remove = {dead}}) == "");
  CHECK(ring.document.phase == ChangePhase::kStable);
  ring.settle();
  CHECK(ring.share(0) == 1);
  CHECK(ring.share(other) == 0.5);
}

// Ends the change, and checks that the node has held all tokens in each epoch up to then.
void check_keeps_all(ChangingRing& ring, NodeIndex node) {
  REQUIRE(RingDocument::read(ring.document.bytes()).has_value());
  CHECK(ring.topology().node(node).ranges == RangeSet{kAllTokens});
  CHECK(ring.document.switched == ring.document.epoch);
  ring.settle();
  CHECK(ring.share(node) == 1);
}

TEST_CASE("ranges whose only new owner is removed in SWITCH return to the former one") {
  ChangingRing ring(std::vector<std::vector<Token>>{{0}});
  const NodeIndex dead = ring.join("r1");
  SUBCASE("which stays") {}
  SUBCASE("which was to leave") {
    REQUIRE(ring.edit({.leave = {0}}) == "");
  }
  ring.go_to(ChangePhase::kSwitch);
  ring.down = {dead};
  CHECK(says(ring.edit({.remove = {dead}}), "nodes would agree"));
  REQUIRE(ring.edit({.remove = {dead}, .is_forced = true}) == "");
  check_keeps_all(ring, 0);
  CHECK(ring.topology().is_retired(dead));
  CHECK(target_layout(ring.document) == ring.document.layout());
}

TEST_CASE("a rack that has the last copy of ranges in SWITCH leaves only with the next change") {
  ChangingRing ring(std::vector<std::vector<Token>>{{0}});
  const NodeIndex dead = ring.join("r2");
  const NodeIndex other = ring.join("r2");
  REQUIRE(ring.edit({.add = {dead, other}, .leave = {0}, .may_drop_racks = true}) == "");
  ring.go_to(ChangePhase::kSwitch);
  ring.down = {dead};
  REQUIRE(ring.edit({.remove = {dead}, .is_forced = true}) == "");
  check_keeps_all(ring, 0);
  ring.settle();
  CHECK(ring.share(other) == 1);
  CHECK(ring.document.members[0].role == Role::kLeft);
}

TEST_CASE("a removal in SWITCH returns nothing that another rack has") {
  ChangingRing ring({{0}, {0}});
  const NodeIndex dead = ring.join("r1");
  ring.go_to(ChangePhase::kSwitch);
  const Layout next = ring.document.next_layout();
  ring.down = {dead};
  REQUIRE(ring.edit({.remove = {dead}}) == "");
  CHECK(ring.document.next_layout() == next);
}

TEST_CASE("a node does not leave when the one that was to replace it is given up") {
  for (const ChangePhase phase : {ChangePhase::kStable, ChangePhase::kCopy, ChangePhase::kJoint}) {
    ChangingRing ring({{0}, {0}});
    const NodeIndex joiner = ring.join("r1");
    const NodeIndex other = ring.join("r2");
    REQUIRE(ring.edit({.leave = {0}}) == "");
    if (phase != ChangePhase::kStable) ring.go_to(phase);
    drop_joiner(joiner, &ring.document);
    if (ring.document.is_aborting) ring.settle();
    ring.settle();
    CHECK(ring.document.members[joiner].role == Role::kSpare);
    CHECK(ring.share(0) == 1);
    CHECK(ring.share(other) == 0.5);
  }
}

TEST_CASE("a data center is not replaced by a part of the new one") {
  ChangingRing ring({{0}, {0}});
  const NodeIndex joiner = ring.join("r1", "far");
  const NodeIndex other = ring.join("r2", "far");
  MemberEdit plan{.may_drop_racks = true};
  plan.add = {joiner, other};
  plan.leave = {0, 1};
  REQUIRE(ring.edit(plan) == "");
  ring.go_to(ChangePhase::kCopy);
  const Layout before = ring.document.layout();
  drop_joiner(joiner, &ring.document);
  CHECK(ring.document.phase == ChangePhase::kStable);
  CHECK(target_layout(ring.document) == before);
}

TEST_CASE("a document follows only its own ancestors") {
  ChangingRing ring({{0}, {0}});
  ring.join("r1");
  ChangingRing fork = ring;
  const RingDocument common = ring.document;
  ring.join("r1");
  fork.join("r2");
  const RingDocument forked = fork.document;
  ring.settle();
  CHECK(ring.document.follows(common));
  CHECK_FALSE(ring.document.follows(forked));
  CHECK_FALSE(common.follows(ring.document));
  RingDocument stranger = common;
  ++stranger.ring_id;
  CHECK_FALSE(ring.document.follows(stranger));
}

}  // namespace
}  // namespace dyno::member_edit_test
