// SPDX-License-Identifier: Apache-2.0
#include "ring/membership/clock_vote.h"

#include <algorithm>

namespace dyno {
namespace {

using Voter = ClockVote::Voter;

bool is_loading(const Voter& voter) {
  return voter.state == NodeState::kLoading;
}

int64_t median_ms(std::vector<Voter>& voters) {
  std::ranges::sort(voters, {}, &Voter::offset_ms);
  const auto upper = voters.begin() + std::ssize(voters) / 2;
  if (voters.size() % 2 == 1) return upper->offset_ms;
  auto writes = [](const Voter& voter) { return View::may_write(voter.state); };
  const bool is_upper_right =
      std::count_if(upper, voters.end(), writes) > std::count_if(voters.begin(), upper, writes);
  return (is_upper_right ? upper : upper - 1)->offset_ms;
}

}  // namespace

void ClockVote::count(NodeState own, std::vector<Voter> peers) {
  const bool is_alone = std::ranges::all_of(peers, is_loading);
  if (peers.empty() && is_outvoted_) return;
  const bool all_vote = is_alone && (own == NodeState::kLoading || is_outvoted_);
  peers.push_back({0, own});
  if (!all_vote) std::erase_if(peers, is_loading);
  own_offset_ms_ = -median_ms(peers);
  // Several, since a node that is loading has no vote of its own.
  const auto behind = std::ranges::count_if(
      peers, [](const Voter& voter) { return voter.offset_ms < -kFarAheadMs; });
  const bool is_majority = behind > 1 && 2 * behind > std::ssize(peers);
  is_outvoted_ = own_offset_ms_ > kFarAheadMs && (is_outvoted_ || is_majority);
}

}  // namespace dyno
