// SPDX-License-Identifier: Apache-2.0
//
// The records of a slot's keys, made from memory for a disk that has lost them. A value that has
// left memory as a whole is *cold*: its record was on disk before, and has not changed since.
//
// The slot is not locked by the caller, and may change meanwhile. Functions that return a string
// return the reason for a failure, empty on success.
#pragma once

#include <functional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "engine/disk/store/rocks_store.h"
#include "engine/replica/replica.h"

namespace dyno {

class SlotRecords {
 public:
  using Unreadable = std::function<void(const RecordKey& key, const std::string& why)>;

  SlotRecords(Replica& replica, SlotIndex slot) : replica_(replica), slot_(slot) {}

  // Adds all but the cold ones to `batch`, which is written to `store` before a paged value.
  // `erases`: they replace what the store has, instead of being merged with it.
  [[nodiscard]] std::string add_from_memory(RocksStore& store, bool erases,
                                            RocksStore::Batch* batch);
  // Adds all of them, the cold ones as `from` has them. Fails while a key is being restored
  // (engine/keyspace/lost_keys.h): a restart would take it for absent.
  [[nodiscard]] std::string copy(RocksStore& from, RocksStore& to, RocksStore::Batch* batch,
                                 const Unreadable& unreadable);
  // Only finds what would be missing in a copy.
  void try_cold(RocksStore& store, const Unreadable& unreadable);

 private:
  void note_lost();
  [[nodiscard]] std::string add_paged(int db, const std::string& name, RocksStore::Batch* batch);
  void read_cold(RocksStore& store, const RocksStore::Visit& visit, const Unreadable& unreadable);

  Replica& replica_;
  const SlotIndex slot_;
  std::set<std::pair<int, std::string>> cold_;  // Database and name.
  bool is_copy_ = false;                        // No restart sees a part of it.
  bool has_lost_ = false;
};

}  // namespace dyno
