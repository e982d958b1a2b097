// SPDX-License-Identifier: Apache-2.0
//
// Search as the module that Redis has for it, and the group of its commands.
#pragma once

#include "engine/types/data_type.h"

namespace dyno::search {

inline constexpr Module kSearchModule{"search", 21015, "redisearch.so"};
// It follows the last that CommandGroup names. Its ACL category is the module's name.
inline constexpr auto kSearchGroup =
    static_cast<CommandGroup>(static_cast<int>(CommandGroup::kStream) + 1);

}  // namespace dyno::search
