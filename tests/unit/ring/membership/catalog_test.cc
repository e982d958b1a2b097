// SPDX-License-Identifier: Apache-2.0
//
// Catalogs merge in any order, and their exchange gets every change to every node.
#include "ring/membership/catalog.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <array>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <random>
#include <string>
#include <vector>

#include "protocol/peer_message.h"
#include "ring/membership/catalog_exchange.h"

namespace dyno::catalog_test {
namespace {

constexpr auto kUser = CatalogKind::kUser;
constexpr auto kScript = CatalogKind::kScript;
constexpr NodeIndex kNodes = 4;
using Nodes = std::vector<NodeIndex>;

struct Process {
  Process(NodeIndex self, uint64_t id, const Nodes& peers) : exchange(catalog, self, id, peers) {}
  Catalog catalog;
  CatalogExchange exchange;
};

struct World {
  World() {
    for (NodeIndex node = 0; node < kNodes; ++node) start(node);
    pass(1);
  }

  void start(NodeIndex node) {
    Nodes peers;
    for (NodeIndex peer = 0; peer < kNodes; ++peer) {
      if (peer != node) peers.push_back(peer);
    }
    nodes[node] = std::make_unique<Process>(node, ++started << 32, peers);
    for (NodeIndex peer : peers) {
      if (nodes[peer] == nullptr) continue;
      for (const auto& [a, b] : {std::pair(node, peer), std::pair(peer, node)}) {
        nodes[a]->exchange.greeted(b, true);
        nodes[a]->exchange.set_up(b, true);
      }
    }
  }
  void stop(NodeIndex node) {
    nodes[node].reset();
    for (const auto& each : nodes) {
      if (each != nullptr) each->exchange.set_up(node, false);
    }
  }
  void put(NodeIndex node, const std::string& name, std::optional<std::string_view> value) {
    const uint64_t before = nodes[node]->catalog.edition();
    nodes[node]->catalog.put(kUser, name, value, now.unix_ms);
    nodes[node]->exchange.push(before);
  }
  // Until nobody has anything to say, without any time passing.
  void talk() {
    for (bool has_talked = true; std::exchange(has_talked, false);) {
      for (NodeIndex from = 0; from < kNodes; ++from) {
        if (nodes[from] == nullptr) continue;
        for (const auto& [to, bytes] : nodes[from]->exchange.drain(now)) {
          has_talked = true;
          if (nodes[to] == nullptr || is_lost(from, to)) continue;
          sent_bytes += bytes.size();
          largest = std::max(largest, bytes.size());
          REQUIRE(nodes[to]->exchange.received(now, from, bytes.substr(kMessageHeadBytes)));
        }
      }
    }
  }
  void pass(int tenths) {
    for (int i = 0; i < tenths; ++i) {
      now = {now.mono_us + 100 * kMicrosPerMs, now.unix_ms + 100};
      for (const auto& each : nodes) {
        if (each != nullptr) each->exchange.handle_timeout(now);
      }
      talk();
    }
  }
  [[nodiscard]] Nodes lagging(NodeIndex node) const {
    return nodes[node]->exchange.lagging(nodes[node]->catalog.edition());
  }

