// SPDX-License-Identifier: Apache-2.0
#include "engine/replica/delta/stamp.h"

namespace dyno {

Stamp HybridClock::draw(int64_t unix_ms) {
  constexpr Stamp kRackMask = (Stamp{1} << kStampRackBits) - 1;
  Stamp now = first_stamp_of(unix_ms);
  Stamp last = last_.load(std::memory_order_relaxed);
  for (;;) {
    // The logical counter forms the low end of the time, so an overflow carries into the
    // milliseconds.
    Stamp next = (last & ~kRackMask) + (Stamp{1} << kStampRackBits);
    if (now > last) next = now;
    Stamp drawn = next | rack_;
    if (last_.compare_exchange_weak(last, drawn, std::memory_order_acq_rel)) return drawn;
  }
}

int64_t HybridClock::run_on(int64_t unix_ms) {
  constexpr int64_t kStepMs = 90;
  const int64_t ahead_ms = stamp_ms(last()) - unix_ms;
  if (ahead_ms <= 0) return 0;
  advance_to(first_stamp_of(unix_ms + ahead_ms + kStepMs));
  return ahead_ms;
}

bool HybridClock::observe(Stamp stamp, int64_t unix_ms) {
  if (is_too_far_ahead(stamp, unix_ms)) return false;
  advance_to(stamp);
  return true;
}

}  // namespace dyno
