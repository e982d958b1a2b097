// SPDX-License-Identifier: Apache-2.0
//
// Keeps a rack from counting for a quorum write until it has what the write has built on. basis.h
// has the rules, and what one write knows.
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <utility>
#include <vector>

#include "ring/coordinator/basis.h"
#include "ring/coordinator/operation_table.h"
#include "ring/coordinator/replica_selector.h"
#include "ring/coordinator/write_board.h"
#include "ring/core/outbox.h"
#include "ring/core/store.h"
#include "ring/replication/streams.h"

namespace dyno {

class DependencyTracker {
 public:
  DependencyTracker(uint16_t lane, const ReplicaSelector& replicas, OperationTable& operations,
                    Store& store, WriteBoard& board, Streams& streams, Outbox& outbox,
                    CoordinatorCounts& counts);

  // Before a write runs: the node has reported these versions of its keys.
  void take_receipts(Operation& op, NodeIndex node, const std::vector<Version>& reported);
  // Shows the other lanes that it runs, unless it has done so. False: it has no basis.
  bool enter_board(Operation& op);
  void leave_board(Operation& op);
  // After it has run. REQUIRES: the frames of the operation are the next to be published.
  void find_basis(Operation& op);
  // For a write that has compared, and then run. REQUIRES: its tally has begun.
  void find_behind(Operation& op);
  // Lists the keys that it has left as they were, unless all racks are known to have that.
  void find_doubted(Operation& op) const;

  // For any operation: the node counts if it has given all its answers, and has the basis if that
  // is needed.
  void count(Operation& op, NodeIndex node);
  // The same for all nodes that have answered.
  void recount(Operation& op);
  // Sees to the nodes that have answered and lack the basis, if there are any.
  void await_basis(Now now, Operation& op);
  // Whether a Held with this id answers a pull that await_basis() has asked for.
  [[nodiscard]] static bool is_own_pull(uint64_t id) { return (id & kForBasis) != 0; }
  // Returns the writes to recount.
  [[nodiscard]] std::vector<uint64_t> handle_held(Now now, NodeIndex from, uint64_t id,
                                                  bool is_held);

  void note_acknowledged(NodeIndex from, const StreamSender::Acknowledged& acks);
  // Lets the other lanes know what has run here, and what peers have.
  void tell_lanes();
  // What some writes have built on may have arrived.
  void lane_moved() { has_moved_ = !watched_.empty(); }
  [[nodiscard]] bool has_moved() const { return has_moved_; }
  // Calls look(op) for the writes to recount because of that.
  void take_watched(auto look) {
    has_moved_ = false;
    for (const uint64_t id : std::exchange(watched_, {})) {
      Operation* op = operations_.find(id);
      if (op == nullptr) continue;
      op->write.basis.is_watched = false;
      if (op->needs_basis()) look(*op);
    }
  }

  void link_up(NodeIndex node) { board_.note_lost_acks(node); }
  void link_down(NodeIndex node);
  // An answer of the node is lost, or was that of a process which may have ended.
  static void lose(Operation& op, NodeIndex node);

 private:
  // Marks the id of a Hold that send_pull() has sent. Ids leave this bit free.
  static constexpr uint64_t kForBasis = uint64_t{1} << 63;

  // Those that the node would get now, for its keys.
  [[nodiscard]] std::vector<Receipt> receipts_of(const Topology& topology,
                                                 std::span<const RequestKey> keys,
                                                 NodeIndex node) const;
  [[nodiscard]] uint32_t merges_of(const Operation& op) const;
  [[nodiscard]] Arrival basis_at(Operation& op, NodeIndex node);
  void watch(Operation& op);
  void ask_to_pull(Now now, Operation& op, NodeIndex node);
  // Null unless the write still waits for such a pull of the node.
  [[nodiscard]] Basis::Replica* puller(uint64_t id, NodeIndex node, Basis::Pull pull);
  void send_pull(NodeIndex node, Token token);
  void post_progress(NodeIndex node);

  const uint16_t lane_;
  const ReplicaSelector& replicas_;
  OperationTable& operations_;
  Store& store_;
  WriteBoard& board_;
  Streams& streams_;
  Outbox& outbox_;
  CoordinatorCounts& counts_;
  Receipts receipts_;
  // By node, and the first token of their writes, which is also the id of their Hold.
  std::map<std::pair<NodeIndex, Token>, BasisPulls> pulls_;
  std::vector<uint64_t> watched_;  // See Basis::is_watched. Some may have ended.
  bool has_moved_ = false;
};

}  // namespace dyno
