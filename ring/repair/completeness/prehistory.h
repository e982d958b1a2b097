// SPDX-License-Identifier: Apache-2.0
//
// The timestamps `complete` and `born` (completeness.h) for the data of a single node that enters a
// ring for the first time.
//
// Replicas compare these timestamps to find out whose data is outdated. That assumes a common
// history, and here there is none: the node has none of the ring's writes, and the ring may have
// none of the node's. With its real times, one side could take its data for outdated, and drop it.
// So the node's data gets times from before any ring existed.
#pragma once

#include <cstdint>

#include "engine/replica/delta/stamp.h"

namespace dyno {

// Such data is complete up to here, so it claims to have no write of any ring.
inline constexpr Stamp kBeforeAnyRing = first_stamp_of(kStampEpochMs + 1);

// Peers whose data was born later replace nothing of this data (rule 11). That must hold for peers
// that began empty, so the birth lies in the first hour that stamps can show. It must also hold for
// peers that began with an older copy of the same directory. So the clock is inverted: the newer
// the copy, the earlier its birth.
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
