// SPDX-License-Identifier: Apache-2.0
//
// The digest that writes keep up is the one that the keys give, after each step of short histories
// of two keys. They are dense in what meets least often otherwise: counters, their deadlines,
// changes of type, and flushes of one database. A wrong digest loses no data, but its slot is
// compared in vain for as long as the process runs.
#include <doctest/doctest.h>

#include <array>
#include <random>
#include <string>
#include <vector>

#include "tests/support/quick_run.h"
#include "tests/support/replica_node.h"

namespace dyno::slot_digest_test {
namespace {

// K and L stand for the keys, F for a field, T for a time to live.
constexpr std::array kSteps = {"HINCRBY K F 1",
                               "HINCRBY K F 1",
                               "HINCRBY K F 1",
                               "HSET K F 7",
                               "HDEL K F",
                               "HDEL K a b",
                               "HPEXPIRE K T FIELDS 1 F",
                               "HPEXPIRE K T FIELDS 1 F",
                               "HPERSIST K FIELDS 1 F",
                               "HGETALL K",
                               "ZINCRBY K 1 F",
                               "ZADD K 3 F",
                               "ZREM K F",
                               "ZUNIONSTORE K 2 K L",
                               "SORT L BY nosort STORE K",
                               "INCR K",
                               "INCR K",
                               "SET K 5",
                               "DEL K",
                               "PEXPIRE K T",
                               "PEXPIREAT K 5",
                               "PERSIST K",
                               "RENAME K L",
                               "COPY K L REPLACE",
                               "FLUSHDB",
                               "MSET {t}a 1 {t}b 1 {t}c 1",
                               "evict",
                               "wait",
                               "wait",
                               "receive",
                               "receive",
                               "receive",
                               "receive",
                               "pull",
                               "collect"};

class History {
 public:
  explicit History(uint32_t seed) : random_(seed) {
    for (ReplicaNode& node : nodes_) node.slots = {node.client.keyspace().hash("{t}").slot()};
    if (seed % 2 != 0) return;
    // A flush then has to tell the databases apart. The nodes share the process' counts of keys, so
    // nothing else may happen in that database.
    nodes_[0].client.session().db = 1;
    REQUIRE(nodes_[0]("SET {t}0 v") == "+OK\r\n");
    nodes_[0].client.session().db = 0;
  }

  // False if a digest is wrong afterwards.
  bool step() {
    const size_t at = random_() % 2;
    ReplicaNode& node = nodes_[at];
    const std::string step = fill_in(kSteps[random_() % kSteps.size()]);
    text += std::to_string(at) + ": " + step.substr(0, 40) + "\n";
    if (step == "evict") {
      node.evict("{t}0");
    } else if (step == "wait") {
      for (ReplicaNode& each : nodes_) each.client.now_ms += 100;
    } else if (step == "receive") {
      receive(at, 1 + random_() % 4);
    } else if (step == "pull") {
      node.pull(nodes_[1 - at]);
    } else if (step == "collect") {
      for (size_t each : {0, 1}) receive(each, SIZE_MAX);
      node.collect(first_stamp_of(node.client.now_ms));
    } else {
      (void)node(step);
    }
    for (ReplicaNode& each : nodes_) ++each.client.now_ms;
    return nodes_[0].damaged_slot() == -1 && nodes_[1].damaged_slot() == -1;
  }

  std::string text;

 private:
  std::string fill_in(const std::string& step) {
    // The long name does not fit into few_counters.h.
    const std::array<std::string, 4> fields = {"a", "a", "b", std::string(600, 'c')};
    const uint32_t key = random_() % 4 == 0 ? 1 : 0;
    std::vector<std::string> words;
    REQUIRE(split_words(step, &words));
    std::string line;
    for (std::string& word : words) {
      if (word == "K" || word == "L") word = "{t}" + std::to_string(word == "K" ? key : 1 - key);
      if (word == "F") word = fields[random_() % fields.size()];
      if (word == "T") word = random_() % 2 == 0 ? "50" : "100000";
      line += (line.empty() ? "" : " ") + word;
    }
    return line;
  }
  void receive(size_t at, size_t count) {
    auto& written = nodes_[1 - at].written;
    for (; count > 0 && !written.empty(); --count) {
      (void)nodes_[at].receive(written.front().frame);
      written.erase(written.begin());
    }
  }

  std::mt19937 random_;
  std::array<ReplicaNode, 2> nodes_{ReplicaNode(1), ReplicaNode(2)};
};

TEST_CASE("a slot's digest is that of its keys after each step") {
  constexpr uint32_t kSeeds = 300;
  constexpr int kStepsEach = 80;
  for (uint32_t seed = 1; seed <= seeds_of(kSeeds); ++seed) {
    History history(seed);
    bool is_right = true;
    for (int i = 0; i < kStepsEach && is_right; ++i) is_right = history.step();
    CHECK_MESSAGE(is_right, "seed ", seed, "\n", history.text);
  }
}

}  // namespace
}  // namespace dyno::slot_digest_test
