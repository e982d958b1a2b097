// SPDX-License-Identifier: Apache-2.0
//
// How clients of Redis Cluster see a ring: each slot belongs to one node of this data center, and
// no node has replicas.
//
// A slot is shown at the node that runs its writes, so that requests run where they arrive. If any
// replica does, all racks share the load (Topology::preferred_rack()). When nodes come and go, the
// map changes. Clients with an old map are still served, since any node serves any key, unless
// ring.redirect has them read the new one.
//
// Immutable once made.
#pragma once

#include <string>
#include <vector>

#include "engine/keyspace/keyspace.h"
#include "ring/coordinator/level_rules.h"
#include "ring/core/view.h"

namespace dyno {

struct Identity;

struct ClusterMap {
  struct Node {
    std::string id;  // 40 hexadecimal digits, derived from its place in the ring.
    ClientAddress clients;
    uint16_t peer_port = 0;
    bool is_self = false;
    bool is_up = false;
  };
  struct Range {
    SlotIndex first = 0;
    SlotIndex last = 0;
    size_t node = 0;
  };

  [[nodiscard]] static ClusterMap of_ring(const Topology& topology, const Identity& identity,
                                          const View& view, const LevelRule& of_writes);
  // For a node without a ring.
  [[nodiscard]] static ClusterMap of_one(std::string id, ClientAddress clients);

  [[nodiscard]] size_t self() const;
  // Null if no node serves the slot.
  [[nodiscard]] const Node* node_of(SlotIndex slot) const;
  // The number of slots that some node serves.
  [[nodiscard]] size_t served() const;
  // The slots that commands over all keys leave to other nodes.
  [[nodiscard]] Keyspace::SlotBits hidden() const;

  int64_t since_us = 0;  // The node has had these slots since then, by the monotonic clock.
  std::vector<Node> nodes;
  std::vector<Range> ranges;  // Ascending; without slots that no node serves.
};

}  // namespace dyno
