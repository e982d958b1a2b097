// SPDX-License-Identifier: Apache-2.0
//
// The order of a node's processes. An incarnation is the time at which a process started, in tenths
// of a second since 2024, modulo 2^32: it wraps every 13.6 years, first in August 2037. So
// incarnations are compared as serial numbers (RFC 1982), which is right for processes that started
// less than 6.8 years apart. 0 stands for no process.
#pragma once

#include <cstdint>

namespace dyno {

[[nodiscard]] constexpr bool is_later_incarnation(uint32_t incarnation, uint32_t than) {
  if (incarnation == 0 || than == 0) return incarnation != 0;
  constexpr uint32_t kHalf = uint32_t{1} << 31;
  const uint32_t ahead = incarnation - than;
  return ahead == kHalf ? incarnation > than : ahead != 0 && ahead < kHalf;
}

}  // namespace dyno
