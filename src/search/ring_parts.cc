// SPDX-License-Identifier: Apache-2.0
#include "src/search/ring_parts.h"

#include <algorithm>

#include "ring/consensus/proposals/commit_wait.h"
#include "src/peers/store/written_frames.h"

namespace dyno {

std::string_view refusal_of_part(const RingState& ring, const search::PartOrder& order) {
  const SharedView view = ring.view();
  if (!view->nodes[ring.self()].may_read()) return "LOADING a node does not serve reads at present";
  // Those that the reply will wait for.
  const CommitWait* commit_wait = WrittenFrames::commit_wait();
  RangeSet served = view->epoch->node(ring.self()).ranges;
  if (commit_wait != nullptr) {
    RangeSet led;
    for (const SharedLeaderState& each : commit_wait->leader_states()->all)
      led = united(led, each->group().ranges);
    served = intersected(served, led);
  }
  const auto is_served = [&](TokenRange range) {
    return without({&range, 1}, served).empty() &&
           (!order.is_of_primary || view->is_primary_of_own ||
            view->is_settled_primary(*view->epoch, ring.self(), range.first));
  };
  if (std::ranges::all_of(order.ranges, is_served)) return "";
  return "TRYAGAIN some keys are moving to another node";
}

}  // namespace dyno
