// SPDX-License-Identifier: Apache-2.0
//
// Key specifications, as Redis has them: where a command's keys stand, and what it does with each.
// COMMAND shows them, and ACL derives from them who may run the command.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "engine/execution/command.h"

namespace dyno {

struct KeySpec {
  // The flag with the name at index i is bit i.
  static constexpr std::string_view kFlagNames[] = {
      "RO",     "RW",     "OW",      "RM",         "access",        "update",
      "insert", "delete", "not_key", "incomplete", "variable_flags"};
  enum Flag : uint32_t {
    kRo = 1U << 0,
    kRw = 1U << 1,
    kOw = 1U << 2,
    kRm = 1U << 3,
    kAccess = 1U << 4,  // The client learns what the key holds; its length does not count.
    kUpdate = 1U << 5,
    kInsert = 1U << 6,
    kDelete = 1U << 7,
    kNotKey = 1U << 8,
    kIncomplete = 1U << 9,
    kVariable = 1U << 10,  // The arguments tell which of the flags apply.
  };
  enum class Kind : uint8_t {
    kRange,    // From `index`, or from the keyword on, to `last`.
    kCounted,  // The argument at `index` tells how many follow.
    kUnknown,
  };

  uint32_t flags;
  Kind kind = Kind::kRange;
  int index = 1;  // With a keyword: where the search for it starts.
  int last = 0;   // Counted from the first key, or from the end if negative.
  int step = 1;
  int limit = 0;  // 2: only half of the remaining arguments are keys.
  std::string_view keyword = {};
};

// Empty for a command without keys.
[[nodiscard]] const std::vector<KeySpec>& key_specs(const CommandSpec& spec);
// The flags of the `nth` key that CommandTable::key_indexes() finds in a command line. All keys but
// the first have the same.
[[nodiscard]] uint32_t key_flags(const CommandSpec& spec, Args args, size_t nth);

// The permissions that a key needs.
struct KeyUse {
  bool reads = false;
  bool writes = false;
};
[[nodiscard]] KeyUse key_use(uint32_t flags);

}  // namespace dyno
