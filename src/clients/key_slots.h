// SPDX-License-Identifier: Apache-2.0
//
// The slots of the keys that a request names, for decisions that come before it runs.
#pragma once

#include <vector>

#include "engine/execution/command.h"
#include "engine/keyspace/keyspace.h"

namespace dyno {

// One for each key, in their order; none if the request is malformed.
[[nodiscard]] inline std::vector<SlotIndex> key_slots(const Keyspace& keyspace,
                                                      const CommandSpec& spec, Args args) {
  std::vector<int> indexes;
  std::vector<SlotIndex> slots;
  if (!CommandTable::key_indexes(spec, args, &indexes)) return slots;
  for (int index : indexes) slots.push_back(keyspace.hash(args[static_cast<size_t>(index)]).slot());
  return slots;
}

}  // namespace dyno
