// SPDX-License-Identifier: Apache-2.0
//
// What Redis 8.12 and Valkey 9.2 have and Dyno has not, so that it can be refused by name.
#pragma once

#include <string_view>

namespace dyno {

inline constexpr std::string_view kAbsentPartOfSearch = "this part of search";

// What a command that is not in the table is for, as in "Dyno does not have arrays"; empty if no
// such command is known.
[[nodiscard]] std::string_view absent_feature(std::string_view command);

}  // namespace dyno
