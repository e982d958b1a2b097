// SPDX-License-Identifier: Apache-2.0
//
// A *write intent* is what an undecided transaction over several groups has written in one group,
// in one term. The leader's keys have these writes in memory. The keys stay locked, and
// *before-images* keep what was overwritten. The log has the writes as records that no member
// merges (log/transaction_records.h). Thread-safe.
//
//   open -> prepared -> committed      at a participant
//   open ------------> committed       at the decider
//   open or prepared -> aborted        lane 0 then undoes it (apply/intent_cleanup.h)
//
// A new leader *inherits* the prepared intents of its log. Its keys do not have their writes.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <span>
#include <string>
#include <vector>

#include "ring/consensus/log/transaction_records.h"
#include "ring/consensus/proposals/leader_state.h"
#include "ring/core/entry_store.h"

namespace dyno {

class SharedLogs;

// A transaction's keys stay locked at this node while a copy of it exists.
using LockPin = std::shared_ptr<void>;

// What the logs need of the node's locks. Thread-safe.
class IntentLocks {
 public:
  // Whether the transaction may still get an order that decides it.
  [[nodiscard]] virtual bool may_decide(TransactionId id) const = 0;
  // Locks the tokens for it, or the whole node, whoever else has them.
  [[nodiscard]] virtual LockPin seize(TransactionId id, std::span<const Token> tokens,
                                      bool is_whole) = 0;

 protected:
  ~IntentLocks() = default;
};

class WriteIntent {
 public:
  enum class State : uint8_t { kOpen, kPrepared, kCommitted, kAborted };
  struct Commit {
    State from = State::kPrepared;
    std::vector<GroupTerm> participants = {};  // If it decides for others.
    uint64_t request_id = 0;                   // See LeaderState::Written.
    int64_t now_us = 0;
  };

  // Both are listed in the WriteIntents of `logs` until they are closed.
  [[nodiscard]] static std::shared_ptr<WriteIntent> open(TransactionId id,
                                                         SharedLeaderState leader_state,
                                                         SharedLogs& logs, LockPin pin);
  static void inherit(TransactionId id, SharedLeaderState leader_state, SharedLogs& logs,
                      LockPin pin, const OpenTransactions::Open& open, std::vector<Token> tokens);

  [[nodiscard]] TransactionId id() const { return id_; }
  [[nodiscard]] LeaderState& leader_state() const { return *leader_state_; }
  [[nodiscard]] bool is_inherited() const { return is_inherited_; }
  [[nodiscard]] State state() const { return state_.load(); }
  // Of the entry that has prepared or committed it.
  [[nodiscard]] uint64_t index() const { return index_.load(); }
  // Whether it has changed keys with tokens in these ranges.
  [[nodiscard]] bool touches(std::span<const TokenRange> ranges) const;
  // REQUIRES: it is committed or aborted.
  [[nodiscard]] const std::string& frames() const { return frames_; }
  [[nodiscard]] Stamp stamp() const { return stamp_; }

  // As LeaderState::write(), but the disk gets the frames only with the commit, unless `store` sees
  // to that. These three REQUIRE that it is open.
  void write(const LeaderState::Written& written, std::shared_ptr<BeforeImages> images,
             const std::function<void()>& store);
  // They are sent once it is committed: see HeldPublications.
  void hold(std::vector<std::function<void()>> sends);
  void prepare(const GroupTerm& decider);
  // False if it is in another state. It is closed then, unless it is inherited.
  bool commit(Commit commit);
  void abort(State from);
  // Writes its records again, unless it has ended, so that the log can drop the earlier ones.
  void restate();
  // Does a turn's share of undoing it. REQUIRES: it is aborted.
  [[nodiscard]] EntryStore::Rollback roll_back(EntryStore& store);
  // The keys are as they should be, and need no locks any more.
  void close();

 private:
  WriteIntent(TransactionId id, SharedLeaderState leader_state, SharedLogs& logs, LockPin pin);

  const TransactionId id_;
  const SharedLeaderState leader_state_;
  SharedLogs& logs_;
  bool is_inherited_ = false;
  std::atomic<State> state_{State::kOpen};
  std::atomic<uint64_t> index_{0};
  mutable std::mutex mutex_;  // Guards changes of those two, and the rest. Before a leader state's.
  LockPin pin_;
  std::shared_ptr<BeforeImages> images_;  // Null unless it has written, and is not closed.
  Stamp stamp_ = 0;
  std::string frames_;
  std::vector<Token> tokens_;       // None beside frames: it has a flush.
  std::vector<GroupTerm> decider_;  // One, once it is prepared.
  std::vector<std::function<void()>> sends_;
};
using SharedIntent = std::shared_ptr<WriteIntent>;

// Those of a node that are not closed. Thread-safe.
class WriteIntents {
 public:
  void add(SharedIntent intent);
  void erase(const WriteIntent& intent);
  [[nodiscard]] bool empty() const { return count_.load() == 0; }
  // Null if there is none.
  [[nodiscard]] SharedIntent find(const LeaderState& leader_state, TransactionId id) const;
  [[nodiscard]] std::vector<SharedIntent> all() const;
  [[nodiscard]] std::vector<SharedIntent> of(GroupId group) const;
  [[nodiscard]] std::vector<SharedIntent> of(TransactionId id) const;
  // How many were aborted so far.
  [[nodiscard]] uint64_t aborts() const { return aborts_.load(); }
  void note_abort() { ++aborts_; }

 private:
  std::atomic<size_t> count_{0};
  std::atomic<uint64_t> aborts_{0};
  mutable std::mutex mutex_;  // Guards by_group_.
  std::map<GroupId, std::multimap<TransactionId, SharedIntent>> by_group_;
};

}  // namespace dyno
