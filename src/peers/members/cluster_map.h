// SPDX-License-Identifier: Apache-2.0
//
// How clients of Redis Cluster see a ring: each slot belongs to one node of this data center.
//
// A slot is shown at the node that runs its writes, so that requests run where they arrive. If any
// replica does, all racks share the load (Topology::preferred_rack()). When nodes come and go, the
// map changes, and MOVED has clients read the new one.
//
// Clients expect a node to be either a master or the replica of one master. So only a node without
// slots is a replica: of the master with which it shares most.
//
// Immutable once made.
#pragma once

#include <string>
#include <vector>

#include "engine/keyspace/keyspace.h"
#include "ring/coordinator/level_rules.h"
#include "ring/core/range_set.h"
#include "ring/core/view.h"

namespace dyno {

struct Identity;

struct ClusterMap {
  static constexpr size_t kNobody = SIZE_MAX;
  // A node sends no MOVED for so long after its slots have changed. The other node may not know of
  // that yet, and send the client back.
  static constexpr int64_t kSettleUs = 1'000'000;

  struct Node {
    std::string id;  // 40 hexadecimal digits, derived from its place in the ring.
    ClientAddress clients;
    uint16_t peer_port = 0;
    bool is_self = false;
    bool is_up = false;
    NodeIndex index = kNoNode;  // In the ring.
    size_t master = kNobody;    // Of a replica: a place in `nodes`.
  };
  struct Range {
    SlotIndex first = 0;
    SlotIndex last = 0;
    size_t node = 0;
  };

  [[nodiscard]] static ClusterMap of_ring(const Topology& topology, const Identity& identity,
                                          const View& view, const LevelRule& of_writes);
  // The nodes of the data center, without slots and masters.
  [[nodiscard]] static std::vector<Node> nodes_of(const Topology& topology,
                                                  const Identity& identity, const View& view);
  // For a node without a ring.
  [[nodiscard]] static ClusterMap of_one(std::string id, ClientAddress clients);

  [[nodiscard]] size_t self() const;
  // Null if no node serves the slot.
  [[nodiscard]] const Node* node_of(SlotIndex slot) const;
  [[nodiscard]] bool has_slots(size_t place) const;
  // The number of slots that some node serves.
  [[nodiscard]] size_t served() const;
  // The places of the replicas of the node at this place.
  [[nodiscard]] std::vector<size_t> replicas_of(size_t master) const;
  // The slots that are not shown at the node at this place.
  [[nodiscard]] Keyspace::SlotBits all_but(size_t master) const;
  // The slots that commands over all keys leave to other nodes. A replica has its master's, so a
  // client that still takes it for the master misses no keys.
  [[nodiscard]] Keyspace::SlotBits hidden() const;
  // The tokens of the other slots.
  [[nodiscard]] RangeSet shard() const;

  int64_t since_us = 0;  // The node has had these slots since then, by the monotonic clock.
  std::vector<Node> nodes;
  std::vector<Range> ranges;  // Ascending; without slots that no node serves.
};

}  // namespace dyno
