// SPDX-License-Identifier: Apache-2.0
//
// A lane's part in the change of a primary or a leader. Requests that meet one are parked at their
// client's node, and routed again until their deadline. A node that is not their runner sends them
// back unapplied.
//
// When this node stops being the runner of some keys, the lane tells the steward as soon as no
// request on them runs here any more, and the transactions that held locks here have ended.
#pragma once

#include <cstdint>
#include <optional>
#include <variant>
#include <vector>

#include "ring/coordinator/operation_table.h"
#include "ring/coordinator/replica_selector.h"
#include "ring/core/outbox.h"
#include "ring/core/store_clock.h"

namespace dyno {

class PrimaryRouter {
 public:
  static constexpr int64_t kParkedUs = 10 * kMicrosPerMs;

  PrimaryRouter(uint16_t lane, const ReplicaSelector& replicas, OperationTable& operations,
                StoreClock& clock, const LockTable* locks, Outbox& outbox)
      : lane_(lane),
        replicas_(replicas),
        operations_(operations),
        clock_(clock),
        locks_(locks),
        outbox_(outbox) {}

  // The node that runs the request, or else its next step.
  [[nodiscard]] std::variant<NodeIndex, NextStep> route(Now now, Operation& op);
  // It is routed again at `hedge_us`.
  NextStep park(Now now, Operation& op);
  // For a forwarded request that may run twice, and takes long: the successor of the node that has
  // it. kNoNode: there is none yet, and its timer is set again.
  [[nodiscard]] NodeIndex hedge(Now now, Operation& op);

  // Call with each new view. Returns the requests that run here and no longer should.
  [[nodiscard]] std::vector<uint64_t> follow_view();
  // The steward waits for this lane.
  [[nodiscard]] bool is_yielding() const { return is_yielding_; }
  // Called in every turn.
  void tell_steward();

 private:
  [[nodiscard]] bool is_ready(NodeIndex node, const Operation& op) const;
  void want_primary(Now now, const Operation& op);
  [[nodiscard]] bool is_displaced(const Operation& op) const;

  const uint16_t lane_;
  const ReplicaSelector& replicas_;
  OperationTable& operations_;
  StoreClock& clock_;
  const LockTable* const locks_;
  Outbox& outbox_;
  uint64_t handover_ = 0;  // Both as in View.
  uint64_t resignation_ = 0;
  bool is_yielding_ = false;
  Stamp yielding_since_ = 0;
  std::vector<uint64_t> running_;        // The operations that it waits for.
  std::optional<uint64_t> last_holder_;  // Once those have ended: see LockTable::last_holder().
  int64_t next_want_us_ = 0;
};

}  // namespace dyno
