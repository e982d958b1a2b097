// SPDX-License-Identifier: Apache-2.0
//
// While ranges move, a node has keys that it does not own. This tells the keyspace which, so that
// each key is counted at one node of a rack. It also tells clients that keep copies of values when
// the node stops hearing of some keys.
#pragma once

#include <atomic>
#include <cstdint>

#include "engine/keyspace/keyspace.h"
#include "ring/core/topology.h"

namespace dyno {

class OwnKeys {
 public:
  OwnKeys(Keyspace& keyspace, NodeIndex self) : keyspace_(keyspace), self_(self) {}

  // The steward's thread: before the lanes get an epoch, and regularly. `is_erasing`: keys may be
  // left of ranges that the node no longer holds.
  void follow(const Topology& topology, bool is_erasing);
  // Any thread. RingDocument::switched of the latest layout by which a command may have counted.
  [[nodiscard]] uint32_t switched() const { return switched_.load(); }

 private:
  Keyspace& keyspace_;
  const NodeIndex self_;
  RangeSet held_;
  RangeSet foreign_;
  std::atomic<uint32_t> switched_{0};
};

}  // namespace dyno
