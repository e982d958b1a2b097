// SPDX-License-Identifier: Apache-2.0
//
// The version of Redis that this process announces. Libraries choose their commands by it.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace dyno {

// A version whose commands for the types that Dyno has are all here.
inline constexpr std::string_view kDefaultRedisVersion = "8.12.0";

// "8.4.0" is 0x08'04'00. Nothing unless the text has three numbers of a byte each.
[[nodiscard]] std::optional<int> redis_version_number(std::string_view text);

[[nodiscard]] const std::string& announced_redis_version();
// REQUIRES: it has a number, and no other thread runs yet.
void announce_redis_version(std::string version);

}  // namespace dyno
