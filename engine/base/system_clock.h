// SPDX-License-Identifier: Apache-2.0
//
// The machine's clocks. Code that the simulator runs is given the time instead. Thread-safe.
#pragma once

#include <cstdint>

namespace dyno {

// Unix time, which may jump.
[[nodiscard]] int64_t unix_time_ms();
[[nodiscard]] int64_t unix_time_us();
// For measuring durations: it never goes back, and runs on while the machine is suspended.
[[nodiscard]] int64_t monotonic_us();

// From now on Unix time goes on steadily in this process, and jumps only by shift_unix_time().
void detach_unix_time();
void shift_unix_time(int64_t ms);
// How far the machine's clock is ahead of that time.
[[nodiscard]] int64_t machine_ahead_ms();

}  // namespace dyno
