// SPDX-License-Identifier: Apache-2.0
//
// The version of Redis whose behaviour clients may count on.
#pragma once

#include <string_view>

namespace dyno {

inline constexpr std::string_view kRedisVersion = "7.2.4";
inline constexpr int kRedisVersionNumber = 0x07'02'04;

}  // namespace dyno
