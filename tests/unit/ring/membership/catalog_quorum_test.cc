// SPDX-License-Identifier: Apache-2.0
//
// A simulation of nodes that change one entry of the catalog, each by appending to what it finds,
// while links lose and delay messages, and nodes are cut off, paused and restarted.
#include "ring/membership/catalog_quorum.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <deque>
#include <map>
#include <memory>
#include <numeric>
#include <random>
#include <set>
#include <string>
#include <vector>

#include "protocol/peer_message.h"
#include "ring/membership/catalog_exchange.h"

namespace dyno::catalog_quorum_test {
namespace {

constexpr int64_t kStepUs = 10 * kMicrosPerMs;

struct Simulation {
  struct Node {
    Catalog catalog;  // It is on disk.
    std::unique_ptr<CatalogExchange> exchange;
    int64_t paused_until_us = 0;
    int64_t gives_up_us = kNever;  // It wants to make a change until then.
    bool has_noticed_turn = false;
    std::string change;  // That it has made in its turn.
    uint64_t edition = 0;
    int64_t safe_us = kNever;
    std::map<NodeIndex, int64_t> heard_us;
  };

  Simulation(unsigned seed, NodeIndex count) : random(seed), nodes(count), all(count) {
    std::iota(all.begin(), all.end(), NodeIndex{0});
    for (const NodeIndex node : all) start(node);
  }

  void start(NodeIndex index) {
    Node& node = nodes[index];
    std::vector<NodeIndex> peers = all;
    std::erase(peers, index);
    node.exchange = std::make_unique<CatalogExchange>(node.catalog, index, ++started << 40, peers);
    node.exchange->quorum().set_voters({{0}, {1}, {all.begin() + 2, all.end()}});
    for (const NodeIndex peer : peers) node.exchange->greeted(peer, true);
    end_change(node);
  }
  static void end_change(Node& node) {
    node.exchange->quorum().end_turn();
    node.catalog.stop_clock(std::nullopt);
    node.gives_up_us = node.safe_us = kNever;
    node.has_noticed_turn = false;
    node.change.clear();
  }
  [[nodiscard]] static std::string value_at(const Node& node) {
    return std::string(node.catalog.find(CatalogKind::kUser, "u").value_or(""));
  }
  void want_change(NodeIndex index) {
    Node& node = nodes[index];
    if (node.gives_up_us != kNever || node.paused_until_us > now.mono_us) return;
    node.gives_up_us = now.mono_us + 2000 * kMicrosPerMs;
    node.exchange->quorum().request_turn(now);
    ++wanted;
  }

  // What CatalogKeeper and a client do.
  void go_on(Node& node) {
    CatalogQuorum& quorum = node.exchange->quorum();
    if (node.has_noticed_turn && node.change.empty()) {
      node.change = "<" + std::to_string(++changes) + ">";
      const uint64_t before = node.catalog.edition();
      node.catalog.put(CatalogKind::kUser, "u", value_at(node) + node.change, now.unix_ms);
      node.edition = node.catalog.edition();
      node.exchange->push(before);
    } else if (quorum.has_turn() && !std::exchange(node.has_noticed_turn, true)) {
      node.catalog.stop_clock(quorum.ballot_ms());
    }
    if (!node.change.empty() && quorum.is_safe(node.edition)) {
      node.safe_us = std::min(node.safe_us, now.mono_us);
    }
    if (node.safe_us == kNever) {
      if (now.mono_us > node.gives_up_us) end_change(node);
      return;
    }
    const auto has_no_lease = [&](NodeIndex other) {
      return quorum.has_no_lease_before(now, other, node.edition);
    };
    if (now.mono_us - node.safe_us >= CatalogQuorum::kLeaseOverUs ||
        (node.exchange->lagging(node.edition).empty() &&
         std::ranges::all_of(node.exchange->absent(node.edition), has_no_lease))) {
      acknowledged.push_back(node.change);
      end_change(node);
    }
  }

