// SPDX-License-Identifier: Apache-2.0
#include "ring/repair/pull/pull_budget.h"

#include <algorithm>

#include "protocol/peer_message.h"

namespace dyno {

int64_t PullBudget::bytes_per_second() const {
  constexpr int64_t kUnlimited = int64_t{1} << 40;
  const Topology::Node& own = topology_.node(self_);
  int64_t rate = options_.bytes_per_second;
  if (own.held != own.complete) {
    rate = options_.move_bytes_per_second == 0 ? kUnlimited : options_.move_bytes_per_second;
  }
  if (topology_.same_dc(peer_, self_) || options_.wan_bytes_per_second == 0) return rate;
  // Every rack of this data center may be pulling from that node.
  const auto racks = std::ranges::count_if(topology_.holding_racks(), [&](RackNumber rack) {
    return topology_.rack(rack).dc_index == own.dc_index;
  });
  return std::clamp<int64_t>(options_.wan_bytes_per_second / std::max<int64_t>(racks, 1), 1, rate);
}

bool PullBudget::is_paced() const {
  const Topology::Node& own = topology_.node(self_);
  return options_.move_bytes_per_second != 0 && own.held != own.complete;
}

size_t PullBudget::flight_bytes() const {
  return std::clamp(static_cast<size_t>(bytes_per_second()), PullLimits::kFlightBytesMin,
                    window_.bytes());
}

size_t PullBudget::listed_bytes() const {
  const size_t most = std::min(kListedKeys * sizeof(ListedKey), 2 * window_.bytes());
  return std::clamp(static_cast<size_t>(bytes_per_second()), PullLimits::kFlightBytesMin, most);
}

}  // namespace dyno
