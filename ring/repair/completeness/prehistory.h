// SPDX-License-Identifier: Apache-2.0
//
// What the data of a single node claims (completeness.h) when it first enters a ring. It has none
// of that ring's writes, and the ring may have none of its own, however long both have run.
#pragma once

#include <cstdint>

#include "engine/replica/delta/stamp.h"

namespace dyno {

// It is complete up to here.
inline constexpr Stamp kBeforeAnyRing = first_stamp_of(kStampEpochMs + 1);

// Peers that were born later replace nothing of it (rule 11). That is right for those that began
// empty, and for those that began with an older copy of it. So the later its clock, the earlier it
// counts as born, and always within the first hour that stamps can show.
[[nodiscard]] constexpr Stamp birth_before_any_ring(Stamp clock) {
  return ~clock >> kStampMsShift;
}

// Unix time from which data with that birth has been in a ring, at the earliest.
[[nodiscard]] constexpr int64_t in_ring_since_ms(Stamp born) {
  const bool was_single = born != 0 && born <= birth_before_any_ring(0);
  return stamp_ms(was_single ? ~born << kStampMsShift : born);
}
static_assert(stamp_ms(birth_before_any_ring(0)) < kStampEpochMs + 3'600'000);
static_assert(in_ring_since_ms(birth_before_any_ring(first_stamp_of(kStampEpochMs + 7))) ==
              kStampEpochMs + 7);

}  // namespace dyno
