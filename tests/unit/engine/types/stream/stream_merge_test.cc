// SPDX-License-Identifier: Apache-2.0
//
// What streams promise among replicas: no entry is lost, groups deliver each at least once, and
// exactly once if one node serves them.
#include <doctest/doctest.h>

#include <algorithm>
#include <array>
#include <map>
#include <random>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "tests/support/replica_node.h"

namespace dyno::stream_merge_test {
namespace {

using Texts = std::vector<std::string>;

// The values of the field "v" in a reply.
Texts values_in(const std::string& reply) {
  const Texts leaves = ReplyReader(reply).leaves();
  Texts values;
  for (size_t i = 1; i < leaves.size(); ++i) {
    if (leaves[i - 1] == "v") values.push_back(leaves[i]);
  }
  return values;
}

Texts read(ReplicaNode& node, int count = 0) {
  return values_in(node("XREADGROUP GROUP g c COUNT " + std::to_string(count) + " STREAMS s >"));
}

void ship(ReplicaNode& from, ReplicaNode& to) {
  for (const auto& each : std::exchange(from.written, {}))
    REQUIRE(to.receive(each.frame).refused == "");
}

// Two racks that have the stream "s" with the group "g".
struct Pair {
  Pair() {
    for (ReplicaNode* node : {&a, &b}) node->slots = {node->client.keyspace().hash("s").slot()};
    a("XGROUP CREATE s g 0 MKSTREAM");
    ship(a, b);
  }

  void tick() { b.client.now_ms = ++a.client.now_ms; }
  void heal() {
    ship(a, b);
    ship(b, a);
    CHECK(a.describe() == b.describe());
    CHECK(a.digest() == b.digest());
    CHECK(a.damaged_slot() == -1);
  }

