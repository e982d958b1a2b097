// SPDX-License-Identifier: Apache-2.0
//
// Answers the questions of other nodes (read_repair.h): with the versions of their keys here, and
// the states of those that differ.
#pragma once

#include <cstdint>

#include "protocol/peer_message.h"
#include "ring/coordinator/options.h"
#include "ring/coordinator/replica_selector.h"
#include "ring/coordinator/reply_sender.h"
#include "ring/coordinator/write_arbiter.h"
#include "ring/coordinator/write_board.h"
#include "ring/core/held_message.h"
#include "ring/core/outbox.h"
#include "ring/core/store.h"

namespace dyno {

class CompareResponder {
 public:
  // How long an answer waits for several values from disk. They may not fit into memory together,
  // and the link is held up meanwhile.
  static constexpr int64_t kValuesUs = 2000 * kMicrosPerMs;

  CompareResponder(const ReplicaSelector& replicas, WriteArbiter& arbiter, ReplySender& replies,
                   Store& store, const WriteBoard& board, Outbox& outbox, CoordinatorCounts& counts)
      : replicas_(replicas),
        arbiter_(arbiter),
        replies_(replies),
        store_(store),
        board_(board),
        outbox_(outbox),
        counts_(counts) {}

  // `waited_us`: since the question arrived.
  [[nodiscard]] Handled handle_compare(Now now, LinkId link, NodeIndex from, uint64_t id,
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
  [[nodiscard]] bool covers_all_here(NodeIndex from, const Received& received) const;
  // For a write that is being confirmed.
  void answer_latest(LinkId link, NodeIndex from, uint64_t id, const Compare& compare,
                     const Latest& latest);

  const ReplicaSelector& replicas_;
  WriteArbiter& arbiter_;
  ReplySender& replies_;
  Store& store_;
  const WriteBoard& board_;
  Outbox& outbox_;
  CoordinatorCounts& counts_;
};

}  // namespace dyno
