// SPDX-License-Identifier: Apache-2.0
#include "ring/coordinator/dependency_tracker.h"

#include <algorithm>
#include <bit>
#include <limits>

#include "ring/core/planted_fault.h"

namespace dyno {

DependencyTracker::DependencyTracker(uint16_t lane, const ReplicaSelector& replicas,
                                     OperationTable& operations, Store& store, WriteBoard& board,
                                     Streams& streams, Outbox& outbox, CoordinatorCounts& counts)
    : lane_(lane),
      replicas_(replicas),
      operations_(operations),
      store_(store),
      board_(board),
      streams_(streams),
      outbox_(outbox),
      counts_(counts) {}

// --- Before and while the write runs ------------------------------------------------------------

std::vector<Receipt> DependencyTracker::receipts_of(const Topology& topology,
                                                    std::span<const RequestKey> keys,
                                                    NodeIndex node) const {
  std::vector<Receipt> receipts;
  receipts.reserve(keys.size());
  for (const RequestKey& key : keys) {
    if (!topology.votes(node, key.token)) continue;
    const uint32_t merges = store_.merges(slot_of(key.token));
    receipts.push_back(Receipts::make(key, merges, node, replicas_.link(node).incarnation));
  }
  return receipts;
}

uint32_t DependencyTracker::merges_of(const Operation& op) const {
  uint32_t sum = 0;
  for (const Token token : op.tokens) sum += store_.merges(slot_of(token));
  return sum;
}

void DependencyTracker::take_receipts(Operation& op, NodeIndex node,
                                      const std::vector<Version>& reported) {
  store_.expect_keys(op.request.keys);
  // They come before the versions, so that a merge in between outdates them.
  const uint32_t merges = merges_of(op);
  const std::vector<Receipt> receipts =
      receipts_of(op.tally.rules(replicas_).topology, op.request.keys, node);
  const std::vector<size_t> indexes = op.keys_at(replicas_, node);
  for (size_t i = 0; i < indexes.size(); ++i) {
    const bool is_busy =
        reported[i] != store_.version(op.request.keys[indexes[i]], op.compares_tombstones());
    if (is_busy && !receipts_.contains(receipts[i])) return;
    receipts_.add(receipts[i], is_busy);
  }
  op.write.basis.at(node).merges = merges;
}

bool DependencyTracker::enter_board(Operation& op) {
  if (!op.request.write || !op.is_quorum(replicas_) || op.request.is_flush()) {
    return false;
  }
  Basis& basis = op.write.basis;
  if (!std::exchange(basis.is_running, true)) board_.begin(lane_, op.tokens, &basis.earlier);
  return true;
}

void DependencyTracker::leave_board(Operation& op) {
  if (!std::exchange(op.write.basis.is_running, false)) return;
  board_.end(lane_, op.tokens, streams_.published() + op.frames.size(), &op.write.basis.earlier);
}

void DependencyTracker::find_basis(Operation& op) {
  if (!enter_board(op)) return;
  leave_board(op);
  // It may have written further keys, as when it has served a BLMOVE at DC_ONE.
  for (const SharedFrame& frame : op.frames) {
    if (frame->tokens == op.tokens) continue;
    board_.wrote(lane_, frame->tokens, streams_.published() + op.frames.size());
  }
  if (is_planted(PlantedFault::kLanesUnordered)) op.write.basis.earlier = {};
  if (!op.write.basis.earlier.running.empty()) watch(op);
}

void DependencyTracker::find_behind(Operation& op) {
  if (is_planted(PlantedFault::kBehindCounts)) return;
  const uint32_t merges = merges_of(op);
  const auto is_kept = [this](Receipt receipt) { return receipts_.contains(receipt); };
  const QuorumRules& rules = op.tally.rules(replicas_);
  for (const NodeIndex node : rules.topology.node(replicas_.self()).sharers) {
    if (!rules.quorum(op.request.level).counts(replicas_.rack_of(node))) continue;
    if (!replicas_.link(node).is_up) {
      op.write.basis.set_behind(node);
      continue;
    }
    const Basis::Replica* replica = op.write.basis.find(node);
    if (replica != nullptr && replica->merges == merges) continue;
    if (!std::ranges::all_of(receipts_of(op.tally.rules(replicas_).topology, op.request.keys, node),
                             is_kept))
      op.write.basis.set_behind(node);
  }
}

void DependencyTracker::find_doubted(Operation& op) const {
  if (op.frames.size() == 1 && op.frames.front()->tokens == op.tokens) return;
  std::vector<Token> written;
  for (const SharedFrame& frame : op.frames) {
    written.insert(written.end(), frame->tokens.begin(), frame->tokens.end());
  }
  std::ranges::sort(written);
  const QuorumRules& rules = op.tally.rules(replicas_);
  const Quorum& quorum = rules.quorum(op.request.level);
  Stamp everywhere = std::numeric_limits<Stamp>::max();
  for (NodeIndex node : rules.topology.node(replicas_.self()).sharers) {
    if (!quorum.counts(replicas_.rack_of(node))) continue;
    everywhere = std::min(everywhere, replicas_.view().nodes[node].complete);
  }
  for (size_t i = 0; i < op.tokens.size(); ++i) {
    if (std::ranges::binary_search(written, op.tokens[i])) continue;
    if (store_.latest(op.request.keys[i]) > everywhere) op.confirm.doubted.push_back(i);
  }
}

// --- Afterwards ---------------------------------------------------------------------------------

Arrival DependencyTracker::basis_at(Operation& op, NodeIndex node) {
  // A script may write a key that it has not named, which cannot be pulled for it.
  const auto is_its = [&](Token token) {
    return op.tally.rules(replicas_).topology.votes(node, token);
  };
  if (std::ranges::none_of(op.tokens, is_its)) return Arrival::kArrived;
  const Basis::Replica* replica = op.write.basis.find(node);
  if (replica != nullptr && replica->state != Basis::State::kLevel) {
    return replica->state == Basis::State::kHolds ? Arrival::kArrived : Arrival::kStuck;
  }
  return board_.arrival(lane_, node, op.tokens, &op.write.basis.earlier);
}

void DependencyTracker::watch(Operation& op) {
  if (!std::exchange(op.write.basis.is_watched, true)) watched_.push_back(op.id);
}

void DependencyTracker::count(Operation& op, NodeIndex node) {
  const RackTally::Owed* owed = op.tally.owed_by(node);
  if (owed == nullptr || owed->answers != 0) return;
  if (op.needs_basis() &&
      (op.tally.quorum().is_failed(owed->rack) || basis_at(op, node) != Arrival::kArrived)) {
    return;
  }
  op.tally.count(node);
}

void DependencyTracker::recount(Operation& op) {
  board_.update(&op.write.basis.earlier);
  if (!op.write.basis.earlier.running.empty()) watch(op);
  for (const NodeIndex node : op.tally.answered()) count(op, node);
}

void DependencyTracker::await_basis(Now now, Operation& op) {
  const auto waits = [&op](const RackTally::Owed& owed) {
    return owed.answers == 0 && !op.tally.quorum().is_failed(owed.rack);
  };
  if (std::ranges::none_of(op.tally.owed(), waits)) return;
  watch(op);
  if (op.write.basis.pull_us == kNever) {
    op.write.basis.pull_us = operations_.hedge_time_us(now, op);
    operations_.wake_at(op, op.write.basis.pull_us);
  }
  const bool is_late = now.mono_us >= op.write.basis.pull_us;
  Quorum without_pulls = op.tally.quorum();
  for (const RackTally::Owed& owed : op.tally.owed()) {
    const bool is_stuck = is_late || basis_at(op, owed.node) == Arrival::kStuck;
    if (is_stuck || !replicas_.takes_part(owed.node, /*write=*/true))
      without_pulls.failed(owed.rack);
  }
  if (without_pulls.possible()) return;
  for (const RackTally::Owed& owed : op.tally.owed()) {
    // It would fetch large values at once, and stall this node. Its fill brings them in parts.
    if (replicas_.view().nodes[owed.node].is_being_filled()) continue;
    if (waits(owed) && without_pulls.is_failed(owed.rack)) ask_to_pull(now, op, owed.node);
  }
}

void DependencyTracker::ask_to_pull(Now now, Operation& op, NodeIndex node) {
  Basis::Replica& replica = op.write.basis.at(node);
  if (replica.pull != Basis::Pull::kNone || now.mono_us < replica.again_us) return;
  replica.pull = Basis::Pull::kQueued;
  const Token token = op.tokens.front();
  BasisPulls& pulls = pulls_[{node, token}];
  pulls.queued.push_back(op.id);
  if (pulls.answers == 0) send_pull(node, token);
}

Basis::Replica* DependencyTracker::puller(uint64_t id, NodeIndex node, Basis::Pull pull) {
  Operation* op = operations_.find(id);
  Basis::Replica* replica =
      op != nullptr && op->needs_basis() ? op->write.basis.find(node) : nullptr;
  return replica != nullptr && replica->pull == pull ? replica : nullptr;
}

void DependencyTracker::send_pull(NodeIndex node, Token token) {
  BasisPulls& pulls = pulls_.at({node, token});
  std::vector<RequestKey> keys;
  for (const uint64_t id : std::exchange(pulls, {}).queued) {
    Basis::Replica* replica = puller(id, node, Basis::Pull::kQueued);
    if (replica == nullptr) continue;
    replica->pull = Basis::Pull::kSent;
    pulls.sent.push_back(id);
    const Operation& op = *operations_.find(id);
    for (const size_t index : op.keys_at(replicas_, node)) keys.push_back(op.request.keys[index]);
  }
  if (keys.empty()) return (void)pulls_.erase({node, token});
  name_once(&keys);
  ++counts_.bases_pulled;
  pulls.receipts = receipts_of(replicas_.topology(), keys, node);
  std::string extensions;
  ForWrite for_write{true};
  append_extension(kForWriteTag, for_write, &extensions);
  Hold body{.extensions = extensions};
  for (const RequestKey& key : keys) {
    body.keys.push_back({key.db, key.name});
    if (body.keys.size() < kKeysPerCompareMax && &key != &keys.back()) continue;
    write_message(MessageKind::kHold, token | kForBasis, body, &outbox_.to_nodes[node]);
    ++pulls.answers;
    body.keys.clear();
  }
}

std::vector<uint64_t> DependencyTracker::handle_held(Now now, NodeIndex from, uint64_t id,
                                                     bool is_held) {
  // As a rule a pull fails because that node has not yet heard that this one is back.
  constexpr int64_t kPauseUs = 50 * kMicrosPerMs;
  const auto token = static_cast<Token>(id);
  const auto found = pulls_.find({from, token});
  if (found == pulls_.end()) return {};
  BasisPulls& pulls = found->second;
  pulls.has_failed |= !is_held;
  if (--pulls.answers != 0) return {};
  if (!pulls.has_failed) {
    for (const Receipt receipt : pulls.receipts) receipts_.add(receipt, /*is_busy=*/true);
  }
  std::vector<uint64_t> held;
  for (const uint64_t write : pulls.sent) {
    Basis::Replica* replica = puller(write, from, Basis::Pull::kSent);
    if (replica == nullptr) continue;
    if (pulls.has_failed) {
      replica->pull = Basis::Pull::kNone;
      replica->again_us = now.mono_us + kPauseUs;
      operations_.wake_at(*operations_.find(write), replica->again_us);
    } else {
      replica->state = Basis::State::kHolds;
      held.push_back(write);
    }
  }
  send_pull(from, token);
  return held;
}

void DependencyTracker::note_acknowledged(NodeIndex from, const StreamSender::Acknowledged& acks) {
  for (const Token token : acks.unmerged) board_.note_unmerged(from, token);
  post_progress(from);
}

void DependencyTracker::post_progress(NodeIndex node) {
  board_.set_progress(lane_, node, streams_.to(node)->applied_order(streams_.published()));
}

void DependencyTracker::tell_lanes() {
  for (const NodeIndex node : replicas_.own().sharers) post_progress(node);
  for (WriteBoard::LaneSet rest = board_.take_watchers(lane_); rest != 0; rest &= rest - 1) {
    const auto lane = static_cast<uint16_t>(std::countr_zero(rest));
    lane == lane_ ? lane_moved() : outbox_.notes.push_back(LaneMoved{lane});
  }
}

void DependencyTracker::link_down(NodeIndex node) {
  std::erase_if(pulls_, [node](const auto& each) { return each.first.first == node; });
}

void DependencyTracker::lose(Operation& op, NodeIndex node) {
  if (Basis::Replica* replica = op.write.basis.find(node)) {
    op.needs_basis() ? op.write.basis.set_behind(node) : replica->merges.reset();
  }
}

}  // namespace dyno
