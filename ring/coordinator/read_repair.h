// SPDX-License-Identifier: Apache-2.0
//
// Asks other nodes for the versions of an operation's keys, merges the states that come with their
// answers, and tells nodes that are behind to pull. The other end is compare_responder.h. What an
// operation has learned is in its CompareState.
#pragma once

#include <cstdint>
#include <deque>
#include <utility>
#include <vector>

#include "protocol/peer_message.h"
#include "ring/coordinator/compare_window.h"
#include "ring/coordinator/operation_table.h"
#include "ring/coordinator/replica_selector.h"
#include "ring/core/held_message.h"
#include "ring/core/outbox.h"
#include "ring/core/store.h"

namespace dyno {

class ReadRepair {
 public:
  // When to ask a node again that would have to send all of a large key. Once both nodes have the
  // same version for a moment, it can tell what changes from then on.
  static constexpr int64_t kAgainUs = 20 * kMicrosPerMs;

  // What a node has reported about the keys that it owns.
  struct Reported {
    std::vector<Version> versions;
    CompareState::EqualKeys equal;
  };

  // `slow_state_bytes`: see CompareWindow.
  ReadRepair(size_t slow_state_bytes, const ReplicaSelector& replicas, OperationTable& operations,
             Store& store, Outbox& outbox, CoordinatorCounts& counts);

  // The question of a read may have to wait for room in the node's window.
  void ask(Now now, const Operation& op, NodeIndex node);
  // Asks as many more racks as the quorum lacks, or all of them.
  void ask_more(Now now, Operation& op, bool all);
  // Sets the time for ask_again().
  void ask_again_at(Operation& op, int64_t at_us);
  // Asks the nodes in CompareState::later. Returns the keys that should be pulled as a whole.
  [[nodiscard]] std::vector<std::pair<NodeIndex, RequestKey>> ask_again(Now now, Operation& op);

  // The operation that waits for the answer with this id; null: none does.
  [[nodiscard]] Operation* asker_of(NodeIndex from, uint64_t id);
  // kBroken: the answer is of no use, or has come too late.
  [[nodiscard]] Handled merge(Now now, Operation& op, NodeIndex from, const CompareAnswer& answer,
                              Reported* reported);
  // Follows every answer that is not held up, whether or not an operation has waited for it.
  void note_answer(Now now, NodeIndex from, uint64_t id, const CompareAnswer& answer);
  void link_down(NodeIndex node) { windows_[node] = {CompareWindow(slow_state_bytes_)}; }

  [[nodiscard]] std::vector<Version> versions_of(const Operation& op) const;
  // Whether a node that has reported these versions has the `current` ones.
  [[nodiscard]] bool holds(const Operation& op, NodeIndex node,
                           const std::vector<Version>& reported,
                           const std::vector<Version>& current) const;
  // `is_awaited`: the node answers with a Held.
  void tell_to_pull(const Operation& op, NodeIndex node, bool is_awaited);

  // The topology may have further nodes.
  void follow();

 private:
  struct Window {
    CompareWindow window;
    // Reads that wait for room in it, and some that have ended.
    std::deque<uint64_t> deferred = {};
  };

  void write_question(uint64_t id, const Operation& op, NodeIndex node);
  [[nodiscard]] Handled merge_states(Operation& op, NodeIndex from, const CompareAnswer& answer,
                                     Reported* reported);
  // Whether this node has, by now, what a node had when it first postponed the key.
  [[nodiscard]] bool has_arrived(Operation& op, const CompareState::Postponed& told);
  // Whether all awaited replicas are there, and their writes arrive within that time.
  [[nodiscard]] bool do_streams_keep_up(int64_t lag_us) const;

  const size_t slow_state_bytes_;
  const ReplicaSelector& replicas_;
  OperationTable& operations_;
  Store& store_;
  Outbox& outbox_;
  CoordinatorCounts& counts_;
  std::vector<Window> windows_;  // By node.
};

}  // namespace dyno
