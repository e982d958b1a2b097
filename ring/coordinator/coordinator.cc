// SPDX-License-Identifier: Apache-2.0
#include "ring/coordinator/coordinator.h"

#include <algorithm>
#include <utility>

#include "protocol/check.h"
#include "ring/core/planted_fault.h"

namespace dyno {
namespace {

// How long a command that had no deadline, or ran past it, may wait for acknowledgements.
constexpr int64_t kAfterRunUs = 500 * kMicrosPerMs;

constexpr std::string_view kUnknownText =
    "UNKNOWN write applied on 0 or more replicas; outcome unknown";
constexpr std::string_view kNoReplicasText = "NOREPLICAS Not enough good replicas to write.";

}  // namespace

Coordinator::Coordinator(const Topology& topology, NodeIndex self, uint16_t lane,
                         const CoordinatorOptions& options, Store& store, Leases& leases,
                         WriteBoard& board, Streams& streams, LogDisk* log, Outbox& outbox)
    : topology_(topology),
      self_(self),
      lane_(lane),
      options_(options),
      store_(store),
      leases_(leases),
      board_(board),
      streams_(streams),
      log_(log),
      outbox_(outbox),
      linked_(topology.nodes().size()),
      met_(topology.nodes().size()),
      comparisons_(topology.nodes().size(), {CompareWindow(options.slow_state_bytes)}),
      unawaited_pulls_(topology.nodes().size()),
      awaited_(topology.nodes().size()) {
  for (uint8_t level = 0; level < kLevelCount; ++level) {
    quorums_.emplace_back(topology, static_cast<Level>(level), topology.node(self).dc_index);
  }
  auto view = std::make_shared<View>();
  view->nodes.resize(topology.nodes().size());
  view_ = std::move(view);
}

std::string Coordinator::error(std::string_view text) {
  return "-" + std::string(text) + "\r\n";
}

void Coordinator::Operation::reset() {
  constexpr size_t kKept = 64;
  // Assigning an empty string keeps the memory, so the old facts are moved out as a whole.
  (void)std::exchange(static_cast<OperationFacts&>(*this), {});
  auto empty = [](auto& buffer) {
    buffer.clear();
    if (buffer.capacity() > kKept) buffer.shrink_to_fit();
  };
  empty(tokens);
  empty(racks);
  empty(owed);
  empty(answered);
  empty(tried);
  empty(pending);
  empty(frames);
  empty(stands_in);
  empty(waits);
  empty(outrun);
  empty(later);
  empty(postponed);
  empty(turns);
  empty(equal);
  empty(doubted);
  empty(shown);
  empty(latest);
  basis.reset();
}

Coordinator::Operation& Coordinator::add(Now now, uint64_t id, Request request, Asker asker) {
  Operation& op = *operations_.find(id);
  op.request = std::move(request);
  op.asker = asker;
  if (op.request.is_withdrawable) withdrawable_[asker] = id;
  charge(op, op.request.command.size() + op.request.context.size());
  for (const RequestKey& key : op.request.keys) {
    op.tokens.push_back(key.token);
    charge(op, key.name.size());
  }
  if (op.request.deadline_us != kNever) deadlines_.add(op.request.deadline_us, id);
  if (!op.request.runs_once()) hedge_later(now, id, op);
  return op;
}

int64_t Coordinator::hedge_time_us(Now now, const Operation& op) const {
  return now.mono_us + (op.request.deadline_us - now.mono_us) * options_.hedge_percent / 100;
}

void Coordinator::hedge_later(Now now, uint64_t id, Operation& op) {
  if (op.request.deadline_us == kNever) return;
  op.hedge_us = std::min(hedge_time_us(now, op), now.mono_us + patience_max_us());
  hedges_.add(op.hedge_us, id);
}

void Coordinator::charge(Operation& op, size_t bytes) {
  op.bytes += bytes;
  bytes_ += bytes;
}

void Coordinator::erase(uint64_t id, Operation& op) {
  bytes_ -= op.bytes;
  if (op.request.is_withdrawable) withdrawable_.erase(op.asker);
  leave_window(op);
  end_standing_in(op);
  if (op.has_asked) (void)leases_.reservations().ended(op.tokens, op.asked_us);
  operations_.erase(id);
  auto is_alive = [this](uint64_t each) { return operations_.contains(each); };
  deadlines_.forget(operations_.size(), is_alive);
  hedges_.forget(operations_.size(), is_alive);
}

void Coordinator::begin(Now now, Request request) {
  DYNO_CHECK(!request.keys.empty());
  if (is_full()) {
    outbox_.answers.push_back({request.id, Outcome::kNotApplied, std::string(kFullReply)});
    ++counts_.refused;
    return;
  }
  const uint64_t id = operations_.add();
  const Asker asker{.id = request.id};
  Operation& op = add(now, id, std::move(request), asker);
  // The other node would take a larger message for a broken link.
  constexpr size_t kFramingBytes = 64;
  if (op.bytes + (op.tokens.size() + 1) * kFramingBytes > kBodyBytesMax) {
    return finish(id, Outcome::kNotApplied,
                  error("ERR a request and its keys take more than 1 GiB, too much for the ring"));
  }
  start(now, id, op);
}

void Coordinator::start(Now now, uint64_t id, Operation& op) {
  if (op.is_withdrawn) return end_withdrawn(id);
  if (!op.asker.is_client) {
    if (accepts(self_, op.request)) return dispatch(now, id, op, self_);
    return finish(id, Outcome::kElsewhere, refusal_for(op.tokens));
  }
  NodeIndex node = next_node(op);
  if (node == kNoNode) return finish(id, Outcome::kNotApplied, refusal_for(op.tokens));
  dispatch(now, id, op, node);
}

void Coordinator::dispatch(Now now, uint64_t id, Operation& op, NodeIndex node) {
  DYNO_CHECK(!op.has_asked);
  if (!enter_window(now, id, op, node)) return;
  node == self_ ? run_here(now, id, op) : forward(now, id, op, node);
}

void Coordinator::forward(Now now, uint64_t id, Operation& op, NodeIndex node) {
  op.phase = Phase::kForwarded;
  op.asked_us = now.mono_us;
  op.tried.push_back(node);
  op.pending.push_back(node);
  Forward body;
  body.hops = static_cast<uint8_t>(op.request.hops + 1);
  body.level = static_cast<uint8_t>(op.request.level);
  body.write = op.request.write;
  if (op.request.deadline_us != kNever) {
    int64_t left = (op.request.deadline_us - now.mono_us) / kMicrosPerMs;
    // The owner should give up first: it knows better what has happened.
    left -= left / 16;
    body.timeout_ms = static_cast<uint32_t>(std::clamp<int64_t>(left, 1, 1 << 30));
  }
  body.keys.reserve(op.request.keys.size());
  for (const RequestKey& key : op.request.keys) body.keys.push_back({key.db, key.name});
  body.context = op.request.context;
  body.command = op.request.command;
  std::string extensions;
  Pinned pinned{op.request.only_node != kNoNode};
  if (pinned.is_pinned) append_extension(kPinnedTag, pinned, &extensions);
  Withdrawable withdrawable{op.request.is_withdrawable};
  if (withdrawable.is_withdrawable) append_extension(kWithdrawableTag, withdrawable, &extensions);
  Inquiry inquiry{op.request.is_inquiry};
  if (inquiry.is_inquiry) append_extension(kInquiryTag, inquiry, &extensions);
  const std::optional<int64_t> epoch_ms = view_->nodes[node].epoch_ms;
  if (op.request.write && op.request.deadline_us != kNever && epoch_ms) {
    Expiry expiry{*epoch_ms + op.request.deadline_us / kMicrosPerMs};
    append_extension(kExpiryTag, expiry, &extensions);
  }
  body.extensions = extensions;
  write_message(MessageKind::kForward, id, body, &outbox_.to_nodes[node]);
  ++counts_.forwarded;
  if (op.tried.size() > 1) ++counts_.failed_over;
}

void Coordinator::handle_forward(Now now, LinkId link, uint64_t id, const Forward& forward) {
  Request request;
  request.write = forward.write;
  request.level = static_cast<Level>(forward.level);
  request.hops = forward.hops;
  request.deadline_us =
      forward.timeout_ms == 0 ? kNever : now.mono_us + forward.timeout_ms * kMicrosPerMs;
  request.keys.reserve(forward.keys.size());
  for (const KeyName& name : forward.keys) request.keys.push_back(key_of(name));
  request.context = forward.context;
  request.command = forward.command;
  Pinned pinned;
  if (read_extension(forward.extensions, kPinnedTag, &pinned) && pinned.is_pinned) {
    request.only_node = self_;
    Inquiry marked;
    request.is_inquiry =
        read_extension(forward.extensions, kInquiryTag, &marked) && marked.is_inquiry;
  }
  if (Withdrawable marked; read_extension(forward.extensions, kWithdrawableTag, &marked)) {
    request.is_withdrawable = marked.is_withdrawable;
  }
  std::string refusal;
  if (is_full()) {
    refusal = kFullReply;
  } else if (request.hops != 1 || request.keys.empty()) {
    refusal = error("TRYAGAIN the request was forwarded too often");
  } else if (Expiry expiry; read_extension(forward.extensions, kExpiryTag, &expiry)) {
    // Later its client has gone on, and this would undo what it has written since.
    if (now.unix_ms > expiry.unix_ms) {
      refusal = error("TRYAGAIN the request has arrived too late");
    } else if (expiry.unix_ms - now.unix_ms < forward.timeout_ms) {
      request.deadline_us = now.mono_us + (expiry.unix_ms - now.unix_ms) * kMicrosPerMs;
    }
  }
  uint64_t op_id = operations_.add();
  Operation& op = add(now, op_id, std::move(request), {false, link, id});
  if (refusal.empty() && owner_of_all(topology_.node(self_).rack_number, op.tokens) != self_) {
    refusal = error("TRYAGAIN this node does not own the keys");
  }
  if (!refusal.empty()) return finish(op_id, Outcome::kNotApplied, std::move(refusal));
  start(now, op_id, op);
}

void Coordinator::handle_reply(Now now, NodeIndex from, uint64_t id, const ForwardReply& reply) {
  Operation* found = operations_.find(id);
  if (found == nullptr) return;
  Operation& op = *found;
  auto pending = std::find(op.pending.begin(), op.pending.end(), from);
  // This node may be about to run a repeatable request itself, since the other one took long.
  if (pending == op.pending.end() || (op.phase != Phase::kForwarded && !is_preparing(op))) return;
  op.pending.erase(pending);
  auto outcome = static_cast<Outcome>(reply.outcome);
  if (outcome != Outcome::kDone && is_preparing(op)) {
    op.maybe_applied |= outcome == Outcome::kUnknown;
    return;
  }
  bool has_run = outcome == Outcome::kDone || outcome == Outcome::kUnknown;
  if (op.request.runs_once() && has_run) op.writer = from;
  if (outcome == Outcome::kDone) return finish(id, outcome, std::string(reply.bytes));
  op.reply = reply.bytes;
  if (outcome == Outcome::kUnknown) op.maybe_applied = true;
  if (outcome == Outcome::kUnknown && op.request.runs_once()) {
    return finish(id, outcome, std::string(reply.bytes));
  }
  if (!op.pending.empty()) return;
  if (may_pass_over(op, from, outcome)) return try_elsewhere(now, id, op);
  finish(id, Outcome::kNotApplied, std::move(op.reply));
}

// Standing in for an origin that still writes would only make both wait for each other.
bool Coordinator::may_pass_over(const Operation& op, NodeIndex node, Outcome outcome) const {
  return !op.request.runs_once() || !is_quorum(op.request.level) || !can_run(node, true) ||
         outcome == Outcome::kElsewhere;
}

void Coordinator::try_elsewhere(Now now, uint64_t id, Operation& op) {
  if (op.is_withdrawn) return end_withdrawn(id);
  NodeIndex node = kNoNode;
  if (now.mono_us < op.request.deadline_us) node = next_node(op);
  if (node != kNoNode) return dispatch(now, id, op, node);
  std::string bytes = op.reply.empty() ? refusal_for(op.tokens) : std::move(op.reply);
  finish(id, Outcome::kNotApplied, std::move(bytes));
}

void Coordinator::run_here(Now now, uint64_t id, Operation& op) {
  if (!is_quorum(op.request.level)) return run(id, op);
  if (!op.request.write) return begin_comparing(now, id, op);
  begin_quorum(op, true);
  if (!op.quorum.possible()) {
    // The node that has sent it may reach racks that this one does not.
    return finish(id, op.asker.is_client ? Outcome::kNotApplied : Outcome::kElsewhere,
                  error(kNoReplicasText));
  }
  const bool may_run = op.request.is_flush() || is_settled(now, op.tokens);
  if (!may_run && !is_planted(PlantedFault::kBlindWrites)) return stand_in(now, id, op);
  op.asked_us = now.mono_us;
  op.turns.clear();
  run(id, op);
}

void Coordinator::run(uint64_t id, Operation& op) {
  op.phase = Phase::kRunning;
  Outbox::Run& run = outbox_.runs.emplace_back();
  run.run = id;
  run.link = op.asker.link;
  run.write = op.request.write;
  run.is_quorum = is_quorum(op.request.level);
  if (!op.asker.is_client) run.begins_by_us = op.request.deadline_us;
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

void Coordinator::ran(Now now, uint64_t run, std::string reply, std::vector<Frame> frames,
                      LogPosition logged) {
  Operation* found = operations_.find(run);
  DYNO_CHECK(found != nullptr && found->phase == Phase::kRunning);
  Operation& op = *found;
  op.has_rival = op.request.write && is_quorum(op.request.level) && has_rival_here(now, op);
  if (std::exchange(op.has_reserved, false)) leases_.reservations().ran(op.tokens);
  op.reply = std::move(reply);
  op.logged = is_planted(PlantedFault::kRepliesBeforeSync) ? 0 : logged;
  charge(op, op.reply.size());
  for (Frame& frame : frames) {
    auto shared = std::make_shared<const Frame>(std::move(frame));
    // Whoever else writes an evicted key is no rival of the command.
    if (shared->is_eviction) {
      streams_.publish(shared, nullptr);
    } else {
      op.frames.push_back(std::move(shared));
    }
  }
  find_basis(run, op);
  // It was admitted before this node began to drop its data, and may have found only a part.
  const bool is_void = view_->nodes[self_].state == NodeState::kLoading;
  const bool has_quorum = is_quorum(op.request.level);
  // Even a command that only reads may have removed expired keys.
  if (is_void || !has_quorum || !op.request.write) {
    for (const SharedFrame& frame : op.frames) streams_.publish(frame, nullptr);
  }
  if (is_void && op.request.write) return finish(run, Outcome::kUnknown, error(kUnknownText));
  if (is_void) return finish(run, Outcome::kNotApplied, refusal_for(op.tokens));
  if (!has_quorum) return finish(run, Outcome::kDone, std::move(op.reply));
  if (op.request.deadline_us == kNever || op.request.deadline_us <= now.mono_us) {
    op.request.deadline_us = now.mono_us + kAfterRunUs;
    deadlines_.add(op.request.deadline_us, run);
  }
  op.request.write ? write_ran(now, run, op) : read_ran(now, run, op);
}

void Coordinator::finish(uint64_t id, Outcome outcome, std::string bytes) {
  Operation& op = *operations_.find(id);
  if (outcome == Outcome::kNotApplied && op.request.write &&
      (op.maybe_applied || !op.pending.empty())) {
    // It was refused here, but another node may have run it.
    outcome = Outcome::kUnknown;
    bytes = error(kUnknownText);
  }
  if (outcome == Outcome::kNotApplied || outcome == Outcome::kElsewhere) ++counts_.refused;
  if (outcome == Outcome::kUnknown) ++counts_.unknown;
  if (outcome != Outcome::kUnknown) unreserve(op);
  if (outcome == Outcome::kDone && op.logged != 0 && !log_->has(op.logged)) {
    bytes_ += bytes.size();
    unlogged_.emplace(op.logged, HeldReply{op.asker, std::move(bytes), op.writer});
  } else {
    answer(op.asker, outcome, std::move(bytes), op.writer);
  }
  erase(id, op);
}

void Coordinator::answer_logged() {
  while (!unlogged_.empty() && log_->has(unlogged_.begin()->first)) {
    HeldReply held = std::move(unlogged_.extract(unlogged_.begin()).mapped());
    bytes_ -= held.reply.size();
    answer(held.asker, Outcome::kDone, std::move(held.reply), held.writer);
  }
  while (!confirmations_.empty() && log_->has(confirmations_.front().logged)) {
    outbox_.to_links[confirmations_.front().link] += confirmations_.front().message;
    confirmations_.pop_front();
  }
}

void Coordinator::answer(const Asker& asker, Outcome outcome, std::string bytes, NodeIndex writer) {
  if (asker.is_client) {
    outbox_.answers.push_back({asker.id, outcome, std::move(bytes), writer});
  } else {
    ForwardReply reply{static_cast<uint8_t>(outcome), bytes};
    write_message(MessageKind::kReply, asker.id, reply, &outbox_.to_links[asker.link]);
  }
}

void Coordinator::link_up(Now now, NodeIndex node, uint32_t incarnation) {
  linked_[node] = true;
  board_.note_lost_acks(node);
  if (met_[node].incarnation != incarnation) met_[node] = {incarnation, now.mono_us};
}

void Coordinator::link_down(Now now, NodeIndex node) {
  linked_[node] = false;
  std::erase_if(basis_pulls_, [node](const auto& each) { return each.first.first == node; });
  comparisons_[node] = {CompareWindow(options_.slow_state_bytes)};
  std::vector<uint64_t> ids;
  operations_.each([&](uint64_t id, const Operation&) { ids.push_back(id); });
  for (uint64_t id : ids) {
    Operation* found = operations_.find(id);
    if (found != nullptr) lose(now, id, *found, node);
  }
}

void Coordinator::node_silent(Now now, NodeIndex node) {
  std::vector<uint64_t> ids;
  operations_.each([&](uint64_t id, const Operation& op) {
    if (op.request.deadline_us == kNever) ids.push_back(id);
  });
  for (uint64_t id : ids) {
    Operation* found = operations_.find(id);
    if (found != nullptr) lose(now, id, *found, node);
  }
}

void Coordinator::lose(Now now, uint64_t id, Operation& op, NodeIndex node) {
  // An answer to a pull is lost, or was that of a process which may have ended.
  if (Basis::Replica* replica = op.basis.find(node)) {
    needs_basis(op) ? op.basis.set_behind(node) : replica->merges.reset();
  }
  if (revoke(op, node)) return go_on(now, id, op);
  if (op.phase == Phase::kComparing || op.phase == Phase::kHolding) {
    return rack_failed(now, id, op, node);
  }
  auto pending = std::find(op.pending.begin(), op.pending.end(), node);
  if (op.phase == Phase::kPulling && pending != op.pending.end()) {
    return end_pull(now, id, op, false);
  }
  if (op.phase != Phase::kForwarded || pending == op.pending.end()) return;
  op.pending.erase(pending);
  op.maybe_applied = true;
  if (is_planted(PlantedFault::kRefusesLate)) {
    op.maybe_applied = false;
    return finish(id, Outcome::kNotApplied, refusal_for(op.tokens));
  }
  if (op.request.runs_once() && !is_planted(PlantedFault::kRetriesWrites)) {
    return finish(id, Outcome::kUnknown, error(kUnknownText));
  }
  if (op.pending.empty()) try_elsewhere(now, id, op);
}

void Coordinator::handle_timeout(Now now) {
  while (next_timeout() <= now.mono_us) {
    if (!vacated_.empty()) {
      begin_queued(now);
      continue;
    }
    if (have_bases_moved_) {
      look_at_bases(now);
      continue;
    }
    TimerQueue& timers = hedges_.next_us() < deadlines_.next_us() ? hedges_ : deadlines_;
    uint64_t id = timers.take_next();
    Operation* found = operations_.find(id);
    if (found == nullptr) continue;
    Operation& op = *found;
    if (op.request.deadline_us <= now.mono_us) {
      expire(now, id, op);
    } else if (op.is_withdrawn && is_preparing(op) && !op.is_confirming) {
      end_withdrawn(id);
    } else if (op.phase == Phase::kWaiting && op.free_us <= now.mono_us) {
      begin_comparing(now, id, op);
    } else if (op.phase == Phase::kPulling && op.free_us <= now.mono_us) {
      rested(now, id, op);
    } else if (op.again_us <= now.mono_us) {
      ask_again(now, id, op);
    } else if (op.hedge_us <= now.mono_us) {
      op.hedge_us = kNever;
      hedge(now, id, op);
    } else if (needs_basis(op)) {
      look_at_basis(now, id, op);
    }
  }
}

int64_t Coordinator::next_timeout() const {
  if (!vacated_.empty() || have_bases_moved_) return 0;
  return std::min(deadlines_.next_us(), hedges_.next_us());
}

void Coordinator::hedge(Now now, uint64_t id, Operation& op) {
  if (op.phase == Phase::kComparing) return compare_more(now, id, op, true);
  if (op.phase != Phase::kForwarded) return;
  if (const NodeIndex node = next_node(op); node != kNoNode) dispatch(now, id, op, node);
}

void Coordinator::expire(Now now, uint64_t id, Operation& op) {
  switch (op.phase) {
    case Phase::kQueued:
      return finish(id, Outcome::kNotApplied,
                    error("TRYAGAIN too many large writes wait for other nodes"));
    case Phase::kForwarded:
      // A pop that has arrived late may wait there for longer, and take what nobody would get.
      withdraw(op.asker);
      if (op.request.write) return finish(id, Outcome::kUnknown, error(kUnknownText));
      return finish(id, Outcome::kNotApplied, error("TRYAGAIN no replica answered in time"));
    case Phase::kRunning:
      // A running command is not stopped. Its time for acknowledgements begins when it has run.
      return leave_window(op);
    case Phase::kPulling:
      return end_pull(now, id, op, false);
    case Phase::kWaiting:
    case Phase::kComparing:
    case Phase::kHolding:
    case Phase::kAcking:
      return give_up(id, op);
  }
}

void Coordinator::give_up(uint64_t id, const Operation& op) {
  const Level level = op.request.level;
  if (op.phase == Phase::kAcking || op.is_confirming) {
    if (op.has_rival && !op.is_confirming) ++counts_.overtaken;
    return finish(id, Outcome::kUnknown, error(op.quorum.doubt_of_write(level)));
  }
  if (op.request.write) return finish(id, Outcome::kNotApplied, error(kNoReplicasText));
  finish(id, Outcome::kNotApplied, error(op.quorum.refusal_of_read(level)));
}

std::string Coordinator::describe() const {
  static constexpr std::string_view kPhases[] = {"queued",  "forwarded", "waiting", "comparing",
                                                 "running", "holding",   "acking",  "pulling"};
  std::string text;
  operations_.each([&](uint64_t id, const Operation& op) {
    text += std::to_string(id) + " " + std::string(kPhases[static_cast<size_t>(op.phase)]) +
            (op.request.write ? " write " : " read ") + std::string(level_name(op.request.level));
    for (NodeIndex node : op.pending) text += " at " + std::to_string(node);
    text += "\n";
  });
  return text;
}

}  // namespace dyno
