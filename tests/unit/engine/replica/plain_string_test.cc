// SPDX-License-Identifier: Apache-2.0
//
// The shortcuts for plain strings and counters against the general rules: two pairs of replicas go
// through the same history, one pair without them.
#include <doctest/doctest.h>

#include <array>
#include <random>
#include <string>
#include <vector>

#include "tests/support/quick_run.h"
#include "tests/support/replica_node.h"

namespace dyno::plain_string_test {
namespace {

constexpr std::array kKeys = {"{t}a", "{t}b", "{t}c"};
// The first five commands of each set are frequent.
using Commands = std::vector<std::vector<std::string>>;
const Commands kCounting = {
    {"INCR", ""},
    {"DECR", ""},
    {"INCRBY", "", "4000000000000000000"},
    {"DECRBY", "", "4000000000000000000"},
    {"INCRBY", "", "0"},
    {"INCRBYFLOAT", "", "0.5"},
    {"INCRBYFLOAT", "", "2"},
    {"INCRBYFLOAT", "", "0"},
    {"SET", "", "7"},
    {"PEXPIRE", "", "9"},
    {"PEXPIRE", "", "5000"},
    {"SADD", "", "member"},
    {"DEL", ""},
};
const Commands kSetting = {
    {"SET", "", "text"},
    {"SET", "", "7"},
    {"SET", "", "soon", "PX", "5"},
    {"SET", "", "late", "PX", "5000"},
    {"MSET", "", "one", "{t}a", "two"},
    // The rest take a key out of the shortcut's reach.
    {"SET", "", "kept", "KEEPTTL"},
    {"PEXPIRE", "", "9"},
    {"PERSIST", ""},
    {"RENAME", "", "{t}b"},
    {"APPEND", "", "more"},
    {"INCR", ""},
    {"SADD", "", "member"},
    {"DEL", ""},
};

struct Pair {
  explicit Pair(bool has_shortcut) {
    for (ReplicaNode& node : nodes) {
      node.replica.plant().no_shortcuts = !has_shortcut;
      node.slots = {node.client.keyspace().hash(kKeys[0]).slot()};
    }
  }

  // Takes a random step, and returns all that can be seen afterwards.
  std::string step(const Commands& commands) {
    const size_t index = random() % 2;
    ReplicaNode& node = nodes[index];
    const std::vector<ReplicaNode::Written>& others = nodes[1 - index].written;
    for (ReplicaNode& each : nodes) ++each.client.now_ms;
    if (random() % 16 == 0) node.collect(first_stamp_of(node.client.now_ms - 20));
    // Now and then a key that neither has seen.
    if (random() % 20 == 0) names.back() += 'x';
    std::string seen;
    if (random() % 2 == 0 || others.size() < 3) {
      const size_t choices = random() % 8 == 0 ? commands.size() : 5;
      std::vector<std::string> words = commands[random() % choices];
      words[1] = names[random() % names.size()];
      seen = node.run(words);
      if (!node.written.empty()) seen += node.written.back().frame;
    } else {
      const MergeOutcome outcome = node.receive(others[others.size() - 1 - random() % 3].frame);
      seen = std::to_string(outcome.dominated) + ' ' + std::to_string(outcome.to_pull.size());
    }
    REQUIRE(node.damaged_slot() == -1);
    for (const std::string& key : names) {
      FrameWriter state;
      node.read_key(0, key, &state);
      seen.append(node.run({"DUMP", key}))
          .append(state.finish())
          .append(std::to_string(node.version(key).low));
    }
    return seen + ' ' + std::to_string(node.replica.counts().conflicts[0]) + ' ' +
           std::to_string(node.replica.counts().records);
  }

  std::array<ReplicaNode, 2> nodes{ReplicaNode(1), ReplicaNode(2)};
  std::vector<std::string> names{kKeys.begin(), kKeys.end()};
  std::mt19937 random;
};

TEST_CASE("the shortcut gives the frames, states, versions and conflicts of the general rules") {
  for (uint32_t seed = 0; seed < seeds_of(100); ++seed) {
    Pair fast(true);
    Pair general(false);
    fast.random = general.random = std::mt19937(seed);
    const Commands& commands = seed % 2 == 0 ? kSetting : kCounting;
    for (int step = 0; step < 400; ++step) {
      CAPTURE(seed);
      CAPTURE(step);
      REQUIRE(fast.step(commands) == general.step(commands));
    }
  }
}

TEST_CASE("a fraction that a large sum has rounded away shows again on all replicas") {
  Pair pair(true);
  auto& [origin, replica] = pair.nodes;
  for (const char* command : {"SET k 0.25", "INCRBYFLOAT k 0.75", "INCRBY k 9000000000000000000",
                              "INCRBYFLOAT k -0.75", "DECRBY k 9000000000000000000"}) {
    origin(command);
    replica.receive(origin.written.back().frame);
  }
  CHECK(origin("GET k") == replica("GET k"));
}

TEST_CASE("a write of another replica is a use of its key, which eviction respects") {
  for (const char* command : {"SET key value", "HSET key field value", "INCR key"}) {
    Pair pair(true);
    auto& [origin, replica] = pair.nodes;
    for (int i = 0; i < 2; ++i) {
      for (ReplicaNode& each : pair.nodes) each.client.now_ms += 100'000;
      origin(command);
      replica.receive(origin.written.back().frame);
    }
    CHECK(replica("OBJECT IDLETIME key") == ":0\r\n");
  }
}

}  // namespace
}  // namespace dyno::plain_string_test
