// SPDX-License-Identifier: Apache-2.0
//
// Writes the definitions of indexes as Redis 8 does (formats/redis_index_codes.h).
#pragma once

#include <string>
#include <string_view>

#include "src/transfer/formats/omissions.h"

namespace dyno::redis_index {

// The records of an RDB file for the commands that FT._DUMP gives, in the lowest version that holds
// them. It warns of each index that Redis cannot have, and leaves it out.
[[nodiscard]] std::string records_of(std::string_view commands, const Warn& warn);

}  // namespace dyno::redis_index
