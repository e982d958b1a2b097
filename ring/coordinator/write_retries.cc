// SPDX-License-Identifier: Apache-2.0
#include "ring/coordinator/write_retries.h"

#include <xxhash.h>

#include <algorithm>
#include <array>

#include "protocol/contains.h"
#include "ring/consensus/proposals/leaders.h"
#include "ring/coordinator/error_replies.h"
#include "ring/core/planted_fault.h"

namespace dyno {
namespace {

// If no other term has begun by then, only the link has failed.
constexpr int64_t kInDoubtUs = 1500 * kMicrosPerMs;

}  // namespace

size_t WriteRetries::group_of(const Operation& op) const {
  const LevelRule& rule = replicas_.rule(op.request.level);
  if (!rule.has_leader() || rule.awaits_other_dcs) return Groups::kNone;
  const Groups& groups = *replicas_.view().leaders->groups;
  const size_t found = groups.find(replicas_.dc(), op.tokens.front());
  if (found == Groups::kNone) return found;
  const Group& group = groups.all()[found];
  const bool covers =
      std::ranges::all_of(op.tokens, [&](Token each) { return group.covers(each); });
  return covers ? found : Groups::kNone;
}

WriteRetries::Way WriteRetries::issue(Now now, Operation& op, NodeIndex node) const {
  if (!op.request.runs_once()) return Way::kGo;
  RequestId& request_id = op.request.request_id;
  const Leaders& leaders = *replicas_.view().leaders;
  const size_t group = group_of(op);
  const bool is_leader = group != Groups::kNone && leaders.by_group[group].node == node;
  if (!op.forward.is_in_doubt()) {
    request_id = {};
    if (!is_leader || (node == replicas_.self() && !op.request.is_withdrawable)) return Way::kGo;
    const std::array<uint64_t, 4> name{replicas_.self(), lane_, op.id,
                                       static_cast<uint64_t>(now.mono_us)};
    request_id = {.number = XXH3_64bits(name.data(), sizeof name) | 1,
                  .group = leaders.groups->all()[group].id,
                  .term = leaders.by_group[group].term,
                  .after = leaders.by_group[group].commit};
    return Way::kGo;
  }
  if (!is_leader || leaders.groups->all()[group].id != request_id.group) return Way::kGiveUp;
  // The reply to an earlier try would be taken for that to the next.
  if (leaders.by_group[group].term <= op.forward.doubted_term ||
      contains(op.forward.abandoned, node)) {
    return now.mono_us - op.forward.doubted_us < kInDoubtUs ? Way::kWait : Way::kGiveUp;
  }
  request_id.term = leaders.by_group[group].term;
  request_id.is_repeated = !is_planted(PlantedFault::kRepeatsBlindly);
  return Way::kGo;
}

bool WriteRetries::abandon(Now now, Operation& op) const {
  const RequestId& request_id = op.request.request_id;
  const Leaders& leaders = *replicas_.view().leaders;
  const size_t group = leaders.groups->find(request_id.group);
  if (group == Groups::kNone || leaders.by_group[group].term <= request_id.term ||
      contains(op.forward.pending, leaders.by_group[group].node)) {
    return false;
  }
  op.forward.abandoned.push_back(op.forward.pending.front());
  op.forward.pending.clear();
  op.forward.doubt(now, request_id.term);
  return true;
}

std::optional<NextStep> WriteRetries::deduplicate(Operation& op) const {
  const RequestId& request_id = op.request.request_id;
  if (request_id.number == 0) return std::nullopt;
  const Leaders& leaders = *replicas_.view().leaders;
  const LeaderStates& leader_states =
      op.request.is_under_locks ? *leaders.ending : *leaders.serving;
  const LeaderState* leader_state = leader_states.of(op.tokens.front());
  if (leader_state == nullptr || leader_state->group().id != request_id.group ||
      leader_state->term() != request_id.term || !replicas_.rule(op.request.level).has_leader()) {
    return op.conclude(op.requester.is_client ? Outcome::kNotApplied : Outcome::kElsewhere,
                       std::string(kNoLeaderError));
  }
  if (!request_id.is_repeated) return std::nullopt;
  const ReplyTable::Found found =
      leader_state->reply_table().find(request_id.number, request_id.after);
  if (found.kind == ReplyTable::Found::kNotApplied) return std::nullopt;
  if (found.kind == ReplyTable::Found::kUnknown) return op.conclude_unknown();
  return op.conclude(Outcome::kDone, std::string(found.reply));
}

NextStep WriteRetries::recall(Operation& op, const PopReplies& pops) const {
  const RequestId& request_id = op.request.request_id;
  const auto tell = [&](std::string_view reply) {
    return op.conclude(Outcome::kDone, std::string(reply));
  };
  const auto refuse = [&] {
    return op.conclude(Outcome::kNotApplied, std::string(kNoLeaderError));
  };
  if (request_id.number == 0 || !replicas_.rule(op.request.level).has_leader()) {
    return tell(kUnknownOutcomeError);
  }
  const LeaderState* leader_state = replicas_.view().leaders->serving->of(op.tokens.front());
  if (leader_state == nullptr) return refuse();
  if (leader_state->group().id != request_id.group) return tell(kUnknownOutcomeError);
  if (leader_state->term() < request_id.term) return refuse();
  if (leader_state->term() == request_id.term) {
    // The pop was withdrawn ahead of this request, or its link has ended. So it begins no more.
    const PopReplies::Found kept = pops.find(op.requester.link, request_id);
    if (kept.kind == PopReplies::Found::kRunning) return refuse();
    if (kept.kind == PopReplies::Found::kForgotten) return tell(kUnknownOutcomeError);
    if (kept.kind == PopReplies::Found::kTaken) {
      return leader_state->is_committed(kept.index) ? tell(kept.reply) : refuse();
    }
    if (!request_id.is_repeated) return tell(kWithdrawnError);
  }
  const ReplyTable::Found found =
      leader_state->reply_table().find(request_id.number, request_id.after);
  if (found.kind == ReplyTable::Found::kDone) return tell(found.reply);
  return tell(found.kind == ReplyTable::Found::kNotApplied ? kWithdrawnError
                                                           : kUnknownOutcomeError);
}

void WriteRetries::note_reply(const Operation& op, bool may_log_long_reply) {
  const uint64_t request_id = op.request.request_id.number;
  if (request_id == 0 || !op.commit_wait.has_written()) return;
  const bool may_be_long = may_log_long_reply && op.request.can_be_recalled();
  if (op.reply.size() > kLoggedReplyBytesMax && !may_be_long) return;
  LeaderState* leader_state = op.commit_wait.leader_states()->of(op.tokens.front());
  if (leader_state->is_leading())
    (void)leader_state->write({.request_id = request_id, .reply = op.reply}, [] {});
}

}  // namespace dyno
