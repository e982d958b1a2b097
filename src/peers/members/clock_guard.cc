// SPDX-License-Identifier: Apache-2.0
#include "src/peers/members/clock_guard.h"

#include <cstdlib>
#include <string>
#include <utility>

#include "engine/base/system_clock.h"
#include "ring/membership/clock_vote.h"

namespace dyno {
namespace {

// A node that is off by no more than this is not fenced.
constexpr int64_t kSmallStepMs = ClockVote::kFenceMs / 2;

}  // namespace

ClockGuard::ClockGuard(NodeIndex self, const Log& log) : self_(self), log_(log) {
  detach_unix_time();
}

void ClockGuard::look(const View& view) {
  const int64_t step_ms = machine_ahead_ms();
  const bool is_large = std::abs(step_ms) > kSmallStepMs;
  const bool is_apart = is_large && !do_peers_agree(view, step_ms);
  if (!is_apart && step_ms != 0) shift_unix_time(step_ms);
  const bool was_apart = std::exchange(is_apart_, is_apart);
  const bool is_news = is_apart != was_apart || (is_large && !is_apart);
  if (!is_news) return;
  log_.write(LogLevel::kWarning,
             is_apart ? "the machine's clock was set: this node keeps the time of the ring"
                      : "this node has the time of the machine's clock again",
             {{"step_ms", std::to_string(step_ms)}});
}

bool ClockGuard::do_peers_agree(const View& view, int64_t step_ms) const {
  int lead = 0;
  for (NodeIndex node = 0; node < view.nodes.size(); ++node) {
    const View::NodeView& peer = view.nodes[node];
    if (node == self_ || peer.state == NodeState::kDown) continue;
    const int64_t then_off_ms = std::abs(peer.clock_offset_ms - step_ms);
    const bool agrees =
        then_off_ms <= ClockVote::kFenceMs && then_off_ms < std::abs(peer.clock_offset_ms);
    lead += agrees ? 1 : -1;
  }
  return lead > 0 || view.nodes.size() == 1;
}

}  // namespace dyno
