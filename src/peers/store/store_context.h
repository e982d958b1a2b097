// SPDX-License-Identifier: Apache-2.0
//
// What the parts of one thread's store (ring_store.h) have in common: the replica, which all
// threads share, and the epoch that this thread has installed. The wall clock is a parameter, so
// that the simulator can have its own.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <utility>

#include "engine/replica/replica.h"
#include "ring/core/topology.h"
#include "ring/core/version.h"

namespace dyno {

[[nodiscard]] inline Digest digest_of(Version version) {
  return {version.low, version.high};
}
[[nodiscard]] inline Version version_of(Digest digest) {
  return {digest.low, digest.high};
}

class StoreContext {
 public:
  // In ms of Unix time.
  using WallClock = std::function<int64_t()>;

  StoreContext(Replica& replica, const Topology& topology, NodeIndex self, WallClock unix_ms)
      : replica_(replica), self_(self), unix_ms_(std::move(unix_ms)) {
    follow(std::make_shared<const Topology>(topology));
  }
  StoreContext(const StoreContext&) = delete;
  StoreContext& operator=(const StoreContext&) = delete;

  void follow(const SharedTopology& topology) {
    topology_ = topology;
    holds_all_ = topology_->node(self_).held == RangeSet{kAllTokens};
  }

  [[nodiscard]] Replica& replica() const { return replica_; }
  [[nodiscard]] const Topology& topology() const { return *topology_; }
  [[nodiscard]] NodeIndex self() const { return self_; }
  [[nodiscard]] bool holds_all() const { return holds_all_; }
  [[nodiscard]] int64_t unix_ms() const { return unix_ms_(); }

 private:
  Replica& replica_;
  const NodeIndex self_;
  const WallClock unix_ms_;
  SharedTopology topology_;
  bool holds_all_ = false;
};

}  // namespace dyno
