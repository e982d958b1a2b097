// SPDX-License-Identifier: Apache-2.0
#include "src/peers/store/taken_slots.h"

#include "engine/base/system_clock.h"
#include "engine/replica/delta/delta.h"
#include "engine/replica/key_prefetch.h"

namespace dyno {
namespace {

// Slots are waited for so long in each period. With less patience, a series of short scripts would
// never let a merge have one.
constexpr int64_t kPatienceUs = 10'000;
constexpr int64_t kPatiencePeriodUs = 50'000;

}  // namespace

bool TakenSlots::is_taken(SlotIndex slot) {
  SlotLock& lock = keyspace_.slot(slot).lock;
  if (!lock.is_locked()) [[likely]]
    return false;
  const int64_t now_us = monotonic_us();
  if (now_us >= patient_again_us_) {
    patient_again_us_ = now_us + kPatiencePeriodUs;
    patience_us_ = kPatienceUs;
  }
  if (patience_us_ <= 0) return !lock.guard_soon();
  const bool is_free = static_cast<bool>(lock.guard_within(patience_us_));
  patience_us_ -= monotonic_us() - now_us;
  return !is_free;
}

// Looks at all frames before any is merged: some of what a merge finds, it reports only once.
bool TakenSlots::awaits_any_of(std::string_view frames) {
  is_waiting_ = false;
  while (!frames.empty() && !is_waiting_) {
    is_waiting_ = is_taken(keyspace_.hash(take_first_key(&frames)).slot());
  }
  return is_waiting_;
}

}  // namespace dyno
