// SPDX-License-Identifier: Apache-2.0
//
// The records of the groups' logs (ring/consensus/raft/log_records.h), on a disk whose progress the
// test may set.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "ring/consensus/proposals/shared_logs.h"

namespace dyno {

// A record, or an entry; without bytes or an entry, it is erased.
struct LogPut {
  std::string name;
  std::string bytes;
  std::optional<EntryId> id = {};
  SharedEntry entry = {};
};

// What is left after these.
[[nodiscard]] inline StoredLogs stored_after(std::span<const LogPut> puts) {
  std::map<std::string, std::string> records;
  std::map<EntryId, SharedEntry> entries;
  for (const LogPut& put : puts) {
    if (put.id) entries[*put.id] = put.entry;
    if (!put.id) records[put.name] = put.bytes;
  }
  std::erase_if(records, [](const auto& each) { return each.second.empty(); });
  StoredLogs stored{{records.begin(), records.end()}, {}};
  for (const auto& [id, entry] : entries) {
    if (entry != nullptr) stored.entries.push_back({id.group, entry});
  }
  return stored;
}

struct ModelRaftDisk final : RaftDisk {
  void put(std::string_view name, std::string_view bytes) override {
    puts.push_back({std::string(name), std::string(bytes)});
  }
  void put_entry(GroupEntry entry) override { puts.push_back({"", "", entry.id(), entry.entry}); }
  void erase_entry(const EntryId& id) override { puts.push_back({"", "", id}); }
  LogPosition end() override { return puts.size(); }
  bool has(LogPosition position) override { return position <= synced; }
  uint64_t recoveries() override { return recovered; }
  std::string survival() override { return mark; }

  void put_ahead(SharedLogs& logs) {
    for (const GroupEntry& entry : logs.take_entries()) put_entry(entry);
  }
  // What the next process finds.
  [[nodiscard]] StoredLogs stored() const {
    return stored_after(std::span(puts).first(std::min<size_t>(synced, puts.size())));
  }

  std::vector<LogPut> puts;
  LogPosition synced = UINT64_MAX;
  uint64_t recovered = 0;
  std::string mark = "files";
};

}  // namespace dyno
