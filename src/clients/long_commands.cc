// SPDX-License-Identifier: Apache-2.0
#include "src/clients/long_commands.h"

#include <algorithm>

#include "engine/execution/executor.h"
#include "src/clients/key_slots.h"

namespace dyno {

bool may_take_long(Executor& executor, Args args, bool in_multi) {
  const CommandSpec* spec = executor.commands().find(args);
  if (spec == nullptr || !spec->has_arity(args)) return false;
  if (in_multi) return spec->name == "EXEC";
  const bool locks_all = spec->locks_all != nullptr && spec->locks_all(args);
  if (locks_all || (spec->flags & (kLocksAll | kLocksItself | kRunsScript)) != 0) return true;
  if (spec->name.starts_with("FUNCTION")) return (spec->flags & kWrite) != 0;
  Keyspace& keyspace = executor.keyspace();
  return std::ranges::any_of(key_slots(keyspace, *spec, args),
                             [&](SlotIndex slot) { return keyspace.slot(slot).lock.is_locked(); });
}

}  // namespace dyno
