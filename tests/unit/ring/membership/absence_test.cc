// SPDX-License-Identifier: Apache-2.0
//
// Which nodes are given up, and by which: the rules of ring/membership/absence.h, one by one.
#include "ring/membership/absence.h"

#include <doctest/doctest.h>

namespace dyno::absence_test {
namespace {

constexpr int64_t kSecond = 1000 * kMicrosPerMs;

// Racks of one node each, so many to a data center.
Topology topology_of(size_t racks, size_t of_dc) {
  std::vector<NodeSpec> specs;
  for (size_t i = 0; i < racks; ++i) {
    specs.push_back({"dc" + std::to_string(i / of_dc),
                     "r" + std::to_string(i),
                     {0},
                     "h",
                     static_cast<uint16_t>(i + 1)});
  }
  Topology topology;
  REQUIRE(Topology::make(specs, &topology).empty());
  return topology;
}

// Node 0 looks every 100 ms, and hears from the others as `there` says.
struct Example {
  explicit Example(size_t racks, size_t of_dc = 9)
      : topology(topology_of(racks, of_dc)), there(racks, true) {}

  void pass(int64_t seconds, bool is_crowded = false) {
    for (int64_t end_us = now.mono_us + seconds * kSecond; now.mono_us < end_us;) {
      now.mono_us += kSecond / 10;
      for (NodeIndex node = 1; node < there.size(); ++node) {
        if (there[node]) absence.heard(now, node);
      }
      absence.look(now, there, is_crowded);
    }
  }

  Topology topology;
  std::vector<bool> there;
  Now now{kSecond, 0};
  Absence absence{topology, 0, {.window_us = 100 * kSecond}};
};

TEST_CASE("a node is given up after the window when all who are there miss it too") {
  Example ring(3);
  ring.pass(10);
  ring.there[2] = false;
  ring.pass(99);
  CHECK(ring.absence.missing().nodes.empty());
  ring.pass(2);
  CHECK(ring.absence.missing().nodes == std::vector<uint16_t>{2});
  CHECK(!ring.absence.is_given_up(2));
  ring.absence.said(1, {{2}, {}});
  ring.pass(1);
  CHECK(ring.absence.is_given_up(2));
  CHECK(!ring.absence.is_given_up(1));
  // Node 1 has heard of it again, though not this one.
  ring.absence.said(1, {});
  ring.pass(1);
  CHECK(!ring.absence.is_given_up(2));
  ring.absence.said(1, {{2}, {}});
  ring.there[2] = true;
  ring.pass(1);
  CHECK(!ring.absence.is_given_up(2));
}

TEST_CASE("what was asked before a node came back says nothing of it now") {
  Example ring(3);
  CHECK(!ring.absence.is_outdated(ring.now, 2, ring.now.mono_us - 1));
  ring.there[2] = false;
  ring.absence.said(1, {{2}, {}});
  ring.pass(200);
  REQUIRE(ring.absence.is_given_up(2));
  ring.absence.heard(ring.now, 2);
  CHECK(!ring.absence.is_given_up(2));
  CHECK(ring.absence.is_outdated(ring.now, 2, ring.now.mono_us - 1));
  const int64_t returned_us = ring.now.mono_us;
  ring.now.mono_us += kSecond;
  CHECK(ring.absence.is_outdated(ring.now, 2, returned_us - 1));
  CHECK(!ring.absence.is_outdated(ring.now, 2, returned_us + 1));
}

TEST_CASE("that holds also if the node was waited for again, since the majority was lost") {
  Example ring(3);
  ring.there[2] = false;
  ring.absence.said(1, {{2}, {}});
  ring.pass(200);
  REQUIRE(ring.absence.is_given_up(2));
  ring.there[1] = false;
  ring.pass(1);
  REQUIRE(!ring.absence.is_given_up(2));
  ring.absence.heard(ring.now, 2);
  CHECK(ring.absence.is_outdated(ring.now, 2, ring.now.mono_us - 1));
}

TEST_CASE("half of the racks give up nobody") {
  Example ring(4);
  ring.there = {true, true, false, false};
  ring.absence.said(1, {{2, 3}, {}});
  ring.pass(1000);
  CHECK(ring.absence.missing().nodes == std::vector<uint16_t>{2, 3});
  CHECK(!ring.absence.is_given_up(2));
  CHECK(!ring.absence.is_given_up(3));
  ring.there[2] = true;
  ring.absence.said(2, {{3}, {}});
  ring.pass(1);
  CHECK(ring.absence.is_given_up(3));
}

TEST_CASE("an operator's word counts at once, without a majority, and for all") {
  Example ring(2);
  ring.there[1] = false;
  ring.pass(11);
  CHECK(!ring.absence.is_given_up(1));
  ring.absence.forget(1);
  ring.pass(1);
  CHECK(ring.absence.is_given_up(1));
  CHECK(ring.absence.missing().ordered == std::vector<uint16_t>{1});
  // It comes back, and is waited for the next time.
  ring.there[1] = true;
  ring.pass(1);
  ring.there[1] = false;
  ring.pass(20);
  CHECK(!ring.absence.is_given_up(1));

  Example other(3);
  other.there[2] = false;
  other.absence.said(1, {{2}, {2}});
  other.pass(9);
  CHECK(!other.absence.is_given_up(2));
  other.pass(2);
  CHECK(other.absence.is_given_up(2));
}

TEST_CASE("a minute is enough while tombstones take much of the memory") {
  Example ring(3);
  ring.there[2] = false;
  ring.absence.said(1, {{2}, {}});
  ring.pass(59, /*is_crowded=*/true);
  CHECK(!ring.absence.is_given_up(2));
  ring.pass(2, /*is_crowded=*/true);
  CHECK(ring.absence.is_given_up(2));
}

TEST_CASE("who was stopped itself has missed nobody meanwhile") {
  Example ring(3);
  ring.pass(10);
  ring.there[2] = false;
  ring.absence.said(1, {{2}, {}});
  ring.now.mono_us += 1000 * kSecond;
  ring.pass(50);
  CHECK(!ring.absence.is_given_up(2));
  ring.pass(20);
  CHECK(ring.absence.is_given_up(2));
}

TEST_CASE("a data center that is cut off as a whole is waited for while there is memory") {
  Example ring(5, 3);
  ring.there = {true, true, true, false, false};
  ring.pass(1000);
  CHECK(ring.absence.missing().nodes.empty());
  ring.there[3] = true;
  ring.pass(1);
  CHECK(ring.absence.missing().nodes == std::vector<uint16_t>{4});
  ring.there[3] = false;
  ring.pass(100, /*is_crowded=*/true);
  CHECK(ring.absence.missing().nodes == std::vector<uint16_t>{3, 4});
}

TEST_CASE("forgotten nodes may go on apart if they have a quorum") {
  for (const size_t racks : {2U, 3U}) {
    Example ring(racks);
    for (NodeIndex node = 1; node < racks; ++node) {
      ring.there[node] = false;
      ring.absence.forget(node);
    }
    ring.pass(11);
    CHECK(ring.absence.is_given_up(1));
    CHECK(ring.absence.may_go_on_apart(1) == (racks == 3));
  }
}

}  // namespace
}  // namespace dyno::absence_test
