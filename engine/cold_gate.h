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
#pragma once

#include <optional>
#include <string_view>
#include <vector>

#include "engine/cold_keys.h"
#include "engine/context.h"
#include "engine/keyspace.h"

namespace dyno {

class Reach;

// Thread-safe, given the locks of the slots concerned.
class ColdGate {
 public:
  ColdGate(Keyspace& keyspace, ColdKeys& cold) : keyspace_(keyspace), cold_(cold) {}

  // Requests the values that a command will lack while it is still queued behind another, in that
  // one's turn. Locks the slots itself.
  void ask_ahead(const CommandSpec& spec, Args args, int db, uint64_t turn);

  // Each of these is true when the command must not run now. `name` is a key whose value it reads.
  [[nodiscard]] bool holds_key(Context& context, std::string_view name, int db);
  // Checks the command's own keys; `context` has its row and arguments. Without `awaits_pages`,
  // paged values are left to read_pages().
  [[nodiscard]] bool holds_command(Context& context, int db, bool awaits_pages = true);
  // Checks the keys that it may use on behalf of clients that wait in these slots (blocking.h).
  [[nodiscard]] bool holds_waiters(Context& context, const std::vector<SlotIndex>& slots);
  // Whether that would hold a command that has all locks. Requests nothing.
  [[nodiscard]] bool lacks_for(const std::vector<SlotIndex>& slots) const;

  // For a command that cannot be tried again, as in the middle of a transaction: reads the pages
  // that it lacks of its keys, or of `only` one, on this thread. False after an error reply.
  [[nodiscard]] bool read_pages(Context& context, std::optional<std::string_view> only = {});

 private:
  // Calls visit(name, db) for the values on disk that clients who wait in these slots may need.
  // Paged ones are left to read_pages().
  template <class Visit>
  void for_each_awaited(const std::vector<SlotIndex>& slots, bool all, const Visit& visit) const;
  [[nodiscard]] bool holds_pages(Context& context, const Reach& reach);
  // As read_pages(), for the key that is this argument.
  [[nodiscard]] bool read_pages_of(Context& context, size_t index, int db);
  // Requests the value of a cold key.
  void ask(Context& context, SlotIndex slot, std::string_view name, int db);

  Keyspace& keyspace_;
  ColdKeys& cold_;
};

}  // namespace dyno
