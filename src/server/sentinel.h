// SPDX-License-Identifier: Apache-2.0
//
// The ring as clients of Redis Sentinel see it: one node of this data center is the master, the
// others are its replicas, and each is a Sentinel. Thread-safe.
//
// Any node serves any key, so nothing depends on all nodes naming the same master at one moment.
// It is the leader of the first group that has a majority, which saves requests a hop. A node that
// reaches no majority names none, so that clients ask another.
#pragma once

#include <cstdint>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "src/os/late_pointer.h"
#include "src/peers/members/cluster_map.h"

namespace dyno {

class Channels;
class RingNode;
struct Config;

class Sentinel {
 public:
  using Node = ClusterMap::Node;

  struct Picture {
    // Null if this node knows none.
    [[nodiscard]] const Node* master() const {
      return place == ClusterMap::kNobody ? nullptr : &nodes[place];
    }
    [[nodiscard]] bool is_master() const { return master() != nullptr && master()->is_self; }
    [[nodiscard]] const Node& self() const;
    // All but the master, and but those whose address is unknown.
    [[nodiscard]] std::vector<Node> replicas() const;

    std::string name;
    std::vector<Node> nodes;
    size_t place = ClusterMap::kNobody;  // Of the master.
    uint64_t epoch = 0;                  // The term of its leadership, if it leads.
  };

  Sentinel(const Config& config, Channels& channels, const std::string& run_id)
      : config_(config), channels_(channels), run_id_(run_id) {}

  void join_ring(RingNode& ring) { ring_.set(&ring); }

  // Also publishes what has changed since the last call, so call it regularly.
  Picture look();
  // With a master, if ROLE and its kin are to follow it: see sentinel.replica_role.
  [[nodiscard]] std::optional<Picture> roles();

 private:
  [[nodiscard]] Picture draw() const;
  void announce(const Picture& now, bool is_tls) const;

  const Config& config_;
  Channels& channels_;
  const std::string& run_id_;
  LatePointer<RingNode> ring_;

  std::mutex mutex_;
  std::vector<Node> last_nodes_;     // Guarded by mutex_, as is the next.
  std::optional<Node> last_master_;  // The last one that it has named.
};

}  // namespace dyno