  void step() {
    now = {now.mono_us + kStepUs, now.unix_ms + kStepUs / kMicrosPerMs};
    for (const NodeIndex index : all) {
      Node& node = nodes[index];
      if (node.paused_until_us > now.mono_us) continue;
      check_lease(node);
      for (const NodeIndex from : all) {
        if (from == index) continue;
        std::deque<std::string>& link = links[{from, index}];
        while (!link.empty() && !cuts.contains({from, index}) && random() % 4 != 0) {
          REQUIRE(node.exchange->received(now, from, link.front().substr(kMessageHeadBytes)));
          node.heard_us[from] = now.mono_us;
          link.pop_front();
        }
        if (random() % 100 < losses_percent && !link.empty()) link.pop_front();
        node.exchange->set_up(from, now.mono_us - node.heard_us[from] < 600 * kMicrosPerMs);
      }
      node.exchange->handle_timeout(now);
      go_on(node);
      for (auto& [to, bytes] : node.exchange->drain(now, /*keeps_lease=*/true)) {
        links[{index, to}].push_back(std::move(bytes));
      }
    }
  }
  void check_lease(const Node& node) {
    if (now.mono_us >= node.exchange->quorum().lease_us()) return;
    ++leased_steps;
    if (!acknowledged.empty())
      REQUIRE(value_at(node).find(acknowledged.back()) != std::string::npos);
  }

  void strike() {
    const NodeIndex node = all[random() % all.size()];
    const NodeIndex other = all[random() % all.size()];
    switch (random() % 6) {
      case 0:
        for (const NodeIndex each : all) cuts.insert({{node, each}, {each, node}});
        return;
      case 1:
        return void(cuts.insert({node, other}));
      case 2:
        nodes[node].paused_until_us = now.mono_us + static_cast<int64_t>(random() % 4'000'000);
        return;
      case 3:
        return start(node);
      default:
        cuts.clear();
    }
  }
  void run(int steps, bool has_faults) {
    for (int i = 0; i < steps; ++i) {
      if (has_faults && random() % 60 == 0) strike();
      if (random() % 25 == 0) want_change(all[random() % all.size()]);
      step();
    }
  }
  void check_end() {
    cuts.clear();
    losses_percent = 0;
    for (int i = 0; i < 1000; ++i) step();
    const std::string value = value_at(nodes[0]);
    for (const Node& node : nodes) REQUIRE(value_at(node) == value);
    for (const std::string& change : acknowledged) REQUIRE(value.find(change) != std::string::npos);
  }

  std::mt19937 random;
  std::deque<Node> nodes;
  std::vector<NodeIndex> all;
  std::map<std::pair<NodeIndex, NodeIndex>, std::deque<std::string>> links;
  std::set<std::pair<NodeIndex, NodeIndex>> cuts;
  unsigned losses_percent = 0;
  Now now{1'000'000, 1'800'000'000'000};
  uint64_t started = 0;
  size_t wanted = 0;
  size_t changes = 0;
  size_t leased_steps = 0;
  std::vector<std::string> acknowledged;
};

}  // namespace

TEST_CASE("without faults, each change is made on all earlier ones, and leases last") {
  for (unsigned seed = 0; seed < 5; ++seed) {
    CAPTURE(seed);
    Simulation simulation(seed, 5);
    simulation.run(2000, /*has_faults=*/false);
    CHECK(simulation.leased_steps > 5 * 1900);
    simulation.check_end();
    CHECK(simulation.acknowledged.size() == simulation.wanted);
  }
}

TEST_CASE("under faults, no acknowledged change is lost, or missing at a node with a lease") {
  size_t acknowledged = 0;
  for (unsigned seed = 0; seed < 100; ++seed) {
    CAPTURE(seed);
    Simulation simulation(seed, static_cast<NodeIndex>(3 + seed % 4));
    simulation.losses_percent = seed % 3;
    simulation.run(3000, /*has_faults=*/true);
    simulation.check_end();
    acknowledged += simulation.acknowledged.size();
  }
  CHECK(acknowledged > 1000);
}

TEST_CASE("a node that is cut off gets no turn, and loses its lease") {
  Simulation simulation(1, 3);
  simulation.run(100, /*has_faults=*/false);
  simulation.check_end();
  simulation.cuts = {{0, 1}, {0, 2}, {1, 0}, {2, 0}};
  const size_t before = simulation.changes;
  simulation.want_change(0);
  for (int i = 0; i < 300; ++i) simulation.step();
  CHECK(simulation.changes == before);
  CHECK(simulation.nodes[0].exchange->quorum().lease_us() < simulation.now.mono_us);
  CHECK(simulation.nodes[1].exchange->quorum().lease_us() > simulation.now.mono_us);
}

}  // namespace dyno::catalog_quorum_test
