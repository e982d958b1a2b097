// SPDX-License-Identifier: Apache-2.0
//
// Commands whose keys are independent (MGET, MSET, DEL and so on), as one part for
// each owner. A group has the numbers of its keys, in the order of `indexes`.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/execution/command.h"

namespace dyno {

using KeyGroups = std::vector<std::vector<uint32_t>>;

[[nodiscard]] std::vector<std::string_view> part_of_command(const CommandSpec& spec, Args args,
                                                            std::span<const int> indexes,
                                                            std::span<const uint32_t> group);
// `replies` are those of the groups.
[[nodiscard]] std::string reply_of_parts(std::string_view command, const KeyGroups& groups,
                                         const std::vector<std::string>& replies);

// The commands between MULTI and EXEC.
[[nodiscard]] std::string as_transaction(std::string_view commands);
// The elements of EXEC's reply; none if it is no array.
[[nodiscard]] std::vector<std::string> replies_of_exec(std::string_view reply);

}  // namespace dyno
