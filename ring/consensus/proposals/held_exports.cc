// SPDX-License-Identifier: Apache-2.0
#include "ring/consensus/proposals/held_exports.h"

#include <algorithm>
#include <utility>

namespace dyno {

HeldExports::Reading HeldExports::begin(RangeSet ranges) const {
  CommitWait before = logs_.commit_wait_for(ranges);
  return {std::move(ranges), std::move(before)};
}

void HeldExports::send(LinkId link, const Reading& reading, std::string message) {
  CommitWait after = logs_.commit_wait_for(reading.ranges);
  if (reading.before.empty() && after.empty() && !held_.contains(link)) {
    outbox_.to_links[link] += message;
    return;
  }
  std::deque<Held>& queue = held_[link];
  if (queue.size() == kHeldMax) queue.pop_front();
  queue.push_back({reading.before, std::move(after), std::move(message)});
}

void HeldExports::release() {
  if (held_.empty()) return;
  logs_.await(lane_);
  for (auto& [link, queue] : held_) {
    for (; !queue.empty(); queue.pop_front()) {
      const auto [least, most] =
          std::minmax({queue.front().before.outcome(), queue.front().after.outcome()});
      if (most > CommitWait::Outcome::kConfirmed) continue;
      if (least == CommitWait::Outcome::kPending) break;
      outbox_.to_links[link] += queue.front().message;
    }
  }
  std::erase_if(held_, [](const auto& each) { return each.second.empty(); });
}

}  // namespace dyno
