// SPDX-License-Identifier: Apache-2.0
#include "src/peers/store/collector.h"

#include <utility>

#include "engine/base/system_clock.h"

namespace dyno {
namespace {

// After so long, a look begins no further step of an unfinished slot.
constexpr int64_t kUnfinishedUs = 2000;

// It waits for none, since a flush has them all.
bool is_locked_long(Replica& replica, SlotIndex slot) {
  SlotLock& lock = replica.keyspace().slot(slot).lock;
  return lock.is_locked() && !lock.guard_soon();
}

}  // namespace

void Collector::look(Stamp horizon, int64_t unix_ms) {
  go_on_with_unfinished(horizon, unix_ms);
  if (next_ == lane_) {
    // Without a new horizon there is nothing to forget, unless there are too many tombstones.
    collects_ = horizon != horizon_ || traits_.is_crowded();
    if (!collects_ && replica_.history_count() == 0) return;
    horizon_ = horizon;
  }
  const uint32_t count = kSlotCount / lanes_ / kLooksPerPass + 1;
  for (uint32_t i = 0; i < count && next_ < kSlotCount; ++i, next_ += lanes_) {
    const auto slot = static_cast<SlotIndex>(next_);
    if (is_locked_long(replica_, slot)) continue;
    if (collects_ && replica_.collect(slot, horizon, unix_ms) && !unfinished_.contains(slot)) {
      turns_.push_back(slot);
      unfinished_.insert(slot);
    }
    if (replica_.history_count() != 0) replica_.end_idle_histories(slot);
  }
  if (next_ >= kSlotCount) next_ = lane_;
}

std::optional<std::string> Collector::take_refusal() {
  const Limits& limits = replica_.executor().limits();
  const int64_t machine_bytes = limits.machine_bytes;
  const bool refuses = limits.maxmemory_bytes == 0 && machine_bytes != 0 &&
                       replica_.counts().tombstone_bytes.load() > machine_bytes / 2;
  if (std::exchange(refuses_, refuses) == refuses) return std::nullopt;
  return refuses ? "OOM half of the memory holds deletions for replicas that are away. Bring those "
                   "back, or give them up with RING FORGET"
                 : "";
}

void Collector::go_on_with_unfinished(Stamp horizon, int64_t unix_ms) {
  const int64_t end_us = monotonic_us() + kUnfinishedUs;
  for (size_t left = turns_.size(); left > 0; --left) {
    const SlotIndex slot = turns_.front();
    turns_.pop_front();
    if (is_locked_long(replica_, slot) || replica_.collect(slot, horizon, unix_ms)) {
      turns_.push_back(slot);
    } else {
      unfinished_.erase(slot);
    }
    if (monotonic_us() >= end_us) return;
  }
}

}  // namespace dyno
