// SPDX-License-Identifier: Apache-2.0
#include "ring/coordinator/ack_tracker.h"

#include <algorithm>
#include <string>
#include <utility>

#include "ring/core/planted_fault.h"

namespace dyno {

AckTracker::AckTracker(const ReplicaSelector& replicas, OperationTable& operations,
                       Streams& streams, Outbox& outbox)
    : replicas_(replicas), operations_(operations), streams_(streams), outbox_(outbox) {
  follow();
}

bool AckTracker::counts(const Operation& op, NodeIndex node) const {
  return replicas_.topology().same_dc(node, replicas_.self()) !=
         replicas_.rule(op.request.level).awaits_other_dcs;
}

bool AckTracker::may_answer(NodeIndex node) const {
  return replicas_.takes_part(node, /*write=*/true) || replicas_.is_resting(node);
}

AckTracker::Progress AckTracker::progress_of(const Operation& op, NodeIndex node) const {
  const auto owed = std::ranges::find(op.write.owed, node, &WriteState::Owed::node);
  if (owed == op.write.owed.end()) return Progress::kDone;
  return !owed->has_failed && may_answer(node) ? Progress::kComing : Progress::kFailed;
}

AckTracker::Progress AckTracker::far_progress(const Operation& op, const auto& progress) const {
  const Topology& topology = replicas_.topology();
  Progress worst = Progress::kDone;
  std::vector<Progress> racks;
  for (uint16_t dc = 0; dc < topology.dcs().size(); ++dc) {
    const Topology::DataCenter& center = topology.dcs()[dc];
    if (dc == replicas_.dc() || center.racks.empty()) continue;
    for (const Token token : op.tokens) {
      racks.clear();
      for (const RackNumber rack : center.racks)
        racks.push_back(progress(topology.owner(rack, token)));
      std::ranges::sort(racks);
      worst = std::max(worst, racks[center.quorum() - 1]);
      const NodeIndex leader = replicas_.far_runner(dc, token);
      if (leader != kNoNode) worst = std::max(worst, progress(leader));
    }
  }
  return worst;
}

bool AckTracker::may_reach_enough(const Operation& op) const {
  const auto progress = [this](NodeIndex node) {
    return may_answer(node) ? Progress::kComing : Progress::kFailed;
  };
  const auto has_too_few_disks = [this](Token token) {
    const View& view = replicas_.view();
    const Groups& groups = *view.leaders->groups;
    const Group& group = groups.all()[groups.find(replicas_.dc(), token)];
    const auto may_store = [&](NodeIndex node) {
      const NodeState state = view.nodes[node].state;
      return state == NodeState::kFenced ? may_answer(node) : state != NodeState::kDown;
    };
    return std::cmp_less(std::ranges::count_if(group.members, may_store),
                         group.quorum(replicas_.topology()));
  };
  const LevelRule& rule = replicas_.rule(op.request.level);
  if (op.request.write && rule.has_leader() && std::ranges::any_of(op.tokens, has_too_few_disks))
    return false;
  return !rule.awaits_other_dcs || far_progress(op, progress) != Progress::kFailed;
}

NextStep AckTracker::send(Operation& op) {
  op.enter(Operation::Phase::kAcking);
  std::vector<WriteState::Owed>& owed = op.write.owed;
  std::vector<NodeIndex> near = replicas_.own().sharers;
  std::erase_if(near, [&](NodeIndex node) { return counts(op, node); });
  std::vector<std::pair<NodeIndex, uint64_t>> queued;
  for (const SharedFrame& frame : op.frames) {
    streams_.publish(frame, &queued, frame->is_in_log ? near : std::span<const NodeIndex>());
  }
  for (const auto& [node, number] : queued) {
    if (!counts(op, node) || is_planted(PlantedFault::kHintCounts)) continue;
    const auto known = std::ranges::find(owed, node, &WriteState::Owed::node);
    (known != owed.end() ? *known : owed.emplace_back(WriteState::Owed{node, number})).last =
        number;
  }
  for (const WriteState::Owed& each : owed) {
    std::deque<Awaited>& awaited = awaited_[each.node];
    while (!awaited.empty() && !operations_.contains(awaited.front().op)) awaited.pop_front();
    awaited.push_back({each.last, op.id});
  }
  if (op.frames.empty() && replicas_.rule(op.request.level).awaits_other_dcs &&
      op.request.only_node == kNoNode && !op.write.has_lock_order) {
    for (const NodeIndex node : streams_.receivers(op.tokens)) {
      if (counts(op, node)) tell_to_pull(op, owed.emplace_back(WriteState::Owed{node}));
    }
  }
  return judge(op);
}

void AckTracker::tell_to_pull(const Operation& op, WriteState::Owed& owed) {
  owed.has_to_pull = true;
  owed.has_failed |= !replicas_.link(owed.node).is_up;
  if (owed.has_failed) return;
  Hold hold;
  for (const RequestKey& key : op.request.keys) {
    if (replicas_.topology().holds(owed.node, key.token)) hold.keys.push_back({key.db, key.name});
  }
  std::string extensions;
  ForWrite marked{true};
  append_extension(kForWriteTag, marked, &extensions);
  hold.extensions = extensions;
  write_message(MessageKind::kHold, op.id, hold, &outbox_.to_nodes[owed.node]);
}

std::vector<uint64_t> AckTracker::acknowledge(NodeIndex node,
                                              const StreamSender::Acknowledged& acks) {
  std::vector<uint64_t> due;
  std::deque<Awaited>& awaited = awaited_[node];
  const bool has_skipped = acks.first > acks.through && !is_planted(PlantedFault::kSkippedCounts);
  for (; !awaited.empty(); awaited.pop_front()) {
    Operation* op = operations_.find(awaited.front().op);
    if (op == nullptr) continue;
    const auto owed = std::ranges::find(op->write.owed, node, &WriteState::Owed::node);
    if (owed == op->write.owed.end()) continue;
    if (owed->first > acks.through) break;
    // What has not been acknowledged before is either in this ack, or was dropped.
    owed->has_failed |=
        has_skipped || (owed->first < acks.first && !is_planted(PlantedFault::kSkippedCounts));
    const auto unmerged = std::ranges::lower_bound(acks.unmerged, owed->first);
    owed->has_to_pull |= unmerged != acks.unmerged.end() && *unmerged <= owed->last;
    owed->first = acks.through + 1;
    if (owed->last > acks.through) break;
    if (owed->has_to_pull) {
      tell_to_pull(*op, *owed);
    } else if (!owed->has_failed) {
      op->write.owed.erase(owed);
    }
    due.push_back(op->id);
  }
  return due;
}

void AckTracker::handle_held(Operation& op, NodeIndex node, bool is_held) const {
  const auto owed = std::ranges::find(op.write.owed, node, &WriteState::Owed::node);
  if (owed == op.write.owed.end() || !owed->has_to_pull) return;
  owed->has_failed |= !is_held;
  if (!owed->has_failed) op.write.owed.erase(owed);
}

NextStep AckTracker::judge(Operation& op) const {
  Progress progress = Progress::kDone;
  if (replicas_.rule(op.request.level).awaits_other_dcs) {
    progress = far_progress(op, [&](NodeIndex node) { return progress_of(op, node); });
    if (progress == Progress::kFailed) {
      return op.conclude(Outcome::kUnknown, std::string(kSafeQuorumError));
    }
  } else {
    for (const WriteState::Owed& owed : op.write.owed) {
      if (may_answer(owed.node)) progress = std::max(progress, progress_of(op, owed.node));
    }
    if (progress == Progress::kFailed) return op.conclude_unknown();
  }
  return progress == Progress::kDone ? op.conclude(Outcome::kDone) : NextStep::kWait;
}

}  // namespace dyno
