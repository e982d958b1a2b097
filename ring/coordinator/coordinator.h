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
//   PopReplies          what blocking pops have taken, for nodes that miss the reply
//   WriteRetries        writes whose leader fails meanwhile
//   PrimaryRouter       requests that meet the change of a primary or a leader
//   MovingLocks         locks on keys that get another owner
//   EpochDrain          requests that outlast an epoch
//   WriteThrottle       large writes that wait for each other
//   AckTracker          writes that wait for streams
//   CompareResponder    gives other nodes the state of keys
//   KeyFetcher          pulls keys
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
#include "ring/consensus/proposals/commit_wait_watch.h"
#include "ring/consensus/proposals/held_exports.h"
#include "ring/coordinator/ack_tracker.h"
#include "ring/coordinator/compare_responder.h"
#include "ring/coordinator/epoch_drain.h"
#include "ring/coordinator/error_replies.h"
#include "ring/coordinator/forwarder.h"
#include "ring/coordinator/key_fetcher.h"
#include "ring/coordinator/operation_table.h"
#include "ring/coordinator/options.h"
#include "ring/coordinator/primary_router.h"
#include "ring/coordinator/replica_selector.h"
#include "ring/coordinator/reply_sender.h"
#include "ring/coordinator/write_retries.h"
#include "ring/coordinator/write_throttle.h"

namespace dyno {

class Coordinator {
 public:
  static constexpr size_t kCompareKeysMax = kKeysPerCompareMax;
  static constexpr int64_t kValuesUs = CompareResponder::kValuesUs;
  static constexpr std::string_view kWithdrawnReply = kWithdrawnError;
  static constexpr std::string_view kFullReply =
      "-TRYAGAIN too many requests wait for other nodes\r\n";

  // What the command of an Outbox::Run has done.
  struct Ran {
    std::string reply;
    std::vector<Frame> frames = {};
    LogPosition logged = 0;       // kDone is answered only when the disk has reached it.
    CommitWait commit_wait = {};  // Of its writes, if it has run at a leader.
    bool uses_any_key = false;    // It may have read keys that it has not named.
    bool was_served = false;      // It has waited, and another command has given it an element.
    Quiet quiet = {};
    bool may_log_long_reply = false;  // All nodes can read one.
  };

  Coordinator(const Topology& topology, NodeIndex self, uint16_t lane,
              const CoordinatorOptions& options, KeyStore& store, StoreClock& clock,
              SharedLogs& logs, Streams& streams, LogDisk* log, Outbox& outbox);
  // The parts refer to each other.
  Coordinator(const Coordinator&) = delete;
  Coordinator& operator=(const Coordinator&) = delete;

  // See ReplicaSelector.
  [[nodiscard]] Plan plan(std::span<const Token> tokens, bool write, bool may_split,
                          Level level) const {
    return replicas_.plan(tokens, write, may_split, level);
  }
  [[nodiscard]] const ReplicaSelector& replicas() const { return replicas_; }
  // Where a write of the token is expected to run; kNoNode: nowhere.
  [[nodiscard]] NodeIndex runner_of(Token token, Level level) const {
    return replicas_.part_of(token, /*write=*/true, replicas_.in_force(level));
  }
  // This node may be giving up keys, as their runner or their owner. Before the next drain(),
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
  // The link has ended or its node is down, so its clients may have gone.
  void withdraw_all_of(LinkId link);
  void link_ended(LinkId link) {
    withdraw_all_of(link);
    pop_replies_.link_ended(link);
  }
  [[nodiscard]] bool is_withdrawn(uint64_t run) const;

  // A command that the outbox requested has begun to wait for an element. It will write no frames
  // of its own.
  void blocked(Now now, uint64_t run);
  // It takes long. While this is called several times a second, the request does not time out,
  // neither here nor at the node that has forwarded it.
  void still_runs(Now now, uint64_t run);
  void ran(Now now, uint64_t run, Ran result);
  // In the place of ran(): nothing of it has run, and the node of its clients plans its commands
  // again. REQUIRES: Run::may_go_back.
  void hand_back(Now now, uint64_t run);

  // Answers of other nodes.
  void handle_reply(Now now, NodeIndex from, uint64_t id, const ForwardReply& reply);
  void handle_running(Now now, NodeIndex from, uint64_t id);
  [[nodiscard]] Handled handle_compare_answer(Now now, NodeIndex from, uint64_t id,
                                              const CompareAnswer& answer) {
    return fetcher_.handle_answer(now, from, id, answer);
  }
  void handle_held(Now now, NodeIndex from, uint64_t id, const Held& held);
  // See StreamSender::acknowledge().
  void handle_acknowledged(Now now, NodeIndex from, const StreamSender::Acknowledged& acks);

  // What one part handles alone.
  [[nodiscard]] Handled handle_compare(LinkId link, NodeIndex from, uint64_t id,
                                       const Compare& compare, int64_t waited_us) {
    return responder_.handle_compare(link, from, id, compare, waited_us);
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

  // Goes on with what has waited for a log, and tells the steward what it waits for.
  void end_turn(Now now);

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
  // Nothing if the read is for the leader.
  std::optional<NextStep> route_to_lease(Now now, Operation& op);
  NextStep route_to_runner(Now now, Operation& op);
  NextStep try_elsewhere(Now now, Operation& op);
  // This node does not run its keys: not yet, or no longer.
  NextStep pass_on(Now now, Operation& op);
  NextStep wait_for_move(Now now, Operation& op);
  // Its keys have moved, and may have to go to several nodes.
  [[nodiscard]] bool has_come_apart(const Operation& op) const;
  // Sends it to that node, which may be this one.
  NextStep dispatch(Now now, Operation& op, NodeIndex node);
  NextStep begin_here(Now now, Operation& op);
  void run(Operation& op);
  // A pop has run.
  void keep_reply(Now now, const Operation& op, bool has_taken);
  // The outcome of its commit wait is known.
  NextStep go_on(Now now, Operation& op, CommitWait::Outcome outcome);
  void judge_acks(Now now, const std::vector<uint64_t>& ids);
  void finish(Operation& op);

  void pass_on_withdrawal(const Operation* op);
  void lose(Now now, const std::vector<uint64_t>& ids, NodeIndex node);
  NextStep handle_timer(Now now, Operation& op);
  NextStep hedge(Now now, Operation& op);
  [[nodiscard]] bool has_one_runner(const Operation& op) const {
    return op.request.only_node == kNoNode && replicas_.rule(op.request.level).has_one_runner();
  }
  // Its command is known to run.
  void put_off_deadline(Operation& op, int64_t until_us);
  NextStep expire(Operation& op);

  SharedLogs& logs_;
  Streams& streams_;
  Outbox& outbox_;
  CoordinatorCounts counts_;
  ReplicaSelector replicas_;
  OperationTable operations_;
  ReplySender replies_;
  Forwarder forwarder_;
  PopReplies pop_replies_;
  WriteRetries retries_;
  PrimaryRouter primaries_;
  MovingLocks moving_locks_;
  EpochDrain drain_;
  WriteThrottle throttle_;
  AckTracker acks_;
  HeldExports exports_;
  CompareResponder responder_;
  KeyFetcher fetcher_;
  CommitWaitWatch watch_;
  std::vector<uint64_t> committing_;
};

}  // namespace dyno
