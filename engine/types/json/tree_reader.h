// SPDX-License-Identifier: Apache-2.0
//
// Reads a document as RedisJSON 1 stores it, in the items of rdb_module.h:
//
//   value := 1 | 2 string | 4 double | 8 unsigned | 16 boolean:string
//          | 32 count (128 name:string value)* | 64 count value*
#pragma once

#include "engine/json/builder.h"
#include "engine/types/rdb_module.h"

namespace dyno::json {

// Adds the next value to `out`. False if it is malformed; `out` is then to be cleared.
[[nodiscard]] bool read_tree(ModuleReader& in, Builder* out, size_t depth = 0);

}  // namespace dyno::json
