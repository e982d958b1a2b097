// SPDX-License-Identifier: Apache-2.0
//
// Replicas of a dictionary of suggestions converge, and the disk gives the same back.
#include <doctest/doctest.h>

#include <algorithm>
#include <random>
#include <string>
#include <vector>

#include "engine/search/suggest/entry_form.h"
#include "engine/types/data_type.h"
#include "tests/support/folded_log.h"
#include "tests/support/replica_node.h"

namespace dyno::suggestions_test {
namespace {

std::shared_ptr<const CommandTable> commands() {
  auto table = std::make_shared<CommandTable>();
  for (const auto& family : kEngineFamilies) table->add(family);
  data_type(suggest::kSuggestions).add_commands(*table);
  return table;
}

struct Node {
  Node(uint8_t rack, uint32_t seed) : node(rack, 1, commands()), log(seed) {
    node.slots = {node.client.keyspace().hash("k").slot()};
    node.replica.set_log(&log);
  }
  std::string shown() { return node("FT.SUGGET k t WITHSCORES WITHPAYLOADS"); }

  ReplicaNode node;
  FoldedLog log;
};

std::string draw_command(std::mt19937& random) {
  const std::string text = " k t" + std::to_string(random() % 3) + " ";
  const std::string number = std::to_string(random() % 9 + 1);
  const std::string all[] = {"FT.SUGADD" + text + number,
                             "FT.SUGADD" + text + number + " INCR",
                             "FT.SUGADD" + text + "1 PAYLOAD " + number,
                             "FT.SUGDEL" + text,
                             "FT.SUGDEL" + text,
                             random() % 2 == 0 ? "DEL k" : "SET k text"};
  return all[random() % std::size(all)];
}

TEST_CASE("suggestions converge in any order of writes, and after a restart") {
  Node a(1, 1);
  Node b(2, 2);
  std::mt19937 random(1);
  int filled = 0;
  for (int round = 0; round < 300; ++round) {
    for (int i = 0; i < 4; ++i) {
      a.node.client.now_ms = ++b.node.client.now_ms;
      (void)(random() % 2 == 0 ? a : b).node(draw_command(random));
    }
    for (const auto& [from, to] : {std::pair(&a, &b), std::pair(&b, &a)}) {
      auto written = std::exchange(from->node.written, {});
      std::shuffle(written.begin(), written.end(), random);
      for (const auto& each : written) REQUIRE(to->node.receive(each.frame).refused == "");
    }
    REQUIRE(a.shown() == b.shown());
    REQUIRE(a.node.digest() == b.node.digest());
    REQUIRE(b.node.damaged_slot() == -1);
    filled += a.shown().find("t1") != std::string::npos;
  }
  CHECK(filled > 30);
  Node next(1, 3);
  next.node.client.now_ms = a.node.client.now_ms;
  a.log.replay([&](std::string_view frame) { REQUIRE(next.node.load(frame, 2) == ""); });
  CHECK(next.shown() == a.shown());
  CHECK(next.node.digest() == a.node.digest());
}

}  // namespace
}  // namespace dyno::suggestions_test
