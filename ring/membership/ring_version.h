// SPDX-License-Identifier: Apache-2.0
//
// The version of the peer protocol that all nodes of the ring have. A node would refuse a batch
// with data of a later version, and every write behind it. So none is created while such a node may
// be in the ring.
//
// A node that this process has not met may be one, unless a peer has met all nodes, such data
// exists already, or no writes are kept for it. Thread-safe: all lanes of a node share one.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/peer_version.h"
#include "ring/core/topology.h"
#include "ring/core/view.h"

namespace dyno {

class RingVersion {
 public:
  // Returns the version that this node's data needs. Called on any thread.
  using OfData = std::function<uint16_t()>;

  RingVersion(NodeIndex self, uint16_t own, OfData of_data);

  void greeted(NodeIndex node, const PeerTraits& traits);

  [[nodiscard]] uint16_t own() const { return own_; }
  // Of its latest greeting; 0 if there was none.
  [[nodiscard]] uint16_t of(NodeIndex node) const { return versions_[node].load(); }
  // What peers may assume of the nodes that they have not met.
  [[nodiscard]] uint16_t to_tell(const Topology& topology) const;
  // The error for a command that would create `things`, which came with the version `needed`; empty
  // if it may. `view` is of `topology`.
  [[nodiscard]] std::string refusal(uint16_t needed, std::string_view things,
                                    const Topology& topology, const View& view) const;

 private:
  static constexpr uint16_t kNotMet = 0;

  [[nodiscard]] uint16_t assumed() const;

  const uint16_t own_;
  const OfData of_data_;
  std::vector<std::atomic<uint16_t>> versions_;     // By node.
  std::atomic<uint16_t> told_{kPeerVersionOldest};  // The highest that a peer has told.
};

}  // namespace dyno
