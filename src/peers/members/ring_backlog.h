// SPDX-License-Identifier: Apache-2.0
//
// How far each node is behind the whole ring: the sum of what all nodes hold for it, as hints or in
// the logs that they lead.
//
// A node tells all others what it holds for replicas that are late. Writes on their way are not
// late, so a healthy ring sends nothing. Each node counts its own part as it has told it, so that
// all give the same answer. Not thread-safe.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "protocol/figure_messages.h"
#include "ring/core/view.h"

namespace dyno {

class RingBacklog {
 public:
  // A replica is late when it has not acknowledged a write for so long, or is away.
  static constexpr int64_t kLateMs = 1000;
  // News is repeated, since a link may break. What is not repeated expires.
  static constexpr int64_t kRepeatUs = 3'000'000;
  static constexpr int64_t kExpiryUs = 4 * kRepeatUs;

  explicit RingBacklog(NodeIndex self) : self_(self) {}

  // What this node holds now. Returns whether the others are to be told.
  [[nodiscard]] bool hold(int64_t now_us, const std::vector<HeldWrites>& held);
  void heard(int64_t now_us, NodeIndex from, std::vector<HeldWrites> held);

  // By node of the view. What nodes that are down have told does not count.
  [[nodiscard]] std::vector<HeldWrites> sums(int64_t now_us, const View& view) const;
  // How many writes this node holds.
  [[nodiscard]] uint64_t own_writes() const;

 private:
  struct News {
    int64_t at_us = 0;
    std::vector<HeldWrites> held;
  };

  const NodeIndex self_;
  std::map<NodeIndex, News> news_;  // By the node that holds the writes.
};

}  // namespace dyno
