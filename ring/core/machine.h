// SPDX-License-Identifier: Apache-2.0
//
// What all machines of the ring have in common. A machine receives events and produces output; it
// never queries the world. It has no socket, clock, thread, file or random device, so the same
// object runs in the process and, on virtual time, in the simulator. Its methods:
//
//   events in      handle_*(now, ...), begin(now, ...), or what happened, as a participle:
//                  dialed(), received(), link_closed()
//   time-outs in   handle_timeout(now): handles everything that is due by now
//   next_timeout() the latest time to call handle_timeout(); kNever: no need. Ask again after every
//                  other call. Calling earlier or later changes when things happen, never whether
//                  they are correct
//   outputs        collected inside and drained by the caller; every machine names its own
//   describe()     the whole state as text, for people and tests
//
// The same call in the same state has the same result. Machines are not thread-safe unless they say
// so: each belongs to one thread.
#pragma once

#include <cstdint>
#include <limits>

namespace dyno {

// The caller's clocks.
struct Now {
  int64_t mono_us = 0;  // Monotonic, of this process alone; for durations.
  int64_t unix_ms = 0;  // Wall clock: may jump.
};

// Requested state is dropped if it arrives later than answer_max_us after the question, by the
// asker's clock. Tombstones are kept for longer (frontier.h). Only tests change this.
struct StateAge {
  int64_t answer_max_us = 5'000'000;
  int64_t kept_us = 6'000'000;
};

inline constexpr int64_t kNever = std::numeric_limits<int64_t>::max();
inline constexpr int64_t kMicrosPerMs = 1000;

}  // namespace dyno
