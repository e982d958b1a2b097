// SPDX-License-Identifier: Apache-2.0
//
// Keeps transactions over several owners isolated while the layout switches. A key is locked where
// its writes run. That place changes with its owner and, at quorum levels, with its origin.
//
// The former place does not count as drained while transactions have such locks there, and still
// runs their steps and commits. The new place waits for its handoff. A request for locks never
// waits with it, since that handoff may need the transaction to end: it gets kMovedError.
#pragma once

#include <cstdint>
#include <optional>

#include "ring/coordinator/operation.h"
#include "ring/coordinator/replica_selector.h"

namespace dyno {

class LockTable;

class MovingLocks {
 public:
  // `table` is the node's; null: it grants no locks.
  MovingLocks(const ReplicaSelector& replicas, const LockTable* table);

  // The lane has installed an epoch.
  void follow();
  // Whether the lane has not drained yet. Ask only once its requests of earlier epochs have ended.
  [[nodiscard]] bool are_held();
  // Whether the request must not run here now, although it has got here.
  [[nodiscard]] bool holds_back(const Operation& op) const;

 private:
  [[nodiscard]] RangeSet originated() const;
  [[nodiscard]] bool is_place_of(const Operation& op) const;
  [[nodiscard]] bool may_extend(const Operation& op) const;

  const ReplicaSelector& replicas_;
  const LockTable* const table_;
  // What this node had in JOINT,
  RangeSet owned_;
  RangeSet originated_;
  // and of that, what it has lost in SWITCH.
  RangeSet lost_;
  RangeSet lost_origins_;
  // Later holders of the latter are of other levels.
  std::optional<uint64_t> last_holder_;
};

}  // namespace dyno
