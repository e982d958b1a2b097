// SPDX-License-Identifier: Apache-2.0
//
// Rings with sparse links (ring/core/mesh.h) in virtual time. The case of 300 nodes takes a minute
// and 6 GB, and runs only when it is asked for:
//   large_ring --no-skip --test-case='300 nodes*'
#include <algorithm>
#include <cstdio>

#include "tests/simulator/light_ring.h"

namespace dyno::simulator {
namespace {

constexpr uint16_t kLanes = 4;
constexpr size_t kSharers = 2;
constexpr MeshOptions kSparse{.full_nodes_max = 0, .idle_us = 1000 * kMicrosPerMs};

void form(LightRing& ring) {
  ring.pass_until(10'000, [&] { return ring.is_whole(); });
}

std::string key_owned_by(const LightRing& ring, NodeIndex owner) {
  for (int i = 0;; ++i) {
    std::string key = "k" + std::to_string(i);
    if (ring.topology().owns(owner, token_of(key, 0))) return key;
  }
}

// Of the node that has the most.
struct IdleCost {
  size_t connections = 0;
  uint64_t messages_per_second = 0;
};

IdleCost measure(LightRing& ring, const char* what) {
  constexpr uint64_t kSeconds = 2;
  std::vector<uint64_t> before;
  for (NodeIndex node = 0; node < ring.size(); ++node) before.push_back(ring.messages(node));
  ring.pass(kSeconds * 1000);
  IdleCost cost;
  for (NodeIndex node = 0; node < ring.size(); ++node) {
    cost.connections = std::max(cost.connections, ring.connections(node));
    cost.messages_per_second =
        std::max(cost.messages_per_second, (ring.messages(node) - before[node]) / kSeconds);
  }
  std::printf("%zu nodes of %d threads, %s: %zu connections and %zu messages a second per node\n",
              ring.size(), kLanes, what, cost.connections,
              static_cast<size_t>(cost.messages_per_second));
  return cost;
}

// Runs the command on each of some keys, all at once, at nodes all over the ring.
void check_requests(LightRing& ring, const std::string& command, const std::string& expected,
                    Level level) {
  constexpr size_t kKeys = 200;
  std::vector<uint64_t> requests;
  for (size_t i = 0; i < kKeys; ++i) {
    const auto node = static_cast<NodeIndex>((i * 7 + command.size()) % ring.size());
    requests.push_back(ring.begin(node, i % kLanes, "k" + std::to_string(i) + command, level));
  }
  ring.pass_until(3000, [&] {
    return std::ranges::none_of(requests, [&](uint64_t each) { return ring.answer(each).empty(); });
  });
  for (const uint64_t each : requests) CHECK(ring.answer(each) == "0 " + expected);
}

void live_through_all(size_t nodes) {
  LightRing ring(nodes, kLanes, {.idle_us = kSparse.idle_us});
  form(ring);
  ring.pass(2000);
  const IdleCost idle = measure(ring, "idle");
  const size_t strangers = nodes - 1 - kSharers;
  CHECK(idle.connections == 2 * (strangers + kSharers * kLanes));
  // A heartbeat and its answer each way; between sharers also those of logs, and marks with their
  // acks.
  CHECK(idle.messages_per_second <= 4 * strangers + kSharers * 10 * (6 + 4 * kLanes));
  check_requests(ring, "=first", "OK", Level::kDcQuorum);

  const uint32_t epoch = ring.topology().epoch();
  const NodeIndex joined = ring.join("r1", 5);
  ring.pass(200);  // Until it has met the others.
  for (int round = 0; !ring.is_whole() || ring.topology().node(joined).ranges.empty(); ++round) {
    REQUIRE(round < 100);
    check_requests(ring, "?", "first", round % 2 == 0 ? Level::kDcOne : Level::kDcPrimary);
    ring.pass(250);
  }
  CHECK(ring.topology().epoch() == epoch + 6);
  CHECK(ring.ask(joined, 1, key_owned_by(ring, joined) + "=own", Level::kDcOne) == "0 OK");
  CHECK(ring.downs() == 0);

  std::set<NodeIndex> rack;
  for (const NodeIndex node : ring.topology().rack(3).nodes) rack.insert(node);
  ring.cut_off(rack);
  ring.pass(2000);
  CHECK(ring.downs() == 2 * rack.size() * (ring.size() - rack.size()));
  const std::string key = key_owned_by(ring, 7);
  CHECK(ring.ask(0, 1, key + "=apart", Level::kDcQuorum) == "0 OK");
  ring.heal();
  form(ring);
  CHECK(ring.ask(*rack.begin(), 2, key + "?", Level::kDcOne) == "0 apart");

  check_requests(ring, "=second", "OK", Level::kDcQuorum);
  ring.crash(7);
  ring.pass(500);
  CHECK(ring.state(7, 0) == NodeState::kDown);
  ring.start(7);
  form(ring);
  check_requests(ring, "?", "second", Level::kDcOne);

  ring.pass(1500);
  for (NodeIndex node = 0; node < ring.size(); ++node) {
    const size_t sharers = ring.topology().node(node).sharers.size();
    CHECK(ring.connections(node) == 2 * (ring.size() - 1 + sharers * (kLanes - 1)));
  }
}

TEST_CASE("30 nodes form a ring, take a node and heal") {
  live_through_all(30);
}

TEST_CASE("300 nodes form a ring, take a node and heal" * doctest::skip()) {
  live_through_all(300);
}

TEST_CASE("writes at the leaders go on while a node joins, and none is lost") {
  LightRing ring(3, kLanes, {});
  form(ring);
  const NodeIndex joined = ring.join("r1", 1);
  int round = 0;
  for (; !ring.is_whole() || ring.topology().node(joined).ranges.empty(); ++round) {
    REQUIRE(round < 1000);
    for (int i = 0; i < 4; ++i) {
      const std::string key = "k" + std::to_string(4 * round + i);
      CHECK(ring.ask(i % 3, i % kLanes, key + "=" + key, Level::kDcQuorum) == "0 OK");
    }
  }
  ring.pass(500);
  ring.crash(1);
  for (int i = 0; i < 4 * round; ++i) {
    const std::string key = "k" + std::to_string(i);
    CHECK(ring.ask(joined, 0, key + "?", Level::kDcQuorum) == "0 " + key);
  }
}

TEST_CASE("a small ring keeps all links") {
  constexpr size_t kNodes = MeshOptions{}.full_nodes_max;
  LightRing ring(kNodes, kLanes, {});
  form(ring);
  ring.pass(2000);
  const IdleCost idle = measure(ring, "full mesh");
  CHECK(idle.connections == 2 * (kNodes - 1) * kLanes);
  CHECK(idle.messages_per_second >= 40 * (kNodes - 1));
}

// Nodes 0 and 1 are of one rack, and so share no keys.
struct SparseRing {
  SparseRing() {
    form(ring);
    ring.pass(2000);
  }

  LightRing ring{6, kLanes, kSparse};
  const std::string key = key_owned_by(ring, 1);
  const size_t idle = 2 * (3 + kSharers * kLanes);
};

TEST_CASE_FIXTURE(SparseRing, "requests wait for a link in their order, which closes when idle") {
  REQUIRE(ring.connections(0) == idle);
  const uint64_t write = ring.begin(0, 2, key + "=a", Level::kDcOne);
  ring.pass(2 * LightRing::kTickMs);
  const uint64_t later = ring.begin(0, 2, key + "=b", Level::kDcOne);
  CHECK(ring.ask(0, 2, key + "?", Level::kDcOne) == "0 b");
  CHECK(ring.answer(write) == "0 OK");
  CHECK(ring.answer(later) == "0 OK");
  CHECK(ring.connections(0) == idle + 1);
  CHECK(ring.connections(1) == idle + 1);
  ring.pass(800);
  CHECK(ring.connections(0) == idle + 1);
  ring.pass(500);
  CHECK(ring.connections(0) == idle);
  CHECK(ring.ask(0, 2, key + "?", Level::kDcOne) == "0 b");
}

TEST_CASE_FIXTURE(SparseRing, "a write whose link does not come up goes to another rack") {
  SUBCASE("the node refuses it") {
    ring.refuse_lanes(1);
  }
  SUBCASE("the node has just crashed") {
    ring.crash(1);
  }
  SUBCASE("the node is cut off") {
    ring.cut_off({1});
  }
  CHECK(ring.ask(0, 1, key + "=a", Level::kDcOne) == "0 OK");
  CHECK(ring.ask(0, 1, key + "=b", Level::kDcOne) == "0 OK");
  ring.heal();
  ring.pass(500);
  CHECK(ring.ask(3, 0, key + "?", Level::kDcOne) == "0 b");
}

TEST_CASE_FIXTURE(SparseRing, "a silent node is found sooner while a request waits for it") {
  // Wherever the second between two heartbeats has got to.
  for (int i = 0; i < 5; ++i) {
    ring.pass(1230);
    REQUIRE(ring.ask(0, 1, key + "=a", Level::kDcOne) == "0 OK");
    ring.cut_off({1});
    (void)ring.begin(0, 1, key + "=b", Level::kDcOne);
    ring.pass_until(850, [&] { return ring.state(1, 0) == NodeState::kDown; });
    ring.heal();
    form(ring);
  }
}

TEST_CASE_FIXTURE(SparseRing, "a node tells sparse peers of its state at once") {
  for (const NodeState state : {NodeState::kStandby, NodeState::kNormal, NodeState::kLeaving}) {
    ring.steward(1).wish(state);
    ring.pass_until(100, [&] { return ring.state(1, 0) == state; });
  }
}

TEST_CASE_FIXTURE(SparseRing, "nodes need not agree on which links are sparse") {
  ring.crash(1);
  ring.start(1, MeshOptions{});
  ring.pass(100);
  form(ring);
  ring.pass(2000);
  CHECK(ring.connections(0) == idle + kLanes - 1);
  CHECK(ring.ask(0, 3, key + "=a", Level::kDcPrimary) == "0 OK");
}

}  // namespace
}  // namespace dyno::simulator
