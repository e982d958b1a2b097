// SPDX-License-Identifier: Apache-2.0
//
// Adjacent elements of a list or a sorted set, counted from 0 at its beginning.
#pragma once

#include <algorithm>
#include <cstdint>

namespace dyno {

struct RankRange {
  uint64_t first = 0;
  uint64_t count = 0;

  // What LRANGE and ZRANGE make of their arguments: both ends are included, and negative ones count
  // from the end.
  [[nodiscard]] static RankRange between(int64_t start, int64_t stop, uint64_t size) {
    const auto length = static_cast<int64_t>(size);
    if (start < 0) start = std::max<int64_t>(start + length, 0);
    stop = std::min(stop < 0 ? stop + length : stop, length - 1);
    if (start > stop) return {};
    return {static_cast<uint64_t>(start), static_cast<uint64_t>(stop - start + 1)};
  }
};

}  // namespace dyno
