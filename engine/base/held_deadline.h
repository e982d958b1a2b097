// SPDX-License-Identifier: Apache-2.0
//
// During an import, only the source decides when a key or a field expires: its PERSIST or EXPIRE
// may arrive long after the old deadline. So deadlines are stored *held*, moved to a time millions
// of years ahead, until the import releases them. TTL and its kin show the original.
#pragma once

#include <algorithm>
#include <cstdint>

namespace dyno {

inline constexpr int64_t kHeldDeadlinesBegin = int64_t{0x35a7} << 48;
// Deadlines after the year 2248 need no holding.
inline constexpr int64_t kHeldDeadlinesSpan = int64_t{1} << 43;

[[nodiscard]] constexpr bool is_held_deadline(int64_t at_ms) {
  return at_ms >= kHeldDeadlinesBegin && at_ms < kHeldDeadlinesBegin + kHeldDeadlinesSpan;
}
[[nodiscard]] constexpr int64_t held_deadline(int64_t at_ms) {
  return at_ms < kHeldDeadlinesSpan ? kHeldDeadlinesBegin + std::max<int64_t>(at_ms, 1) : at_ms;
}
[[nodiscard]] constexpr int64_t released_deadline(int64_t at_ms) {
  return is_held_deadline(at_ms) ? at_ms - kHeldDeadlinesBegin : at_ms;
}

}  // namespace dyno
