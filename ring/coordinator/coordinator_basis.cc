// SPDX-License-Identifier: Apache-2.0
//
// The part of the coordinator that keeps a rack from counting for a quorum write until it has what
// the write has built on. See basis.h.
#include <algorithm>
#include <bit>
#include <utility>

#include "ring/coordinator/coordinator.h"
#include "ring/core/planted_fault.h"

namespace dyno {

// --- Before and while the write runs ------------------------------------------------------------

std::vector<Receipt> Coordinator::receipts_of(std::span<const RequestKey> keys,
                                              NodeIndex node) const {
  std::vector<Receipt> receipts;
  receipts.reserve(keys.size());
  for (const RequestKey& key : keys) {
    if (!topology_.owns(node, key.token)) continue;
    const uint32_t merges = store_.merges(slot_of(key.token));
    receipts.push_back(Receipts::make(key, merges, node, met_[node].incarnation));
  }
  return receipts;
}

uint32_t Coordinator::merges_of(const Operation& op) const {
  uint32_t sum = 0;
  for (const Token token : op.tokens) sum += store_.merges(slot_of(token));
  return sum;
}

void Coordinator::take_receipts(Operation& op, NodeIndex node,
                                const std::vector<Version>& reported) {
  store_.expect_keys(op.request.keys);
  // They come before the versions, so that a merge in between outdates them.
  const uint32_t merges = merges_of(op);
  const std::vector<Receipt> receipts = receipts_of(op.request.keys, node);
  const std::vector<size_t> indexes = keys_of(op, node);
  for (size_t i = 0; i < indexes.size(); ++i) {
    const bool is_busy =
        reported[i] != store_.version(op.request.keys[indexes[i]], compares_tombstones(op));
    if (is_busy && !receipts_.contains(receipts[i])) return;
    receipts_.add(receipts[i], is_busy);
  }
  op.basis.at(node).merges = merges;
}

bool Coordinator::enter_board(Operation& op) {
  if (!op.request.write || !is_quorum(op.request.level) || op.request.is_flush()) return false;
  if (!std::exchange(op.basis.is_running, true)) board_.begin(lane_, op.tokens, &op.basis.earlier);
  return true;
}

void Coordinator::leave_board(Operation& op) {
  if (!std::exchange(op.basis.is_running, false)) return;
  board_.end(lane_, op.tokens, streams_.published() + op.frames.size(), &op.basis.earlier);
}

void Coordinator::find_basis(uint64_t id, Operation& op) {
  if (!enter_board(op)) return;
  leave_board(op);
  // It may have written further keys, as when it has served a BLMOVE at DC_ONE.
  for (const SharedFrame& frame : op.frames) {
    if (frame->tokens == op.tokens) continue;
    board_.wrote(lane_, frame->tokens, streams_.published() + op.frames.size());
  }
  if (is_planted(PlantedFault::kLanesUnordered)) op.basis.earlier = {};
  if (!op.basis.earlier.running.empty()) watch_basis(id, op);
}

void Coordinator::find_behind(Operation& op) {
  if (is_planted(PlantedFault::kBehindCounts)) return;
  const uint32_t merges = merges_of(op);
  const auto is_kept = [this](Receipt receipt) { return receipts_.contains(receipt); };
  for (const NodeIndex node : topology_.node(self_).sharers) {
    if (!op.quorum.counts(topology_.node(node).rack_number)) continue;
    if (!linked_[node]) {
      op.basis.set_behind(node);
      continue;
    }
    const Basis::Replica* replica = op.basis.find(node);
    if (replica != nullptr && replica->merges == merges) continue;
    if (!std::ranges::all_of(receipts_of(op.request.keys, node), is_kept))
      op.basis.set_behind(node);
  }
}

// --- Afterwards ---------------------------------------------------------------------------------

Arrival Coordinator::basis_at(Operation& op, NodeIndex node) {
  // A script may write a key that it has not named, which cannot be pulled for it.
  const auto is_its = [&](Token token) { return topology_.owns(node, token); };
  if (std::ranges::none_of(op.tokens, is_its)) return Arrival::kArrived;
  const Basis::Replica* replica = op.basis.find(node);
  if (replica != nullptr && replica->state != Basis::State::kLevel) {
    return replica->state == Basis::State::kHolds ? Arrival::kArrived : Arrival::kStuck;
  }
  return board_.arrival(lane_, node, op.tokens, &op.basis.earlier);
}

void Coordinator::watch_basis(uint64_t id, Operation& op) {
  if (!std::exchange(op.basis.is_watched, true)) watched_.push_back(id);
}

void Coordinator::await_basis(Now now, uint64_t id, Operation& op) {
  const auto waits = [&op](const Owed& owed) {
    return owed.answers == 0 && !op.quorum.is_failed(owed.rack);
  };
  if (std::ranges::none_of(op.owed, waits)) return;
  watch_basis(id, op);
  if (op.basis.pull_us == kNever) {
    op.basis.pull_us = hedge_time_us(now, op);
    hedges_.add(op.basis.pull_us, id);
  }
  const bool is_late = now.mono_us >= op.basis.pull_us;
  Quorum without_pulls = op.quorum;
  for (const Owed& owed : op.owed) {
    const bool is_stuck = is_late || basis_at(op, owed.node) == Arrival::kStuck;
    if (is_stuck || !takes_part(owed.node, /*write=*/true)) without_pulls.failed(owed.rack);
  }
  if (without_pulls.possible()) return;
  for (const Owed& owed : op.owed) {
    // It would fetch large values at once, and stall this node. Its fill brings them in parts.
    if (view_->nodes[owed.node].is_being_filled()) continue;
    if (waits(owed) && without_pulls.is_failed(owed.rack)) ask_to_pull(now, id, op, owed.node);
  }
}

void Coordinator::ask_to_pull(Now now, uint64_t id, Operation& op, NodeIndex node) {
  Basis::Replica& replica = op.basis.at(node);
  if (replica.pull != Basis::Pull::kNone || now.mono_us < replica.again_us) return;
  replica.pull = Basis::Pull::kQueued;
  const Token token = op.tokens.front();
  BasisPulls& pulls = basis_pulls_[{node, token}];
  pulls.queued.push_back(id);
  if (pulls.answers == 0) send_pull(node, token);
}

Basis::Replica* Coordinator::puller(uint64_t id, NodeIndex node, Basis::Pull pull) {
  Operation* op = operations_.find(id);
  Basis::Replica* replica = op != nullptr && needs_basis(*op) ? op->basis.find(node) : nullptr;
  return replica != nullptr && replica->pull == pull ? replica : nullptr;
}

void Coordinator::send_pull(NodeIndex node, Token token) {
  BasisPulls& pulls = basis_pulls_.at({node, token});
  std::vector<RequestKey> keys;
  for (const uint64_t id : std::exchange(pulls, {}).queued) {
    Basis::Replica* replica = puller(id, node, Basis::Pull::kQueued);
    if (replica == nullptr) continue;
    replica->pull = Basis::Pull::kSent;
    pulls.sent.push_back(id);
    const Operation& op = *operations_.find(id);
    for (const size_t index : keys_of(op, node)) keys.push_back(op.request.keys[index]);
  }
  if (keys.empty()) return (void)basis_pulls_.erase({node, token});
  name_once(&keys);
  ++counts_.bases_pulled;
  pulls.receipts = receipts_of(keys, node);
  std::string extensions;
  ForWrite for_write{true};
  append_extension(kForWriteTag, for_write, &extensions);
  Hold body{.extensions = extensions};
  for (const RequestKey& key : keys) {
    body.keys.push_back({key.db, key.name});
    if (body.keys.size() < kCompareKeysMax && &key != &keys.back()) continue;
    write_message(MessageKind::kHold, token | kForBasis, body, &outbox_.to_nodes[node]);
    ++pulls.answers;
    body.keys.clear();
  }
}

void Coordinator::basis_pulled(Now now, NodeIndex from, Token token, bool is_held) {
  // As a rule a pull fails because that node has not yet heard that this one is back.
  constexpr int64_t kPauseUs = 50 * kMicrosPerMs;
  const auto found = basis_pulls_.find({from, token});
  if (found == basis_pulls_.end()) return;
  BasisPulls& pulls = found->second;
  pulls.has_failed |= !is_held;
  if (--pulls.answers != 0) return;
  const bool has_failed = pulls.has_failed;
  if (!has_failed) {
    for (const Receipt receipt : pulls.receipts) receipts_.add(receipt, /*is_busy=*/true);
  }
  std::vector<uint64_t> held;
  for (const uint64_t id : pulls.sent) {
    Basis::Replica* replica = puller(id, from, Basis::Pull::kSent);
    if (replica == nullptr) continue;
    if (has_failed) {
      replica->pull = Basis::Pull::kNone;
      replica->again_us = now.mono_us + kPauseUs;
      hedges_.add(replica->again_us, id);
    } else {
      replica->state = Basis::State::kHolds;
      held.push_back(id);
    }
  }
  send_pull(from, token);
  for (const uint64_t id : held) look_at_basis(now, id, *operations_.find(id));
}

void Coordinator::look_at_basis(Now now, uint64_t id, Operation& op) {
  board_.update(&op.basis.earlier);
  if (!op.basis.earlier.running.empty()) watch_basis(id, op);
  for (const NodeIndex node : op.answered) count_answers(op, node);
  fail_outrun(op);
  go_on(now, id, op);
}

void Coordinator::look_at_bases(Now now) {
  have_bases_moved_ = false;
  for (const uint64_t id : std::exchange(watched_, {})) {
    Operation* op = operations_.find(id);
    if (op == nullptr) continue;
    op->basis.is_watched = false;
    if (needs_basis(*op)) look_at_basis(now, id, *op);
  }
}

void Coordinator::post_progress(NodeIndex node) {
  board_.set_progress(lane_, node, streams_.to(node)->applied_order(streams_.published()));
}

void Coordinator::tell_lanes() {
  for (const NodeIndex node : topology_.node(self_).sharers) post_progress(node);
  for (WriteBoard::LaneSet rest = board_.take_watchers(lane_); rest != 0; rest &= rest - 1) {
    const auto lane = static_cast<uint16_t>(std::countr_zero(rest));
    lane == lane_ ? lane_moved() : outbox_.notes.push_back(LaneMoved{lane});
  }
}

}  // namespace dyno
