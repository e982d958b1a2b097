// SPDX-License-Identifier: Apache-2.0
//
// The ring as clients of Redis Sentinel see it: one node of this data center is the master, the
// others are its replicas, and each is a Sentinel. Thread-safe.
//
// Any node serves any key, so nothing depends on all nodes naming the same master at one moment.
// It is the leader of the first group that has a majority, which saves requests a hop. A node that
// reaches no majority names none, so that clients ask another.
//
// Some libraries drop their connections at +switch-master, and send again what was unanswered. So
// while the former master still answers, all nodes go on naming it for a moment, in which it
// finishes what those have begun and holds the rest back (src/clients/resends.h).
#pragma once

#include <cstdint>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "src/clients/resends.h"
#include "src/os/late_pointer.h"
#include "src/peers/members/cluster_map.h"
#include "src/server/role_prompts.h"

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

  Sentinel(const Config& config, Channels& channels, const ClientRegistry& clients,
           const std::string& run_id)
      : config_(config), channels_(channels), run_id_(run_id), prompts_(channels, clients) {}

  void join_ring(RingNode& ring) { ring_.set(&ring); }

  // Also publishes what has changed since the last call, so call it regularly.
  Picture look();
  // The node whose replica this one is to call itself: that of CLUSTER, or with
  // sentinel.replica_role the master.
  [[nodiscard]] std::optional<Node> followed();
  // For a picture without a master: a node that may be better off than this one. Each call takes
  // the next.
  [[nodiscard]] Node guess_master(const Picture& picture);
  // How long clients need to move away, if this node begins to leave now.
  [[nodiscard]] int64_t moving_time_us();
  [[nodiscard]] SwitchHold& hold() { return hold_; }

 private:
  [[nodiscard]] Picture draw_single() const;
  [[nodiscard]] Picture draw(const View& view) const;
  [[nodiscard]] bool has_listeners() const;
  [[nodiscard]] bool shows_roles() const;
  void put_off_switch(const View& view, int64_t now_us, Picture* now);
  void prompt(const View& view, int64_t now_us, const Picture& now);
  void announce(const Picture& now, bool is_tls) const;

  const Config& config_;
  Channels& channels_;
  const std::string& run_id_;
  LatePointer<RingNode> ring_;
  SwitchHold hold_;

  std::mutex mutex_;
  std::vector<Node> last_nodes_;       // Guarded by mutex_, as is what follows.
  std::optional<Node> last_master_;    // The last one that it has named.
  int64_t switch_due_us_ = 0;          // 0: none is put off.
  std::vector<NodeIndex> last_heard_;  // The nodes that were not down.
  size_t guesses_ = 0;
  RolePrompts prompts_;
};

}  // namespace dyno
