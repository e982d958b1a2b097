// SPDX-License-Identifier: Apache-2.0
#include "ring/coordinator/quorum_runner.h"

#include <algorithm>
#include <string>
#include <utility>

#include "protocol/check.h"
#include "protocol/contains.h"
#include "ring/coordinator/error_replies.h"
#include "ring/core/planted_fault.h"

namespace dyno {
namespace {

// How long a command that had no deadline, or ran past it, may wait for acknowledgements.
constexpr int64_t kAfterRunUs = 500 * kMicrosPerMs;

constexpr std::string_view kNoReplicasText = "NOREPLICAS Not enough good replicas to write.";

}  // namespace

QuorumRunner::QuorumRunner(const ReplicaSelector& replicas, OperationTable& operations,
                           WriteArbiter& arbiter, ReadRepair& repair, AckTracker& acks,
                           DependencyTracker& dependencies, Store& store, LogDisk* log,
                           CoordinatorCounts& counts)
    : replicas_(replicas),
      operations_(operations),
      arbiter_(arbiter),
      repair_(repair),
      acks_(acks),
      dependencies_(dependencies),
      store_(store),
      log_(log),
      counts_(counts) {}

NextStep QuorumRunner::begin(Now now, Operation& op) {
  if (!op.request.write) return begin_comparing(now, op);
  begin_tally(op);
  if (!op.tally.quorum().possible()) {
    // The node that has sent it may reach racks that this one does not.
    return op.conclude(op.requester.is_client ? Outcome::kNotApplied : Outcome::kElsewhere,
                       resp_error(kNoReplicasText));
  }
  const bool may_run = op.request.is_flush() || arbiter_.is_settled(now, op.tokens);
  if (!may_run && !is_planted(PlantedFault::kBlindWrites)) {
    const int64_t free_us = arbiter_.stand_in(now, op);
    return free_us <= now.mono_us ? begin_comparing(now, op) : wait_for_turn(op, free_us);
  }
  op.asked_us = now.mono_us;
  op.write.permit.turns.clear();
  return NextStep::kRun;
}

NextStep QuorumRunner::ran(Now now, Operation& op) {
  if (op.request.deadline_us == kNever || op.request.deadline_us <= now.mono_us) {
    operations_.set_deadline(op, now.mono_us + kAfterRunUs);
  }
  return op.request.write ? write_ran(now, op) : read_ran(now, op);
}

// --- Counting racks -----------------------------------------------------------------------------

void QuorumRunner::begin_tally(Operation& op) {
  op.tally.begin(replicas_, op.request.level);
  op.tally.expect_owners(replicas_, op.tokens, op.request.write || op.is_confirming());
}

void QuorumRunner::note_answer(Operation& op, NodeIndex node) {
  if (op.tally.note_answer(node)) dependencies_.count(op, node);
}

NextStep QuorumRunner::fail(Now now, Operation& op, NodeIndex node) {
  return op.tally.fail(node) ? go_on(now, op) : NextStep::kWait;
}

NextStep QuorumRunner::go_on(Now now, Operation& op) {
  DYNO_CHECK(op.counts_racks());
  const bool is_comparing = op.phase() == Operation::Phase::kComparing;
  if (op.tally.quorum().reached()) {
    if (op.phase() == Operation::Phase::kAcking && !op.confirm.doubted.empty()) {
      return confirm(now, op);
    }
    const bool has_latest_arrived = !op.confirm.latest.empty();
    if (!is_comparing || has_latest_arrived) return op.conclude(Outcome::kDone);
    if (op.is_confirming()) return make_racks_hold(now, op, repair_.versions_of(op));
    return op.request.write ? run_reserved(now, op) : NextStep::kRun;
  }
  if (!op.tally.quorum().possible()) return give_up(op);
  if (op.needs_basis()) dependencies_.await_basis(now, op);
  // A write asks all racks: no other node can take it over while it waits for a slow one.
  if (is_comparing) repair_.ask_more(now, op, op.request.write || op.write.basis.is_watched);
  return NextStep::kWait;
}

NextStep QuorumRunner::lose(Now now, Operation& op, NodeIndex node) {
  DependencyTracker::lose(op, node);
  if (!is_planted(PlantedFault::kDeadAckCounts)) {
    op.compare.reported.erase(node);
    if (op.counts_racks() && op.tally.revoke(replicas_.rack_of(node), node)) return go_on(now, op);
  }
  // Frames are sent again on the next link, and questions are not.
  const bool has_asked = op.counts_racks() && op.phase() != Operation::Phase::kAcking;
  return has_asked ? fail(now, op, node) : NextStep::kWait;
}

NextStep QuorumRunner::give_up(Operation& op) {
  const Quorum& quorum = op.tally.quorum();
  const Level level = op.request.level;
  if (op.phase() == Operation::Phase::kAcking || op.is_confirming()) {
    if (op.write.has_rival && !op.is_confirming()) ++counts_.overtaken;
    return op.conclude(Outcome::kUnknown, resp_error(quorum.doubt_of_write(level)));
  }
  if (op.request.write) return op.conclude(Outcome::kNotApplied, resp_error(kNoReplicasText));
  return op.conclude(Outcome::kNotApplied, resp_error(quorum.refusal_of_read(level)));
}

// --- Comparing ----------------------------------------------------------------------------------

NextStep QuorumRunner::begin_comparing(Now now, Operation& op) {
  if (op.request.write && !arbiter_.reserve_here(now, op)) return give_way(now, op);
  begin_tally(op);
  op.enter(Operation::Phase::kComparing);
  op.compare.begin_round(store_.losses());
  if (!op.request.write) {
    op.asked_us = now.mono_us;
    if (!op.is_confirming()) ++counts_.compared;
    return go_on(now, op);
  }
  std::vector<Unreserve> releases = arbiter_.ask(now, op);
  ++counts_.writes_compared;
  const NextStep step = go_on(now, op);
  if (step == NextStep::kFinish) arbiter_.finish(op);
  // Behind the questions, so that it loses only the slots that an older write has claimed.
  arbiter_.send_releases(std::move(releases));
  return step;
}

std::optional<NextStep> QuorumRunner::handle_answer(Now now, Operation& op, NodeIndex from,
                                                    const CompareAnswer& answer) {
  DYNO_CHECK(op.phase() == Operation::Phase::kComparing);
  Reserved reserved;
  Turn turn;
  if (op.is_reserving()) {
    const bool is_good = read_extension(answer.extensions, kReservedTag, &reserved) &&
                         read_extension(answer.extensions, kTurnTag, &turn);
    if (!is_good) return fail(now, op, from);
    const bool answers_earlier_question = reserved.asked_us != op.asked_us;
    if (answers_earlier_question) return NextStep::kWait;
  }
  ReadRepair::Reported reported;
  const Handled merged = repair_.merge(now, op, from, answer, &reported);
  if (merged == Handled::kNotYet) return std::nullopt;
  if (merged == Handled::kBroken) return fail(now, op, from);
  if (op.compare.begins_to_ask_all()) return begin_comparing(now, op);
  if (op.is_reserving() && !WriteArbiter::take_answer(now, op, reserved.is_reserved)) {
    return begin_comparing(now, op);
  }
  return compared(now, op, from, std::move(reported),
                  reserved.is_reserved ? std::optional(turn.turn) : std::nullopt);
}

NextStep QuorumRunner::compared(Now now, Operation& op, NodeIndex from,
                                ReadRepair::Reported reported, std::optional<int64_t> turn) {
  CompareState& state = op.compare;
  const bool is_refused = op.is_reserving() && !turn;
  if (is_refused) {
    state.later.emplace_back(from, CompareState::kNoKey);
    // Another rack may write before this one is given the slot.
    std::erase_if(state.postponed, [from](const auto& each) { return each.node == from; });
  }
  if (state.has_to_ask_again(from)) {
    repair_.ask_again_at(
        op, is_refused ? WriteArbiter::next_try_us(now, op) : now.mono_us + ReadRepair::kAgainUs);
    repair_.ask_more(now, op, /*all=*/true);
    return NextStep::kWait;
  }
  if (!op.confirm.latest.empty() && !repair_.holds(op, from, reported.versions, op.confirm.shown)) {
    return ask_latest_again(now, op, from);
  }
  if (turn) {
    op.write.permit.turns.emplace_back(from, *turn);
    dependencies_.take_receipts(op, from, reported.versions);
  }
  state.equal.insert(state.equal.end(), reported.equal.begin(), reported.equal.end());
  state.reported[from] = std::move(reported.versions);
  note_answer(op, from);
  return go_on(now, op);
}

std::optional<NextStep> QuorumRunner::reconsider(Now now, Operation& op) {
  if (!op.is_reserving()) return std::nullopt;
  op.compare.again_us = kNever;
  if (arbiter_.is_lost(op)) return give_way(now, op);
  if (arbiter_.is_shut_out(op)) return begin_comparing(now, op);
  return std::nullopt;
}

// --- Writes -------------------------------------------------------------------------------------

// Another rack runs the writes of these keys at present. As a rule, it is to do so from now on, and
// this node has just heard of that.
NextStep QuorumRunner::give_way(Now now, Operation& op) {
  if (replicas_.next_node(op.request, op.tokens, op.forward.tried) == replicas_.self()) {
    return wait_for_turn(op, WriteArbiter::next_try_us(now, op));
  }
  arbiter_.let_go(op);
  if (op.requester.is_client) return NextStep::kRoute;
  return op.conclude(Outcome::kElsewhere,
                     resp_error("TRYAGAIN another node runs the writes of these keys"));
}

// Others need not keep its slots meanwhile, and it does not ask them again.
NextStep QuorumRunner::wait_for_turn(Operation& op, int64_t free_us) {
  arbiter_.unreserve(op);
  op.compare.again_us = kNever;
  op.enter(Operation::Phase::kWaiting);
  op.write.permit.free_us = free_us;
  operations_.wake_at(op, free_us);
  return NextStep::kWait;
}

// Enough racks have answered and reserved the slots, unless this node has yielded meanwhile.
NextStep QuorumRunner::run_reserved(Now now, Operation& op) {
  if (op.is_withdrawn && now.mono_us - op.write.permit.ranked_us > kLastPopsUs) {
    return op.conclude_withdrawn();
  }
  if (arbiter_.begin_run(op)) return NextStep::kRun;
  return wait_for_turn(op, WriteArbiter::next_try_us(now, op));
}

NextStep QuorumRunner::write_ran(Now now, Operation& op) {
  op.enter(Operation::Phase::kAcking);
  if (!op.write.permit.turns.empty()) dependencies_.find_behind(op);
  if (!is_planted(PlantedFault::kNoConfirming)) dependencies_.find_doubted(op);
  if (op.frames.empty()) {
    return op.confirm.doubted.empty() ? op.conclude(Outcome::kDone) : confirm(now, op);
  }
  arbiter_.note_duration(now, op);
  acks_.send(op);
  return op.write.has_rival ? give_up(op) : go_on(now, op);
}

NextStep QuorumRunner::handle_ack(Now now, const AckTracker::Acked& acked,
                                  const StreamSender::Acknowledged& acks) {
  Operation& op = *acked.op;
  const NodeIndex from = acked.node;
  DYNO_CHECK(op.phase() == Operation::Phase::kAcking);
  if (acked.number < acks.first && !is_planted(PlantedFault::kSkippedCounts)) {
    return fail(now, op, from);
  }
  if (acked.is_last) arbiter_.note_reached(now, op, from);
  if (arbiter_.has_rival_at(now, op, from, acked.number, acks.rivals)) {
    return met_rival(now, op, from);
  }
  Stamp dominated = 0;
  for (const DominatedFrame& frame : acks.dominated) {
    if (frame.number != acked.number) continue;
    if (frame.stamp == DominatedFrame::kUnmerged) {
      op.write.basis.set_behind(from);
    } else {
      dominated = frame.stamp;
    }
  }
  if (dominated != 0 && is_safe(op.request.level)) return met_later_write(now, op, from, dominated);
  note_answer(op, from);
  AckTracker::fail_outrun(op);
  return go_on(now, op);
}

NextStep QuorumRunner::met_rival(Now now, Operation& op, NodeIndex node) {
  op.write.has_rival = true;
  // Otherwise it would wait for a rack that is down until its time is up.
  for (const RackTally::Owed& owed : op.tally.owed()) {
    const bool may_answer =
        replicas_.takes_part(owed.node, /*write=*/true) || replicas_.is_resting(owed.node);
    if (!may_answer) op.tally.fail_rack(owed.rack);
  }
  return fail(now, op, node);
}

NextStep QuorumRunner::met_later_write(Now now, Operation& op, NodeIndex node, Stamp stamp) {
  if (acks_.awaits_writer(op, node, stamp)) {
    AckTracker::fail_outrun(op);
    return go_on(now, op);
  }
  if (!acks_.restamp(op, stamp)) return give_up(op);
  if (op.logged != 0) op.logged = std::max(op.logged, log_->end());
  ++counts_.restamped;
  dependencies_.find_basis(op);
  acks_.send(op);
  return go_on(now, op);
}

NextStep QuorumRunner::look_at_basis(Now now, Operation& op) {
  dependencies_.recount(op);
  AckTracker::fail_outrun(op);
  return go_on(now, op);
}

// --- Confirmations ------------------------------------------------------------------------------

NextStep QuorumRunner::confirm(Now now, Operation& op) {
  arbiter_.let_go(op);
  op.become_confirmation();
  std::vector<RequestKey> keys;
  op.tokens.clear();
  for (const size_t index : op.confirm.doubted) {
    op.tokens.push_back(op.request.keys[index].token);
    op.confirm.latest.push_back(store_.latest(op.request.keys[index]));
    keys.push_back(std::move(op.request.keys[index]));
  }
  op.request.keys = std::move(keys);
  if (log_ != nullptr && !log_->is_failing()) op.logged = std::max(op.logged, log_->end());
  op.write.acks.sent.clear();
  op.compare.again_us = kNever;
  ++counts_.confirmed;
  op.confirm.shown = repair_.versions_of(op);
  operations_.hedge_later(now, op);
  return begin_comparing(now, op);
}

// The change has not reached that node yet. The pauses grow with the time that this has taken.
NextStep QuorumRunner::ask_latest_again(Now now, Operation& op, NodeIndex node) {
  constexpr int64_t kPauseMinUs = 100;
  constexpr int64_t kPauseMaxUs = 50 * kMicrosPerMs;
  const int64_t waited_us = now.mono_us - op.asked_us;
  // Answers that come much later than the first question count as outdated.
  if (waited_us > std::min(op.request.deadline_us - now.mono_us, operations_.patience_max_us())) {
    if (op.logged == 0) {
      op.confirm.latest.clear();
    } else {
      repair_.tell_to_pull(op, node, /*is_awaited=*/false);
    }
    op.compare.again_us = kNever;
    return begin_comparing(now, op);
  }
  op.compare.later.emplace_back(node, CompareState::kNoKey);
  if (op.compare.again_us == kNever) {
    repair_.ask_again_at(op, now.mono_us + std::clamp(waited_us / 2, kPauseMinUs, kPauseMaxUs));
  }
  repair_.ask_more(now, op, /*all=*/true);
  return NextStep::kWait;
}

// --- Reads --------------------------------------------------------------------------------------

// The command has read: it may have shown whatever is here at this point.
NextStep QuorumRunner::read_ran(Now now, Operation& op) {
  const std::vector<Version> current = repair_.versions_of(op);
  const bool is_overtaken = std::ranges::any_of(
      op.compare.equal, [&](const auto& each) { return current[each.first] != each.second; });
  if (is_overtaken && !op.compare.asks_whole) {
    op.compare.asks_whole = true;
    ++counts_.asked_whole;
    return begin_comparing(now, op);
  }
  return make_racks_hold(now, op, current);
}

NextStep QuorumRunner::make_racks_hold(Now now, Operation& op,
                                       const std::vector<Version>& current) {
  std::vector<NodeIndex> behind;
  for (const auto& [node, reported] : op.compare.reported) {
    if (!repair_.holds(op, node, reported, current)) behind.push_back(node);
  }
  const bool waits = is_safe(op.request.level) || op.is_confirming();
  if (!waits || is_planted(PlantedFault::kNoHold)) {
    for (const NodeIndex node : behind) repair_.tell_to_pull(op, node, /*is_awaited=*/false);
    return op.conclude(Outcome::kDone);
  }
  begin_tally(op);
  op.enter(Operation::Phase::kHolding);
  op.tally.note_all_asked();
  for (const auto& [node, reported] : op.compare.reported) {
    if (!contains(behind, node)) note_answer(op, node);
  }
  if (!op.tally.quorum().reached()) {
    for (const RackTally::Owed& owed : op.tally.owed()) {
      if (op.tally.quorum().is_failed(owed.rack)) continue;
      repair_.tell_to_pull(op, owed.node, /*is_awaited=*/true);
    }
  }
  return go_on(now, op);
}

NextStep QuorumRunner::handle_held(Now now, Operation& op, NodeIndex from, bool is_held) {
  if (op.phase() != Operation::Phase::kHolding) return NextStep::kWait;
  if (!is_held) return fail(now, op, from);
  note_answer(op, from);
  return go_on(now, op);
}

}  // namespace dyno
