// SPDX-License-Identifier: Apache-2.0
//
// A member's terms and votes: Raft's election, with a pre-vote and leases.
//
// A member that hears from a leader promises to vote for nobody for kPromiseUs. The leader's lease
// rests on that promise, so only a leader that transfers the leadership can end it early. A new
// term is taken from the wall clock, so that no term is used twice even if all members lose their
// disks.
//
// Raft assumes that a member never loses its votes and entries. Here it may, for example when it
// restarts without a disk, and it has then *forgotten*. Such a member acknowledges nothing until
// enough others have told it their terms. Until it has a leader's whole log, its vote counts only
// if all members agree.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "protocol/log_messages.h"
#include "ring/consensus/log/raft_log.h"
#include "ring/consensus/raft/log_links.h"
#include "ring/core/machine.h"

namespace dyno {

class Election {
 public:
  static constexpr int64_t kPromiseUs = 500 * kMicrosPerMs;

  enum class Part : uint8_t { kFollower, kPreCandidate, kCandidate, kLeader };
  // What must be on disk before take_vote_request() or a vote is sent.
  struct Kept {
    uint64_t term = 0;
    NodeIndex vote = kNoNode;
    bool has_forgotten = true;

    void visit(auto& codec) { codec(term, vote, has_forgotten); }
    friend bool operator==(const Kept&, const Kept&) = default;
  };

  // `promised_us`: until when an earlier process may have promised not to vote.
  Election(const Group& group, const LogLinks& links, const RaftLog& log, Kept kept,
           int64_t promised_us);

  [[nodiscard]] const Kept& kept() const { return kept_; }
  [[nodiscard]] uint64_t term() const { return kept_.term; }
  [[nodiscard]] Part part() const { return part_; }
  [[nodiscard]] bool leads() const { return part_ == Part::kLeader; }
  [[nodiscard]] bool may_acknowledge() const { return knows_term_; }

  // Any message tells its sender's term.
  void observe(Now now, uint64_t term);
  // The answer to a question of this process.
  void handle_status(Now now, NodeIndex from, const LogStatus& status);
  // REQUIRES: the sender leads in term().
  void follow(Now now, NodeIndex leader);
  // See GroupMember.
  void note_busy(Now now, NodeIndex node);
  void note_whole_log() { kept_.has_forgotten = false; }
  // What it has started with has turned out to be outdated.
  void forget(Now now);
  [[nodiscard]] Vote handle_request_vote(Now now, NodeIndex from, const RequestVote& request);
  void handle_vote(Now now, NodeIndex from, const Vote& vote);
  void handle_timeout_now(Now now, const TimeoutNow& order);
  void step_down(Now now);
  // It neither votes nor stands before then. REQUIRES: it does not lead.
  void promise(int64_t until_us);

  // `is_ready`: it could serve at once, and so stands sooner than one that cannot.
  void handle_timeout(Now now, bool is_ready);
  [[nodiscard]] int64_t next_timeout() const { return leads() ? kNever : due_us_; }
  // For all other members.
  [[nodiscard]] std::optional<RequestVote> take_vote_request();

 private:
  // By member: whether it has forgotten.
  using Answers = std::map<NodeIndex, bool>;

  // So many members that remember have answered, or all that are waited for.
  [[nodiscard]] bool suffice(const Answers& answers, size_t remembering) const;
  [[nodiscard]] int64_t delay_us(bool is_ready) const;
  void stand(Now now, uint64_t returned_term);
  void count_votes(Now now);

  const Group& group_;
  const LogLinks& links_;
  const RaftLog& log_;
  Kept kept_;
  Part part_ = Part::kFollower;
  bool knows_term_;
  Answers terms_;
  Answers votes_;
  NodeIndex leader_ = kNoNode;  // The last that it has followed,
  uint64_t leader_term_ = 0;
  int64_t promised_us_;
  int64_t due_us_;
  bool has_waited_ = false;  // For the members that are to stand first.
  int64_t pre_vote_since_us_ = 0;
  int failures_ = 0;  // Of candidacies in a row.
  std::optional<RequestVote> request_;
};

}  // namespace dyno
