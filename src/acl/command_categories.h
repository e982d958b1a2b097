// SPDX-License-Identifier: Apache-2.0
//
// The categories of commands, by which permissions name many at once: "@read", "@dangerous".
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/execution/command.h"

namespace dyno {

// All that there are in Redis, and one for each added type; without the "@".
[[nodiscard]] std::span<const std::string_view> command_categories();
// Of one command, with the "@".
[[nodiscard]] std::vector<std::string> categories_of(const CommandSpec& spec);

}  // namespace dyno
