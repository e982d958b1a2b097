// SPDX-License-Identifier: Apache-2.0
//
// In a ring, a stamp tells whether its write has gone past the logs, so that a single node may have
// the only copy (rule 6 of ring/repair/completeness/completeness.h). Its logical counter is odd
// then, and even otherwise. Stamps that all replicas derive from a deadline are even, too.
#pragma once

#include "engine/replica/delta/stamp.h"

namespace dyno {

[[nodiscard]] constexpr bool is_unlogged_stamp(Stamp stamp) {
  return stamp_logical(stamp) % 2 == 1;
}

// Whether this thread's commands write in logs.
inline constinit thread_local bool draws_logged_stamps = false;

}  // namespace dyno
