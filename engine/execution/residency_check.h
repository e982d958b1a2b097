// SPDX-License-Identifier: Apache-2.0
//
// What the executor asks before a command runs on a node whose values may be on disk
// (commands/cold_gate.h).
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "engine/execution/context.h"
#include "engine/keyspace/cold_keys.h"

namespace dyno {

// Thread-safe, given the locks of the slots concerned.
class ResidencyCheck {
 public:
  virtual ~ResidencyCheck() = default;

  // Requests the values that a command will lack while it is still queued behind another, in that
  // one's turn. Locks the slots itself.
  virtual void ask_ahead(const CommandSpec& spec, Args args, int db, uint64_t turn) = 0;

  // Each of these is true when the command must not run now. `name` is a key whose value it reads;
  // in a transaction or script, it is read at once.
  [[nodiscard]] virtual bool holds_key(Context& context, std::string_view name, int db) = 0;
  // Checks the command's own keys; `context` has its row and arguments. Without `awaits_pages`,
  // paged values are left to read_now().
  [[nodiscard]] virtual bool holds_command(Context& context, int db, bool awaits_pages) = 0;
  // Checks the keys that it may use on behalf of clients that wait in these slots (blocking.h).
  // One that holds all slots serves few of their clients, and reads what those need at once.
  [[nodiscard]] virtual bool holds_waiters(Context& context,
                                           const std::vector<SlotIndex>& slots) = 0;

  // For a command that cannot be tried again: each reads on this thread, and is false after an
  // error reply. What the command lacks of its keys:
  [[nodiscard]] virtual bool read_now(Context& context) = 0;
  // What a client that has waited lacks to be served from the key `name`.
  [[nodiscard]] virtual bool read_now(Context& context, const Waiter& waiter,
                                      std::string_view name) = 0;
};

}  // namespace dyno
