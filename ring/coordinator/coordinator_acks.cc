// SPDX-License-Identifier: Apache-2.0
//
// The part of the coordinator that waits until enough racks have acknowledged a quorum write.
#include <algorithm>

#include "ring/coordinator/coordinator.h"
#include "ring/core/planted_fault.h"

namespace dyno {

void Coordinator::write_ran(Now now, uint64_t id, Operation& op) {
  op.phase = Phase::kAcking;
  if (!op.turns.empty()) find_behind(op);
  if (!is_planted(PlantedFault::kNoConfirming)) find_doubted(op);
  if (op.frames.empty()) {
    if (!op.doubted.empty()) return confirm(now, id, op);
    return finish(id, Outcome::kDone, std::move(op.reply));
  }
  note_duration(now, op);
  wait_for_acks(id, op);
  op.has_rival ? give_up(id, op) : go_on(now, id, op);
}

void Coordinator::note_duration(Now now, const Operation& op) {
  if (!op.has_asked || op.was_refused) return;
  leases_.reservations().needed(now, op.tokens, now.mono_us - op.asked_us);
}

void Coordinator::wait_for_acks(uint64_t id, Operation& op) {
  begin_quorum(op, false);
  op.outrun.clear();
  for (RackWait& wait : op.racks) wait.asked = true;
  for (const SharedFrame& frame : op.frames) {
    queued_.clear();
    streams_.publish(frame, &queued_);
    for (const auto& [node, number] : queued_) {
      RackNumber rack = topology_.node(node).rack_number;
      if (!op.quorum.counts(rack)) continue;
      if (const auto sent = std::ranges::find(op.waits, node, &Sent::node);
          sent != op.waits.end()) {
        sent->last = number;
        ++std::ranges::find(op.owed, node, &Owed::node)->answers;
      } else {
        op.owed.push_back({rack, node});
        op.waits.push_back({node, number, number});
      }
      std::deque<Awaited>& awaited = awaited_[node];
      while (!awaited.empty() && !operations_.contains(awaited.front().op)) awaited.pop_front();
      awaited.push_back({number, id});
      if (is_planted(PlantedFault::kHintCounts)) op.quorum.done(rack);
    }
  }
}

void Coordinator::handle_acknowledged(Now now, NodeIndex from,
                                      const StreamSender::Acknowledged& acks) {
  for (const Token token : acks.unmerged) board_.note_unmerged(from, token);
  post_progress(from);
  std::deque<Awaited>& awaited = awaited_[from];
  while (!awaited.empty() && awaited.front().number <= acks.through) {
    auto [number, id] = awaited.front();
    awaited.pop_front();
    // The request may have ended, or its frames were stamped anew.
    Operation* found = operations_.find(id);
    if (found == nullptr) continue;
    Operation& op = *found;
    const auto sent = std::ranges::find(op.waits, from, &Sent::node);
    if (sent == op.waits.end() || number < sent->first) continue;
    if (number < acks.first && !is_planted(PlantedFault::kSkippedCounts)) {
      rack_failed(now, id, op, from);
      continue;
    }
    if (number == sent->last && leases_.is_near(from)) note_duration(now, op);
    if (has_rival_at(now, op, from, number, acks.rivals)) {
      op.has_rival = true;
      // Otherwise it would wait for a rack that is down until its time is up.
      for (const Owed& owed : op.owed) {
        const bool may_answer = takes_part(owed.node, /*write=*/true) || is_resting(owed.node);
        if (!may_answer) op.quorum.failed(owed.rack);
      }
      rack_failed(now, id, op, from);
      continue;
    }
    Stamp dominated = 0;
    for (const DominatedFrame& frame : acks.dominated) {
      if (frame.number != number) continue;
      if (frame.stamp == DominatedFrame::kUnmerged) {
        op.basis.set_behind(from);
      } else {
        dominated = frame.stamp;
      }
    }
    if (dominated != 0 && is_safe(op.request.level)) {
      met_later_write(now, id, op, from, dominated);
      continue;
    }
    rack_answered(op, from);
    fail_outrun(op);
    go_on(now, id, op);
  }
}

// Such a rack does not count even then: the later write may hide one that missed this write.
void Coordinator::fail_outrun(Operation& op) {
  for (const Outrun& each : op.outrun) {
    if (op.quorum.is_done(each.writer)) op.quorum.failed(each.rack);
  }
}

void Coordinator::met_later_write(Now now, uint64_t id, Operation& op, NodeIndex from,
                                  Stamp stamp) {
  const Outrun outrun{topology_.node(from).rack_number, stamp_rack(stamp)};
  const bool is_far_answer_due = outrun.writer != outrun.rack &&
                                 topology_.is_far_rack(outrun.writer, self_) &&
                                 op.quorum.counts(outrun.writer);
  if (is_far_answer_due) {
    op.outrun.push_back(outrun);
    fail_outrun(op);
    return go_on(now, id, op);
  }
  op.waits.clear();
  std::vector<SharedFrame> later;
  for (const SharedFrame& frame : op.frames) {
    std::optional<Frame> anew;
    if (!op.restamped) anew = store_.restamp(*frame, stamp);
    if (!anew) break;
    later.push_back(std::make_shared<const Frame>(std::move(*anew)));
  }
  // Frames that were stamped anew are merged here already, so they are sent in any case.
  if (later.size() < op.frames.size()) {
    for (const SharedFrame& frame : later) streams_.publish(frame, nullptr);
    return give_up(id, op);
  }
  op.restamped = true;
  if (op.logged != 0) op.logged = std::max(op.logged, log_->end());
  op.frames = std::move(later);
  ++counts_.restamped;
  find_basis(id, op);
  wait_for_acks(id, op);
  go_on(now, id, op);
}

bool Coordinator::has_rival_here(Now now, const Operation& op) const {
  if (op.request.is_flush()) return false;
  Reservations& reservations = leases_.reservations();
  if (!reservations.may_have_rivals(now) || is_planted(PlantedFault::kNoRivals)) return false;
  const auto rival = reservations.rival(op.tokens, topology_.node(self_).rack_number);
  return rival.turn > turn_at(op, self_) && rival.end_us >= op.asked_us;
}

bool Coordinator::has_rival_at(Now now, const Operation& op, NodeIndex node, uint64_t number,
                               const Rivals& rivals) const {
  if (!leases_.is_near(node) || is_planted(PlantedFault::kNoRivals)) return false;
  // Its frames name the counters that it has seen, and it spares the increments of a rival.
  if (op.request.is_flush()) return false;
  // That node may have forgotten one.
  if (met_[node].since_us > op.asked_us || now.mono_us - op.asked_us > Reservations::kReportedUs) {
    return true;
  }
  const auto rival = std::ranges::lower_bound(rivals.frames, number, {}, &Rival::number);
  // The time that the ack has taken makes the rival seem later than it was, which is safe.
  return rival != rivals.frames.end() && rival->number == number &&
         rival->turn > turn_at(op, node) &&
         now.mono_us - rival->ended_ms * kMicrosPerMs >= op.asked_us;
}

}  // namespace dyno
