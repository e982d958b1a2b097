// SPDX-License-Identifier: Apache-2.0
//
// For tests that run the same random commands on two engines, of which one moves values to disk:
// the commands whose replies can be compared, and a walk over the values in memory.
#pragma once

#include <algorithm>
#include <cstdint>
#include <mutex>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/execution/command.h"
#include "engine/execution/live_key.h"
#include "tests/support/command_storm.h"
#include "tests/support/engine_client.h"
#include "tests/support/engine_families.h"

namespace dyno {

// The leaves of a reply, sorted, since tables that grew differently iterate in different orders.
inline std::vector<std::string> leaves_of(const std::string& reply) {
  ReplyReader reader(reply);
  std::sort(reader.leaves().begin(), reader.leaves().end());
  return reader.leaves();
}

// False for commands whose replies depend on chance, on the order of a table, on counters of the
// whole process, or on the encoding of a value.
inline bool is_comparable(const CommandSpec& spec) {
  static const std::set<std::string_view> kOthers = {"SPOP",
                                                     "SRANDMEMBER",
                                                     "HRANDFIELD",
                                                     "ZRANDMEMBER",
                                                     "RANDOMKEY",
                                                     "HSCAN",
                                                     "SSCAN",
                                                     "ZSCAN",
                                                     "SCAN",
                                                     "KEYS",
                                                     "OBJECT|FREQ",
                                                     "OBJECT|IDLETIME",
                                                     "DUMP",
                                                     "SORT",
                                                     "SORT_RO",
                                                     "DBSIZE",
                                                     "GEORADIUS",
                                                     "GEORADIUS_RO",
                                                     "GEORADIUSBYMEMBER",
                                                     "GEORADIUSBYMEMBER_RO",
                                                     "GEOSEARCH",
                                                     "GEOSEARCHSTORE",
                                                     "OBJECT|ENCODING",
                                                     "XINFO|CONSUMERS"};
  constexpr uint32_t kUnfit = kLocksItself | kControlsMulti;
  // Ranges by member have no defined order when scores differ.
  bool is_by_member = spec.name.find("LEX") != std::string_view::npos;
  return CommandStorm::takes(spec) && !CommandStorm::may_wait(spec) && !(spec.flags & kUnfit) &&
         !is_by_member && !kOthers.contains(spec.name);
}

inline std::vector<const CommandSpec*> comparable_commands() {
  std::vector<const CommandSpec*> specs;
  for (std::span<const CommandSpec> family : kEngineFamilies) {
    for (const CommandSpec& spec : family) {
      if (is_comparable(spec)) specs.push_back(&spec);
    }
  }
  return specs;
}

// Calls visit(index, key) under the slot's lock for every key, in any slot and database, whose
// value is in memory; visit may take the value out.
template <class Visit>
void for_each_warm(EngineClient& client, Visit&& visit) {
  for (uint32_t i = 0; i < kSlotCount; ++i) {
    const auto index = static_cast<SlotIndex>(i);
    Slot& slot = client.keyspace().slot(index);
    if (slot.table.empty()) continue;
    std::lock_guard lock(slot.lock);
    std::vector<std::pair<int, std::string>> names;
    slot.table.for_each([&](uint64_t* word) {
      const Entry* entry = EntryTable::node(*word);
      if (!(EntryTable::flags(*word) & kWordCold)) names.emplace_back(entry->db(), entry->key());
      return true;
    });
    for (const auto& [db, name] : names) {
      LiveKey live(client.executor(), db, name, INT64_MIN);
      visit(index, live.key());
    }
  }
}

}  // namespace dyno
