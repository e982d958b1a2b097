// SPDX-License-Identifier: Apache-2.0
//
// Decides which of a lane's streams to other data centers may send in a turn, within the budget of
// each data center (wan_budget.h), and compresses and counts all that goes there.
//
// A turn is fill(), pack() for each link, and settle().
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "protocol/compression.h"
#include "ring/links/lane_context.h"
#include "ring/replication/gateways.h"
#include "ring/replication/streams.h"
#include "ring/replication/wan_budget.h"

namespace dyno {

// What a lane sent to other data centers.
struct WanCounts {
  uint64_t bytes = 0;
  uint64_t bytes_whole = 0;  // Before compression.
  uint64_t waits = 0;        // How often the rate held a stream back for a turn.
};

class WanScheduler {
 public:
  WanScheduler(const LaneContext& lane, Streams& streams, Gateways& gateways)
      : topology_(lane.topology),
        self_(lane.identity.self),
        options_(lane.options),
        outbox_(lane.outbox),
        streams_(streams),
        gateways_(gateways) {
    follow();
  }

  // Another epoch is installed.
  void follow();
  // Appends to the outbox what the streams may send.
  void fill();
  // `bytes` is all that a link to the node carries in this turn. `is_welcomed`: its handshake has
  // ended, so that the node can restore them.
  void pack(NodeIndex node, bool is_welcomed, std::string* bytes);
  // Charges what was packed to the budgets.
  void settle(const std::function<bool(NodeIndex)>& is_linked);

  void handle_timeout(Now now) {
    for (WanBudget& budget : budgets_) budget.refill(now);
  }
  [[nodiscard]] int64_t next_timeout() const;
  [[nodiscard]] const WanCounts& counts() const { return counts_; }

 private:
  // What goes to one other data center in a turn.
  struct Parcel {
    size_t streams = 0;  // Bytes of streams, before compression.
    size_t whole = 0;    // All bytes before compression, and after.
    size_t packed = 0;
  };

  [[nodiscard]] bool is_far(NodeIndex node) const { return !topology_.same_dc(node, self_); }
  [[nodiscard]] bool is_pulling(size_t dc, const std::function<bool(NodeIndex)>& is_linked);

  const Topology& topology_;
  const NodeIndex self_;
  const LaneOptions& options_;
  Outbox& outbox_;
  Streams& streams_;
  Gateways& gateways_;
  std::vector<WanBudget> budgets_;  // By data center, as are parcels_ and rooms_.
  std::vector<Parcel> parcels_;
  std::vector<int64_t> rooms_;  // Scratch of fill().
  size_t far_turn_ = 0;         // Rotates which stream goes first.
  Compression compression_;
  WanCounts counts_;
};

}  // namespace dyno
