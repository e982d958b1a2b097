// SPDX-License-Identifier: Apache-2.0
//
// Ends the transactions that are open in a group's log, in case their coordinator has failed
// (ring/transactions/transaction.h). A leader has one for each term, from when it is caught up, has
// a witness, and has applied its first entry. What it does depends on the transaction's last
// record:
//
//   kWrote, of an earlier term   It ends the transaction at once, since nobody can prepare it.
//   kPrepared                    It keeps the keys locked, and asks the decider for the outcome.
//   kDecided                     It asks the participants, and ends it when none has it open.
//
// It also answers these questions from other groups, whether or not the leader serves. It calls a
// transaction absent once the log has nothing open of it, and no Participant here could decide it.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <set>
#include <vector>

#include "ring/consensus/apply/log_applier.h"
#include "ring/consensus/proposals/shared_logs.h"

namespace dyno {

class TransactionResolver {
 public:
  struct Question {
    GroupTerm to;
    TransactionQuestion body;
  };
  struct Answer {
    NodeIndex to = kNoNode;
    GroupId group = 0;
    TransactionAnswer body;
  };
  struct Messages {
    std::vector<Question> questions;
    std::vector<Answer> answers;
  };

  // REQUIRES: `open` has read the first entry of the term.
  TransactionResolver(SharedLeaderState leader_state, const RaftLog& log,
                      const OpenTransactions& open, SharedLogs& logs, EntryStore& store);
  ~TransactionResolver();
  TransactionResolver(const TransactionResolver&) = delete;
  TransactionResolver& operator=(const TransactionResolver&) = delete;

  void handle_question(NodeIndex from, const TransactionQuestion& question);
  // True: it has committed an inherited intent, which the keys lack.
  [[nodiscard]] bool handle_answer(Now now, const TransactionAnswer& answer);
  // `open` has read up to `commit`, and the keys have merged up to `applied`.
  void advance(Now now, uint64_t commit, uint64_t applied, Messages* messages);
  [[nodiscard]] bool is_merging() const { return !merging_.empty(); }
  [[nodiscard]] int64_t next_timeout() const { return due_us_; }

 private:
  struct Asked {
    NodeIndex from = kNoNode;
    TransactionQuestion question;
    uint64_t index = 0;  // It is answered when this entry is committed.
  };

  void write(TransactionRecord record);
  void answer(const Asked& asked, Messages* messages) const;
  void ask(Messages* messages);
  void restate(uint64_t commit);

  const SharedLeaderState leader_state_;
  const RaftLog& log_;
  const OpenTransactions& open_;
  SharedLogs& logs_;
  std::deque<Asked> asked_;
  std::vector<SharedIntent> merging_;  // Inherited and committed.
  // By decided transaction: the participants that have finished it.
  std::map<TransactionId, std::set<GroupId>> finished_;
  uint64_t old_through_;  // Transactions that began up to this entry are worth a question.
  uint64_t restated_ = 0;
  int64_t due_us_ = 0;
};

}  // namespace dyno
