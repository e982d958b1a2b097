// SPDX-License-Identifier: Apache-2.0
//
// Keeps transactions over several owners isolated while the layout switches. A key is locked where
// its writes run. That place changes with its owner. A leader whose group ends waits for all locks
// (primary_router.h).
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
  [[nodiscard]] bool is_place_of(const Operation& op) const;
  [[nodiscard]] bool may_lock_in_term(const Operation& op) const;
  [[nodiscard]] bool may_extend(const Operation& op) const;

  const ReplicaSelector& replicas_;
  const LockTable* const table_;
  RangeSet owned_;  // What this node had in JOINT,
  RangeSet lost_;   // and of that, what it has lost in SWITCH.
  std::optional<uint64_t> last_holder_;
};

}  // namespace dyno
