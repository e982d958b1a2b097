// SPDX-License-Identifier: Apache-2.0
#include "ring/coordinator/write_arbiter.h"

#include <algorithm>
#include <utility>

#include "protocol/contains.h"
#include "ring/core/planted_fault.h"

namespace dyno {

bool WriteArbiter::is_settled(Now now, std::span<const Token> tokens) const {
  const auto is_own = [this](Token token) { return replicas_.origin(token) == replicas_.self(); };
  return leases_.is_settled(now, replicas_.view().known) && std::ranges::all_of(tokens, is_own);
}

int64_t WriteArbiter::stand_in(Now now, Operation& op) {
  WriteState::Permit& permit = op.write.permit;
  if (permit.rank.rack == 0) {
    // By the wall clock, the writes of a node that is ahead would always come last.
    permit.rank = {std::max(now.unix_ms, stamp_ms(store_.clock())), replicas_.own().rack_number};
    permit.ranked_us = now.mono_us;
  }
  permit.reserves_us =
      std::max(permit.reserves_us, leases_.reservations().first_us(now, op.tokens));
  int64_t free_us = now.mono_us;
  for (const Token token : op.tokens) {
    const NodeIndex node = replicas_.origin(token);
    if (node == replicas_.self() || contains(permit.stands_in, node)) continue;
    permit.stands_in.push_back(node);
    free_us = std::max(free_us, leases_.stand_in(node));
  }
  if (!permit.stands_in.empty()) ++counts_.stood_in;
  return free_us;
}

bool WriteArbiter::reserve_here(Now now, Operation& op) {
  WriteState::Permit& permit = op.write.permit;
  const int64_t turn =
      leases_.reservations().reserve(now, op.tokens, permit.rank, permit.reserves_us);
  permit.claims = turn == 0;
  if (turn != 0) permit.turns.assign(1, {replicas_.self(), turn});
  return turn != 0;
}

std::vector<Unreserve> WriteArbiter::ask(Now now, Operation& op) {
  op.write.permit.was_refused = false;
  const int64_t former_us = std::exchange(op.asked_us, leases_.reservations().ask(now, op.tokens));
  if (!std::exchange(op.write.permit.has_asked, true)) return {};
  return leases_.reservations().ended(op.tokens, former_us);
}

void WriteArbiter::send_releases(std::vector<Unreserve> releases) {
  for (Unreserve& unreserve : releases) {
    for (NodeIndex node : replicas_.own().sharers) {
      if (!leases_.is_near(node) || !replicas_.link(node).is_up) continue;
      write_message(MessageKind::kUnreserve, 0, unreserve, &outbox_.to_nodes[node], kSkip);
    }
  }
}

bool WriteArbiter::take_answer(Now now, Operation& op, bool is_reserved) {
  WriteState::Permit& permit = op.write.permit;
  const int64_t took_us = now.mono_us - op.asked_us;
  if (took_us > permit.reserves_us / 2) {
    if (!permit.was_refused) {
      permit.reserves_us = Reservations::longer_us(permit.reserves_us, took_us);
    }
    return false;
  }
  permit.was_refused |= !is_reserved;
  return true;
}

bool WriteArbiter::begin_run(Operation& op) {
  if (is_planted(PlantedFault::kNoReservations)) return true;
  WriteState::Permit& permit = op.write.permit;
  permit.has_reserved = leases_.reservations().run(op.tokens, turn_at(op, replicas_.self()),
                                                   op.asked_us + permit.reserves_us);
  return permit.has_reserved;
}

void WriteArbiter::ran(Now now, Operation& op) {
  if (!op.request.write || !op.is_quorum(replicas_)) return;
  op.write.has_rival = has_rival_here(now, op);
  end_run(op);
}

void WriteArbiter::end_run(Operation& op) {
  if (std::exchange(op.write.permit.has_reserved, false)) leases_.reservations().ran(op.tokens);
}

// Those behind it wait meanwhile, but a crowd that waits for long must not keep its thread busy.
int64_t WriteArbiter::next_try_us(Now now, const Operation& op) {
  constexpr int64_t kPauseMinUs = 2 * kMicrosPerMs;
  constexpr int64_t kPauseMaxUs = 20 * kMicrosPerMs;
  constexpr int64_t kWaitedShare = 16;
  const int64_t waited_us = now.mono_us - op.write.permit.ranked_us;
  return now.mono_us + std::clamp(waited_us / kWaitedShare, kPauseMinUs, kPauseMaxUs);
}

bool WriteArbiter::is_shut_out(const Operation& op) const {
  Quorum rest = op.tally.quorum();
  for (const auto& [node, index] : op.compare.later) {
    if (index == CompareState::kNoKey) rest.failed(replicas_.rack_of(node));
  }
  return !rest.possible();
}

void WriteArbiter::note_duration(Now now, const Operation& op) {
  if (!op.write.permit.has_asked || op.write.permit.was_refused) return;
  leases_.reservations().needed(now, op.tokens, now.mono_us - op.asked_us);
}

int64_t WriteArbiter::turn_at(const Operation& op, NodeIndex node) {
  const auto found =
      std::ranges::find(op.write.permit.turns, node, &std::pair<NodeIndex, int64_t>::first);
  return found == op.write.permit.turns.end() ? 0 : found->second;
}

bool WriteArbiter::has_rival_here(Now now, const Operation& op) const {
  if (op.request.is_flush()) return false;
  Reservations& reservations = leases_.reservations();
  if (!reservations.may_have_rivals(now) || is_planted(PlantedFault::kNoRivals)) return false;
  const auto rival = reservations.rival(op.tokens, replicas_.own().rack_number);
  return rival.turn > turn_at(op, replicas_.self()) && rival.end_us >= op.asked_us;
}

bool WriteArbiter::has_rival_at(Now now, const Operation& op, NodeIndex node, uint64_t number,
                                const Rivals& rivals) const {
  if (!leases_.is_near(node) || is_planted(PlantedFault::kNoRivals)) return false;
  // Its frames name the counters that it has seen, and it spares the increments of a rival.
  if (op.request.is_flush()) return false;
  // That node may have forgotten one.
  if (replicas_.link(node).since_us > op.asked_us ||
      now.mono_us - op.asked_us > Reservations::kReportedUs) {
    return true;
  }
  const auto rival = std::ranges::lower_bound(rivals.frames, number, {}, &Rival::number);
  // The time that the ack has taken makes the rival seem later than it was, which is safe.
  return rival != rivals.frames.end() && rival->number == number &&
         rival->turn > turn_at(op, node) &&
         now.mono_us - rival->ended_ms * kMicrosPerMs >= op.asked_us;
}

void WriteArbiter::unreserve(Operation& op) {
  if (!std::exchange(op.write.permit.has_asked, false)) return;
  send_releases(leases_.reservations().ended(op.tokens, op.asked_us));
}

void WriteArbiter::end_standing_in(Operation& op) {
  WriteState::Permit& permit = op.write.permit;
  for (const NodeIndex node : permit.stands_in) leases_.end_standing_in(node);
  permit.stands_in.clear();
  if (std::exchange(permit.claims, false)) leases_.reservations().unclaim(op.tokens, permit.rank);
}

void WriteArbiter::let_go(Operation& op) {
  end_run(op);
  end_standing_in(op);
  unreserve(op);
}

void WriteArbiter::finish(Operation& op) {
  if (op.outcome != Outcome::kUnknown) unreserve(op);
  end_standing_in(op);
  if (std::exchange(op.write.permit.has_asked, false)) {
    (void)leases_.reservations().ended(op.tokens, op.asked_us);
  }
}

// The data centers do not exclude each other's writes.
int64_t WriteArbiter::reserve_for(Now now, NodeIndex from, const Compare& compare,
                                  const Reserve& reserve, int64_t since_ms) {
  const Topology::Node& asker = replicas_.topology().node(from);
  if (asker.dc_index != replicas_.own().dc_index) return 1;
  std::vector<Token> tokens;
  for (const KeyVersion& key : compare.keys) {
    tokens.push_back(replicas_.token(key.name.key));
  }
  return leases_.reservations().reserve(now, tokens, {since_ms, asker.rack_number},
                                        reserve.for_ms * kMicrosPerMs, reserve.asked_us);
}

void WriteArbiter::handle_unreserve(Now now, NodeIndex from, const Unreserve& unreserve) {
  const RackNumber rack = replicas_.rack_of(from);
  for (SlotIndex slot : unreserve.slots) {
    // Two nodes that divide a slot share their rack's reservation.
    if (slot >= kSlotCount || !replicas_.topology().is_whole(rack, slot)) continue;
    leases_.reservations().release(now, slot, rack, unreserve.asked_us);
  }
}

}  // namespace dyno
