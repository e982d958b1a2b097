// SPDX-License-Identifier: Apache-2.0
//
// Takes requests of clients and other nodes through to their answers. One per lane, on its thread.
//
// Each request is an operation (operation.h). The coordinator routes it, has it run, and ends it.
// Every other event goes to one of the parts, which returns the next step. None of them knows the
// coordinator, and each uses only those above it:
//
//   ReplicaSelector     which nodes a request involves
//   OperationTable      operations by id, their bytes and timers
//   ReplySender         answers, and their wait for the log
//   Forwarder           requests that run at another node
//   PrimaryRouter       requests that meet the change of a primary
//   MovingLocks         locks on keys that get another owner or origin
//   EpochDrain          requests that outlast an epoch
//   WriteThrottle       large writes that wait for each other
//   WriteArbiter        which node may write: leases and reservations
//   AckTracker          the frames of a write, and their acknowledgements
//   DependencyTracker   what a write has built on
//   ReadRepair          asks for versions, and merges states
//   CompareResponder    answers such questions
//   KeyFetcher          pulls keys
//   QuorumRunner        the phases of a request at a quorum level
//
// What an answer says about a write. kDone: it was applied as the level requires. kNotApplied:
// nothing was applied, nor will be. kUnknown: it may have been applied.
//
// Errors, by first word. Not applied: LOADING, NOREPLICAS, CLUSTERDOWN, TRYAGAIN, CROSSSLOT.
// Outcome unknown: UNKNOWN, and "ERR Dynomite: Failed to achieve Quorum" for a write.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/peer_message.h"
#include "ring/coordinator/ack_tracker.h"
#include "ring/coordinator/compare_responder.h"
#include "ring/coordinator/dependency_tracker.h"
#include "ring/coordinator/epoch_drain.h"
#include "ring/coordinator/error_replies.h"
#include "ring/coordinator/forwarder.h"
#include "ring/coordinator/key_fetcher.h"
#include "ring/coordinator/operation_table.h"
#include "ring/coordinator/options.h"
#include "ring/coordinator/primary_router.h"
#include "ring/coordinator/quorum_runner.h"
#include "ring/coordinator/read_repair.h"
#include "ring/coordinator/replica_selector.h"
#include "ring/coordinator/reply_sender.h"
#include "ring/coordinator/write_arbiter.h"
#include "ring/coordinator/write_throttle.h"

namespace dyno {

class Coordinator {
 public:
  static constexpr size_t kCompareKeysMax = kKeysPerCompareMax;
  static constexpr int64_t kValuesUs = CompareResponder::kValuesUs;
  static constexpr std::string_view kWithdrawnReply = kWithdrawnError;
  static constexpr std::string_view kFullReply =
      "-TRYAGAIN too many requests wait for other nodes\r\n";

  Coordinator(const Topology& topology, NodeIndex self, uint16_t lane,
              const CoordinatorOptions& options, Store& store, Leases& leases, WriteBoard& board,
              Streams& streams, LogDisk* log, Outbox& outbox);
  // The parts refer to each other.
  Coordinator(const Coordinator&) = delete;
  Coordinator& operator=(const Coordinator&) = delete;

  // See ReplicaSelector.
  [[nodiscard]] Plan plan(std::span<const Token> tokens, bool write, bool may_split,
                          Level level) const {
    return replicas_.plan(tokens, write, may_split, level);
  }
  [[nodiscard]] uint32_t companions(Token token, bool write, Level level) const {
    return replicas_.companions(token, write, level);
  }
  [[nodiscard]] NodeIndex origin(Token token) const { return replicas_.origin(token); }
  // Where a write of the token is expected to run; kNoNode: nowhere.
  [[nodiscard]] NodeIndex runner_of(Token token, Level level) const {
    return replicas_.part_of(token, /*write=*/true, in_force(level));
  }
  [[nodiscard]] bool is_quorum(Level level) const { return replicas_.is_quorum(level); }
  [[nodiscard]] Level in_force(Level level) const { return replicas_.in_force(level); }
  [[nodiscard]] RackNumber near_rack() const { return replicas_.near_rack(); }
  [[nodiscard]] NodeIndex sole_primary() const { return replicas_.sole_primary(); }
  [[nodiscard]] bool is_primary_of_own() const { return replicas_.view().is_primary_of_own; }
  // This node may be giving up keys, as their primary or their owner. Before the next drain(),
  // commands that ran under a local plan and wait for an element must stop waiting here, unless
  // their plan still is local.
  [[nodiscard]] bool is_yielding() const {
    return primaries_.is_yielding() || drain_.is_draining();
  }

  void begin(Now now, Request request);
  void handle_forward(Now now, LinkId link, uint64_t id, const Forward& forward);
  // The client of a withdrawable request has gone. Wherever the request is, it runs only if it need
  // not wait for that, and then waits for no element (Outbox::withdrawn). It is still answered:
  // with kWithdrawnReply if it has not run.
  void withdraw(uint64_t request);
  void handle_withdraw(LinkId link, uint64_t id);
  // The link has ended, so nobody would learn what its requests take.
  void withdraw_all_of(LinkId link);
  [[nodiscard]] bool is_withdrawn(uint64_t run) const;

