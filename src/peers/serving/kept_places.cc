// SPDX-License-Identifier: Apache-2.0
#include "src/peers/serving/kept_places.h"

#include <utility>

namespace dyno {

void KeptPlaces::keep(int64_t now_ms, uint64_t id, std::shared_ptr<Waiter> waiter) {
  latest_[id] = waiter;
  kept_.push_back({now_ms + kKeptMs, id, std::move(waiter)});
}

std::shared_ptr<Waiter> KeptPlaces::find(uint64_t id) const {
  const auto found = latest_.find(id);
  return found == latest_.end() ? nullptr : found->second;
}

void KeptPlaces::give_up_old(int64_t now_ms) {
  for (; !kept_.empty() && kept_.front().until_ms <= now_ms; kept_.pop_front()) {
    const Kept& old = kept_.front();
    const bool is_away = old.waiter->state.exchange(Waiter::kServed) == Waiter::kAway;
    if (is_away) executor_.serve_behind(*old.waiter);
    executor_.leave_queues(old.waiter);
    if (find(old.id) == old.waiter) latest_.erase(old.id);
  }
}

}  // namespace dyno
