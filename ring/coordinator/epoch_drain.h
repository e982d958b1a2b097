// SPDX-License-Identifier: Apache-2.0
//
// A request runs by the epoch in which it began to run here. After the lane has installed another,
// this waits for those requests to end, and then tells the steward. No node votes for the next
// epoch before that, so the running requests of a ring span two adjacent epochs at most.
//
// A pop that waits for an element is not waited for, unless its keys have moved: it takes only what
// a later write adds, and counts as a request of that write's epoch.
#pragma once

#include <cstdint>
#include <vector>

#include "ring/coordinator/moving_locks.h"
#include "ring/coordinator/operation_table.h"
#include "ring/coordinator/replica_selector.h"
#include "ring/core/outbox.h"
#include "ring/core/store_clock.h"

namespace dyno {

class EpochDrain {
 public:
  EpochDrain(uint16_t lane, const ReplicaSelector& replicas, OperationTable& operations,
             MovingLocks& locks, StoreClock& clock, Outbox& outbox)
      : lane_(lane),
        replicas_(replicas),
        operations_(operations),
        locks_(locks),
        clock_(clock),
        outbox_(outbox) {}

  // The lane has installed an epoch. Returns the requests that run here on keys that have moved
  // away.
  [[nodiscard]] std::vector<uint64_t> begin();
  [[nodiscard]] bool is_draining() const { return is_draining_; }
  // Called in every turn.
  void tell_steward();

 private:
  [[nodiscard]] bool has_moved(const Operation& op) const;

  const uint16_t lane_;
  const ReplicaSelector& replicas_;
  OperationTable& operations_;
  MovingLocks& locks_;
  StoreClock& clock_;
  Outbox& outbox_;
  bool is_draining_ = false;
  std::vector<uint64_t> awaited_;
  Stamp since_ = 0;
};

}  // namespace dyno
