// SPDX-License-Identifier: Apache-2.0
//
// What this node knows about the ring at present. RingNode has the answers. Any thread.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "ring/core/topology.h"
#include "ring/core/view.h"

namespace dyno {

struct ClusterMap;

class RingState {
 public:
  // That of view(). Code on a lane's thread uses Lane::topology(), which may be older. Nodes are
  // never dropped from it, so what is asked for later has an entry for each of its nodes.
  [[nodiscard]] virtual SharedTopology topology() const = 0;
  [[nodiscard]] virtual NodeIndex self() const = 0;
  [[nodiscard]] virtual SharedView view() const = 0;
  // The name of a key whose token the node owns, or has owned last.
  [[nodiscard]] virtual std::string probe_of(NodeIndex node) const = 0;
  // The racks, including this node's own, known to have applied all that this node wrote before its
  // clock showed this stamp. Also makes the lanes look again, so ask repeatedly.
  [[nodiscard]] virtual RackSet racks_with(Stamp stamp) const = 0;
  // The nodes' addresses, as far as this node knows.
  [[nodiscard]] virtual std::vector<PeerAddress> addresses() const = 0;
  // What clients of Redis Cluster see; null unless ring.redis_cluster is set.
  [[nodiscard]] virtual std::shared_ptr<const ClusterMap> cluster_map() const = 0;

 protected:
  ~RingState() = default;
};

}  // namespace dyno
