// SPDX-License-Identifier: Apache-2.0
//
// What commands do with each of their keys, for permissions that allow reading or writing alone. As
// Redis sees it: whoever is told what a key holds reads it, and whoever may change it without being
// told writes it. To ask whether a key is there, or how long it is, is neither.
#pragma once

#include <cstdint>

#include "engine/execution/command.h"

namespace dyno {

struct KeyUse {
  bool reads = false;
  bool writes = false;
};

// Of one command; told once from its name and flags, then asked for each of its keys.
enum class KeyUses : uint8_t {
  kNothing,
  kReads,
  kWrites,
  kBoth,
  kIntoFirst,        // Reads all but the first key, into which it writes.
  kMergesIntoFirst,  // The same, and the first one counts too.
  kCopiesToSecond,
  kMovesToSecond,
  kMayStore,  // Reads the first argument, and writes any other key that is named.
  kSet,       // Reads with the option GET.
  kBitfield,  // Writes with some of its operations.
};
[[nodiscard]] KeyUses key_uses(const CommandSpec& spec);
// `nth`: which of its keys, in the order of the arguments.
[[nodiscard]] KeyUse key_use(KeyUses uses, Args args, size_t nth);

}  // namespace dyno
