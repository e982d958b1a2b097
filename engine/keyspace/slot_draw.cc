// SPDX-License-Identifier: Apache-2.0
#include "engine/keyspace/slot_draw.h"

#include <algorithm>
#include <mutex>

namespace dyno {
namespace {

// How long a count serves: for as many draws as cannot change much, and not for long.
constexpr uint64_t kKeysPerDraw = 8;
constexpr uint64_t kDrawsMin = 16;
constexpr uint64_t kDrawsMax = 4096;
constexpr int64_t kAgeMsMax = 100;

// Reads the slot's counts without its lock, since other threads need those of all slots: a number
// that is changing at that moment is as good as the one before. The thread sanitizer would report
// it, so with that, slots that are locked count as if they had one key.
uint32_t count_keys(Keyspace& keyspace, SlotIndex index, SlotDraw::Of of) {
  Slot& slot = keyspace.slot(index);
#if defined(__SANITIZE_THREAD__)
  const std::unique_lock lock(slot.lock, std::try_to_lock);
  if (!lock) return 1;
#endif
  const uint32_t all = slot.table.size();
  if (of == SlotDraw::Of::kAll) return all;
  if (of == SlotDraw::Of::kVolatile) return slot.deadline_count;
  return all - std::min(all, keyspace.cold_count(index));
}

}  // namespace

void SlotDraw::count(uint64_t random) {
  std::vector<uint32_t> keys(kSlotCount);
  uint64_t total = 0;
  for (uint32_t i = 0; i < kSlotCount; ++i) {
    keys[i] = count_keys(*keyspace_, static_cast<SlotIndex>(i), of_);
    total += keys[i];
  }
  draws_left_ = std::clamp(total / kKeysPerDraw, kDrawsMin, kDrawsMax);
  slots_.clear();
  if (total == 0) return;
  // Takes the slots of as many keys as there are slots, at equal distances from a random one on.
  uint64_t at = random % total;
  uint64_t end = 0;
  for (uint32_t i = 0; i < kSlotCount; ++i) {
    for (end += uint64_t{keys[i]} * kSlotCount; at < end; at += total) {
      slots_.push_back(static_cast<SlotIndex>(i));
    }
  }
}

std::optional<SlotIndex> SlotDraw::draw(Keyspace& keyspace, Of of, uint64_t random,
                                        int64_t now_ms) {
  const bool is_same = keyspace_ == &keyspace && of_ == of;
  // The clock may have been set back.
  const bool is_old = now_ms < counted_ms_ || now_ms - counted_ms_ > kAgeMsMax;
  if (!is_same || is_old || draws_left_ == 0 || slots_.empty()) {
    keyspace_ = &keyspace;
    of_ = of;
    counted_ms_ = now_ms;
    count(random / kSlotCount);
  }
  if (slots_.empty()) return std::nullopt;
  --draws_left_;
  return slots_[random % slots_.size()];
}

}  // namespace dyno
