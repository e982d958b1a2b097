// SPDX-License-Identifier: Apache-2.0
#include "src/peers/serving/kept_places.h"

#include <utility>

namespace dyno {

void KeptPlaces::keep(int64_t until_ms, uint64_t id, std::shared_ptr<Waiter> waiter) {
  latest_[id] = waiter;
  kept_.push_back({until_ms, id, std::move(waiter)});
}

std::shared_ptr<Waiter> KeptPlaces::find(uint64_t id) const {
  const auto found = latest_.find(id);
  return found == latest_.end() ? nullptr : found->second;
}

void KeptPlaces::note_visit(uint64_t id, bool leaves) {
  const std::shared_ptr<Waiter> waiter = find(id);
  if (waiter == nullptr || (!leaves && waiter->state.load() == Waiter::kAway)) return;
  // Its pop has served only those behind it at that key.
  if (waiter->keys.size() > 1) executor_.serve_behind(*waiter);
  give_up(id, waiter);
}

void KeptPlaces::give_up_old(int64_t now_ms) {
  for (; !kept_.empty() && kept_.front().until_ms <= now_ms; kept_.pop_front()) {
    give_up(kept_.front().id, kept_.front().waiter);
  }
}

void KeptPlaces::give_up(uint64_t id, const std::shared_ptr<Waiter>& waiter) {
  if (waiter->state.exchange(Waiter::kServed) == Waiter::kAway) executor_.serve_behind(*waiter);
  executor_.leave_queues(waiter);
  if (find(id) == waiter) latest_.erase(id);
}

}  // namespace dyno
