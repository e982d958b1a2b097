// SPDX-License-Identifier: Apache-2.0
//
// What a group's log says of transactions over several groups (docs/internals/transactions.md).
//
//   a participant    kWrote* kPrepared, then kCommitted or kEnded
//   the decider      kWrote* kDecided, then kEnded when all participants have finished
//
// No member merges the frames of kWrote. The entry with kCommitted or kDecided has them again, as
// its own frames.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "protocol/log_messages.h"
#include "ring/consensus/log/groups.h"
#include "ring/consensus/log/raft_log.h"

namespace dyno {

// Names one term of one group, for other groups.
struct GroupTerm {
  GroupId group = 0;
  uint64_t term = 0;
  uint32_t epoch = 0;  // A node that has this one knows the group, unless that has ended.

  void visit(auto& codec) { codec(group, term, epoch); }
};

struct TransactionRecord {
  // The numbers are on disk.
  enum class Kind : uint8_t { kWrote = 1, kPrepared = 2, kDecided = 3, kCommitted = 4, kEnded = 5 };

  // To LogEntry::records.
  void append_to(std::string* records);
  void visit(auto& codec) { codec(kind, id, stamp, frames, others); }

  Kind kind = Kind::kEnded;
  TransactionId id;
  // For kWrote: the oldest of its frames. For kEnded, not 0: the leader's keys are rid of them.
  Stamp stamp = 0;
  std::string_view frames = {};
  std::vector<GroupTerm> others = {};  // The decider for kPrepared, the participants for kDecided.
};

// Of LogEntry::records. Ends at one that cannot be read.
void for_each_record(std::string_view records,
                     const std::function<void(const TransactionRecord&)>& use);
// The frames that the own entries among these have written for transactions, and neither
// committed nor undone. All are undone up to `cleaned_term`.
[[nodiscard]] std::string withheld_frames(std::span<const SharedEntry> entries,
                                          uint64_t cleaned_term);

// The transactions that the committed entries of a log have begun, and not ended.
class OpenTransactions {
 public:
  struct Open {
    uint64_t index = 0;  // Of the entry with its first record.
    TransactionRecord::Kind kind = TransactionRecord::Kind::kWrote;  // Of its last.
    Stamp stamp = 0;
    std::string frames;
    std::vector<GroupTerm> others;
  };

  explicit OpenTransactions(const RaftLog& log) : log_(log) {}

  // The log has lost entries that were read, or has skipped some.
  void begin_anew();
  void read_through(uint64_t commit);

  [[nodiscard]] const std::map<TransactionId, Open>& all() const { return open_; }
  // Null unless it is open.
  [[nodiscard]] const Open* find(TransactionId id) const;
  // The log must keep its entries from this one on: a member that lacks them gets no other account.
  [[nodiscard]] uint64_t first_needed() const {
    return indexes_.empty() ? UINT64_MAX : *indexes_.begin();
  }
  // Of the frames that may still be committed; UINT64_MAX: there are none.
  [[nodiscard]] Stamp oldest_stamp() const {
    return stamps_.empty() ? UINT64_MAX : *stamps_.begin();
  }

 private:
  void add(uint64_t index, const TransactionRecord& record);
  void erase(TransactionId id);

  const RaftLog& log_;
  uint64_t read_ = 0;
  std::map<TransactionId, Open> open_;
  std::multiset<uint64_t> indexes_;
  std::multiset<Stamp> stamps_;
};

}  // namespace dyno
