// SPDX-License-Identifier: Apache-2.0
//
// Transactions over keys that have different leaders or owners, such as an MSET, an EXEC or a
// script. Start here; docs/internals/transactions.md has the details.
//
// They use two-phase locking, and two-phase commit on top of the groups' Raft logs
// (ring/consensus/consensus.h). The client's node is the *coordinator*, and has one Transaction for
// each request. Each key is locked at the node where a write of it would run. This folder does no
// I/O (transaction_host.h), and does not look into commands.
//
//   the coordinator                            each node that has some of the keys
//   Transaction  ---- LockOrder: lock, run --> OrderRun    carries out an order
//      |                                       LockTable   locks tokens, with wait-die
//      | commit()                                 |
//   AtomicCommit ---- prepare, decide, finish --> ring/consensus/
//                                                   proposals/  Participant, WriteIntent
//                                                   log/        the records of transactions
//                                                   apply/      TransactionResolver, IntentCleanup
//
// lock() asks all owners at once. If one is busy, it releases the others, waits for that one, and
// then asks the others again. It keeps its age, so it is the oldest in the end. Then come any
// steps, and commit(). Commands may also come with the requests for the locks: they run at once if
// they only read, and else in commit().
//
// Where groups have logs, a transaction is *atomic*. Its writes are write intents, which can be
// undone, so it can start again after a deadlock, a failure or a move of its keys. One of the
// groups that it writes is the *decider*. The other groups first commit their intents to their logs
// as prepared. The transaction is then committed by one entry in the decider's log
// (atomic_commit.h). The coordinator stores nothing. If it fails, the leaders ask the decider for
// the outcome.
//
// Without logs there are no intents, so a transaction cannot start again once it has written, and
// has to wait while it holds locks. One that may come to this first takes the *turn*, a lock that
// only one can have, and then counts as the oldest of all. So does an atomic one that keeps giving
// way. If the coordinator fails, the owners ask each other for the outcome (doubt_resolver.h).
//
// src/routing/transactions/ turns commands into transactions, and
// src/peers/serving/remote_runs_locks.cc runs their orders at the owners.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "ring/transactions/atomic_commit.h"
#include "ring/transactions/transaction_host.h"

namespace dyno {

// For the host's thread, one call at a time. Errors are in RESP.
class Transaction : public std::enable_shared_from_this<Transaction> {
 public:
  // The name of the key whose token stands for the turn.
  static constexpr std::string_view kTurnKey = "dyno:turn";
  // The error of any call but lock() if the transaction has had no effect, and is to begin anew.
  static constexpr std::string_view kStartAgain = "-TRYAGAIN the transaction starts again\r\n";
  static constexpr std::string_view kUnknownError =
      "-UNKNOWN a command on several owners was interrupted; a part may have been applied\r\n";
  static constexpr std::string_view kUndecidedError =
      "-UNKNOWN a command on several owners was interrupted; it is applied whole or not at all\r\n";

  // The keys of one owner.
  struct Part {
    NodeIndex node = kNoNode;
    std::vector<RequestKey> keys;
    std::string reply;  // To its commands.
  };
  struct Work {
    std::string context;
    std::string commands;
  };
  struct Wish {
    std::vector<RequestKey> keys;
    bool writes = false;
    bool prepares = false;
    // If the keys have one owner, their work is all there is: see LockOrder. It either ends the
    // transaction, or its reply is empty unless it has written.
    bool may_end = false;
    std::optional<RequestKey> turn;  // Given if it takes the turn.
    // What goes with the request for a part's locks. Called anew for each attempt.
    std::function<Work(const Part&)> work;
  };
  // Gets an error, or an empty text.
  using Then = std::function<void(std::string)>;

  Transaction(TransactionHost& host, Level level, uint64_t client);
  ~Transaction();
  Transaction(const Transaction&) = delete;
  Transaction& operator=(const Transaction&) = delete;

  [[nodiscard]] bool is_atomic() const { return is_atomic_; }
  // After kStartAgain: whether the next lock() has to take the turn.
  [[nodiscard]] bool needs_turn() const;
  // It has had to undo writes, since it waited for another transaction.
  [[nodiscard]] bool has_deadlocked() const { return has_deadlocked_; }

  // Releases any earlier locks first, and adds the keys to which those were extended. After an
  // error nothing is locked. REQUIRES: !has_written().
  void lock(Wish wish, Then then);
  // Those of lock(), with the replies to it or to commit().
  [[nodiscard]] const std::vector<Part>& parts() const { return parts_; }
  [[nodiscard]] bool has_ended() const { return has_ended_; }
  // kNoNode: the token is not locked.
  [[nodiscard]] NodeIndex node_of(Token token) const;

  // A key that is locked; null if there is none.
  [[nodiscard]] const RequestKey* any_key() const;

  // Ends the transaction. Calls `then` before it returns if nobody has to be asked.
  void commit(Then then);

