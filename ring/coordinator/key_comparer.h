// SPDX-License-Identifier: Apache-2.0
//
// Tells the source of a pull (key_fetcher.h) the versions of its keys here, and merges the states
// that come with the answer. The other end is compare_responder.h. What a pull has learned is in
// its CompareState.
#pragma once

#include <cstdint>
#include <vector>

#include "protocol/peer_message.h"
#include "ring/coordinator/operation_table.h"
#include "ring/coordinator/replica_selector.h"
#include "ring/core/held_message.h"
#include "ring/core/key_store.h"
#include "ring/core/outbox.h"
#include "ring/core/store_clock.h"

namespace dyno {

class KeyComparer {
 public:
  // When to ask a node again that would have to send all of a large key. Once both nodes have the
  // same version for a moment, it can tell what changes from then on.
  static constexpr int64_t kAgainUs = 20 * kMicrosPerMs;

  KeyComparer(const ReplicaSelector& replicas, OperationTable& operations, KeyStore& store,
              StoreClock& clock, Outbox& outbox, CoordinatorCounts& counts)
      : replicas_(replicas),
        operations_(operations),
        store_(store),
        clock_(clock),
        outbox_(outbox),
        counts_(counts) {}

  void ask(const Operation& op);
  // Sets the time for ask_again().
  void ask_again_at(Operation& op, int64_t at_us);
  // For the keys in CompareState::later. Returns those that should be pulled as a whole.
  [[nodiscard]] std::vector<RequestKey> ask_again(Now now, Operation& op);

  // The pull that waits for the answer with this id; null: none does.
  [[nodiscard]] Operation* asker_of(NodeIndex from, uint64_t id);
  // kBroken: the answer is of no use, or has come too late.
  [[nodiscard]] Handled merge(Now now, Operation& op, const CompareAnswer& answer);

 private:
  // The indexes of the keys that the source is asked about.
  [[nodiscard]] std::vector<size_t> asked_keys(const Operation& op) const;
  // Whether this node has, by now, what the source had when it first postponed the key.
  [[nodiscard]] bool has_arrived(Operation& op, const CompareState::Postponed& told);
  // Whether all awaited replicas are there, and their writes arrive within that time.
  [[nodiscard]] bool do_streams_keep_up(int64_t lag_us) const;

  const ReplicaSelector& replicas_;
  OperationTable& operations_;
  KeyStore& store_;
  StoreClock& clock_;
  Outbox& outbox_;
  CoordinatorCounts& counts_;
};

}  // namespace dyno
