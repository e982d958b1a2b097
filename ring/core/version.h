// SPDX-License-Identifier: Apache-2.0
//
// What nodes compare in place of the states of keys and slots.
#pragma once

#include <cstdint>

namespace dyno {

// 128 bits that are equal for equal states and, except by chance, differ for different ones.
struct Version {
  uint64_t low = 0;
  uint64_t high = 0;

  Version& operator+=(Version other) {
    low += other.low;
    high += other.high;
    return *this;
  }
  friend bool operator==(const Version&, const Version&) = default;
};

}  // namespace dyno