  ReplicaNode a{1};
  ReplicaNode b{2};
};

}  // namespace

TEST_CASE("racks make different IDs in one millisecond") {
  Pair racks;
  CHECK(racks.a("XADD s * v a") == "$15\r\n1800000000000-1\r\n");
  CHECK(racks.b("XADD s * v b") == "$15\r\n1800000000000-2\r\n");
  racks.heal();
  CHECK(racks.a("XADD s * v c") == "$17\r\n1800000000000-257\r\n");
  CHECK(values_in(racks.a("XRANGE s - +")) == Texts{"a", "b", "c"});
}

TEST_CASE("of two entries with one ID the later wins, and the other counts as a conflict") {
  Pair racks;
  racks.a("XADD s 5-5 v first");
  racks.tick();
  racks.b("XADD s 5-5 v second");
  racks.heal();
  CHECK(values_in(racks.a("XRANGE s - +")) == Texts{"second"});
  CHECK(racks.a.replica.counts().conflicts[static_cast<size_t>(Type::kStream)].load() == 1);
}

TEST_CASE("an entry that comes when the group has passed its ID is delivered once") {
  Pair racks;
  for (const char* value : {"late1", "late2", "late3"}) racks.b(std::string("XADD s * v ") + value);
  racks.tick();
  racks.a("XADD s * v early");
  CHECK(read(racks.a) == Texts{"early"});
  racks.heal();
  racks.a("XADD s * v new");
  CHECK(read(racks.a, 1) == Texts{"late1"});
  racks.heal();
  CHECK(read(racks.b, 1) == Texts{"late2"});
  racks.heal();
  CHECK(read(racks.a) == Texts{"late3", "new"});
  racks.heal();
  CHECK(read(racks.b).empty());
}

TEST_CASE("an entry that another of its own rack has overtaken is delivered") {
  Pair racks;
  for (const char* value : {"1", "2", "3"}) racks.b(std::string("XADD s * v ") + value);
  const auto frames = std::exchange(racks.b.written, {});
  racks.a.receive(frames[0].frame);
  racks.a.receive(frames[2].frame);
  CHECK(read(racks.a) == Texts{"1", "3"});
  racks.a.receive(frames[1].frame);
  racks.heal();
  CHECK(read(racks.b) == Texts{"2"});
}

TEST_CASE("a trim takes no entry that its node has not had") {
  Pair racks;
  racks.b("XADD s * v unseen");
  racks.tick();
  racks.a("XADD s * v old");
  racks.a("XADD s MAXLEN 1 * v kept");
  racks.heal();
  CHECK(values_in(racks.a("XRANGE s - +")) == Texts{"unseen", "kept"});
}

TEST_CASE("a group that both racks create skips the entries of neither") {
  Pair racks;
  racks.a("XGROUP DESTROY s g");
  racks.heal();
  racks.a("XGROUP CREATE s g $");
  racks.a("XADD s * v a");
  racks.tick();
  racks.b("XADD s * v before");
  racks.b("XGROUP CREATE s g $");
  racks.heal();
  CHECK(read(racks.b) == Texts{"a"});
}

TEST_CASE("a delivery that races with the removal of its group or stream stays pending") {
  for (const char* removal : {"XGROUP DELCONSUMER s g c", "XGROUP DESTROY s g", "DEL s"}) {
    CAPTURE(removal);
    Pair racks;
    racks.a("XADD s 1-1 v a");
    racks.a("XGROUP CREATECONSUMER s g c");
    racks.heal();
    racks.tick();
    racks.a(removal);
    racks.tick();
    CHECK(read(racks.b) == Texts{"a"});
    racks.heal();
    CHECK(racks.a("XACK s g 1-1") == ":1\r\n");
    racks.heal();
  }
}

TEST_CASE("a poll that finds nothing writes nothing") {
  Pair racks;
  read(racks.a);
  racks.heal();
  racks.a.client.now_ms += 5000;
  CHECK(read(racks.a).empty());
  CHECK(racks.a.written.empty());
}

TEST_CASE("a position stays small when entries are deleted, also on a node that was filled") {
  Pair racks;
  for (int i = 1; i <= 2000; ++i) racks.a("XADD s " + std::to_string(i) + " v x");
  for (int i = 1; i <= 2000; i += 2) racks.a("XDEL s " + std::to_string(i));
  racks.a.written.clear();
  racks.b.pull(racks.a);
  read(racks.b, 1);
  CHECK(racks.b.written.back().frame.size() < 200);
}

TEST_CASE("the tombstones of entries and acknowledgements are collected") {
  Pair racks;
  for (int i = 1; i <= 50; ++i) {
    racks.a("XADD s MAXLEN 5 " + std::to_string(i) + " v x");
    read(racks.a);
    racks.a("XACK s g " + std::to_string(i));
  }
  racks.heal();
  CHECK(racks.b.replica.counts().tombstones() == 45 + 50);
  racks.b.collect(racks.b.replica.clock().last());
  CHECK(racks.b.replica.counts().tombstones() == 0);
  racks.heal();
}

TEST_CASE("whatever the order of frames, each entry is delivered, and once if one node serves") {
  constexpr size_t kNodes = 3;
  for (uint32_t seed = 1; seed <= 60; ++seed) {
    CAPTURE(seed);
    std::mt19937 random(seed);
    const bool one_serves = seed % 2 == 0;
    std::array<ReplicaNode, kNodes> nodes{ReplicaNode(1), ReplicaNode(2), ReplicaNode(3)};
    std::array<Texts, kNodes> inboxes;
    const auto send = [&](size_t from) {
      for (const auto& each : std::exchange(nodes[from].written, {})) {
        for (size_t to = 0; to < kNodes; ++to) {
          if (to != from) inboxes[to].push_back(each.frame);
        }
      }
    };
    const auto receive = [&](size_t to, size_t count) {
      std::ranges::shuffle(inboxes[to], random);
      for (; count > 0 && !inboxes[to].empty(); --count, inboxes[to].pop_back()) {
        REQUIRE(nodes[to].receive(inboxes[to].back()).refused == "");
      }
    };
    const auto settle = [&] {
      for (size_t i = 0; i < kNodes; ++i) send(i);
      for (size_t i = 0; i < kNodes; ++i) receive(i, SIZE_MAX);
    };
    for (ReplicaNode& node : nodes) node.slots = {node.client.keyspace().hash("s").slot()};
    nodes[0]("XGROUP CREATE s g 0 MKSTREAM");
    settle();

    std::map<std::string, int> deliveries;
    for (int step = 0; step < 400; ++step) {
      const size_t i = random() % kNodes;
      for (ReplicaNode& node : nodes) node.client.now_ms += step % 3 == 0 ? 1 : 0;
      if (random() % 2 == 0) {
        deliveries[std::to_string(step)] = 0;
        nodes[i]("XADD s * v " + std::to_string(step));
      } else if (i == 0 || !one_serves) {
        for (const std::string& value : read(nodes[i], static_cast<int>(random() % 4)))
          ++deliveries[value];
      }
      send(i);
      if (random() % 3 == 0) receive(random() % kNodes, random() % 12);
      if (random() % 100 == 0) nodes[i].pull(nodes[(i + 1) % kNodes]);
    }
    settle();
    for (const std::string& value : read(nodes[seed % kNodes])) CHECK(++deliveries[value] == 1);
    settle();
    for (const auto& [value, count] : deliveries) REQUIRE((one_serves ? count == 1 : count >= 1));
    for (ReplicaNode& node : nodes) {
      CHECK(node.describe() == nodes[0].describe());
      CHECK(node.digest() == nodes[0].digest());
    }
    for (ReplicaNode& node : nodes) CHECK(read(node).empty());
  }
}

TEST_CASE("thousands of late entries are delivered by one rack and known as such by the other") {
  constexpr size_t kCount = 5000;
  Pair racks;
  for (size_t i = 0; i < kCount; ++i) racks.b("XADD s * v late");
  racks.tick();
  racks.a("XADD s * v early");
  read(racks.a);
  racks.heal();
  CHECK(read(racks.a, 3000).size() == 3000);
  racks.heal();
  CHECK(read(racks.b).size() == kCount - 3000);
}

TEST_CASE("releases and producers are replicated, and raise the disk's format") {
  for (const char* line : {"XNACK s g FAIL IDS 1 1 FORCE", "XADD s IDMP p m * v 2"}) {
    Pair pair;
    pair.a("XADD s 1 v 1");
    CHECK_FALSE(pair.a.replica.has_had(Type{kFirstAddedType}));
    pair.a(line);
    ship(pair.a, pair.b);
    CHECK(pair.a("DUMP s") == pair.b("DUMP s"));
    CHECK(pair.a.replica.has_had(Type{kFirstAddedType}));
    CHECK(pair.b.replica.has_had(Type{kFirstAddedType}));
  }
}

}  // namespace dyno::stream_merge_test
