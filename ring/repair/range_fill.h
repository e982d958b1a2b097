// SPDX-License-Identifier: Apache-2.0
//
// Copies the ranges that this node gains, in the phase COPY of a change. Part of the steward.
//
// An acknowledged write may be at only one of the old holders, so the node pulls from all. A pull
// counts if it began when that holder had drained the earlier epochs: its later writes come by its
// streams. The nearest holders come first, so that the others only have to be compared with.
#pragma once

#include <cstdint>
#include <map>

#include "protocol/change_messages.h"
#include "ring/core/topology.h"
#include "ring/membership/membership.h"
#include "ring/repair/anti_entropy.h"

namespace dyno {

class RangeFill {
 public:
  RangeFill(const Topology& topology, NodeIndex self, const Membership& members,
            AntiEntropy& anti_entropy);

  // Another epoch is installed.
  void follow();
  // The node has dropped its data.
  void begin_anew();
  // Called with each heartbeat: demands what is still to be pulled.
  void look();
  void pulled(const AntiEntropy::Pulled& pulled);

  // Nothing may be pulled from the peer yet.
  [[nodiscard]] bool defers(NodeIndex node) const;
  // Only because of the order: a pull would count.
  [[nodiscard]] bool streams(NodeIndex node) const { return sources_.at(node).streams; }
  [[nodiscard]] bool is_done() const;
  [[nodiscard]] CopyCounts counts() const;

 private:
  struct Source {
    int distance = 0;    // 0: of this rack. 1: of this data center. 2: of another.
    uint64_t slots = 0;  // That it has to give.
    bool streams = false;
    bool is_pulled = false;
  };

  const Topology& topology_;
  const NodeIndex self_;
  const Membership& members_;
  AntiEntropy& anti_entropy_;
  uint32_t change_ = 0;  // RingDocument::began.
  uint32_t since_epoch_ = 0;
  uint64_t slots_ = 0;
  std::map<NodeIndex, Source> sources_;
  AntiEntropyCounts counts_before_;
};

}  // namespace dyno
