// SPDX-License-Identifier: Apache-2.0
//
// What may be forgotten: the rules of ring/repair/completeness/frontier.h, one by one.
#include "ring/repair/completeness/frontier.h"

#include <doctest/doctest.h>

#include "tests/support/changing_ring.h"
#include "tests/support/finds.h"

namespace dyno::frontier_test {
namespace {

// Nodes 0, 1, 2, each a rack that owns everything. The frontier is node 0's.
Topology three_racks() {
  Topology topology;
  REQUIRE(Topology::make(
              {{"dc", "r1", {0}, "h", 1}, {"dc", "r2", {0}, "h", 2}, {"dc", "r3", {0}, "h", 3}},
              &topology)
              .empty());
  return topology;
}

constexpr Stamp kLead = static_cast<Stamp>(HybridClock::kLeadMaxMs) << kStampMsShift;

struct Example {
  Topology topology = three_racks();
  Frontier frontier{topology, 0};
  Now now{};

  void mark(NodeIndex node, Stamp watermark, Stamp published, uint32_t incarnation = 1) {
    frontier.mark(node, incarnation, 0, watermark, published, watermark);
  }
  // Both peers known and pulled from, and everything known up to `stamp`.
  void settle(Stamp stamp) {
    frontier.peer_seen(1, 1, 1, 0);
    frontier.peer_seen(2, 1, 1, 0);
    mark(1, stamp, stamp);
    mark(2, stamp, stamp);
    for (auto [node, since] : frontier.wanted(stamp)) {
      frontier.pulled(node, stamp, {{1, 1}, {2, 1}});
    }
  }
  void pass(int64_t us, Stamp clock) {
    for (int64_t spent = 0; spent <= us; spent += Frontier::kSampleUs) {
      now.mono_us += Frontier::kSampleUs;
      frontier.handle_timeout(now, clock, clock);
    }
  }
};

TEST_CASE("a node whose clock is far ahead waits only for what its peers can have written") {
  Example example;
  const Stamp ring = 10 * kLead;
  const Stamp own = 1000 * kLead;
  for (const NodeIndex node : {1, 2}) example.frontier.peer_seen(node, 1, 1, own);
  example.frontier.peers_are_at(ring);
  for (const NodeIndex node : {1, 2}) example.mark(node, ring + kLead - 1, 0);
  CHECK(example.frontier.wanted(own).empty());
  example.frontier.peers_are_at(ring + kLead);
  for (const NodeIndex node : {1, 2}) example.mark(node, ring + kLead, 0);
  CHECK(example.frontier.wanted(own).size() == 2);
}

TEST_CASE("a peer that has not heard of a process is not asked again while that is silent") {
  Example example;
  const Stamp stamp = 10 * kLead;
  example.settle(stamp);
  example.frontier.peer_seen(1, 2, 1, stamp);
  example.mark(1, 2 * stamp, 0, 2);
  example.mark(2, 3 * stamp, 0);
  REQUIRE(example.frontier.wanted(3 * stamp).contains(2));
  example.frontier.pulled(2, 2 * stamp, {{2, 1}});
  CHECK(example.frontier.wanted(3 * stamp).empty());
  example.mark(1, 3 * stamp, 0, 2);
  CHECK(example.frontier.wanted(3 * stamp).contains(2));
}

TEST_CASE("a mark of the far future does not vouch for what the peer writes later") {
  Example example;
  const Stamp clock = 10 * kLead;
  const Stamp later = 20 * kLead;
  example.settle(clock);
  const uint64_t ahead = example.frontier.marks_ahead();
  example.frontier.mark(1, 1, 0, clock, clock + kLead, clock);
  CHECK(example.frontier.marks_ahead() == ahead);
  example.frontier.mark(1, 1, 0, UINT64_MAX, UINT64_MAX, clock);
  CHECK(example.frontier.marks_ahead() == ahead + 1);
  CHECK(example.frontier.describe().find(" marks ahead ") != std::string::npos);
  example.mark(2, later, later);
  CHECK(example.frontier.watermark(later) == clock + kLead);
  example.mark(1, later, clock);
  example.pass(StateAge().kept_us, later);
  CHECK(example.frontier.horizon() == clock + kLead);
}

TEST_CASE("a peer that has lost a key takes back what it has published") {
  Example example;
  const Stamp stamp = kLead + 100;
  example.settle(stamp);
  for (const Stamp published : {Stamp{0}, stamp}) {
    example.mark(1, stamp, published);
    example.pass(2 * StateAge().kept_us, stamp);
    CHECK(example.frontier.horizon() == published);
  }
}

TEST_CASE("the horizon is the least of all published stamps, long enough ago") {
  Example example;
  Stamp stamp = kLead + 100;
  example.settle(stamp);
  CHECK(example.frontier.published(stamp + 5) == stamp);
  example.mark(2, stamp + 10, stamp - 1);
  example.pass(StateAge{}.kept_us - 2 * Frontier::kSampleUs, stamp + 5);
  CHECK(example.frontier.horizon() == 0);
  example.pass(2 * Frontier::kSampleUs, stamp + 5);
  CHECK(example.frontier.horizon() == stamp);
}

TEST_CASE("a peer that was never heard of, or a lane of it, holds everything back") {
  Example example;
  Stamp stamp = kLead + 100;
  example.frontier.peer_seen(1, 1, 2, 0);
  example.frontier.peer_seen(2, 1, 1, 0);
  example.mark(1, stamp, stamp);
  example.mark(2, stamp, stamp);
  CHECK(example.frontier.watermark(stamp) == 0);
  example.frontier.mark(1, 1, 1, stamp - 3, stamp - 3, stamp);
  CHECK(example.frontier.watermark(stamp) == stamp - 3);
  CHECK(example.frontier.published(stamp) == 0);
}

TEST_CASE("what is known of this data center does not wait for another one") {
  Topology topology;
  REQUIRE(Topology::make(
              {{"dc", "r1", {0}, "h", 1}, {"dc", "r2", {0}, "h", 2}, {"far", "r1", {0}, "h", 3}},
              &topology)
              .empty());
  Frontier frontier{topology, 0};
  frontier.peer_seen(1, 1, 1, 0);
  frontier.mark(1, 1, 0, kLead + 100, 0, kLead);
  CHECK(frontier.known_near(kLead + 200) == 0);  // Its predecessor may have written.
  frontier.pulled(2, kLead + 100, {{1, 1}});
  CHECK(frontier.known_near(kLead + 200) == 0);  // And may have left that on its disk alone.
  frontier.pulled(1, kLead + 100, {{1, 1}});
  CHECK(frontier.known_near(kLead + 200) == kLead + 100);
  CHECK(frontier.known_near(kLead + 50) == kLead + 50);
  CHECK(frontier.published(kLead + 200) == 0);
}

TEST_CASE("marks do not go back, and those of another incarnation say nothing") {
  Example example;
  example.settle(kLead + 100);
  example.mark(1, kLead + 50, kLead + 50);
  CHECK(example.frontier.published(kLead + 200) == kLead + 100);
  example.mark(1, kLead + 150, kLead + 150, 2);
  CHECK(example.frontier.published(kLead + 200) == kLead + 100);
}

TEST_CASE("what a lost memory had reached stays until the others were pulled from" *
          Finds{PlantedFault::kPredecessorDropped}) {
  Example example;
  Stamp stamp = kLead + 100;
  example.settle(stamp);
  example.frontier.peer_seen(1, 2, 1, stamp);
  CHECK(example.frontier.published(stamp + 900) == 0);
  Stamp later = stamp + kLead + 1;
  example.mark(1, later, later, 2);
  CHECK(example.frontier.published(later) == stamp);
  // Node 2 has not said yet that it knows everything older than the new incarnation.
  CHECK(example.frontier.wanted(later).empty());
  example.mark(2, later, later);
  CHECK(example.frontier.wanted(later).size() == 1);
  CHECK(example.frontier.wanted(later).contains(2));
  example.frontier.pulled(1, later, {{1, 2}});
  // It did not know of the new incarnation, or the pull began too early: neither counts.
  example.frontier.pulled(2, later, {{1, 1}});
  example.frontier.pulled(2, stamp, {{1, 2}});
  CHECK(example.frontier.published(later) == stamp);
  example.frontier.pulled(2, later, {{1, 2}});
  CHECK(example.frontier.published(later) == later);
  CHECK(example.frontier.known_near(later) == later);
}

TEST_CASE("what a restarted peer had reached stays until it was pulled from itself") {
  Example example;
  Stamp stamp = kLead + 100;
  example.settle(stamp);
  CHECK(example.frontier.unpulled().empty());
  example.frontier.peer_seen(1, 2, 1, stamp);
  Stamp later = stamp + kLead + 1;
  example.mark(1, later, later, 2);
  example.mark(2, later, later);
  example.frontier.pulled(2, later, {{1, 2}});
  CHECK(example.frontier.published(later) == stamp);
  CHECK(example.frontier.unpulled() == std::vector<NodeIndex>{1});
  // That was its predecessor's answer.
  example.frontier.pulled(1, later, {{1, 1}});
  CHECK(example.frontier.published(later) == stamp);
  example.frontier.pulled(1, later, {{1, 2}});
  CHECK(example.frontier.published(later) == later);
}

TEST_CASE("what was seen before a memory was lost does not age on") {
  Example example;
  Stamp stamp = kLead + 100;
  example.settle(stamp);
  example.pass(StateAge{}.kept_us / 2, stamp);
  example.frontier.peer_seen(1, 2, 1, stamp);
  example.pass(2 * StateAge{}.kept_us, stamp);
  CHECK(example.frontier.horizon() == 0);
}

TEST_CASE("a pull counts for a node that is given up, even if the peer has never met it") {
  Example example;
  example.settle(2 * kLead);
  example.frontier.give_up(2, 2 * kLead);
  const Stamp later = 5 * kLead;
  example.mark(1, later, later);
  CHECK(example.frontier.published(later) == 2 * kLead);
  example.frontier.pulled(1, later, {{1, 1}});
  CHECK(example.frontier.published(later) == later);
  CHECK(example.frontier.wanted(later).empty());
}

TEST_CASE("after a return no tombstone is dropped until all have published something later") {
  Example example;
  example.settle(2 * kLead);
  example.frontier.give_up(2, 2 * kLead);
  const auto pass_at = [&](Stamp stamp, Stamp published_by_1) {
    example.mark(1, stamp, published_by_1);
    example.mark(2, stamp, stamp);
    example.frontier.pulled(1, stamp, {{1, 1}});
    example.pass(2 * StateAge{}.kept_us, stamp);
    return example.frontier.droppable();
  };
  CHECK(pass_at(5 * kLead, 5 * kLead) == 5 * kLead);
  example.frontier.remember(2, 6 * kLead);
  // Node 1 has published this while it did not wait for node 2.
  CHECK(pass_at(9 * kLead, 6 * kLead) == 0);
  // It may have the removals of a third node.
  CHECK(example.frontier.unpulled() == std::vector<NodeIndex>{2});
  example.frontier.pulled(2, 6 * kLead, {{1, 1}, {2, 1}});
  CHECK(pass_at(9 * kLead, 6 * kLead) == 0);
  CHECK(example.frontier.horizon() == 6 * kLead);
  CHECK(pass_at(9 * kLead, 8 * kLead) == 8 * kLead);
}

TEST_CASE("nor after a restart, since a return may have been under way") {
  Example example;
  example.frontier.begin(100);
  example.pass(2 * StateAge{}.kept_us, 200);
  CHECK(example.frontier.horizon() == 100);
  CHECK(example.frontier.droppable() == 0);
}

TEST_CASE("a node that has dropped its data pulls from a peer before it counts its marks again") {
  Example example;
  example.settle(2 * kLead);
  example.frontier.dropped();
  const Stamp later = 5 * kLead;
  example.frontier.pulled(1, later, {{1, 1}, {2, 1}});
  example.mark(1, later, later);
  example.mark(2, later, later);
  CHECK(example.frontier.published(later) == 0);
  CHECK(example.frontier.unpulled() == std::vector<NodeIndex>{2});
  example.frontier.pulled(2, later, {{1, 1}, {2, 1}});
  CHECK(example.frontier.published(later) == later);
}

TEST_CASE("a node without replicas is complete") {
  Topology topology;
  REQUIRE(Topology::make({{"dc", "r1", {0}, "h", 1}}, &topology).empty());
  Frontier frontier(topology, 0);
  CHECK(frontier.published(77) == 77);
}

TEST_CASE("no tombstone is dropped while a range is copied" * Finds{PlantedFault::kHorizonMoves}) {
  ChangingRing ring({{0}, {0}, {0}});
  ring.join("r1");
  const auto horizon_in = [&ring](ChangePhase phase) {
    ring.go_to(phase);
    const Topology topology = ring.topology();
    Example example;
    example.frontier.follow(topology, 0);
    const Stamp stamp = 10 * kLead;
    for (const NodeIndex node : topology.node(0).sharers) example.frontier.peer_seen(node, 1, 1, 0);
    for (const NodeIndex node : topology.node(0).sharers) example.mark(node, stamp, stamp);
    for (auto [node, since] : example.frontier.wanted(stamp)) {
      example.frontier.pulled(node, stamp, {{1, 1}, {2, 1}, {3, 1}});
    }
    example.pass(2 * StateAge().kept_us, stamp);
    return example.frontier.horizon();
  };
  CHECK(horizon_in(ChangePhase::kCopy) == 0);
  CHECK(horizon_in(ChangePhase::kStable) == 10 * kLead);
}

}  // namespace
}  // namespace dyno::frontier_test
