// SPDX-License-Identifier: Apache-2.0
//
// The messages of the groups' logs (ring/consensus/). They are sent on the links of lane 0.
// The id of each but kLeads is that of its group.
#pragma once

#include <compare>
#include <cstdint>
#include <string_view>
#include <vector>

namespace dyno {

// The entries of a log from index `first` on, up to the next such start, are of this term.
struct TermStart {
  uint64_t term = 0;
  uint64_t first = 0;

  void visit(auto& codec) { codec(term, first); }
  friend bool operator==(const TermStart&, const TermStart&) = default;
};

// An entry, or a piece of a large one.
struct EntryPiece {
  uint64_t term = 0;
  uint64_t stamp = 0;
  uint32_t seal = 0;
  uint64_t offset = 0;  // The bytes of `frames`, `records` and `replies` in the earlier pieces.
  bool is_last = true;
  std::string_view frames;
  std::string_view replies = {};  // All in the last piece, if they fit into a message.
  std::string_view records = {};
  uint64_t frame_bytes = 0;  // Of all its pieces.

  void visit(auto& codec) {
    codec(term, stamp, seal, offset, is_last, frames, replies, records, frame_bytes);
  }
};

// Raft's AppendEntries. Without pieces it is a heartbeat.
struct Append {
  uint64_t term = 0;
  int64_t sent_us = 0;  // The answer repeats both.
  uint64_t serial = 0;
  uint64_t before = 0;  // The index of the entry before the first piece,
  uint64_t before_term = 0;
  uint64_t commit = 0;
  uint32_t seal = 0;    // The last up to there, for a follower that has skipped its entry.
  uint64_t last = 0;    // Of the leader's log,
  int64_t unix_ms = 0;  // at this time.
  // By member: up to which entry it has all data in its keys.
  std::vector<uint64_t> settled;
  // Not empty: the leader has trimmed what the follower lacks, whose log is to begin after
  // `before`.
  std::vector<TermStart> history;
  std::vector<EntryPiece> pieces;
  // The leader and all who have elected it have lost keys, so the receiver may have the last copy.
  bool majority_has_lost_state = false;
  // The end of the receiver's read lease, on its clock; 0: it has none.
  int64_t reads_until_us = 0;

  void visit(auto& codec) {
    codec(term, sent_us, serial, before, before_term, commit, seal, last, unix_ms);
    codec(settled, history, pieces, majority_has_lost_state, reads_until_us);
  }
};

// Promises not to vote for the time of a lease.
struct Appended {
  uint64_t term = 0;
  int64_t sent_us = 0;
  uint64_t serial = 0;
  bool is_accepted = false;
  uint64_t stored = 0;             // If not accepted: the last index of the follower's log,
  std::vector<TermStart> history;  // and its terms.
  uint64_t applied = 0;
  bool is_caught_up = false;
  uint16_t rank = 0;
  int64_t reads_asked_us = 0;  // Not 0: it asks for a read lease, at this time on its clock.

  void visit(auto& codec) {
    codec(term, sent_us, serial, is_accepted, stored, history, applied, is_caught_up, rank);
    codec(reads_asked_us);
  }
};

struct RequestVote {
  uint64_t term = 0;
  bool is_pre_vote = false;  // It changes nothing at the voter.
  uint64_t last = 0;
  uint64_t last_term = 0;
  uint64_t returned_term = 0;  // Its leader has returned the lease; 0: none has.

  void visit(auto& codec) { codec(term, is_pre_vote, last, last_term, returned_term); }
};

struct Vote {
  uint64_t request_term = 0;
  bool is_pre_vote = false;
  uint64_t term = 0;  // The voter's.
  bool is_granted = false;
  bool has_forgotten = false;
  bool has_lost = false;  // As in LogStatus, or its keys lack entries that it has skipped.

  void visit(auto& codec) {
    codec(request_term, is_pre_vote, term, is_granted, has_forgotten, has_lost);
  }
};

// The leader of this term has stepped down, and wants the receiver to stand at once.
struct TimeoutNow {
  uint64_t term = 0;

  void visit(auto& codec) { codec(term); }
};

struct LogQuestion {
  uint64_t round = 0;

  void visit(auto& codec) { codec(round); }
};

// Extension of a kLogStatus: see ring/consensus/apply/dirty_keys.h.
inline constexpr uint8_t kUndoStatusTag = 129;
struct UndoStatus {
  uint64_t suffix_term = 0;  // Of the rejected entries that it could propose again; 0: none.
  uint64_t doubted = 0;      // Its keys may have writes that were sent before this entry, and lost.

  void visit(auto& codec) { codec(suffix_term, doubted); }
};

// What a member has of a group.
struct LogStatus {
  uint64_t round = 0;
  uint64_t term = 0;
  bool has_forgotten = false;
  bool is_caught_up = false;  // Its keys have all that was written up to `applied`.
  bool has_lost = false;      // They lack something that they have had.
  uint64_t applied = 0;
  uint32_t seal = 0;    // The last that it has applied.
  uint64_t losses = 0;  // Changes when its keys lose something, and with its process.
  UndoStatus undo = {};

  void visit(auto& codec) {
    codec(round, term, has_forgotten, is_caught_up, has_lost, applied, seal, losses);
  }
};

struct Lead {
  uint64_t group = 0;
  uint64_t term = 0;
  std::vector<uint64_t> lag;  // By member: committed entries that it has not applied.
  uint64_t commit = 0;

  void visit(auto& codec) { codec(group, term, lag, commit); }
};

// All groups whose commands the sender runs. For every node.
struct Leads {
  std::vector<Lead> groups;

  void visit(auto& codec) { codec(groups); }
};

// Of a transaction over several owners. Each attempt has a new one.
struct TransactionId {
  uint64_t process = 0;
  uint64_t number = 0;

  void visit(auto& codec) { codec(process, number); }
  auto operator<=>(const TransactionId&) const = default;
};

struct AskedTransaction {
  TransactionId id;
  uint64_t term = 0;  // In which it has taken part. A leader of an earlier one does not answer.

  void visit(auto& codec) { codec(id, term); }
};

// From the leader of one group to the members of another, whose leader answers.
struct TransactionQuestion {
  uint64_t asker = 0;  // The group.
  std::vector<AskedTransaction> transactions;

  void visit(auto& codec) { codec(asker, transactions); }
};

// For the group that has asked. It leaves out the transactions that are still open.
struct TransactionAnswer {
  uint64_t answerer = 0;               // The group.
  std::vector<TransactionId> decided;  // Its log has committed them.
  std::vector<TransactionId> absent;   // Its log has nothing open of them, and never will.

  void visit(auto& codec) { codec(answerer, decided, absent); }
};

}  // namespace dyno
