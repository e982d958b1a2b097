// SPDX-License-Identifier: Apache-2.0
//
// The shortcuts for plain strings, counters, fields and lists against the general rules: two pairs
// of replicas go through the same history, one pair without them.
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
const Commands kCountingFields = {
    {"HINCRBY", "", "field:1", "1"},
    {"HINCRBY", "", "field:2", "-300"},
    {"HINCRBY", "", "field:2", "0"},
    {"HINCRBY", "", "other", "4000000000000000000"},
    {"HINCRBY", "", std::string(230, 'l'), "7"},
    {"HINCRBY", "", std::string(235, 'm'), "70000"},
    {"HINCRBYFLOAT", "", "field:1", "0.5"},
    {"HSET", "", "field:1", "5"},
    {"HSET", "", "a", "text"},
    {"HSET", "", "b", "1", "c", "2"},
    {"HSET", "", "d", "1", "e", "2", "f", "3", "g", "4", "h", "5", "i", "6", "j", "7"},
    {"HDEL", "", "field:2"},
    {"HPEXPIRE", "", "9", "FIELDS", "1", "field:1"},
    {"PEXPIRE", "", "9"},
    {"PEXPIRE", "", "5000"},
    {"SET", "", "7"},
    {"DEL", ""},
};
const Commands kPushing = {
    {"LPUSH", "", "a"},
    {"LPUSH", "", "b"},
    {"RPUSH", "", "c"},
    {"RPUSH", "", "d"},
    {"LPUSH", "", "e", "f"},
    {"LINSERT", "", "AFTER", "c", "g"},
    {"LSET", "", "0", "h"},
    {"RPOP", ""},
    {"RPOPLPUSH", "", "{t}a"},
    {"PEXPIRE", "", "9"},
    {"PEXPIRE", "", "5000"},
    {"SET", "", "7"},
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
  for (uint32_t seed = 0; seed < seeds_of(200); ++seed) {
    Pair fast(true);
    Pair general(false);
    fast.random = general.random = std::mt19937(seed);
    const Commands& commands =
        *std::array{&kSetting, &kCounting, &kCountingFields, &kPushing}[seed % 4];
    for (int step = 0; step < 400; ++step) {
      CAPTURE(seed);
      CAPTURE(step);
      REQUIRE(fast.step(commands) == general.step(commands));
    }
  }
}

TEST_CASE("with one writer, the shortcut takes a key through all forms of its record") {
  const Commands firsts{{"INCR", ""}, {"SET", "", "7"}, {"SET", "", "7", "EX", "9000"}};
  const Commands increments{{"INCR", ""}, {"DECRBY", "", "300"}, {"INCRBY", "", "0"}};
  const Commands large{{"INCRBY", "", "1000000000000000"}};
  const Commands pushes(kPushing.begin(), kPushing.begin() + 4);
  const Commands fields(kCountingFields.begin(), kCountingFields.begin() + 3);
  for (uint32_t seed = 0; seed < 24; ++seed) {
    const Commands& commands = *std::array{&increments, &large, &pushes, &fields}[seed % 4];
    const auto history = [&](bool has_shortcut) {
      Pair pair(has_shortcut);
      pair.random.seed(seed);
      auto& [origin, replica] = pair.nodes;
      std::vector<std::string> seen;
      for (uint32_t step = 0; step < 200; ++step) {
        for (ReplicaNode& each : pair.nodes) each.client.now_ms += step * step % 1000;
        std::vector<std::string> words = commands[pair.random() % commands.size()];
        if (step == 0 && seed % 4 < 2) words = firsts[seed % firsts.size()];
        if (step == seed && seed >= 12) words = {"EXPIRE", "", "9000"};
        words[1] = kKeys[0];
        origin.run(words);
        replica.receive(origin.written.back().frame);
        REQUIRE(replica.damaged_slot() == -1);
        REQUIRE(origin.version(kKeys[0]) == replica.version(kKeys[0]));
        REQUIRE(origin.run({"DUMP", kKeys[0]}) == replica.run({"DUMP", kKeys[0]}));
        FrameWriter state;
        replica.read_key(0, kKeys[0], &state);
        seen.push_back(origin.written.back().frame + std::string(state.finish()));
      }
      return seen;
    };
    CAPTURE(seed);
    REQUIRE(history(true) == history(false));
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
  for (const char* command : {"SET key value", "HSET key field value", "INCR key",
                              "HINCRBY key field 1", "LPUSH key item"}) {
    Pair pair(true);
    auto& [origin, replica] = pair.nodes;
    for (int i = 0; i < 3; ++i) {
      for (ReplicaNode& each : pair.nodes) each.client.now_ms += 100'000;
      origin(command);
      replica.receive(origin.written.back().frame);
    }
    CHECK(replica("OBJECT IDLETIME key") == ":0\r\n");
  }
}

}  // namespace
}  // namespace dyno::plain_string_test
