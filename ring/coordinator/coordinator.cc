// SPDX-License-Identifier: Apache-2.0
#include "ring/coordinator/coordinator.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <set>
#include <utility>
#include <variant>

#include "protocol/check.h"
#include "protocol/contains.h"
#include "ring/consensus/raft/followers.h"
#include "ring/core/planted_fault.h"
#include "ring/transactions/lock_order.h"

namespace dyno {
namespace {

// How long a command that had no deadline, or ran past it, may wait for other nodes.
constexpr int64_t kAfterRunUs = 1000 * kMicrosPerMs;
// How long a read waits for a follower before it goes to the leader, too.
constexpr int64_t kFollowerPatienceUs = 50 * kMicrosPerMs;

// A flush cannot be undone where the node holds keys that it does not lead. With so much of its
// lease left, no later leader's clock is behind it.
bool may_flush(const LeaderStates& leader_states, Now now) {
  return !leader_states.all.empty() &&
         std::ranges::all_of(leader_states.all, [now](const SharedLeaderState& each) {
           return each->has_lease_at(now.mono_us + Followers::kLeaseUs / 2);
         });
}

}  // namespace

Coordinator::Coordinator(const Topology& topology, NodeIndex self, uint16_t lane,
                         const CoordinatorOptions& options, KeyStore& store, StoreClock& clock,
                         SharedLogs& logs, Streams& streams, LogDisk* log, Outbox& outbox)
    : logs_(logs),
      streams_(streams),
      outbox_(outbox),
      replicas_(topology, self, options, streams),
      operations_(options),
      replies_(operations_, log, outbox),
      forwarder_(replicas_, outbox, counts_),
      retries_(lane, replicas_),
      primaries_(lane, replicas_, operations_, clock, options.locks, outbox),
      moving_locks_(replicas_, options.locks),
      drain_(lane, replicas_, operations_, moving_locks_, clock, outbox),
      throttle_(options.writes, replicas_, operations_, counts_),
      acks_(replicas_, operations_, streams, outbox),
      exports_(logs, lane, outbox),
      responder_(replicas_, store, exports_, counts_),
      fetcher_(replicas_, operations_, replies_, store, clock, outbox, counts_),
      watch_(logs, lane) {}

// --- The way of a request -----------------------------------------------------------------------

void Coordinator::begin(Now now, Request request) {
  DYNO_CHECK(!request.keys.empty());
  if (operations_.is_full()) {
    outbox_.answers.push_back({request.id, Outcome::kNotApplied, std::string(kFullReply)});
    counts_.refused += request.client_requests;
    return;
  }
  request.level = replicas_.level_of(request);
  const Requester client{.id = request.id};
  Operation& op = operations_.add(now, std::move(request), client);
  op.switched = replicas_.topology().document().switched;
  // The other node would take a larger message for a broken link.
  constexpr size_t kFramingBytes = 64;
  if (op.bytes + (op.tokens.size() + 1) * kFramingBytes > kBodyBytesMax) {
    const auto refusal = "ERR a request and its keys take more than 1 GiB, too much for the ring";
    return proceed(now, op, op.conclude(Outcome::kNotApplied, resp_error(refusal)));
  }
  proceed(now, op, NextStep::kRoute);
}

void Coordinator::handle_forward(Now now, LinkId link, uint64_t id, const Forward& forward) {
  Request request = forwarder_.request_of(now, forward);
  request.level = replicas_.level_of(request);
  std::string refusal = operations_.is_full() ? std::string(kFullReply)
                                              : Forwarder::check_arrival(now, forward, &request);
  Operation& op = operations_.add(now, std::move(request), {false, link, id});
  if (refusal.empty() && replicas_.topology().epoch() == 0 &&
      replicas_.owner_of_all(replicas_.own().rack_number, op.tokens) != replicas_.self()) {
    refusal = resp_error("TRYAGAIN this node does not own the keys");
  }
  proceed(
      now, op,
      refusal.empty() ? NextStep::kRoute : op.conclude(Outcome::kNotApplied, std::move(refusal)));
}

void Coordinator::proceed(Now now, Operation& op, NextStep step) {
  while (true) {
    switch (step) {
      case NextStep::kWait:
        return;
      case NextStep::kRoute:
        step = route(now, op);
        break;
      case NextStep::kTryElsewhere:
        step = try_elsewhere(now, op);
        break;
      case NextStep::kRun:
        return run(op);
      case NextStep::kFinish:
        return finish(op);
    }
  }
}

NextStep Coordinator::route(Now now, Operation& op) {
  if (op.is_withdrawn) return op.conclude_withdrawn();
  op.epoch.reset();
  if (has_come_apart(op)) return op.conclude(Outcome::kNotApplied, std::string(kMovedError));
  // It may have been parked while there was a choice of racks.
  op.request.level = replicas_.level_of(op.request);
  if (op.forward.is_in_doubt() && deciding_group(op.request.context)) {
    // The next leader's log says whether the transaction is committed.
    op.request.only_node = kNoNode;
    op.request.is_under_locks = false;
  }
  if (op.request.may_use_lease) {
    if (const std::optional<NextStep> step = route_to_lease(now, op)) return *step;
  }
  if (has_one_runner(op)) return route_to_runner(now, op);
  if (op.forward.is_in_doubt()) return op.conclude_unknown();
  if (op.requester.is_client) {
    op.request.request_id = {};
    if (const std::optional<GroupId> group = deciding_group(op.request.context)) {
      (void)retries_.issue(now, op, op.request.only_node);
      // After a flush, its key can be of another group, whose log knows nothing of it.
      if (op.request.request_id.group != *group) op.request.request_id = {};
    }
  }
  if (!op.requester.is_client) {
    if (replicas_.accepts(replicas_.self(), op.request)) return dispatch(now, op, replicas_.self());
    return op.conclude(Outcome::kElsewhere, replicas_.refusal_for(op.tokens));
  }
  const NodeIndex node = replicas_.next_node(op.request, op.tokens, op.forward.tried);
  if (node == kNoNode) return op.conclude(Outcome::kNotApplied, replicas_.refusal_for(op.tokens));
  return dispatch(now, op, node);
}

std::optional<NextStep> Coordinator::route_to_lease(Now now, Operation& op) {
  const Level level = op.request.level;
  if (op.requester.is_client) {
    const NodeIndex node = replicas_.follower_in_rack(op.tokens, level);
    op.request.may_use_lease = node != kNoNode;
    if (node == kNoNode) return std::nullopt;
    operations_.wake_at(op, op.hedge_us = now.mono_us + kFollowerPatienceUs);
    return dispatch(now, op, node);
  }
  const SharedReadLease* lease = replicas_.read_lease(op.tokens, level);
  if (lease == nullptr) return std::nullopt;
  op.lease = *lease;
  op.epoch = replicas_.topology().epoch();
  return NextStep::kRun;
}

NextStep Coordinator::route_to_runner(Now now, Operation& op) {
  const std::variant<NodeIndex, NextStep> way = primaries_.route(now, op);
  const auto* node = std::get_if<NodeIndex>(&way);
  const WriteRetries::Way retry_way = node != nullptr && op.requester.is_client
                                          ? retries_.issue(now, op, *node)
                                          : WriteRetries::Way::kGo;
  if (node != nullptr && retry_way == WriteRetries::Way::kGo) return dispatch(now, op, *node);
  throttle_.leave(op);
  if (node == nullptr) return std::get<NextStep>(way);
  return retry_way == WriteRetries::Way::kWait ? primaries_.park(now, op) : op.conclude_unknown();
}

NextStep Coordinator::try_elsewhere(Now now, Operation& op) {
  if (op.is_withdrawn) return op.conclude_withdrawn();
  if (now.mono_us < op.request.deadline_us) {
    if (std::exchange(op.request.may_use_lease, false)) {
      op.forward.tried.clear();
      op.reply.clear();
      operations_.hedge_later(now, op);
      return NextStep::kRoute;
    }
    if (op.reply == kMovedError || has_come_apart(op)) return wait_for_move(now, op);
    if (has_one_runner(op)) {
      throttle_.leave(op);
      return primaries_.park(now, op);
    }
    const bool may_repeat = op.request.only_node == kNoNode || op.forward.is_in_doubt();
    if (op.request.request_id.number != 0 && may_repeat) return NextStep::kRoute;
    const NodeIndex node = replicas_.next_node(op.request, op.tokens, op.forward.tried);
    if (node != kNoNode) return dispatch(now, op, node);
  }
  // The last node's refusal tells more, if there is one.
  if (op.reply.empty()) op.reply = replicas_.refusal_for(op.tokens);
  return op.conclude(Outcome::kNotApplied);
}

bool Coordinator::has_come_apart(const Operation& op) const {
  return op.switched != replicas_.topology().document().switched && op.requester.is_client &&
         op.request.only_node == kNoNode && !replicas_.belong_together(op.tokens);
}

NextStep Coordinator::wait_for_move(Now now, Operation& op) {
  if (!op.requester.is_client) return op.conclude(Outcome::kElsewhere, std::string(kMovedError));
  // The handoff may wait for other locks of the transaction.
  if (has_lock_order(op.request.context) || is_planted(PlantedFault::kNoRerouting)) {
    return op.conclude(Outcome::kNotApplied, std::string(kMovedError));
  }
  op.reply.clear();
  throttle_.leave(op);
  return primaries_.park(now, op);
}

NextStep Coordinator::pass_on(Now now, Operation& op) {
  const NodeIndex self = replicas_.self();
  const bool is_late = replicas_.view().is_handoff_late &&
                       replicas_.owner_of_all(replicas_.own().rack_number, op.tokens) == self;
  if (!is_late || replicas_.next_node(op.request, op.tokens, {&self, 1}) == kNoNode) {
    return wait_for_move(now, op);
  }
  op.reply = resp_error("TRYAGAIN the former owner of the keys has not handed them over");
  if (!op.requester.is_client) return op.conclude(Outcome::kElsewhere);
  op.forward.tried.push_back(self);
  return NextStep::kTryElsewhere;
}

NextStep Coordinator::dispatch(Now now, Operation& op, NodeIndex node) {
  const bool is_here = node == replicas_.self();
  if (is_here && op.request.only_node == kNoNode && !replicas_.runs_here(op.tokens)) {
    return pass_on(now, op);
  }
  if (is_here && moving_locks_.holds_back(op)) return wait_for_move(now, op);
  if (!throttle_.admit(now, op, node)) return NextStep::kWait;
  if (is_here) return begin_here(now, op);
  forwarder_.send(now, op, node);
  if (op.request.request_id.number != 0) {
    operations_.wake_at(op, op.hedge_us = now.mono_us + WriteRetries::kLookAfterUs);
  }
  return NextStep::kWait;
}

NextStep Coordinator::begin_here(Now now, Operation& op) {
  const Request& request = op.request;
  const LevelRule& rule = replicas_.rule(request.level);
  if (request.is_recall) return retries_.recall(op, pop_replies_);
  if (const std::optional<NextStep> step = retries_.deduplicate(op)) return *step;
  op.write.has_lock_order = has_lock_order(request.context);
  // The layout has switched since it was planned.
  if (!op.write.has_lock_order && request.only_node == kNoNode &&
      replicas_.spans_logs(op.tokens, request.write, request.level)) {
    return op.conclude(op.requester.is_client ? Outcome::kNotApplied : Outcome::kElsewhere,
                       std::string(kMovedError));
  }
  if (request.write && !request.is_under_locks && !acks_.may_reach_enough(op)) {
    return op.conclude(Outcome::kNotApplied, refusal_without_quorum(request.level, true, 0, 0));
  }
  if (!request.write && rule.awaits_other_dcs && !op.has_fetched) {
    op.enter(Operation::Phase::kFetching);
    op.fetches = fetcher_.fetch_from_far(now, op);
    if (op.fetches != 0) return NextStep::kWait;
    // A data center that has a majority is about to have a leader.
    const bool is_soon = acks_.may_reach_enough(op);
    if (is_soon && op.requester.is_client) return primaries_.park(now, op);
    return op.conclude(is_soon ? Outcome::kElsewhere : Outcome::kNotApplied,
                       std::string(kSafeQuorumError));
  }
  op.epoch = replicas_.topology().epoch();
  op.commit_wait.begin(nullptr);
  if (!rule.has_leader() && request.write) logs_.note_unlogged();
  if (!rule.has_leader()) return NextStep::kRun;
  if (request.only_node != kNoNode && !request.is_under_locks && !request.is_inquiry) {
    const bool leads = request.is_flush() ? may_flush(*replicas_.leader_states(), now)
                                          : replicas_.is_runner(op.tokens, false, request.level);
    if (!leads) return op.conclude(Outcome::kDone, std::string(kMovedError));
  }
  const Leaders& leaders = *replicas_.view().leaders;
  op.commit_wait.begin(request.is_under_locks ? leaders.ending : leaders.serving);
  return NextStep::kRun;
}

void Coordinator::run(Operation& op) {
  op.enter(Operation::Phase::kRunning);
  const LevelRule& rule = replicas_.rule(op.request.level);
  Outbox::Run& run = outbox_.runs.emplace_back();
  run.run = op.id;
  run.link = op.requester.link;
  run.write = op.request.write;
  run.leader_states = op.commit_wait.leader_states();
  run.lease = op.lease;
  run.request_id = op.request.request_id.number;
  run.has_come_late = op.request.has_come_late;
  if (op.request.can_be_recalled()) pop_replies_.begin(run.link, op.request.request_id);
  // The sender of a repeated write would take a refusal for an unknown outcome.
  run.may_go_back =
      run.lease != nullptr || (run.leader_states != nullptr && !op.request.request_id.is_repeated);
  run.runs_all_keys =
      !rule.has_leader() || replicas_.sole_runner(op.request.level) == replicas_.self();
  if (!op.requester.is_client) run.begins_by_us = op.request.deadline_us;
  run.keeps_frames = run.write && rule.awaits_other_dcs;
  run.keys = op.request.keys;
  // Otherwise it may be routed anew.
  if (run.write && (run.leader_states == nullptr || !op.requester.is_client)) {
    run.context = std::move(op.request.context);
    run.command = std::move(op.request.command);
  } else {
    run.context = op.request.context;
    run.command = op.request.command;
  }
}

void Coordinator::blocked(Now now, uint64_t run) {
  Operation& op = *operations_.find(run);
  op.is_blocked = true;
  if (op.commit_wait.leader_states() != nullptr) op.commit_wait.note_read(op.tokens, now.mono_us);
}

void Coordinator::still_runs(Now now, uint64_t run) {
  Operation& op = *operations_.find(run);
  put_off_deadline(op, now.mono_us + kAfterRunUs);
  if (op.requester.is_client) return;
  write_message_bytes(MessageKind::kRunning, kSkip, op.requester.id, {},
                      &outbox_.to_links[op.requester.link]);
}

void Coordinator::hand_back(Now now, uint64_t run) {
  Operation* op = operations_.find(run);
  DYNO_CHECK(op != nullptr && op->phase() == Operation::Phase::kRunning);
  if (op->request.can_be_recalled()) keep_reply(now, *op, /*has_taken=*/false);
  proceed(now, *op, op->conclude(Outcome::kNotApplied, std::string(kMovedError)));
}

void Coordinator::keep_reply(Now now, const Operation& op, bool has_taken) {
  if (!has_taken) return pop_replies_.end(op.request.request_id);
  const uint64_t index = op.commit_wait.leader_states()->of(op.tokens.front())->last();
  pop_replies_.keep(now, op.requester.link, op.request.request_id, index, op.reply);
}

void Coordinator::ran(Now now, uint64_t run, Ran result) {
  Operation* found = operations_.find(run);
  DYNO_CHECK(found != nullptr && found->phase() == Operation::Phase::kRunning);
  Operation& op = *found;
  op.enter(Operation::Phase::kCommitting);
  op.reply = std::move(result.reply);
  op.quiet = result.quiet;
  op.was_served = result.was_served;
  if (op.request.can_be_recalled()) {
    keep_reply(now, op, result.was_served || result.commit_wait.has_written());
  }
  op.logged = is_planted(PlantedFault::kRepliesBeforeSync) ? 0 : result.logged;
  operations_.charge(op, op.reply.size());
  const bool is_led = op.commit_wait.leader_states() != nullptr;
  // It was admitted before this node began to drop its data, and may have found only a part.
  const bool is_void = replicas_.view().nodes[replicas_.self()].state == NodeState::kLoading;
  const bool awaits_acks =
      op.request.write && !is_void && replicas_.rule(op.request.level).awaits_streams(true);
  // Even a command that only reads may have removed expired keys.
  for (Frame& frame : result.frames) {
    auto shared = std::make_shared<const Frame>(std::move(frame));
    if (awaits_acks && !shared->is_eviction && shared->is_in_log == is_led) {
      op.frames.push_back(std::move(shared));
    } else if (!shared->is_in_log) {
      streams_.publish(shared, nullptr);
    }
  }
  const bool has_waited = std::exchange(op.is_blocked, false);
  if (is_void) {
    return proceed(now, op,
                   op.request.write
                       ? op.conclude_unknown()
                       : op.conclude(Outcome::kNotApplied, replicas_.refusal_for(op.tokens)));
  }
  if (result.commit_wait.leader_states() != nullptr) op.commit_wait.add(result.commit_wait);
  WriteRetries::note_reply(op, result.may_log_long_reply);
  if (is_led && result.was_served) op.commit_wait.note_served(op.tokens);
  if (is_led && !has_waited) {
    op.commit_wait.note_read(result.uses_any_key ? std::span<const Token>() : op.tokens,
                             now.mono_us);
  }
  const CommitWait::Outcome outcome = op.commit_wait.outcome();
  const bool is_late = op.request.deadline_us == kNever || op.request.deadline_us <= now.mono_us;
  if (is_late && (awaits_acks || outcome != CommitWait::Outcome::kConfirmed)) {
    operations_.set_deadline(op, now.mono_us + kAfterRunUs);
  }
  if (outcome != CommitWait::Outcome::kPending) return proceed(now, op, go_on(now, op, outcome));
  committing_.push_back(op.id);
  watch_.note_added();
}

NextStep Coordinator::go_on(Now now, Operation& op, CommitWait::Outcome outcome) {
  const Request& request = op.request;
  if (outcome == CommitWait::Outcome::kConfirmed) {
    const bool awaits_acks = request.write && replicas_.rule(request.level).awaits_streams(true);
    return awaits_acks ? acks_.send(op) : op.conclude(Outcome::kDone);
  }
  // Other groups may have committed their parts of a flush.
  if ((request.write && outcome == CommitWait::Outcome::kUnknown) || request.is_flush())
    return op.conclude_unknown();
  if (request.write && request.only_node != kNoNode) {
    return op.conclude(Outcome::kNotApplied, std::string(kNoLeaderError));
  }
  if (op.is_withdrawn) return op.conclude_withdrawn();
  if (!op.requester.is_client) return op.conclude(Outcome::kElsewhere, std::string(kNoLeaderError));
  op.reply.clear();
  op.frames.clear();
  op.epoch.reset();
  op.logged = 0;
  throttle_.leave(op);
  return primaries_.park(now, op);
}

void Coordinator::end_turn(Now now) {
  for (const auto [reader, is_here] : fetcher_.take_fetched()) {
    Operation* op = operations_.find(reader);
    if (op == nullptr || op->phase() != Operation::Phase::kFetching) continue;
    op->has_fetched = --op->fetches == 0;
    if (!is_here) {
      proceed(now, *op, op->conclude(Outcome::kNotApplied, std::string(kSafeQuorumError)));
    } else if (op->has_fetched) {
      proceed(now, *op, NextStep::kRoute);
    }
  }
  if (!committing_.empty() && watch_.is_due()) {
    std::erase_if(committing_, [&](uint64_t id) {
      Operation* op = operations_.find(id);
      if (op == nullptr) return true;
      const CommitWait::Outcome outcome = op->commit_wait.outcome();
      if (outcome != CommitWait::Outcome::kPending) proceed(now, *op, go_on(now, *op, outcome));
      return outcome != CommitWait::Outcome::kPending;
    });
  }
  pop_replies_.drop_old(now);
  exports_.release();
  replies_.send_logged();
  primaries_.tell_steward();
  drain_.tell_steward();
}

void Coordinator::finish(Operation& op) {
  const bool is_refused = op.outcome == Outcome::kNotApplied || op.outcome == Outcome::kElsewhere;
  if (is_refused && (op.requester.is_client || !op.request.may_use_lease)) {
    counts_.refused += op.request.client_requests;
  }
  if (op.outcome == Outcome::kUnknown) counts_.unknown += op.request.client_requests;
  throttle_.leave(op);
  const bool returns =
      op.requester.is_client && ((op.outcome == Outcome::kNotApplied && op.reply == kMovedError) ||
                                 (op.outcome == Outcome::kUnknown && op.request.can_be_recalled()));
  replies_.answer(op);
  if (returns) outbox_.answers.back().returned = std::make_shared<Request>(op.request);
  operations_.erase(op);
}

// --- Withdrawals --------------------------------------------------------------------------------
//
// A blocking pop may wait for an element, and before that for a leader; what it takes after its
// client has gone is lost. A client that has only finished sending looks the same, and is owed what
// is there. So a withdrawn request goes on until it has to wait, or to be sent elsewhere.

void Coordinator::withdraw(uint64_t request) {
  pass_on_withdrawal(operations_.withdraw({.id = request}));
}

void Coordinator::handle_withdraw(LinkId link, uint64_t id) {
  pass_on_withdrawal(operations_.withdraw({false, link, id}));
}

void Coordinator::withdraw_all_of(LinkId link) {
  if (is_planted(PlantedFault::kOutlivesLink)) return;
  while (const Operation* op = operations_.withdraw_one_of(link)) pass_on_withdrawal(op);
}

void Coordinator::pass_on_withdrawal(const Operation* op) {
  if (op == nullptr) return;
  forwarder_.send_withdrawal(*op);
  if (op->phase() == Operation::Phase::kRunning) outbox_.withdrawn.push_back(op->id);
}

bool Coordinator::is_withdrawn(uint64_t run) const {
  const Operation* op = operations_.find(run);
  return op != nullptr && op->is_withdrawn;
}

// --- Other nodes --------------------------------------------------------------------------------

void Coordinator::handle_reply(Now now, NodeIndex from, uint64_t id, const ForwardReply& reply) {
  Operation* op = operations_.find(id);
  if (op != nullptr) proceed(now, *op, forwarder_.handle_reply(*op, from, reply));
}

void Coordinator::handle_running(Now now, NodeIndex from, uint64_t id) {
  Operation* op = operations_.find(id);
  const bool awaits_it = op != nullptr && op->phase() == Operation::Phase::kForwarded &&
                         contains(op->forward.pending, from);
  // The other node should give up first: it knows better what has happened.
  if (awaits_it) put_off_deadline(*op, now.mono_us + kAfterRunUs * 3 / 2);
}

void Coordinator::handle_held(Now now, NodeIndex from, uint64_t id, const Held& held) {
  Operation* op = operations_.find(id);
  if (op == nullptr || op->phase() != Operation::Phase::kAcking) return;
  acks_.handle_held(*op, from, held.held);
  proceed(now, *op, acks_.judge(*op));
}

void Coordinator::handle_acknowledged(Now now, NodeIndex from,
                                      const StreamSender::Acknowledged& acks) {
  judge_acks(now, acks_.acknowledge(from, acks));
}

void Coordinator::judge_acks(Now now, const std::vector<uint64_t>& ids) {
  for (const uint64_t id : ids) {
    Operation* op = operations_.find(id);
    if (op != nullptr && op->phase() == Operation::Phase::kAcking)
      proceed(now, *op, acks_.judge(*op));
  }
}

void Coordinator::follow() {
  replicas_.follow();
  moving_locks_.follow();
  acks_.follow();
  fetcher_.follow();
  // Pops that wait here go on at the next owner.
  for (const uint64_t id : drain_.begin()) {
    pass_on_withdrawal(operations_.withdraw(operations_.find(id)->requester));
  }
}

void Coordinator::set_view(Now now, SharedView view) {
  replicas_.set_view(std::move(view));
  fetcher_.pull_lacking(now);
  judge_acks(now, operations_.ids());
  // Pops that wait here go on at the next runner.
  for (const uint64_t id : primaries_.follow_view()) {
    pass_on_withdrawal(operations_.withdraw(operations_.find(id)->requester));
  }
}

void Coordinator::link_up(Now now, NodeIndex node, uint32_t incarnation) {
  replicas_.link_up(now, node, incarnation);
}

void Coordinator::link_down(Now now, NodeIndex node) {
  replicas_.link_down(node);
  lose(now, operations_.ids(), node);
}

void Coordinator::link_failed(Now now, NodeIndex node) {
  replicas_.link_down(node);
  ForwardReply unsent;
  unsent.outcome = static_cast<uint8_t>(Outcome::kElsewhere);
  for (const uint64_t id : operations_.ids()) handle_reply(now, node, id, unsent);
  link_down(now, node);
}

std::vector<NodeIndex> Coordinator::awaited_nodes() const {
  std::set<NodeIndex> nodes;
  for (const uint64_t id : operations_.ids()) {
    const std::vector<NodeIndex>& pending = operations_.find(id)->forward.pending;
    nodes.insert(pending.begin(), pending.end());
  }
  return {nodes.begin(), nodes.end()};
}

void Coordinator::node_silent(Now now, NodeIndex node) {
  lose(now, operations_.ids_without_deadline(), node);
}

void Coordinator::lose(Now now, const std::vector<uint64_t>& ids, NodeIndex node) {
  for (const uint64_t id : ids) {
    Operation* op = operations_.find(id);
    if (op == nullptr) continue;
    if (op->kind() == Operation::Kind::kPull) {
      fetcher_.lose(now, *op, node);
    } else if (op->phase() == Operation::Phase::kForwarded) {
      proceed(now, *op, forwarder_.lose(now, *op, node));
    } else if (op->phase() == Operation::Phase::kAcking) {
      // Frames are sent again on the next link, and questions are not.
      acks_.handle_held(*op, node, /*is_held=*/false);
      proceed(now, *op, acks_.judge(*op));
    }
  }
}

// --- Time ---------------------------------------------------------------------------------------

int64_t Coordinator::next_timeout() const {
  return throttle_.has_vacated() ? 0 : operations_.next_timer_us();
}

void Coordinator::handle_timeout(Now now) {
  while (next_timeout() <= now.mono_us) {
    if (throttle_.has_vacated()) {
      throttle_.hand_on(now, [&](Operation& op) { proceed(now, op, NextStep::kRoute); });
    } else if (Operation* due = operations_.take_timer()) {
      const bool is_pull = due->kind() == Operation::Kind::kPull;
      is_pull ? fetcher_.handle_timer(now, *due) : proceed(now, *due, handle_timer(now, *due));
    }
  }
}

NextStep Coordinator::handle_timer(Now now, Operation& op) {
  if (op.request.deadline_us <= now.mono_us) return expire(op);
  return op.hedge_us <= now.mono_us ? hedge(now, op) : NextStep::kWait;
}

NextStep Coordinator::hedge(Now now, Operation& op) {
  op.hedge_us = kNever;
  if (op.phase() == Operation::Phase::kParked) return NextStep::kRoute;
  if (op.phase() != Operation::Phase::kForwarded) return NextStep::kWait;
  if (op.request.runs_once()) {
    if (op.request.request_id.number == 0) return NextStep::kWait;
    if (retries_.abandon(now, op)) return NextStep::kTryElsewhere;
    const int64_t look_us =
        op.request.is_withdrawable ? WriteRetries::kLookOfPopUs : WriteRetries::kLookUs;
    operations_.wake_at(op, op.hedge_us = now.mono_us + look_us);
    return NextStep::kWait;
  }
  const NodeIndex node = has_one_runner(op)
                             ? primaries_.hedge(now, op)
                             : replicas_.next_node(op.request, op.tokens, op.forward.tried);
  return node == kNoNode ? NextStep::kWait : dispatch(now, op, node);
}

void Coordinator::put_off_deadline(Operation& op, int64_t until_us) {
  // It has arrived, so other writes need not wait for it.
  throttle_.leave(op);
  if (op.request.deadline_us < until_us) operations_.set_deadline(op, until_us);
}

NextStep Coordinator::expire(Operation& op) {
  if (op.phase() == Operation::Phase::kParked) {
    if (!has_one_runner(op)) {
      return op.conclude(Outcome::kNotApplied,
                         resp_error("TRYAGAIN the keys were not handed over in time"));
    }
    const bool has_leader = replicas_.rule(op.request.level).has_leader();
    return op.conclude(Outcome::kNotApplied,
                       std::string(has_leader ? kNoLeaderError : kNoPrimaryError));
  }
  if (op.phase() == Operation::Phase::kQueued) {
    return op.conclude(Outcome::kNotApplied,
                       resp_error("TRYAGAIN too many large writes wait for other nodes"));
  }
  if (op.phase() == Operation::Phase::kForwarded) {
    // A pop that has arrived late may wait there for longer, and take what nobody would get.
    pass_on_withdrawal(operations_.withdraw(op.requester));
    if (op.request.write) return op.conclude_unknown();
    return op.conclude(Outcome::kNotApplied, resp_error("TRYAGAIN no replica answered in time"));
  }
  if (op.phase() == Operation::Phase::kRunning) {
    // A running command is not stopped. Its time for acknowledgements begins when it has run.
    throttle_.leave(op);
    return NextStep::kWait;
  }
  if (op.phase() == Operation::Phase::kCommitting) {
    const bool has_written = op.commit_wait.has_written() || op.request.only_node != kNoNode;
    if (op.request.write && has_written) return op.conclude_unknown();
    return op.conclude(Outcome::kNotApplied, std::string(kNoLeaderError));
  }
  if (!replicas_.rule(op.request.level).awaits_other_dcs) return op.conclude_unknown();
  return op.conclude(op.request.write ? Outcome::kUnknown : Outcome::kNotApplied,
                     std::string(kSafeQuorumError));
}

}  // namespace dyno
