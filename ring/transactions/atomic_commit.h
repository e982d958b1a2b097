// SPDX-License-Identifier: Apache-2.0
//
// The coordinator's side of the two-phase commit of an atomic transaction, once it has all its
// locks and has run its steps. One of the groups that it writes is the *decider*:
//
//   prepare   all others that it writes put their intents into their logs. One that it only reads
//             is asked too if its lease may have ended, and with it the locks
//   decide    the decider commits its intent, and a record that names them. That is the commit
//   finish    they commit their intents. If this order is lost, they ask the decider
//
// The coordinator keeps nothing: without a decision, the intents are aborted when the locks end.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "ring/transactions/transaction_host.h"

namespace dyno {

// For the host's thread.
class AtomicCommit : public std::enable_shared_from_this<AtomicCommit> {
 public:
  // A node that has granted locks.
  struct Member {
    NodeIndex node = kNoNode;
    std::vector<RequestKey> keys;  // The first is in the first group of `standing`.
    LockStanding standing;
    bool has_commands = false;  // They came with the request for the locks, and have yet to run.
    bool is_leased = false;
    // The results.
    std::string reply = {};
    bool is_released = false;
  };
  // The verdict is kDone; kUnknown; or another, with which nothing is committed.
  using Then = std::function<void(LockReply)>;

  // `order` has what all orders of the transaction have.
  AtomicCommit(TransactionHost& host, LockOrder order, uint64_t client, std::vector<Member> members)
      : host_(host), order_(std::move(order)), client_(client), members_(std::move(members)) {}

  // Calls `then` before it returns if nobody has to be asked.
  void run(Then then);
  // Ends it with kGone, unless the decider has been asked.
  void interrupt();
  [[nodiscard]] std::vector<Member>& members() { return members_; }

 private:
  [[nodiscard]] Member* choose_decider();
  void send(Member& member, LockOrder::Verb verb, std::function<void(LockReply)> then);
  void prepared(Member& member, LockReply reply);
  void decide();
  void finish();
  void end(LockReply reply);

  TransactionHost& host_;
  const LockOrder order_;
  const uint64_t client_;
  std::vector<Member> members_;
  Member* decider_ = nullptr;  // Null if nothing is written.
  GroupTerm decider_name_;
  std::vector<GroupTerm> participants_;
  std::vector<Member*> unfinished_;
  size_t missing_ = 0;  // Answers.
  bool is_deciding_ = false;
  Then then_;  // Empty once it has ended.
};

}  // namespace dyno