  std::array<std::unique_ptr<Process>, kNodes> nodes;
  std::function<bool(NodeIndex, NodeIndex)> is_lost = [](auto, auto) { return false; };
  Now now{1, 1'800'000'000'000};
  uint64_t started = 0;
  size_t sent_bytes = 0;
  size_t largest = 0;
};

}  // namespace

TEST_CASE("entries, tombstones and floors merge in any order") {
  const std::array<CatalogEntry, 7> entries = {{{1, "a", 5, true, "old"},
                                                {1, "a", 9, true, "new"},
                                                {1, "b", 8, true, "tie"},
                                                {1, "b", 8, false, ""},
                                                {1, "c", 6, true, "flushed"},
                                                {1, "", 6, false, ""},
                                                {3, "c", 2, true, "other kind"}}};
  std::array<size_t, entries.size()> order = {0, 1, 2, 3, 4, 5, 6};
  std::set<uint64_t> digests;
  do {
    Catalog catalog;
    for (size_t i : order) catalog.merge(entries[i]);
    REQUIRE(catalog.existing(kUser).size() == 1);
    REQUIRE(catalog.find(kUser, "a") == "new");
    REQUIRE(catalog.find(kScript, "c") == "other kind");
    digests.insert(catalog.digest());
  } while (std::ranges::next_permutation(order).found);
  CHECK(digests.size() == 1);
}

TEST_CASE("a change wins over what its node knew, even if its clock is behind") {
  Catalog ahead;
  Catalog behind;
  ahead.put(kUser, "a", "first", 2'000'000);
  behind.merge(ahead.changes_since(0).entries.at(0));
  behind.put(kUser, "a", "second", 1000);
  ahead.merge(behind.changes_since(0).entries.at(0));
  CHECK(ahead.find(kUser, "a") == "second");
  CHECK(ahead.take_merged() == Catalog::Names{{kUser, {"a"}}});
  CHECK(ahead.take_merged().empty());
}

TEST_CASE_FIXTURE(World, "a change is confirmed at once by the nodes that are up") {
  stop(3);
  put(0, "a", "rules");
  CHECK(lagging(0) == Nodes{1, 2});
  is_lost = [](NodeIndex, NodeIndex to) { return to == 2; };
  talk();
  CHECK(lagging(0) == Nodes{2});
  is_lost = [](auto, auto) { return false; };
  pass(3);
  CHECK(lagging(0).empty());
  CHECK(nodes[2]->catalog.find(kUser, "a") == "rules");
}

TEST_CASE_FIXTURE(World, "a new node pulls one copy, in pieces, before it is current") {
  const std::string value(CatalogExchange::kPieceBytes / 4, 'x');
  for (int i = 0; i < 40; ++i) {
    put(0, std::to_string(i), value);
    talk();
  }
  pass(3);
  start(3);
  CHECK_FALSE(nodes[3]->exchange.is_current());
  sent_bytes = 0;
  pass(1);
  CHECK(nodes[3]->exchange.is_current());
  CHECK(nodes[3]->catalog.existing(kUser).size() == 40);
  CHECK(sent_bytes < 42 * value.size());
  CHECK(largest < 2 * CatalogExchange::kPieceBytes);
}

TEST_CASE(
    "changes of several pieces wait for no pull to time out, in whatever order the links deliver") {
  const std::string value(CatalogExchange::kPieceBytes, 'x');
  for (unsigned seed = 0; seed < 20; ++seed) {
    std::mt19937 random(seed);
    World world;
    std::map<std::pair<NodeIndex, NodeIndex>, std::deque<std::string>> links;
    const auto send = [&](NodeIndex from) {
      for (auto& [to, bytes] : world.nodes[from]->exchange.drain(world.now)) {
        links[{from, to}].push_back(std::move(bytes));
      }
    };
    for (int change = 0; change < 4; ++change) {
      world.put(0, std::to_string(change), value);
      world.put(0, "second piece", std::to_string(change));
      send(0);
      for (size_t step = 0, repeat = random() % 4; !links.empty(); ++step) {
        if (step == repeat) {
          world.now.mono_us += CatalogExchange::kRepeatUs;
          for (NodeIndex node = 0; node < kNodes; ++node) {
            world.nodes[node]->exchange.handle_timeout(world.now);
            send(node);
          }
        }
        const auto link = std::next(links.begin(), static_cast<int>(random() % links.size()));
        const auto [from, to] = link->first;
        const std::string body = link->second.front().substr(kMessageHeadBytes);
        link->second.pop_front();
        if (link->second.empty()) links.erase(link);
        REQUIRE(world.nodes[to]->exchange.received(world.now, from, body));
        send(to);
      }
      REQUIRE(world.lagging(0).empty());
    }
  }
}

TEST_CASE_FIXTURE(World, "a starting node waits longer for a peer that is up") {
  is_lost = [](auto, auto) { return true; };
  start(0);
  pass(50);
  CHECK_FALSE(nodes[0]->exchange.is_current());
  for (NodeIndex node = 1; node < kNodes; ++node) stop(node);
  pass(1);
  CHECK(nodes[0]->exchange.is_current());
}

TEST_CASE_FIXTURE(World, "a peer without a catalog is named, and gets nothing") {
  nodes[0]->exchange.greeted(2, false);
  put(0, "a", "rules");
  CHECK(nodes[0]->exchange.outsiders() == Nodes{2});
  CHECK(lagging(0) == Nodes{1, 3});
  CHECK_FALSE(nodes[0]->exchange.drain(now).contains(2));
}

TEST_CASE_FIXTURE(World, "broken news change nothing") {
  put(0, "a", "rules");
  const std::string body = nodes[0]->exchange.drain(now).at(1).substr(kMessageHeadBytes);
  CatalogNews news;
  REQUIRE(read_body(body, &news));
  for (size_t size = 0; size < body.size(); ++size) {
    if (size == body.size() - news.extensions.size()) continue;  // Whole news of version 2.
    CHECK_FALSE(nodes[1]->exchange.received(now, 0, body.substr(0, size)));
  }
  CHECK(nodes[1]->catalog.size() == 0);
}

TEST_CASE("under losses and restarts, confirmations are true and the catalogs become equal") {
  for (unsigned seed = 0; seed < 50; ++seed) {
    std::mt19937 random(seed);
    World world;
    world.is_lost = [&](auto, auto) { return random() % 3 == 0; };
    for (int step = 0; step < 100; ++step) {
      const auto node = static_cast<NodeIndex>(random() % kNodes);
      if (random() % 10 == 0) {
        world.start(node);
        world.pass(1);
        continue;
      }
      const std::string name = std::to_string(step);
      world.put(node, std::to_string(random() % (static_cast<unsigned>(step) + 1)), std::nullopt);
      world.put(node, name, name);
      world.talk();
      for (NodeIndex peer = 0; peer < kNodes; ++peer) {
        if (std::ranges::count(world.lagging(node), peer) != 0) continue;
        REQUIRE(world.nodes[peer]->catalog.find(kUser, name) == name);
      }
      world.pass(static_cast<int>(random() % 2));
    }
    world.is_lost = [](auto, auto) { return false; };
    world.pass(30);
    for (NodeIndex node = 0; node < kNodes; ++node) {
      REQUIRE(world.nodes[node]->catalog.digest() == world.nodes[0]->catalog.digest());
      REQUIRE(world.lagging(node).empty());
    }
  }
}

}  // namespace dyno::catalog_test
