// SPDX-License-Identifier: Apache-2.0
//
// One round in which an operation waits for other racks: which were asked, and which of their nodes
// still owe an answer. A rack counts when all of its nodes that vote on one of the keys do.
#pragma once

#include <cstddef>
#include <span>
#include <vector>

#include "ring/coordinator/quorum.h"
#include "ring/coordinator/replica_selector.h"

namespace dyno {

class RackTally {
 public:
  struct Rack {
    RackNumber number = 0;
    bool is_asked = false;
  };
  // A node that does not count yet.
  struct Owed {
    RackNumber rack = 0;
    NodeIndex node = kNoNode;
    size_t answers = 1;  // An acknowledgement for each frame of a write. 0: it lacks the basis.
  };

  // Keeps small buffers for the next operation.
  void reset();

  // All further rounds go by these rules, which must last as long. Null: by the present epoch's.
  void pin(const QuorumRules* rules) { rules_ = rules; }
  [[nodiscard]] const QuorumRules& rules(const ReplicaSelector& replicas) const {
    return rules_ != nullptr ? *rules_ : replicas.rules();
  }
  [[nodiscard]] bool is_pinned() const { return rules_ != nullptr; }

  // No node owes anything yet. This rack counts, until another node of it is expected.
  void begin(const ReplicaSelector& replicas, Level level);
  // Each other voter on the tokens owes an answer. Racks where one cannot take part have failed.
  void expect_owners(const ReplicaSelector& replicas, std::span<const Token> tokens, bool write);
  // The node owes one more.
  void expect(RackNumber rack, NodeIndex node);
  void note_asked(RackNumber rack);
  void note_all_asked();

  // False: the node owes nothing, or was not asked. It counts only after count().
  [[nodiscard]] bool note_answer(NodeIndex node);
  // REQUIRES: the node has given all its answers, and does not count yet.
  void count(NodeIndex node);
  void count_rack(RackNumber rack) { quorum_.done(rack); }
  // Fails the node's rack. False: the node owes nothing.
  [[nodiscard]] bool fail(NodeIndex node);
  void fail_rack(RackNumber rack) { quorum_.failed(rack); }
  // The node's link has ended. Returns true if it had answered: its rack now counts as failed.
  [[nodiscard]] bool revoke(RackNumber rack, NodeIndex node);

  [[nodiscard]] const Quorum& quorum() const { return quorum_; }
  // Those that the level involves; this one only if another node of it is expected.
  [[nodiscard]] std::span<const Rack> racks() const { return racks_; }
  [[nodiscard]] std::span<const Owed> owed() const { return owed_; }
  [[nodiscard]] const Owed* owed_by(NodeIndex node) const;
  [[nodiscard]] std::span<const NodeIndex> answered() const { return answered_; }

 private:
  void involve_own(RackNumber rack, bool is_asked);

  const QuorumRules* rules_ = nullptr;
  RackNumber own_ = 0;  // While it counts without any answer.
  Quorum quorum_;
  std::vector<Rack> racks_;
  std::vector<Owed> owed_;
  std::vector<NodeIndex> answered_;
};

}  // namespace dyno
