// SPDX-License-Identifier: Apache-2.0
//
// This node as a member of one Raft group (consensus.h). It passes events to these parts, in the
// order that the disk and the other members rely on:
//
//   Election      terms and votes
//   Followers     as the leader: sends entries, and finds out which are committed
//   LogReceiver   as a follower: accepts entries
//   LogRecords    stores the log, the term and the vote
//   LogApplier    merges committed entries into the keys
//   KeyCatchUp    pulls keys that the log cannot bring
//   DirtyKeys     replaces keys that have uncommitted writes
//   LeaseHolder   as a follower: keeps a read lease
//   OpenTransactions, TransactionResolver, IntentCleanup    transactions over several groups
//
// A leader *serves*, which means that it runs commands, once it is caught up, has applied the first
// entry of its term, and has a witness (raft/followers.h).
//
// It transfers the leadership if a follower has a better rank. First it stops serving. When its
// commands have ended and the transferee has the whole log, it gives up its lease, and sends
// TimeoutNow.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "ring/consensus/apply/catch_up.h"
#include "ring/consensus/apply/intent_cleanup.h"
#include "ring/consensus/apply/log_applier.h"
#include "ring/consensus/apply/transaction_resolver.h"
#include "ring/consensus/log/member_lags.h"
#include "ring/consensus/log/unsettled_stamps.h"
#include "ring/consensus/proposals/shared_logs.h"
#include "ring/consensus/raft/election.h"
#include "ring/consensus/raft/followers.h"
#include "ring/consensus/raft/lease_holder.h"
#include "ring/consensus/raft/log_receiver.h"
#include "ring/consensus/raft/log_records.h"
#include "ring/core/entry_store.h"
#include "ring/core/store_clock.h"

namespace dyno {

// What all members of a node use.
struct MemberContext {
  const LogLinks& links;
  EntryStore& store;
  StoreClock& clock;
  AntiEntropy& repair;
  SharedLogs& shared;
  RaftDisk* disk = nullptr;
  uint64_t draw = 0;
  uint64_t kept_bytes_max = 0;  // Of applied entries that other members lack.
};

class GroupMember {
 public:
  // What the node knows in a turn.
  struct Facts {
    bool is_filled = false;
    bool is_announced = false;  // The latest view says that it serves.
    bool is_idle = false;       // No command runs in a term in which it has stopped serving.
    bool has_ended = false;     // The group has,
    uint32_t seal = 0;          // and if this is not 0, its commands have.
    bool may_read = false;      // Under a read lease.
    std::map<GroupId, LogStatus> former = {};
    bool awaits_former = false;  // Its keys may yet be replaced for one of those.
  };

  // `kept` is null if the disk has nothing of the group. `is_new`: no earlier process was in it.
  GroupMember(Now now, Group group, const MemberContext& context, KeptLog* kept, bool is_new);
  // The parts refer to each other.
  GroupMember(const GroupMember&) = delete;
  GroupMember& operator=(const GroupMember&) = delete;

  void link_up(NodeIndex node);
  // The silence of that member is no sign of a failure. If it is this one, it may have missed the
  // others. That only postpones elections: no lease is extended.
  void note_busy(Now now, NodeIndex node);
  void handle_append(Now now, LinkId link, NodeIndex from, const Append& message);
  void handle_appended(Now now, NodeIndex from, const Appended& answer);
  void handle_request_vote(Now now, LinkId link, NodeIndex from, const RequestVote& request);
  void handle_vote(Now now, NodeIndex from, const Vote& vote);
  void handle_timeout_now(Now now, const TimeoutNow& order) {
    election_.handle_timeout_now(now, order);
  }
  // Of this group, or of a former one.
  void handle_status(Now now, NodeIndex from, GroupId group, const LogStatus& status);
  void handle_question(NodeIndex from, const TransactionQuestion& question) {
    if (resolver_) resolver_->handle_question(from, question);
  }
  void handle_answer(Now now, const TransactionAnswer& answer);
  // One of its leader states has new entries.
  void collect(const SharedLeaderState& leader_state);
  // The node's disk has gone back in time.
  void forget(Now now);
  // The node has dropped its data.
  void lose_keys();
  // Its keys may have these frames, which a group that has ended did not commit.
  void reject(std::string_view frames, bool is_stored) { applier_.reject(frames, is_stored); }
  [[nodiscard]] KeyCatchUp& catch_up() { return catch_up_; }
  // The group has ended for all its members. Returns the entries that it leaves on disk, since they
  // name keys that are still dirty.
  [[nodiscard]] std::vector<SharedEntry> dissolve(Now now);

  // Does all that is due. Appends the own entries that have turned out to be committed.
  void advance(Now now, const Facts& facts, std::vector<SharedEntry>* committed);
  [[nodiscard]] int64_t next_timeout() const;
  [[nodiscard]] TransactionResolver::Messages take_messages() {
    return std::exchange(messages_, {});
  }
  // True once when the outcome of a commit wait may have changed.
  [[nodiscard]] bool take_moved() { return std::exchange(has_moved_, false); }
  void summarize(SharedLogs::Summary* summary) const;
  [[nodiscard]] int64_t expiry_limit_ms(Now now) const;

