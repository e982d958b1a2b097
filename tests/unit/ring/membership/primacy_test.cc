// SPDX-License-Identifier: Apache-2.0
//
// The choice and the change of primaries among three racks of one node, step by step.
#include "ring/membership/primacy.h"

#include <doctest/doctest.h>

#include <deque>

#include "ring/core/shared_level.h"
#include "tests/support/played_peers.h"

namespace dyno::primacy_test {
namespace {

constexpr NodeIndex kNodes = 3;
constexpr uint16_t kLanes = 2;
constexpr Stamp kSecondOfStamps = Stamp{1000} << kStampMsShift;

struct Trio {
  struct Node {
    Primacy primacy;
    NodeState state = NodeState::kNormal;
    std::vector<bool> misses = std::vector<bool>(kNodes);   // It takes them for down.
    std::vector<bool> lags_on = std::vector<bool>(kNodes);  // Their streams do not arrive.
    bool is_busy = false;                                   // Its last lane does not yield.
    uint64_t asked = 0;
    View view = {};
  };

  explicit Trio(NodeIndex preferred = kNoNode) {
    for (NodeIndex self = 0; self < kNodes; ++self) {
      nodes.push_back({Primacy(topology, self, kLanes, self == preferred)});
      for (NodeIndex peer = 0; peer < kNodes; ++peer) {
        if (peer == self) continue;
        nodes[self].primacy.replace_process(peer, kLanes);
        for (uint16_t lane = 0; lane < kLanes; ++lane) nodes[self].primacy.reached_by(peer, lane);
      }
    }
    pass();
  }

  void decide(NodeIndex self) {
    Node& node = nodes[self];
    node.view = {};
    for (NodeIndex peer = 0; peer < kNodes; ++peer) {
      node.view.nodes.push_back(
          {.state = node.misses[peer] ? NodeState::kDown : nodes[peer].state});
    }
    node.primacy.set_time(now);
    node.primacy.decide(&node.view);
    for (uint16_t lane = 0; lane < kLanes - (node.is_busy ? 1 : 0); ++lane) {
      node.primacy.lane_yielded(lane, node.view.handovers, clock);
    }
  }
  Heartbeat ask(NodeIndex self, NodeIndex peer) {
    nodes[self].primacy.asked(peer, ++nodes[self].asked);
    return {.number = nodes[self].asked, .stamp = clock, .extensions = {}};
  }
  // Rounds of heartbeats and marks, 100 ms apart.
  void pass(int rounds = 6) {
    for (int round = 0; round < rounds; ++round) {
      now.mono_us += 100 * kMicrosPerMs;
      clock += kSecondOfStamps / 10;
      for (NodeIndex self = 0; self < kNodes; ++self) {
        Node& node = nodes[self];
        for (NodeIndex peer = 0; peer < kNodes; ++peer) {
          if (peer == self || node.misses[peer]) continue;
          node.primacy.heard(peer, ask(self, peer), nodes[peer].primacy.report_for(self));
          for (uint16_t lane = 0; lane < kLanes - (node.lags_on[peer] ? 1 : 0); ++lane) {
            node.primacy.applied(peer, lane, clock);
          }
        }
        decide(self);
        if (!may_overlap) REQUIRE(running().size() <= 1);
      }
    }
  }
  void cut_off(NodeIndex self, bool is_cut) {
    for (NodeIndex peer = 0; peer < kNodes; ++peer) {
      if (peer != self) nodes[self].misses[peer] = nodes[peer].misses[self] = is_cut;
    }
  }
  // The numbers of the nodes that would run a request now.
  std::string running() const {
    std::string numbers;
    for (NodeIndex self = 0; self < kNodes; ++self) {
      if (nodes[self].view.is_primary_of_own) numbers += std::to_string(self);
    }
    return numbers;
  }

