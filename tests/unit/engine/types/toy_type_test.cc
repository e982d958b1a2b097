// SPDX-License-Identifier: Apache-2.0
//
// Generic code replicates, repairs, stores and exports a type that it has never heard of.
#include "tests/toy/toy_type.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <deque>
#include <random>
#include <string>
#include <vector>

#include "engine/replica/delta/delta_kinds.h"
#include "engine/types/dump.h"
#include "engine/types/rdb_module.h"
#include "tests/support/cold_values.h"
#include "tests/support/folded_log.h"
#include "tests/support/replica_node.h"

namespace dyno::toy_type_test {
namespace {

using toy::kToy;

std::shared_ptr<const CommandTable> commands() {
  static const auto kTable = [] {
    register_type(toy::kToyType);
    auto table = std::make_shared<CommandTable>();
    for (const auto& family : kEngineFamilies) table->add(family);
    toy::kToyType.add_commands(*table);
    return table;
  }();
  return kTable;
}

const std::string kKeys[] = {"{t}a", "{t}b"};

struct Node {
  explicit Node(uint8_t rack, uint32_t seed = 1) : node(rack, 1, commands()), log(seed) {
    node.slots.clear();
    for (const std::string& key : kKeys)
      node.slots.push_back(node.client.keyspace().hash(key).slot());
    node.slots.erase(std::unique(node.slots.begin(), node.slots.end()), node.slots.end());
    node.replica.set_log(&log);
  }

  std::string operator()(std::string_view line) { return node(line); }
  std::string shown() {
    std::string text;
    for (const std::string& key : kKeys) {
      text += node("TOY.ALL " + key) + node("GET " + key) + node("PEXPIRETIME " + key);
    }
    return text;
  }
  // Gives the other what this one has written since the last time.
  void tell(Node& other) {
    for (const auto& each : std::exchange(node.written, {})) {
      REQUIRE(other.node.receive(each.frame).refused == "");
    }
  }
  void restart_as(Node& next) {
    next.node.client.now_ms = node.client.now_ms;
    log.replay([&](std::string_view frame) { REQUIRE(next.node.load(frame, 2) == ""); });
  }

