// SPDX-License-Identifier: Apache-2.0
//
// Collection keeps up with every busy key of a lane.
#include "src/peers/store/collector.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "src/peers/store/ring_store.h"
#include "tests/support/replica_node.h"

namespace dyno::collector_test {
namespace {

Topology one_node() {
  Topology topology;
  REQUIRE(Topology::make({{"dc", "r1", {0}, "host", 1}}, &topology).empty());
  return topology;
}

struct Collecting {
  Topology topology = one_node();
  ReplicaNode node{1};
  RingStore store{node.replica, topology, 0, [this] { return node.client.now_ms; }};
  Collector collector{node.replica, store.traits, 0, 1};

  // A counter goes in two steps, each of which needs a later horizon.
  void collect() {
    for (uint32_t look = 0; look < 3 * Collector::kLooksPerPass; ++look) {
      node.client.now_ms += 100;
      collector.look(first_stamp_of(node.client.now_ms - 50), node.client.now_ms);
    }
  }
};

TEST_CASE_FIXTURE(Collecting,
                  "slots with more to drop than one step does all go on beside the pass") {
  const auto slot_of = [&](const std::string& key) {
    return node.client.keyspace().hash(key).slot();
  };
  // The pass comes to each while the others are unfinished.
  std::vector<std::string> keys;
  for (int i = 0; keys.size() < 3; ++i) {
    if (slot_of("k" + std::to_string(i)) < 200) keys.push_back("k" + std::to_string(i));
  }
  for (const std::string& key : keys) {
    for (int i = 0; i < 20'000; ++i) (void)node("HINCRBY " + key + " f" + std::to_string(i) + " 1");
    (void)node("DEL " + key);
  }
  collect();
  for (const std::string& key : keys) CHECK(node.replica.word_of(slot_of(key), 0, key) == 0);
}

TEST_CASE_FIXTURE(Collecting,
                  "the counters of many keys with one tag go as soon as those of one key") {
  for (int i = 0; i < 100'000; ++i) {
    (void)node("INCR {t}" + std::to_string(i));
    (void)node("DEL {t}" + std::to_string(i));
  }
  collect();
  CHECK(node.replica.counts().tombstones() == 0);
}

TEST_CASE_FIXTURE(Collecting, "writes are refused while tombstones take half of the machine") {
  (void)node("SET k v");
  (void)node("DEL k");
  const int64_t bytes = node.replica.counts().tombstone_bytes;
  node.client.limits().machine_bytes = 2 * bytes;
  CHECK(!collector.take_refusal());
  node.client.limits().machine_bytes = bytes;
  CHECK(collector.take_refusal().value_or("").starts_with("OOM "));
  CHECK(!collector.take_refusal());
  collect();
  CHECK(collector.take_refusal() == "");
}

}  // namespace
}  // namespace dyno::collector_test
