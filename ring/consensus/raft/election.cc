// SPDX-License-Identifier: Apache-2.0
#include "ring/consensus/raft/election.h"

#include <algorithm>
#include <utility>

#include "protocol/check.h"
#include "ring/core/planted_fault.h"

namespace dyno {
namespace {

constexpr int64_t kTurnToStandUs = 40 * kMicrosPerMs;
// Between the pre-votes of one member: a share of the time for which it has tried.
constexpr int64_t kPreVoteLeastUs = 5 * kMicrosPerMs;
constexpr int64_t kPreVoteMostUs = 100 * kMicrosPerMs;
// Doubled with each failure.
constexpr int64_t kCandidacyUs = 150 * kMicrosPerMs;
constexpr int kDoublingsMax = 4;

}  // namespace

Election::Election(const Group& group, const LogLinks& links, const RaftLog& log, Kept kept,
                   int64_t promised_us)
    : group_(group),
      links_(links),
      log_(log),
      kept_(kept),
      promised_us_(promised_us),
      due_us_(promised_us) {
  if (is_planted(PlantedFault::kForgetfulVotes)) kept_.has_forgotten = false;
  knows_term_ = !kept_.has_forgotten;
}

bool Election::suffice(const Answers& answers, size_t remembering) const {
  const auto remembers = [](const auto& answer) { return !answer.second; };
  if (std::cmp_greater_equal(std::ranges::count_if(answers, remembers), remembering)) return true;
  return std::ranges::all_of(group_.members, [&](NodeIndex node) {
    return node == links_.self || answers.contains(node) || links_.peers[node].is_given_up;
  });
}

void Election::observe(Now now, uint64_t term) {
  if (term <= kept_.term) return;
  kept_.term = term;
  kept_.vote = kNoNode;
  if (part_ != Part::kFollower) step_down(now);
}

void Election::step_down(Now now) {
  part_ = Part::kFollower;
  request_.reset();
  due_us_ = std::max(promised_us_, now.mono_us + (kCandidacyUs << failures_));
  has_waited_ = false;
}

void Election::forget(Now now) {
  kept_.has_forgotten = true;
  knows_term_ = false;
  terms_.clear();
  step_down(now);
}

void Election::promise(int64_t until_us) {
  promised_us_ = std::max(promised_us_, until_us);
  due_us_ = std::max(due_us_, promised_us_);
}

// Any majority that has counted on this member has one of those that have answered.
void Election::handle_status(Now now, NodeIndex from, const LogStatus& status) {
  if (knows_term_) return;
  observe(now, status.term);
  terms_[from] = status.has_forgotten;
  knows_term_ = suffice(terms_, group_.members.size() - group_.quorum(links_.topology) + 1);
}

void Election::follow(Now now, NodeIndex leader) {
  DYNO_CHECK(!leads());
  leader_ = leader;
  leader_term_ = kept_.term;
  if (kept_.vote == kNoNode) kept_.vote = leader;
  failures_ = 0;
  promised_us_ = now.mono_us + kPromiseUs;
  step_down(now);
}

void Election::note_busy(Now now, NodeIndex node) {
  const bool has_leader =
      leader_ != kNoNode && leader_ != links_.self && leader_term_ == kept_.term;
  if (!has_leader || part_ == Part::kCandidate || (node != leader_ && node != links_.self)) return;
  step_down(now);
  due_us_ = std::max(due_us_, now.mono_us + kPromiseUs);
}

Vote Election::handle_request_vote(Now now, NodeIndex from, const RequestVote& request) {
  const bool is_returned = request.returned_term != 0 && leader_term_ <= request.returned_term;
  const bool is_bound = leads() || (now.mono_us < promised_us_ && !is_returned &&
                                    !is_planted(PlantedFault::kVotesDespiteLease));
  if (!is_bound && !request.is_pre_vote) observe(now, request.term);
  const bool is_free = request.is_pre_vote ? request.term > kept_.term
                                           : request.term == kept_.term &&
                                                 (kept_.vote == kNoNode || kept_.vote == from);
  const bool has_all =
      std::pair(request.last_term, request.last) >= std::pair(log_.last_term(), log_.last());
  const bool grants = !is_bound && is_free && has_all;
  if (grants && !request.is_pre_vote) {
    kept_.vote = from;
    step_down(now);
  }
  return {request.term, request.is_pre_vote, kept_.term, grants, kept_.has_forgotten};
}

void Election::handle_vote(Now now, NodeIndex from, const Vote& vote) {
  observe(now, vote.term);
  const bool is_awaited = vote.is_pre_vote
                              ? part_ == Part::kPreCandidate && vote.request_term == kept_.term + 1
                              : part_ == Part::kCandidate && vote.request_term == kept_.term;
  if (!is_awaited || !vote.is_granted) return;
  votes_[from] = vote.has_forgotten;
  count_votes(now);
}

void Election::count_votes(Now now) {
  const size_t quorum = group_.quorum(links_.topology);
  if (votes_.size() < quorum || !suffice(votes_, quorum)) return;
  if (part_ == Part::kPreCandidate) return stand(now, 0);
  part_ = Part::kLeader;
  leader_ = links_.self;
  leader_term_ = kept_.term;
  knows_term_ = true;
  failures_ = 0;
  request_.reset();
  note_whole_log();
}

void Election::handle_timeout_now(Now now, const TimeoutNow& order) {
  if (order.term == kept_.term && !leads()) stand(now, order.term);
}

void Election::stand(Now now, uint64_t returned_term) {
  part_ = Part::kCandidate;
  kept_.term = std::max(kept_.term + 1, static_cast<uint64_t>(std::max<int64_t>(now.unix_ms, 0)));
  kept_.vote = links_.self;
  votes_ = {{links_.self, kept_.has_forgotten}};
  request_ = {kept_.term, false, log_.last(), log_.last_term(), returned_term};
  due_us_ = now.mono_us + (kCandidacyUs << failures_);
  failures_ = std::min(failures_ + 1, kDoublingsMax);
  has_waited_ = false;
  count_votes(now);
}

int64_t Election::delay_us(bool is_ready) const {
  const auto order_of = [this](NodeIndex node) { return std::pair(links_.peers[node].rank, node); };
  const auto comes_first = [&](NodeIndex node) {
    return node != leader_ && links_.peers[node].is_up && order_of(node) < order_of(links_.self);
  };
  const int64_t turns = std::ranges::count_if(group_.members, comes_first);
  // Before the first leader, no member is ready.
  return kTurnToStandUs * (turns + (is_ready || log_.last() == 0 ? 0 : 2));
}

void Election::handle_timeout(Now now, bool is_ready) {
  if (now.mono_us < next_timeout()) return;
  if (!std::exchange(has_waited_, true)) {
    due_us_ = now.mono_us + delay_us(is_ready);
    if (due_us_ > now.mono_us) return;
  }
  if (part_ != Part::kPreCandidate) {
    part_ = Part::kPreCandidate;
    pre_vote_since_us_ = now.mono_us;
    votes_ = {{links_.self, kept_.has_forgotten}};
  }
  request_ = {kept_.term + 1, true, log_.last(), log_.last_term()};
  due_us_ = now.mono_us +
            std::clamp((now.mono_us - pre_vote_since_us_) / 2, kPreVoteLeastUs, kPreVoteMostUs);
  count_votes(now);
}

std::optional<RequestVote> Election::take_vote_request() {
  return std::exchange(request_, std::nullopt);
}

}  // namespace dyno
