// SPDX-License-Identifier: Apache-2.0
//
// Whether a ring may have data that not every release knows, such as streams. A node of an older
// release would refuse their frames, and every write behind those. So none are created while such
// a node may be in the ring.
//
// A node that this process has not met counts as such a node, unless a peer has met all nodes or
// has such data already, or no writes are kept for it.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "engine/keyspace/entry.h"
#include "protocol/link_messages.h"
#include "ring/core/topology.h"
#include "ring/core/view.h"

namespace dyno {

struct GatedFeature {
  Feature knows;
  Feature has;
  bool is_known_beyond_epoch_0;  // No release without it changes the members of its ring.
  std::string_view things;       // For errors, as is the next.
  std::string_view thing;
};
inline constexpr GatedFeature kStreamsFeature{kKnowsStreams, kHasStreams, true, "streams",
                                              "stream"};
inline constexpr GatedFeature kFurtherDatabasesFeature{
    kKnowsFurtherDatabases, kHasFurtherDatabases, false, "databases beyond 15", "such database"};

// Thread-safe.
class FeatureSupport {
 public:
  FeatureSupport(const GatedFeature& feature, NodeIndex self);

  // The node has said hello, with these bits of Feature.
  void greeted(NodeIndex node, uint64_t features);

  // This node or a peer has met all nodes, and all know the feature.
  [[nodiscard]] bool is_everywhere(const Topology& topology) const;
  // The error for a command that would create such data; empty if it may. `view` is of `topology`.
  [[nodiscard]] std::string refusal(const Topology& topology, const View& view, bool has_had) const;

 private:
  enum class Release : uint8_t { kUnknown, kWithout, kWith };

  // kWith also for a node that does not matter.
  [[nodiscard]] Release release_of(const Topology& topology, NodeIndex node) const;

  const GatedFeature feature_;
  std::vector<std::atomic<Release>> releases_;  // By node.
  std::atomic<bool> peer_has_{false};
};

// The same for each type that is made of parts. Thread-safe.
class TypeSupport {
 public:
  explicit TypeSupport(NodeIndex self);

  // REQUIRES, for both: has_parts(type).
  [[nodiscard]] static GatedFeature feature_of(Type type);
  [[nodiscard]] const FeatureSupport& of(Type type) const { return by_type_.at(type); }

  void greeted(NodeIndex node, uint64_t features);

 private:
  std::map<Type, FeatureSupport> by_type_;
};

}  // namespace dyno
