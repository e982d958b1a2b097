// SPDX-License-Identifier: Apache-2.0
#include "ring/coordinator/ack_tracker.h"

#include <algorithm>
#include <memory>

#include "protocol/check.h"
#include "ring/core/planted_fault.h"

namespace dyno {

AckTracker::AckTracker(const ReplicaSelector& replicas, OperationTable& operations, Store& store,
                       Streams& streams)
    : replicas_(replicas),
      operations_(operations),
      store_(store),
      streams_(streams),
      awaited_(replicas.topology().nodes().size()) {}

void AckTracker::send(Operation& op) {
  WriteState::Acks& acks = op.write.acks;
  DYNO_CHECK(op.phase() == Operation::Phase::kAcking && acks.sent.empty());
  op.tally.begin(replicas_, op.request.level);
  op.tally.note_all_asked();
  acks.outrun.clear();
  const Topology& topology = op.tally.rules(replicas_).topology;
  for (const SharedFrame& frame : op.frames) {
    const auto votes = [&](NodeIndex node) {
      if (topology.phase() == ChangePhase::kStable && &topology == &replicas_.rules().topology) {
        return true;
      }
      if (node >= topology.nodes().size()) return false;
      if (frame->tokens.empty()) return topology.vote_together(node, replicas_.self());
      return std::ranges::any_of(frame->tokens,
                                 [&](Token each) { return topology.votes(node, each); });
    };
    queued_.clear();
    streams_.publish(frame, &queued_);
    for (const auto& [node, number] : queued_) {
      const RackNumber rack = replicas_.rack_of(node);
      if (!op.tally.quorum().counts(rack) || !votes(node)) continue;
      op.tally.expect(rack, node);
      const auto sent = std::ranges::find(acks.sent, node, &WriteState::Acks::Sent::node);
      if (sent != acks.sent.end()) {
        sent->last = number;
      } else {
        acks.sent.push_back({node, number, number});
      }
      std::deque<Awaited>& awaited = awaited_[node];
      while (!awaited.empty() && !operations_.contains(awaited.front().op)) awaited.pop_front();
      awaited.push_back({number, op.id});
      if (is_planted(PlantedFault::kHintCounts)) op.tally.count_rack(rack);
    }
  }
}

std::optional<AckTracker::Acked> AckTracker::take(NodeIndex node, uint64_t through) {
  std::deque<Awaited>& awaited = awaited_[node];
  while (!awaited.empty() && awaited.front().number <= through) {
    const auto [number, id] = awaited.front();
    awaited.pop_front();
    // The request may have ended, or its frames were stamped anew.
    Operation* op = operations_.find(id);
    if (op == nullptr) continue;
    const auto sent = std::ranges::find(op->write.acks.sent, node, &WriteState::Acks::Sent::node);
    if (sent == op->write.acks.sent.end() || number < sent->first) continue;
    return Acked{op, node, number, number == sent->last};
  }
  return std::nullopt;
}

bool AckTracker::awaits_writer(Operation& op, NodeIndex node, Stamp stamp) const {
  const WriteState::Acks::Outrun outrun{replicas_.rack_of(node), stamp_rack(stamp)};
  const bool is_due = outrun.writer != outrun.rack &&
                      replicas_.topology().is_far_rack(outrun.writer, replicas_.self()) &&
                      op.tally.quorum().counts(outrun.writer);
  if (is_due) op.write.acks.outrun.push_back(outrun);
  return is_due;
}

// Such a rack does not count even then: the later write may hide one that missed this write.
void AckTracker::fail_outrun(Operation& op) {
  for (const WriteState::Acks::Outrun& each : op.write.acks.outrun) {
    if (op.tally.quorum().is_done(each.writer)) op.tally.fail_rack(each.rack);
  }
}

bool AckTracker::restamp(Operation& op, Stamp stamp) {
  op.write.acks.sent.clear();
  std::vector<SharedFrame> later;
  for (const SharedFrame& frame : op.frames) {
    std::optional<Frame> anew;
    if (!op.write.acks.is_restamped) anew = store_.restamp(*frame, stamp);
    if (!anew) break;
    later.push_back(std::make_shared<const Frame>(std::move(*anew)));
  }
  // Frames that were stamped anew are merged here already, so they are sent in any case.
  if (later.size() < op.frames.size()) {
    for (const SharedFrame& frame : later) streams_.publish(frame, nullptr);
    return false;
  }
  op.write.acks.is_restamped = true;
  op.frames = std::move(later);
  return true;
}

}  // namespace dyno
