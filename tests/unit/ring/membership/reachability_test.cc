// SPDX-License-Identifier: Apache-2.0
//
// What node 0 says of the peers that do not answer it, and believes of those that cannot reach it.
#include "ring/membership/reachability.h"

#include <doctest/doctest.h>

#include <set>

namespace dyno::reachability_test {
namespace {

using Nodes = std::vector<uint16_t>;

// Nodes 0 to 2 are of one data center, and node 3 is of another.
struct Example {
  Example() {
    for (const NodeIndex node : {1, 2, 3}) detector.link_up(now, node);
    pass(1000, {1, 2, 3});
  }

  static Topology four_racks() {
    const std::vector<NodeSpec> specs = {{"dc", "a", {0}, "h", 1},
                                         {"dc", "b", {0}, "h", 2},
                                         {"dc", "c", {0}, "h", 3},
                                         {"far", "a", {0}, "h", 4}};
    Topology made;
    REQUIRE(Topology::make(specs, &made).empty());
    return made;
  }
  void pass(int64_t ms, const std::set<NodeIndex>& answering) {
    for (const int64_t end_us = now.mono_us + ms * kMicrosPerMs; now.mono_us < end_us;) {
      now.mono_us += FailureDetector::kHeartbeatUs;
      for (const NodeIndex node : answering) {
        detector.handle_answer(now, node, detector.heartbeat(now, node));
      }
      detector.handle_timeout(now);
      reachability.look(now);
    }
  }

  Topology topology = four_racks();
  FailureDetector detector{topology, 0};
  Reachability reachability{topology, 0, detector};
  Now now{1'000'000, 1'000'000};
};

TEST_CASE_FIXTURE(Example, "a silent peer is named to its replicas in the data center, at once") {
  pass(300, {2, 3});
  CHECK_FALSE(reachability.has_news_for(2));
  pass(100, {2, 3});
  CHECK(reachability.has_news_for(2));
  CHECK(reachability.tell_unreached(2).nodes == Nodes{1});
  CHECK_FALSE(reachability.has_news_for(2));
  CHECK(reachability.tell_unreached(3).nodes.empty());
  pass(1000, {1, 2});
  CHECK(reachability.has_news_for(2));
  CHECK(reachability.tell_unreached(2).nodes.empty());
}

TEST_CASE_FIXTURE(Example, "links that return one after the other are no partial cut") {
  pass(3000, {});
  CHECK(reachability.tell_unreached(2).nodes.empty());
  pass(400, {2});
  CHECK(reachability.tell_unreached(2).nodes.empty());
  pass(200, {2});
  CHECK(reachability.tell_unreached(2).nodes == Nodes{1});
}

TEST_CASE_FIXTURE(Example, "what a peer says is repeated until it is taken back, or is old") {
  reachability.heard_unreached(now, 1, {{2}});
  pass(1000, {1, 2});
  CHECK(reachability.cut_off_from(2).nodes == Nodes{1});
  CHECK(reachability.cut_off_from(1).nodes.empty());
  SUBCASE("taken back") {
    reachability.heard_unreached(now, 1, {});
  }
  SUBCASE("old") {
    pass(500, {2});
  }
  CHECK(reachability.cut_off_from(2).nodes.empty());
}

TEST_CASE_FIXTURE(Example, "each node that is cut off counts once, for a while") {
  reachability.heard_cut_off(now, {{1, 1, 999}});
  CHECK(reachability.cut_off_count() == 1);
  pass(400, {1, 2});
  reachability.heard_cut_off(now, {{2}});
  CHECK(reachability.cut_off_count() == 2);
  pass(100, {1, 2});
  CHECK(reachability.cut_off_count() == 1);
}

TEST_CASE_FIXTURE(Example, "a node that has paused knows why it has not answered") {
  now.mono_us += 450 * kMicrosPerMs;
  reachability.heard_cut_off(now, {{1}});
  pass(100, {1, 2});
  reachability.heard_cut_off(now, {{1}});
  CHECK(reachability.cut_off_count() == 0);
  pass(500, {1, 2});
  reachability.heard_cut_off(now, {{1}});
  CHECK(reachability.cut_off_count() == 1);
}

}  // namespace
}  // namespace dyno::reachability_test
