// SPDX-License-Identifier: Apache-2.0
//
// The payload of DUMP and RESTORE; dump.cc has the grammar.
#pragma once

#include <optional>
#include <string>

#include "engine/execution/context.h"
#include "engine/types/rdb_load.h"

namespace dyno {

// Appends the version and the checksum, which make a payload of an object.
void seal_payload(std::string* object, uint16_t version);
// The object of a payload whose checksum is right. Any version is tried, unless it gives the type
// another meaning than rdb_load.h does.
[[nodiscard]] std::optional<std::string_view> checked_object(std::string_view payload);

// REQUIRES: it has a checked_object().
[[nodiscard]] uint16_t version_of_payload(std::string_view payload);

// What DUMP answers for a key; nothing when there is no value. The key's slot is locked.
[[nodiscard]] std::optional<std::string> dump_payload(Key& key);

// Creates the value under a missing key, unless it is a hash whose fields are all past their
// deadlines. An entry is moved out of `value`. The key's slot is locked.
void build_value(Key& key, RdbValue& value);
// Gives a key that exists whichever of the two the eviction policy uses, unless that is -1.
void restore_access(Key& key, int64_t idle_s, int64_t counter);

}  // namespace dyno
