// SPDX-License-Identifier: Apache-2.0
//
// Answers the questions of other nodes (key_comparer.h): with the versions of their keys here, and
// the states of those that differ.
#pragma once

#include <cstdint>

#include "protocol/peer_message.h"
#include "ring/consensus/proposals/held_exports.h"
#include "ring/coordinator/options.h"
#include "ring/coordinator/replica_selector.h"
#include "ring/core/held_message.h"
#include "ring/core/key_store.h"
#include "ring/core/outbox.h"

namespace dyno {

class CompareResponder {
 public:
  // How long an answer waits for several values from disk. They may not fit into memory together,
  // and the link is held up meanwhile.
  static constexpr int64_t kValuesUs = 2000 * kMicrosPerMs;

  CompareResponder(const ReplicaSelector& replicas, KeyStore& store, HeldExports& exports,
                   CoordinatorCounts& counts)
      : replicas_(replicas), store_(store), exports_(exports), counts_(counts) {}

  // `waited_us`: since the question arrived.
  [[nodiscard]] Handled handle_compare(LinkId link, NodeIndex from, uint64_t id,
                                       const Compare& compare, int64_t waited_us);

 private:
  // Its state here tells nothing.
  [[nodiscard]] bool lacks(const RequestKey& key) const;
  // A node that runs no commands still has its data, and may alone have what it wrote last.
  [[nodiscard]] bool has_data() const {
    const View& view = replicas_.view();
    return view.nodes[replicas_.self()].state > NodeState::kLoading && !view.is_superseded;
  }
  // Whether the asker counts the writes of all nodes from which this one takes any.
  [[nodiscard]] bool covers_all_here(const Received& received) const;

  const ReplicaSelector& replicas_;
  KeyStore& store_;
  HeldExports& exports_;
  CoordinatorCounts& counts_;
};

}  // namespace dyno
