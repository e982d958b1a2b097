// SPDX-License-Identifier: Apache-2.0
#include "src/storage/swapped_databases.h"

#include <algorithm>
#include <map>
#include <sstream>

#include "engine/commands/swap_keeper.h"
#include "src/storage/log/record_names.h"
#include "src/storage/storage.h"

namespace dyno {

std::string keep_swaps(Storage& storage, Keyspace& keyspace, bool is_of_ring) {
  std::string text;
  if (std::string why = storage.read_record(record_names::kSwaps, &text); !why.empty()) return why;
  if (is_of_ring) {
    return text.empty() ? ""
                        : "SWAPDB has moved databases, which a ring cannot do: start as a "
                          "single node, and swap them back";
  }
  std::map<int, int> moved;
  std::istringstream words(text);
  for (int db = 0, physical = 0; words >> db >> physical;) {
    if (std::min(db, physical) < 0 || std::max(db, physical) >= kDatabaseCount) {
      return "the record of its swaps is damaged";
    }
    moved[db] = physical;
    keyspace.swap_dbs(db, keyspace.client_db(physical));
  }
  swap_keeper() = [&storage, &keyspace, moved](int a, int b) mutable {
    std::map<int, int> next = moved;
    next[a] = keyspace.physical_db(b);
    next[b] = keyspace.physical_db(a);
    std::string record;
    for (const auto& [db, physical] : next) {
      if (db != physical) record += std::to_string(db) + " " + std::to_string(physical) + " ";
    }
    const std::string why = storage.write_record(record_names::kSwaps, record);
    if (!why.empty()) return "ERR the swap cannot be written to disk: " + why;
    moved = std::move(next);
    return std::string();
  };
  return "";
}

}  // namespace dyno
