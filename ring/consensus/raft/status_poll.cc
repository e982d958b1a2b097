// SPDX-License-Identifier: Apache-2.0
#include "ring/consensus/raft/status_poll.h"

#include <algorithm>

namespace dyno {
namespace {

// Between two questions: a share of the time that the round has taken.
constexpr int64_t kAskLeastUs = 2 * kMicrosPerMs;
constexpr int64_t kAskMostUs = 100 * kMicrosPerMs;

}  // namespace

void StatusPoll::begin_round() {
  ++round_;
  began_us_ = kNever;
  due_us_ = 0;
  statuses_.clear();
}

void StatusPoll::begin_round_soon(Now now) {
  begin_round();
  due_us_ = now.mono_us + kAskLeastUs;
}

bool StatusPoll::take_turn(Now now) {
  if (now.mono_us < due_us_) return false;
  began_us_ = std::min(began_us_, now.mono_us);
  due_us_ = now.mono_us + std::clamp((now.mono_us - began_us_) / 4, kAskLeastUs, kAskMostUs);
  return true;
}

void StatusPoll::ask(const Group& group) const {
  LogQuestion question{round_};
  for (const NodeIndex node : group.members) {
    (void)links_.send(node, MessageKind::kLogQuestion, group.id, question);
  }
}

bool StatusPoll::handle(NodeIndex from, GroupId group, const LogStatus& status) {
  if (status.round != round_) return false;
  statuses_[{from, group}] = status;
  return true;
}

const LogStatus* StatusPoll::of(NodeIndex node, GroupId group) const {
  const auto found = statuses_.find({node, group});
  return found == statuses_.end() || !links_.peers[node].is_linked ? nullptr : &found->second;
}

}  // namespace dyno
