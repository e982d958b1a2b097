// SPDX-License-Identifier: Apache-2.0
#include "ring/coordinator/coordinator.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <set>
#include <utility>
#include <variant>

#include "protocol/check.h"
#include "ring/core/planted_fault.h"
#include "ring/transactions/lock_order.h"

namespace dyno {

Coordinator::Coordinator(const Topology& topology, NodeIndex self, uint16_t lane,
                         const CoordinatorOptions& options, Store& store, Leases& leases,
                         WriteBoard& board, Streams& streams, LogDisk* log, Outbox& outbox)
    : streams_(streams),
      outbox_(outbox),
      replicas_(topology, self, options, streams),
      operations_(options),
      replies_(operations_, log, outbox),
      forwarder_(replicas_, outbox, counts_),
      primaries_(lane, replicas_, operations_, store, options.locks, outbox),
      moving_locks_(replicas_, options.locks),
      drain_(lane, replicas_, operations_, moving_locks_, store, outbox),
      throttle_(options.writes, replicas_, operations_, counts_),
      arbiter_(replicas_, store, leases, outbox, counts_),
      acks_(replicas_, operations_, store, streams),
      dependencies_(lane, replicas_, operations_, store, board, streams, outbox, counts_),
      repair_(options.slow_state_bytes, replicas_, operations_, store, outbox, counts_),
      responder_(replicas_, arbiter_, replies_, store, board, outbox, counts_),
      fetcher_(replicas_, operations_, repair_, replies_, store, board, outbox, counts_),
      quorums_(replicas_, operations_, arbiter_, repair_, acks_, dependencies_, store, log,
               counts_) {}

// --- The way of a request -----------------------------------------------------------------------

void Coordinator::begin(Now now, Request request) {
  DYNO_CHECK(!request.keys.empty());
  if (operations_.is_full()) {
    outbox_.answers.push_back({request.id, Outcome::kNotApplied, std::string(kFullReply)});
    ++counts_.refused;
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
  op.tally.pin(nullptr);
  if (has_come_apart(op)) return op.conclude(Outcome::kNotApplied, std::string(kMovedError));
  // It may have been parked while there was a choice of racks.
  op.request.level = replicas_.level_of(op.request);
  if (op.request.level == Level::kDcPrimary) return route_to_primary(now, op);
  if (!op.requester.is_client) {
    if (replicas_.accepts(replicas_.self(), op.request)) return dispatch(now, op, replicas_.self());
    return op.conclude(Outcome::kElsewhere, replicas_.refusal_for(op.tokens));
  }
  const NodeIndex node = replicas_.next_node(op.request, op.tokens, op.forward.tried);
  if (node == kNoNode) return op.conclude(Outcome::kNotApplied, replicas_.refusal_for(op.tokens));
  return dispatch(now, op, node);
}

NextStep Coordinator::route_to_primary(Now now, Operation& op) {
  const std::variant<NodeIndex, NextStep> way = primaries_.route(now, op);
  if (const auto* node = std::get_if<NodeIndex>(&way)) return dispatch(now, op, *node);
  throttle_.leave(op);
  return std::get<NextStep>(way);
}

NextStep Coordinator::try_elsewhere(Now now, Operation& op) {
  if (op.is_withdrawn) return op.conclude_withdrawn();
  if (now.mono_us < op.request.deadline_us) {
    if (op.reply == kMovedError || has_come_apart(op)) return wait_for_move(now, op);
    if (op.request.level == Level::kDcPrimary) {
      throttle_.leave(op);
      return primaries_.park(now, op);
    }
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
  DYNO_CHECK(!op.write.permit.has_asked);
  const bool is_here = node == replicas_.self();
  if (is_here && op.request.only_node == kNoNode && !replicas_.runs_here(op.tokens)) {
    return pass_on(now, op);
  }
  if (is_here && moving_locks_.holds_back(op)) return wait_for_move(now, op);
  if (!throttle_.admit(now, op, node)) return NextStep::kWait;
  if (is_here) {
    op.tally.pin(&replicas_.rules());
    return op.is_quorum(replicas_) ? quorums_.begin(now, op) : NextStep::kRun;
  }
  forwarder_.send(now, op, node);
  return NextStep::kWait;
}

void Coordinator::run(Operation& op) {
  op.enter(Operation::Phase::kRunning);
  Outbox::Run& run = outbox_.runs.emplace_back();
  run.run = op.id;
  run.link = op.requester.link;
  run.write = op.request.write;
  run.is_quorum = op.is_quorum(replicas_);
  if (!op.requester.is_client) run.begins_by_us = op.request.deadline_us;
  run.keeps_frames = is_safe(op.request.level);
  run.keys = op.request.keys;
  // A write runs once; a read may run again.
  if (run.write) {
    run.context = std::move(op.request.context);
    run.command = std::move(op.request.command);
  } else {
    run.context = op.request.context;
    run.command = op.request.command;
  }
}

// It takes only what another write adds here, and must not keep other racks from writing meanwhile.
void Coordinator::blocked(uint64_t run) {
  paused(run);
  Operation& op = *operations_.find(run);
  op.is_blocked = true;
  arbiter_.let_go(op);
}

void Coordinator::ran(Now now, uint64_t run, std::string reply, std::vector<Frame> frames,
                      LogPosition logged) {
  Operation* found = operations_.find(run);
  DYNO_CHECK(found != nullptr && found->phase() == Operation::Phase::kRunning);
  Operation& op = *found;
  op.is_blocked = false;
  arbiter_.ran(now, op);
  op.reply = std::move(reply);
  op.logged = is_planted(PlantedFault::kRepliesBeforeSync) ? 0 : logged;
  operations_.charge(op, op.reply.size());
  for (Frame& frame : frames) {
    auto shared = std::make_shared<const Frame>(std::move(frame));
    // Whoever else writes an evicted key is no rival of the command.
    if (shared->is_eviction) {
      streams_.publish(shared, nullptr);
    } else {
      op.frames.push_back(std::move(shared));
    }
  }
  dependencies_.find_basis(op);
  // It was admitted before this node began to drop its data, and may have found only a part.
  const bool is_void = replicas_.view().nodes[replicas_.self()].state == NodeState::kLoading;
  const bool has_quorum = op.is_quorum(replicas_);
  // Even a command that only reads may have removed expired keys.
  if (is_void || !has_quorum || !op.request.write) {
    for (const SharedFrame& frame : op.frames) streams_.publish(frame, nullptr);
  }
  if (!is_void) {
    proceed(now, op, has_quorum ? quorums_.ran(now, op) : op.conclude(Outcome::kDone));
  } else if (op.request.write) {
    proceed(now, op, op.conclude_unknown());
  } else {
    proceed(now, op, op.conclude(Outcome::kNotApplied, replicas_.refusal_for(op.tokens)));
  }
}

void Coordinator::finish(Operation& op) {
  if (op.outcome == Outcome::kNotApplied || op.outcome == Outcome::kElsewhere) ++counts_.refused;
  if (op.outcome == Outcome::kUnknown) ++counts_.unknown;
  arbiter_.finish(op);
  throttle_.leave(op);
  const bool returns =
      op.outcome == Outcome::kNotApplied && op.requester.is_client && op.reply == kMovedError;
  replies_.answer(op);
  if (returns) outbox_.answers.back().returned = std::make_shared<Request>(op.request);
  operations_.erase(op);
}

// --- Withdrawals --------------------------------------------------------------------------------
//
// A blocking pop may wait for an element, and before that for a lease; what it takes after its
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

Handled Coordinator::handle_compare_answer(Now now, NodeIndex from, uint64_t id,
                                           const CompareAnswer& answer) {
  Operation* op = repair_.asker_of(from, id);
  if (op != nullptr && op->kind() == Operation::Kind::kPull) {
    if (fetcher_.handle_answer(now, *op, answer) == Handled::kNotYet) return Handled::kNotYet;
  } else if (op != nullptr) {
    const std::optional<NextStep> step = quorums_.handle_answer(now, *op, from, answer);
    if (!step) return Handled::kNotYet;
    proceed(now, *op, *step);
  }
  repair_.note_answer(now, from, id, answer);
  return Handled::kDone;
}

void Coordinator::handle_held(Now now, NodeIndex from, uint64_t id, const Held& held) {
  if (DependencyTracker::is_own_pull(id)) {
    for (const uint64_t write : dependencies_.handle_held(now, from, id, held.held)) {
      Operation& op = *operations_.find(write);
      proceed(now, op, quorums_.look_at_basis(now, op));
    }
  } else if (Operation* op = operations_.find(id)) {
    proceed(now, *op, quorums_.handle_held(now, *op, from, held.held));
  }
}

void Coordinator::handle_acknowledged(Now now, NodeIndex from,
                                      const StreamSender::Acknowledged& acks) {
  dependencies_.note_acknowledged(from, acks);
  while (const std::optional<AckTracker::Acked> acked = acks_.take(from, acks.through)) {
    proceed(now, *acked->op, quorums_.handle_ack(now, *acked, acks));
  }
}

void Coordinator::follow() {
  std::unique_ptr<const QuorumRules> former = replicas_.follow();
  moving_locks_.follow();
  acks_.follow();
  repair_.follow();
  fetcher_.follow();
  // Pops that wait here go on at the next owner.
  for (const uint64_t id : drain_.begin(std::move(former))) {
    pass_on_withdrawal(operations_.withdraw(operations_.find(id)->requester));
  }
}

void Coordinator::set_view(Now now, SharedView view) {
  replicas_.set_view(std::move(view));
  fetcher_.pull_lacking(now);
  // Pops that wait here go on at the next primary.
  for (const uint64_t id : primaries_.follow_view()) {
    pass_on_withdrawal(operations_.withdraw(operations_.find(id)->requester));
  }
}

void Coordinator::link_up(Now now, NodeIndex node, uint32_t incarnation) {
  replicas_.link_up(now, node, incarnation);
  dependencies_.link_up(node);
}

void Coordinator::link_down(Now now, NodeIndex node) {
  replicas_.link_down(node);
  dependencies_.link_down(node);
  repair_.link_down(node);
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
      continue;
    }
    // One that is forwarded by now may have compared before.
    NextStep step = quorums_.lose(now, *op, node);
    if (op->phase() == Operation::Phase::kForwarded) step = forwarder_.lose(*op, node);
    proceed(now, *op, step);
  }
}

// --- Time ---------------------------------------------------------------------------------------

int64_t Coordinator::next_timeout() const {
  return throttle_.has_vacated() || dependencies_.has_moved() ? 0 : operations_.next_timer_us();
}

void Coordinator::handle_timeout(Now now) {
  while (next_timeout() <= now.mono_us) {
    if (throttle_.has_vacated()) {
      throttle_.hand_on(now, [&](Operation& op) { proceed(now, op, NextStep::kRoute); });
    } else if (dependencies_.has_moved()) {
      dependencies_.take_watched(
          [&](Operation& op) { proceed(now, op, quorums_.look_at_basis(now, op)); });
    } else if (Operation* due = operations_.take_timer()) {
      const bool is_pull = due->kind() == Operation::Kind::kPull;
      is_pull ? fetcher_.handle_timer(now, *due) : proceed(now, *due, handle_timer(now, *due));
    }
  }
}

NextStep Coordinator::handle_timer(Now now, Operation& op) {
  if (op.request.deadline_us <= now.mono_us) return expire(op);
  if (op.is_withdrawn && op.is_preparing() && !op.is_confirming()) return op.conclude_withdrawn();
  if (op.phase() == Operation::Phase::kWaiting && op.write.permit.free_us <= now.mono_us) {
    return quorums_.begin_comparing(now, op);
  }
  if (op.compare.again_us <= now.mono_us) {
    if (const std::optional<NextStep> step = quorums_.reconsider(now, op)) return *step;
    fetcher_.ask_again(now, op);
    return NextStep::kWait;
  }
  if (op.hedge_us <= now.mono_us) return hedge(now, op);
  return op.needs_basis() ? quorums_.look_at_basis(now, op) : NextStep::kWait;
}

NextStep Coordinator::hedge(Now now, Operation& op) {
  op.hedge_us = kNever;
  if (op.phase() == Operation::Phase::kComparing) repair_.ask_more(now, op, /*all=*/true);
  if (op.phase() == Operation::Phase::kParked) return NextStep::kRoute;
  if (op.phase() != Operation::Phase::kForwarded) return NextStep::kWait;
  const NodeIndex node = op.request.level == Level::kDcPrimary
                             ? primaries_.hedge(now, op)
                             : replicas_.next_node(op.request, op.tokens, op.forward.tried);
  return node == kNoNode ? NextStep::kWait : dispatch(now, op, node);
}

NextStep Coordinator::expire(Operation& op) {
  if (op.phase() == Operation::Phase::kParked) {
    const bool is_for_primary = op.request.level == Level::kDcPrimary;
    return op.conclude(Outcome::kNotApplied,
                       is_for_primary
                           ? std::string(kNoPrimaryError)
                           : resp_error("TRYAGAIN the keys were not handed over in time"));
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
  return quorums_.give_up(op);
}

}  // namespace dyno
