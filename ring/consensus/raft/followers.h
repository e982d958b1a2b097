// SPDX-License-Identifier: Apache-2.0
//
// The leader's record of each follower's progress, for one term. It sends them the log, and learns
// from their answers what is committed, and how long its lease lasts.
//
// A large entry is sent in pieces, and each piece counts as a heartbeat. A follower gets no more
// while much is unanswered, or while it has much to merge. A follower that lacks trimmed entries is
// told to skip them, and pulls the keys that differ (apply/catch_up.h).
//
// A deposed leader replaces its dirty keys from a member that is caught up (apply/dirty_keys.h), so
// there must always be one. A leader therefore runs commands only while it has a *witness*: a
// follower that has been caught up in this term, and that the log can still bring up to date. No
// member trims entries that the witness lacks.
#pragma once

#include <cstdint>
#include <vector>

#include "protocol/log_messages.h"
#include "ring/consensus/log/raft_log.h"
#include "ring/consensus/raft/lease_grant.h"
#include "ring/consensus/raft/log_links.h"
#include "ring/core/machine.h"

namespace dyno {

class Followers {
 public:
  static constexpr int64_t kHeartbeatUs = 100 * kMicrosPerMs;
  // Shorter than the followers' promise, by more than clocks drift.
  static constexpr int64_t kLeaseUs = 450 * kMicrosPerMs;

  struct Follower {
    NodeIndex node = kNoNode;
    // What it has said.
    bool is_matched = false;
    uint64_t stored = 0;
    uint64_t applied = 0;
    bool is_caught_up = false;
    // What it had stored when it last said that it was caught up, unless it has denied that since.
    uint64_t witnessed = 0;
    uint16_t rank = LogLinks::kNoRank;
    int64_t heard_us = 0;
    int64_t busy_us = 0;              // The same, or when its silence was last explained.
    int64_t answered_us = INT64_MIN;  // When the last message that it has answered was sent.
    uint64_t answered_serial = 0;
    // What it was sent. A serial counts bytes.
    uint64_t next = 0;
    uint64_t offset = 0;  // In the entry `next`.
    uint64_t serial = 0;
    uint64_t rewound_serial = 0;  // Refusals up to here are outdated.
    uint64_t told_commit = 0;
    int64_t sent_us = 0;
    int64_t due_us = 0;
    LeaseGrant reads = {};
  };

  Followers(Now now, const Group& group, const LogLinks& links, const RaftLog& log, uint64_t term);

  void link_up(NodeIndex node);
  // See GroupMember.
  void note_busy(Now now, NodeIndex node);
  // REQUIRES: it is of this term.
  void handle_appended(Now now, NodeIndex from, const Appended& answer);
  // Sends what is due. The last three: see Append.
  void send(Now now, uint64_t commit, const std::vector<uint64_t>& settled, uint32_t seal = 0,
            bool majority_has_lost_state = false);
  [[nodiscard]] int64_t next_timeout() const;

  // Whether they may have read leases. At first they may not.
  void allow_reads(bool allows);
  // All read leases have ended by then.
  [[nodiscard]] int64_t reads_until_us() const;

  // The last index that a majority has stored, if this member has stored up to `own`.
  [[nodiscard]] uint64_t stored_by_majority(uint64_t own) const;
  // Lowers `stored`, the result of stored_by_majority(), to the last index that every follower with
  // a read lease has too. Revokes the leases of those that lag.
  [[nodiscard]] uint64_t stored_by_readers(Now now, uint64_t stored);
  // The most that a witness has stored; 0 if there is none. If no other member is left, and so none
  // can depose this one: all.
  [[nodiscard]] uint64_t witnessed() const;
  [[nodiscard]] int64_t lease_us() const;
  // When a majority was last heard from.
  [[nodiscard]] int64_t heard_us() const;
  [[nodiscard]] const std::vector<Follower>& all() const { return followers_; }

 private:
  // The largest value that a majority has reached.
  template <class Value>
  [[nodiscard]] Value by_majority(Value own, Value Follower::*field) const;
  [[nodiscard]] bool has_room(const Follower& follower, uint64_t commit) const;
  void add_pieces(Follower& follower, Append* message) const;

  const Group& group_;
  const LogLinks& links_;
  const RaftLog& log_;
  const uint64_t term_;
  std::vector<Follower> followers_;
  bool allows_reads_ = false;
  int64_t look_again_us_ = kNever;  // At the read leases that hold up a commit.
};

}  // namespace dyno