  ReplicaNode node;
  FoldedLog log;
};

void check_equal(Node& a, Node& b) {
  REQUIRE(a.shown() == b.shown());
  REQUIRE(a.node.digest() == b.node.digest());
  REQUIRE(b.node.damaged_slot() == -1);
}

std::string draw_command(std::mt19937& random) {
  const size_t index = random() % 2;
  const std::string& key = kKeys[index];
  const std::string cell = " c" + std::to_string(random() % 3);
  const auto kind = random() % 40;
  if (kind < 7) return "TOY.NEW " + key;
  if (kind < 26) return "TOY.SET " + key + cell + " v" + std::to_string(random() % 100);
  if (kind < 33) return "TOY.DEL " + key + cell;
  const std::string others[] = {"DEL " + key,
                                "DEL " + key,
                                "SET " + key + " text",
                                "EXPIRE " + key + " 1000",
                                "RENAME " + key + " " + kKeys[1 - index],
                                "COPY " + key + " " + kKeys[1 - index] + " REPLACE",
                                random() % 4 == 0 ? "FLUSHDB" : "PERSIST " + key};
  return others[kind - 33];
}

// Three replicas write, and get each other's frames late, twice and in any order.
void run_history(uint32_t seed, std::deque<Node>& nodes) {
  std::mt19937 random(seed);
  std::vector<std::string> frames;
  for (int step = 0; step < 60; ++step) {
    for (Node& each : nodes) ++each.node.client.now_ms;
    ReplicaNode& node = nodes[random() % nodes.size()].node;
    (void)node(draw_command(random));
    if (random() % 40 == 0) node.evict(kKeys[random() % 2]);
    for (auto& each : std::exchange(node.written, {})) frames.push_back(std::move(each.frame));
    for (int i = 0; i < 4 && !frames.empty(); ++i) {
      const size_t back = random() % std::min<size_t>(frames.size(), 6);
      ReplicaNode& to = nodes[random() % nodes.size()].node;
      REQUIRE(to.receive(frames[frames.size() - 1 - back]).refused == "");
      REQUIRE(to.damaged_slot() == -1);
    }
  }
  for (Node& each : nodes) {
    std::shuffle(frames.begin(), frames.end(), random);
    for (const std::string& frame : frames) REQUIRE(each.node.receive(frame).refused == "");
  }
}

}  // namespace

TEST_CASE("replicas converge, and repair, collection and a restart keep what they show") {
  for (uint32_t seed = 1; seed <= 40; ++seed) {
    CAPTURE(seed);
    std::deque<Node> nodes;
    for (uint8_t rack = 1; rack <= 3; ++rack) nodes.emplace_back(rack, seed);
    run_history(seed, nodes);
    check_equal(nodes[0], nodes[1]);
    check_equal(nodes[0], nodes[2]);

    Node repaired(4);
    repaired.node.client.now_ms = nodes[0].node.client.now_ms;
    repaired.node.pull(nodes[0].node);
    check_equal(nodes[0], repaired);

    nodes[1].node.collect(nodes[1].node.replica.clock().last());
    check_equal(nodes[0], nodes[1]);
    Node restarted(2);
    nodes[1].restart_as(restarted);
    check_equal(nodes[0], restarted);
  }
}

TEST_CASE("a part waits for its root, also over a restart and a repair") {
  Node a(1), b(2), restarted(2), repaired(3);
  a("TOY.NEW {t}a");
  const std::string root = std::exchange(a.node.written, {}).at(0).frame;
  a("TOY.SET {t}a x 1");
  a.tell(b);
  CHECK(b("EXISTS {t}a") == ":0\r\n");
  CHECK(b.node.digest() == Digest{});
  b.restart_as(restarted);
  repaired.node.pull(b.node);
  for (Node* each : {&b, &restarted, &repaired}) {
    REQUIRE(each->node.receive(root).refused == "");
    check_equal(a, *each);
  }
}

TEST_CASE("a deletion wins over a later write that had not seen it, and leaves nothing") {
  Node a(1), b(2);
  a("TOY.NEW {t}a");
  a.tell(b);
  b("DEL {t}a");
  a.node.client.now_ms += 10;
  a("TOY.SET {t}a x 1");
  a.tell(b);
  b.tell(a);
  CHECK(a("EXISTS {t}a") == ":0\r\n");
  check_equal(a, b);
  b.node.collect(b.node.replica.clock().last());
  CHECK(b.node.replica.counts().records.load() == 0);
  CHECK(b.log.bytes() == 0);
}

TEST_CASE("a value expires on all replicas") {
  Node a(1), b(2);
  for (const char* line : {"TOY.NEW {t}a", "PEXPIRE {t}a 50", "TOY.SET {t}a x 1"}) a(line);
  a.tell(b);
  CHECK(b("PTTL {t}a") == ":50\r\n");
  for (Node* each : {&a, &b}) each->node.client.now_ms += 50;
  CHECK(b("EXISTS {t}a") == ":0\r\n");
  check_equal(a, b);
}

TEST_CASE("a large value is repaired in parts, and the disk keeps only its latest cells") {
  Node a(1), b(2);
  a("TOY.NEW {t}a");
  for (int i = 0; i < 600; ++i) a("TOY.SET {t}a c" + std::to_string(i % 30) + " value");
  CHECK(a.log.bytes() < 30 * 40);
  std::string place;
  int parts = 0;
  do {
    FrameWriter frame;
    a.node.locked("{t}a", [&] {
      export_part(a.node.replica, 0, "{t}a", a.node.client.now_ms, 200, &place, &frame);
    });
    REQUIRE(b.node.receive(frame.finish(), FrameOrigin::kState).refused == "");
    ++parts;
  } while (!place.empty());
  CHECK(parts > 3);
  check_equal(a, b);
}

TEST_CASE("a value on disk keeps its type, and comes back for a merge") {
  Node a(1), b(2);
  ColdValues cold(b.node.client, &b.node.replica);
  b.node.bring_back = [&] { cold.bring_back_wanted(); };
  for (const char* line : {"TOY.NEW {t}a", "TOY.SET {t}a x 1", "EXPIRE {t}a 100"}) a(line);
  a.tell(b);
  REQUIRE(cold.chill("{t}a"));
  CHECK(b("TYPE {t}a") == "+dyno-toy0\r\n");
  a("TOY.SET {t}a y 2");
  a.tell(b);
  CHECK(b("TOY.ALL {t}a") == bulk_reply("x=1;y=2;"));
  check_equal(a, b);
}

TEST_CASE("a node that was alone gives its values to replicas") {
  Node a(1), b(2);
  a.node.client.executor().set_recorder(nullptr);
  for (const char* line : {"TOY.NEW {t}a", "TOY.SET {t}a x 1", "EXPIRE {t}a 100"}) a(line);
  a.node.replica.begin_adoption(a.node.client.now_ms);
  a.node.client.executor().set_recorder(&a.node.origin);
  for (const SlotIndex slot : a.node.slots) a.node.replica.adopt(slot);
  b.node.pull(a.node);
  CHECK(b("TOY.ALL {t}a") == bulk_reply("x=1;"));
  check_equal(a, b);
}

TEST_CASE("DUMP and RESTORE use the form of a module, and refuse what is not whole") {
  Node a(1), b(2);
  for (const char* line : {"TOY.NEW {t}a", "TOY.SET {t}a x 1"}) a(line);
  const std::string payload = elements_of("*1\r\n" + a("DUMP {t}a")).at(0);
  CHECK(a.node.run({"RESTORE", "{t}b", "0", payload}) == "+OK\r\n");
  a.tell(b);
  CHECK(b("TOY.ALL {t}b") == bulk_reply("x=1;"));
  CHECK(b("SCAN 0 TYPE dyno-toy0 COUNT 100000").find("{t}b") != std::string::npos);

  const auto restore = [&](std::string object) {
    seal_payload(&object, 8);
    return a.node.run({"RESTORE", "other", "0", object});
  };
  const std::string object(*checked_object(payload));
  for (size_t size = 1; size < object.size(); ++size) {
    CHECK(restore(object.substr(0, size)) == "-ERR Bad data format\r\n");
  }
  CHECK(restore(object + '\0') == "-ERR Bad data format\r\n");
  std::string unknown;
  (void)ModuleWriter("dyno-toy1", 1, &unknown).finish();
  CHECK(restore(unknown) == "-ERR Bad data format\r\n");
}

TEST_CASE("no key of the type is created while the ring refuses it") {
  Node a(1);
  a("TOY.NEW {t}a");
  const std::string payload = elements_of("*1\r\n" + a("DUMP {t}a")).at(0);
  a.node.replica.type_refusal = [](Type type) { return type == kToy ? "ERR upgrade" : ""; };
  CHECK(a("TOY.NEW {t}b") == "-ERR upgrade\r\n");
  CHECK(a.node.run({"RESTORE", "{t}b", "0", payload}) == "-ERR upgrade\r\n");
  CHECK(a("XADD {t}b 1-1 f v") == bulk_reply("1-1"));
}

TEST_CASE("a frame is refused if its part is malformed, or of an unknown type") {
  Node a(1);
  const Stamp stamp = make_stamp(a.node.client.now_ms, 0, 2);
  const auto refusal = [&](Type type, Stamp born) {
    Fact fact = as_fact(type, {.name = "short", .stamp = stamp});
    fact.item.stamp = born;
    FrameWriter frame;
    frame.add(0, "k", fact);
    return a.node.receive(frame.finish()).refused;
  };
  CHECK(refusal(kToy, 0).ends_with("expected a part of the type dyno-toy0; got another"));
  CHECK(refusal(Type{20}, 0).ends_with("expected a type that this release knows; got 20"));
  CHECK(refusal(Type::kHash, 0).ends_with("expected a part of a type from 8 on; got 4"));
  CHECK(refusal(kToy, stamp + 256).find("a birth that is not later") != std::string::npos);
}

}  // namespace dyno::toy_type_test
