// SPDX-License-Identifier: Apache-2.0
//
// The time as the ring's state machines are told it.
#pragma once

#include "engine/base/system_clock.h"
#include "ring/core/machine.h"

namespace dyno {

[[nodiscard]] inline Now ring_now() {
  return {monotonic_us(), unix_time_ms()};
}

}  // namespace dyno