  void extend(std::vector<RequestKey> keys, Then then);
  // Locks all keys of these nodes.
  void extend_to_nodes(const std::vector<Owner>& nodes, bool writes, Then then);
  // The same for the leaders of all groups. What its steps then read of all their keys is
  // committed, and of one instant. REQUIRES: is_atomic().
  void extend_to_leaders(const std::vector<Owner>& leaders, bool writes, Then then);
  struct Step {
    NodeIndex node = kNoNode;
    std::vector<RequestKey> keys;
    Work work;
    bool writes = false;
    bool is_whole = false;  // Its key only leads to the node.
  };
  // The verdict is kDone, or else `bytes` is the error for the whole transaction.
  void step(Step step, std::function<void(LockReply)> then);
  // Whether a step may have written what cannot be undone.
  [[nodiscard]] bool has_written() const { return has_written_; }
  // It has had an effect by other means.
  void note_written() { has_written_ = true; }
  // The error for a transaction that cannot go on because of `cause`.
  [[nodiscard]] std::string failure(std::string cause);

  // Nobody waits for the answers.
  void release();

 private:
  // A node that was asked for locks.
  struct Asked {
    RequestKey key;
    int64_t sure_until_us =
        kNever;  // Its locks hold at least so long; kNever: it has granted none.
    LockStanding standing = {};
    int64_t leased_until_us = 0;
  };
  // Requests for locks that are on their way together.
  struct Round;
  using Parts = std::vector<Part*>;
  // kDone, or the first other reply, with the node that was asked.
  using RoundThen = std::function<void(LockReply)>;

  void attempt();
  void lock_parts();
  void end_attempt(LockReply reply);
  [[nodiscard]] bool may_end() const { return wish_.may_end && parts_.size() == 1; }
  // Groups the keys that are not locked yet.
  [[nodiscard]] std::vector<Part> place(const std::vector<RequestKey>& keys);
  [[nodiscard]] NodeIndex runner_of(Token token) const;
  // This node knows no leader of some keys, so a request for their locks would be parked. In a
  // partial cut that may last, while other nodes could use the keys that it has locked.
  [[nodiscard]] bool awaits_leader(const Part& part) const;
  // The former owner of the token, if its handoff to `owner` waits for this very transaction.
  [[nodiscard]] NodeIndex awaited_owner(NodeIndex owner, Token token) const;
  [[nodiscard]] LockOrder order(LockOrder::Verb verb) const;
  [[nodiscard]] LockOrder lock_order(bool is_patient) const;
  void begin_round(const Parts& parts, LockOrder order, bool has_work, RoundThen then);
  void ask(const std::shared_ptr<Round>& round, Part* part);
  // `part` is valid only until the round has ended.
  void answered(const std::shared_ptr<Round>& round, Part* part, const Owner& expected,
                int64_t asked_us, LockReply reply);
  void lock_further(std::vector<Part> parts, LockOrder order, Then then);
  void commit_atomically(Then then);
  void commit_prepared(Then then);
  // What a node has answered to an order that was sent at that time.
  void note_standing(NodeIndex node, int64_t asked_us, LockStanding standing);
  // A later leader serves one of its groups. Or it has some locks and waits for others, while the
  // layout has switched or a leader is missing.
  [[nodiscard]] bool is_overtaken() const;
  [[nodiscard]] bool has_all_groups() const;
  void end_commit(const std::vector<LockReply>& replies, const Then& then);
  void renew_later();
  [[nodiscard]] bool has_lost_locks() const;

  TransactionHost& host_;
  TransactionCounts& counts_;  // They outlive the host.
  const Level level_;
  const uint64_t client_;
  const bool is_atomic_;
  const int64_t timeout_us_;
  const int64_t lock_us_;  // How long its locks outlast it.
  const int64_t born_us_;
  const uint64_t age_;
  Wish wish_;
  Then locked_;
  int64_t began_us_ = 0;                    // Of lock(),
  int64_t troubled_us_ = kNever;            // and since when its attempts have met errors.
  NodeIndex busy_node_ = kNoNode;           // The last attempt has given way there.
  std::map<NodeIndex, NodeIndex> detours_;  // Requests for these nodes have run at others.
  bool has_written_ = false;
  bool has_ended_ = false;
  int restarts_ = 0;
  int defeats_ = 0;  // Those of them for which others had its keys.
  bool has_deadlocked_ = false;
  std::vector<RequestKey> extended_;

  // Of the present attempt.
  TransactionId id_;
  uint32_t switched_ = 0;  // RingDocument::switched.
  bool has_intents_ = false;
  std::function<void()> interrupt_;  // Ends with kGone what it waits for.
  std::weak_ptr<AtomicCommit> commit_;
  bool is_locking_ = false;
  bool has_turn_ = false;
  bool locks_leaders_ = false;
  NodeIndex turn_node_ = kNoNode;
  std::vector<Part> parts_;
  std::vector<Part> further_;
  std::map<Token, NodeIndex> placed_;
  std::map<NodeIndex, Asked> asked_;
};

}  // namespace dyno
