// SPDX-License-Identifier: Apache-2.0
//
// Keeps two nodes from running quorum writes of a key without knowing of each other. It takes a
// lane's writes through what leases.h and reservations.h describe, and answers those of other
// nodes. What a write holds is in WriteState::Permit.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "protocol/peer_message.h"
#include "ring/coordinator/leases.h"
#include "ring/coordinator/operation.h"
#include "ring/coordinator/options.h"
#include "ring/coordinator/replica_selector.h"
#include "ring/core/outbox.h"
#include "ring/core/store.h"

namespace dyno {

class WriteArbiter {
 public:
  WriteArbiter(const ReplicaSelector& replicas, Store& store, Leases& leases, Outbox& outbox,
               CoordinatorCounts& counts)
      : replicas_(replicas), store_(store), leases_(leases), outbox_(outbox), counts_(counts) {}

  // This node knows everything that a quorum of the data center has acknowledged for these keys.
  [[nodiscard]] bool is_settled(Now now, std::span<const Token> tokens) const;

  // Otherwise a write takes these steps. Returns when no other node may run a write on its keys
  // unasked.
  [[nodiscard]] int64_t stand_in(Now now, Operation& op);
  // False: another rack has the slots.
  [[nodiscard]] bool reserve_here(Now now, Operation& op);
  // It is about to ask the other racks. Returns the releases for its former question.
  [[nodiscard]] std::vector<Unreserve> ask(Now now, Operation& op);
  void send_releases(std::vector<Unreserve> releases);
  // For each answer. False: it has taken too long, and the write must ask anew.
  [[nodiscard]] static bool take_answer(Now now, Operation& op, bool is_reserved);
  // Enough racks have reserved the slots. False: this node has yielded them meanwhile.
  [[nodiscard]] bool begin_run(Operation& op);
  // For any request that has run.
  void ran(Now now, Operation& op);

  // When a write that was refused a slot asks again.
  [[nodiscard]] static int64_t next_try_us(Now now, const Operation& op);
  // Another rack has taken over what this node had reserved here.
  [[nodiscard]] bool is_lost(const Operation& op) const {
    return leases_.reservations().is_lost(op.tokens);
  }
  // Whether no quorum is left without the racks that have refused the write its slots.
  [[nodiscard]] bool is_shut_out(const Operation& op) const;

  // The write has needed its reservations until now: to run, or to reach that node.
  void note_duration(Now now, const Operation& op);
  void note_reached(Now now, const Operation& op, NodeIndex node) {
    if (leases_.is_near(node)) note_duration(now, op);
  }
  // Whether the node that acknowledges frame `number` may have answered another rack before.
  [[nodiscard]] bool has_rival_at(Now now, const Operation& op, NodeIndex node, uint64_t number,
                                  const Rivals& rivals) const;

  // Other racks need keep its slots no longer.
  void unreserve(Operation& op);
  // Nor need this node.
  void let_go(Operation& op);
  // It has concluded. If its outcome is unknown, the others' reservations end only by time.
  void finish(Operation& op);

  // For the writes of other nodes. Returns the turn; 0: refused.
  [[nodiscard]] int64_t reserve_for(Now now, NodeIndex from, const Compare& compare,
                                    const Reserve& reserve, int64_t since_ms);
  void handle_unreserve(Now now, NodeIndex from, const Unreserve& unreserve);

 private:
  // 0: that node has not reserved the slots for the write.
  [[nodiscard]] static int64_t turn_at(const Operation& op, NodeIndex node);
  // Whether another rack may have been answered by this node without learning of the write.
  [[nodiscard]] bool has_rival_here(Now now, const Operation& op) const;
  void end_run(Operation& op);
  void end_standing_in(Operation& op);

  const ReplicaSelector& replicas_;
  Store& store_;
  Leases& leases_;
  Outbox& outbox_;
  CoordinatorCounts& counts_;
};

}  // namespace dyno
