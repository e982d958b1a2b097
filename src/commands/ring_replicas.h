// SPDX-License-Identifier: Apache-2.0
//
// A ring's replication in the terms of INFO and ROLE. An offset is a number of entries: those that
// the logs of this node's groups have committed, less those that a node has yet to apply.
#pragma once

#include <cstdint>
#include <vector>

#include "ring/core/address_book.h"

namespace dyno {

class RingNode;

struct RingReplicas {
  struct Replica {
    ClientAddress address;
    int64_t offset = 0;
  };

  // `ring` is null on a single node.
  [[nodiscard]] static RingReplicas of(const RingNode* ring, bool is_master);

  int64_t offset = 0;  // Of this node; 0 while it lacks data.
  // Of a master: a node of each other rack whose nodes are all up, since libraries pass their
  // number to WAIT. With ring.redis_cluster, only its replicas there.
  std::vector<Replica> online;
};

}  // namespace dyno
