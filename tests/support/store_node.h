// SPDX-License-Identifier: Apache-2.0
//
// A node's replica in a small ring, for the tests of the parts of its store.
#pragma once

#include <doctest/doctest.h>

#include <string>
#include <string_view>
#include <vector>

#include "src/peers/store/ring_store.h"
#include "tests/support/replica_node.h"

namespace dyno {

// A rack of two nodes, of which this is the first, and a rack of one.
struct StoreNode {
  static constexpr Token kMiddle = Token{1} << 31;

  StoreNode() {
    std::vector<NodeSpec> specs = {{"dc", "r1", {0}, "host", 1},
                                   {"dc", "r1", {kMiddle}, "host", 2},
                                   {"dc", "r2", {0}, "host", 3}};
    REQUIRE(Topology::make(specs, &topology).empty());
    while (!topology.owns(self, 0)) ++self;
  }
  Token token(std::string_view name) { return node.client.keyspace().hash(name).token; }
  // The first key of that name and a number which the node owns, or does not own.
  std::string key(const std::string& name, bool own) {
    int i = 0;
    while (topology.owns(self, token(name + std::to_string(i))) != own) ++i;
    return name + std::to_string(i);
  }
  Version version(const std::string& name) {
    return store().keys.version({0, name, token(name)}, true);
  }
  RingStore store() {
    return RingStore(node.replica, topology, self, [this] { return node.client.now_ms; });
  }

  Topology topology;
  NodeIndex self = 0;
  ReplicaNode node{1};
};

inline bool is_nothing(const Version& version) {
  return version.low == 0 && version.high == 0;
}

}  // namespace dyno
