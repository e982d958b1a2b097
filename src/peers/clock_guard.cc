// SPDX-License-Identifier: Apache-2.0
#include "src/peers/clock_guard.h"

#include <cstdlib>
#include <string>
#include <utility>

#include "engine/system_clock.h"
#include "ring/failure_detector.h"

namespace dyno {
namespace {

// A node that is off by no more than this is not fenced.
constexpr int64_t kSmallStepMs = FailureDetector::kOffsetFenceMs / 2;

}  // namespace

ClockGuard::ClockGuard(NodeIndex self, const Log& log) : self_(self), log_(log) {
  detach_unix_time();
}

void ClockGuard::look(const View& view) {
  const int64_t step_ms = machine_ahead_ms();
  const bool is_large = std::abs(step_ms) > kSmallStepMs;
  const bool follows = !is_large || do_peers_agree(view, step_ms);
  if (follows && step_ms != 0) shift_unix_time(step_ms);
  if (std::exchange(is_apart_, !follows) == !follows) return;
  log_.write(LogLevel::kWarning,
             follows ? "this node has the time of the machine's clock again"
                     : "the machine's clock was set: this node keeps the time of the ring",
             {{"step_ms", std::to_string(step_ms)}});
}

bool ClockGuard::do_peers_agree(const View& view, int64_t step_ms) const {
  int lead = 0;
  for (NodeIndex node = 0; node < view.nodes.size(); ++node) {
    const View::NodeView& peer = view.nodes[node];
    if (node == self_ || peer.state == NodeState::kDown) continue;
    // A step just above the limit must not count as confirmed by an offset of nearly nothing.
    lead += std::abs(peer.clock_offset_ms - step_ms) <= kSmallStepMs / 2 ? 1 : -1;
  }
  return lead > 0;
}

}  // namespace dyno
