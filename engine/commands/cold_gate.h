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

#include "engine/commands/collection_limit.h"
#include "engine/execution/context.h"
#include "engine/execution/residency_check.h"
#include "engine/keyspace/cold_keys.h"
#include "engine/keyspace/keyspace.h"

namespace dyno {

class Reach;

// Thread-safe, given the locks of the slots concerned.
class ColdGate final : public ResidencyCheck {
 public:
  ColdGate(Keyspace& keyspace, ColdKeys& cold) : keyspace_(keyspace), cold_(cold) {}

  void ask_ahead(const CommandSpec& spec, Args args, int db, uint64_t turn) override;
  [[nodiscard]] bool holds_key(Context& context, std::string_view name, int db) override;
  [[nodiscard]] bool holds_command(Context& context, int db, bool awaits_pages) override;
  [[nodiscard]] bool holds_waiters(Context& context, const std::vector<SlotIndex>& slots) override;
  [[nodiscard]] bool read_now(Context& context) override;
  [[nodiscard]] bool read_now(Context& context, const Waiter& waiter,
                              std::string_view name) override;

 private:
  [[nodiscard]] bool is_lost(std::string_view name) const;
  // True after an error reply (lost_keys.h). The second is for all keys of the command.
  [[nodiscard]] bool refuses_lost(Context& context, std::string_view name);
  [[nodiscard]] bool refuses_lost(Context& context);
  // Likewise, for a collection that would outgrow its record.
  [[nodiscard]] bool refuses_growth(Context& context, int db);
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
  CollectionLimit limit_;
};

}  // namespace dyno
