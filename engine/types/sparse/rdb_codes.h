// SPDX-License-Identifier: Apache-2.0
//
// How arrays and sparse bitmaps begin in the RDB format, and the versions that a reader needs.
#pragma once

#include <cstdint>

namespace dyno {

inline constexpr uint8_t kRdbArray = 28;
inline constexpr uint16_t kRdbVersionArray = 14;
inline constexpr uint8_t kRdbSparseBitmap = 33;
inline constexpr uint16_t kRdbVersionSparseBitmap = 17;

}  // namespace dyno
