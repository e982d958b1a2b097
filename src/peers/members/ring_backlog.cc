// SPDX-License-Identifier: Apache-2.0
#include "src/peers/members/ring_backlog.h"

#include <algorithm>
#include <utility>

#include "protocol/token.h"

namespace dyno {

bool RingBacklog::hold(int64_t now_us, const std::vector<HeldWrites>& held) {
  News& own = news_[self_];
  if (own.held == held && (held.empty() || now_us - own.at_us < kRepeatUs)) return false;
  own = {now_us, held};
  return true;
}

void RingBacklog::heard(int64_t now_us, NodeIndex from, std::vector<HeldWrites> held) {
  news_[from] = {now_us, std::move(held)};
}

std::vector<HeldWrites> RingBacklog::sums(int64_t now_us, const View& view) const {
  std::vector<HeldWrites> sums(view.nodes.size());
  for (const auto& [holder, news] : news_) {
    const bool is_up = holder < sums.size() && view.nodes[holder].state != NodeState::kDown;
    if (!is_up || now_us - news.at_us > kExpiryUs) continue;
    for (const HeldWrites& held : news.held) {
      if (held.node >= sums.size()) continue;
      HeldWrites& sum = sums[held.node];
      sum.writes += held.writes;
      sum.bytes += held.bytes;
      // Several nodes may name the same slot.
      sum.slots = std::min<uint64_t>(sum.slots + held.slots, kSlotCount);
    }
  }
  return sums;
}

uint64_t RingBacklog::own_writes() const {
  const auto own = news_.find(self_);
  uint64_t writes = 0;
  if (own == news_.end()) return writes;
  for (const HeldWrites& held : own->second.held) writes += held.writes;
  return writes;
}

}  // namespace dyno
