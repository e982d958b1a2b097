// SPDX-License-Identifier: Apache-2.0
#include "src/storage/log/old_entries.h"

#include <map>
#include <memory>
#include <string_view>
#include <utility>

#include "protocol/peer_codec.h"

namespace dyno {
namespace {

struct OldPieceName {
  EntryId entry;
  bool is_records = false;
  uint32_t number = 0;

  void visit(auto& codec) { codec(entry, is_records, number); }
  auto operator<=>(const OldPieceName&) const = default;
};

struct OldEntry : LogEntry {
  void visit(auto& codec) { codec(stamp, seal, is_own, frames, replies, records); }
};

}  // namespace

std::string move_old_entries(Records* records, RocksStore& store) {
  std::map<EntryId, std::shared_ptr<OldEntry>> entries;
  std::map<OldPieceName, std::string> pieces;
  RocksStore::Batch batch;
  for (auto& [name, bytes] : std::exchange(*records, {})) {
    const std::string_view rest = std::string_view(name).substr(kLogRecordPrefix.size());
    if (OldPieceName piece; read_body(rest, &piece)) {
      pieces[piece] = std::move(bytes);
    } else if (EntryId id; read_body(rest, &id)) {
      auto entry = std::make_shared<OldEntry>(OldEntry{{id.term, id.index}});
      if (read_body(bytes, entry.get())) entries[id] = std::move(entry);
    } else {
      records->emplace_back(name, std::move(bytes));
      continue;
    }
    batch.erase(name);
  }
  for (const auto& [name, bytes] : pieces) {
    const auto found = entries.find(name.entry);
    if (found == entries.end()) continue;
    (name.is_records ? found->second->records : found->second->frames) += bytes;
  }
  // Those releases overlooked entries in data files at a restart, and so never erased them.
  const std::map<GroupId, KeptLog> logs = read_logs({*records, {}});
  for (const auto& [id, entry] : entries) {
    const auto log = logs.find(id.group);
    if (log == logs.end()) continue;
    const std::vector<TermStart>& history = log->second.state.history;
    if (history.empty() || id.term >= history.front().term) batch.put_entry({id.group, entry});
  }
  return batch.byte_count() == 0 ? "" : store.write(batch, /*sync=*/true);
}

}  // namespace dyno
