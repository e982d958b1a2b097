// SPDX-License-Identifier: Apache-2.0
//
// Keeps commands from running while values of their keys are on disk. The executor asks it under
// the locks of the command's slots, before the command changes anything: a command runs with all
// its values in memory or not at all. Of a paged value (paging/pager.h) it needs only some pages.
//
// When a command cannot run, the gate requests the missing values and sets awaits_disk in its
// session; the connection retries the command when values have come back. The command fails with an
// error when a value cannot be read, or when the values that it needs do not fit into memory
// together.
//
// What cannot be tried again, as the middle of a script, reads what it lacks under its locks.
#pragma once

#include <optional>
#include <string_view>
#include <vector>

#include "engine/execution/context.h"
#include "engine/keyspace/cold_keys.h"
#include "engine/keyspace/keyspace.h"

namespace dyno {

class Reach;
struct Waiter;

// Thread-safe, given the locks of the slots concerned.
class ColdGate {
 public:
  ColdGate(Keyspace& keyspace, ColdKeys& cold) : keyspace_(keyspace), cold_(cold) {}

  // Requests the values that a command will lack while it is still queued behind another, in that
  // one's turn. Locks the slots itself.
  void ask_ahead(const CommandSpec& spec, Args args, int db, uint64_t turn);

  // Each of these is true when the command must not run now. `name` is a key whose value it reads;
  // in a transaction or script, it is read at once.
  [[nodiscard]] bool holds_key(Context& context, std::string_view name, int db);
  // Checks the command's own keys; `context` has its row and arguments. Without `awaits_pages`,
  // paged values are left to read_now().
  [[nodiscard]] bool holds_command(Context& context, int db, bool awaits_pages = true);
  // Checks the keys that it may use on behalf of clients that wait in these slots (blocking.h).
  // One that holds all slots serves few of their clients, and reads what those need at once.
  [[nodiscard]] bool holds_waiters(Context& context, const std::vector<SlotIndex>& slots);

  // For a command that cannot be tried again: each reads on this thread, and is false after an
  // error reply. What the command lacks of its keys:
  [[nodiscard]] bool read_now(Context& context);
  // What a client that has waited lacks to be served from the key `name`.
  [[nodiscard]] bool read_now(Context& context, const Waiter& waiter, std::string_view name);

 private:
  [[nodiscard]] bool is_lost(std::string_view name) const;
  // True after an error reply (lost_keys.h). The second is for all keys of the command.
  [[nodiscard]] bool refuses_lost(Context& context, std::string_view name);
  [[nodiscard]] bool refuses_lost(Context& context);
  [[nodiscard]] bool holds_pages(Context& context, const Reach& reach);
  // As read_now(), for one key. Of a paged value, the pages that the command needs for that
  // argument or, without one, all. Also false if another key has to be read before that is known.
  [[nodiscard]] bool read_key(Context& context, std::string_view name, int db,
                              std::optional<size_t> index);
  // The same, but leaves a paged value as it is.
  [[nodiscard]] bool read_value(Context& context, std::string_view name, int db);
  // Requests the value of a cold key.
  void ask(Context& context, SlotIndex slot, std::string_view name, int db);

  Keyspace& keyspace_;
  ColdKeys& cold_;
};

}  // namespace dyno