  const Topology topology = PlayedPeers::ring_of({"a", "a", "a"});
  std::deque<Node> nodes;
  Now now{};
  Stamp clock = 10 * kSecondOfStamps;
  bool may_overlap = false;
};

TEST_CASE("the first rack is the primary, unless another is preferred") {
  CHECK(Trio().running() == "0");
  Trio ring(2);
  CHECK(ring.running() == "2");
  for (const Trio::Node& node : ring.nodes) CHECK(node.view.primary_of(ring.topology, 0, 7) == 2);
  ring.nodes[2].state = NodeState::kStandby;
  ring.pass();
  CHECK(ring.running() == "0");
}

TEST_CASE_FIXTURE(Trio,
                  "a successor waits for all lanes of a leaving primary, and for their writes") {
  nodes[0].state = NodeState::kLeaving;
  nodes[0].is_busy = nodes[1].lags_on[0] = true;
  pass(30);
  CHECK(running() == "");
  nodes[0].is_busy = false;
  pass(30);
  CHECK(running() == "");
  nodes[1].lags_on[0] = false;
  pass(2);
  CHECK(running() == "1");
}

TEST_CASE_FIXTURE(Trio, "a yield from before a claim does not count for it") {
  const Heartbeat early = ask(1, 2);
  nodes[1].misses[0] = true;
  decide(1);
  nodes[1].primacy.heard(2, early, nodes[2].primacy.report_for(1));
  decide(1);
  CHECK_FALSE(nodes[1].view.is_primary_of_own);
  nodes[1].primacy.heard(2, ask(1, 2), nodes[2].primacy.report_for(1));
  decide(1);
  CHECK(nodes[1].view.is_primary_of_own);
}

TEST_CASE_FIXTURE(Trio, "a node that returns takes over only when it has caught up") {
  nodes[0].state = NodeState::kStandby;
  nodes[0].lags_on[1] = true;
  pass(20);
  nodes[0].state = NodeState::kNormal;
  for (int round = 0; round < 30; ++round) {
    pass(1);
    CHECK(running() == "1");
  }
  nodes[0].lags_on[1] = false;
  pass();
  CHECK(running() == "0");
}

TEST_CASE_FIXTURE(Trio, "nor before all lanes of the others have found it") {
  nodes[0].state = NodeState::kStandby;
  pass();
  nodes[0].primacy.replace_process(2, kLanes);
  nodes[0].primacy.reached_by(2, 0);
  nodes[0].state = NodeState::kNormal;
  pass(20);
  CHECK(running() == "1");
  nodes[0].primacy.reached_by(2, 1);
  pass();
  CHECK(running() == "0");
}

TEST_CASE_FIXTURE(Trio, "both sides of a partition serve, and one goes on while they catch up") {
  may_overlap = true;
  cut_off(0, true);
  pass(20);
  CHECK(running() == "01");
  nodes[0].lags_on[1] = nodes[1].lags_on[0] = true;
  cut_off(0, false);
  pass(16);
  may_overlap = false;
  CHECK(running() == "1");
  pass(30);
  CHECK(running() == "1");
  nodes[0].lags_on[1] = nodes[1].lags_on[0] = false;
  pass();
  CHECK(running() == "0");
}

TEST_CASE_FIXTURE(Trio, "a primary that its successor does not reach gives way to it") {
  may_overlap = true;
  nodes[1].misses[0] = nodes[0].lags_on[1] = true;
  pass(30);
  CHECK(running() == "1");
  for (const Node& node : nodes) CHECK(node.view.primary_of(topology, 0, 7) == 1);
}

TEST_CASE("DC_PRIMARY lies between DC_ONE and the quorums") {
  CHECK(parse_level("dc_primary") == Level::kDcPrimary);
  CHECK(stronger(Level::kDcPrimary, Level::kDcOne) == Level::kDcPrimary);
  CHECK(stronger(Level::kDcPrimary, Level::kDcQuorum) == Level::kDcQuorum);
  SharedLevel level;
  level.set(Level::kDcPrimary, 1000);
  SharedLevel other;
  CHECK(other.merge(level.change()));
  CHECK(other.get() == Level::kDcPrimary);
  CHECK_FALSE(other.merge(level.change() + 1));
}

}  // namespace
}  // namespace dyno::primacy_test
