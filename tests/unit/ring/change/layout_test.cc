// SPDX-License-Identifier: Apache-2.0
//
// Which tokens nodes get when others join and leave, and what holds in each phase on the way.
#include "ring/change/layout.h"

#include <doctest/doctest.h>

#include <random>

#include "tests/support/changing_ring.h"

namespace dyno::layout_test {
namespace {

constexpr double kSlots = 4.0 / kSlotCount;

uint64_t moved_tokens(const Layout& before, const Layout& after) {
  uint64_t moved = 0;
  for (size_t node = 0; node < before.size(); ++node) {
    moved += token_count(without(before[node], after[node]));
  }
  return moved;
}

TEST_CASE("sets of ranges agree with sets of tokens, at both ends of the ring") {
  constexpr Token kPoints[] = {0, 1, 2, 3, 4, UINT32_MAX - 2, UINT32_MAX - 1, UINT32_MAX};
  const auto set_of = [&](unsigned bits) {
    RangeSet ranges;
    for (size_t i = 0; i < std::size(kPoints); ++i) {
      if ((bits >> i & 1) != 0) ranges = united(ranges, RangeSet{{kPoints[i], kPoints[i]}});
    }
    return ranges;
  };
  for (unsigned a = 0; a < 256; a += 5) {
    for (unsigned b = 0; b < 256; b += 3) {
      REQUIRE(united(set_of(a), set_of(b)) == set_of(a | b));
      REQUIRE(intersected(set_of(a), set_of(b)) == set_of(a & b));
      REQUIRE(without(set_of(a), set_of(b)) == set_of(a & ~b));
      REQUIRE(intersect(set_of(a), set_of(b)) == ((a & b) != 0));
    }
  }
  CHECK(set_of(0b11111) == RangeSet{{0, 4}});
  CHECK(token_count({&kAllTokens, 1}) == uint64_t{1} << 32);
}

TEST_CASE("a node that joins takes an even share, and nothing else moves") {
  ChangingRing ring({std::vector<Token>{0}});
  for (int count = 2; count <= 12; ++count) {
    const NodeIndex node = ring.join("r1");
    const Layout before = ring.document.layout();
    ring.settle();
    CHECK(moved_tokens(before, ring.document.layout()) ==
          token_count(ring.document.layout()[node]));
    for (NodeIndex each = 0; each <= node; ++each) {
      CHECK(std::abs(ring.share(each) - 1.0 / count) < 2 * kSlots);
    }
  }
}

TEST_CASE("racks that grow alike get equal tokens, at once or one by one") {
  ChangingRing ring({{0}, {0}, {0}});
  for (int i = 0; i < 3; ++i) ring.join("r1");
  ring.settle();
  for (int i = 0; i < 3; ++i) {
    ring.join("r3");
    ring.join("r2");
    ring.settle();
  }
  const Topology topology = ring.topology();
  for (const Topology::Node& node : topology.nodes()) CHECK(node.sharers.size() == 2);
}

TEST_CASE("a large rack stays nearly even, with few ranges") {
  ChangingRing ring({std::vector<Token>{0}});
  for (int i = 1; i < 100; ++i) ring.join("r1");
  ring.settle();
  size_t ranges = 0;
  for (NodeIndex node = 0; node < 100; ++node) {
    CHECK(ring.share(node) > 0.0085);
    CHECK(ring.share(node) < 0.0115);
    ranges += ring.document.members[node].tokens.size();
  }
  CHECK(ranges < 100 * 2 * kPartnersMax);
}

TEST_CASE("whatever joins and leaves, each rack has every token once, evenly") {
  std::mt19937 random(7);
  ChangingRing ring({{12345}, {77, 3000000001}});
  for (int step = 0; step < 60; ++step) {
    const auto number = static_cast<RackNumber>(1 + random() % 2);
    const std::vector<NodeIndex> nodes = ring.topology().rack(number).nodes;
    if (nodes.size() > 1 && random() % 2 == 0) {
      const NodeIndex node = nodes[random() % nodes.size()];
      REQUIRE(ring.edit({.leave = {node}}) == "");
      ring.settle();
      CHECK(ring.document.members[node].role == Role::kLeft);
    } else {
      ring.join("r" + std::to_string(number));
      ring.settle();
    }
    const std::vector<NodeIndex> owners = ring.topology().rack(number).nodes;
    double sum = 0;
    for (const NodeIndex node : owners) sum += ring.share(node);
    REQUIRE(sum == doctest::Approx(1).epsilon(1e-12));
    for (const NodeIndex node : owners) {
      if (number == 1) CHECK(std::abs(ring.share(node) - sum / double(owners.size())) < 5 * kSlots);
    }
  }
}

TEST_CASE("a node that joins while another leaves takes just its ranges") {
  ChangingRing ring({{0, 1000000000, 3000000000}});
  const RangeSet ranges = ring.document.layout()[1];
  const NodeIndex node = ring.join("r1");
  REQUIRE(ring.edit({.leave = {1}}) == "");
  ring.settle();
  CHECK(ring.document.layout()[node] == ranges);
}

TEST_CASE("a rebalance evens out a rack, and a second one changes nothing") {
  ChangingRing ring({{0, 100000000, 300000000}});
  REQUIRE(ring.edit({.rebalance = {1}}) == "");
  ring.settle();
  for (NodeIndex node = 0; node < 3; ++node) CHECK(std::abs(ring.share(node) - 1.0 / 3) < kSlots);
  REQUIRE(ring.edit({.rebalance = {1}}) == "");
  CHECK_FALSE(ring.document.racks[0].is_to_rebalance);
}

TEST_CASE("a new rack takes the tokens of one with as many nodes") {
  ChangingRing ring({{5, 1234567890}});
  const NodeIndex first = ring.join("new");
  const NodeIndex second = ring.join("new");
  CHECK(target_layout(ring.document) == ring.document.layout());
  REQUIRE(ring.edit({.add = {first, second}}) == "");
  ring.settle();
  const Topology topology = ring.topology();
  CHECK(topology.node(first).sharers.size() == 1);
  CHECK(topology.node(second).sharers.size() == 1);
}

TEST_CASE("who owns, votes on and holds a moving token in each phase") {
  ChangingRing ring({{0}, {0}});
  const NodeIndex next = ring.join("r1");
  constexpr Token kMoves = UINT32_MAX;
  const auto roles = [&](ChangePhase phase) {
    ring.go_to(phase);
    const Topology topology = ring.topology();
    CHECK(topology.owns(0, 0));
    CHECK_FALSE(topology.holds(next, 0));
    std::string text;
    for (const NodeIndex node : {NodeIndex{0}, next}) {
      text += topology.owns(node, kMoves)    ? 'o'
              : topology.votes(node, kMoves) ? 'v'
              : topology.holds(node, kMoves) ? 'h'
                                             : '-';
    }
    return text;
  };
  CHECK(roles(ChangePhase::kPrepare) == "o-");
  CHECK(roles(ChangePhase::kCopy) == "oh");
  CHECK(ring.topology().shared_ranges(1, next).empty());
  CHECK(roles(ChangePhase::kJoint) == "ov");
  CHECK(roles(ChangePhase::kSwitch) == "ho");
  CHECK(roles(ChangePhase::kStable) == "-o");
}

}  // namespace
}  // namespace dyno::layout_test
