// SPDX-License-Identifier: Apache-2.0
//
// An entry's 20-bit access clock, from which eviction tells how much a key is used. With an LFU
// policy it holds Redis' logarithmic counter and the minute of its last decay, otherwise the second
// of the last access. With an LRM policy, only a change is an access.
//
// With an LRU clock, the first access to a value that came back from disk is dated a few seconds
// back. So values that are read once are evicted before those in steady use, even when more of them
// return in a second than memory can hold.
#pragma once

#include <cstdint>

#include "engine/base/limits.h"
#include "engine/keyspace/entry.h"

namespace dyno {

inline constexpr uint32_t kLfuInitial = 5;
inline constexpr uint32_t kLfuMinuteMask = 0xfff;
// The LRU clock of a key that has not been used since its value came back from disk, and how far
// its first access is dated back.
inline constexpr uint32_t kClockReturned = Entry::kClockMask;
inline constexpr uint32_t kReturnedSeconds = 3;
// age_clock() lowers longer idle times to this.
inline constexpr int64_t kIdleSecondsMax = 11 * 24 * 3600;

// Marks an access.
inline void touch_clock(Entry* entry, const Limits& limits, int64_t now_ms, uint64_t random);
void touch_lfu(Entry* entry, const Limits& limits, int64_t now_ms, uint64_t random);
// Set the clock of a new entry. inherit_clock() keeps the LFU counter of the entry that it
// replaces.
void set_initial_clock(Entry* entry, const Limits& limits, int64_t now_ms);
void inherit_clock(Entry* fresh, const Entry* old, const Limits& limits, int64_t now_ms);
// Sets the clock of an entry whose value has come back from disk.
void set_returned_clock(Entry* entry, const Limits& limits, int64_t now_ms, uint64_t random);

// Seconds since the last access (LRU clocks), modulo 12 days.
[[nodiscard]] inline int64_t idle_seconds(const Entry* entry, int64_t now_ms) {
  if (entry->clock() == kClockReturned) return kReturnedSeconds;
  return static_cast<int64_t>((static_cast<uint32_t>(now_ms / 1000) - entry->clock()) &
                              Entry::kClockMask);
}
// The counter after the decay that is due (LFU clocks): 0 to 255.
[[nodiscard]] uint32_t lfu_counter(const Entry* entry, const Limits& limits, int64_t now_ms);

void set_idle_seconds(Entry* entry, int64_t idle_s, int64_t now_ms);
void set_lfu_counter(Entry* entry, uint32_t counter, int64_t now_ms);
// Keeps the clock from wrapping, if it is called at least twice a day.
void age_clock(Entry* entry, const Limits& limits, int64_t now_ms);

inline void touch_clock(Entry* entry, const Limits& limits, int64_t now_ms, uint64_t random) {
  if (limits.policy_is_lfu()) [[unlikely]] {
    touch_lfu(entry, limits, now_ms, random);
    return;
  }
  uint32_t second = static_cast<uint32_t>(now_ms / 1000) & Entry::kClockMask;
  // Written only when it changes, so that reads of a hot key do not dirty its cache line.
  if (entry->clock() == second) return;
  bool is_back = entry->clock() == kClockReturned;
  entry->set_clock(is_back ? (second - kReturnedSeconds) & Entry::kClockMask : second);
}

}  // namespace dyno