  // A command that the outbox requested is about to lock its keys. It may be left out if no other
  // command runs before ran().
  void running(uint64_t run) { dependencies_.enter_board(*operations_.find(run)); }
  // It has to wait, and has written nothing so far.
  void paused(uint64_t run) { dependencies_.leave_board(*operations_.find(run)); }
  // It has begun to wait for an element. It will write no frames of its own.
  void blocked(uint64_t run);
  // It has run, and wrote these frames. They are sent at once, but
  // kDone is answered only when the log has reached `logged`.
  void ran(Now now, uint64_t run, std::string reply, std::vector<Frame> frames, LogPosition logged);

  // Answers of other nodes.
  void handle_reply(Now now, NodeIndex from, uint64_t id, const ForwardReply& reply);
  [[nodiscard]] Handled handle_compare_answer(Now now, NodeIndex from, uint64_t id,
                                              const CompareAnswer& answer);
  void handle_held(Now now, NodeIndex from, uint64_t id, const Held& held);
  // See StreamSender::acknowledge().
  void handle_acknowledged(Now now, NodeIndex from, const StreamSender::Acknowledged& acks);

  // What one part handles alone. answer_logged() and tell_...() are called in every turn.
  [[nodiscard]] Handled handle_compare(Now now, LinkId link, NodeIndex from, uint64_t id,
                                       const Compare& compare, int64_t waited_us) {
    return responder_.handle_compare(now, link, from, id, compare, waited_us);
  }
  void handle_unreserve(Now now, NodeIndex from, const Unreserve& unreserve) {
    arbiter_.handle_unreserve(now, from, unreserve);
  }
  void handle_hold(Now now, LinkId link, NodeIndex from, uint64_t id, const Hold& hold) {
    fetcher_.handle_hold(now, link, from, id, hold);
  }
  void pull_unmerged(Now now, NodeIndex from, const RequestKey& key, Stamp stamp) {
    fetcher_.pull_unmerged(now, from, key, stamp);
  }
  [[nodiscard]] bool lacks_any(NodeIndex writer, std::span<const std::string_view> keys) const {
    return fetcher_.lacks_any(writer, keys);
  }
  [[nodiscard]] const LackingKeys& lacking() const { return fetcher_.lacking(); }
  void answer_logged() { replies_.send_logged(); }
  void tell_lanes() { dependencies_.tell_lanes(); }
  void tell_steward() {
    primaries_.tell_steward();
    drain_.tell_steward();
  }
  void lane_moved() { dependencies_.lane_moved(); }

  void link_up(Now now, NodeIndex node, uint32_t incarnation);
  void link_down(Now now, NodeIndex node);
  // A link on demand has not come up: nothing that was written for it has been sent.
  void link_failed(Now now, NodeIndex node);
  // Ascending: the nodes that owe the answer to a forwarded request.
  [[nodiscard]] std::vector<NodeIndex> awaited_nodes() const;
  // The node has been down for a while, although its link is up. Requests without a deadline, such
  // as KEYS, stop waiting for it.
  void node_silent(Now now, NodeIndex node);
  // The topology has another epoch. set_view() follows at once.
  void follow();
  void set_view(Now now, SharedView view);

  void handle_timeout(Now now);
  [[nodiscard]] int64_t next_timeout() const;

  [[nodiscard]] const CoordinatorCounts& counts() const { return counts_; }
  [[nodiscard]] size_t unanswered() const { return operations_.unanswered(); }
  // No client and no other node waits for any of them.
  [[nodiscard]] bool owes_nothing() const { return unanswered() == fetcher_.catching_up(); }
  [[nodiscard]] size_t unanswered_bytes() const { return operations_.bytes(); }
  [[nodiscard]] std::string describe() const { return operations_.describe(); }

 private:
  // Takes steps until the operation waits, or has ended.
  void proceed(Now now, Operation& op, NextStep step);
  NextStep route(Now now, Operation& op);
  NextStep route_to_primary(Now now, Operation& op);
  NextStep try_elsewhere(Now now, Operation& op);
  // This node does not run its keys: not yet, or no longer.
  NextStep pass_on(Now now, Operation& op);
  NextStep wait_for_move(Now now, Operation& op);
  // Its keys have moved, and may have to go to several nodes.
  [[nodiscard]] bool has_come_apart(const Operation& op) const;
  // Sends it to that node, which may be this one.
  NextStep dispatch(Now now, Operation& op, NodeIndex node);
  void run(Operation& op);
  void finish(Operation& op);

  void pass_on_withdrawal(const Operation* op);
  void lose(Now now, const std::vector<uint64_t>& ids, NodeIndex node);
  NextStep handle_timer(Now now, Operation& op);
  NextStep hedge(Now now, Operation& op);
  NextStep expire(Operation& op);

  Streams& streams_;
  Outbox& outbox_;
  CoordinatorCounts counts_;
  ReplicaSelector replicas_;
  OperationTable operations_;
  ReplySender replies_;
  Forwarder forwarder_;
  PrimaryRouter primaries_;
  MovingLocks moving_locks_;
  EpochDrain drain_;
  WriteThrottle throttle_;
  WriteArbiter arbiter_;
  AckTracker acks_;
  DependencyTracker dependencies_;
  ReadRepair repair_;
  CompareResponder responder_;
  KeyFetcher fetcher_;
  QuorumRunner quorums_;
};

}  // namespace dyno
