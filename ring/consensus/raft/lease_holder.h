// SPDX-License-Identifier: Apache-2.0
//
// A follower's end of its read lease (read_lease.h): asks for it while clients read here, and marks
// the slots of the entries that arrive, before the leader hears of them.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string_view>
#include <vector>

#include "protocol/log_messages.h"
#include "ring/consensus/log/raft_log.h"
#include "ring/consensus/log/transaction_records.h"
#include "ring/consensus/raft/read_lease.h"
#include "ring/core/entry_store.h"
#include "ring/core/machine.h"

namespace dyno {

class LeaseHolder {
 public:
  // What the member knows in a turn.
  struct Facts {
    bool is_sound = false;  // Its keys have the log up to `applied`, and nothing uncommitted.
    uint64_t term = 0;
    uint64_t applied = 0;
    int64_t expired_ms = 0;  // It may now remove keys with deadlines up to then.
  };

  LeaseHolder(const RaftLog& log, const OpenTransactions& open, EntryStore& store)
      : log_(log), open_(open), store_(store) {}
  ~LeaseHolder() { drop(); }
  LeaseHolder(const LeaseHolder&) = delete;
  LeaseHolder& operator=(const LeaseHolder&) = delete;

  [[nodiscard]] const SharedReadLease& lease() const { return lease_; }

  // After the log has taken the message, which is of the latest term.
  void handle_append(const Append& message, uint64_t commit);
  // In each turn, after the open transactions have been read, and before the leader is answered.
  void advance(Now now, const Facts& facts);
  // For Appended::reads_asked_us.
  [[nodiscard]] int64_t ask(Now now);
  void drop();

 private:
  using Place = ReadLease::Place;
  using Undecided = std::map<TransactionId, std::vector<Place>>;

  void begin(uint64_t applied);
  void mark_entries();
  // Valid until the next call.
  [[nodiscard]] const std::vector<Place>& places_in(std::string_view frames);
  void pin(TransactionId id, std::string_view frames);
  // The entry `index`, or an earlier one, has what the transaction has written.
  void unpin(const std::vector<Place>& places, uint64_t index);

  const RaftLog& log_;
  const OpenTransactions& open_;
  EntryStore& store_;
  const SharedReadLease lease_ = std::make_shared<ReadLease>();
  // From the leader's latest message.
  uint64_t term_ = 0;
  uint64_t serial_ = 0;
  int64_t until_us_ = ReadLease::kNone;
  int64_t leader_ms_ = 0;
  int64_t expired_ms_ = INT64_MIN;  // The latest so far.
  int64_t wanted_until_us_ = INT64_MIN;
  int64_t next_ask_us_ = INT64_MIN;
  bool is_sound_ = false;
  uint64_t marked_ = 0;  // The last entry that has its marks.
  Undecided undecided_;
  std::map<Place, size_t> pins_;  // How often each place is in there.
  std::vector<Token> tokens_;
  std::vector<Place> places_;
};

}  // namespace dyno
