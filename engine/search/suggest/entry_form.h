// SPDX-License-Identifier: Apache-2.0
//
// A dictionary of suggestions in the keyspace, and in Redis' RDB form (types/rdb_module.h):
//
//   object := count:unsigned (text:string score:double payload:string)*       version 1
//
// Both strings end with a zero byte. Version 0 has no payloads, and version 2 has one more
// unsigned number for each. The key's slot is locked, and its value is in memory.
#pragma once

#include "engine/execution/context.h"
#include "engine/keyspace/value.h"
#include "engine/search/suggest/dictionary.h"
#include "engine/types/rdb_ops.h"

namespace dyno::suggest {

inline constexpr Type kSuggestions{18};
inline constexpr std::string_view kModuleName = "trietype0";

extern const ValueOps kValueOps;
extern const RdbOps kRdbOps;

[[nodiscard]] inline Dictionary& dictionary_in(const Entry* entry) {
  return *entry->large<Dictionary>();
}
// Creates the key if it is missing. It records no effect.
Dictionary& make_dictionary(Key& key);

}  // namespace dyno::suggest
