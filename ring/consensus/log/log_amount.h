// SPDX-License-Identifier: Apache-2.0
//
// How much some entries of a log hold.
#pragma once

#include <algorithm>
#include <cstdint>

namespace dyno {

struct LogAmount {
  uint64_t entries = 0;  // Only those that have writes.
  uint64_t writes = 0;   // One for each frame. An entry's records of transactions count as one.
  uint64_t bytes = 0;    // Of memory.

  LogAmount& operator+=(const LogAmount& other) {
    entries += other.entries;
    writes += other.writes;
    bytes += other.bytes;
    return *this;
  }
  // Never below 0.
  [[nodiscard]] LogAmount beyond(const LogAmount& other) const {
    return {entries - std::min(entries, other.entries), writes - std::min(writes, other.writes),
            bytes - std::min(bytes, other.bytes)};
  }
};

}  // namespace dyno
