// SPDX-License-Identifier: Apache-2.0
//
// This node's part in one attempt of a transaction over several groups. For each group in which it
// has granted locks as the leader, it has the leader state, and the write intent if there are
// writes. The lock table keeps it alive while the coordinator is heard from, and so does each
// LockOrder while it runs. Its destructor aborts the intents that are still open. Thread-safe.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <span>
#include <string>
#include <vector>

#include "ring/consensus/proposals/commit_wait.h"
#include "ring/consensus/proposals/write_intent.h"
#include "ring/core/request.h"

namespace dyno {

// What a participant tells the coordinator with each answer.
struct LockStanding {
  struct InGroup {
    GroupTerm group_term;
    bool has_intent = false;

    void visit(auto& codec) { codec(group_term, has_intent); }
  };

  int64_t lease_us = 0;         // For so long, no other node can lead one of its groups.
  std::vector<InGroup> groups;  // The first is that of the first key that it has locked.

  void visit(auto& codec) { codec(lease_us, groups); }
};

class Participant {
 public:
  Participant(TransactionId id, SharedLogs& logs, LockPin pin)
      : id_(id), logs_(logs), pin_(std::move(pin)) {}
  ~Participant();
  Participant(const Participant&) = delete;
  Participant& operator=(const Participant&) = delete;

  // The keys are locked. False if one has no leader state, or another than earlier locks had.
  [[nodiscard]] bool join(const LeaderStates& leader_states, std::span<const RequestKey> keys);
  // The same for all their keys.
  [[nodiscard]] bool join_all(const LeaderStates& leader_states);
  // Whether its locks still keep out all others. Its leader states must be among those that are
  // given.
  [[nodiscard]] bool is_intact(const LeaderStates* leader_states) const;
  [[nodiscard]] LockStanding standing(int64_t now_us, uint32_t epoch) const;

  // Of what its commands overwrite. The first call makes them.
  [[nodiscard]] std::shared_ptr<BeforeImages> images(EntryStore& store);
  // Opens one if there is none. REQUIRES: it has joined that group in that term.
  [[nodiscard]] SharedIntent intent_in(const LeaderState& leader_state);
  // What its commands have published waits for its commit.
  void hold(std::vector<std::function<void()>> sends);

  // Of a key that a step has used, and of the soonest of the fields that it has. INT64_MAX: never.
  struct Expiry {
    int64_t of_key_ms = INT64_MAX;
    int64_t of_field_ms = INT64_MAX;
  };
  // Remembers it, and returns the soonest time that earlier steps have left for the key.
  [[nodiscard]] int64_t exchange_expiry(const RequestKey& key, Expiry expiry);

  // Prepares its intents in all groups but the decider's. `commit_wait` is confirmed when those are
  // safe, and all its locks have lasted until now.
  void prepare(const GroupTerm& decider, int64_t now_us, CommitWait* commit_wait);
  // Whether that is the group and term that it has joined first.
  [[nodiscard]] bool is_decider(const GroupTerm& decider) const;
  // Whether it has joined that group in another term: the locks of one of the two are lost.
  [[nodiscard]] bool is_rival_of(const GroupTerm& decider) const;
  // Commits the intent of its first group, and with it the transaction. Null if there was nothing
  // to commit. REQUIRES: it is the decider.
  SharedIntent decide(WriteIntent::Commit commit, CommitWait* commit_wait);

 private:
  struct Joined {
    SharedLeaderState leader_state;
    SharedIntent intent = {};
  };

  [[nodiscard]] std::vector<Joined> joined() const;

  const TransactionId id_;
  SharedLogs& logs_;
  const LockPin pin_;
  mutable std::mutex mutex_;  // Guards what follows.
  std::vector<Joined> joined_;
  std::shared_ptr<BeforeImages> images_;
  std::map<std::pair<int, std::string>, Expiry> deadlines_;
};

}  // namespace dyno