  [[nodiscard]] const Group& group() const { return group_; }
  [[nodiscard]] LogStatus status() const;
  [[nodiscard]] const DirtyKeys& dirty() const { return dirty_; }
  // Its keys have no write that may yet have to be undone, and get none.
  [[nodiscard]] bool is_clean() const;
  // The leader state that its commands use; null: it runs none.
  [[nodiscard]] const SharedLeaderState& serving() const { return serving_; }
  // The last that they have used, until all of those commands have ended.
  [[nodiscard]] const SharedLeaderState& served() const { return served_; }
  [[nodiscard]] const SharedReadLease& read_lease() const { return reads_.lease(); }
  // REQUIRES: it serves.
  [[nodiscard]] Lead lead() const;
  // The committed entries that another member has not applied. REQUIRES: it serves.
  [[nodiscard]] LogAmount lag_of(NodeIndex node) const {
    return lags_.of(group_.place_of(node), commit_);
  }
  // It leads, and another member could.
  [[nodiscard]] bool has_transferee() const { return has_transferee_; }
  [[nodiscard]] uint64_t elections() const { return elections_; }
  [[nodiscard]] uint64_t undone() const { return undone_; }
  [[nodiscard]] uint64_t proposals() const { return proposals_; }  // Of a suffix.
  [[nodiscard]] size_t open_transactions() const { return open_.all().size(); }
  [[nodiscard]] uint64_t bytes() const { return log_.bytes_between(0, log_.last()); }
  [[nodiscard]] std::string describe() const;

 private:
  struct Handover {
    NodeIndex to = kNoNode;
    int64_t until_us = kNever;
    // Some nodes cannot reach this one, and so cannot end their transactions. The lease is left to
    // run out, and their locks with it.
    bool is_for_cut = false;
  };
  struct HeldVote {
    LinkId link = 0;
    Vote vote;
  };

  [[nodiscard]] bool is_caught_up() const {
    return catch_up_.is_caught_up() && applier_.is_clean();
  }
  [[nodiscard]] Election::Kept restore(KeptLog* kept, bool is_new);
  void restore_leader_states();
  // Follows what the election has decided.
  void take_part(Now now);
  void end_term();
  void append_own(std::vector<SharedEntry> entries);
  void write_empty(const LeaderState::Written& written);
  // `salvages`: a majority has lost keys or committed entries, so that this member may have the
  // last copy of any key, and of entries that it does not know to be committed.
  void drop(std::vector<SharedEntry> removed, uint64_t applied, bool salvages);
  void decide_leader_states();
  void doubt_ended_leader_states();
  [[nodiscard]] bool may_undo() const;
  void undo(Now now, std::vector<SharedEntry>* committed);
  // Appends the writes of its rejected entries to the log again.
  void propose_suffix();
  void note_cleaned();
  void catch_up(Now now, const Facts& facts);
  void resolve(Now now);
  // No transaction is open in its log, or on its way there. REQUIRES: it leads.
  [[nodiscard]] bool has_no_transactions() const;
  [[nodiscard]] bool has_witness() const;
  // Until then it decides nothing, since an earlier leader's suffix may yet follow the log.
  // REQUIRES: it leads.
  [[nodiscard]] bool is_established() const;
  void lead(Now now, const Facts& facts);
  [[nodiscard]] const Followers::Follower* find_transferee(Now now) const;
  // What it tells the leader. It has none while it could not get a majority of votes.
  [[nodiscard]] uint16_t rank_as_transferee() const;
  [[nodiscard]] const Followers::Follower* find_proposer() const;
  void hand_over(Now now, const Facts& facts);
  void keep_read_lease(Now now, const Facts& facts);
  void save(Now now);
  void send_votes();
  void answer_leader(Now now);
  [[nodiscard]] uint64_t settled_by_all() const;
  [[nodiscard]] uint64_t settled_by_witness() const;
  [[nodiscard]] uint64_t first_needed() const;
  [[nodiscard]] uint64_t trimmed() const;

  const Group group_;
  const MemberContext context_;
  const LogLinks& links_;
  RaftLog log_;
  uint64_t commit_ = 0;
  uint64_t ended_term_ = 0;    // The last in which it has led, and then stepped down.
  uint64_t cleaned_term_ = 0;  // See KeptState.
  LogRecords records_;
  KeyCatchUp catch_up_;
  DirtyKeys dirty_;
  LogApplier applier_;
  UnsettledStamps unsettled_;
  OpenTransactions open_{log_};
  LeaseHolder reads_{log_, open_, context_.store};
  IntentCleanup cleanup_;
  std::optional<TransactionResolver> resolver_;
  TransactionResolver::Messages messages_;
  // Those that are undecided, or have something to undo.
  std::vector<SharedLeaderState> leader_states_;
  Election election_;
  LogReceiver receiver_{log_};
  MemberLags lags_{log_, group_.members.size()};
  std::optional<Followers> followers_;
  SharedLeaderState leader_state_;  // The last one, until the log takes no more of its entries.
  SharedLeaderState serving_;
  SharedLeaderState served_;
  uint32_t sealed_ = 0;             // In that term.
  uint64_t inherited_through_ = 0;  // Its first entry, or the last that it has proposed again.
  uint64_t torn_term_ = 0;          // The last term that has ended with intents.
  bool has_inherited_ = false;
  uint64_t salvaged_term_ = 0;   // Its entries up to this term have been salvaged.
  uint64_t term_with_keys_ = 0;  // The last in which it, or one of its voters, has lost none.
  std::optional<Handover> handover_;
  int64_t handed_over_us_ = INT64_MIN;  // When the last one has ended, or failed.
  int64_t filling_since_us_ = kNever;   // Since when the node has not been filled.
  std::vector<uint64_t> settled_;       // See Append.
  NodeIndex leader_ = kNoNode;          // The last from which it has got those.
  LinkId leader_link_ = 0;
  bool has_told_caught_up_ = false;
  int64_t answered_us_ = 0;
  int64_t leader_ms_ = INT64_MIN;  // The log has all that the leader had at this time.
  std::vector<HeldVote> votes_;
  bool has_transferee_ = false;
  bool has_moved_ = false;
  uint64_t elections_ = 0;
  uint64_t undone_ = 0;
  uint64_t proposals_ = 0;
};

}  // namespace dyno
